/* MqttRead: a read_committed read of one partition, on its leader, or a seek in its topic index.
 * Fetch cannot serve it, because its responses refer to file ranges that only a client's connection
 * can send. */
#include <assert.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/mqtt/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/mqtt/indexer.h"
#include "broker/replica/read.h"
#include "broker/request/confirmed_part.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/mqtt.h"

enum { MAX_BYTES = 256 * 1024, WAIT_MS = 2000 };

/* A feed loads one range at a time, so a slow read soon yields to its other subscribers. */
enum { SLOW_READ_MS = 250 };

struct reading {
    struct confirmed_part base;
    struct mqtt_read_request request;
    struct mqtt_read_response response;
    struct read_copy copy;
    struct replica_reader reader;
    struct watch watch; /* for an append */
    struct shard_timer timer;
    struct spans found;
    uint64_t seek_end_ms;
    struct shard_task task;
    bool is_timed_out;
};

static void search(struct reading *reading, const struct mqtt_indexer *indexer, struct span window)
{
    size_t count = (size_t)reading->request.filters_count;
    struct view *filters = memory_new(count * sizeof *filters);
    for (size_t i = 0; i < count; i++) {
        filters[i] = reading->request.filters[i].text;
    }
    reading->response.next_offset =
        mqtt_index_search(mqtt_indexer_index(indexer), filters, count, window, &reading->found);
    memory_free(filters);
}

/* These three return false if the request waits. */
static bool read_batches(struct reading *reading, struct partition *partition, int64_t from)
{
    struct replica_reader *reader = &reading->reader;
    int64_t end = replica_synced_end(partition, READ_COMMITTED);
    int64_t below = reading->request.below;
    const struct read_request request = {.offset = from,
                                         .isolation = READ_COMMITTED,
                                         .max_bytes = MAX_BYTES,
                                         .whole_first = true,
                                         .below = below > 0 && below < end ? below : end,
                                         .consumer = LOG_CONSUMER_ANYWHERE};
    enum read_outcome outcome = replica_read_copy(reader, partition, &request, &reading->copy);
    if (outcome != READ_PENDING || reader->error != KAFKA_NONE) {
        reading->base.part.error = reader->error;
        reading->response.next_offset = reading->copy.next_offset;
        return true;
    }
    if (reader->is_slow && reading->is_timed_out) {
        reading->base.part.error = KAFKA_REQUEST_TIMED_OUT;
        return true;
    }
    if (reader->is_slow && !reading->timer.set) {
        shard_timer_set(reading->base.shard, &reading->timer, SLOW_READ_MS);
    }
    return false;
}

/* It first indexes the missing ranges, for a bounded time. Deleted records get a response of their
 * own, which never waits, because a CONNACK depends on it. */
static bool seek(struct reading *reading, struct mqtt_indexer *indexer, int64_t start, int64_t end)
{
    struct replica_reader *reader = &reading->reader;
    int64_t from = reading->request.offset;
    int64_t to = from < start ? start : end;
    int64_t gap = mqtt_indexer_gap(indexer, from);
    uint64_t now_ms = clock_monotonic_ms();
    to = reading->request.below < to ? reading->request.below : to;
    reading->seek_end_ms = reading->seek_end_ms != 0 ? reading->seek_end_ms : now_ms + SLOW_READ_MS;
    if (from >= start && gap < to && now_ms < reading->seek_end_ms) {
        enum read_outcome outcome = mqtt_indexer_read(indexer, reader, gap);
        gap = mqtt_indexer_gap(indexer, from);
        if (gap < to && reader->error == KAFKA_NONE) {
            shard_timer_set(reading->base.shard, &reading->timer,
                            outcome == READ_OK ? 0 : reading->seek_end_ms - now_ms);
            return false;
        }
    }
    reading->response.is_seek = true;
    reading->response.next_offset = from;
    if (from < gap && from < to) {
        search(reading, indexer, (struct span){from, gap < to ? gap : to});
    } else if (from < start && from < to) {
        spans_add(&reading->found, (struct span){from, to}, UINT32_MAX);
        reading->response.next_offset = to;
    }
    return true;
}

static void set_epochs(struct reading *reading, const struct partition *partition)
{
    const struct part *part = &reading->base.part;
    reading->response.leader_epoch = partition_epoch(partition);
    reading->response.tail_epoch = (int32_t)max_i64(
        partition_last_lost_tail(partition).epoch,
        mqtt_lost_tail(reading->base.shard, part->topic_id, part->partition, 0).epoch);
}

