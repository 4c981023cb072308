/* Jobs run in order. A delayed job runs when it is due, at most one for each other job while others
 * wait. After a fatal failure, jobs are finished without running. */
#include "storage/flush/writer_lane.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/threads.h"
#include "io/work_watch.h"
#include "storage/log_direct.h"
#include "storage/space/disk_space.h"

enum { DESCRIPTOR_RETRY_MS = 20, DELAYED_POLL_MS = 1000 };
enum { RESERVE_STEP_BYTES = 256 * 1024 };

struct writer_lane {
    struct writer_lane_context *context;
    const char *thread_name;
    pthread_t thread;
    bool has_thread;

    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct list jobs;
    int syncing_jobs;    /* of those */
    struct list delayed; /* by rising not_before_ms */
    bool is_stopping;

    /* Only the lane's thread uses the rest. */
    bool has_probed_file_system;
    uint8_t *pages; /* null until a job wants them */
    int turns;      /* of delayed jobs */
    bool is_out_of_files;
};

static struct log_job *job_of(struct list_link *link)
{
    return link != NULL ? container_of(link, struct log_job, link) : NULL;
}

static void note_failure(struct writer_lane *lane, const struct log_job *job, enum status status)
{
    bool waits = status == STATUS_NO_SPACE && job->waits_for_space != NULL;
    if (status != STATUS_OK && job->fatal && !waits) {
        log_writer_fail(lane->context->writer, status);
    }
}

/* The steps start small, because another program may take all that is released. */
static enum status run_with_reserve(struct writer_lane *lane, struct log_job *job)
{
    if (job->wants_pages && lane->pages == NULL) {
        lane->pages = aligned_alloc(FILE_ALIGNMENT, LOG_DIRECT_BYTES);
        assert(lane->pages != NULL);
    }
    job->pages = lane->pages;
    enum status status = job->run(job);
    uint64_t bytes = RESERVE_STEP_BYTES;
    while (status == STATUS_NO_SPACE && job->waits_for_space != NULL &&
           disk_space_release(lane->context->settings.space, bytes)) {
        status = job->run(job);
        bytes *= 2;
    }
    return status;
}

/* Runs the job, but not its sync. */
static enum status start_job(struct writer_lane *lane, struct log_job *job, bool is_grouped)
{
    struct writer_lane_context *context = lane->context;
    uint64_t deadline_ms = atomic_load(&context->stop_deadline_ms);
    assert(!list_contains(&job->link));
    if (job->is_replayable && deadline_ms != 0 && clock_monotonic_ms() >= deadline_ms) {
        return STATUS_CLOSED;
    }
    enum status status = log_writer_status(context->writer);
    if (status == STATUS_OK || job->even_offline) {
        job->grouped = is_grouped;
        lane->turns += job->not_before_ms == 0 && lane->turns < context->settings.group_max;
        status = run_with_reserve(lane, job);
        note_failure(lane, job, status);
    }
    return status;
}

static void run_job(struct writer_lane *lane, struct log_job *job)
{
    enum status status = start_job(lane, job, false);
    if (status == STATUS_OK && job->sync != NULL) {
        status = job->sync(job);
        note_failure(lane, job, status);
    }
    if (status == STATUS_OK && job->has_more) {
        writer_lane_submit(lane, job);
    } else {
        lane->context->finish(job, status);
    }
}

/* Whether so many jobs that sync wait behind this one that one syncfs is cheaper. */
static bool is_worth_a_group(struct writer_lane *lane, const struct log_job *first)
{
    pthread_mutex_lock(&lane->lock);
    bool are_many = lane->syncing_jobs >= lane->context->settings.group_min;
    pthread_mutex_unlock(&lane->lock);
    return are_many && first->sync != NULL && shared_sync_is_usable(&lane->context->sync);
}

/* With the lock. */
static struct list_link *pop_job(struct writer_lane *lane)
{
    struct list_link *link = list_pop_front(&lane->jobs);
    lane->syncing_jobs -= link != NULL && job_of(link)->sync != NULL;
    return link;
}

