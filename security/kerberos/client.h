/* The client side of GSSAPI (RFC 4752). As Krb5LoginModule's options say, it gets tickets with a
 * keytab, or takes them from a ticket cache. */
#ifndef OTTLA_SECURITY_KERBEROS_CLIENT_H
#define OTTLA_SECURITY_KERBEROS_CLIENT_H

#include "security/sasl.h"

/* Does not contact the KDC yet. Null on a failure, whose text names the key and the cause. */
struct sasl_provider *gssapi_client_open(const struct sasl_settings *settings,
                                         struct security_failure *failure);

#endif
