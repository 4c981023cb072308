/* Chooses the object store for a URL. */
#ifndef OTTLA_BROKER_STORE_STORE_URL_H
#define OTTLA_BROKER_STORE_STORE_URL_H

#include "broker/config/config.h"
#include "storage/remote/object_store.h"

/* Null after an error in the log, which names `key`. Does not contact the store. */
struct object_store *store_url_open(const struct config *config, const char *key, const char *url);

/* Whether the URL, which may be null, starts with a scheme such as "s3://". */
bool store_url_has_scheme(const char *url, const char *scheme);

#endif
