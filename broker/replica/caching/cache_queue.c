/* A sync starts at half of flush.ms, or when a quarter of the memory is in use. Producers wait when
 * the syncs fall behind, so that the unsynced tail stays short. */
#include "broker/replica/caching/cache_queue.h"

#include "base/bytes.h"
#include "base/list_each.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/replica/caching/cache_state.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/startup.h"
#include "io/clock.h"
#include "io/file.h"
#include "storage/cache/cache_file.h"

enum {
    FILE_BYTES = 256 * 1024,
    MAX_FILE_BYTES = 4 * FILE_BYTES,
    KEPT_BUFFER_BYTES = 256 * 1024,
    COPIED_BYTES = 4096, /* a smaller payload does not keep a much larger request in memory */
    STUCK_MS = 1000,
    MAX_TIMER_MS = 60 * 1000,
};

static struct shard_dir *dir_of(struct cache_queue *queue)
{
    return container_of(queue, struct shard_dir, cache);
}

static size_t charge_of(const struct cache_queue *queue, const struct cached_entry *entry)
{
    return cached_entry_bytes(entry) * (entry->is_placed ? 1 : queue->unplaced_weight);
}

static void set_listed(struct list *list, struct list_link *link, bool is_listed)
{
    if (is_listed && !list_contains(link)) {
        list_push_back(list, link);
    } else if (!is_listed && list_contains(link)) {
        list_remove(link);
    }
}

/* Entries that are stuck go to the journal, which either takes them or shows the stalled disk. */
static uint64_t drain_ms(const struct write_cache *cache)
{
    uint64_t late_ms =
        cached_entry_at(cache, cache->submitted)->appended_ms + cache_flush_ms(cache);
    uint64_t unwritten_ms =
        cache->written < cache->end ? cached_entry_at(cache, cache->written)->appended_ms : late_ms;
    return min_u64(late_ms, unwritten_ms) + STUCK_MS;
}

/* When the entries are older than this part of flush.ms. */
static uint64_t sync_ms(const struct write_cache *cache, unsigned part)
{
    if (cache->syncs > 0 || cache->submitted == cache->written) {
        return UINT64_MAX;
    }
    uint64_t wait_ms = cache->submitted < cache->wanted_end ? 0 : cache_flush_ms(cache) / part;
    return cached_entry_at(cache, cache->submitted)->appended_ms + wait_ms;
}

void cache_queue_schedule(struct write_cache *cache)
{
    struct cache_queue *queue = &cache->group->dir->cache;
    set_listed(&queue->waiting, &cache->waiting, cache->dispatched < cache->end);
    set_listed(&queue->unsynced, &cache->unsynced, cache->submitted < cache->end);
    if (list_is_empty(&queue->unsynced)) {
        shard_timer_stop(&queue->timer);
        return;
    }
    shard_defer(queue->shard, &queue->shard->replicas->submit);
    uint64_t due_ms =
        cache->submitted < cache->end ? min_u64(drain_ms(cache), sync_ms(cache, 2)) : UINT64_MAX;
    if (due_ms < (queue->timer.set ? queue->timer_ms : UINT64_MAX)) {
        uint64_t now_ms = clock_monotonic_ms();
        queue->timer_ms = due_ms;
        shard_timer_stop(&queue->timer);
        shard_timer_set(queue->shard, &queue->timer,
                        due_ms > now_ms ? min_u64(due_ms - now_ms, MAX_TIMER_MS) : 0);
    }
}

void cache_queue_add(struct write_cache *cache)
{
    if (!list_contains(&cache->waiting)) {
        cache_queue_schedule(cache);
    }
}

/* Syncs that are nearly due start too, so that they can share one of the disk's. */
static void start_syncs(struct cache_queue *queue, bool syncs_all)
{
    uint64_t now_ms = clock_monotonic_ms();
    LIST_EACH(struct write_cache, cache, &queue->unsynced, unsynced) {
        if (now_ms >= drain_ms(cache)) {
            write_cache_drain(cache->group);
        } else if (syncs_all || now_ms >= sync_ms(cache, 4)) {
            write_cache_sync(cache->group);
        }
        if (!syncs_all) {
            cache_queue_schedule(cache);
        }
    }
}

static void timer_expired(struct shard_timer *timer)
{
    start_syncs(container_of(timer, struct cache_queue, timer), false);
}

struct removal {
    struct log_job job;
    struct file *file;
};

static enum status remove_file(struct log_job *job)
{
    return file_remove(file_path(container_of(job, struct removal, job)->file));
}

static void file_removed(struct log_job *job, enum status status)
{
    struct removal *removal = container_of(job, struct removal, job);
    (void)status; /* the next start tries again */
    file_unref(removal->file);
    memory_free(removal);
}

