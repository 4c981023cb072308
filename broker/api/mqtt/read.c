/* MqttRead: a read_committed read of one partition, on its leader. Fetch cannot serve it, because
 * its responses refer to file ranges that only a client's connection can send. */
#include <assert.h>

#include "broker/api/mqtt/handlers.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/read/read.h"
#include "broker/replica/replicas.h"
#include "broker/request/confirmed_part.h"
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
    struct shard_task task;
    bool is_timed_out;
};

/* These two return false if the request waits. */
static bool read_batches(struct reading *reading, struct partition *partition, int64_t from)
{
    struct replica_reader *reader = &reading->reader;
    const struct read_request request = {.offset = from,
                                         .isolation = READ_COMMITTED,
                                         .max_bytes = MAX_BYTES,
                                         .whole_first = true,
                                         .below = replica_synced_end(partition, READ_COMMITTED)};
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

static bool serve(struct reading *reading, struct partition *partition)
{
    int64_t start = partition_start_offset(partition);
    int64_t from = reading->request.offset > start ? reading->request.offset : start;
    int64_t end = replica_synced_end(partition, READ_COMMITTED);
    reading->response.start_offset = start;
    reading->response.next_offset = from;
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
    if (list_contains(&reading->watch.link)) {
        list_remove(&reading->watch.link);
    }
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
        replica_end(partition, READ_COMMITTED);
}

static void respond(struct request *request)
{
    struct reading *reading = request->state;
    struct buffer batches = reading->copy.batches;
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
                                .reader.wake = read_woken,
                                .watch.wake = woken,
                                .timer.run = timed_out,
                                .task.run = resume};
    request->state = reading;
    confirmed_part_add(fan, &reading->base,
                       replicas_topic_by_id(request->home->replicas, message->topic_id),
                       message->partition);
    fan_out_go(fan);
}
