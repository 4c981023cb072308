/* A step changes the state in memory before its entry commits. If the entry is not proposed or its
 * outcome is unknown, the state is discarded and loaded again. */
#include "broker/replica/delay/delay_leader.h"

#include <assert.h>

#include "base/list_each.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/append.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/core/topic_logs.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/delay/schedule.h"
#include "storage/space/disk_space.h"

/* A shard has at most PENDING_MAX_BYTES of steps in flight, plus one step. */
enum {
    STEP_MAX_BYTES = 2 * 1024 * 1024,
    STEP_INTERVAL_MS = 10, /* without a backlog */
    WAIT_MAX_MS = 1000,    /* the wall clock may jump, and retention expires batches */
    HELD_POLL_MS = 100,
    TURN_STEPS_MAX = 64,
    PENDING_MAX_BYTES = 4 * 1024 * 1024,
    /* Runs are read in small chunks. Each load ends a step, and the next reads all runs again. */
    VERIFY_AHEAD_BYTES = 1024 * 1024,
};

static struct group *group_of(const struct delay_store *store)
{
    return store->logs[LOG_RECORDS]->group;
}

static struct delay_queue *queue_of(const struct delay_store *store)
{
    return &group_of(store)->shard->replicas->delay_queue;
}

bool delay_leader_is_held(const struct delay_store *store)
{
    const struct group *group = group_of(store);
    return group->is_restoring ||
           mirror_image_topic(&group->shard->metadata->cluster->mirrors, group->topic->id) != NULL;
}

static void enqueue(struct delay_store *store)
{
    struct delay_leader *leader = &store->leader;
    assert(leader->is_active && leader->pending_bytes == 0 && !leader->is_reading);
    shard_timer_stop(&leader->timer);
    if (group_of(store)->is_restoring) {
        return;
    }
    if (delay_leader_is_held(store)) {
        shard_timer_set(group_of(store)->shard, &leader->timer, HELD_POLL_MS);
        return;
    }
    list_push_back_once(&queue_of(store)->ready, &leader->link);
    shard_background(group_of(store)->shard, &queue_of(store)->task);
}

static void timer_due(struct shard_timer *timer)
{
    enqueue(container_of(timer, struct delay_store, leader.timer));
}

/* Whether the schedule log has items before its last state though no record waits. */
static bool has_only_garbage(const struct delay_store *store)
{
    const struct partition_log *log = store->logs[LOG_SCHEDULE]->log;
    return store->leader.state.run_count == 0 &&
           partition_log_end(log) - partition_log_start(log) > 1;
}

/* The time until the next step has work; INT64_MAX if only a new batch can bring some. */
static int64_t idle_ms(const struct delay_store *store)
{
    const struct schedule_state *state = &store->leader.state;
    const struct partition_log *intake = store->logs[LOG_INTAKE]->log;
    if (!store->leader.is_loaded || state->intake_offset < partition_log_last_stable(intake)) {
        return 0;
    }
    if (state->run_count == 0 && partition_log_start(intake) == partition_log_end(intake) &&
        !has_only_garbage(store)) {
        return INT64_MAX;
    }
    int64_t due_ms = schedule_next_due_ms(state);
    int64_t now_ms = clock_wall_ms();
    return due_ms <= now_ms ? 0 : due_ms > now_ms + WAIT_MAX_MS ? WAIT_MAX_MS : due_ms - now_ms;
}

void delay_leader_wake(struct delay_store *store)
{
    struct delay_leader *leader = &store->leader;
    if (!leader->is_active || leader->pending_bytes > 0 || leader->is_reading ||
        list_contains(&leader->link)) {
        return;
    }
    int64_t wait_ms = idle_ms(store);
    if (leader->has_more && !leader->has_failed) {
        enqueue(store);
    } else if (wait_ms != INT64_MAX || leader->has_failed) {
        uint64_t now_ms = clock_monotonic_ms();
        uint64_t wake_ms = leader->step_ms + (leader->has_failed ? WAIT_MAX_MS : STEP_INTERVAL_MS);
        uint64_t due_ms = now_ms + (leader->has_failed ? 0 : (uint64_t)wait_ms);
        wake_ms = due_ms > wake_ms ? due_ms : wake_ms;
        if (!leader->timer.set || wake_ms < leader->wake_ms) {
            leader->wake_ms = wake_ms;
            shard_timer_set(group_of(store)->shard, &leader->timer, wake_ms - now_ms);
        }
    }
}

