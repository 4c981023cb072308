/* SaslHandshake and SaslAuthenticate. Both hold back the requests behind them, so a login has one
 * step in flight at most. A failed login is answered after a fixed delay, and never says why. */
#include "broker/api/security/sasl_login.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/api/handlers.h"
#include "broker/net/clients/failures.h"
#include "broker/net/workers.h"
#include "broker/security/audit.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/sasl_authenticate.h"
#include "messages/sasl_handshake.h"
#include "security/scram.h"

/* A hundred years: a longer session would overflow the clock. */
#define MAX_SESSION_MS INT64_C(3155760000000)

enum { MIN_REAUTHENTICATION_NS = 1000 * 1000 * 1000, TOKEN_HEADER_BYTES = 14 };

struct sasl_login {
    struct sasl_exchange *exchange; /* null between logins, and while a step has it */
    enum sasl_mechanism mechanism;
    bool has_failed;
    bool is_early;           /* it began before the node had the metadata log */
    uint64_t session_end_ns; /* monotonic; 0: none */
    uint64_t renewed_ns;     /* of the last re-authentication; 0: none */
};

/* One SaslAuthenticate request. It owns the exchange, so that the connection may close meanwhile.
 */
struct step {
    struct worker_job job;
    struct shard_timer delay;
    struct request *request;
    struct sasl_exchange *exchange;
    struct buffer output;
    enum sasl_outcome outcome;
};

static bool is_first_login(const struct connection *connection)
{
    return unauthenticated_is_pending(&connection->unauthenticated);
}

static const struct sasl_listener *sasl_of(const struct connection *connection)
{
    const struct listener_security *security = connection->listener->security;
    return security != NULL ? security->sasl : NULL;
}

/* An OAuth token only expires, which the session's end covers. One that acts for a user of HTTP has
 * the login of a node. */
static bool is_revoked(const struct request *request)
{
    struct connection *connection = request->connection;
    return scram_is_mechanism((int)connection->login->mechanism) && !connection->is_acting &&
           !credentials_hold(node_security_credentials(request->home->broker->security),
                             view_text(connection->principal), &connection->term);
}

/* Why the request is not admitted; null if it is. Nodes do not re-authenticate. */
static const char *objection(const struct request *request)
{
    const struct connection *connection = request->connection;
    const struct sasl_login *login = connection->login;
    if (request->api_key == API_SASL_HANDSHAKE || request->api_key == API_SASL_AUTHENTICATE ||
        connection->peer != NULL) {
        return NULL;
    }
    if (is_first_login(connection)) {
        return login == NULL && request->api_key == API_API_VERSIONS
                   ? NULL
                   : "this listener requires a SASL login first; check the client's "
                     "security.protocol";
    }
    assert(login != NULL);
    if (login->exchange != NULL) {
        return "the client did not finish its re-authentication";
    }
    if (login->is_early && request->api_key != API_PEER_HELLO &&
        request->api_key != API_PEER_REVERSE && request->api_key != API_PEER_RELAY &&
        atomic_load(&request->home->broker->serving)) {
        return "the client logged in before this node had the current credentials";
    }
    if (login->session_end_ns != 0 && request->started_ns > login->session_end_ns) {
        return "the session has expired, and the client did not re-authenticate";
    }
    return is_revoked(request) ? "its user was deleted, or its delegation token has ended" : NULL;
}

bool sasl_login_admits(struct request *request)
{
    const struct connection *connection = request->connection;
    if (sasl_of(connection) == NULL) {
        return true;
    }
    if (connection->login != NULL && connection->login->has_failed) {
        /* The connection closes when the error is written. */
        request_finish_silently(request, request->home, false);
        return false;
    }
    const char *reason = objection(request);
    if (reason != NULL) {
        request_refuse(request, reason);
    }
    return reason == NULL;
}

