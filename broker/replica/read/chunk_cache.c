/* An entry is in flight, reserved or evictable. Objects never change, so none is invalidated. */
#include "broker/replica/read/chunk_cache.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/store/remote_node.h"
#include "io/clock.h"
#include "storage/remote/remote_segment.h"

enum { RESERVED_MS = 3000, UNUSED_MS = 30000, RETRY_MS = 250, MAX_DOWNLOADS = 64 };
enum { ENTRY_BYTES = 256, MIN_CAPACITY_BYTES = 4 * CHUNK_BYTES };

struct cache_key {
    uint64_t segment_id;
    int64_t end_offset; /* of the chunk; 0 for the index */
};

struct cache_entry {
    UT_hash_handle hh;
    struct cache_key key;
    struct list_link link; /* in no list while it is in flight */
    struct block *block;   /* null until a download succeeds */
    size_t charged_bytes;
    uint64_t used_ms;
    uint64_t retry_ms; /* 0: no download has failed */
    bool is_evictable;
};

struct download_part {
    struct cache_entry *entry;
    struct chunk chunk; /* zeroed for the index */
    struct block *block;
};

struct download {
    struct remote_job job;
    struct chunk_cache *cache;
    struct object_name folder;
    struct remote_segment segment;
    struct download_part parts[CHUNK_CACHE_SPAN]; /* adjacent */
    unsigned part_count;
};

void chunk_cache_init(struct chunk_cache *cache, struct shard *shard)
{
    size_t bytes = shard->broker->remote->cache_bytes / (size_t)shard->broker->shard_count;
    *cache = (struct chunk_cache){
        shard, .capacity_bytes = bytes > MIN_CAPACITY_BYTES ? bytes : MIN_CAPACITY_BYTES};
    list_init(&cache->reserved);
    list_init(&cache->evictable);
    list_init(&cache->watches);
}

static struct cache_entry *oldest_of(const struct list *list)
{
    return list_is_empty(list) ? NULL : container_of(list_first(list), struct cache_entry, link);
}

/* To the end of a list, or into none. */
static void move_to(struct chunk_cache *cache, struct cache_entry *entry, struct list *list)
{
    list_unlink(&entry->link);
    cache->evictable_bytes -= entry->is_evictable ? entry->charged_bytes : 0;
    entry->is_evictable = list == &cache->evictable;
    cache->evictable_bytes += entry->is_evictable ? entry->charged_bytes : 0;
    entry->used_ms = clock_monotonic_ms();
    assert(cache->evictable_bytes <= cache->used_bytes);
    if (list != NULL) {
        list_push_back(list, &entry->link);
    }
}

static void charge(struct chunk_cache *cache, struct cache_entry *entry, size_t bytes)
{
    assert(!entry->is_evictable && cache->used_bytes >= entry->charged_bytes);
    cache->shard->broker->remote->cached_bytes += (int64_t)bytes - (int64_t)entry->charged_bytes;
    cache->used_bytes = cache->used_bytes - entry->charged_bytes + bytes;
    entry->charged_bytes = bytes;
}

static void drop(struct chunk_cache *cache, struct cache_entry *entry)
{
    assert(cache->entries != NULL && (entry == cache->entries) == (entry->hh.prev == NULL));
    HASH_DEL(cache->entries, entry);
    move_to(cache, entry, NULL);
    charge(cache, entry, 0);
    block_unref(entry->block);
    assert(cache->reserved.head.next != &entry->link && cache->evictable.head.next != &entry->link);
    free(entry);
}

static void wake_all(struct chunk_cache *cache)
{
    struct list woken;
    list_init(&woken);
    list_append_all(&woken, &cache->watches);
    while (!list_is_empty(&woken)) {
        struct watch *watch = container_of(list_pop_front(&woken), struct watch, link);
        watch->wake(watch);
    }
}