static void discard_state(struct delay_leader *leader)
{
    schedule_state_free(&leader->state);
    leader->is_loaded = false;
    leader->has_more = false;
}

static void count_delivered(struct shard *shard, const struct buffer *due_times)
{
    assert(due_times->length % sizeof(int64_t) == 0);
    const int64_t *due_ms = (const void *)due_times->data;
    int64_t now_ms = clock_wall_ms();
    for (size_t i = 0; i < due_times->length / sizeof *due_ms; i++) {
        uint64_t late_ms = now_ms > due_ms[i] ? (uint64_t)(now_ms - due_ms[i]) : 0;
        histogram_add(&shard->counters.delay_lateness, late_ms * 1000);
    }
}

static void step_ended(struct proposal *proposal, enum status status)
{
    struct delay_store *store = container_of(proposal, struct delay_store, leader.proposal);
    struct delay_leader *leader = &store->leader;
    struct delay_queue *queue = queue_of(store);
    assert(leader->pending_bytes > 0 && queue->pending_bytes >= leader->pending_bytes);
    queue->pending_bytes -= leader->pending_bytes;
    leader->pending_bytes = 0;
    if (status == STATUS_OK) {
        count_delivered(group_of(store)->shard, &leader->due_times);
    } else {
        assert(!leader->is_active); /* it has no deadline, so only the leadership ends it */
    }
    buffer_free(&leader->due_times);
    if (!list_is_empty(&queue->ready)) {
        shard_background(group_of(store)->shard, &queue->task);
    }
    delay_leader_wake(store);
}

static void report_failure(struct delay_store *store, enum status status)
{
    assert(status != STATUS_OK);
    struct group *group = group_of(store);
    store->leader.has_failed = true;
    problem_note(PROBLEM_DELAY_DELIVERY, ABOUT_GROUP(group),
                 "Cannot deliver the delayed records of %s-%d: %s. Retrying.",
                 topic_log_name(group), store->logs[LOG_RECORDS]->number,
                 status == STATUS_LIMIT
                     ? "a record does not fit the journal; raise journal.size.bytes on all brokers"
                     : status_text(status));
    unread_log(group, status); /* another replica may have a good copy */
}

/* A catch-up or backup that reads the logs would have to start again if their start passed it. */
static bool may_trim(const struct delay_store *store)
{
    return list_is_empty(&group_of(store)->installs) && !group_backup_is_running(group_of(store));
}

/* The new start of the intake log, or 0. */
static int64_t intake_start(const struct delay_store *store, int64_t now_ms)
{
    assert(store->leader.is_loaded);
    const struct partition_log *intake = store->logs[LOG_INTAKE]->log;
    int64_t offset = partition_log_retention_offset(intake, now_ms);
    int64_t sorted_offset = store->leader.state.intake_offset;
    offset = offset < sorted_offset ? offset : sorted_offset;
    return may_trim(store) && offset > partition_log_start(intake) ? offset : 0;
}

