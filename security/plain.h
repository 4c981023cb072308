/* SASL/PLAIN (RFC 4616). */
#ifndef OTTLA_SECURITY_PLAIN_H
#define OTTLA_SECURITY_PLAIN_H

#include "security/sasl.h"

/* Accepts the users of all PlainLoginModules' user_NAME="PASSWORD" options. Null on a failure. */
struct sasl_provider *plain_server_open(const struct sasl_settings *settings,
                                        struct security_failure *failure);

/* Logs in with the options username and password. Null on a failure. */
struct sasl_provider *plain_client_open(const struct sasl_settings *settings,
                                        struct security_failure *failure);

#endif
