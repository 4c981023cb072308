/* The load is the backlog's mean over a tick, summed over the shards. A short burst or a single
 * producer stays below the threshold, and the shards share a counter only once a tick. */
#include "broker/replica/bypass/run_queue.h"

#include <assert.h>

#include "broker/config/config.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/shard_replicas.h"
#include "io/clock.h"

/* The thresholds below scale with ottla.journal.bypass.bytes, and are those of its default. If
 * it is not set and syncs are slow, all but the 4 KiB scale with the bytes that the disk writes
 * in the time of a small write, up to MAX_LARGE_BYTES. A limit on IOPS shows in that time.
 *
 * - Without load, a batch is queued and a run is placed from 128 KiB on. It waits for its
 *   group's previous runs and a free slot. A directory has 8 slots, and at least 2 for each
 *   shard.
 * - Load is a mean backlog of 256 KiB in the directory. A batch is then queued from 4 KiB on, or
 *   if its group has a queue. It also waits until its run has 128 KiB, has not grown for
 *   QUIET_US, or is MAX_LINGER_US old. A run is placed from 13 kB on, because each costs a sync
 *   and about 11 kB of further writes.
 * - Batches of 16 kB over hundreds of partitions form no long runs. If most bytes of SAMPLES
 *   runs are in runs below 52 kB, the shard acts for PAUSE_US as if there were no load. The next
 *   trial costs latency too, so it ends after RETRY_SAMPLES runs if none was long. */

/* In parts or multiples of `large_bytes`. */
enum { MIN_BATCH_PART = 32, MIN_RUN_PART = 10, LONG_RUN_FIFTHS = 2, LOADED_TIMES = 2 };
enum { MAX_LARGE_BYTES = 4 * 1024 * 1024 };
enum { SAMPLES = 1024, RETRY_SAMPLES = 256, PAUSE_US = 5000000, FULL_PLACES_PERCENT = 90 };
enum { QUIET_US = 2000, MAX_LINGER_US = 10000, MAX_WAIT_US = 1000000, POLL_MS = 1 };

static uint64_t now_us(void)
{
    return clock_monotonic_ns() / 1000;
}

static void wake(struct run_queue *queue)
{
    shard_defer(queue->shard, &queue->shard->replicas->submit);
}

static void timer_expired(struct shard_timer *timer)
{
    wake(container_of(timer, struct run_queue, timer));
}

static bool is_configured(const struct config *config)
{
    return config_origin(config, CONFIG_OTTLA_JOURNAL_BYPASS_BYTES) != CONFIG_ORIGIN_DEFAULT;
}

/* A run would make a response wait for the data disk, which a journal device is there to avoid. */
void run_queue_init(struct run_queue *queue, struct shard *shard, bool has_journal_device)
{
    const struct config *config = shard->broker->config;
    size_t bytes = (size_t)config_int(config, CONFIG_OTTLA_JOURNAL_BYPASS_BYTES);
    bool is_on = bytes > 0 && (!has_journal_device || is_configured(config));
    *queue = (struct run_queue){.shard = shard,
                                .timer.run = timer_expired,
                                .large_bytes = is_on ? bytes : SIZE_MAX,
                                .min_batch_bytes = is_on ? bytes / MIN_BATCH_PART : SIZE_MAX,
                                .loaded_bytes = (uint64_t)bytes * LOADED_TIMES,
                                .window_us = now_us()};
    list_init(&queue->waiting);
    list_init(&queue->unsealed);
    list_init(&queue->holders);
}

static void integrate_backlog(struct run_queue *queue)
{
    uint64_t time_us = now_us();
    assert(time_us >= queue->backlog_us);
    queue->backlog_byte_us += queue->backlog_bytes * (time_us - queue->backlog_us);
    queue->backlog_us = time_us;
}

