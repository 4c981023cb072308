/* Whether the RPC port needs a login follows from the properties, so a SaslHandshake finds out. */
#include "cli/redpanda/seeds.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "client/client.h"
#include "client/util/interrupt.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/extensions.h"
#include "messages/sasl_handshake.h"

enum { ATTEMPT_MS = 2000, RETRY_MS = 100, REJECTED_RETRY_MS = 1000 };

struct attempt {
    struct arena arena;
    const char *seed;
    const char *failure;
    bool has_responded;
};

static bool call_seed(struct attempt *attempt, struct scram_login login,
                      struct channel_request request, void *response)
{
    struct arena *arena = &attempt->arena;
    struct props props = {0};
    struct client_config config;
    props_set(arena, &props, "bootstrap.servers", attempt->seed);
    if (login.name != NULL) {
        props_set(arena, &props, "security.protocol", "SASL_PLAINTEXT");
        props_set(arena, &props, "sasl.mechanism", login.mechanism);
        props_set(arena, &props, "sasl.jaas.config", broker_keys_login_module(arena, login));
    }
    attempt->failure = client_config_read(arena, &props, "ottla-redpanda", &config);
    if (attempt->failure != NULL) {
        return false;
    }
    config.is_quiet = true;
    struct client *client = client_new(&config);
    const struct call call = {TO_ANY, request, response, arena};
    if (!client_call_once(client, &call, clock_monotonic_ms() + ATTEMPT_MS)) {
        attempt->failure = text_format(arena, "%s", client_failure(client).message);
    }
    client_free(client);
    return attempt->failure == NULL;
}

static void ask_seed(struct attempt *attempt, struct scram_login login, struct arena *arena,
                     struct seeds_reply *reply)
{
    const struct sasl_handshake_request offer = {view_text(login.mechanism)};
    const struct describe_load_request request = {.include_redpanda = true};
    struct sasl_handshake_response handshake;
    struct describe_load_response load;
    if (!call_seed(attempt, (struct scram_login){0},
                   (struct channel_request){API_SASL_HANDSHAKE, &offer, 1}, &handshake)) {
        return;
    }
    attempt->has_responded = true;
    reply->is_secured = handshake.error_code != KAFKA_ILLEGAL_SASL_STATE;
    if ((reply->is_secured && login.name == NULL) ||
        !call_seed(attempt, reply->is_secured ? login : (struct scram_login){0},
                   (struct channel_request){API_DESCRIBE_LOAD, &request}, &load)) {
        return;
    }
    struct cluster_properties found = {0};
    if (load.error_code != KAFKA_NONE) {
        attempt->failure = failure_default_message(load.error_code);
    } else if (load.redpanda.length > 0 &&
               !cluster_properties_parse(arena, load.redpanda, &found)) {
        attempt->failure = "Its release has another format of them.";
    } else if (found.generation >= reply->properties.generation) {
        reply->is_given = true;
        reply->properties = found;
    }
}

/* Returns whether a seed runs. */
static bool ask_all(struct arena *arena, struct strings seeds, struct scram_login login,
                    struct seeds_reply *reply)
{
    bool has_responded = false;
    EACH(seed, seeds) {
        struct attempt attempt = {.seed = *seed};
        array_arena_init(&attempt.arena);
        ask_seed(&attempt, login, arena, reply);
        has_responded |= attempt.has_responded;
        if (attempt.failure != NULL) {
            problem_note(PROBLEM_QUORUM_SEEDS, ABOUT(.subject = view_text(*seed)),
                         "Waiting for the cluster's properties from the seed %s: %s%s", *seed,
                         attempt.failure,
                         attempt.has_responded && reply->is_secured
                             ? " RP_BOOTSTRAP_USER must have a super user's current password."
                             : "");
        }
        arena_free(&attempt.arena);
    }
    return has_responded;
}

/* A container's first process ignores signals that it does not take. */
const char *seeds_ask(struct arena *arena, struct strings seeds, struct scram_login login,
                      enum seeds_patience patience, struct seeds_reply *reply)
{
    const char *error = NULL;
    sigset_t before;
    sigprocmask(SIG_SETMASK, NULL, &before);
    struct pollfd signals = {interrupt_open(), POLLIN};
    while (error == NULL) {
        bool runs = ask_all(arena, seeds, login, reply);
        patience = runs && patience == SEEDS_WAIT_IF_ANY_RUNS ? SEEDS_WAIT : patience;
        bool waits = patience == SEEDS_WAIT && !reply->is_given;
        if (poll(&signals, 1, waits * (runs ? REJECTED_RETRY_MS : RETRY_MS)) > 0 &&
            interrupt_take(signals.fd) != 0) {
            error = "a signal has ended the wait for the seeds";
        } else if (!waits) {
            break;
        } else if (reply->is_secured && login.name == NULL) {
            error = "the cluster needs a login, so a new node needs a super user in "
                    "RP_BOOTSTRAP_USER";
        }
    }
    close(signals.fd);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return error;
}
