/* The writer's lanes and pools, and the shards' side of them. */
#include "storage/log_writer.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/block_pool.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/threads.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/log_direct.h"
#include "storage/log_shard.h"
#include "storage/page_reuse.h"
#include "storage/pending_deletions.h"
#include "storage/flush/write_pacer.h"
#include "storage/flush/writer_lane.h"

enum { MAX_LANES = 256, MIN_POOL_THREADS = 8, SHARD_POOL_THREADS = 2 };

struct log_writer {
    struct writer_lane_context shared;
    _Atomic enum status status;
    pthread_mutex_t lock; /* guards the lanes' array and counts */
    struct writer_lane *lanes[MAX_LANES];
    size_t lane_count;
    struct writer_lane *background; /* null until it has a job */
    size_t lane_users; /* shards that have taken a lane */
    size_t next_lane;  /* of log_writer_run_once */
    struct thread_pool *readers; /* null when not threaded */
    struct thread_pool *placers; /* likewise */
    struct pending_deletions *deletions;
    atomic_size_t shard_count;
    atomic_int cleanings;        /* see log_writer_claim_cleaning */
    atomic_size_t open_files;    /* see log_writer_count_file */
};

enum { MIN_CACHED_FILES = 3, STOP_TIMEOUT_MS = 5000 };

enum { DEFAULT_GROUP_MIN = 8, DEFAULT_GROUP_MAX = 256 };

enum { DEFAULT_TAIL_BYTES = 32 * 1024 * 1024, DEFAULT_OPEN_FILES = 512,
    DEFAULT_WRITE_AFTER_MS = 200, DEFAULT_WRITE_AFTER_BYTES = 256 * 1024,
    DEFAULT_SYNC_AFTER_BYTES = 4 * 1024 * 1024, DEFAULT_IDLE_TAIL_MS = 10000,
    DEFAULT_DIRECT_FROM_BYTES = 256 * 1024, DEFAULT_READ_LATELY_MS = 60000 };

static struct log_job *job_of(struct list_link *link)
{
    return container_of(link, struct log_job, link);
}

/* Puts a job where its shard finds it. */
static void hand_back(struct log_job *job, enum status status)
{
    struct log_shard *shard = job->shard;
    job->status = status;
    pthread_mutex_lock(&shard->lock);
    bool first = list_is_empty(&shard->finished);
    list_push_back(&shard->finished, &job->link);
    pthread_mutex_unlock(&shard->lock);
    if (first && shard->settings.wake != NULL) {
        shard->settings.wake(shard->settings.context);
    }
}

static void finish_pooled(struct list_link *link, enum status status)
{
    hand_back(container_of(link, struct log_job, link), status);
}

enum status log_job_run(struct list_link *link, uint8_t **pages)
{
    _Static_assert((int)LOG_DIRECT_BYTES <= (int)BLOCK_REGION_BYTES, "room for a direct write");
    struct log_job *job = container_of(link, struct log_job, link);
    if (job->wants_pages && *pages == NULL) {
        *pages = block_region_map(); /* one huge page is a cheaper request for the device */
    }
    job->pages = *pages;
    return job->run(job);
}

void log_writer_fail(struct log_writer *writer, enum status status)
{
    const struct log_writer_settings *settings = &writer->shared.settings;
    enum status before = STATUS_OK;
    assert(status != STATUS_OK);
    if (atomic_compare_exchange_strong(&writer->status, &before, status)) {
        log_error("log", "The log writer has stopped: %s. No partition log is written until the "
                  "broker restarts.", status_text(status));
        if (settings->failed != NULL) {
            settings->failed(settings->context, status);
        }
    }
}

bool log_writer_run_once(struct log_writer *writer, int64_t now_ms)
{
    size_t count = writer->lane_count + (writer->background != NULL);
    for (size_t i = 0; i < count; i++) {
        size_t number = writer->next_lane++ % count;
        struct writer_lane *lane =
            number < writer->lane_count ? writer->lanes[number] : writer->background;
        if (writer_lane_run_once(lane, now_ms)) {
            return true;
        }
    }
    return false;
}

struct log_writer *log_writer_new(const struct log_writer_settings *settings)
{
    struct log_writer *writer = memory_new_zero(1, sizeof *writer);
    struct log_writer_settings *own = &writer->shared.settings;
    int error = pthread_mutex_init(&writer->lock, NULL);
    assert(error == 0);
    writer->shared.writer = writer;
    writer->shared.finish = hand_back;
    *own = *settings;
    own->group_min = settings->group_min == 0 ? DEFAULT_GROUP_MIN : settings->group_min;
    own->group_max = settings->group_max == 0 ? DEFAULT_GROUP_MAX : settings->group_max;
    assert(own->group_max >= 1);
    assert(own->group_min > 0);
    shared_sync_init(&writer->shared.sync, settings->threaded);
    writer->deletions = pending_deletions_new();
    if (settings->threaded) {
        writer->readers = thread_pool_new(
            (struct thread_pool_settings){"log-reader", log_job_run, finish_pooled});
        writer->placers = thread_pool_new(
            (struct thread_pool_settings){"log-placer", log_job_run, finish_pooled});
    }
    writer->lanes[writer->lane_count++] = writer_lane_new(&writer->shared, "log-writer");
    assert(writer->lanes[0] != NULL);
    return writer;
}