static void report(const struct connection *connection, const char *mechanism, const char *user,
                   const char *failure)
{
    struct view listener = connection->listener->name;
    audit_login(
        &(struct audit_login){listener, connection->address, mechanism, view_text(user), failure});
    if (failure != NULL) {
        client_failed_login(listener, view_text(connection->address), view_text(user), failure);
        log_event(LOG_EVENT_LOGIN, "security",
                  "The %s login of %s%s from %s on listener %.*s failed: %s.",
                  mechanism != NULL ? mechanism : "SASL", user != NULL ? "User:" : "a client",
                  user != NULL ? user : "", connection->address, VIEW_PRINT(listener), failure);
    }
}

void sasl_login_close(struct connection *connection)
{
    struct sasl_login *login = connection->login;
    assert(connection->closed);
    if (login == NULL) {
        return;
    }
    /* Many clients close the connection instead of acknowledging a rejected OAuth token. */
    if (login->exchange != NULL && !login->has_failed && login->exchange->failure.text[0] != '\0') {
        report(connection, sasl_mechanism_name(login->mechanism), login->exchange->user,
               login->exchange->failure.text);
    }
    sasl_exchange_free(login->exchange);
    free(login);
    connection->login = NULL;
}

/* ---- SaslHandshake ------------------------------------------------------------------------- */

static bool may_begin(const struct request *request)
{
    const struct connection *connection = request->connection;
    const struct sasl_login *login = connection->login;
    if (sasl_of(connection) == NULL || connection->peer != NULL || connection->is_acting) {
        return false;
    }
    return login == NULL || (!is_first_login(connection) && login->exchange == NULL &&
                             login->session_end_ns != 0 && request->api_version > 0 &&
                             (login->renewed_ns == 0 ||
                              request->started_ns - login->renewed_ns >= MIN_REAUTHENTICATION_NS));
}

static void list_mechanisms(struct request *request, struct sasl_handshake_response *response)
{
    const struct sasl_listener *sasl = sasl_of(request->connection);
    response->mechanisms = request_take(request, SASL_MECHANISM_COUNT, sizeof(struct view));
    for (int i = 0; i < SASL_MECHANISM_COUNT; i++) {
        if (sasl->servers[i] != NULL) {
            response->mechanisms[response->mechanisms_count++] =
                view_text(sasl_mechanism_name((enum sasl_mechanism)i));
        }
    }
}

static int16_t begin(struct request *request)
{
    const struct sasl_handshake_request *message = request->message;
    struct connection *connection = request->connection;
    bool is_first = connection->login == NULL;
    enum sasl_mechanism mechanism;
    connection->login =
        is_first ? memory_new_zero(1, sizeof(struct sasl_login)) : connection->login;
    struct sasl_login *login = connection->login;
    assert(login->exchange == NULL && is_first == is_first_login(connection));
    if (sasl_mechanism_parse(message->mechanism, &mechanism) &&
        (is_first || mechanism == login->mechanism)) {
        login->exchange = sasl_listener_begin(sasl_of(connection), mechanism);
    }
    if (login->exchange == NULL) {
        struct view why = arena_format(&request->arena, "the mechanism %.*s is not %s",
                                       VIEW_PRINT(message->mechanism),
                                       is_first ? "in sasl.enabled.mechanisms" : "the first one");
        report(connection, NULL, connection->principal, (const char *)why.data);
        login->has_failed = true;
        request->close_after = true;
        return KAFKA_UNSUPPORTED_SASL_MECHANISM;
    }
    login->mechanism = mechanism;
    login->is_early =
        scram_is_mechanism((int)mechanism) && !atomic_load(&request->home->broker->serving);
    login->renewed_ns = is_first ? 0 : request->started_ns;
    connection->has_bare_frames = request->api_version == 0;
    return KAFKA_NONE;
}

/* A login that is out of step cannot go on; any other connection can. */
static void end_if_logging_in(struct request *request)
{
    struct connection *connection = request->connection;
    if (is_first_login(connection) ||
        (connection->login != NULL && connection->login->exchange != NULL)) {
        request->close_after = true;
    }
    if (request->close_after && connection->login != NULL) {
        connection->login->has_failed = true;
    }
}

