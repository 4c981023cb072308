/* Fetch requests to the source, as a read_uncommitted consumer without a fetch session. */
#include "messages/fetch.h"

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "io/clock.h"
#include "protocol/control.h"
#include "protocol/legacy/message.h"
#include "features/mirror/copy/copier.h"
#include "protocol/mirror_acceptance.h"

enum { MAX_WAIT_MS = 250, LAST_FETCH_BY_NAME = 12, RECONNECT_MS = 500, MAX_THROTTLE_MS = 60000 };
enum { MAX_FETCH_BYTES = 4 << 20, PARTITION_BYTES = 1 << 20 };
enum { THROTTLED_FETCHES_PER_S = 4, THROTTLE_CREDIT_US = 250000 };
enum { EMPTY_FETCHES_OF_A_GAP = 8 };

static bool must_verify(const struct copy *copy)
{
    return !copy->tip.is_verified && copy->tip.last.record_count > 0 &&
           copy->source_start < copy->tip.next_offset;
}

static int64_t fetch_offset(const struct copy *copy)
{
    assert(copy->phase == COPY_READY);
    int64_t offset = copy->tip.next_offset - (must_verify(copy) ? 1 : 0);
    return offset > copy->source_start ? offset : copy->source_start;
}

static int32_t fetch_bytes(const struct copier *copier)
{
    const struct mirror_host *host = copier->session.host;
    uint64_t bytes = host->memory_bytes / MIRROR_BATCH_COPIES;
    uint64_t throttled = (uint64_t)host->mirror->throttle / THROTTLED_FETCHES_PER_S;
    assert(copier->broker_count > 0);
    bytes = host->mirror->throttle > 0 && throttled < bytes ? throttled : bytes;
    bytes = bytes / (uint64_t)copier->broker_count + 1;
    return bytes < MAX_FETCH_BYTES ? (int32_t)bytes : MAX_FETCH_BYTES;
}

/* Ends the broker's Fetch for the partitions that have no result. */
static void end_fetch(struct copier *copier, struct source_broker *broker, int error)
{
    broker->channel = NULL;
    EACH(copy, copier->assignment) {
        if (copy->fetching_from == broker->id && error != KAFKA_NONE) {
            copy_fail_at_source(copy, error);
        } else if (copy->fetching_from == broker->id) {
            copy->fetching_from = -1;
        }
    }
}

static void lose_connection(struct copier *copier, struct source_broker *broker,
                            const struct last_failure *failure)
{
    copier->connection_failure = *failure;
    broker->not_before_ms = clock_monotonic_ms() + RECONNECT_MS;
    end_fetch(copier, broker, KAFKA_NETWORK_EXCEPTION);
}

/* Returns whether all topics have an id. */
static bool add_partitions(struct copier *copier, const struct source_broker *broker,
                           struct fetch_request *request)
{
    const struct copy_assignment *all = &copier->assignment;
    bool has_ids = true;
    for (int32_t i = 0; i < all->count; i++) {
        struct copy *copy = &all->items[(broker->rotation + i) % all->count];
        if (copy->phase != COPY_READY || copy->leader != broker->id || copy->fetching_from >= 0) {
            continue;
        }
        struct fetch_request_fetch_topic *entry =
            REQUEST_TOPIC(&copier->scratch, request->topics, topic, copy->key.topic);
        struct fetch_request_fetch_partition *partition =
            ADMIN_PUSH(&copier->scratch, entry->partitions);
        int32_t share = request->max_bytes / all->count;
        entry->topic_id = copy->topic->source_topic_id;
        has_ids = has_ids && !uuid_is_zero(entry->topic_id);
        *partition = fetch_request_fetch_partition_default;
        partition->partition = copy->key.partition;
        partition->current_leader_epoch = copy->leader_epoch;
        partition->fetch_offset = fetch_offset(copy);
        partition->partition_max_bytes = share > PARTITION_BYTES ? share : PARTITION_BYTES;
        copy->fetching_from = broker->id;
        copy->asked_ms = clock_monotonic_ms();
    }
    return has_ids;
}

static void send_fetch(struct copier *copier, struct source_broker *broker)
{
    struct client *source = copier->session.source;
    struct fetch_request request = fetch_request_default;
    assert(source != NULL && broker->channel == NULL);
    request.max_wait_ms = MAX_WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = fetch_bytes(copier);
    int16_t max_version = add_partitions(copier, broker, &request) ? 0 : LAST_FETCH_BY_NAME;
    if (request.topics_count == 0) {
        return;
    }
    int lane = (int)(broker - copier->brokers) + 1;
    struct channel *channel =
        client_connect(source, TO_NODE(broker->id), lane, client_retry_start(source).deadline);
    if (channel == NULL) {
        lose_connection(copier, broker, client_last_failure(source));
    } else if (!channel_send(channel,
                             &(struct channel_request){API_FETCH, &request, 0, max_version})) {
        lose_connection(copier, broker, &channel->failure);
    } else {
        broker->channel = channel;
        broker->deadline_ms = clock_monotonic_ms() + MAX_WAIT_MS +
                              (uint64_t)client_settings(source)->request_timeout_ms;
    }
}

