/* AWS Signature Version 4 for S3. libcurl's own differs between its versions. */
#ifndef OTTLA_BROKER_STORE_S3_SIGNATURE_H
#define OTTLA_BROKER_STORE_S3_SIGNATURE_H

#include "broker/store/aws_credentials.h"

/* The headers of an upload; a null one is not sent. */
struct s3_upload_options {
    const char *storage_class;
    const char *encryption;
    const char *kms_key_id;
};

struct s3_target {
    const char *region;
    const char *host;
    const char *path;  /* needs no encoding */
    const char *query; /* sorted and encoded */
    struct s3_upload_options upload;
};

/* Adds the signed headers and Authorization to the call. OpenSSL must be loaded. */
void s3_sign(struct http_client_call *call, const struct s3_target *target,
             const struct store_credentials *credentials, struct arena *arena);

#endif
