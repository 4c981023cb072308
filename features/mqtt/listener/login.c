/* Authentication by certificate, by the password of a CONNECT, or by SASL in AUTH packets
 * (MQTT 5.0 section 4.12). Passwords and SASL steps are checked on the login workers. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/http/security/verify.h"
#include "features/mqtt/listener/client.h"
#include "broker/net/clients/failures.h"
#include "broker/net/transport.h"
#include "broker/net/workers.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "protocol/mqtt/topic.h"
#include "security/tls_stream.h"

struct mqtt_login {
    struct worker_job job;
    struct mqtt_client *client;
    const struct sasl_listener *sasl;
    struct sasl_exchange *exchange; /* null: a password */
    char *user;                     /* of the CONNECT, or null */
    struct buffer input;
    struct buffer output;
    enum sasl_outcome outcome;
    struct http_login result;
    bool is_working;
};

static void free_login(struct mqtt_client *client)
{
    struct mqtt_login *login = client->login;
    assert(!login->is_working);
    sasl_exchange_free(login->exchange);
    if (login->input.data != NULL) {
        explicit_bzero(login->input.data, login->input.length);
    }
    buffer_free(&login->input);
    buffer_free(&login->output);
    free(login->user);
    http_login_free(&login->result);
    free(login);
    client->login = NULL;
}

static void audit(const struct mqtt_client *client, const char *mechanism, struct view user,
                  const char *failure)
{
    audit_login(&(struct audit_login){client->endpoint->listener.name,
                                      (const char *)client->address.data, mechanism, user,
                                      failure});
}

static void fail(struct mqtt_client *client, enum mqtt_reason reason, const char *mechanism,
                 struct view user, const char *failure)
{
    int delay_ms = config_int(client->hub->shard->broker->config,
                              CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS);
    assert(failure != NULL);
    audit(client, mechanism, user, failure);
    client_failed_login(client->endpoint->listener.name, client->address, user, failure);
    log_event(LOG_EVENT_LOGIN, "mqtt", "The login of MQTT client \"%.*s\" at %.*s failed: %s.",
              VIEW_PRINT(client->id), VIEW_PRINT(client->address), failure);
    client->eviction = reason;
    client->input_resume_ms = UINT64_MAX;
    client->deadline_ms = clock_monotonic_ms() + (uint64_t)delay_ms;
}

static void admit(struct mqtt_client *client, struct view user, struct view properties)
{
    mqtt_client_set_name(client, &client->user, user);
    mqtt_connect_logged_in(client, properties);
}

/* The password may also be the HMAC of a delegation token, or a bearer token. */
static void check_password(struct mqtt_login *login)
{
    const char *secret = (const char *)login->input.data;
    const struct http_credentials attempts[] = {
        {login->user, secret}, {login->user, secret, true}, {NULL, secret}};
    const bool applies[] = {true, login->user != NULL && strlen(login->user) == UUID_TEXT_LENGTH,
                            login->user != NULL && http_takes_bearer(login->sasl)};
    for (size_t i = 0; i < sizeof attempts / sizeof *attempts && !login->result.is_valid; i++) {
        if (applies[i]) {
            http_login_free(&login->result);
            http_credentials_verify(login->sasl, &attempts[i], &login->result);
        }
    }
    login->outcome = login->result.is_valid ? SASL_DONE : SASL_FAILED;
}

static void work(struct worker_job *job)
{
    struct mqtt_login *login = container_of(job, struct mqtt_login, job);
    struct sasl_exchange *exchange = login->exchange;
    if (exchange == NULL) {
        check_password(login);
        return;
    }
    login->output.length = 0;
    login->outcome = exchange->step(exchange, buffer_view(&login->input), &login->output);
    if (login->output.length > UINT16_MAX) {
        login->outcome = SASL_FAILED;
        security_fail(&exchange->failure, "the SASL message is too long");
    }
    if (login->outcome != SASL_CONTINUE) {
        login->result.user = exchange->user != NULL ? memory_copy_text(exchange->user) : NULL;
        login->result.groups = exchange->groups;
        exchange->groups = NULL;
        login->result.failure = exchange->failure;
        login->result.term = exchange->term;
    }
}