void copier_send_fetches(struct copier *copier)
{
    uint64_t now_ms = clock_monotonic_ms();
    EACH_OF(broker, copier->brokers, copier->broker_count) {
        if (broker->channel == NULL && now_ms >= broker->not_before_ms &&
            now_ms >= copier->throttled_until_us / 1000) {
            send_fetch(copier, broker);
        }
    }
}

static void reject_batches(struct copier *copier, struct copy *copy, enum batches_fault fault)
{
    assert(fault != BATCHES_VALID);
    if (fault == BATCHES_CORRUPT) {
        copy_fail_at_source(copy, KAFKA_CORRUPT_MESSAGE);
        return;
    }
    const char *reason =
        text_format(&copier->scratch,
                    "The source has truncated partition %d: its records before offset %" PRId64
                    " differ from the copy. " COPIER_LAST_COPY,
                    copy->key.partition, copy->tip.next_offset);
    copier_stop_topic(copier, copy, reason);
}

/* A cleaner may have removed the last batches of a log. Only a promotion needs the offsets that
 * they had; until then the next batch closes the gap. */
static struct view close_final_gap(struct copier *copier, struct copy *copy, int64_t source_end)
{
    copy->tip.is_verified = true;
    if (source_end == copy->tip.next_offset ||
        copier->session.host->mirror->state != MIRROR_DRAINING ||
        ++copy->empty_fetches < EMPTY_FETCHES_OF_A_GAP) {
        return VIEW_EMPTY;
    }
    assert(source_end > copy->tip.next_offset);
    uint8_t *batch = ARRAY_NEW(&copier->scratch, BATCH_HEADER_BYTES, uint8_t);
    batch_write_empty(batch, source_end - 1);
    copy->tip = (struct log_tip){source_end};
    return (struct view){batch, BATCH_HEADER_BYTES};
}

/* Markers are among the records that the source may have deleted before they were copied. */
static void follow_log_start(struct copy *copy, const struct fetch_response_partition_data *data,
                             struct mirror_append *append)
{
    if (copy->source_start > copy->tip.next_offset && copy->source_start == data->high_watermark) {
        copy->tip = (struct log_tip){copy->source_start};
    }
    int64_t end = copy->tip.next_offset;
    int64_t start =
        data->log_start_offset > copy->source_start ? data->log_start_offset : copy->source_start;
    append->log_start = start < end ? start : end;
    append->aborts_transactions =
        copy->source_start > append->expected_end && end > append->expected_end;
}

/* The log start offset of a topic without an id may be that of its successor, and following it
 * would delete the whole copy. Returns whether the copy may go on behind the gap. */
static bool pass_gap(struct copier *copier, struct copy *copy, int64_t first_offset)
{
    struct mirror_session *session = &copier->session;
    struct update_mirror_response response;
    const struct update_mirror_request request = {.update = MIRROR_NOTE_GAP,
                                                  .topic = copy->topic->name,
                                                  .topic_id = copy->topic->topic_id,
                                                  .stop_reason = VIEW_EMPTY,
                                                  .gap_partition = copy->key.partition,
                                                  .gap_first_offset = first_offset,
                                                  .gap_end_offset = copy->source_start};
    const struct mirror_record *mirror = session->host->mirror;
    bool is_accepted = MIRROR_HAS_ACCEPTANCE(copy->topic) && mirror->state == MIRROR_RUNNING;
    if (first_offset > copy->start_offset && uuid_is_zero(copy->topic->source_topic_id) &&
        !is_accepted) {
        copier_stop_topic(
            copier, copy,
            text_format(
                &copier->scratch,
                "Partition %d starts at offset %" PRId64 " at the source, beyond the copy. "
                "Without a topic id, it may be another topic. `resume --accept-loss` deletes "
                "the records here, and goes on from there.",
                copy->key.partition, copy->source_start));
        return false;
    }
    if (!mirror_update(session, request, &copier->scratch, &response)) {
        copy_fail_locally(copy, KAFKA_NOT_CONTROLLER);
        return false;
    }
    log_warn("mirror",
             "The source of mirror %s deleted offsets %" PRId64 " to %" PRId64
             " of %s-%d before they were copied.",
             session->name, first_offset, copy->source_start - 1, copy->key.topic,
             copy->key.partition);
    return true;
}

static enum batches_fault take_records(struct copier *copier, struct copy *copy,
                                       struct view records, struct view *taken)
{
    copy->tip.is_converted = is_message_set(records);
    if (copy->tip.is_converted) {
        struct buffer batches = {0};
        enum batches_fault fault = batches_convert(records, &batches);
        records = buffer_move_to_arena(&batches, &copier->scratch);
        if (fault != BATCHES_VALID) {
            return fault;
        }
    }
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the records are in this thread's buffer
    return batches_take((uint8_t *)(uintptr_t)records.data, records.length, &copy->tip, taken);
}