static void propose(struct delay_store *store, struct schedule_step *step, int64_t intake_offset)
{
    assert(store->leader.is_loaded && step->batches.length > 0);
    struct delay_leader *leader = &store->leader;
    size_t bytes = step->delivered.length + step->batches.length;
    if (bytes + bytes / 64 > batch_limit_of_group_bytes(group_of(store))) {
        discard_state(leader);
        step->status = STATUS_LIMIT;
        return;
    }
    struct multi_entry entry = {0};
    entry.batches[LOG_RECORDS] = buffer_view(&step->delivered);
    entry.batches[LOG_SCHEDULE] = buffer_view(&step->batches);
    entry.start_offsets[LOG_INTAKE] = intake_offset;
    entry.start_offsets[LOG_SCHEDULE] = may_trim(store) ? step->start_offset : 0;
    leader->proposal = (struct proposal){.done = step_ended};
    if (multi_entry_propose(store->logs[LOG_RECORDS], &entry, &leader->proposal) != RAFT_OK) {
        discard_state(leader); /* as during a leadership transfer */
        return;
    }
    shard_timer_stop(&leader->timer);
    leader->pending_bytes = bytes;
    queue_of(store)->pending_bytes += bytes;
    queue_of(store)->proposed_bytes += bytes;
    leader->due_times = step->due_times;
    step->due_times = (struct buffer){0};
}

static struct schedule_input input_of(const struct delay_store *store)
{
    assert(group_of(store)->topic != NULL);
    const struct group *group = group_of(store);
    const struct topic_settings *topic = topic_image_settings(group->topic);
    size_t limit_bytes = batch_limit_of_group_bytes(group) / 2;
    size_t segment_bytes = (size_t)store->settings.segment_bytes;
    limit_bytes = segment_bytes < limit_bytes ? segment_bytes : limit_bytes;
    bool keeps = topic->compression == TOPIC_COMPRESSION_PRODUCER;
    int32_t batch_bytes = topic->max_message_bytes < topic->segment_bytes ? topic->max_message_bytes
                                                                          : topic->segment_bytes;
    return (struct schedule_input){
        .intake = store->logs[LOG_INTAKE]->log,
        .log = store->logs[LOG_SCHEDULE]->log,
        .now_ms = clock_wall_ms(),
        .step_bytes = limit_bytes < STEP_MAX_BYTES ? limit_bytes : STEP_MAX_BYTES,
        .batch_bytes = (size_t)batch_bytes,
        .garbage_bytes = may_trim(store) ? 2 * segment_bytes : INT64_MAX,
        .compression = keeps ? SCHEDULE_KEEPS_COMPRESSION : topic->compression,
        .compression_level = topic_settings_compression_level(topic),
        .uses_append_time = topic->uses_append_time,
    };
}

static void range_loaded(struct log_prefetch *prefetch)
{
    assert(container_of(prefetch, struct delay_leader, prefetch)->is_reading);
    struct delay_store *store = container_of(prefetch, struct delay_store, leader.prefetch);
    store->leader.is_reading = false;
    store->leader.has_more = true;
    if (store->leader.has_progressed) {
        log_prefetch_cancel(prefetch); /* the next miss is not a repetition of this one */
    }
    delay_leader_wake(store);
}

/* A read that misses the page cache ends the step early; the work before it is kept. */
static void run_step(struct delay_store *store)
{
    assert(group_of(store)->leads && store->leader.pending_bytes == 0);
    struct delay_leader *leader = &store->leader;
    struct schedule_input input = input_of(store);
    struct schedule_step step = {.status = STATUS_OK};
    int64_t intake_offset = 0;
    assert(store->logs[LOG_SCHEDULE]->next_offset == partition_log_end(input.log));
    leader->step_ms = clock_monotonic_ms();
    log_prefetch_begin(&leader->prefetch, group_of(store)->dir->logs, range_loaded);
    leader->prefetch.verify_ahead_bytes = VERIFY_AHEAD_BYTES;
    if (!leader->is_loaded) {
        step.status = schedule_load(&leader->state, input.intake, input.log);
        leader->is_loaded = step.status == STATUS_OK;
    }
    if (leader->is_loaded) {
        intake_offset = intake_start(store, input.now_ms);
        input.saves_state = intake_offset > 0 || (may_trim(store) && has_only_garbage(store));
        schedule_step(&leader->state, &input, &step);
    }
    leader->is_reading = log_prefetch_submit(&leader->prefetch);
    step.status = leader->is_reading ? STATUS_OK : step.status;
    leader->has_progressed = step.batches.length > 0;
    leader->has_more = step.has_more;
    leader->has_failed = false;
    if (leader->has_progressed) {
        propose(store, &step, intake_offset);
    }
    if (step.status != STATUS_OK) {
        report_failure(store, step.status);
    }
    schedule_step_free(&step);
    delay_leader_wake(store);
}