void log_writer_stop(struct log_writer *writer)
{
    pthread_mutex_lock(&writer->lock); /* no lane is added after this */
    atomic_store(&writer->shared.stop_deadline_ms, clock_monotonic_ms() + STOP_TIMEOUT_MS);
    pthread_mutex_unlock(&writer->lock);
    if (writer->readers != NULL) {
        thread_pool_stop(writer->readers);
        thread_pool_stop(writer->placers);
    }
    for (size_t i = 0; i < writer->lane_count; i++) {
        writer_lane_stop(writer->lanes[i]);
    }
    if (writer->background != NULL) {
        writer_lane_stop(writer->background);
    }
}

void log_writer_free(struct log_writer *writer)
{
    for (size_t i = 0; i < writer->lane_count; i++) {
        writer_lane_free(writer->lanes[i]);
    }
    if (writer->background != NULL) {
        writer_lane_free(writer->background);
    }
    shared_sync_destroy(&writer->shared.sync);
    pthread_mutex_destroy(&writer->lock);
    thread_pool_free(writer->readers);
    thread_pool_free(writer->placers);
    pending_deletions_free(writer->deletions);
    free(writer);
}

/* A shard shares another's lane if no thread can be started. */
static struct writer_lane *take_lane(struct log_writer *writer)
{
    pthread_mutex_lock(&writer->lock);
    size_t number = writer->lane_users++;
    if (number == writer->lane_count && number < MAX_LANES
        && atomic_load(&writer->shared.stop_deadline_ms) == 0) {
        writer->lanes[number] = writer_lane_new(&writer->shared, "log-writer");
        writer->lane_count += writer->lanes[number] != NULL;
    }
    struct writer_lane *lane = writer->lanes[number % writer->lane_count];
    pthread_mutex_unlock(&writer->lock);
    assert(lane != NULL);
    return lane;
}

/* The shard's own lane serves if no thread can be started. */
static struct writer_lane *take_background_lane(struct log_writer *writer, struct log_shard *shard)
{
    pthread_mutex_lock(&writer->lock);
    if (writer->background == NULL && atomic_load(&writer->shared.stop_deadline_ms) == 0) {
        writer->background = writer_lane_new(&writer->shared, "log-background");
    }
    struct writer_lane *lane = writer->background != NULL ? writer->background : shard->lane;
    pthread_mutex_unlock(&writer->lock);
    return lane;
}

void log_writer_submit(struct log_writer *writer, struct log_shard *shard, struct log_job *job)
{
    assert(shard->writer == writer);
    if (shard->lane == NULL) {
        shard->lane = take_lane(writer);
    }
    job->shard = shard;
    shard->job_count += job->not_before_ms == 0 ? 1 : 0;
    if (job->is_background) {
        writer_lane_submit(take_background_lane(writer, shard), job);
    } else if (shard->collects) {
        list_push_back(&shard->collected, &job->link);
    } else {
        writer_lane_submit(shard->lane, job);
    }
}

void log_shard_collect_jobs(struct log_shard *shard)
{
    assert(!shard->collects);
    shard->collects = true;
}

void log_shard_submit_jobs(struct log_shard *shard)
{
    shard->collects = false;
    if (!list_is_empty(&shard->collected)) {
        writer_lane_submit_all(shard->lane, &shard->collected);
    }
}

size_t log_writer_pool_threads(struct log_writer *writer)
{
    size_t threads = SHARD_POOL_THREADS * atomic_load(&writer->shard_count);
    return threads > MIN_POOL_THREADS ? threads : MIN_POOL_THREADS;
}

/* False if the pool does not take it. */
static bool submit_to_pool(struct thread_pool *pool, struct log_shard *shard, struct log_job *job)
{
    assert(job->sync == NULL && !job->fatal && job->not_before_ms == 0);
    job->shard = shard;
    bool is_taken = pool != NULL
        && thread_pool_submit(pool, &job->link, log_writer_pool_threads(shard->writer), false);
    shard->job_count += is_taken ? 1 : 0;
    return is_taken;
}