/* The connection ends with its credential, and after connections.max.reauth.ms. */
static uint64_t deadline_of(const struct mqtt_login *login)
{
    int64_t left_ms =
        login->result.term.end_ms > 0 ? login->result.term.end_ms - clock_wall_ms() : INT64_MAX;
    int64_t max_ms = login->sasl->max_session_ms[login->result.mechanism];
    left_ms = max_ms > 0 && max_ms < left_ms ? max_ms : left_ms;
    return clock_monotonic_ms() + (uint64_t)(left_ms > 0 ? left_ms : 0);
}

static void conclude(struct mqtt_client *client, struct view properties)
{
    const struct mqtt_login *login = client->login;
    const char *mechanism = sasl_mechanism_name(login->result.mechanism);
    struct view user = view_text(login->result.user);
    assert(login->outcome != SASL_CONTINUE);
    if (login->outcome == SASL_FAILED) {
        fail(client, MQTT_BAD_LOGIN, mechanism, user.data != NULL ? user : view_text(login->user),
             login->result.failure.text);
    } else if (client->state == CLIENT_ACTIVE && !view_equal(user, client->user)) {
        fail(client, MQTT_NOT_AUTHORIZED, mechanism, user, "re-authentication changed the user");
    } else {
        audit(client, mechanism, user, NULL);
        client->deadline_ms = deadline_of(login);
        client->term = login->result.term;
        buffer_free(&client->groups);
        if (login->result.groups != NULL) {
            buffer_append(&client->groups, login->result.groups, strlen(login->result.groups));
        }
        if (client->state == CLIENT_ACTIVE) {
            mqtt_put_notice(&client->socket.output, MQTT_AUTH, MQTT_OK, properties);
        } else {
            admit(client, user, properties);
        }
    }
    free_login(client);
}

static void worked(struct shard *shard, struct mail *mail)
{
    struct mqtt_login *login = container_of(mail, struct mqtt_login, job.mail);
    struct mqtt_client *client = login->client;
    struct buffer properties = {0};
    assert(shard == client->hub->shard && login->is_working);
    login->is_working = false;
    client->callbacks--;
    mqtt_client_wake(client);
    if (client->state == CLIENT_CLOSED || client->eviction != MQTT_OK) {
        mqtt_client_close(client, client->eviction);
        return;
    }
    if (login->exchange != NULL && login->outcome != SASL_FAILED) {
        mqtt_put_value(&properties, MQTT_AUTH_METHOD, view_text(client->auth_method));
        if (login->output.length > 0) {
            mqtt_put_value(&properties, MQTT_AUTH_DATA, buffer_view(&login->output));
        }
    }
    if (login->outcome == SASL_CONTINUE) {
        mqtt_put_notice(&client->socket.output, MQTT_AUTH, MQTT_CONTINUE_AUTH,
                        buffer_view(&properties));
    } else {
        conclude(client, buffer_view(&properties));
    }
    buffer_free(&properties);
}

static struct mqtt_login *new_login(struct mqtt_client *client)
{
    assert(client->login == NULL);
    client->login = memory_new_zero(1, sizeof *client->login);
    client->login->client = client;
    client->login->sasl = client->endpoint->security.sasl;
    return client->login;
}

static void submit(struct mqtt_client *client, struct view input)
{
    struct mqtt_login *login = client->login;
    struct shard *shard = client->hub->shard;
    assert(!login->is_working);
    login->input.length = 0;
    buffer_append(&login->input, input.data, input.length);
    buffer_append(&login->input, "", login->exchange == NULL ? 1 : 0);
    login->job = (struct worker_job){.mail.run = worked, .shard = shard, .work = work};
    login->is_working = workers_submit(shard->broker->workers, &login->job, false);
    client->callbacks += login->is_working;
    if (!login->is_working) {
        mqtt_client_close(client, MQTT_UNAVAILABLE);
    }
}

