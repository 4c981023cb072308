/* Each shard publishes the id of its next partition group, and the lowest id has the turn. */
#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "broker/config/value.h"
#include "broker/node.h"
#include "broker/replica/admin.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/scrub/group_scrub.h"
#include "broker/replica/jobs/scrub/scrub_checkpoint.h"
#include "io/clock.h"
#include "io/problems.h"

enum {
    START_DELAY_MS = 15 * 60 * 1000, /* leaves the disk to recovery and catch-up */
    SAVE_INTERVAL_MS = 10000,
    MIN_STEP_BYTES = 64 * 1024, /* charged for a smaller step, which bounds the reads a second */
};

#define NO_GROUP INT64_MAX

struct target {
    int64_t group_id;
    bool reads_remote;
};

struct scrub_shard {
    /* Under the lock. */
    uint64_t pass_number;
    int64_t next_group;
    bool is_woken;
    /* The shard's own. */
    struct buffer targets; /* struct target, by falling id */
    struct group_scrub *group;
    bool is_reading;
    struct shard_timer timer;
    struct mail wake;
};

struct scrubber {
    struct broker *broker;
    uint64_t opened_ms;
    struct scrub_shard *shards;
    pthread_mutex_t lock; /* for the fields below */
    struct scrub_status status;
    uint64_t pass_number;
    bool reads_remote;
    uint64_t step_ms;    /* when the latest step started */
    uint64_t step_bytes; /* what it read */
    uint64_t save_ms;    /* UINT64_MAX: nothing has changed */
    bool is_saving;
    struct log_job save;
    struct scrub_checkpoint saved;
};

static void advance(struct shard *shard);

static struct scrub_shard *state_of(const struct shard *shard)
{
    assert(shard->number < shard->broker->shard_count);
    return &shard->broker->scrubber->shards[shard->number];
}

static bool is_active(const struct broker *broker)
{
    return broker->serving && !broker->stopping && !broker->closing;
}

/* These functions need the lock ------------------------------------------------------------- */

static void begin_pass(struct scrubber *scrubber, bool resumes)
{
    struct scrub_status *status = &scrubber->status;
    assert(!resumes || status->pass.is_incomplete);
    if (!resumes) {
        status->pass = (struct scrub_checkpoint){clock_wall_ms(), status->pass.completed_ms, 1};
    }
    status->problem.text[0] = '\0';
    status->is_running = true;
    scrubber->pass_number++;
    scrubber->save_ms = 0;
    log_info("scrub", "%s a scrub of the local logs%s.", resumes ? "Resuming" : "Starting",
             scrubber->reads_remote ? " and the remote segments" : "");
}

static void end_pass(struct scrubber *scrubber)
{
    struct scrub_checkpoint *pass = &scrubber->status.pass;
    assert(scrubber->status.is_running && pass->is_incomplete);
    pass->completed_ms = clock_wall_ms();
    pass->is_incomplete = 0;
    scrubber->status.is_running = scrubber->reads_remote = false;
    scrubber->save_ms = 0;
    if (pass->errors == 0) {
        problem_clear(PROBLEM_CORRUPT_SCRUB, scrubber);
    }
    log_at(pass->corrupt_ranges + pass->errors > 0 ? LOG_WARN : LOG_INFO, "scrub",
           "The scrub is complete. Bytes read: %" PRId64 ", corrupt ranges: %" PRId64
           ", errors: %" PRId64 ".",
           pass->read_bytes, pass->corrupt_ranges, pass->errors);
}

static int by_falling_id(const void *left, const void *right)
{
    int64_t a = ((const struct target *)left)->group_id;
    int64_t b = ((const struct target *)right)->group_id;
    return (a < b) - (a > b);
}

