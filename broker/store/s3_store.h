/* The object store of an s3: URL. Objects are small enough for one PUT, so no multipart upload is
 * ever left behind. */
#ifndef OTTLA_BROKER_STORE_S3_STORE_H
#define OTTLA_BROKER_STORE_S3_STORE_H

#include "broker/store/http_store.h"

extern const struct store_dialect s3_dialect;

#endif
