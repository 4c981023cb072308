/* Only Kafka's APIs have metrics. A request in steady state takes no lock and allocates nothing. */
#include "broker/request/accounting.h"

#include <string.h>

#include "broker/diagnostics/address_hints.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/clients/error_counts.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/net/clients/failures.h"
#include "broker/request/node_call.h"
#include "broker/request/request_phases.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/metadata.h"
#include "protocol/api_table.h"

enum { HEALTH_CHECK_MS = 500, MAX_LEADERS = 64 };

/* Every healthy client gets these, so they must not replace a real error as the last one. */
static bool is_routine(int16_t api_key, int16_t code)
{
    return code == KAFKA_MEMBER_ID_REQUIRED || code == KAFKA_REBALANCE_IN_PROGRESS ||
           (code == KAFKA_UNSUPPORTED_VERSION && api_key == API_API_VERSIONS);
}

/* Clients send these to a bootstrap address, and all others to an advertised one. */
static bool is_for_bootstrap(int16_t key)
{
    return key == API_API_VERSIONS || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE ||
           key == API_METADATA || key == API_FIND_COORDINATOR || key == API_INIT_PRODUCER_ID ||
           key == API_DESCRIBE_CLUSTER || key == API_GET_TELEMETRY_SUBSCRIPTIONS ||
           key == API_PUSH_TELEMETRY;
}

/* Producers and consumers send these, and monitoring tools do not. */
static bool is_for_records(int16_t key)
{
    return key == API_PRODUCE || key == API_FETCH || key == API_JOIN_GROUP ||
           key == API_SYNC_GROUP || key == API_HEARTBEAT || key == API_OFFSET_COMMIT ||
           key == API_CONSUMER_GROUP_HEARTBEAT || key == API_STREAMS_GROUP_HEARTBEAT ||
           key == API_SHARE_GROUP_HEARTBEAT || key == API_SHARE_FETCH ||
           key == API_ADD_PARTITIONS_TO_TXN || key == API_ADD_OFFSETS_TO_TXN ||
           key == API_TXN_OFFSET_COMMIT || key == API_END_TXN;
}

/* Produce reports its own, with their topics. Tools and the console probe for rights. */
static bool reports_failures(const struct request *request)
{
    int16_t key = request->api_key;
    return key != API_PRODUCE && !connection_is_internal(request->connection) &&
           (is_for_records(key) || key == API_METADATA || key == API_FIND_COORDINATOR ||
            key == API_INIT_PRODUCER_ID);
}

/* The request's text field of this name, or null. */
static struct view field_of(const struct request *request, const char *name)
{
    const struct message_struct *body = request->api->request->body;
    struct view text = VIEW_NULL;
    for (unsigned i = 0; i < body->field_count && request->message != NULL; i++) {
        if (strcmp(body->fields[i].name, name) == 0) {
            memcpy(&text, (const char *)request->message + body->fields[i].offset, sizeof text);
        }
    }
    return text.length > 0 ? text : VIEW_NULL;
}

/* A producer whose topic does not exist sends only Metadata, and always allows its creation. */
static struct view missing_topic(const struct request *request, int16_t code)
{
    const struct metadata_request *message = request->message;
    if (request->api_key != API_METADATA || code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION ||
        message == NULL || !message->allow_auto_topic_creation) {
        return VIEW_NULL;
    }
    for (int32_t i = 0; i < message->topics_count; i++) {
        struct view name = message->topics[i].name;
        if (name.length > 0 && metadata_topic(request->home->metadata, name) == NULL) {
            return name;
        }
    }
    return VIEW_NULL;
}

static void report_failure(const struct request *request, int16_t code)
{
    const struct view topic = missing_topic(request, code);
    client_failed_request(request->connection,
                          &(struct client_failure){request->client_id, request->api->name, code,
                                                   .is_of_write = topic.data != NULL, topic,
                                                   field_of(request, "groupId"),
                                                   field_of(request, "transactionalId")});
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
        if (reports_failures(request)) {
            report_failure(request, codes[start]);
        }
    }
}

static void note_step(const struct request *request, enum client_step step)
{
    struct diagnostics *diagnostics = request->home->broker->diagnostics;
    const struct connection *connection = request->connection;
    if (diagnostics != NULL && !connection_is_internal(connection)) {
        address_hints_note(diagnostics_address_hints(diagnostics), connection->listener,
                           connection->address, step, clock_monotonic_ms());
    }
}

/* Whether this Metadata request waits for a topic that this broker leads a partition of. A health
 * check names no topic, or asks right after it has connected. */
static bool awaits_own_leader(const struct request *request)
{
    const struct metadata_request *message = request->message;
    if (message == NULL || message->topics_count <= 0 || message->topics[0].name.data == NULL ||
        request->error_codes.length > 0 ||
        clock_wall_ms() < request->connection->activity.opened_ms + HEALTH_CHECK_MS) {
        return false;
    }
    const struct shard *shard = request->home;
    const struct topic_image *topic = metadata_topic(shard->metadata, message->topics[0].name);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count && i < MAX_LEADERS; i++) {
        if (node_call_leader(shard, topic, i) == shard->broker->node_id) {
            return true;
        }
    }
    return false;
}

static void follow_bootstrap(const struct request *request, struct client_activity *activity)
{
    if (is_for_records(request->api_key)) {
        activity->is_past_bootstrap = true;
        note_step(request, CLIENT_USES_RECORDS);
    } else if (request->api_key == API_METADATA) {
        note_step(request, awaits_own_leader(request) ? CLIENT_IS_SENT_HERE : CLIENT_LOOKS_UP);
    } else if (!is_for_bootstrap(request->api_key)) {
        note_step(request, CLIENT_ADMINISTERS);
    }
}

void accounting_own_coordinator(const struct request *request)
{
    if (request->connection != NULL && request->connection->peer == NULL) {
        note_step(request, CLIENT_IS_SENT_HERE);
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
    request->home->counters.extension_requests += request->api_key >= COUNTED_API_KEYS;
    activity->requests++;
    activity->received_bytes += sizeof(uint32_t) + request->frame_length;
    activity->uses_legacy |= request->api_version < request->api->first_version;
    client_activity_set_id(activity, request->client_id);
    count_errors(request, activity);
    if (!activity->is_past_bootstrap) {
        follow_bootstrap(request, activity);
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