static void start_exchange(struct mqtt_client *client, struct view properties)
{
    const struct sasl_listener *sasl = client->endpoint->security.sasl;
    enum sasl_mechanism mechanism;
    if (sasl == NULL ||
        !sasl_mechanism_parse(mqtt_property_value(properties, MQTT_AUTH_METHOD), &mechanism) ||
        sasl->servers[mechanism] == NULL) {
        mqtt_client_close(client, MQTT_BAD_AUTH_METHOD);
        return;
    }
    client->auth_method = sasl_mechanism_name(mechanism);
    new_login(client)->exchange = sasl_listener_begin(sasl, mechanism);
    client->login->result.mechanism = mechanism;
    submit(client, mqtt_property_value(properties, MQTT_AUTH_DATA));
}

static void log_in_without_password(struct mqtt_client *client)
{
    const struct tls_stream *tls = transport_tls(client->socket.transport);
    struct buffer subject = {0};
    struct buffer name = {0};
    assert(client->endpoint->security.sasl == NULL);
    client->deadline_ms = UINT64_MAX;
    if (tls == NULL || !tls_stream_peer_subject(tls, &subject)) {
        admit(client, VIEW_LITERAL(MQTT_ANONYMOUS), VIEW_EMPTY);
    } else if (principal_rules_apply(client->endpoint->security.principal_rules,
                                     buffer_view(&subject), &name)) {
        audit(client, "SSL", buffer_view(&name), NULL);
        admit(client, buffer_view(&name), VIEW_EMPTY);
    } else {
        fail(client, MQTT_NOT_AUTHORIZED, "SSL", buffer_view(&subject),
             "no rule of ssl.principal.mapping.rules applies");
    }
    buffer_free(&subject);
    buffer_free(&name);
}

void mqtt_login_start(struct mqtt_client *client, const struct mqtt_packet *connect)
{
    if (mqtt_property_value(connect->properties, MQTT_AUTH_METHOD).data != NULL) {
        start_exchange(client, connect->properties);
    } else if (client->endpoint->security.sasl == NULL) {
        log_in_without_password(client);
    } else if (connect->password.length == 0) {
        fail(client, MQTT_NOT_AUTHORIZED, NULL, connect->user, "it sent no password");
    } else if (!mqtt_string_is_valid(connect->password) ||
               connect->user.length > SASL_USER_MAX_BYTES) {
        fail(client, MQTT_BAD_LOGIN, NULL, connect->user, "its user name or password is malformed");
    } else {
        new_login(client)->user = connect->user.length > 0 ? view_copy_text(connect->user) : NULL;
        submit(client, connect->password);
    }
}

bool mqtt_login_awaits_client(const struct mqtt_client *client)
{
    return client->login != NULL && !client->login->is_working;
}

bool mqtt_handle_auth(struct mqtt_client *client, const struct mqtt_packet *packet)
{
    if (client->login != NULL && client->login->is_working) {
        return false;
    }
    if (client->auth_method == NULL ||
        !view_is(mqtt_property_value(packet->properties, MQTT_AUTH_METHOD), client->auth_method) ||
        packet->reason != (client->login != NULL ? MQTT_CONTINUE_AUTH : MQTT_REAUTHENTICATE)) {
        mqtt_client_close(client, MQTT_PROTOCOL_ERROR);
    } else if (client->login != NULL) {
        submit(client, mqtt_property_value(packet->properties, MQTT_AUTH_DATA));
    } else {
        start_exchange(client, packet->properties);
    }
    return true;
}

void mqtt_login_cancel(struct mqtt_client *client)
{
    struct mqtt_login *login = client->login;
    struct shard *shard = client->hub->shard;
    assert(client->state == CLIENT_CLOSED);
    if (login != NULL && login->is_working && !mqtt_local(shard)->is_stopped &&
        thread_pool_cancel(shard->broker->workers, &login->job.link)) {
        login->is_working = false;
        client->callbacks--;
    }
    if (login != NULL && !login->is_working) {
        free_login(client);
    }
}