void log_writer_submit_read(struct log_writer *writer, struct log_shard *shard, struct log_job *job)
{
    if (writer->readers == NULL) {
        log_writer_submit(writer, shard, job);
    } else if (!submit_to_pool(writer->readers, shard, job)) {
        shard->job_count++;
        hand_back(job, STATUS_CLOSED);
    }
}

void log_writer_submit_placed(struct log_writer *writer, struct log_shard *shard,
    struct log_job *job)
{
    if (!submit_to_pool(writer->placers, shard, job)) {
        log_writer_submit(writer, shard, job);
    }
}

void log_writer_count_file(struct log_writer *writer, struct file *file)
{
    file_count_in(file, &writer->open_files);
}

bool log_writer_is_short_of_files(struct log_writer *writer)
{
    size_t max = writer->shared.settings.max_open_files;
    return atomic_load(&writer->shared.lanes_out_of_files) > 0
        || (max > 0 && atomic_load(&writer->open_files) > max);
}

bool log_writer_claim_cleaning(struct log_writer *writer, int max)
{
    atomic_int *count = &writer->cleanings;
    int seen = atomic_load(count);
    while (seen < max && !atomic_compare_exchange_weak(count, &seen, seen + 1)) {
    }
    return seen < max;
}

void log_writer_release_cleaning(struct log_writer *writer)
{
    int before = atomic_fetch_sub(&writer->cleanings, 1);
    assert(before > 0);
    (void)before;
}

struct write_pacer *log_writer_pacer(const struct log_writer *writer)
{
    return writer->shared.settings.pacer;
}

struct disk_space *log_writer_disk_space(const struct log_writer *writer)
{
    return writer->shared.settings.space;
}

struct pending_deletions *log_writer_deletions(struct log_writer *writer)
{
    return writer->deletions;
}

enum status log_writer_status(struct log_writer *writer)
{
    return atomic_load(&writer->status);
}

static size_t or_default(size_t value, size_t normal)
{
    return value == 0 ? normal : value;
}

struct log_shard *log_shard_new(struct log_writer *writer,
    const struct log_shard_settings *settings)
{
    struct log_shard *shard = memory_new_zero(1, sizeof *shard);
    shard->writer = writer;
    atomic_fetch_add(&writer->shard_count, 1);
    shard->settings = *settings;
    shard->unsaved_min_jobs = SIZE_MAX;
    struct log_shard_settings *own = &shard->settings;
    own->tail_budget_bytes = or_default(own->tail_budget_bytes, DEFAULT_TAIL_BYTES);
    own->open_file_limit = or_default(own->open_file_limit, DEFAULT_OPEN_FILES);
    own->write_after_ms = (uint32_t)or_default(own->write_after_ms, DEFAULT_WRITE_AFTER_MS);
    own->write_after_bytes = or_default(own->write_after_bytes, DEFAULT_WRITE_AFTER_BYTES);
    own->sync_after_bytes = or_default(own->sync_after_bytes, DEFAULT_SYNC_AFTER_BYTES);
    own->direct_from_bytes = or_default(own->direct_from_bytes, DEFAULT_DIRECT_FROM_BYTES);
    own->read_lately_ms = (uint32_t)or_default(own->read_lately_ms, DEFAULT_READ_LATELY_MS);
    own->idle_tail_ms = (uint32_t)or_default(own->idle_tail_ms, DEFAULT_IDLE_TAIL_MS);
    int error = pthread_mutex_init(&shard->lock, NULL);
    assert(error == 0);
    list_init(&shard->finished);
    list_init(&shard->collected);
    list_init(&shard->open_handles);
    list_init(&shard->dirty);
    list_init(&shard->gathering);
    list_init(&shard->tails);
    list_init(&shard->paused_cleanings);
    list_init(&shard->dropping);
    list_init(&shard->space.waiting);
    list_init(&shard->producers.tables);
    shard->producers.now_ms = (int64_t)clock_monotonic_ms();
    return shard;
}

struct producer_pool *log_shard_producers(struct log_shard *shard)
{
    return &shard->producers;
}

void log_shard_free(struct log_shard *shard)
{
    assert(list_is_empty(&shard->finished) && shard->job_count == 0);
    assert(list_is_empty(&shard->dirty) && list_is_empty(&shard->tails));
    assert(list_is_empty(&shard->gathering) && shard->unwritten_bytes == 0);
    assert(shard->open_count == 0 && shard->tail_bytes == 0);
    assert(list_is_empty(&shard->space.waiting));
    pthread_mutex_destroy(&shard->lock);
    free(shard);
}

