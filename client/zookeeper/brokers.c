/* Ottla's brokers are in the roster, and Kafka's below /brokers/ids. */
#include "client/zookeeper/brokers.h"

#include <jansson.h>
#include <string.h>

#include "base/log.h"
#include "client/zookeeper/jaas_login.h"
#include "io/clock.h"

enum { RETRY_MS = 250, LOG_INTERVAL_MS = 10000 };

static const char *protocol_name(struct arena *arena, const char *protocol)
{
    return protocol != NULL ? text_upper(arena, text_trim(arena, protocol)) : "PLAINTEXT";
}

const char *zookeeper_roster_servers(struct arena *arena, const struct roster *roster,
                                     const char *protocol)
{
    const char *prefix = text_format(arena, "%s://", protocol_name(arena, protocol));
    struct strings addresses = {0};
    EACH(broker, roster->brokers) {
        EACH(endpoint, broker->endpoints) {
            if (broker->state == ROSTER_MEMBER && text_starts_with(*endpoint, prefix)) {
                strings_add(arena, &addresses, roster_address(*endpoint));
                break;
            }
        }
    }
    return addresses.count > 0 ? strings_join(arena, addresses, ",") : NULL;
}

static void add_endpoints(struct arena *arena, struct view registration, const char *protocol,
                          struct strings *addresses)
{
    json_t *broker = json_loads(text_of(arena, registration), 0, NULL);
    const json_t *endpoints = json_object_get(broker, "endpoints");
    const json_t *protocols = json_object_get(broker, "listener_security_protocol_map");
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const char *endpoint = json_string_value(json_array_get(endpoints, i));
        const char *name;
        const char *rest;
        if (endpoint == NULL || !text_cut(arena, endpoint, ':', &name, &rest)) {
            continue;
        }
        const char *mapped = json_string_value(json_object_get(protocols, name));
        if (strcmp(mapped != NULL ? mapped : name, protocol) == 0) {
            strings_add(arena, addresses, text_trim(arena, rest + strspn(rest, "/")));
        }
    }
    json_decref(broker);
}

/* Null with the reason in the session. */
static const char *find_servers(struct arena *arena, struct zookeeper *session,
                                const char *protocol)
{
    const char *path = text_format(arena, "%s/brokers/ids", session->chroot);
    struct strings ids = {0};
    struct strings addresses = {0};
    struct roster roster;
    struct view registration;
    if (!roster_read(session, arena, &roster)) {
        return NULL;
    }
    const char *servers = zookeeper_roster_servers(arena, &roster, protocol);
    if (servers != NULL || !zookeeper_get(session, path, arena, &registration) ||
        (registration.data != NULL && !zookeeper_list(session, path, arena, &ids))) {
        return servers;
    }
    EACH_OF(id, ids.items, ids.count < ROSTER_BROKERS_MAX ? ids.count : ROSTER_BROKERS_MAX) {
        if (!zookeeper_get(session, text_format(arena, "%s/%s", path, *id), arena, &registration)) {
            return NULL;
        }
        add_endpoints(arena, registration, protocol, &addresses);
    }
    failure_set(&session->failure, FAILURE_ARGUMENT, "none has registered a %s listener", protocol);
    return addresses.count > 0 ? strings_join(arena, addresses, ",") : NULL;
}

const char *zookeeper_await_servers(struct arena *arena, const char *connect, const char *protocol,
                                    int interrupt_fd, const char **servers)
{
    struct zookeeper session;
    uint64_t log_due_ms = 0;
    const char *error = zookeeper_open(arena, connect, &(struct props){0}, &session);
    *servers = NULL;
    if (error != NULL) {
        return error;
    }
    zookeeper_take_jaas_login(arena, &session);
    session.interrupt_fd = interrupt_fd;
    protocol = protocol_name(arena, protocol);
    do {
        struct arena attempt;
        array_arena_init(&attempt);
        *servers = text_or_null(arena, view_text(find_servers(&attempt, &session, protocol)));
        arena_free(&attempt);
        if (*servers == NULL && clock_monotonic_ms() >= log_due_ms) {
            log_info("zookeeper", "Waiting for brokers in ZooKeeper at %s: %s.", connect,
                     session.failure.message);
            log_due_ms = clock_monotonic_ms() + LOG_INTERVAL_MS;
        }
    } while (*servers == NULL && zookeeper_wait(&session, RETRY_MS));
    zookeeper_close(&session);
    return NULL;
}
