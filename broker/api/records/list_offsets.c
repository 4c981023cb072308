/* ListOffsets: the first, the next, or the first offset at or after a time (KIP-79), each partition
 * on its group's shard. Searches by time may wait for the disk, so they run in a second round,
 * after the first has confirmed leadership. */
#include <assert.h>
#include <stdlib.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/read.h"
#include "broker/store/remote_node.h"
#include "broker/request/authorize.h"
#include "broker/request/confirmed_part.h"
#include "broker/request/fan_out.h"
#include "broker/api/handlers.h"
#include "broker/metadata/topic_image.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/list_offsets.h"
#include "protocol/restore_pause.h"
#include "storage/partition_log.h"

/* Timestamps that mean something else (ListOffsetsRequest). */
enum special_time {
    TIME_LATEST = -1,
    TIME_EARLIEST = -2,
    TIME_MAX = READ_MAX_TIMESTAMP,
    TIME_EARLIEST_LOCAL = -4,
    TIME_LATEST_TIERED = -5,
    TIME_EARLIEST_PENDING_UPLOAD = -6,
};

enum { DEBUGGING_REPLICA_ID = -2, FIRST_EPOCH_VERSION = 4, OLD_STYLE_OFFSETS_MAX = 1000000 };

struct list_part {
    struct confirmed_part confirmed;
    struct view topic_name;
    const struct list_offsets_request_list_offsets_partition *asked;
    struct list_offsets_response_list_offsets_partition_response *out;
    int32_t max_offsets; /* version 0 */
    bool is_repeated;
    bool needs_search;
    struct replica_reader reader;
    uint64_t deadline_ms; /* of a slow search; 0 before it */
    struct buffer old_style_offsets; /* version 0: int64_t */
};

struct list_state {
    struct list_part *parts;
    int32_t count;
    struct fan_out *fan;
    struct list_offsets_response response;
};

/* The offset from which on the client may not read. */
static int64_t end_for(const struct list_part *part, const struct partition *partition)
{
    const struct list_offsets_request *message = part_request(&part->confirmed.part)->message;
    bool is_committed = message->isolation_level == READ_COMMITTED;
    return replica_end(partition, is_committed ? READ_COMMITTED : READ_UNCOMMITTED);
}

static void look_up(struct confirmed_part *confirmed, struct partition *partition)
{
    struct list_part *part = container_of(confirmed, struct list_part, confirmed);
    switch (part->asked->timestamp) {
    case TIME_EARLIEST:
    case TIME_EARLIEST_LOCAL:
        part->out->offset = part->asked->timestamp == TIME_EARLIEST
                                ? partition_start_offset(partition)
                                : replica_local_start(partition);
        part->out->leader_epoch = part->out->offset == replica_end(partition, READ_UNCOMMITTED)
                                      ? partition_epoch(partition)
                                      : partition_epoch_at(partition, part->out->offset);
        break;
    case TIME_LATEST:
        part->out->offset = end_for(part, partition);
        part->out->leader_epoch = partition_epoch(partition);
        if (view_is(part_request(&confirmed->part)->client_id, RESTORE_CLIENT_ID)) {
            part->out->offset = partition_next_offset(partition);
            confirmed->part.error =
                partition_is_paused(partition) ? KAFKA_NONE : KAFKA_OFFSET_NOT_AVAILABLE;
        }
        break;
    case TIME_LATEST_TIERED:
    case TIME_EARLIEST_PENDING_UPLOAD:
        if (partition_remote_end(partition) > 0) {
            bool is_tiered = part->asked->timestamp == TIME_LATEST_TIERED;
            part->out->offset = partition_remote_end(partition) - (is_tiered ? 1 : 0);
            part->out->leader_epoch = partition_epoch_at(partition, part->out->offset);
        }
        break;
    default:
        part->needs_search = true;
        break;
    }
}

static bool add_old_style(struct list_part *part, int64_t offset)
{
    struct buffer *offsets = &part->old_style_offsets;
    if (part->out->old_style_offsets_count >= part->max_offsets) {
        return false;
    }
    buffer_append(offsets, &offset, sizeof offset);
    part->out->old_style_offsets = (void *)offsets->data;
    part->out->old_style_offsets_count++;
    return true;
}

/* Version 0 returns boundaries in descending order: the log end, and the first offsets of the
 * segments, from the newest that was last written at or before the time. */
