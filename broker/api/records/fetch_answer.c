/* The answer to a Fetch: the response's fields from the structs, the batches spliced in behind them
 * from memory and files without being copied. */
#include <assert.h>
#include <string.h>

#include "broker/api/legacy/fetch_conversion.h"
#include "broker/api/records/fetch_state.h"
#include "broker/api/records/fetch_watch.h"
#include "broker/api/records/splice.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/request/accounting.h"
#include "broker/request/request.h"
#include "broker/request/request_quota.h"
#include "broker/metadata/topic_image.h"
#include "messages/errors.h"
#include "protocol/records.h"

/* Version 12 has the field, but no endpoints. Kafka leaves it empty there, and kafka-python stops
 * fetching from a leader whose address it does not know yet. */
enum { FIRST_STORAGE_ERROR_VERSION = 6, FIRST_LEADER_VERSION = 16 };

static void fill_gap(struct request *request, size_t gap, struct evbuffer *out)
{
    const struct fetch *fetch = request->state;
    assert(fetch->sent[gap] != NULL);
    assert(out == request->connection->out);
    const struct fetch_part *part = fetch->sent[gap];
    if (fetch->conversion != NULL) {
        fetch_conversion_send(part, out);
        return;
    }
    const struct log_read *batches = &part->read->batches;
    splice_log_read(request->connection, batches, 0, batches->total_bytes, part->part.group_id);
}

static size_t records_bytes(const struct fetch_part *part)
{
    if (part->fetch->conversion != NULL) {
        return fetch_conversion_bytes(part);
    }
    return part->read->batches.total_bytes;
}

/* The conversion has applied the limits. Returns the bytes of all partitions. */
static size_t finish_converted(struct fetch *fetch)
{
    size_t total = 0;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        if (part->part.error != KAFKA_NONE) {
            part->high_watermark = -1;
        }
        total += fetch_conversion_bytes(part);
    }
    return total;
}

/* Each shard applied the response's limit, and exempted its own first batch from all limits. Only
 * the first batch of the whole response is exempt. Records that take memory must also fit
 * `room_bytes`. Returns the bytes that are left, and in `held` those that take memory. */
static size_t keep_to_limit(struct fetch *fetch, size_t room_bytes, size_t *held)
{
    size_t total = 0;
    *held = 0;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        if (part->read->batches.total_bytes == 0) {
            continue;
        }
        size_t bytes = part->read->batches.total_bytes;
        bool is_held = splice_takes_memory(fetch->request->connection, &part->read->batches);
        bool lacks_room = is_held && *held + bytes > room_bytes && (total > 0 || room_bytes == 0);
        if (lacks_room ||
            (total > 0 && (total + bytes > fetch->max_bytes || bytes > part->max_bytes))) {
            read_result_release(part->read);
            continue;
        }
        total += bytes;
        *held += is_held ? bytes : 0;
    }
    return total;
}

/* A client that is slowed gets only the records that come from files. */
static size_t keep_to_memory(struct fetch *fetch)
{
    struct request *request = fetch->request;
    struct client_origin origin;
    size_t held;
    size_t total = keep_to_limit(fetch, fetch->room_bytes, &held);
    if (held == 0 || response_budget_admits_records(request->connection,
                                                    request_origin(request, &origin), held)) {
        return total;
    }
    return keep_to_limit(fetch, 0, &held);
}

static bool worth_telling(const struct fetch_part *part)
{
    const struct session_partition *remembered = part->remembered;
    bool has_bytes = part->read->batches.total_bytes > 0;
    return has_bytes || part->part.error != KAFKA_NONE || part->diverging.epoch >= 0 ||
           part->preferred_replica >= 0 || remembered->sent_error ||
           remembered->sent_high_watermark != part->high_watermark ||
           remembered->sent_log_start != part->log_start;
}

/* A partition that gave data goes to the end of its session, so that each has its turn. */
static void remember(struct fetch *fetch, struct fetch_part *part)
{
    struct session_partition *remembered = part->remembered;
    assert(remembered != NULL);
    assert(fetch->session->busy);
    remembered->sent_high_watermark = part->high_watermark;
    remembered->sent_log_start = part->log_start;
    remembered->sent_error = part->part.error != KAFKA_NONE;
    if (part->read->batches.total_bytes > 0) {
        remembered->order = fetch->session->next_order++;
    }
    part->is_settled = part->part.error == KAFKA_NONE && fetch_watch_serves(part);
}

static void fill_partition(struct fetch *fetch, const struct fetch_part *part,
                           struct fetch_response_partition_data *out)
{
    *out = fetch_response_partition_data_default;
    out->partition_index = part->asked.partition;
    out->error_code = part->part.error;
    if (out->error_code == KAFKA_KAFKA_STORAGE_ERROR &&
        fetch->request->api_version < FIRST_STORAGE_ERROR_VERSION) {
        out->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER; /* which older clients know, and retry */
    }
    out->high_watermark = part->high_watermark;
    out->last_stable_offset = part->last_stable;
    out->log_start_offset = part->log_start;
    out->preferred_read_replica = part->preferred_replica;
    out->aborted_transactions_count = fetch->reads_committed ? 0 : -1;
    out->records.bytes = VIEW_EMPTY;
    out->diverging_epoch.epoch = part->diverging.epoch;
    out->diverging_epoch.end_offset = part->diverging.epoch >= 0 ? part->diverging.end_offset : -1;
    out->records.external_length = (uint32_t)records_bytes(part);
    if (fetch->reads_committed) {
        out->aborted_transactions = (void *)part->read->aborted.data;
        out->aborted_transactions_count =
            (int32_t)(part->read->aborted.length / sizeof *out->aborted_transactions);
    }
    bool moved = part->part.error == KAFKA_NOT_LEADER_OR_FOLLOWER ||
                 part->part.error == KAFKA_FENCED_LEADER_EPOCH;
    if (moved && fetch->request->api_version >= FIRST_LEADER_VERSION) {
        struct told_leader leader = told_leader_of(fetch->request, part->part.group_id);
        out->current_leader.leader_id = leader.id;
        out->current_leader.leader_epoch = leader.epoch;
        told_nodes_add(&fetch->leaders, fetch->request, leader.id);
    }
}

