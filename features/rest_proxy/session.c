/* All sessions borrow one TLS context and one SASL provider: the node's, or the process's. */
#include "features/rest_proxy/session.h"

#include <stdlib.h>

#include "base/memory.h"
#include "broker/security/node_security.h"

enum { TIMEOUT_MS = 10000, CONNECT_TIMEOUT_MS = 3000, BACKOFF_MS = 20, BACKOFF_MAX_MS = 200 };
enum { UNATTENDED_MAX_BYTES = 4 * 1024 * 1024 };

static int connect_local(void *context)
{
    const struct rest_session *session = context;
    return session->connect_user(session->gateway,
                                 &(struct principal){session->proxy.user, session->proxy.address,
                                                     .groups = session->proxy.groups});
}

static bool admit_response(void *context, int api, size_t bytes, struct last_failure *failure)
{
    struct rest_session *session = context;
    if (session->exchange != NULL) {
        return rest_admit_response(session->exchange, api, bytes, failure);
    }
    if (bytes <= REST_SMALL_FRAME_BYTES || bytes <= session->unattended_bytes) {
        return true;
    }
    size_t added = bytes - session->unattended_bytes;
    if (atomic_fetch_add(&session->owner->unattended_bytes, added) + added > UNATTENDED_MAX_BYTES) {
        atomic_fetch_sub(&session->owner->unattended_bytes, added);
        return failure_set(
            failure, bytes > UNATTENDED_MAX_BYTES ? FAILURE_PROTOCOL : KAFKA_NETWORK_EXCEPTION,
            "There is no memory for a response of %zu bytes.", bytes);
    }
    session->unattended_bytes = bytes;
    return true;
}

static struct client_config configure_in_broker(struct rest_session *session,
                                                const struct http_api_call *call)
{
    const struct dial_security dial = call->dial != NULL ? *call->dial : (struct dial_security){0};
    session->connect_user = call->connect_user;
    session->gateway = call->gateway;
    session->proxy =
        (struct client_proxy){.self = {call->host, call->port},
                              .connect_local = connect_local,
                              .user = arena_copy(&session->arena, call->principal.user),
                              .address = arena_copy(&session->arena, call->principal.address),
                              .incarnation = call->incarnation};
    return (struct client_config){.bootstrap = {&session->proxy.self, 1},
                                  .client_id = "ottla-rest-proxy",
                                  .request_timeout_ms = TIMEOUT_MS,
                                  .api_timeout_ms = TIMEOUT_MS,
                                  .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                  .backoff_ms = BACKOFF_MS,
                                  .backoff_max_ms = BACKOFF_MAX_MS,
                                  .tls = dial.tls,
                                  .sasl = dial.sasl,
                                  .mechanism = dial.mechanism};
}

struct rest_session *rest_session_new(const struct rest_exchange *exchange)
{
    struct rest_session *session = memory_new_zero(1, sizeof *session);
    array_arena_init(&session->arena);
    struct client_config config = exchange->proxy->client != NULL
                                      ? *exchange->proxy->client
                                      : configure_in_broker(session, exchange->call);
    session->proxy.admit_response = admit_response;
    session->owner = exchange->proxy;
    session->broker = exchange->call->broker;
    session->holds_login = exchange->call->holds_login;
    session->proxy.context = session;
    config.proxy = &session->proxy;
    config.follows_switch = true;
    session->client = client_new(&config);
    return session;
}

void rest_session_free(void *session)
{
    struct rest_session *own = session;
    client_free(own->client);
    buffer_free(&own->groups);
    arena_free(&own->arena);
    free(own);
}

/* A consumer instance outlives its user's token, and its connections keep their groups. */
static void adopt_groups(struct rest_session *session, struct view groups)
{
    if (groups.length == session->groups.length &&
        (groups.length == 0 || view_equal(groups, session->proxy.groups))) {
        return;
    }
    session->groups.length = 0;
    if (groups.length > 0) {
        buffer_append(&session->groups, groups.data, groups.length);
    }
    session->proxy.groups = buffer_view(&session->groups);
    client_disconnect(session->client);
}

void rest_session_attach(struct rest_session *session, struct rest_exchange *exchange)
{
    adopt_groups(session, exchange->call->principal.groups);
    session->term = exchange->call->principal.term;
    session->exchange = exchange;
    exchange->client = session->client;
    client_settings(session->client)->interrupt_fd = exchange->call->interrupt_fd;
    client_settings(session->client)->end_ms = exchange->end_ms;
}

bool rest_session_is_logged_in(struct rest_session *session)
{
    return session->holds_login(session->broker, session->proxy.user, &session->term);
}

void rest_session_detach(struct rest_session *session)
{
    atomic_fetch_sub(&session->owner->unattended_bytes, session->unattended_bytes);
    session->unattended_bytes = 0;
    session->exchange = NULL;
}
