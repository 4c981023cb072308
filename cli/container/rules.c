/* Each rule reads the user's configuration and adds a setting only where the user gave none, or
 * where the image that the stack was written for would not have used the given one. */
#include "cli/container/rules.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"
#include "features/http/metrics/jmx/agent.h"
#include "cli/container/families.h"
#include "cli/container/variables.h"
#include "io/host_name.h"

/* The default of apache/kafka. All nodes of a new cluster need the same id. */
#define DEFAULT_CLUSTER_ID "5L6g3nShT-eMCtK--X86sw"

enum { CONTROLLER_PORT = 9093 };

bool rules_has_quorum(const struct config *config)
{
    return plan_is_given(config, CONFIG_CONTROLLER_QUORUM_VOTERS) ||
           plan_is_given(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
}

static bool is_own_host(struct view host)
{
    char *name = view_copy_text(host);
    bool is_own = host_name_locate(name) <= HOST_THIS_MACHINE;
    free(name);
    return is_own;
}

bool rules_is_only_controller(const struct config *config)
{
    uint32_t voter_count = 0;
    uint32_t count = 0;
    config_list(config, CONFIG_CONTROLLER_QUORUM_VOTERS, &voter_count);
    const struct view *servers =
        config_list(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    if (!config_has_role(config, "controller") || voter_count > 0 || count == 0) {
        return config_has_role(config, "controller") && voter_count <= 1;
    }
    struct view host;
    uint16_t port = 0;
    bool is_listed = false;
    if (count > 1 || !host_port_parse(servers[0], &host, &port)) {
        return false;
    }
    const struct view *listeners = config_list(config, CONFIG_LISTENERS, &count);
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *colon = memrchr(listeners[i].data, ':', listeners[i].length);
        is_listed |= colon != NULL && strtol((const char *)colon + 1, NULL, 10) == port;
    }
    return (is_listed || !plan_is_given(config, CONFIG_LISTENERS)) && is_own_host(host);
}

/* A formatted directory keeps its ids, so no default can lock out an existing volume. */
static void derive_ids(struct plan *plan, const struct config *config)
{
    const char *stored = plan->stored.cluster_id;
    bool has_cluster_id = plan_is_given(config, CONFIG_CLUSTER_ID);
    if (stored[0] == '\0') {
        if (!has_cluster_id && rules_has_quorum(config) && config_has_role(config, "controller")) {
            plan_set(plan, CONFIG_CLUSTER_ID, DEFAULT_CLUSTER_ID);
        }
        return;
    }
    if (!plan_is_given(config, CONFIG_NODE_ID) && !rules_has_quorum(config)) {
        plan_set(plan, CONFIG_NODE_ID, plan_text(plan, "%d", plan->stored.node_id));
    }
    if (has_cluster_id && !view_is(config_text(config, CONFIG_CLUSTER_ID), stored) &&
        rules_is_only_controller(config)) {
        log_warn(PLAN_LOG,
                 "Keeping cluster id %s of %s instead of the configured %s. A new "
                 "cluster id needs an empty volume.",
                 stored, plan->data_path, config_string(config, CONFIG_CLUSTER_ID));
        plan_set(plan, CONFIG_CLUSTER_ID, stored);
    }
}

/* Kubernetes sets KAFKA_PORT to a URL when a service is named kafka. */
static const char *port_setting(struct plan *plan, const struct config *config, const char *name,
                                const char *otherwise)
{
    struct view text = config_trim(config_extra(config, name));
    bool is_url = text.length > 0 && memchr(text.data, '/', text.length) != NULL;
    return text.length > 0 && !is_url ? plan_text(plan, "%.*s", VIEW_PRINT(text)) : otherwise;
}

/* The port at which the quorum expects this node; 0 when it is not known to be a controller. */
static uint16_t own_controller_port(struct plan *plan, const struct config *config)
{
    struct quorum_voter *voters = NULL;
    int count = 0;
    struct view why = VIEW_NULL;
    if (!config_has_role(config, "controller") || !rules_has_quorum(config) ||
        quorum_voters_parse(config, &plan->arena, &voters, &count, &why) != STATUS_OK) {
        return 0; /* the broker reports a malformed list */
    }
    for (int i = 0; i < count; i++) {
        if (voters[i].node_id == config_int(config, CONFIG_NODE_ID)) {
            return voters[i].port;
        }
    }
    uint32_t server_count = 0;
    const struct view *servers =
        config_list(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &server_count);
    uint16_t port = CONTROLLER_PORT;
    return count == 0 && server_count > 0 && host_port_parse(servers[0], &why, &port) ? port : 0;
}

/* The bind addresses for a list of endpoints: the same, or all addresses of each one's port. Adds
 * the controller listener if the quorum needs one and the list has none. */
static const char *bind_list(struct plan *plan, const struct config *config, const char *list,
                             bool keeps_hosts)
{
    uint32_t count = 0;
    const struct view *names = config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    struct view controller = count > 0 ? upper_case(&plan->arena, names[0]) : VIEW_NULL;
    uint16_t missing = count > 0 ? own_controller_port(plan, config) : 0;
    struct view *items = NULL;
    const char *result = "";
    enum status status = config_list_split(view_text(list), &plan->arena, &items, &count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct endpoint endpoint = {0};
        status = endpoint_parse(items[i], &plan->arena, &endpoint);
        missing = endpoint.port == missing || view_equal(endpoint.name, controller) ? 0 : missing;
        result = keeps_hosts ? plan_text(plan, "%s,%.*s", result, VIEW_PRINT(items[i]))
                             : plan_text(plan, "%s,%.*s://:%u", result, VIEW_PRINT(endpoint.name),
                                         endpoint.port);
    }
    if (missing != 0) {
        result = plan_text(plan, "%s,%.*s://:%u", result, VIEW_PRINT(controller), missing);
    }
    return status == STATUS_OK && result[0] != '\0' ? result + 1 : NULL;
}

/* Whether the settings were written for another Kafka image, all of which need roles or ZooKeeper.
 * Those advertise the container's host name by default, and a bare container localhost. */
static bool is_stack(const struct config *config)
{
    return plan_is_given(config, CONFIG_PROCESS_ROLES) || rules_has_quorum(config) ||
           config_extra(config, "zookeeper.connect").length > 0 || variable("NODE_ID") != NULL ||
           variable("BROKER_ID") != NULL;
}

static bool listens_on_default_port(const struct config *config)
{
    const char *listeners = config_string(config, CONFIG_LISTENERS);
    return strcmp(listeners, "PLAINTEXT://:9092") == 0 ||
           strcmp(listeners, "PLAINTEXT://0.0.0.0:9092") == 0;
}

static void derive_listeners(struct plan *plan, const struct config *config)
{
    bool has_listeners = plan_is_given(config, CONFIG_LISTENERS);
    bool has_advertised = plan_is_given(config, CONFIG_ADVERTISED_LISTENERS);
    struct view host = config_trim(config_extra(config, "advertised.host.name"));
    const char *list = config_string(
        config, has_listeners || !has_advertised ? CONFIG_LISTENERS : CONFIG_ADVERTISED_LISTENERS);
    if (config_is_controller_only(config) && !has_listeners) {
        list = "";
    } else if (!has_listeners && !has_advertised) {
        const char *port = port_setting(plan, config, "port", "9092");
        host = host.length > 0 ? host : view_text(families_default_host(plan));
        host = host.length > 0 ? host : is_stack(config) ? VIEW_EMPTY : VIEW_LITERAL("localhost");
        list = plan_text(plan, "PLAINTEXT://:%s", port);
        plan_set(plan, CONFIG_ADVERTISED_LISTENERS,
                 plan_text(plan, "PLAINTEXT://%.*s:%s", VIEW_PRINT(host),
                           port_setting(plan, config, "advertised.port", port)));
        plan_consume(plan, "port");
        plan_consume(plan, "advertised.port");
        plan_consume(plan, "advertised.host.name");
    } else if (!has_advertised && host.length == 0 && !is_stack(config) &&
               listens_on_default_port(config)) {
        plan_set(plan, CONFIG_ADVERTISED_LISTENERS, "PLAINTEXT://localhost:9092");
    }
    const char *bound = bind_list(plan, config, list, has_listeners);
    if (bound != NULL) {
        plan_set(plan, CONFIG_LISTENERS, bound);
    }
}

void rules_derive(struct plan *plan, const struct config *config)
{
    assert(plan->data_path != NULL && config != NULL);
    derive_ids(plan, config);
    derive_listeners(plan, config);
    if (config_origin(config, CONFIG_OTTLA_HTTP_LISTENER) == CONFIG_ORIGIN_DEFAULT &&
        !jmx_agent_takes_default_port(config)) {
        plan_set(plan, CONFIG_OTTLA_HTTP_LISTENER, ":9404");
    }
}
