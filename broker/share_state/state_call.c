/* A call works in rounds: one request to each node that coordinates a remaining partition. When all
 * have returned and partitions remain, the next round follows after a growing delay. */
#include "broker/share_state/state_call.h"

#include <assert.h>
#include <string.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/share_state/state_host.h"
#include "broker/share_state/state_messages.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/quorum/auto_create_call.h"
#include "broker/quorum/controller_call.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "protocol/api_table.h"

enum { ATTEMPT_TIMEOUT_MS = 5000, ATTEMPT_MAX_PARTITIONS = 10000 };
enum { FIRST_DELAY_MS = 5, MAX_DELAY_MS = 200 };

struct share_calls {
    struct list retries; /* the calls that wait for their next attempt */
    bool is_stopped;
};

struct job {
    struct share_state_call *call;
    struct shard *shard;
    const struct api *api;
    struct share_operation *operations;
    int32_t *nodes; /* for each operation: its coordinator in this round; -1: none */
    size_t count;
    unsigned in_flight;
    uint64_t deadline_ms; /* monotonic */
    uint64_t delay_ms;
    struct list_link link; /* in the shard's retries */
    struct shard_timer timer;
    struct shard_task finish;
    struct creation *creation;
};

struct creation {
    struct controller_call call;
    struct buffer body;
    struct job *job;
};

struct attempt {
    struct node_call call;
    struct job *job;
    size_t count;
    struct share_operation *operations[];
};

static void *take(struct job *job, size_t count, size_t size)
{
    return arena_require(job->call->arena, count, size);
}

static struct share_operation **list_operations(struct job *job)
{
    struct share_operation **all = take(job, job->count, sizeof(struct share_operation *));
    for (size_t i = 0; i < job->count; i++) {
        all[i] = &job->operations[i];
    }
    return all;
}

static void finish(struct shard_task *task)
{
    struct job *job = container_of(task, struct job, finish);
    struct share_state_call *call = job->call;
    call->done(call,
               share_message_respond(call->api, call->request, list_operations(job), call->arena));
}

/* An operation has this error until it has a result. */
static bool is_open(const struct share_operation *operation)
{
    return operation->error == KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static void end_one(struct job *job)
{
    assert(job->in_flight > 0);
    if (--job->in_flight > 0) {
        return;
    }
    bool has_open = false;
    for (size_t i = 0; i < job->count && !has_open; i++) {
        has_open = is_open(&job->operations[i]);
    }
    if (!has_open || job->shard->share_calls->is_stopped ||
        clock_monotonic_ms() >= job->deadline_ms) {
        shard_defer(job->shard, &job->finish);
        return;
    }
    if (job->delay_ms == MAX_DELAY_MS) {
        problem_note(PROBLEM_QUEUE_STATE, ABOUT(.subject = VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE)),
                     "Share groups wait, because a coordinator of their state is not available.");
    }
    list_push_back(&job->shard->share_calls->retries, &job->link);
    shard_timer_set(job->shard, &job->timer, job->delay_ms);
    job->delay_ms = job->delay_ms * 2 < MAX_DELAY_MS ? job->delay_ms * 2 : MAX_DELAY_MS;
}

/* The coordinator's metadata may be behind this node's. */
static bool is_retriable(const struct job *job, const struct share_operation *result)
{
    return result->error == KAFKA_NOT_COORDINATOR ||
           result->error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
           result->error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
           (result->error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            metadata_has_partition(job->shard->metadata, result->topic_id, result->partition));
}

static void keep_result(struct job *job, struct share_operation *operation,
                        const struct share_operation *result)
{
    assert(is_open(operation) && !is_open(result));
    *operation = *result;
    operation->message = arena_copy(job->call->arena, result->message);
    if (result->gaps.length > 0) {
        operation->gaps.data =
            memcpy(take(job, result->gaps.length, 1), result->gaps.data, result->gaps.length);
    }
    if (result->batch_count > 0) {
        size_t count = (size_t)result->batch_count;
        operation->batches = take(job, count, sizeof *result->batches);
        memcpy(operation->batches, result->batches, count * sizeof *result->batches);
    }
}

static void responded(struct node_call *call, const void *response)
{
    struct attempt *attempt = container_of(call, struct attempt, call);
    struct job *job = attempt->job;
    const struct message_type *type = job->api->response;
    if (response != NULL && share_message_count(type, response, NULL) == (int64_t)attempt->count) {
        struct share_operation *results = memory_new_zero(attempt->count, sizeof *results);
        struct share_operation **list =
            memory_new_zero(attempt->count, sizeof(struct share_operation *));
        for (size_t i = 0; i < attempt->count; i++) {
            list[i] = &results[i];
        }
        share_message_read(type, response, list);
        for (size_t i = 0; i < attempt->count; i++) {
            if (!is_retriable(job, &results[i])) {
                keep_result(job, attempt->operations[i], &results[i]);
            }
        }
        memory_free((void *)list);
        memory_free(results);
    }
    memory_free(attempt);
    end_one(job);
}