/* Later records need not overwrite a batch that its log has dropped. */
static void remove_old_files(struct cache_queue *queue)
{
    struct shard_dir *dir = dir_of(queue);
    for (int i = 0; i < 2; i++) {
        bool is_current = i == queue->current;
        if (queue->ages[i] != CACHE_FILE_OLD || queue->entry_counts[i] > 0 ||
            (is_current && !list_is_empty(&queue->writing))) {
            continue;
        }
        if (queue->files[i] != NULL) {
            struct removal *removal = memory_new(sizeof *removal);
            *removal =
                (struct removal){{.run = remove_file, .done = file_removed}, queue->files[i]};
            log_writer_submit(dir->writer, dir->logs, &removal->job);
        }
        queue->files[i] = NULL;
        queue->ages[i] = CACHE_FILE_UNUSED;
        queue->position = is_current ? 0 : queue->position;
    }
}

static void set_erase_timer(struct cache_queue *queue)
{
    if (!queue->erase_timer.set && (queue->ages[0] | queue->ages[1]) != CACHE_FILE_UNUSED) {
        shard_timer_set(queue->shard, &queue->erase_timer, dir_of(queue)->data->erase_interval_ms);
    }
}

static void erase_timer_expired(struct shard_timer *timer)
{
    struct cache_queue *queue = container_of(timer, struct cache_queue, erase_timer);
    for (int i = 0; i < 2; i++) {
        queue->ages[i] = queue->ages[i] == CACHE_FILE_NEW ? CACHE_FILE_OLD : queue->ages[i];
    }
    if (dir_of(queue)->journal != NULL) {
        remove_old_files(queue);
        set_erase_timer(queue);
    }
}

