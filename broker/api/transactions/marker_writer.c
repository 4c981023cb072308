/* A job works in rounds: one request to each node that leads a remaining partition. When all have
 * returned and partitions remain, the next round follows after a growing delay. */
#include "broker/api/transactions/marker_writer.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "broker/quorum/metadata_log.h"
#include "broker/request/node_call.h"
#include "io/problems.h"
#include "messages/api_keys.h"
#include "messages/write_txn_markers.h"

#define MARKER_TOPIC write_txn_markers_request_writable_txn_marker_topic

enum { MARKERS_VERSION = 2, CALL_TIMEOUT_MS = 2000, CALL_MOST_PARTITIONS = 10000 };
enum { FIRST_DELAY_MS = 5, LONGEST_DELAY_MS = 200 };

struct marker_job {
    struct list_link link;
    struct marker_writer *writer; /* null: given up */
    struct shard *shard;
    struct view id;                                              /* owned */
    struct write_txn_markers_request_writable_txn_marker marker; /* without its topics */
    struct partition_set remaining;
    unsigned calls; /* in flight */
    struct shard_timer timer;
    uint64_t delay_ms;
    uint64_t max_group_id;
    struct metadata_barrier barrier;
};

struct marker_call {
    struct node_call call;
    struct marker_job *job;
};

void marker_writer_open(struct marker_writer *writer, struct hosted *hosted,
                        void (*done)(struct marker_writer *writer, struct view id))
{
    *writer = (struct marker_writer){.hosted = hosted, .done = done};
    list_init(&writer->jobs);
}

static void job_free(struct marker_job *job)
{
    assert(job->calls == 0 && !list_contains(&job->link));
    shard_timer_stop(&job->timer);
    partition_set_clear(&job->remaining);
    coordinator_text_free(&job->id);
    problem_clear(PROBLEM_COORDINATOR_MARKER, job);
    free(job);
}

static void report_retry(const struct marker_job *job)
{
    const struct TRANSACTION_TOPIC *first = &job->remaining.topics[0];
    problem_hold(PROBLEM_COORDINATOR_MARKER,
                 ABOUT(job, job->id, .topic = first->topic, .transactional_id = job->id),
                 "Cannot write the marker of transactional id %.*s to %.*s-%d.",
                 VIEW_PRINT(job->id), VIEW_PRINT(first->topic), first->partition_ids[0]);
}

static void end_call(struct marker_job *job)
{
    assert(job->calls > 0);
    if (--job->calls > 0) {
        return;
    }
    if (job->writer != NULL && job->remaining.topic_count > 0) {
        report_retry(job);
        shard_timer_set(job->shard, &job->timer, job->delay_ms);
        job->delay_ms = job->delay_ms * 2 < LONGEST_DELAY_MS ? job->delay_ms * 2 : LONGEST_DELAY_MS;
        return;
    }
    if (job->writer != NULL) {
        list_remove(&job->link);
        job->writer->done(job->writer, job->id);
    }
    job_free(job);
}

/* A partition that knows a later epoch or transaction of the producer has had this marker. */
static bool is_written(int16_t error)
{
    return error == KAFKA_NONE || error == KAFKA_INVALID_PRODUCER_EPOCH;
}

/* Goes backwards, because removing the last element of the set moves nothing. */
static void
remove_written(struct marker_job *job,
               const struct write_txn_markers_response_writable_txn_marker_result *result)
{
    for (int32_t t = result->topics_count - 1; t >= 0; t--) {
        const struct write_txn_markers_response_writable_txn_marker_topic_result *topic =
            &result->topics[t];
        for (int32_t p = topic->partitions_count - 1; p >= 0; p--) {
            if (is_written(topic->partitions[p].error_code)) {
                partition_set_remove(&job->remaining, topic->name,
                                     topic->partitions[p].partition_index);
            } else if (job->writer != NULL) {
                hosted_pass_epoch(job->writer->hosted, topic->partitions[p].coordinator_epoch);
            }
        }
    }
}

static void responded(struct node_call *base, const void *message)
{
    struct marker_call *call = container_of(base, struct marker_call, call);
    const struct write_txn_markers_response *response = message;
    struct marker_job *job = call->job;
    free(call);
    if (response != NULL && response->markers_count == 1) {
        remove_written(job, &response->markers[0]);
    }
    end_call(job);
}

