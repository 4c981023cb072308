/* The HTTP listener and the ports of its services: their life cycle. */
#include "broker/config/value.h"
#include "broker/node.h"
#include "features/all.h"
#include "features/http/response.h"
#include "features/http/server.h"

static bool has_listener(const struct broker *broker, struct view name)
{
    for (int i = 0; i < HTTP_SERVICE_NONE; i++) {
        enum config_key key;
        if (view_is(name, http_service_infos[i].proxied_name) &&
            config_key_find(CONFIG_SCOPE_BROKER, view_text(http_service_infos[i].listener_key),
                            &key) &&
            config_text(broker->config, key).length > 0) {
            return true;
        }
    }
    return false;
}

static enum status start(struct broker *broker, struct service_memory *memory)
{
    return http_server_start(broker, broker->features.http_services, memory, &broker->http);
}

static void before_stop(struct broker *broker)
{
    http_server_stop_proxy(broker->http);
}

static void after_stop(struct broker *broker)
{
    http_server_stop(broker->http);
}

static void release(struct broker *broker)
{
    http_server_free(broker->http);
}

const struct node_feature http_feature = {
    .has_listener = has_listener,
    .open = start,
    .check = http_server_check,
    .before_stop = before_stop,
    .after_stop = after_stop,
    .free = release,
};
