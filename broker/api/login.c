/* OpenSSL has verified the certificate by now; only its subject is left to be mapped. */
#include "broker/api/login.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "broker/net/transport.h"
#include "broker/security/audit.h"
#include "broker/security/node_security.h"
#include "security/tls_stream.h"

static struct view text_of(const struct buffer *buffer)
{
    return buffer->length > 0 ? buffer_view(buffer) : VIEW_EMPTY;
}

void login_by_certificate(struct connection *connection)
{
    const struct listener *listener = connection->listener;
    struct buffer subject = {0};
    struct buffer name = {0};
    assert(listener->security != NULL && !connection->closed);
    if (listener->security->sasl != NULL) {
        return; /* the SASL login names the user */
    }
    if (!tls_stream_peer_subject(transport_tls(connection->transport), &subject)) {
        connection_authenticated(connection, VIEW_NULL);
    } else if (principal_rules_apply(listener->security->principal_rules, text_of(&subject),
                                     &name)) {
        connection_authenticated(connection, text_of(&name));
        audit_login(&(struct audit_login){listener->name, connection->address, "SSL",
                                          text_of(&name), NULL});
        log_event(LOG_EVENT_LOGIN, "security", "The client at %s is User:%s on listener %.*s.",
                  connection->address, connection->principal, VIEW_PRINT(listener->name));
    } else {
        char reason[400];
        (void)snprintf(reason, sizeof reason,
                       "no rule of ssl.principal.mapping.rules applies to %.*s",
                       VIEW_PRINT(text_of(&subject)));
        audit_login(&(struct audit_login){listener->name, connection->address, "SSL",
                                          text_of(&subject), reason});
        connection_close(connection, reason);
    }
    buffer_free(&name);
    buffer_free(&subject);
}