/* On a placer thread. Without a cache file the entries only lose their early acknowledgement. */
static enum status write_files(struct log_job *job)
{
    struct cache_queue *queue = container_of(job, struct cache_queue, job);
    struct file **file = &queue->files[queue->current];
    const struct iovec part = {queue->records.data, queue->records.length};
    enum status status = STATUS_OK;
    for (struct list_link *link = list_first(&queue->runs); link != NULL && status == STATUS_OK;
         link = list_next(&queue->runs, link)) {
        struct log_job *run = container_of(link, struct log_job, link);
        status = run->run(run);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (*file == NULL) {
        status = cache_file_create(dir_of(queue)->data->journal_path, file);
    }
    queue->file_status =
        status == STATUS_OK ? file_write(*file, queue->position, &part, 1) : status;
    return STATUS_OK;
}

static bool is_still_needed(struct log_job *job)
{
    const struct list *runs = &container_of(job, struct cache_queue, job)->runs;
    LIST_EACH(struct log_job, run, runs, link) {
        if (run->waits_for_space(run)) {
            return true;
        }
    }
    return false;
}

static void acknowledge(struct write_cache *cache)
{
    struct group *group = cache->group;
    const struct raft_event event = cache_persisted_event(cache, cache->writing_end);
    for (; cache->written < cache->writing_end; cache->written++) {
        struct cached_entry *entry = cached_entry_at(cache, cache->written);
        cache_end_backlog(cache, entry);
        size_t bytes = charge_of(&group->dir->cache, entry);
        cache->idle_bytes += bytes;
        group->dir->cache.idle_bytes += bytes;
    }
    if (raft_commit_index(group->raft) > group->applied_index) {
        group_resume(group);
    }
    group_step(group, &event);
}

static void files_written(struct log_job *job, enum status status)
{
    struct cache_queue *queue = container_of(job, struct cache_queue, job);
    LIST_DRAIN(struct log_job, run, &queue->runs, link) {
        run->done(run, status);
    }
    struct data_dir *data = dir_of(queue)->data;
    bool is_of_journal_device = status == STATUS_OK && data->link != NULL;
    status = status == STATUS_OK ? queue->file_status : status;
    bool is_lasting = status == STATUS_IO || status == STATUS_READ_ONLY;
    if (is_lasting && is_of_journal_device) {
        journal_device_fail(data, status);
    } else if (is_lasting) {
        log_writer_fail(data->writer, status);
    }
    queue->position += status == STATUS_OK ? queue->records.length : 0;
    queue->records.length = 0;
    if (queue->records.capacity > KEPT_BUFFER_BYTES) {
        buffer_free(&queue->records);
    }
    LIST_DRAIN(struct write_cache, cache, &queue->writing, writing) {
        if (status != STATUS_OK) {
            write_cache_drain(cache->group);
        } else if (cache->written < cache->writing_end) {
            acknowledge(cache);
        }
        cache_queue_schedule(cache);
        group_io_done(cache->group);
    }
}

void cache_queue_init(struct cache_queue *queue, struct shard *shard, size_t max_bytes)
{
    const struct broker *broker = shard->broker;
    uint64_t file_bytes =
        min_u64((uint64_t)config_long(broker->config, CONFIG_JOURNAL_FILE_BYTES),
                (uint64_t)config_long(broker->config, CONFIG_JOURNAL_SIZE_BYTES) / 4);
    *queue = (struct cache_queue){
        .shard = shard,
        .timer.run = timer_expired,
        .erase_timer.run = erase_timer_expired,
        .max_bytes = max_bytes,
        .unplaced_weight = 1 + max_bytes * (size_t)broker->shard_count * 2 / file_bytes,
        .job = {.run = write_files, .done = files_written, .waits_for_space = is_still_needed}};
    list_init(&queue->unsynced);
    list_init(&queue->waiting);
    list_init(&queue->writing);
    list_init(&queue->runs);
}

void cache_queue_free(struct cache_queue *queue)
{
    assert(list_is_empty(&queue->writing) && list_is_empty(&queue->unsynced));
    shard_timer_stop(&queue->erase_timer);
    file_unref(queue->files[0]);
    file_unref(queue->files[1]);
    buffer_free(&queue->records);
}

void cache_queue_release(struct cache_queue *queue, const struct cached_entry *entry)
{
    if (entry->file >= 0) {
        assert(queue->entry_counts[entry->file] > 0);
        queue->entry_counts[entry->file]--;
        queue->bytes -= charge_of(queue, entry);
    }
}

static void add_record(struct cache_queue *queue, struct cached_entry *entry, uint64_t token)
{
    struct journal_record record = entry->record;
    struct slice *payload = &entry->record.payload;
    if (entry->is_placed) {
        record.tag = RUN_TAG_UNSEALED;
        record.payload = (struct slice){.data = entry->reference, .length = RUN_REFERENCE_BYTES};
    }
    cache_file_encode(&queue->records, token, &record);
    entry->file = queue->current;
    queue->entry_counts[queue->current]++;
    queue->bytes += charge_of(queue, entry);
    if (payload->length < COPIED_BYTES && payload->block->capacity > 4 * payload->length) {
        struct block *copy = block_copy(slice_view(*payload));
        block_unref(payload->block);
        *payload = slice_of(copy, 0, payload->length);
    }
}

static void add_group(struct cache_queue *queue, struct write_cache *cache)
{
    struct group *group = cache->group;
    bool places = placing_is_possible(group) && group->dir->runs.large_bytes != SIZE_MAX;
    uint32_t unplaced_prefix = UINT32_MAX; /* of the partition whose run has ended */
    for (; cache->dispatched < cache->end; cache->dispatched++) {
        struct cached_entry *entry = cached_entry_at(cache, cache->dispatched);
        uint32_t prefix = load_be32(entry->record.payload.data);
        entry->is_placed = places && prefix != unplaced_prefix &&
                           placing_add_cached(group, &entry->record, entry->reference);
        unplaced_prefix = entry->is_placed ? unplaced_prefix : prefix;
        add_record(queue, entry, cache->token);
    }
    placing_start(group, &queue->runs);
    cache->writing_end = cache->end;
    list_remove(&cache->waiting);
    list_push_back(&queue->writing, &cache->writing);
    group_io_begin(group);
}

/* An entry may be acknowledged only after all earlier records of its group. */
static bool may_write(const struct write_cache *cache, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - cached_entry_at(cache, cache->first)->appended_ms;
    bool is_late = cache->first < cache->written && age_ms > cache_flush_ms(cache) / 8 * 7;
    return cache->group->journal.awaited_writes == 0 && !is_late;
}

static void start_write(struct shard_dir *dir)
{
    struct cache_queue *queue = &dir->cache;
    uint64_t now_ms = clock_monotonic_ms();
    remove_old_files(queue);
    if ((queue->position >= FILE_BYTES || queue->ages[queue->current] == CACHE_FILE_OLD) &&
        queue->entry_counts[1 - queue->current] == 0) {
        queue->current = (int8_t)(1 - queue->current);
        queue->position = 0;
    }
    struct list_link *link = list_first(&queue->waiting);
    while (link != NULL && queue->bytes < queue->max_bytes) {
        struct write_cache *cache = container_of(link, struct write_cache, waiting);
        link = list_next(&queue->waiting, link);
        if (may_write(cache, now_ms)) {
            add_group(queue, cache);
        }
    }
    if (!list_is_empty(&queue->writing)) {
        if (queue->ages[queue->current] == CACHE_FILE_UNUSED) {
            queue->ages[queue->current] = CACHE_FILE_NEW;
            set_erase_timer(queue);
        }
        log_writer_submit_placed(dir->writer, dir->logs, &queue->job);
    }
}

/* A round of syncs also frees the other cache file. */
static bool needs_syncs(const struct cache_queue *queue)
{
    bool needs_file =
        queue->position >= MAX_FILE_BYTES && queue->entry_counts[1 - queue->current] > 0;
    return queue->syncs == 0 &&
           queue->idle_bytes >= (needs_file ? FILE_BYTES : queue->max_bytes / 4);
}

void cache_queue_dispatch(struct shard_dir *dir)
{
    struct cache_queue *queue = &dir->cache;
    if (list_is_empty(&queue->unsynced) || dir->journal == NULL) {
        return;
    }
    if (list_is_empty(&queue->writing) && !list_is_empty(&queue->waiting) &&
        !run_queue_awaits_checkpoints(dir)) {
        start_write(dir);
        placing_make_room(dir);
    }
    if (needs_syncs(queue)) {
        start_syncs(queue, true);
    }
}