static void look_up_boundaries(struct confirmed_part *confirmed, struct partition *partition)
{
    struct list_part *part = container_of(confirmed, struct list_part, confirmed);
    int64_t timestamp = part->asked->timestamp;
    int64_t start = replica_local_start(partition);
    if (timestamp == TIME_EARLIEST) {
        add_old_style(part, partition_start_offset(partition));
        return;
    }
    int64_t previous = replica_end(partition, READ_UNCOMMITTED);
    bool is_found = timestamp == TIME_LATEST || timestamp >= clock_wall_ms();
    bool has_room = !is_found || add_old_style(part, previous);
    for (size_t i = replica_segment_count(partition); i > 0 && has_room; i--) {
        struct log_segment_info segment = replica_segment(partition, i - 1);
        int64_t offset = segment.base_offset > start ? segment.base_offset : start;
        if (is_found ? offset < previous : segment.modified_ms <= timestamp) {
            has_room = add_old_style(part, offset);
            is_found = true;
            previous = offset;
        }
    }
}

static void search(struct shard *shard, struct part *base);

static void search_woken(struct replica_reader *reader)
{
    struct part *base = &container_of(reader, struct list_part, reader)->confirmed.part;
    search(part_shard(base), base);
}

/* The deadline starts with the first call. A slow search is woken at each tick. */
static bool is_overdue(const struct shard *shard, struct list_part *part)
{
    const struct list_offsets_request *message = part_request(&part->confirmed.part)->message;
    uint64_t now_ms = clock_monotonic_ms();
    if (part->deadline_ms == 0) {
        int64_t usual_ms = shard->broker->remote->search_timeout_ms;
        part->deadline_ms =
            now_ms + (uint64_t)(message->timeout_ms > 0 ? message->timeout_ms : usual_ms);
    }
    return now_ms >= part->deadline_ms;
}

/* False if the search waits. */
static bool try_search(struct shard *shard, struct list_part *part, struct partition *partition)
{
    struct log_time_offset found;
    int16_t *error = &part->confirmed.part.error;
    part->reader.wake = search_woken;
    enum read_outcome outcome =
        replica_find_time(&part->reader, partition, part->asked->timestamp, &found);
    *error = part->reader.error;
    if (outcome == READ_OK) {
        bool is_visible = found.offset >= 0 && found.offset < end_for(part, partition);
        part->out->offset = is_visible ? found.offset : -1;
        part->out->timestamp = is_visible ? found.timestamp_ms : -1;
        part->out->leader_epoch = is_visible ? found.leader_epoch : -1;
    } else if (*error == KAFKA_NONE && part->reader.is_slow && is_overdue(shard, part)) {
        *error = KAFKA_REQUEST_TIMED_OUT;
    }
    return outcome == READ_OK || *error != KAFKA_NONE;
}

static void search(struct shard *shard, struct part *base)
{
    struct list_part *part = container_of(base, struct list_part, confirmed.part);
    struct partition *partition = part_partition(shard, base);
    assert(part->needs_search);
    if (partition != NULL) {
        base->error = partition_read_error(partition, -1, part->confirmed.allows_follower);
    }
    if (base->error != KAFKA_NONE || try_search(shard, part, partition)) {
        replica_reader_cancel(&part->reader);
        part_done(shard, base);
    }
}

static void list_done(struct request *request)
{
    struct list_state *state = request->state;
    for (int32_t i = 0; i < state->count; i++) {
        struct list_part *part = &state->parts[i];
        part->out->error_code = part->confirmed.part.error;
        if (request->api_version < FIRST_EPOCH_VERSION) {
            part->out->leader_epoch = -1;
        }
    }
    request_answer(request, request->home, &state->response);
}

static void start_searches(struct request *request)
{
    struct list_state *state = request->state;
    fan_out_reset(state->fan, search, list_done);
    for (int32_t i = 0; i < state->count; i++) {
        struct part *part = &state->parts[i].confirmed.part;
        if (state->parts[i].needs_search) {
            assert(part->error == KAFKA_NONE);
            fan_out_add_group(state->fan, part, part->group_id);
        }
    }
    fan_out_go(state->fan);
}

static int32_t count_parts(const struct list_offsets_request *message)
{
    int32_t count = 0;
    for (int32_t t = 0; t < message->topics_count; t++) {
        count += message->topics[t].partitions_count;
    }
    return count;
}

/* Whether the request's version has this special timestamp; else it is an unknown version of the
 * question (UNSUPPORTED_VERSION, as the stock broker answers). */
static int16_t check_asked(const struct request *request, int64_t timestamp)
{
    static const int16_t first_version[] = {
        [-TIME_LATEST] = 0,         [-TIME_EARLIEST] = 0,      [-TIME_MAX] = 7,
        [-TIME_EARLIEST_LOCAL] = 8, [-TIME_LATEST_TIERED] = 9, [-TIME_EARLIEST_PENDING_UPLOAD] = 11,
    };
    if (timestamp >= 0) {
        return KAFKA_NONE;
    }
    bool known = timestamp >= TIME_EARLIEST_PENDING_UPLOAD &&
                 request->api_version >= first_version[-timestamp];
    return known ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION;
}

