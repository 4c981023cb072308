/* MqttRead: a read_committed read of one partition, on its leader. Fetch cannot serve it, because
 * its responses refer to file ranges that only a client's connection can send. */
#include <assert.h>

#include "broker/api/mqtt/handlers.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/partition.h"
#include "broker/replica/recovery/unread.h"
#include "broker/replica/replicas.h"
#include "broker/request/confirmed_part.h"
#include "messages/errors.h"
#include "messages/mqtt.h"
#include "protocol/records.h"
#include "storage/log_prefetch.h"
#include "storage/verify/log_repair.h"

enum { MAX_BYTES = 256 * 1024, WAIT_MS = 2000 };

struct aborted {
    int64_t producer_id;
    int64_t first_offset;
};

struct reading {
    struct confirmed_part base;
    struct mqtt_read_request request;
    struct mqtt_read_response response;
    struct buffer batches;
    struct log_prefetch prefetch;
    struct watch watch;
    struct shard_timer timer;
    struct shard_task task;
};

static void add_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    buffer_append(context, &(struct aborted){producer_id, first_offset}, sizeof(struct aborted));
}

/* A marker ends the aborted transaction that it follows. */
static bool is_visible(const struct batch_header *header, struct buffer *list)
{
    struct aborted *aborted = (void *)list->data;
    bool is_marker = batch_has(header, BATCH_CONTROL);
    for (size_t i = 0; batch_has(header, BATCH_TRANSACTIONAL) && i < list->length / sizeof *aborted;
         i++) {
        if (aborted[i].producer_id == header->producer_id &&
            aborted[i].first_offset <= header->base_offset) {
            aborted[i].first_offset = is_marker ? INT64_MAX : aborted[i].first_offset;
            return false;
        }
    }
    return !is_marker;
}

static void keep_visible(struct reading *reading, struct buffer *aborted)
{
    struct view rest = buffer_view(&reading->batches);
    struct view batch;
    struct batch_header header;
    reading->batches.length = 0;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        reading->response.next_offset = batch_last_offset(&header) + 1;
        if (is_visible(&header, aborted)) {
            memmove(buffer_extend(&reading->batches, batch.length), batch.data, batch.length);
        }
    }
}

static void attempt(struct reading *reading);

static void range_loaded(struct log_prefetch *prefetch)
{
    attempt(container_of(prefetch, struct reading, prefetch));
}

/* False after a page cache miss. */
static bool read_log(struct reading *reading, struct partition *partition, int64_t from,
                     int64_t end)
{
    assert(from < end && reading->batches.length == 0);
    struct buffer aborted = {0};
    struct log_read read;
    log_prefetch_begin(&reading->prefetch, partition->group->dir->logs, range_loaded);
    enum status status =
        partition_log_read_below(partition->log, from, end, MAX_BYTES, true, &read);
    bool has_read = status == STATUS_OK;
    if (has_read && read.total_bytes > 0) {
        status =
            partition_log_aborted(partition->log, from, read.next_offset, add_aborted, &aborted);
    }
    bool has_missed = log_prefetch_submit(&reading->prefetch);
    if (status == STATUS_OK && !has_missed) {
        status = log_read_copy(partition->log, &read, &reading->batches);
        reading->response.next_offset = read.total_bytes == 0 ? end : from;
        keep_visible(reading, &aborted);
    }
    if (has_read) {
        log_read_release(&read);
    }
    if (status != STATUS_OK && !has_missed) {
        reading->base.part.error = KAFKA_KAFKA_STORAGE_ERROR;
        unread_log(partition->group, status);
    }
    buffer_free(&aborted);
    return !has_missed;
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
    if (partition != NULL && part->error == KAFKA_NONE) {
        int64_t start = partition_log_start(partition->log);
        int64_t from = reading->request.offset > start ? reading->request.offset : start;
        int64_t end = partition_log_last_stable(partition->log);
        reading->response.start_offset = start;
        reading->response.next_offset = from;
        if (reading->request.waits && reading->request.offset >= end) {
            reading->request.waits = false;
            list_push_back(&partition->watches, &reading->watch.link);
            shard_timer_set(shard, &reading->timer, WAIT_MS);
            return;
        }
        if (from < end && !read_log(reading, partition, from, end)) {
            return;
        }
    }
    log_prefetch_cancel(&reading->prefetch);
    part_done(shard, part);
}

static void resume(struct shard_task *task)
{
    attempt(container_of(task, struct reading, task));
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
    list_remove(&reading->watch.link);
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
    container_of(part, struct reading, base)->response.next_offset =
        partition_log_last_stable(partition->log);
}

static void respond(struct request *request)
{
    struct reading *reading = request->state;
    struct buffer batches = reading->batches;
    assert(!reading->timer.set);
    reading->response.error_code = reading->base.part.error;
    reading->response.batches = buffer_view(&batches);
    request_answer(request, request->home, &reading->response);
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
                                .watch.wake = woken,
                                .timer.run = timed_out,
                                .task.run = resume};
    request->state = reading;
    confirmed_part_add(fan, &reading->base,
                       replicas_topic_by_id(request->home->replicas, message->topic_id),
                       message->partition);
    fan_out_go(fan);
}