/* Null once no waiting job syncs. */
static struct log_job *take_for_group(struct writer_lane *lane)
{
    pthread_mutex_lock(&lane->lock);
    struct list_link *link = lane->syncing_jobs > 0 ? pop_job(lane) : NULL;
    pthread_mutex_unlock(&lane->lock);
    return job_of(link);
}

/* Runs the job and those that wait behind it, then syncs once for all. */
static void run_group(struct writer_lane *lane, struct log_job *job)
{
    struct list unsynced;
    list_init(&unsynced);
    shared_sync_begin(&lane->context->sync);
    for (int left = lane->context->settings.group_max; job != NULL; left--) {
        enum status status = start_job(lane, job, true);
        if (status == STATUS_OK && job->sync != NULL) {
            list_push_back(&unsynced, &job->link);
        } else {
            lane->context->finish(job, status);
        }
        job = left > 1 ? take_for_group(lane) : NULL;
    }
    uint64_t number = shared_sync_end(&lane->context->sync, !list_is_empty(&unsynced));
    while ((job = job_of(list_pop_front(&unsynced))) != NULL) {
        enum status status = shared_sync_result(&lane->context->sync, number);
        status = status == STATUS_TIMEOUT ? job->sync(job) : status;
        note_failure(lane, job, status);
        lane->context->finish(job, status);
    }
}

/* Delayed jobs are deletions, which a full disk cannot wait for. */
static struct log_job *take_due(struct writer_lane *lane, int64_t now_ms)
{
    pthread_mutex_lock(&lane->lock);
    const struct log_job *delayed = job_of(list_first(&lane->delayed));
    bool is_due = delayed != NULL && (delayed->not_before_ms <= now_ms ||
                                      disk_space_is_full(lane->context->settings.space));
    bool has_turn = is_due && lane->turns > 0;
    struct list_link *link = has_turn ? NULL : pop_job(lane);
    if (link == NULL && is_due) {
        lane->turns -= has_turn;
        link = list_pop_front(&lane->delayed);
    }
    pthread_mutex_unlock(&lane->lock);
    return job_of(link);
}

static void probe_file_system(struct writer_lane *lane, const struct log_job *job)
{
    if (job->sync_path != NULL && !lane->has_probed_file_system) {
        lane->has_probed_file_system = true;
        shared_sync_probe(&lane->context->sync, job->sync_path);
    }
}

static void set_out_of_files(struct writer_lane *lane, bool is_out)
{
    if (lane->is_out_of_files != is_out) {
        lane->is_out_of_files = is_out;
        atomic_fetch_add(&lane->context->lanes_out_of_files, is_out ? 1 : -1);
    }
}

bool writer_lane_run_once(struct writer_lane *lane, int64_t now_ms)
{
    struct log_job *job = take_due(lane, now_ms);
    if (job == NULL) {
        return false;
    }
    probe_file_system(lane, job);
    if (is_worth_a_group(lane, job)) {
        run_group(lane, job);
    } else {
        run_job(lane, job);
    }
    set_out_of_files(lane, false);
    return true;
}