/* Sends the partitions whose leader in `leaders` is `node`, and sets those leaders to -1. */
static void send_to(struct marker_job *job, int32_t node, struct group_leader *leaders,
                    size_t count)
{
    const struct partition_set *set = &job->remaining;
    struct write_txn_markers_request_writable_txn_marker marker = job->marker;
    marker.topics = memory_new_zero((size_t)set->topic_count, sizeof *marker.topics);
    int32_t *numbers = memory_new_zero(2 * count, sizeof *numbers);
    int32_t *epochs = numbers + count;
    int32_t taken = 0;
    for (int32_t t = 0; t < set->topic_count; t++) {
        struct MARKER_TOPIC topic = {.name = set->topics[t].topic,
                                     .partition_indexes = numbers + taken,
                                     .leader_epochs = epochs + taken};
        for (int32_t p = 0; p < set->topics[t].partition_ids_count; p++, leaders++) {
            if (leaders->leader == node && taken < CALL_MOST_PARTITIONS) {
                epochs[taken] = leaders->epoch;
                numbers[taken++] = set->topics[t].partition_ids[p];
                topic.leader_epochs_count = ++topic.partition_indexes_count;
                leaders->leader = -1;
            }
        }
        if (topic.partition_indexes_count > 0) {
            marker.topics[marker.topics_count++] = topic;
        }
    }
    assert(taken > 0);
    struct marker_call *call = memory_new_zero(1, sizeof *call);
    call->job = job;
    call->call = (struct node_call){.node = node,
                                    .api_key = API_WRITE_TXN_MARKERS,
                                    .api_version = MARKERS_VERSION,
                                    .timeout_ms = CALL_TIMEOUT_MS,
                                    .done = responded};
    job->calls++;
    node_call(job->shard, &call->call,
              &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1});
    free(numbers);
    free(marker.topics);
}

/* The image of the topic if it has the partition; else null. */
static const struct topic_image *image_of(const struct marker_job *job, struct view name,
                                          int32_t partition)
{
    const struct topic_image *image = metadata_topic(job->shard->metadata, name);
    return image != NULL && topic_image_has(image, partition) ? image : NULL;
}

static void remove_deleted(struct marker_job *job)
{
    struct partition_set *set = &job->remaining;
    for (int32_t t = set->topic_count - 1; t >= 0; t--) {
        for (int32_t p = set->topics[t].partition_ids_count - 1; p >= 0; p--) {
            const struct TRANSACTION_TOPIC *topic = &set->topics[t];
            if (image_of(job, topic->topic, topic->partition_ids[p]) == NULL &&
                metadata_barrier_pass(job->shard, &job->barrier)) {
                partition_set_remove(set, topic->topic, topic->partition_ids[p]);
            }
        }
    }
}

/* `image` may be null. */
static struct group_leader leader_of(const struct marker_job *job, const struct topic_image *image,
                                     int32_t partition)
{
    if (image == NULL) {
        return (struct group_leader){-1, -1};
    }
    uint64_t group_id = topic_image_group(image, partition)->id;
    return (struct group_leader){node_call_leader(job->shard, image, partition),
                                 directory_get(job->shard->broker->directory, group_id).epoch};
}

static void run_round(struct marker_job *job)
{
    const struct partition_set *set = &job->remaining;
    assert(job->calls == 0 && job->writer != NULL);
    job->calls++; /* the round's own, so that it cannot end before all are sent */
    /* With older metadata, a marker could go to a deleted topic that had the same name. */
    if (!metadata_has_created_group(job->shard->broker, job->max_group_id) &&
        !metadata_barrier_pass(job->shard, &job->barrier)) {
        end_call(job);
        return;
    }
    remove_deleted(job);
    struct group_leader *leaders =
        memory_new_zero(set->record_bytes / PARTITION_SET_PARTITION_BYTES + 1, sizeof *leaders);
    size_t count = 0;
    for (int32_t t = 0; t < set->topic_count; t++) {
        for (int32_t p = 0; p < set->topics[t].partition_ids_count; p++) {
            int32_t number = set->topics[t].partition_ids[p];
            const struct topic_image *image = image_of(job, set->topics[t].topic, number);
            leaders[count++] = leader_of(job, image, number);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (leaders[i].leader >= 0) {
            send_to(job, leaders[i].leader, leaders, count);
        }
    }
    free(leaders);
    end_call(job);
}

static void round_due(struct shard_timer *timer)
{
    run_round(container_of(timer, struct marker_job, timer));
}

void marker_writer_write(struct marker_writer *writer, const struct transaction_markers *markers)
{
    assert(markers->partitions->topic_count > 0);
    struct marker_job *job = memory_new_zero(1, sizeof *job);
    job->writer = writer;
    job->shard = hosted_shard(writer->hosted);
    job->id = coordinator_text_copy(markers->id);
    job->max_group_id = (uint64_t)markers->max_group_id;
    job->marker.producer_id = markers->producer_id;
    job->marker.producer_epoch = markers->epoch;
    job->marker.transaction_result = markers->commit;
    job->marker.coordinator_epoch = hosted_epoch(writer->hosted);
    job->marker.transaction_version = (int8_t)markers->version;
    job->marker.marker_number = markers->number;
    job->marker.history =
        TRANSACTION_HISTORY_AS(write_txn_markers_request_history, markers->history);
    partition_set_add(&job->remaining, markers->partitions->topics,
                      markers->partitions->topic_count);
    job->timer.run = round_due;
    job->delay_ms = FIRST_DELAY_MS;
    list_push_back(&writer->jobs, &job->link);
    run_round(job);
}

void marker_writer_close(struct marker_writer *writer)
{
    struct list_link *link;
    while ((link = list_pop_front(&writer->jobs)) != NULL) {
        struct marker_job *job = container_of(link, struct marker_job, link);
        assert(writer->jobs.head.next != link);
        job->writer = NULL;
        if (job->calls == 0) {
            job_free(job);
        }
    }
}
