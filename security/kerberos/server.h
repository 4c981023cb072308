/* The server side of GSSAPI (RFC 4752), with the keyTab and principal options of Krb5LoginModule
 * and sasl.kerberos.principal.to.local.rules. It never contacts the KDC. */
#ifndef OTTLA_SECURITY_KERBEROS_SERVER_H
#define OTTLA_SECURITY_KERBEROS_SERVER_H

#include "security/sasl.h"

/* Null on a failure, whose text names the key and the cause. */
struct sasl_provider *gssapi_server_open(const struct sasl_settings *settings,
                                         struct security_failure *failure);

#endif