void sasl_handshake_handle(struct request *request)
{
    struct sasl_handshake_response response = {.error_code = KAFKA_ILLEGAL_SASL_STATE};
    if (may_begin(request)) {
        list_mechanisms(request, &response);
        response.error_code = begin(request);
    } else {
        end_if_logging_in(request);
    }
    request_answer(request, request->home, &response);
}

/* ---- SaslAuthenticate ---------------------------------------------------------------------- */

struct block *sasl_login_wrap_token(struct block *token, size_t *length)
{
    struct block *frame = block_new(TOKEN_HEADER_BYTES + *length);
    assert(*length <= token->capacity && *length <= INT32_MAX);
    memset(frame->bytes, 0, TOKEN_HEADER_BYTES); /* version, correlation id, client id */
    store_be16(frame->bytes, API_SASL_AUTHENTICATE);
    store_be32(frame->bytes + TOKEN_HEADER_BYTES - 4, (uint32_t)*length);
    memcpy(frame->bytes + TOKEN_HEADER_BYTES, token->bytes, *length);
    block_unref(token);
    *length += TOKEN_HEADER_BYTES;
    return frame;
}

static void answer(struct step *step, int64_t session_ms)
{
    struct request *request = step->request;
    struct connection *connection = request->connection;
    struct view token = buffer_view(&step->output);
    if (!connection->has_bare_frames) {
        request_answer(request, request->home,
                       &(struct sasl_authenticate_response){.error_message = VIEW_EMPTY,
                                                            .auth_bytes = token,
                                                            .session_lifetime_ms = session_ms});
        return;
    }
    assert(request->answer.length == 0 && step->outcome != SASL_FAILED);
    connection->has_bare_frames = step->outcome == SASL_CONTINUE;
    request->silent = step->outcome == SASL_DONE && connection->login->mechanism == SASL_GSSAPI;
    buffer_append_be32(&request->answer, (uint32_t)token.length);
    buffer_append(&request->answer, token.data, token.length);
    request_go_home(request, request->home);
}

static struct view failure_message(struct request *request)
{
    const struct connection *connection = request->connection;
    enum sasl_mechanism mechanism = connection->login->mechanism;
    const struct step *step = request->state;
    /* Applications match on these texts. */
    if (step->exchange->client_message != NULL) {
        return view_text(step->exchange->client_message);
    }
    if (mechanism == SASL_PLAIN) {
        return VIEW_LITERAL("Authentication failed: Invalid username or password");
    }
    return arena_format(&request->arena,
                        "Authentication failed during %sauthentication due to invalid credentials "
                        "with SASL mechanism %s",
                        is_first_login(connection) ? "" : "re-", sasl_mechanism_name(mechanism));
}

static void answer_failure(struct shard_timer *timer)
{
    struct request *request = container_of(timer, struct step, delay)->request;
    struct sasl_authenticate_response response = {.error_code = KAFKA_SASL_AUTHENTICATION_FAILED,
                                                  .error_message = failure_message(request),
                                                  .auth_bytes = VIEW_EMPTY};
    assert(!request->connection->closed);
    request->cancel = NULL;
    request->close_after = true;
    if (request->connection->has_bare_frames) {
        request_finish_silently(request, request->home, true);
        return;
    }
    request_answer(request, request->home, &response);
}

static void cancel_delay(struct request *request)
{
    struct step *step = request->state;
    shard_timer_stop(&step->delay);
    request_finish_silently(request, request->home, false);
}

/* Milliseconds until the client must re-authenticate; 0: never. */
static int64_t session_ms_of(const struct connection *connection,
                             const struct sasl_exchange *exchange)
{
    int64_t limit_ms = sasl_of(connection)->max_session_ms[connection->login->mechanism];
    if (exchange->term.end_ms != 0) {
        int64_t now_ms = clock_wall_ms();
        int64_t left_ms = exchange->term.end_ms > now_ms ? exchange->term.end_ms - now_ms : 1;
        limit_ms = limit_ms > 0 && limit_ms < left_ms ? limit_ms : left_ms;
    }
    assert(limit_ms >= 0);
    return limit_ms < MAX_SESSION_MS ? limit_ms : MAX_SESSION_MS;
}