/* Leadership is sampled once, so a later change neither skips nor repeats remote segments. */
static void join_pass(const struct scrubber *scrubber, struct shard *shard)
{
    struct scrub_shard *state = state_of(shard);
    assert(!state->is_reading && state->pass_number < scrubber->pass_number);
    state->pass_number = scrubber->pass_number;
    group_scrub_free(state->group);
    state->group = NULL;
    state->targets.length = 0;
    for (struct group *group = shard->replicas->groups; group != NULL; group = group->by_id.next) {
        const struct target target = {(int64_t)group->id, scrubber->reads_remote && group->leads};
        if (target.group_id >= scrubber->status.pass.next_group) {
            buffer_append(&state->targets, &target, sizeof target);
        }
    }
    sort_items(state->targets.data, state->targets.length / sizeof(struct target),
               sizeof(struct target), by_falling_id);
}

static struct target next_target(const struct scrub_shard *state)
{
    const struct target *targets = (const void *)state->targets.data;
    size_t count = state->targets.length / sizeof *targets;
    return count > 0 ? targets[count - 1] : (struct target){NO_GROUP};
}

/* A shard that has not joined the pass comes first. */
static int64_t position_of(const struct scrubber *scrubber, int number)
{
    const struct scrub_shard *state = &scrubber->shards[number];
    assert(state->pass_number <= scrubber->pass_number);
    return state->pass_number == scrubber->pass_number ? state->next_group : -1;
}

/* If the turn is another shard's, that one is woken. */
static bool takes_turn(struct scrubber *scrubber, struct shard *shard)
{
    assert(scrubber->status.is_running);
    if (position_of(scrubber, shard->number) < 0) {
        join_pass(scrubber, shard);
    }
    state_of(shard)->next_group = next_target(state_of(shard)).group_id;
    int first = shard->number;
    for (int i = 0; i < shard->broker->shard_count; i++) {
        first = position_of(scrubber, i) < position_of(scrubber, first) ? i : first;
    }
    int64_t position = position_of(scrubber, first);
    if (position == NO_GROUP) {
        end_pass(scrubber);
        return false;
    }
    if (position > scrubber->status.pass.next_group) {
        scrubber->status.pass.next_group = position;
        if (scrubber->save_ms == UINT64_MAX) {
            scrubber->save_ms = clock_monotonic_ms() + SAVE_INTERVAL_MS;
        }
    }
    if (first != shard->number && !scrubber->shards[first].is_woken) {
        scrubber->shards[first].is_woken = true;
        shard_post(&shard->broker->shards[first], &scrubber->shards[first].wake);
    }
    return first == shard->number;
}

/* The wait is computed again at each tick, so a new rate applies at once. */
static bool rate_admits(struct scrubber *scrubber, struct shard *shard)
{
    uint64_t rate = (uint64_t)scrubber->status.bytes_per_second;
    uint64_t now_ms = clock_monotonic_ms();
    assert(now_ms >= scrubber->step_ms);
    if (rate == 0) {
        return false;
    }
    uint64_t due_ms = scrubber->step_ms + (scrubber->step_bytes * 1000 + rate - 1) / rate;
    if (now_ms < due_ms) {
        shard_timer_set(shard, &state_of(shard)->timer, due_ms - now_ms);
        return false;
    }
    scrubber->step_ms = now_ms;
    scrubber->step_bytes = 0;
    return true;
}

/* The steps of a shard ---------------------------------------------------------------------- */

static void step_done(struct shard *shard, const struct scrub_step *step)
{
    struct scrubber *scrubber = shard->broker->scrubber;
    struct scrub_status *status = &scrubber->status;
    struct scrub_shard *state = state_of(shard);
    assert(state->is_reading && !(step->is_corrupt && step->has_error));
    state->is_reading = false;
    if (!is_active(shard->broker)) {
        return;
    }
    if (step->has_error) {
        problem_hold(PROBLEM_CORRUPT_SCRUB, ABOUT(scrubber, VIEW_LITERAL("scrub")),
                     "Cannot verify %s.", step->problem.text);
    }
    pthread_mutex_lock(&scrubber->lock);
    uint64_t bytes = step->read_bytes + step->compared_bytes;
    scrubber->step_bytes += bytes > MIN_STEP_BYTES ? bytes : MIN_STEP_BYTES;
    status->total_read_bytes += step->read_bytes;
    if (state->pass_number == scrubber->pass_number) {
        status->pass.read_bytes += (int64_t)step->read_bytes;
        status->pass.corrupt_ranges += step->is_corrupt;
        status->pass.errors += step->has_error;
        if (step->has_error || (step->is_corrupt && status->pass.errors == 0)) {
            status->problem = step->problem;
        }
    }
    pthread_mutex_unlock(&scrubber->lock);
    shard_timer_set(shard, &state->timer, 0);
}

