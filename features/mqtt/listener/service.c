/* A shard's hub and writer are created at their first use. */
#include "features/mqtt/listener/service.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/api/records/producer_ids.h"
#include "broker/metadata/cluster_image.h"
#include "features/mqtt/indexer.h"
#include "features/mqtt/listener/endpoint.h"
#include "features/mqtt/listener/hub.h"
#include "features/mqtt/writer.h"
#include "broker/net/acceptor.h"
#include "io/clock.h"

static int64_t producer_id(struct shard *shard)
{
    return producer_ids_poll(shard, shard->producer_ids);
}

enum status mqtt_configure(struct broker *broker, struct service_memory *memory)
{
    assert(broker->mqtt == NULL);
    struct mqtt_node *node =
        memory_new_zero(1, sizeof *node + (size_t)broker->shard_count * sizeof *node->locals);
    broker->mqtt = node;
    arena_init(&node->arena, SIZE_MAX);
    node->memory = memory;
    node->started_ms = clock_monotonic_ms();
    node->producer_id = producer_id;
    node->close_connection = mqtt_hub_close_connection;
    return mqtt_rules_read(broker->config, &node->arena, &node->rules) &&
                   mqtt_endpoints_read(broker)
               ? STATUS_OK
               : STATUS_INVALID;
}

enum status mqtt_bind(struct broker *broker)
{
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < broker->mqtt->endpoint_count && status == STATUS_OK; i++) {
        struct mqtt_endpoint *endpoint = &broker->mqtt->endpoints[i];
        assert(endpoint->acceptor == NULL);
        endpoint->listener.accepted = mqtt_hub_accept;
        status = acceptor_open(broker, &endpoint->listener, &endpoint->acceptor);
    }
    return status;
}

void mqtt_start(struct broker *broker)
{
    for (uint32_t i = 0; i < broker->mqtt->endpoint_count; i++) {
        const struct mqtt_endpoint *endpoint = &broker->mqtt->endpoints[i];
        if (endpoint->acceptor != NULL) {
            acceptor_start(endpoint->acceptor);
            log_info("mqtt", "%.*s accepts MQTT clients on port %u, %s a password.",
                     VIEW_PRINT(endpoint->listener.name), endpoint->listener.port,
                     endpoint->security.sasl != NULL ? "with" : "without");
        }
    }
}

bool mqtt_drain(struct shard *shard)
{
    struct mqtt_node *node = shard->broker->mqtt;
    if (node == NULL) {
        return true; /* the start has failed */
    }
    for (uint32_t i = 0; shard->number == 0 && i < node->endpoint_count; i++) {
        if (node->endpoints[i].acceptor != NULL) {
            acceptor_close(node->endpoints[i].acceptor);
            node->endpoints[i].acceptor = NULL;
        }
    }
    if (mqtt_local(shard)->hub != NULL) {
        mqtt_hub_drain(mqtt_local(shard)->hub);
    }
    return mqtt_total(shard->broker, MQTT_METRIC_CLIENTS) == 0;
}

void mqtt_stop(struct shard *shard)
{
    if (shard->broker->mqtt == NULL) {
        return;
    }
    mqtt_local(shard)->is_stopped = true;
    mqtt_drain(shard);
    mqtt_writer_stop(shard);
    mqtt_indexers_stop(shard);
}

void mqtt_free(struct broker *broker)
{
    struct mqtt_node *node = broker->mqtt;
    if (node != NULL) {
        for (int i = 0; i < broker->shard_count; i++) {
            mqtt_hub_free(node->locals[i].hub);
            mqtt_writer_free(node->locals[i].writer);
            cluster_image_unref(node->locals[i].cluster);
            arena_free(&node->locals[i].access_arena);
        }
        arena_free(&node->arena);
        free(node);
        broker->mqtt = NULL;
    }
}