static void succeed(struct step *step)
{
    struct connection *connection = step->request->connection;
    const struct sasl_exchange *exchange = step->exchange;
    int64_t session_ms = session_ms_of(connection, exchange);
    assert(connection->login->exchange == NULL && !connection->unauthenticated.awaits_tls);
    if (is_first_login(connection)) {
        connection_authenticated(connection, view_text(exchange->user));
    }
    connection->is_delegated = exchange->is_delegated;
    connection->term = exchange->term;
    connection_set_groups(connection, view_text(exchange->groups));
    connection->login->session_end_ns =
        session_ms > 0 ? clock_monotonic_ns() + (uint64_t)session_ms * 1000 * 1000 : 0;
    report(connection, sasl_mechanism_name(connection->login->mechanism), exchange->user, NULL);
    answer(step, session_ms);
}

static void fail(struct step *step)
{
    struct request *request = step->request;
    struct connection *connection = request->connection;
    const struct config *config = request->home->broker->config;
    report(connection, sasl_mechanism_name(connection->login->mechanism), step->exchange->user,
           step->exchange->failure.text);
    connection->login->has_failed = true;
    request->cancel = cancel_delay;
    step->delay.run = answer_failure;
    shard_timer_set(request->home, &step->delay,
                    (uint64_t)config_int(config, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS));
}

static void stepped(struct shard *shard, struct mail *mail)
{
    struct step *step = container_of(mail, struct step, job.mail);
    struct connection *connection = step->request->connection;
    struct sasl_exchange *exchange = step->exchange;
    assert(shard == step->request->home && (step->outcome != SASL_DONE || exchange->user != NULL));
    step->request->cancel = NULL;
    if (connection->closed) {
        request_finish_silently(step->request, shard, false);
    } else if (step->outcome == SASL_CONTINUE) {
        connection->login->exchange = exchange;
        step->exchange = NULL;
        answer(step, 0);
    } else if (step->outcome == SASL_FAILED) {
        fail(step);
    } else if (!is_first_login(connection) && strcmp(exchange->user, connection->principal) != 0) {
        security_fail(&exchange->failure, "a re-authentication cannot change the user");
        fail(step);
    } else {
        succeed(step);
    }
}

static void work(struct worker_job *job)
{
    struct step *step = container_of(job, struct step, job);
    const struct sasl_authenticate_request *message = step->request->message;
    step->outcome = step->exchange->step(step->exchange, message->auth_bytes, &step->output);
}

static void cancel_work(struct request *request)
{
    struct step *step = request->state;
    if (thread_pool_cancel(request->home->broker->workers, &step->job.link)) {
        request_finish_silently(request, request->home, false);
    }
}

static void release(struct request *request)
{
    struct step *step = request->state;
    sasl_exchange_free(step->exchange);
    buffer_free(&step->output);
}

void sasl_authenticate_handle(struct request *request)
{
    struct sasl_login *login = request->connection->login;
    if (login == NULL || login->exchange == NULL) {
        end_if_logging_in(request);
        request_answer(request, request->home,
                       &(struct sasl_authenticate_response){
                           .error_code = KAFKA_ILLEGAL_SASL_STATE,
                           .error_message = VIEW_LITERAL("SaslAuthenticate needs a SaslHandshake "
                                                         "before it, on a SASL listener."),
                           .auth_bytes = VIEW_EMPTY});
        return;
    }
    struct step *step = request_take(request, 1, sizeof *step);
    *step = (struct step){.job = {.mail.run = stepped, .shard = request->home, .work = work},
                          .request = request,
                          .exchange = login->exchange};
    assert(!login->has_failed);
    login->exchange = NULL;
    request->state = step;
    request->release = release;
    request->cancel = cancel_work;
    if (!step->exchange->may_block ||
        !workers_submit(request->home->broker->workers, &step->job, false)) {
        work(&step->job);
        stepped(request->home, &step->job.mail);
    }
}
