/* What a finished Produce request adds to the metrics and the diagnostics. */
#include "broker/api/records/produce_state.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/clients/failures.h"
#include "broker/net/detail_counters.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/produce.h"
#include "protocol/records.h"

static void count_details(struct detail_counters *details, const struct produce_part *part)
{
    if (details == NULL) {
        return;
    }
    if (part->part.error == KAFKA_MESSAGE_TOO_LARGE) {
        details->rejected_bytes += part->check->batch.length;
    } else if (part->part.error == KAFKA_NONE && part->check->converted != NULL) {
        details->produce_conversions += (uint64_t)part->check->header.record_count;
    }
}

static void note_writer(const struct request *request, const struct produce_part *part,
                        int64_t now_ms)
{
    const struct batch_header *header = &part->check->header;
    bool is_written = part->part.error == KAFKA_NONE && !part->is_empty;
    const struct client_write write = {part->part.partition, part->append.base_offset,
                                       is_written ? (int64_t)header->last_offset_delta + 1 : 0,
                                       header->producer_id};
    if (request->connection != NULL) {
        client_activity_write(&request->connection->activity, part->topic->id, write, now_ms);
    }
}

/* A batch that is committed before the leader's own sync has waited only for the followers. */
static void trace_slowest(struct request *request)
{
    const struct produce_state *state = request->state;
    const struct produce_part *last = NULL;
    for (int32_t i = 0; i < state->part_count; i++) {
        const struct produce_part *part = &state->parts[i];
        if (part->topic != NULL && (last == NULL || part->ended_ns > last->ended_ns)) {
            last = part;
        }
    }
    if (last == NULL) {
        return;
    }
    const struct proposal *proposal = &last->append.proposal;
    request->trace.topic_id = last->topic->id;
    request->trace.partition = last->part.partition;
    if (proposal->added_ns != 0) {
        uint64_t synced_ns = proposal->synced_ns != 0 ? proposal->synced_ns : proposal->added_ns;
        request->trace.sync_ns = synced_ns - proposal->added_ns;
        request->trace.replication_ns = last->ended_ns - synced_ns;
    }
}

static void report_outcome(const struct request *request, const struct produce_part *part)
{
    const struct view topic = part->topic != NULL ? part->topic->name : VIEW_NULL;
    if (part->part.error == KAFKA_NONE) {
        client_has_written(request->connection, request->client_id, topic);
        return;
    }
    const struct produce_request *message = request->message;
    const struct refusal *refusal = &part->check->refusal;
    client_failed_request(
        request->connection,
        &(struct client_failure){request->client_id, "Produce", part->part.error,
                                 refusal->record_count > 0 ? refusal->reasons[0] : refusal->why,
                                 true, topic, .transactional_id = message->transactional_id});
}

/* A forwarded batch is counted by the leader that takes it. */
static void count_traffic(struct request *request)
{
    const struct produce_state *state = request->state;
    int64_t now_ms = clock_wall_ms();
    for (int32_t i = 0; i < state->part_count; i++) {
        const struct produce_part *part = &state->parts[i];
        if (request->connection != NULL && request->connection->peer == NULL) {
            report_outcome(request, part);
        }
        uint64_t *counters = part->topic != NULL && part->forward == NULL
                                 ? topic_traffic_get(request->home, part->topic->id)
                                 : NULL;
        if (counters == NULL) {
            continue;
        }
        note_writer(request, part, now_ms);
        counters[TRAFFIC_PRODUCES]++;
        count_details(detail_counters_of(request->home), part);
        if (part->part.error != KAFKA_NONE) {
            counters[TRAFFIC_FAILED_PRODUCES]++;
        } else if (!part->is_empty) {
            uint64_t records = (uint64_t)part->check->header.last_offset_delta + 1;
            uint64_t bytes = batch_size_bytes(&part->check->header);
            counters[TRAFFIC_MESSAGES_IN] += records;
            counters[TRAFFIC_BYTES_IN] += bytes;
            counters[TRAFFIC_WRITTEN_MS] = (uint64_t)now_ms;
            request->home->counters.traffic.records_in += records;
            request->home->counters.traffic.bytes_in += bytes;
        }
    }
}

void produce_account(struct request *request)
{
    count_traffic(request);
    trace_slowest(request);
}