size_t log_shard_drain(struct log_shard *shard)
{
    size_t count = 0;
    pthread_mutex_lock(&shard->lock);
    struct list_link *link = list_pop_front(&shard->finished);
    pthread_mutex_unlock(&shard->lock);
    while (link != NULL) {
        struct log_job *job = job_of(link);
        if (job->not_before_ms == 0) {
            assert(shard->job_count > 0);
            shard->job_count--;
        }
        if (!log_space_keeps(shard, job)) {
            job->done(job, job->status);
        }
        count++;
        pthread_mutex_lock(&shard->lock);
        link = list_pop_front(&shard->finished);
        pthread_mutex_unlock(&shard->lock);
    }
    if (atomic_load(&shard->writer->shared.stop_deadline_ms) != 0
        && !list_is_empty(&shard->space.waiting)) {
        log_space_end(shard);
        count += log_shard_drain(shard); /* their owners may have submitted the next jobs */
    }
    return count;
}

static void close_oldest(struct log_shard *shard)
{
    assert(shard->open_count > 0);
    struct list_link *link = list_first(&shard->open_handles);
    log_handle_close(shard, container_of(link, struct log_handle, use));
}

/* Closes the least recently used files, down to the shard's limit and to the process's. */
static void close_surplus(struct log_shard *shard)
{
    while (shard->open_count > shard->settings.open_file_limit
        || (shard->open_count > MIN_CACHED_FILES && log_writer_is_short_of_files(shard->writer))) {
        close_oldest(shard);
    }
}

void log_shard_limit_files(struct log_shard *shard, size_t limit)
{
    shard->settings.open_file_limit = limit;
    close_surplus(shard);
}

void log_shard_tick(struct log_shard *shard, int64_t now_ms)
{
    while (shard->open_count > 0 && atomic_load(&shard->writer->shared.lanes_out_of_files) > 0) {
        close_oldest(shard);
    }
    shard->now_ms = now_ms;
    if (shard->unwritten_bytes > shard->settings.tail_budget_bytes) {
        write_pacer_hurry(shard->writer->shared.settings.pacer);
    }
    page_reuse_tick(shard);
    log_space_tick(shard);
    log_shard_collect_jobs(shard);
    partition_log_write_due(shard);
    partition_log_trim(shard);
    log_shard_submit_jobs(shard);
    cleaner_state_resume(shard);
}

size_t log_shard_jobs(const struct log_shard *shard)
{
    return shard->job_count;
}

bool log_shard_is_behind(const struct log_shard *shard)
{
    enum { BEHIND_MIN_BYTES = 4 * 1024 * 1024 };
    size_t budget = shard->settings.tail_budget_bytes;
    assert(shard->unwritten_bytes <= shard->tail_bytes);
    return shard->unwritten_bytes > budget + budget / 2 &&
        shard->unwritten_bytes > BEHIND_MIN_BYTES && log_shard_jobs(shard) > 0;
}

size_t log_shard_excess_bytes(const struct log_shard *shard)
{
    size_t budget = shard->settings.tail_budget_bytes;
    bool has_excess = shard->unwritten_bytes > budget && log_shard_jobs(shard) > 0;
    return has_excess ? shard->unwritten_bytes - budget : 0;
}

void log_shard_read_stats(const struct log_shard *shard, struct log_shard_stats *stats)
{
    *stats = shard->stats;
    stats->tail_bytes = shard->tail_bytes;
    stats->open_files = shard->open_count;
}

enum status log_handle_open(struct log_shard *shard, struct log_handle *handle, const char *path,
    unsigned flags, struct file **file)
{
    if (handle->file == NULL) {
        struct file *opened;
        enum status status = log_prefetch_open(shard->prefetch, path, flags, &opened);
        if (status == STATUS_NO_FILES && shard->open_count > 0) {
            while (shard->open_count > 0) {
                close_oldest(shard);
            }
            status = log_prefetch_open(shard->prefetch, path, flags, &opened);
        }
        if (status != STATUS_OK) {
            return status;
        }
        log_writer_count_file(shard->writer, opened);
        log_handle_put(shard, handle, opened);
    } else if (list_contains(&handle->use)) {
        list_remove(&handle->use);
        list_push_back(&shard->open_handles, &handle->use);
    }
    *file = handle->file;
    return STATUS_OK;
}

void log_handle_put(struct log_shard *shard, struct log_handle *handle, struct file *file)
{
    if (file == NULL || handle->file != NULL) {
        file_unref(file);
        return;
    }
    handle->file = file;
    list_push_back(&shard->open_handles, &handle->use);
    shard->open_count++;
    close_surplus(shard);
    assert(handle->file != NULL);
}

void log_handle_pin(struct log_handle *handle, struct file *file)
{
    assert(handle->file == NULL && file != NULL);
    handle->file = file;
}

void log_handle_close(struct log_shard *shard, struct log_handle *handle)
{
    if (list_contains(&handle->use)) {
        list_remove(&handle->use);
        assert(shard->open_count > 0);
        shard->open_count--;
    }
    file_unref(handle->file);
    handle->file = NULL;
}