static void retry_due(struct shard_timer *timer)
{
    shard_background(timer->shard, &container_of(timer, struct delay_queue, retry)->task);
}

/* A slow or full directory does not hold up the stores in other ones. */
static struct delay_store *first_writable(const struct delay_queue *queue)
{
    LIST_EACH(struct delay_store, store, &queue->ready, leader.link) {
        const struct shard_dir *dir = group_of(store)->dir;
        if (!log_shard_is_behind(dir->logs) && !disk_space_is_full(dir->data->disk_space) &&
            !lost_tail_holds(group_of(store))) {
            return store;
        }
    }
    return NULL;
}

static void run_queue(struct shard_task *task)
{
    struct replicas *replicas = container_of(task, struct replicas, delay_queue.task);
    struct delay_queue *queue = &replicas->delay_queue;
    const struct broker *broker = replicas->shard->broker;
    uint64_t max_bytes = broker->admission->usual_bytes / 2 / (unsigned)broker->shard_count;
    max_bytes = max_bytes < PENDING_MAX_BYTES ? max_bytes : PENDING_MAX_BYTES;
    size_t turn_end_bytes = queue->pending_bytes + STEP_MAX_BYTES / 2;
    for (int steps = 0; !list_is_empty(&queue->ready) && queue->pending_bytes <= max_bytes;
         steps++) {
        struct delay_store *store = first_writable(queue);
        if (store == NULL) {
            shard_timer_set(replicas->shard, &queue->retry, STEP_INTERVAL_MS);
            return;
        }
        if (steps == TURN_STEPS_MAX || queue->pending_bytes > turn_end_bytes) {
            shard_background(replicas->shard, task);
            return;
        }
        list_remove(&store->leader.link);
        run_step(store);
        if (store->leader.pending_bytes == 0 && list_contains(&store->leader.link)) {
            return; /* it spent its reads without a result, and has asked for the next turn */
        }
    }
}

void delay_queue_init(struct delay_queue *queue)
{
    *queue = (struct delay_queue){.task = {.run = run_queue}, .retry = {.run = retry_due}};
    list_init(&queue->leaders);
    list_init(&queue->ready);
}

void delay_queue_end(struct delay_queue *queue)
{
    assert(list_is_empty(&queue->leaders));
    assert(list_is_empty(&queue->ready) && queue->pending_bytes == 0);
    shard_timer_stop(&queue->retry);
    list_unlink(&queue->task.link);
}

void delay_leader_start(struct delay_store *store)
{
    assert(!store->leader.is_active && store->leader.pending_bytes == 0);
    store->leader = (struct delay_leader){.is_active = true, .timer = {.run = timer_due}};
    list_push_back(&queue_of(store)->leaders, &store->leader.active);
    enqueue(store);
}

void delay_leader_stop(struct delay_store *store)
{
    assert(store->leader.is_active);
    struct delay_leader *leader = &store->leader;
    list_remove(&leader->active);
    leader->is_active = false;
    leader->is_reading = false;
    discard_state(leader);
    shard_timer_stop(&leader->timer);
    log_prefetch_cancel(&leader->prefetch);
    list_unlink(&leader->link);
}

int64_t delay_leader_waiting(const struct delay_store *store)
{
    const struct delay_leader *leader = &store->leader;
    if (!leader->is_loaded) {
        return 0;
    }
    return schedule_record_count(&leader->state) +
           (int64_t)(leader->due_times.length / sizeof(int64_t)) +
           partition_log_end(store->logs[LOG_INTAKE]->log) - leader->state.intake_offset;
}
