/* A step of a mechanism may block on an identity provider. That time is not the broker's, so it
 * moves the deadline. */
#include "client/login.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/clock.h"
#include "messages/sasl_authenticate.h"
#include "messages/sasl_handshake.h"
#include "security/jaas.h"

/* A broker rejects renewals that are less than a second apart. */
enum { RENEWAL_PERCENT = 85, MIN_RENEWAL_MS = 1000, MAX_ROUNDS = 16 };

static struct sasl_setting find(const struct sasl_settings *settings, const char *key)
{
    const struct login_settings *own = (const struct login_settings *)settings;
    const char *value = props_take(own->props, key);
    return (struct sasl_setting){key, value != NULL ? text_trim(own->arena, value) : NULL};
}

static const char *read_jaas(struct login_settings *own, enum sasl_mechanism mechanism)
{
    struct sasl_settings *settings = &own->settings;
    const char *text = find(settings, "sasl.jaas.config").value;
    const struct java_property *properties = java_options_read(environ, false, own->arena);
    const char *path = java_options_jaas_file(properties, own->arena);
    const struct jaas_entry *entries = NULL;
    struct security_failure failure;
    assert(settings->jaas == NULL);
    settings->jaas_source = "sasl.jaas.config";
    if (text != NULL && text[0] != '\0') {
        if (!jaas_parse_value(view_text(text), own->arena, &entries, &failure)) {
            return text_format(own->arena, "sasl.jaas.config: %s", failure.text);
        }
        settings->modules = entries;
    } else if (path != NULL) {
        const char *error = props_read_text(own->arena, path, &text);
        if (error != NULL) {
            const struct java_property *given = java_options_find(properties, JAVA_JAAS_FILE);
            return text_format(own->arena, JAVA_JAAS_FILE " in %s: %s",
                               given != NULL ? given->variable : "the home directory", error);
        }
        if (!jaas_parse_file(view_text(text), own->arena, &entries, &failure)) {
            return text_format(own->arena, "The JAAS file %s: %s", path, failure.text);
        }
        settings->modules = jaas_section(entries, "KafkaClient", properties, own->arena);
        settings->jaas_source = text_format(own->arena, "the section KafkaClient of %s", path);
    }
    settings->jaas = jaas_find(settings->modules, mechanism);
    return NULL;
}

const char *login_settings_read(struct arena *arena, struct props *props,
                                struct login_settings *settings)
{
    *settings = (struct login_settings){{.find = find}, arena, props};
    return read_jaas(settings, SASL_OAUTHBEARER);
}

const char *login_read_config(struct arena *arena, struct props *props,
                              struct client_config *config)
{
    struct login_settings own = {{.find = find}, arena, props};
    struct security_failure failure;
    const char *name = find(&own.settings, "sasl.mechanism").value;
    assert(config->sasl == NULL);
    config->mechanism = SASL_GSSAPI;
    if (name != NULL && !sasl_mechanism_parse(view_text(name), &config->mechanism)) {
        return text_format(arena,
                           "sasl.mechanism=%s is none of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, "
                           "OAUTHBEARER and GSSAPI",
                           name);
    }
    const char *error = read_jaas(&own, config->mechanism);
    if (error != NULL) {
        return error;
    }
    config->sasl = sasl_client_open(config->mechanism, &own.settings, &failure);
    return config->sasl != NULL
               ? NULL
               : text_format(arena, "%s%s",
                             name == NULL ? "sasl.mechanism is not set, so it is GSSAPI: " : "",
                             failure.text);
}

static bool call(struct channel *channel, const struct channel_request *request, uint64_t deadline,
                 struct arena *arena, void *response)
{
    assert(channel->in_flight == 0 && channel->login_due_ms == 0);
    return channel_send(channel, request) && channel_receive(channel, deadline, arena, response);
}