static int by_partition(const void *left, const void *right)
{
    const struct list_part *a = *(struct list_part *const *)left;
    const struct list_part *b = *(struct list_part *const *)right;
    int32_t first = a->asked->partition_index;
    int32_t second = b->asked->partition_index;
    return first != second ? (first > second) - (first < second)
                           : view_compare(a->topic_name, b->topic_name);
}

/* Kafka rejects every mention of a partition that a request names twice. */
static void mark_repeated(struct request *request)
{
    struct list_state *state = request->state;
    size_t count = (size_t)state->count;
    struct list_part **sorted = request_take(request, count, sizeof(struct list_part *));
    for (size_t i = 0; i < count; i++) {
        sorted[i] = &state->parts[i];
    }
    qsort(sorted, count, sizeof(struct list_part *), by_partition);
    for (size_t i = 1; i < count; i++) {
        if (by_partition(&sorted[i - 1], &sorted[i]) == 0) {
            sorted[i - 1]->is_repeated = true;
            sorted[i]->is_repeated = true;
        }
    }
}

static void release_boundaries(struct request *request)
{
    struct list_state *state = request->state;
    for (int32_t i = 0; i < state->count; i++) {
        buffer_free(&state->parts[i].old_style_offsets);
    }
}

/* Version 0 may repeat a partition, so its partitions share a limit. */
static void limit_boundaries(struct request *request)
{
    struct list_state *state = request->state;
    request->release = release_boundaries;
    for (int32_t i = 0; i < state->count; i++) {
        int32_t share = OLD_STYLE_OFFSETS_MAX / state->count + 1;
        int32_t asked = state->parts[i].asked->max_num_offsets;
        state->parts[i].max_offsets = asked < share ? asked : share;
    }
}

static void begin_part(struct request *request, struct fan_out *fan, struct list_part *part)
{
    const struct list_offsets_request *message = request->message;
    struct topic_image *topic = metadata_topic(request->home->metadata, part->topic_name);
    int32_t partition = part->asked->partition_index;
    part->out->partition_index = partition;
    part->confirmed.leader_epoch = part->asked->current_leader_epoch;
    part->confirmed.allows_follower = message->replica_id == DEBUGGING_REPLICA_ID;
    part->confirmed.look_up = request->api_version == 0 ? look_up_boundaries : look_up;
    if (part->confirmed.part.error != KAFKA_NONE) {
        return; /* denied */
    }
    part->confirmed.part.error =
        part->is_repeated ? KAFKA_INVALID_REQUEST : check_asked(request, part->asked->timestamp);
    if (part->confirmed.part.error == KAFKA_NONE) {
        confirmed_part_add(fan, &part->confirmed, topic, partition);
    }
}

void list_offsets_handle(struct request *request)
{
    const struct list_offsets_request *message = request->message;
    struct list_state *state = request_take(request, 1, sizeof *state);
    size_t topic_count = message->topics_count > 0 ? (size_t)message->topics_count : 0;
    assert(request->message != NULL);
    state->count = count_parts(message);
    state->parts = request_take(request, (size_t)state->count, sizeof *state->parts);
    state->response = list_offsets_response_default;
    state->response.topics = request_take(request, topic_count, sizeof *state->response.topics);
    state->response.topics_count = (int32_t)topic_count;
    request->state = state;
    struct fan_out *fan = fan_out_begin(request, confirmed_part_run, start_searches);
    state->fan = fan;
    struct list_part *part = state->parts;
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct list_offsets_request_list_offsets_topic *asked = &message->topics[t];
        struct list_offsets_response_list_offsets_topic_response *out = &state->response.topics[t];
        out->name = asked->name;
        out->partitions_count = asked->partitions_count;
        out->partitions = request_elements(
            request, (size_t)asked->partitions_count,
            &list_offsets_response_list_offsets_partition_response_default,
            sizeof *out->partitions);
        int16_t denial = request_authorize_topic(request, ACL_DESCRIBE, asked->name);
        for (int32_t p = 0; p < asked->partitions_count; p++, part++) {
            part->confirmed.part.error = denial;
            part->asked = &asked->partitions[p];
            part->out = &out->partitions[p];
            part->topic_name = asked->name;
        }
    }
    if (request->api_version == 0) {
        limit_boundaries(request);
    } else {
        mark_repeated(request);
    }
    for (int32_t i = 0; i < state->count; i++) {
        begin_part(request, fan, &state->parts[i]);
    }
    fan_out_go(fan);
}