static bool serve(struct reading *reading, struct partition *partition)
{
    int64_t start = partition_start_offset(partition);
    int64_t from = reading->request.offset > start ? reading->request.offset : start;
    int64_t end = replica_synced_end(partition, READ_COMMITTED);
    set_epochs(reading, partition);
    reading->response.start_offset = start;
    reading->response.next_offset = from;
    struct part *part = &reading->base.part;
    if (mqtt_local(reading->base.shard)->is_stopped) {
        part->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        return true;
    }
    struct mqtt_indexer *indexer =
        mqtt_indexer(reading->base.shard, part->topic_id, part->group_id, part->partition);
    if (reading->request.filters_count > 0) {
        return seek(reading, indexer, start, end);
    }
    if (reading->request.waits && reading->request.offset >= end) {
        reading->request.waits = false;
        shard_timer_set(reading->base.shard, &reading->timer, WAIT_MS);
        replica_watch(partition, replica_mark(partition, false), &reading->watch);
        return false;
    }
    return from >= end || read_batches(reading, partition, from);
}

static void attempt(struct reading *reading)
{
    struct part *part = &reading->base.part;
    struct shard *shard = reading->base.shard;
    struct partition *partition = part_partition(shard, part);
    assert(!list_contains(&reading->watch.link));
    if (partition != NULL) {
        part->error = partition_error(partition);
    }
    if (partition == NULL || part->error != KAFKA_NONE || serve(reading, partition)) {
        shard_timer_stop(&reading->timer);
        replica_reader_cancel(&reading->reader);
        part_done(shard, part);
    }
}

static void resume(struct shard_task *task)
{
    attempt(container_of(task, struct reading, task));
}

static void read_woken(struct replica_reader *reader)
{
    attempt(container_of(reader, struct reading, reader));
}

static void woken(struct watch *watch)
{
    struct reading *reading = container_of(watch, struct reading, watch);
    shard_timer_stop(&reading->timer);
    shard_defer(reading->base.shard, &reading->task);
}

static void timed_out(struct shard_timer *timer)
{
    struct reading *reading = container_of(timer, struct reading, timer);
    reading->is_timed_out = true;
    replica_reader_cancel(&reading->reader);
    list_unlink(&reading->watch.link);
    woken(&reading->watch);
}

static void run_part(struct shard *shard, struct part *part)
{
    struct reading *reading = container_of(part, struct reading, base.part);
    assert(reading->request.offset >= 0);
    reading->base.shard = shard;
    attempt(reading);
}

static void look_up_end(struct confirmed_part *part, struct partition *partition)
{
    struct mqtt_read_response *response = &container_of(part, struct reading, base)->response;
    if (!mqtt_local(part->shard)->is_stopped) { /* a session may start at this end */
        mqtt_indexer(part->shard, part->part.topic_id, part->part.group_id, part->part.partition);
    }
    set_epochs(container_of(part, struct reading, base), partition);
    response->start_offset = partition_start_offset(partition);
    response->next_offset = replica_end(partition, READ_COMMITTED);
    response->unsynced = response->next_offset - replica_synced_end(partition, READ_COMMITTED);
}

static void respond(struct request *request)
{
    struct reading *reading = request->state;
    struct buffer batches = reading->copy.batches;
    assert(!reading->timer.set);
    struct mqtt_read_response response = reading->response;
    response.error_code = reading->base.part.error;
    response.batches = buffer_view(&batches);
    struct mqtt_read_response_span spans[MQTT_INDEX_MAX_FOUND];
    for (uint32_t i = 0; i < reading->found.count; i++) {
        spans[i] = (struct mqtt_read_response_span){.from = reading->found.items[i].from,
                                                    .to = reading->found.items[i].to};
    }
    response.spans = spans;
    response.spans_count = (int32_t)reading->found.count;
    spans_free(&reading->found);
    request_answer(request, request->home, &response);
    buffer_free(&batches);
}

void mqtt_read_handle(struct request *request)
{
    const struct mqtt_read_request *message = request->message;
    struct reading *reading = request_take(request, 1, sizeof *reading);
    struct fan_out *fan =
        fan_out_begin(request, message->offset < 0 ? confirmed_part_run : run_part, respond);
    assert(request->connection == NULL);
    *reading = (struct reading){.base = {.leader_epoch = -1, .look_up = look_up_end},
                                .request = *message,
                                .reader.wake = read_woken,
                                .watch.wake = woken,
                                .timer.run = timed_out,
                                .task.run = resume};
    request->state = reading;
    confirmed_part_add(fan, &reading->base,
                       metadata_topic_by_id(request->home->metadata, message->topic_id),
                       message->partition);
    fan_out_go(fan);
}
