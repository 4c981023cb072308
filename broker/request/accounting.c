/* Only Kafka's APIs have metrics. A request in steady state takes no lock and allocates nothing. */
#include "broker/request/accounting.h"

#include "broker/diagnostics/address_hints.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/net/clients/error_counts.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/request/request_phases.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

/* Every healthy client gets these, so they must not replace a real error as the last one. */
static bool is_routine(int16_t api_key, int16_t code)
{
    return code == KAFKA_MEMBER_ID_REQUIRED || code == KAFKA_REBALANCE_IN_PROGRESS ||
           (code == KAFKA_UNSUPPORTED_VERSION && api_key == API_API_VERSIONS);
}

static void count_errors(const struct request *request, struct client_activity *activity)
{
    const int16_t *codes = (const void *)request->error_codes.data;
    size_t count = request->error_codes.length / sizeof *codes;
    for (size_t start = 0, end = 0; start < count; start = end) {
        while (end < count && codes[end] == codes[start]) {
            end++;
        }
        if (request->api_key < COUNTED_API_KEYS) {
            error_counts_add(&request->home->connections->error_counts,
                             (struct error_count){request->api_key, codes[start], end - start});
        }
        if (!is_routine(request->api_key, codes[start])) {
            activity->last_error = codes[start];
            activity->last_error_api = request->api_key;
            activity->last_error_ms = clock_wall_ms();
        }
    }
}

/* Clients send these to a bootstrap address, and all others to an advertised one. */
static bool is_for_bootstrap(int16_t key)
{
    return key == API_API_VERSIONS || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE ||
           key == API_METADATA || key == API_FIND_COORDINATOR || key == API_INIT_PRODUCER_ID ||
           key == API_DESCRIBE_CLUSTER;
}

static void follow_bootstrap(const struct request *request, struct connection *connection)
{
    struct diagnostics *diagnostics = request->home->broker->diagnostics;
    bool is_past = !is_for_bootstrap(request->api_key);
    connection->activity.is_past_bootstrap = is_past;
    if ((is_past || request->api_key == API_METADATA) && diagnostics != NULL &&
        !connection_is_internal(connection)) {
        address_hints_note(diagnostics_address_hints(diagnostics), connection->listener,
                           connection->address, is_past, clock_monotonic_ms());
    }
}

void accounting_end_request(const struct request *request)
{
    struct connection *connection = request->connection;
    struct client_activity *activity = &connection->activity;
    if (request->api == NULL) {
        return;
    }
    if (!connection->closed && request->api_key < COUNTED_API_KEYS) {
        uint64_t end_ns = clock_monotonic_ns();
        histogram_add(&request->home->counters.requests[request->api_key],
                      (end_ns - request->started_ns) / 1000);
        request_trace_end(request, end_ns);
    }
    if (connection->peer != NULL) {
        return;
    }
    activity->requests++;
    activity->received_bytes += sizeof(uint32_t) + request->frame_length;
    activity->uses_legacy |= request->api_version < request->api->first_version;
    client_activity_set_id(activity, request->client_id);
    count_errors(request, activity);
    if (!activity->is_past_bootstrap) {
        follow_bootstrap(request, connection);
    }
}

void accounting_find_errors(struct request *request, struct view body)
{
    const struct message_type *type = request->api->response;
    void *response = request_take(request, 1, type->body->size_bytes);
    struct buffer discarded = {0};
    struct message_output output = {.buffer = &discarded, .error_codes = &request->error_codes};
    if (message_decode(type, request->api_version, &body, &request->arena, response) != STATUS_OK ||
        message_encode(type, request->api_version, response, &output) != STATUS_OK) {
        request->error_codes.length = 0;
    }
    buffer_free(&discarded);
}

/* A look at a topic in the console must not make it seem in use. */
void accounting_read(struct request *request, struct uuid topic_id, uint64_t *counters,
                     uint64_t bytes)
{
    counters[TRAFFIC_BYTES_OUT] += bytes;
    request->home->counters.traffic.bytes_out += bytes;
    if (request->connection == NULL || connection_is_internal(request->connection)) {
        return;
    }
    int64_t now_ms = -1;
    if (bytes > 0) {
        now_ms = clock_wall_ms();
        request->trace.topic_id = topic_id;
        request->trace.partition = -1;
        counters[TRAFFIC_READ_MS] = (uint64_t)now_ms;
    }
    client_activity_read(&request->connection->activity, topic_id, now_ms);
}

void accounting_group(const struct request *request, struct view group)
{
    int16_t key = request->api_key;
    if (request->connection != NULL &&
        (key == API_JOIN_GROUP || key == API_HEARTBEAT || key == API_OFFSET_COMMIT ||
         key == API_CONSUMER_GROUP_HEARTBEAT || key == API_SHARE_GROUP_HEARTBEAT ||
         key == API_STREAMS_GROUP_HEARTBEAT)) {
        client_activity_set_group(&request->connection->activity, group);
    }
}
