/* The bookkeeping of places: planned, then appended, then released. place_job.c writes them. */
#include "storage/bypass/log_place.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "storage/flush/log_write_job.h"
#include "storage/log_content.h"
#include "storage/space/disk_space.h"
#include "storage/bypass/log_places.h"

static struct log_place *place_of(struct list_link *link)
{
    return link != NULL ? container_of(link, struct log_place, link) : NULL;
}

static struct log_places *places_if_any(const struct partition_log *log)
{
    return log->content != NULL ? log->content->places : NULL;
}

struct log_places *log_places_of(struct partition_log *log)
{
    assert(log->content != NULL);
    if (log->content->places == NULL) {
        struct log_places *places = memory_new_zero(1, sizeof *places);
        list_init(&places->planned);
        list_init(&places->appended);
        places->untrimmed = -1;
        log->content->places = places;
    }
    return log->content->places;
}

static void place_free(struct log_shard *shard, struct log_place *place)
{
    assert(shard->placed_bytes >= place->length);
    shard->placed_bytes -= place->length;
    assert(!list_contains(&place->link));
    memory_free(place);
}

static void free_all(struct log_shard *shard, struct list *list)
{
    struct list_link *link = list_first(list);
    while (link != NULL) {
        struct log_place *place = place_of(link);
        link = list_next(list, link);
        list_remove(&place->link);
        place_free(shard, place);
    }
}

void log_places_free(struct partition_log *log)
{
    struct log_places *places = log->content->places;
    if (places == NULL) {
        return;
    }
    if (places->job != NULL) {
        place_job_orphan(places->job);
    }
    free_all(log->shard, &places->planned);
    free_all(log->shard, &places->appended);
    free(places);
    log->content->places = NULL;
}

bool log_place_plan(const struct partition_log *log, struct log_plan *plan)
{
    const struct log_places *places = places_if_any(log);
    const struct log_place *last = places != NULL ? place_of(list_last(&places->planned)) : NULL;
    const struct log_segment *active = log->content != NULL ? log_active(log->content) : NULL;
    if (last != NULL) {
        assert(last->location.segment == active->base_offset);
        *plan = (struct log_plan){last->index,
                                  last->next_offset,
                                  {active->base_offset, last->location.position + last->length}};
    } else if (active != NULL) {
        *plan = (struct log_plan){0, log->next_offset, {active->base_offset, active->size_bytes}};
    }
    return active != NULL;
}

struct batch_header log_places_header(const struct log_place_request *request)
{
    struct batch_header header;
    enum status status = batch_read_header(slice_view(request->batch), &header);
    assert(status == STATUS_OK && batch_size_bytes(&header) == request->batch.length);
    return header;
}

struct log_place *log_places_add(struct partition_log *log, const struct log_place_request *request,
                                 const struct batch_header *header)
{
    struct log_places *places = log_places_of(log);
    struct log_place *place = memory_new(sizeof *place);
    *place = (struct log_place){.index = request->index,
                                .location = request->location,
                                .length = request->batch.length,
                                .base_offset = header->base_offset,
                                .next_offset = batch_last_offset(header) + 1,
                                .crc = header->crc};
    log->shard->placed_bytes += place->length;
    list_push_back(place->base_offset >= log->next_offset ? &places->planned : &places->appended,
                   &place->link);
    return place;
}

/* Its first job rewrites the end of a recovered segment, and would remove a run beside it. */
static bool awaits_resync(const struct log_content *content)
{
    bool is_pending =
        content->resync.to > 0 && content->resync_segment == log_active(content)->base_offset;
    return is_pending || (content->flying != NULL && content->flying->resync.to > 0);
}

/* A power failure must leave LOG_PLACED_NAME, the active segment's file, and all segments before it
 * whole. */
static bool has_durable_segment(struct partition_log *log)
{
    struct log_content *content = log->content;
    struct log_places *places = log_places_of(log);
    size_t count = content->segment_count;
    assert(count > 0);
    if (places->is_noted && content->segments[count - 1]->on_disk && !content->names_unsynced &&
        content->metadata_durable && (count == 1 || content->segments[count - 2]->finished) &&
        !awaits_resync(content)) {
        return true;
    }
    if (content->flying == NULL || !places->is_noted) {
        places->wants_note = true;
        content->sync_wanted = true;
        log_write_submit(log);
    }
    return false;
}

static bool open_run(struct partition_log *log, const struct log_place_request *first,
                     int64_t base_offset)
{
    struct log_writer *writer = log->shard->writer;
    if (disk_space_is_full(log_writer_disk_space(writer)) || log_writer_is_short_of_files(writer) ||
        !has_durable_segment(log) || log->content->places->untrimmed >= 0) {
        return false;
    }
    log->content->places->job = place_job_open(log, first);
    log->content->places->job_offset = base_offset;
    return log->content->places->job != NULL;
}

