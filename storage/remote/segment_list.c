/* Expired items are moved out when the array is full, so a replay takes linear time. */
#include "storage/remote/segment_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "protocol/records.h"
#include "storage/arrivals.h"

enum { RECORD_VERSION = 1, HEAD_BYTES = 18 };

_Static_assert(sizeof(struct listed_segment) == 64, "the memory of a remote segment");

void tier_record_encode(const struct tier_record *record, int64_t now_ms, struct buffer *batch)
{
    struct buffer value = {0};
    struct batch_builder builder;
    assert(record->start_offset >= 0);
    buffer_append_be16(&value, (uint16_t)(RECORD_VERSION << 8 | record->type));
    buffer_append_be64(&value, (uint64_t)record->start_offset);
    buffer_append_be64(&value, (uint64_t)record->metadata_offset);
    if (record->type == TIER_ADD) {
        remote_segment_encode(&record->segment, &value);
    }
    batch_builder_start(&builder);
    batch_builder_add(&builder, now_ms, VIEW_NULL, buffer_view(&value), NULL, 0);
    batch_builder_finish(&builder, 0, batch);
    buffer_free(&value);
}

enum status tier_record_decode(struct view value, struct tier_record *record)
{
    if (value.length < HEAD_BYTES) {
        return STATUS_CORRUPT;
    }
    if (value.data[0] != RECORD_VERSION || value.data[1] > TIER_CLEAR) {
        return STATUS_UNSUPPORTED;
    }
    *record = (struct tier_record){value.data[1], (int64_t)load_be64(value.data + 2),
                                   (int64_t)load_be64(value.data + 10)};
    bool is_valid = record->type != TIER_ADD
                        ? value.length == HEAD_BYTES
                        : value.length == HEAD_BYTES + REMOTE_SEGMENT_BYTES &&
                              remote_segment_decode(value.data + HEAD_BYTES, &record->segment);
    return is_valid && record->start_offset >= 0 ? STATUS_OK : STATUS_CORRUPT;
}

static void add(struct segment_list *list, const struct remote_segment *segment, int64_t offset)
{
    if (list->first + list->count == list->capacity) {
        if (list->count > 0) {
            memmove(list->items, list->items + list->first, list->count * sizeof *list->items);
        }
        list->first = 0;
        list->capacity = list->count + list->count / 2 + 2;
        list->items = memory_resize(list->items, list->capacity, sizeof *list->items);
    }
    assert(list->first + list->count < list->capacity);
    list->items[list->first + list->count++] = (struct listed_segment){*segment, offset};
    list->size_bytes += segment->size_bytes;
}

void segment_list_apply(struct segment_list *list, const struct tier_record *record, int64_t offset)
{
    if (record->start_offset >= list->start_offset) {
        list->start_offset = record->start_offset;
        list->start_record = offset;
    }
    if (record->metadata_offset > list->metadata_offset) {
        list->metadata_offset = record->metadata_offset;
    }
    if (record->type == TIER_ADD &&
        record->segment.base_offset >= segment_list_end(list, INT64_MAX)) {
        add(list, &record->segment, offset);
    }
    int64_t below = record->type == TIER_CLEAR ? INT64_MAX : list->start_offset;
    while (list->count > 0 && segment_list_at(list, 0)->end_offset <= below) {
        list->size_bytes -= segment_list_at(list, 0)->size_bytes;
        list->first++;
        list->count--;
    }
    assert((list->count == 0) == (list->size_bytes == 0));
}

void segment_list_free(struct segment_list *list)
{
    free(list->items);
    *list = (struct segment_list){0};
}

const struct remote_segment *segment_list_at(const struct segment_list *list, size_t number)
{
    assert(number < list->count);
    return &list->items[list->first + number].segment;
}

size_t segment_list_find(const struct segment_list *list, int64_t offset)
{
    return LOWER_BOUND(i, list->count, segment_list_at(list, i)->end_offset <= offset);
}

int64_t segment_list_end(const struct segment_list *list, int64_t record_offset)
{
    size_t count = list->count;
    while (count > 0 && list->items[list->first + count - 1].record_offset >= record_offset) {
        count--;
    }
    return count == 0 ? 0 : segment_list_at(list, count - 1)->end_offset;
}

int64_t segment_list_first_record(const struct segment_list *list)
{
    int64_t oldest = list->count > 0 ? list->items[list->first].record_offset : INT64_MAX;
    return oldest < list->start_record ? oldest : list->start_record;
}

size_t segment_list_expired(const struct segment_list *list, int64_t retention_ms,
                            int64_t retention_bytes, uint64_t newer_bytes, struct view arrivals,
                            int64_t now_ms)
{
    uint64_t left = list->size_bytes + newer_bytes;
    size_t count = 0;
    for (; count < list->count; count++) {
        const struct remote_segment *segment = segment_list_at(list, count);
        int64_t newest_ms = arrivals_newest_ms(arrivals, segment->end_offset,
                                               segment->max_timestamp >= 0 ? segment->max_timestamp
                                                                           : segment->uploaded_ms);
        assert(left >= segment->size_bytes);
        left -= segment->size_bytes;
        if ((retention_ms < 0 || now_ms - newest_ms <= retention_ms) &&
            (retention_bytes < 0 || left < (uint64_t)retention_bytes)) {
            break;
        }
    }
    return count;
}
