/* MQTT: its APIs between nodes, its coordinator and its life cycle. */
#include "broker/api/columns.h"
#include "features/all.h"
#include "features/mqtt/api/handlers.h"
#include "features/mqtt/host.h"
#include "features/mqtt/listener/endpoint.h"
#include "features/mqtt/listener/service.h"
#include "features/mqtt/metrics.h"

static const struct service services[] = {
    {API_MQTT_STATE, INSIDE, CLUSTER(CLUSTER_ACTION), mqtt_coordinator_handle},
    {API_MQTT_READ, INSIDE, CLUSTER(CLUSTER_ACTION), mqtt_read_handle},
    {API_MQTT_CLOSE, INSIDE, CLUSTER(CLUSTER_ACTION), mqtt_close_handle},
    {API_DESCRIBE_MQTT, ON_BROKER | INSIDE, CLUSTER(DESCRIBE), mqtt_coordinator_handle},
    {API_DISCONNECT_MQTT, ON_BROKER | INSIDE, CLUSTER(ALTER), mqtt_coordinator_handle,
     .changes = true},
    {0},
};

static bool has_listener(const struct broker *broker, struct view name)
{
    for (uint32_t i = 0; i < broker->mqtt->endpoint_count; i++) {
        if (view_equal(name, broker->mqtt->endpoints[i].listener.name)) {
            return true;
        }
    }
    return false;
}

const struct node_feature mqtt_feature = {
    .services = services,
    .coordinator = &mqtt_coordinator_type,
    .configure = mqtt_configure,
    .has_listener = has_listener,
    .bind = mqtt_bind,
    .start = mqtt_start,
    .drain = mqtt_drain,
    .stop_shard = mqtt_stop,
    .close = mqtt_free,
    .render = render_mqtt,
};