void run_queue_count(struct run_queue *queue, int64_t bytes)
{
    assert(bytes >= 0 || queue->backlog_bytes >= (uint64_t)-bytes);
    if (bytes != 0) {
        integrate_backlog(queue);
        queue->backlog_bytes += (uint64_t)bytes;
    }
}

/* Producers may have too little in flight for their partitions. A sync for each short run, and the
 * wait for it, then cost more than the second write. A retry ends early if it has no long run. */
void run_queue_sample(struct run_queue *queue, size_t bytes)
{
    if (bytes == 0 || !queue->is_loaded) {
        return;
    }
    queue->sampled_bytes += bytes;
    queue->long_run_bytes += bytes >= queue->large_bytes / 5 * LONG_RUN_FIFTHS ? bytes : 0;
    bool is_hopeless = queue->paused_until_us > 0 && queue->long_run_bytes == 0;
    if (++queue->samples < (is_hopeless ? RETRY_SAMPLES : SAMPLES)) {
        return;
    }
    if (queue->long_run_bytes < queue->sampled_bytes / 2) {
        queue->paused_until_us = now_us() + PAUSE_US;
        queue->is_loaded = false;
    }
    queue->samples = queue->sampled_bytes = queue->long_run_bytes = 0;
}

/* A run saves the second write of its bytes, and costs a sync. A configured size stays as it is. */
static void follow_disk(struct shard_dir *dir)
{
    struct run_queue *queue = &dir->runs;
    const struct config *config = queue->shard->broker->config;
    struct journal_stats stats;
    if (dir->journal == NULL || !queue->shard->broker->threaded || is_configured(config) ||
        dir->data->link != NULL) {
        return;
    }
    journal_read_stats(dir->journal, &stats);
    uint64_t min_bytes = (uint64_t)config_int(config, CONFIG_OTTLA_JOURNAL_BYPASS_BYTES);
    uint64_t bytes = stats.sync_bytes < MAX_LARGE_BYTES ? stats.sync_bytes : MAX_LARGE_BYTES;
    queue->large_bytes = bytes > min_bytes ? bytes : min_bytes;
    queue->loaded_bytes = queue->large_bytes * LOADED_TIMES;
}

/* The load ends at half of the threshold, so that the mode does not flap. */
void run_queue_tick(struct shard_dir *dir)
{
    struct run_queue *queue = &dir->runs;
    follow_disk(dir);
    integrate_backlog(queue);
    uint64_t mean = queue->backlog_byte_us / (queue->backlog_us - queue->window_us + 1);
    uint64_t change = mean - queue->mean_backlog_bytes;
    uint64_t total = atomic_fetch_add(&dir->data->mean_backlog_bytes, change) + change;
    assert(total >= mean);
    queue->mean_backlog_bytes = mean;
    queue->backlog_byte_us = 0;
    queue->window_us = queue->backlog_us;
    queue->is_loaded = total > queue->loaded_bytes / (queue->is_loaded ? 2 : 1) &&
                       queue->window_us >= queue->paused_until_us;
    if (!list_is_empty(&queue->waiting)) {
        wake(queue);
    }
}

bool run_queue_takes(const struct group *group, size_t max_entry_bytes)
{
    const struct run_queue *queue = &group->dir->runs;
    size_t min_bytes = queue->is_loaded ? queue->min_batch_bytes : queue->large_bytes;
    return list_contains(&group->placing.waiting) ||
           (max_entry_bytes >= min_bytes && placing_is_possible(group));
}

void run_queue_add(struct group *group)
{
    struct run_queue *queue = &group->dir->runs;
    struct placing *placing = &group->placing;
    assert(placing->queued != NULL && !group_is_closed(group));
    placing->last_queued_us = now_us();
    if (!list_contains(&placing->waiting)) {
        placing->first_queued_us = placing->last_queued_us;
        list_push_back(&queue->waiting, &placing->waiting);
    }
    wake(queue);
}

