/* Metrics of this node's MQTT clients, and of the MQTT coordinator if it runs here. */
#include "features/mqtt/metrics.h"

#include <assert.h>
#include <string.h>

#include "features/http/metrics/render.h"
#include "features/mqtt/node.h"

static const struct {
    const char *name;
    const char *help;
} metrics[MQTT_METRICS] = {
    [MQTT_METRIC_CONNECTIONS] = {"ottla_mqtt_connections", "Open MQTT connections."},
    [MQTT_METRIC_CLIENTS] = {"ottla_mqtt_clients", "MQTT connections that have a session."},
    [MQTT_METRIC_SUBSCRIPTIONS] = {"ottla_mqtt_subscriptions", "Subscriptions of those clients."},
    [MQTT_METRIC_RECEIVED] = {"ottla_mqtt_messages_received_total", "Messages from MQTT clients."},
    [MQTT_METRIC_SENT] = {"ottla_mqtt_messages_sent_total", "Messages to MQTT clients."},
    [MQTT_METRIC_REJECTED] = {"ottla_mqtt_messages_rejected_total",
                              "MQTT messages that were denied or could not be written."},
    [MQTT_METRIC_SKIPPED] =
        {"ottla_mqtt_records_skipped_total",
         "Records that were deleted unread, denied, too large or no MQTT messages, for each read."},
    [MQTT_METRIC_ERRORS] = {"ottla_mqtt_connection_errors_total",
                            "MQTT connections that the broker closed with an error."},
    [MQTT_METRIC_WILLS] = {"ottla_mqtt_wills_total", "Wills that the coordinator published."},
    [MQTT_METRIC_SESSIONS] = {"ottla_mqtt_sessions", "Persistent sessions in the coordinator."},
    [MQTT_METRIC_RETAINED] = {"ottla_mqtt_retained_messages",
                              "Retained messages in the coordinator."},
    [MQTT_METRIC_STATE_BYTES] = {"ottla_mqtt_state_bytes",
                                 "The memory of the coordinator's sessions and retained messages."},
    [MQTT_METRIC_INDEX_BYTES] = {"ottla_mqtt_index_bytes", "The memory of the topic indexes."},
    [MQTT_METRIC_READ] = {"ottla_mqtt_records_read_total",
                          "Records that were decoded for MQTT subscribers."},
    [MQTT_METRIC_LOSSES] = {"ottla_mqtt_backlog_losses_total",
                            "Times that a client may have lost queued messages."},
};

void render_mqtt(struct exposition *out, const struct snapshot *snapshot)
{
    const struct broker *broker = snapshot->broker;
    bool is_used =
        broker->mqtt->endpoint_count > 0 || mqtt_total(broker, MQTT_METRIC_STATE_BYTES) > 0;
    for (enum mqtt_metric i = 0; is_used && i < MQTT_METRICS; i++) {
        assert(metrics[i].name != NULL);
        bool is_counter = strstr(metrics[i].name, "_total") != NULL;
        (is_counter ? metric_counter : metric_gauge)(
            out, metrics[i].name, (double)mqtt_total(broker, i), metrics[i].help);
    }
}
