/* AWS Signature Version 4 for S3. libcurl's own differs between its versions. */
#ifndef OTTLA_BROKER_STORE_S3_SIGNATURE_H
#define OTTLA_BROKER_STORE_S3_SIGNATURE_H

#include "broker/store/aws_credentials.h"

struct s3_target {
    const char *region;
    const char *host;
    const char *path;          /* needs no encoding */
    const char *query;         /* sorted and encoded */
    const char *storage_class; /* null: none */
};

/* Adds the signed headers and Authorization to the call. OpenSSL must be loaded. */
void s3_sign(struct http_client_call *call, const struct s3_target *target,
             const struct aws_credentials *credentials, struct arena *arena);

#endif
