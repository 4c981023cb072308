/* The object store of an s3: URL. Objects are small enough for one PUT, so no multipart upload is
 * ever left behind. */
#ifndef OTTLA_BROKER_STORE_S3_STORE_H
#define OTTLA_BROKER_STORE_S3_STORE_H

#include "broker/config/config.h"
#include "storage/remote/object_store.h"

/* `location` is BUCKET or BUCKET/PREFIX. Null if a setting is invalid or a library is missing.
 * Sends no request. */
struct object_store *s3_store_new(const struct config *config, const char *location,
                                  struct store_error *error);

#endif