/* Sends operation `first` and the later ones of its node, and sets their nodes to -1. */
static void send_from(struct job *job, size_t first)
{
    assert(job->nodes[first] >= 0 && is_open(&job->operations[first]));
    size_t left = job->count - first;
    size_t capacity = left < ATTEMPT_MAX_PARTITIONS ? left : ATTEMPT_MAX_PARTITIONS;
    struct attempt *attempt =
        memory_new_zero(1, sizeof *attempt + capacity * sizeof(struct share_operation *));
    uint64_t timeout_ms = job->call->timeout_ms;
    attempt->job = job;
    attempt->call = (struct node_call){
        .node = job->nodes[first],
        .api_key = job->api->key,
        .api_version = job->api->last_version,
        .timeout_ms = timeout_ms < ATTEMPT_TIMEOUT_MS ? timeout_ms + 1 : ATTEMPT_TIMEOUT_MS,
        .done = responded};
    for (size_t i = first; i < job->count && attempt->count < capacity; i++) {
        if (job->nodes[i] == attempt->call.node) {
            attempt->operations[attempt->count++] = &job->operations[i];
            job->nodes[i] = -1;
        }
    }
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    job->in_flight++;
    node_call(job->shard, &attempt->call,
              share_message_make(job->api->request, attempt->operations, attempt->count, &arena));
    arena_free(&arena);
}

static void created(struct controller_call *call, int16_t error, struct view body)
{
    struct creation *creation = container_of(call, struct creation, call);
    if (error == KAFKA_NONE) { /* the next round sees whether the topic exists */
        auto_create_report(VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE), auto_create_result(call, body));
    }
    buffer_free(&creation->body);
    end_one(creation->job);
}

static void create_topic(struct job *job)
{
    if (job->creation == NULL) {
        job->creation = take(job, 1, sizeof *job->creation);
    }
    job->creation->job = job;
    job->creation->call.done = created;
    job->in_flight++;
    share_state_topic_create(job->shard, &job->creation->call, &job->creation->body);
}

static void send_all(struct job *job, const struct topic_image *topic)
{
    for (size_t i = 0; i < job->count; i++) {
        const struct share_operation *operation = &job->operations[i];
        job->nodes[i] = -1;
        if (is_open(operation)) {
            int32_t partition = share_state_partition(topic, operation->group, operation->topic_id,
                                                      operation->partition);
            job->nodes[i] = node_call_leader(job->shard, topic, partition);
        }
    }
    for (size_t i = 0; i < job->count; i++) {
        if (job->nodes[i] >= 0) {
            send_from(job, i);
        }
    }
}

static void run_round(struct job *job)
{
    assert(job->in_flight == 0 && !list_contains(&job->link));
    struct shard *shard = job->shard;
    job->in_flight++; /* the round's own, so that it cannot end before all are sent */
    if (!shard->share_calls->is_stopped && job->count > 0) {
        const struct topic_image *topic = share_state_topic(shard);
        if (topic != NULL) {
            send_all(job, topic);
        } else {
            create_topic(job);
        }
    }
    end_one(job);
}

static void retry_due(struct shard_timer *timer)
{
    struct job *job = container_of(timer, struct job, timer);
    list_remove(&job->link);
    if (job->call->is_wanted == NULL || job->call->is_wanted(job->call)) {
        run_round(job);
    } else {
        shard_defer(job->shard, &job->finish);
    }
}

void share_state_call(struct shard *shard, struct share_state_call *call)
{
    struct job *job = arena_take(call->arena, 1, sizeof *job);
    assert(job != NULL && call->done != NULL);
    job->call = call;
    job->shard = shard;
    job->api = api_find((int16_t)call->api);
    job->count = (size_t)share_message_count(job->api->request, call->request, NULL);
    job->operations = take(job, job->count, sizeof *job->operations);
    job->nodes = take(job, job->count, sizeof *job->nodes);
    job->deadline_ms = clock_monotonic_ms() + call->timeout_ms;
    job->delay_ms = FIRST_DELAY_MS;
    job->timer.run = retry_due;
    job->finish.run = finish;
    share_message_read(job->api->request, call->request, list_operations(job));
    for (size_t i = 0; i < job->count; i++) {
        struct share_operation *operation = &job->operations[i];
        operation->error =
            operation->group.length > 0 ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_INVALID_REQUEST;
    }
    run_round(job);
}

void share_state_calls_open(struct shard *shard)
{
    shard->share_calls = memory_new_zero(1, sizeof *shard->share_calls);
    list_init(&shard->share_calls->retries);
}

void share_state_calls_stop(struct shard *shard)
{
    shard->share_calls->is_stopped = true;
    LIST_DRAIN(struct job, job, &shard->share_calls->retries, link) {
        shard_timer_stop(&job->timer);
        shard_defer(shard, &job->finish);
    }
}

void share_state_calls_close(struct shard *shard)
{
    assert(shard->share_calls == NULL || list_is_empty(&shard->share_calls->retries));
    memory_free(shard->share_calls);
}