/* The chunks before a corrupt one are kept. */
static enum status download_chunks(struct download *download, struct buffer *bytes)
{
    struct remote_job *job = &download->job;
    const struct chunk *last = &download->parts[download->part_count - 1].chunk;
    const struct object_name name =
        remote_segment_name(download->folder.text, &download->segment, "log");
    uint32_t start = download->parts[0].chunk.position;
    const struct object_range range = {start, last->position + last->length - start};
    buffer_extend(bytes, range.length); /* allocates once */
    bytes->length = 0;
    enum status status = object_get(job->node->store, name.text, range, bytes, &job->error);
    for (unsigned i = 0; i < download->part_count && status == STATUS_OK; i++) {
        struct download_part *part = &download->parts[i];
        struct view batches =
            view_slice(buffer_view(bytes), part->chunk.position - start, part->chunk.length);
        status = chunk_check(&part->chunk, batches, name.text, &job->error);
        part->block = status == STATUS_OK ? block_copy(batches) : NULL;
    }
    return status;
}

static enum status run_download(struct remote_job *job)
{
    struct download *download = container_of(job, struct download, job);
    struct buffer bytes = {0};
    enum status status;
    if (download->parts[0].chunk.length == 0) {
        status = remote_segment_read_index(job->node->store, download->folder.text,
                                           &download->segment, &bytes, &job->error);
        download->parts[0].block = status == STATUS_OK ? block_copy(buffer_view(&bytes)) : NULL;
    } else {
        status = download_chunks(download, &bytes);
    }
    job->node->bytes[REMOTE_READ] += status == STATUS_OK ? bytes.length : 0;
    buffer_free(&bytes);
    return status;
}

/* After a failure, each chunk of a span gets a try of its own before a reader sees an error. */
static void downloaded(struct remote_job *job, enum status status)
{
    struct download *download = container_of(job, struct download, job);
    struct chunk_cache *cache = download->cache;
    bool has_failed = status != STATUS_OK && download->part_count == 1;
    for (unsigned i = 0; i < download->part_count; i++) {
        struct cache_entry *entry = download->parts[i].entry;
        assert(cache->downloads > 0 && entry->block == NULL);
        entry->block = download->parts[i].block;
        entry->retry_ms = has_failed ? clock_monotonic_ms() + RETRY_MS : 0;
        charge(cache, entry, ENTRY_BYTES + (entry->block != NULL ? entry->block->capacity : 0));
        move_to(cache, entry, &cache->reserved);
    }
    free(download);
    cache->downloads--;
    cache->generation++;
    wake_all(cache);
}

static size_t bytes_of(struct chunk_request request)
{
    return ENTRY_BYTES + (request.chunk != NULL ? (size_t)request.chunk->length : 0);
}

/* A batch of any size is admitted while half of the cache is free. */
static bool admits(const struct chunk_cache *cache, struct chunk_request request)
{
    const struct remote_node *node = cache->shard->broker->remote;
    size_t reserved = cache->used_bytes - cache->evictable_bytes;
    size_t half = cache->capacity_bytes / 2;
    bool has_room =
        request.is_prefetch
            ? reserved + bytes_of(request) <= half && cache->downloads < MAX_DOWNLOADS / 2
            : reserved + bytes_of(request) <= cache->capacity_bytes || reserved <= half;
    return has_room && cache->downloads < MAX_DOWNLOADS && node->has_folder &&
           !cache->shard->broker->closing && remote_rate_admits(&node->rates[REMOTE_READ]);
}

/* Without this wait, each chunk that a reader releases would start a download of one chunk. */
static bool has_room_for_span(const struct chunk_cache *cache, struct chunk_request request)
{
    size_t reserved = cache->used_bytes - cache->evictable_bytes;
    return !request.is_prefetch || reserved <= cache->capacity_bytes / 4 ||
           reserved + CHUNK_CACHE_SPAN * bytes_of(request) <= cache->capacity_bytes / 2;
}