static void advance(struct shard *shard)
{
    struct scrubber *scrubber = shard->broker->scrubber;
    struct scrub_shard *state = state_of(shard);
    if (state->is_reading || !is_active(shard->broker)) {
        return;
    }
    pthread_mutex_lock(&scrubber->lock);
    bool may_read =
        scrubber->status.is_running && takes_turn(scrubber, shard) && rate_admits(scrubber, shard);
    pthread_mutex_unlock(&scrubber->lock);
    if (!may_read) {
        return;
    }
    const struct target target = next_target(state);
    assert(target.group_id != NO_GROUP);
    if (state->group == NULL) {
        state->group =
            group_scrub_new(shard, (uint64_t)target.group_id, target.reads_remote, step_done);
    }
    state->is_reading = true;
    enum status status = group_scrub_step(state->group);
    state->is_reading = state->is_reading && status == STATUS_OK;
    if (status == STATUS_NOT_FOUND) {
        group_scrub_free(state->group);
        state->group = NULL;
        state->targets.length -= sizeof target;
        shard_timer_set(shard, &state->timer, 0);
    }
}

static void timer_due(struct shard_timer *timer)
{
    advance(timer->shard);
}

static void woken(struct shard *shard, struct mail *mail)
{
    pthread_mutex_lock(&shard->broker->scrubber->lock);
    assert(mail == &state_of(shard)->wake && state_of(shard)->is_woken);
    state_of(shard)->is_woken = false;
    pthread_mutex_unlock(&shard->broker->scrubber->lock);
    advance(shard);
}

/* The schedule, on shard 0 ------------------------------------------------------------------ */

static enum status run_save(struct log_job *job)
{
    const struct scrubber *scrubber = container_of(job, struct scrubber, save);
    return scrub_checkpoint_write(scrubber->broker->data_path, &scrubber->saved);
}

static void save_done(struct log_job *job, enum status status)
{
    struct scrubber *scrubber = container_of(job, struct scrubber, save);
    assert(scrubber->is_saving);
    scrubber->is_saving = false;
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        problem_note(PROBLEM_DISK_WRITE, ABOUT(.subject = VIEW_LITERAL("scrub.checkpoint")),
                     "Cannot write scrub.checkpoint: %s.", status_text(status));
    }
}

/* This broker's dynamic value, else the cluster's, else the static one. */
static int64_t setting(const struct shard *shard, enum config_key key)
{
    return cluster_image_number(shard->metadata->cluster, shard->broker->config, key);
}

static bool is_due(const struct scrubber *scrubber, uint64_t now_ms)
{
    const struct scrub_status *status = &scrubber->status;
    int64_t uptime_ms = (int64_t)(now_ms - scrubber->opened_ms);
    int64_t elapsed_ms = clock_wall_ms() - status->pass.started_ms; /* the clock may go back */
    return !status->is_running && status->interval_ms > 0 &&
           (uptime_ms >= START_DELAY_MS || uptime_ms >= status->interval_ms) &&
           (status->pass.is_incomplete || llabs(elapsed_ms) >= status->interval_ms);
}