static struct timespec time_after(uint64_t wait_ms)
{
    uint64_t until_ms = clock_monotonic_ms() + wait_ms;
    return (struct timespec){(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
}

/* False if the lane is stopping and has no job. */
static bool wait_for_job(struct writer_lane *lane)
{
    const struct timespec until = time_after(DELAYED_POLL_MS);
    pthread_mutex_lock(&lane->lock);
    if (list_is_empty(&lane->jobs) && !lane->is_stopping) {
        int error = list_is_empty(&lane->delayed)
                        ? pthread_cond_wait(&lane->wake, &lane->lock)
                        : pthread_cond_timedwait(&lane->wake, &lane->lock, &until);
        assert(error == 0 || error == ETIMEDOUT);
    }
    bool goes_on = !lane->is_stopping || !list_is_empty(&lane->jobs);
    pthread_mutex_unlock(&lane->lock);
    return goes_on;
}

/* Callback for EMFILE and ENFILE. The shards close their cached files meanwhile. */
static bool wait_for_descriptor(void *context)
{
    struct writer_lane *lane = context;
    const struct timespec until = time_after(DESCRIPTOR_RETRY_MS);
    set_out_of_files(lane, true);
    problem_note(PROBLEM_SYSTEM_FILES, ABOUT(.subject = VIEW_LITERAL("logs")),
                 "Out of file descriptors; log writes wait until one is free.");
    pthread_mutex_lock(&lane->lock);
    while (!lane->is_stopping && pthread_cond_timedwait(&lane->wake, &lane->lock, &until) == 0) {
    }
    bool should_retry = !lane->is_stopping;
    pthread_mutex_unlock(&lane->lock);
    return should_retry;
}

static void *lane_main(void *context)
{
    struct writer_lane *lane = context;
    pthread_setname_np(pthread_self(), lane->thread_name);
    file_on_no_descriptors(wait_for_descriptor, lane);
    work_watch_start(lane->thread_name);
    while (writer_lane_run_once(lane, clock_wall_ms()) || wait_for_job(lane)) {
        work_watch_end();
    }
    return NULL;
}

struct writer_lane *writer_lane_new(struct writer_lane_context *context, const char *thread_name)
{
    struct writer_lane *lane = memory_new_zero(1, sizeof *lane);
    pthread_condattr_t attributes;
    int error = pthread_condattr_init(&attributes);
    error += pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    error += pthread_cond_init(&lane->wake, &attributes);
    error += pthread_mutex_init(&lane->lock, NULL);
    assert(error == 0);
    pthread_condattr_destroy(&attributes);
    list_init(&lane->jobs);
    list_init(&lane->delayed);
    lane->context = context;
    lane->thread_name = thread_name;
    if (context->settings.threaded && !thread_start(&lane->thread, 0, lane_main, lane)) {
        writer_lane_free(lane);
        return NULL;
    }
    lane->has_thread = context->settings.threaded;
    return lane;
}

void writer_lane_stop(struct writer_lane *lane)
{
    pthread_mutex_lock(&lane->lock);
    lane->is_stopping = true;
    pthread_cond_signal(&lane->wake);
    pthread_mutex_unlock(&lane->lock);
    if (lane->has_thread) {
        int error = pthread_join(lane->thread, NULL);
        assert(error == 0);
        lane->has_thread = false;
    }
    while (writer_lane_run_once(lane, INT64_MIN)) {
    }
    struct log_job *job;
    while ((job = job_of(list_pop_front(&lane->delayed))) != NULL) {
        lane->context->finish(job, STATUS_CLOSED);
    }
}

void writer_lane_free(struct writer_lane *lane)
{
    assert(list_is_empty(&lane->jobs) && list_is_empty(&lane->delayed));
    assert(!lane->has_thread);
    pthread_cond_destroy(&lane->wake);
    pthread_mutex_destroy(&lane->lock);
    free(lane->pages);
    free(lane);
}

/* A new job is nearly always the last one due. */
static void insert_delayed(struct writer_lane *lane, struct log_job *job)
{
    struct list_link *before = lane->delayed.head.previous;
    while (before != &lane->delayed.head &&
           container_of(before, struct log_job, link)->not_before_ms > job->not_before_ms) {
        before = before->previous;
    }
    job->link.previous = before;
    job->link.next = before->next;
    before->next->previous = &job->link;
    before->next = &job->link;
}

void writer_lane_submit_all(struct writer_lane *lane, struct list *jobs)
{
    struct log_job *job;
    pthread_mutex_lock(&lane->lock);
    while (!lane->is_stopping && (job = job_of(list_pop_front(jobs))) != NULL) {
        assert(job->run != NULL && job->done != NULL);
        if (job->not_before_ms != 0) {
            insert_delayed(lane, job);
        } else {
            list_push_back(&lane->jobs, &job->link);
            lane->syncing_jobs += job->sync != NULL;
        }
    }
    pthread_mutex_unlock(&lane->lock);
    pthread_cond_signal(&lane->wake);
    while ((job = job_of(list_pop_front(jobs))) != NULL) {
        lane->context->finish(job, STATUS_CLOSED);
    }
}

void writer_lane_submit(struct writer_lane *lane, struct log_job *job)
{
    struct list jobs;
    assert(!list_contains(&job->link));
    list_init(&jobs);
    list_push_back(&jobs, &job->link);
    writer_lane_submit_all(lane, &jobs);
}
