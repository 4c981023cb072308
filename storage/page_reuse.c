/* Each log has a list of its consumers, and a mark up to which their pages are dealt with. The mark
 * follows the slowest consumer. Only synced bytes are evicted, by a job of the log writer. */
#include "storage/page_reuse.h"

#include "base/memory.h"
#include "base/min_max.h"
#include "io/file.h"
#include "storage/log_content.h"

enum {
    CONSUMERS_MAX = 64,
    STEP_BYTES = 2 * 1024 * 1024, /* the kernel evicts only whole folios, which may be as large */
    LOAD_WINDOW_MS = 250,
    LOADED_BYTES_PER_MS = 8 * 1024,
};

struct log_consumers {
    struct log_position mark;
    size_t count;
    struct log_consumer {
        uintptr_t id;
        int64_t read_ms;
        struct log_position position;
    } items[];
};

struct eviction {
    struct log_job job;
    struct file *file;
    uint64_t position;
    uint64_t length;
};

static const struct log_position NOWHERE = {.segment = -1}; /* below all others */

static bool is_before(struct log_position a, struct log_position b)
{
    return a.segment != b.segment ? a.segment < b.segment : a.position < b.position;
}

static enum status run_eviction(struct log_job *job)
{
    struct eviction *eviction = container_of(job, struct eviction, job);
    file_evict_range(eviction->file, eviction->position, eviction->length);
    return STATUS_OK;
}

static void free_eviction(struct log_job *job, [[maybe_unused]] enum status status)
{
    struct eviction *eviction = container_of(job, struct eviction, job);
    file_unref(eviction->file);
    memory_free(eviction);
}

/* A segment whose file is not open was not used lately, and is left to the kernel. */
static void evict(struct log_shard *shard, const struct log_segment *segment, uint64_t from,
                  uint64_t to)
{
    if (!shard->load.is_high || segment->log.file == NULL ||
        log_writer_is_short_of_files(shard->writer)) {
        return;
    }
    struct eviction *eviction = memory_new(sizeof *eviction);
    *eviction = (struct eviction){.job = {.run = run_eviction, .done = free_eviction},
                                  .file = file_ref(segment->log.file),
                                  .position = from,
                                  .length = to - from};
    log_writer_submit(shard->writer, shard, &eviction->job);
}

static void advance_mark(struct partition_log *log, struct log_position slowest)
{
    struct log_content *content = log->content;
    struct log_position *mark = &content->consumers->mark;
    for (size_t at = log_segment_at(content, mark->segment); is_before(*mark, slowest); at++) {
        const struct log_segment *segment = content->segments[at];
        if (segment->base_offset > slowest.segment) {
            return; /* the slowest consumer's segment was deleted */
        }
        uint64_t from = segment->base_offset == mark->segment ? mark->position : 0;
        uint64_t to = segment->synced_bytes + segment->placed_unsynced;
        bool is_passed = segment->base_offset < slowest.segment;
        bool is_whole = is_passed && segment->finished && at + 1 < content->segment_count;
        to = is_passed ? to : min_u64(to, slowest.position);
        to -= is_whole ? 0 : to % STEP_BYTES;
        if (to > from) {
            evict(log->shard, segment, from, to);
            *mark = (struct log_position){segment->base_offset, to};
        }
        if (!is_whole) {
            return;
        }
        *mark = (struct log_position){content->segments[at + 1]->base_offset, 0};
    }
}

static void forget_idle(struct log_consumers *consumers, int64_t since_ms)
{
    for (size_t i = consumers->count; i-- > 0;) {
        if (consumers->items[i].read_ms < since_ms) {
            consumers->items[i] = consumers->items[--consumers->count];
        }
    }
}

/* Consumers beyond the limit share one entry, which keeps all pages. */
static struct log_consumer *find_or_add(struct log_content *content, uintptr_t id)
{
    size_t count = content->consumers->count;
    for (size_t i = 0; i < count; i++) {
        if (content->consumers->items[i].id == id) {
            return &content->consumers->items[i];
        }
    }
    if (count >= CONSUMERS_MAX && id != LOG_CONSUMER_ANYWHERE) {
        return find_or_add(content, LOG_CONSUMER_ANYWHERE);
    }
    size_t bytes = sizeof(struct log_consumers) + (count + 1) * sizeof(struct log_consumer);
    struct log_consumers *consumers = memory_resize(content->consumers, 1, bytes);
    content->consumers = consumers;
    consumers->items[consumers->count++] = (struct log_consumer){.id = id, .position = NOWHERE};
    return &consumers->items[count];
}

void page_reuse_note_read(struct partition_log *log, uintptr_t id, const struct log_read *read)
{
    struct log_content *content = log->content;
    int64_t now_ms = log->shard->now_ms;
    if (content == NULL || content->segment_count == 0 || log->settings->compact) {
        return; /* the cleaner reads a compacted log again */
    }
    if (content->consumers == NULL) {
        content->consumers = memory_new_zero(1, sizeof *content->consumers);
    }
    forget_idle(content->consumers, now_ms - log->shard->settings.read_lately_ms);
    if (content->consumers->count == 0) {
        content->consumers->mark = NOWHERE;
    }
    struct log_consumer *consumer = find_or_add(content, id);
    struct log_consumers *consumers = content->consumers;
    consumer->read_ms = now_ms;
    if (read->base_offset >= 0 && consumer->id != LOG_CONSUMER_ANYWHERE) {
        consumer->position = read->start;
    }
    struct log_position slowest = consumer->position;
    for (size_t i = 0; i < consumers->count; i++) {
        struct log_position other = consumers->items[i].position;
        slowest = is_before(other, slowest) ? other : slowest;
    }
    if (consumers->mark.segment < 0) {
        consumers->mark = slowest; /* no consumer has read the records before it */
    }
    advance_mark(log, slowest);
}

void page_reuse_tick(struct log_shard *shard)
{
    struct write_load *load = &shard->load;
    int64_t passed_ms = shard->now_ms - load->since_ms;
    if (passed_ms >= LOAD_WINDOW_MS || passed_ms < 0) {
        uint64_t bytes = shard->stats.written_bytes - load->written_bytes;
        bool is_high = passed_ms > 0 && bytes / (uint64_t)passed_ms >= LOADED_BYTES_PER_MS;
        *load = (struct write_load){shard->now_ms, shard->stats.written_bytes, is_high};
    }
}