/* `is_exhausted`: the response has no records, and no limit is the reason. */
static void take_partition(struct copier *copier, struct copy *copy,
                           const struct fetch_response_partition_data *data, bool is_exhausted)
{
    struct mirror_append append = {.expected_end = copy->tip.next_offset};
    int error = data->error_code;
    copy->fetching_from = -1;
    if (error == KAFKA_NONE &&
        (data->high_watermark < append.expected_end || data->high_watermark > MIRROR_MAX_OFFSET)) {
        error = KAFKA_OFFSET_OUT_OF_RANGE;
    }
    if (error != KAFKA_NONE) {
        copy->is_out_of_range = error == KAFKA_OFFSET_OUT_OF_RANGE;
        copy_fail_at_source(copy, error);
        return;
    }
    enum batches_fault fault = take_records(copier, copy, data->records.bytes, &append.batches);
    if (fault != BATCHES_VALID) {
        reject_batches(copier, copy, fault);
        return;
    }
    if (is_exhausted && copy->topic->is_compacted) {
        append.batches = close_final_gap(copier, copy, data->high_watermark);
    } else {
        copy->empty_fetches = 0;
    }
    if (must_verify(copy)) {
        return;
    }
    follow_log_start(copy, data, &append);
    if (append.aborts_transactions && (append.expected_end > 0 || copy->was_fetched) &&
        !pass_gap(copier, copy, append.expected_end)) {
        return;
    }
    copy->was_fetched = true;
    int64_t end = copy->tip.next_offset;
    copy->source_end = data->high_watermark > end ? data->high_watermark : end;
    if (!copy->is_local_error || copy->source_end == copy->end_offset) {
        copy->error = KAFKA_NONE;
    }
    if (end > append.expected_end || append.log_start > copy->start_offset) {
        copy->start_offset = append.log_start;
        copier_queue(copier, copy, append);
    }
}

/* Returns the bytes of the response's records. */
static uint64_t charge_throttle(struct copier *copier, const struct fetch_response *response)
{
    uint64_t rate = (uint64_t)copier->session.host->mirror->throttle;
    uint64_t now_us = clock_monotonic_ns() / 1000;
    uint64_t bytes = 0;
    EACH_FIELD(topic, response->responses) {
        EACH_FIELD(data, topic->partitions) {
            bytes += data->records.bytes.length;
        }
    }
    if (copier->throttled_until_us + THROTTLE_CREDIT_US < now_us) {
        copier->throttled_until_us = now_us - THROTTLE_CREDIT_US;
    }
    copier->throttled_until_us += rate > 0 ? bytes * 1000000 / rate : 0;
    return bytes;
}

/* Only the first batch of a response may exceed its limits, so each partition gets that place. */
static void take_response(struct copier *copier, struct source_broker *broker,
                          const struct fetch_response *response)
{
    int32_t throttle_ms = response->throttle_time_ms;
    bool is_exhausted = charge_throttle(copier, response) == 0 && throttle_ms == 0;
    bool is_rotated = false;
    EACH_FIELD(topic, response->responses) {
        const char *name = topic->topic.length > 0
                               ? text_of(&copier->scratch, topic->topic)
                               : copy_assignment_name(&copier->assignment, topic->topic_id);
        EACH_FIELD(data, topic->partitions) {
            const struct topic_partition key = {name, data->partition_index};
            struct copy *copy = ADMIN_FIND(copier->assignment, key);
            if (copy == NULL || copy->fetching_from != broker->id) {
                continue;
            }
            if (!is_rotated && data->records.bytes.length > 0) {
                broker->rotation = (int32_t)(copy - copier->assignment.items) + 1;
                is_rotated = true;
            }
            take_partition(copier, copy, data, is_exhausted);
        }
    }
    if (throttle_ms > 0) {
        broker->not_before_ms =
            clock_monotonic_ms() +
            (uint64_t)(throttle_ms < MAX_THROTTLE_MS ? throttle_ms : MAX_THROTTLE_MS);
    }
    end_fetch(copier, broker, response->error_code);
    if (is_exhausted) {
        buffer_free(&broker->response);
    }
}

void copier_receive(struct copier *copier, uint64_t deadline_ms)
{
    struct channel **channels = ARRAY_NEW(&copier->scratch, copier->broker_count, struct channel *);
    struct pollfd interrupt = {copier->session.host->interrupt_fd, POLLIN};
    uint64_t throttled_ms = copier->throttled_until_us / 1000;
    if (throttled_ms >= clock_monotonic_ms() && throttled_ms < deadline_ms) {
        deadline_ms = throttled_ms + 1;
    }
    for (int32_t i = 0; i < copier->broker_count; i++) {
        channels[i] = copier->brokers[i].channel;
    }
    channel_wait(channels, copier->broker_count, &interrupt, 1, deadline_ms);
    EACH_OF(broker, copier->brokers, copier->broker_count) {
        struct fetch_response response;
        if (broker->channel == NULL ||
            (!channel_is_ready(broker->channel) && clock_monotonic_ms() < broker->deadline_ms)) {
            continue;
        }
        if (channel_receive_into(broker->channel, broker->deadline_ms, &broker->response,
                                 &copier->scratch, &response)) {
            take_response(copier, broker, &response);
        } else {
            lose_connection(copier, broker, &broker->channel->failure);
        }
    }
}