static struct cache_key key_of(struct chunk_request request)
{
    return (struct cache_key){request.segment->id,
                              request.chunk != NULL ? request.chunk->end_offset : 0};
}

/* Segment ids are random. */
static unsigned hash_of(struct cache_key key)
{
    return (unsigned)(key.segment_id + (uint64_t)key.end_offset);
}

static struct cache_entry *find(const struct chunk_cache *cache, struct cache_key key)
{
    struct cache_entry *entry = NULL;
    HASH_FIND_BYHASHVALUE(hh, cache->entries, &key, sizeof key, hash_of(key), entry);
    return entry;
}

static void add_part(struct download *download, struct cache_entry *entry,
                     struct chunk_request request)
{
    struct chunk_cache *cache = download->cache;
    const struct chunk chunk = request.chunk != NULL ? *request.chunk : (struct chunk){0};
    if (entry == NULL) {
        entry = memory_new_zero(1, sizeof *entry);
        entry->key = key_of(request);
        HASH_ADD_BYHASHVALUE(hh, cache->entries, key, sizeof entry->key, hash_of(entry->key),
                             entry);
    }
    download->parts[download->part_count++] = (struct download_part){entry, chunk};
    move_to(cache, entry, NULL);
    charge(cache, entry, bytes_of(request));
    remote_rate_charge(&cache->shard->broker->remote->rates[REMOTE_READ], chunk.length);
}

/* `entry` is that of a failed download, or null. */
static void start_download(struct chunk_cache *cache, struct cache_entry *entry,
                           struct chunk_request request)
{
    struct download *download = memory_new(sizeof *download);
    *download = (struct download){{REMOTE_READ, run_download, downloaded},
                                  cache,
                                  remote_folder_of(request.partition),
                                  *request.segment};
    assert(request.following < CHUNK_CACHE_SPAN);
    add_part(download, entry, request);
    for (unsigned i = 0; i < request.following && entry == NULL; i++) {
        request.chunk++;
        if (find(cache, key_of(request)) != NULL || !admits(cache, request)) {
            break;
        }
        add_part(download, NULL, request);
    }
    while (cache->used_bytes > cache->capacity_bytes && !list_is_empty(&cache->evictable)) {
        drop(cache, oldest_of(&cache->evictable));
    }
    cache->downloads++;
    remote_job_submit(cache->shard, &download->job);
}

enum status chunk_cache_get(struct chunk_cache *cache, struct chunk_request request,
                            struct slice *bytes)
{
    struct cache_entry *entry = find(cache, key_of(request));
    if (entry != NULL && entry->block != NULL) {
        move_to(cache, entry, &cache->reserved);
        *bytes = slice_of(entry->block, 0, entry->block->capacity);
        return STATUS_OK;
    }
    enum status status = entry != NULL && entry->retry_ms > 0 ? STATUS_IO : STATUS_BUSY;
    bool is_due =
        entry == NULL || (list_contains(&entry->link) && clock_monotonic_ms() >= entry->retry_ms);
    if (is_due && admits(cache, request) && has_room_for_span(cache, request)) {
        start_download(cache, entry, request);
    }
    return status;
}

void chunk_cache_release(struct chunk_cache *cache, struct chunk_request request)
{
    struct cache_entry *entry = find(cache, key_of(request));
    assert(entry != NULL && entry->block != NULL);
    move_to(cache, entry, &cache->evictable);
}

void chunk_cache_tick(struct chunk_cache *cache, uint64_t now_ms)
{
    struct cache_entry *entry;
    while ((entry = oldest_of(&cache->reserved)) != NULL &&
           entry->used_ms + RESERVED_MS <= now_ms) {
        if (entry->block == NULL) {
            drop(cache, entry);
        } else {
            move_to(cache, entry, &cache->evictable);
        }
    }
    while ((entry = oldest_of(&cache->evictable)) != NULL && entry->used_ms + UNUSED_MS <= now_ms) {
        drop(cache, entry);
    }
    wake_all(cache);
}