static bool shake_hands(struct channel *channel, uint64_t deadline, struct arena *arena)
{
    const char *name = sasl_mechanism_name(channel->config->mechanism);
    const struct sasl_handshake_request body = {view_text(name)};
    struct sasl_handshake_response response;
    if (!call(channel, &(struct channel_request){API_SASL_HANDSHAKE, &body, 1}, deadline, arena,
              &response)) {
        return false;
    }
    struct strings enabled = {0};
    EACH_FIELD(mechanism, response.mechanisms) {
        strings_add(arena, &enabled, text_of(arena, *mechanism));
    }
    if (response.error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM) {
        return failure_set(&channel->failure, response.error_code,
                           "Client SASL mechanism '%s' not enabled in the server, enabled "
                           "mechanisms are [%s]",
                           name, strings_join(arena, enabled, ", "));
    }
    return response.error_code == KAFKA_NONE ||
           failure_set(&channel->failure, response.error_code,
                       "The listener at %s:%d does not take a SASL login; check security.protocol",
                       channel->address.host, channel->address.port);
}

static bool send_message(struct channel *channel, struct view message, uint64_t deadline,
                         struct arena *arena, struct sasl_authenticate_response *response)
{
    const struct sasl_authenticate_request body = {message};
    if (!call(channel, &(struct channel_request){API_SASL_AUTHENTICATE, &body}, deadline, arena,
              response)) {
        return false;
    }
    struct failure failure = failure_of(arena, response->error_code, response->error_message);
    return failure.code == KAFKA_NONE ||
           failure_set(&channel->failure, failure.code, "%s", failure.message);
}

static void plan_renewal(struct channel *channel, uint64_t start_ms, int64_t lifetime_ms)
{
    uint64_t due_ms = start_ms + (uint64_t)lifetime_ms / 100 * RENEWAL_PERCENT;
    uint64_t earliest_ms = clock_monotonic_ms() + MIN_RENEWAL_MS;
    if (lifetime_ms > 0) {
        channel->login_due_ms = due_ms > earliest_ms ? due_ms : earliest_ms;
    }
}

static bool exchange_messages(struct channel *channel, struct sasl_exchange *exchange,
                              uint64_t deadline, struct arena *arena)
{
    struct sasl_authenticate_response response = {.auth_bytes = VIEW_NULL};
    uint64_t sent_ms = 0;
    for (int round = 0; round < MAX_ROUNDS; round++) {
        struct buffer output = {0};
        uint64_t start_ms = clock_monotonic_ms();
        enum sasl_outcome outcome = exchange->step(exchange, response.auth_bytes, &output);
        struct view message = buffer_move_to_arena(&output, arena);
        if (outcome == SASL_FAILED) {
            break;
        }
        if (outcome == SASL_DONE) {
            assert(round > 0);
            plan_renewal(channel, sent_ms, response.session_lifetime_ms);
            return true;
        }
        sent_ms = clock_monotonic_ms();
        deadline += sent_ms - start_ms;
        if (!send_message(channel, message, deadline, arena, &response)) {
            return false;
        }
    }
    return failure_set(&channel->failure, KAFKA_SASL_AUTHENTICATION_FAILED,
                       "Authentication with %s failed: %s",
                       sasl_mechanism_name(channel->config->mechanism),
                       exchange->failure.text[0] != '\0' ? exchange->failure.text
                                                         : "the server does not end the exchange");
}

bool login_run(struct channel *channel, uint64_t deadline)
{
    struct sasl_provider *provider = channel->config->sasl;
    struct arena arena;
    assert(provider != NULL && channel_is_open(channel));
    array_arena_init(&arena);
    channel->login_due_ms = 0;
    struct sasl_exchange *exchange = provider->begin(provider, channel->address.host);
    bool is_done = shake_hands(channel, deadline, &arena) &&
                   exchange_messages(channel, exchange, deadline, &arena);
    sasl_exchange_free(exchange);
    arena_free(&arena);
    if (!is_done) {
        channel_close(channel);
    }
    return is_done;
}

bool login_is_due(const struct channel *channel)
{
    return channel->login_due_ms != 0 && clock_monotonic_ms() >= channel->login_due_ms;
}