bool log_place_add(struct partition_log *log, const struct log_place_request *request)
{
    const struct log_shard *shard = log->shard;
    const struct batch_header header = log_places_header(request);
    assert(header.base_offset >= log->next_offset && request->index > 0);
    assert(request->location.segment == log_active(log->content)->base_offset);
    if (partition_log_status(log) != STATUS_OK || log->settings->compact ||
        shard->placed_bytes + request->batch.length > shard->settings.placed_limit_bytes ||
        log_must_roll(log, request->location.position, &header, shard->now_ms) ||
        (log_places_of(log)->job == NULL && !open_run(log, request, header.base_offset)) ||
        !place_job_add(log->content->places->job, request)) {
        return false;
    }
    log_places_add(log, request, &header);
    return true;
}

bool log_place_start(struct partition_log *log, struct list *cached)
{
    const struct log_places *places = places_if_any(log);
    return places != NULL && places->job != NULL && place_job_start(places->job, cached);
}

int64_t log_places_writing_from(const struct log_places *places)
{
    return places != NULL && places->job != NULL ? places->job_offset : INT64_MAX;
}

static const struct log_place *last_place(const struct log_places *places)
{
    if (places == NULL) {
        return NULL;
    }
    return place_of(
        list_last(log_places_are_planned(places) ? &places->planned : &places->appended));
}

bool log_place_exists(const struct partition_log *log, uint64_t index)
{
    const struct log_places *places = places_if_any(log);
    const struct log_place *last = last_place(places);
    return (last != NULL && last->index >= index) || (places != NULL && places->untrimmed >= 0);
}

uint64_t log_places_end(const struct log_places *places, int64_t segment)
{
    const struct log_place *last = last_place(places);
    return last != NULL && last->location.segment == segment
               ? last->location.position + last->length
               : 0;
}

bool log_places_delay_writes(const struct partition_log *log)
{
    const struct log_tail *tail = &log->content->tail;
    return tail->written < tail->count && log_tail_at(tail, tail->written)->base_offset >=
                                              log_places_writing_from(log->content->places);
}

/* Further places may have been dropped while the job ran. */
void log_places_trimmed(struct log_places *places, uint64_t placed_end)
{
    assert(places->untrimmed >= 0);
    if (log_places_end(places, places->untrimmed) >= placed_end) {
        places->untrimmed = -1;
    }
}

bool log_places_are_planned(const struct log_places *places)
{
    return places != NULL && !list_is_empty(&places->planned);
}

bool log_places_hold(const struct log_places *places, int64_t segment)
{
    const struct log_place *first = places != NULL ? place_of(list_first(&places->appended)) : NULL;
    return first != NULL && first->location.segment <= segment;
}

bool log_places_append(struct partition_log *log, const struct batch_header *header,
                       uint64_t position, bool *is_placed)
{
    struct log_places *places = log->content->places;
    struct log_place *place = place_of(list_first(&places->planned));
    size_t length = batch_size_bytes(header);
    assert(place != NULL);
    *is_placed = header->base_offset == place->base_offset && !place->is_headerless;
    if (header->base_offset != place->base_offset) {
        return batch_last_offset(header) < place->base_offset &&
               position + length <= place->location.position;
    }
    if (position != place->location.position || length != place->length ||
        header->crc != place->crc) {
        return false;
    }
    list_remove(&place->link);
    list_push_back(&places->appended, &place->link);
    return true;
}

void log_place_drop(struct partition_log *log, uint64_t index)
{
    struct log_places *places = places_if_any(log);
    struct list_link *link = places != NULL ? list_first(&places->planned) : NULL;
    while (link != NULL) {
        struct log_place *place = place_of(link);
        link = list_next(&places->planned, link);
        if (place->index >= index) {
            assert(place->next_offset <= log_places_writing_from(places));
            places->untrimmed = place->location.segment;
            list_remove(&place->link);
            place_free(log->shard, place);
        }
    }
    if (places != NULL && places->untrimmed >= 0) {
        log_write_submit(log);
    }
}

void log_place_release(struct partition_log *log, uint64_t index)
{
    struct log_places *places = places_if_any(log);
    if (places == NULL) {
        return;
    }
    struct list_link *link = list_first(&places->appended);
    while (link != NULL && place_of(link)->index <= index &&
           place_of(link)->next_offset <= log->content->written_offset) {
        struct log_place *place = place_of(link);
        link = list_next(&places->appended, link);
        assert(place->next_offset <= log_places_writing_from(places));
        list_remove(&place->link);
        place_free(log->shard, place);
    }
    log_drop_below_start(log, log->shard->now_ms);
}

unsigned log_place_used_percent(const struct log_shard *shard)
{
    return (unsigned)((uint64_t)shard->placed_bytes * 100 /
                      (shard->settings.placed_limit_bytes + 1));
}
