/* AWS credentials, from the first source that is set: the keys, the environment, web identity, the
 * shared credentials file, a container's endpoint, instance metadata, or an ECS task role. */
#ifndef OTTLA_BROKER_STORE_AWS_CREDENTIALS_H
#define OTTLA_BROKER_STORE_AWS_CREDENTIALS_H

#include "broker/store/credentials.h"

extern const struct credential_provider aws_credentials;

/* Whether a source is set that has, or may have, an https endpoint. */
bool aws_credentials_may_use_https(const struct config *config);

/* Reads a profile from the text of a shared credentials file. False if it has no key there. */
bool aws_credentials_parse(struct view text, const char *profile,
                           struct store_credentials *credentials);

#endif