uint64_t run_queue_remove(struct group *group, unsigned runs, size_t journal_bytes)
{
    struct run_queue *queue = &group->dir->runs;
    uint64_t cost = (uint64_t)runs * queue->large_bytes + journal_bytes;
    list_remove(&group->placing.waiting);
    if (list_is_empty(&queue->waiting)) {
        shard_timer_stop(&queue->timer);
    }
    queue->cost += cost;
    return cost;
}

void run_queue_complete(struct group *group, uint64_t cost)
{
    struct run_queue *queue = &group->dir->runs;
    assert(queue->cost >= cost);
    queue->cost -= cost;
    wake(queue);
}

void run_queue_seal(struct group *group)
{
    struct run_queue *queue = &group->dir->runs;
    assert(!group_is_closed(group) && group->placing.runs == 0);
    list_push_back(&queue->unsealed, &group->placing.unsealed);
    wake(queue);
}

static void write_seals(struct run_queue *queue)
{
    struct list_link *link;
    while ((link = list_pop_front(&queue->unsealed)) != NULL) {
        group_journal_seal(container_of(link, struct group, placing.unsealed));
    }
}

/* A short run lingers while it grows. It stops growing when its producers wait for responses. */
static bool should_linger(const struct group *group, uint64_t time_us)
{
    const struct run_queue *queue = &group->dir->runs;
    const struct placing *placing = &group->placing;
    assert(placing->queued != NULL && group->partition_count > 0);
    return queue->is_loaded &&
           placing->queued_bytes / (size_t)group->partition_count < queue->large_bytes &&
           time_us - placing->last_queued_us < QUIET_US &&
           time_us - placing->first_queued_us < MAX_LINGER_US;
}

/* Near the limit of places, waiting for the checkpoints is cheaper than writing twice. */
bool run_queue_awaits_checkpoints(const struct shard_dir *dir)
{
    return dir->runs.checkpoints > 0 && log_place_used_percent(dir->logs) >= FULL_PLACES_PERCENT;
}

static uint64_t max_cost_of(const struct shard_dir *dir)
{
    const struct run_queue *queue = &dir->runs;
    if (run_queue_awaits_checkpoints(dir)) {
        return 0;
    }
    return (uint64_t)queue->large_bytes * log_writer_pool_threads(dir->writer) /
           (unsigned)queue->shard->broker->shard_count;
}

/* MAX_WAIT_US keeps runs that wait for disk space from blocking other partition groups. */
static void dispatch_waiting(struct shard_dir *dir)
{
    struct run_queue *queue = &dir->runs;
    uint64_t max_cost = max_cost_of(dir);
    uint64_t time_us = now_us();
    bool lingers = false;
    struct list_link *link = list_first(&queue->waiting);
    while (link != NULL) {
        struct group *group = container_of(link, struct group, placing.waiting);
        link = list_next(&queue->waiting, link);
        if (group->placing.is_writing) {
            continue;
        }
        if (queue->cost >= max_cost && time_us - group->placing.first_queued_us < MAX_WAIT_US) {
            break;
        }
        if (should_linger(group, time_us)) {
            lingers = true;
            continue;
        }
        write_seals(queue);
        group_journal_dispatch(group, queue->large_bytes / (queue->is_loaded ? MIN_RUN_PART : 1));
    }
    if (lingers && !queue->timer.set) {
        shard_timer_set(queue->shard, &queue->timer, POLL_MS);
    }
}

/* A seal shares the journal write of other records, unless none is to be expected. */
void run_queue_dispatch(struct shard_dir *dir)
{
    struct run_queue *queue = &dir->runs;
    if (dir->journal == NULL) {
        return;
    }
    if (!list_is_empty(&queue->waiting)) {
        dispatch_waiting(dir);
        placing_make_room(dir);
    }
    if (queue->cost == 0 || !list_is_empty(&dir->writes)) {
        write_seals(queue);
    }
}
