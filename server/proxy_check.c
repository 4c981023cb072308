/* The checks of ottla.proxy.protocol.*. A mistyped name would leave a listener open to any peer. */
#include "server/proxy_check.h"

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/value.h"
#include "broker/node.h"
#include "io/acl_host.h"

static const char *objection_to(const struct broker *broker, struct view name)
{
    bool exists = config_is_controller_only(broker->config); /* it may share the brokers' file */
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        bool takes_nodes = listener->is_controller || listener->is_inter_broker;
        for (int v = 0; v < broker->voter_count; v++) {
            takes_nodes |= broker->voters[v].node_id == broker->node_id &&
                           broker->voters[v].port == listener->port;
        }
        if (view_equal(name, listener->name) && takes_nodes) {
            return "is where nodes connect, which send no header. Give the proxy a listener of its "
                   "own";
        }
        exists |= view_equal(name, listener->name);
    }
    EACH_FEATURE(feature, broker, has_listener) {
        exists |= feature->has_listener(broker, name);
    }
    return exists
               ? NULL
               : "is no listener of this node; docs/reference/tls.md#proxy-protocol has the names";
}

enum status proxy_check(struct broker *broker)
{
    uint32_t name_count;
    uint32_t peer_count;
    const struct view *names =
        config_list(broker->config, CONFIG_OTTLA_PROXY_PROTOCOL_LISTENERS, &name_count);
    const struct view *peers =
        config_list(broker->config, CONFIG_OTTLA_PROXY_PROTOCOL_TRUSTED, &peer_count);
    if ((name_count == 0) != (peer_count == 0)) {
        log_error("config", "Set both ottla.proxy.protocol.listeners and "
                            "ottla.proxy.protocol.trusted, or neither.");
        return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < peer_count; i++) {
        if (!acl_host_is_range(peers[i])) {
            log_error("config",
                      "ottla.proxy.protocol.trusted: %.*s is no IP address or CIDR range.",
                      VIEW_PRINT(peers[i]));
            return STATUS_INVALID;
        }
    }
    for (uint32_t i = 0; i < name_count; i++) {
        const char *objection = objection_to(broker, upper_case(&broker->arena, names[i]));
        if (objection != NULL) {
            log_error("config", "ottla.proxy.protocol.listeners: %.*s %s.", VIEW_PRINT(names[i]),
                      objection);
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}