static void schedule(struct scrubber *scrubber, struct shard *shard, uint64_t now_ms)
{
    assert(shard->number == 0);
    pthread_mutex_lock(&scrubber->lock);
    scrubber->status.interval_ms = setting(shard, CONFIG_OTTLA_SCRUB_INTERVAL_MS);
    scrubber->status.bytes_per_second = setting(shard, CONFIG_OTTLA_SCRUB_MAX_BYTES_PER_SECOND);
    if (is_due(scrubber, now_ms)) {
        begin_pass(scrubber, scrubber->status.pass.is_incomplete != 0);
    }
    if (now_ms >= scrubber->save_ms && !scrubber->is_saving) {
        const struct shard_dir *dir = &shard->replicas->dirs[METADATA_DIR];
        scrubber->save_ms = UINT64_MAX;
        scrubber->is_saving = true;
        scrubber->saved = scrubber->status.pass;
        scrubber->save = (struct log_job){.run = run_save, .done = save_done};
        log_writer_submit(dir->writer, dir->logs, &scrubber->save);
    }
    pthread_mutex_unlock(&scrubber->lock);
}

void scrubber_tick(struct shard *shard, uint64_t now_ms)
{
    if (shard->number == 0 && is_active(shard->broker)) {
        schedule(shard->broker->scrubber, shard, now_ms);
    }
    advance(shard);
}

void scrubber_start(struct scrubber *scrubber, bool reads_remote)
{
    assert(!reads_remote || scrubber->broker->remote != NULL);
    pthread_mutex_lock(&scrubber->lock);
    scrubber->reads_remote = reads_remote;
    begin_pass(scrubber, false);
    pthread_mutex_unlock(&scrubber->lock);
}

struct scrub_status scrubber_status(struct scrubber *scrubber)
{
    pthread_mutex_lock(&scrubber->lock);
    struct scrub_status status = scrubber->status;
    pthread_mutex_unlock(&scrubber->lock);
    int64_t since_ms =
        status.pass.completed_ms > 0 ? status.pass.completed_ms : status.pass.started_ms;
    int64_t age_ms = since_ms > 0 ? clock_wall_ms() - since_ms
                                  : (int64_t)(clock_monotonic_ms() - scrubber->opened_ms);
    status.age_ms = age_ms > 0 ? age_ms : 0;
    return status;
}

struct scrubber *scrubber_new(struct broker *broker)
{
    assert(broker->shard_count > 0);
    struct scrubber *scrubber = memory_new(sizeof *scrubber);
    *scrubber = (struct scrubber){
        .broker = broker,
        .opened_ms = clock_monotonic_ms(),
        .shards = memory_new_zero((size_t)broker->shard_count, sizeof *scrubber->shards),
        .status = {.pass = scrub_checkpoint_read(broker->data_path),
                   .interval_ms = config_long(broker->config, CONFIG_OTTLA_SCRUB_INTERVAL_MS),
                   .bytes_per_second =
                       config_long(broker->config, CONFIG_OTTLA_SCRUB_MAX_BYTES_PER_SECOND)},
        .save_ms = UINT64_MAX};
    pthread_mutex_init(&scrubber->lock, NULL);
    for (int i = 0; i < broker->shard_count; i++) {
        scrubber->shards[i].timer.run = timer_due;
        scrubber->shards[i].wake.run = woken;
    }
    return scrubber;
}

void scrubber_stop(struct scrubber *scrubber)
{
    for (int i = 0; scrubber != NULL && i < scrubber->broker->shard_count; i++) {
        shard_timer_stop(&scrubber->shards[i].timer);
    }
}

void scrubber_free(struct scrubber *scrubber)
{
    if (scrubber == NULL) {
        return;
    }
    for (int i = 0; i < scrubber->broker->shard_count; i++) {
        assert(!scrubber->shards[i].is_reading);
        group_scrub_free(scrubber->shards[i].group);
        buffer_free(&scrubber->shards[i].targets);
    }
    pthread_mutex_destroy(&scrubber->lock);
    free(scrubber->shards);
    free(scrubber);
}
