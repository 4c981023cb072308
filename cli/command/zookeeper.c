/* OTTLA_BOOTSTRAP_SERVER serves clusters that do not register in ZooKeeper. It comes first unless
 * it has the image's default value. */
#include "cli/command/zookeeper.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "client/zookeeper/brokers.h"
#include "client/zookeeper/jaas_login.h"
#include "client/zookeeper/relay.h"
#include "io/clock.h"

#define VARIABLE "OTTLA_BOOTSTRAP_SERVER"
#define DEFAULT_HOST "localhost"
#define DEFAULT_SERVER DEFAULT_HOST ":9092"

enum {
    DEFAULT_PORT = 9092,
    WAIT_IN_IMAGE_MS = 30000, /* as Kafka's tools */
    WAIT_ELSEWHERE_MS = 1000,
    RETRY_MS = 250,
};

static const char *connect_string(const struct command *command)
{
    const struct options *options = command->options;
    if (options_define(options, "authorizer-properties")) {
        struct strings values = options_values(options, "authorizer-properties");
        EACH(value, values) {
            if (text_starts_with(*value, "zookeeper.connect=")) {
                return strchr(*value, '=') + 1;
            }
        }
    }
    return options_define(options, "zookeeper") ? options_value(options, "zookeeper") : NULL;
}

/* These tools wrote to ZooKeeper; the others only looked up the brokers there. */
static bool may_relay(const struct command *command, const struct zookeeper *session,
                      const struct roster *roster)
{
    static const char *const names[] = {"kafka-topics", "kafka-configs", "kafka-acls",
                                        "kafka-leader-election", "kafka-broker-api-versions"};
    bool relays = roster_members(roster, -1) == 0;
    EACH(broker, roster->brokers) {
        relays |= broker->state == ROSTER_MEMBER && broker->relays &&
                  (!broker->sets_acl || session->user != NULL);
    }
    bool is_admin = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        is_admin |= strcmp(command->spec->name, names[i]) == 0;
    }
    return relays && is_admin && !options_has(command->options, "command-config");
}

static bool default_server_listens(void)
{
    struct address address = {DEFAULT_HOST, DEFAULT_PORT};
    struct client_socket socket = {.fd = -1};
    struct last_failure failure;
    int32_t chosen;
    bool listens = client_socket_connect(&socket, (struct addresses){&address, 1},
                                         clock_monotonic_ms() + RETRY_MS, -1, &chosen, &failure);
    client_socket_close(&socket);
    return listens;
}

/* Waits until the roster is of use. `has_fallback`: the image's default address is set. */
static bool await_roster(struct command *command, struct zookeeper *session, bool has_fallback,
                         struct roster *roster)
{
    uint64_t deadline =
        clock_monotonic_ms() + (has_fallback ? WAIT_IN_IMAGE_MS : WAIT_ELSEWHERE_MS);
    do {
        bool is_read = roster_read(session, command->arena, roster);
        if (is_read && roster_members(roster, -1) > 0) {
            return true;
        }
        if ((has_fallback && default_server_listens()) ||
            (!is_read && command->needs_no_broker && session->failure.code == FAILURE_UNRESOLVED)) {
            return false;
        }
        if (is_read && may_relay(command, session, roster)) {
            return true;
        }
        if (is_read) {
            failure_set(&session->failure, FAILURE_ARGUMENT, "no broker has registered there");
        }
    } while (clock_monotonic_ms() < deadline && zookeeper_wait(session, RETRY_MS));
    return false;
}

static const char *open_session(struct command *command, const char *connect,
                                struct zookeeper *session)
{
    struct props props = {0};
    const char *path = options_value(command->options, "zk-tls-config-file");
    const char *error = path != NULL ? props_load(command->arena, path, &props) : NULL;
    error = error != NULL ? error : zookeeper_open(command->arena, connect, &props, session);
    if (error == NULL) {
        zookeeper_take_jaas_login(command->arena, session);
    }
    return error;
}

static bool use_other(const char *server, const char *source, const char **servers)
{
    command_error("WARN --zookeeper is ignored; connecting to %s from %s.", server, source);
    *servers = server;
    return true;
}

bool command_ask_zookeeper(struct command *command, const char **servers)
{
    const char *connect = connect_string(command);
    const char *variable = getenv(VARIABLE);
    bool has_fallback = variable != NULL && variable[0] != '\0';
    assert(command->relay == NULL);
    if (connect == NULL) {
        return true;
    }
    if (*servers != NULL || (has_fallback && strcmp(variable, DEFAULT_SERVER) != 0)) {
        return use_other(*servers != NULL ? *servers : variable,
                         *servers != NULL ? "--bootstrap-server" : VARIABLE, servers);
    }
    struct zookeeper session;
    struct roster roster;
    const char *error = open_session(command, connect, &session);
    if (error != NULL) {
        return has_fallback ? use_other(variable, VARIABLE, servers)
                            : command_error("%s.", error) == 0;
    }
    bool is_found = await_roster(command, &session, has_fallback, &roster);
    if (is_found && may_relay(command, &session, &roster)) {
        command->relay = relay_new(&session);
        *servers = "zookeeper:0"; /* the tunnel stands for every address */
        return true;
    }
    zookeeper_close(&session);
    *servers = is_found ? zookeeper_roster_servers(command->arena, &roster,
                                                   props_take(&command->props, "security.protocol"))
                        : NULL;
    if (*servers == NULL && has_fallback) {
        return use_other(variable, VARIABLE, servers);
    }
    return *servers != NULL ||
           command_error("Cannot find the brokers in ZooKeeper at %s: %s. Write --bootstrap-server "
                         "HOST:PORT with the address of a broker instead.",
                         connect,
                         is_found ? "none has a listener with the client's security.protocol"
                                  : session.failure.message) == 0;
}
