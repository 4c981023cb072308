/* The client side of SCRAM-SHA-256 and SCRAM-SHA-512. */
#ifndef OTTLA_SECURITY_SCRAM_CLIENT_H
#define OTTLA_SECURITY_SCRAM_CLIENT_H

#include "security/sasl.h"

/* Logs in with the options username and password, which are a delegation token's id and HMAC if
 * the option tokenauth is true. Null on a failure. */
struct sasl_provider *scram_client_open(enum sasl_mechanism mechanism,
                                        const struct sasl_settings *settings,
                                        struct security_failure *failure);

#endif