static bool same_topic(const struct fetch_part *a, const struct fetch_part *b)
{
    return uuid_equal(a->topic_id, b->topic_id) && view_equal(a->topic_name, b->topic_name);
}

/* Neighbours of the same topic share one element. */
static void fill_topics(struct fetch *fetch, struct fetch_response *response,
                        struct fetch_part **told, int32_t told_count)
{
    struct fetch_response_partition_data *data =
        request_take(fetch->request, (size_t)told_count, sizeof *data);
    size_t topics = 0;
    for (int32_t i = 0; i < told_count; i++) {
        told[i]->begins_topic = i == 0 || !same_topic(told[i - 1], told[i]);
        topics += told[i]->begins_topic;
    }
    response->responses = request_take(fetch->request, topics, sizeof *response->responses);
    size_t sent = 0;
    for (int32_t i = 0; i < told_count; i++) {
        struct fetch_part *part = told[i];
        if (part->begins_topic) {
            struct fetch_response_fetchable_topic_response *topic =
                &response->responses[response->responses_count++];
            topic->topic = part->topic_name;
            topic->topic_id = part->topic_id;
            topic->partitions = &data[i];
        }
        response->responses[response->responses_count - 1].partitions_count++;
        fill_partition(fetch, part, &data[i]);
        if (data[i].records.external_length > 0) {
            fetch->sent[sent++] = part;
        }
    }
}

/* Of partitions that are not led here (KIP-951). */
static void add_leaders(struct fetch *fetch, struct fetch_response *response)
{
    size_t count = (size_t)fetch->leaders.count;
    response->node_endpoints =
        request_take(fetch->request, count, sizeof *response->node_endpoints);
    response->node_endpoints_count = fetch->leaders.count;
    for (size_t i = 0; i < count; i++) {
        const struct node_endpoint *node = &fetch->leaders.items[i];
        response->node_endpoints[i] = (struct fetch_response_node_endpoint){
            .node_id = node->node_id, .host = node->host, .port = node->port, .rack = node->rack};
    }
}

static void answer(struct request *request, struct fetch_response *response)
{
    request->fill_gap = fill_gap;
    request_answer(request, request->home, response);
}

/* A partition of a session also counts the requests that have not listed it. */
static uint64_t new_fetches(const struct fetch_part *part)
{
    if (part->remembered == NULL) {
        return 1;
    }
    uint64_t counted = part->remembered->counted_fetches;
    part->remembered->counted_fetches = part->fetch->session->fetches;
    return part->fetch->session->fetches - counted;
}

static void count_traffic(const struct fetch *fetch)
{
    if (fetch->session != NULL) {
        fetch->session->fetches++;
    }
    const struct topic_image *topic = NULL;
    uint64_t *counters = NULL;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        const struct fetch_part *part = &fetch->parts[i];
        if (part->topic != topic) {
            topic = part->topic;
            counters = topic != NULL ? topic_traffic_get(fetch->request->home, topic->id) : NULL;
        }
        uint64_t fetches = new_fetches(part);
        if (counters != NULL) {
            counters[TRAFFIC_FETCHES] += fetches;
            counters[TRAFFIC_FAILED_FETCHES] += part->part.error != KAFKA_NONE ? 1 : 0;
            accounting_read(fetch->request, topic->id, counters, records_bytes(part));
        }
    }
}

/* As in Kafka, it has no partitions and starts no session (KIP-219). */
static void answer_throttled(struct fetch *fetch)
{
    struct fetch_response response = fetch_response_default;
    fetch->ends_session = fetch->session != NULL && fetch->new_session;
    response.session_id =
        fetch->session != NULL && !fetch->ends_session ? fetch->session->id : FETCH_SESSION_NONE;
    answer(fetch->request, &response);
}

void fetch_answer(struct fetch *fetch)
{
    struct request *request = fetch->request;
    struct fetch_response response = fetch_response_default;
    bool incremental = fetch->session != NULL && !fetch->new_session;
    size_t bytes = fetch->conversion != NULL ? finish_converted(fetch) : keep_to_memory(fetch);
    if (request->quota != NULL && !request_quota_admits_fetch(request, bytes)) {
        answer_throttled(fetch);
        return;
    }
    count_traffic(fetch);
    struct fetch_part **told = request_take(request, (size_t)fetch->part_count + 1, sizeof *told);
    fetch->sent = request_take(request, (size_t)fetch->part_count + 1, sizeof *fetch->sent);
    int32_t told_count = 0;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        if (!incremental || worth_telling(part)) {
            told[told_count++] = part;
        }
        if (fetch->session != NULL) {
            remember(fetch, part);
        }
    }
    response.session_id = fetch->session != NULL ? fetch->session->id : FETCH_SESSION_NONE;
    fill_topics(fetch, &response, told, told_count);
    add_leaders(fetch, &response);
    answer(request, &response);
}

void fetch_answer_error(struct request *request, int16_t error)
{
    struct fetch_response response = fetch_response_default;
    response.error_code = error;
    answer(request, &response);
}
