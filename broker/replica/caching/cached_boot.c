/* All entries under one token are of one leader's log, and follow the records that the journal had
 * when they were written. So the index alone decides whether one fits. */

#include <stdlib.h>

#include "broker/replica/bypass/run_record.h"
#include "broker/replica/core/group.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/startup.h"
#include "storage/cache/cache_file.h"

static uint64_t last_index(const struct journal_boot *part)
{
    if (part->count == 0) {
        return 0;
    }
    const struct journal_record *last = &part->records[part->count - 1];
    return last->kind == JOURNAL_TRUNCATE ? last->index - 1 : last->index;
}

static bool is_valid(const struct journal_record *record)
{
    return record->tag == RUN_TAG_WHOLE
               ? record->payload.length > GROUP_PAYLOAD_PREFIX
               : record->tag == RUN_TAG_UNSEALED && record->payload.length == RUN_REFERENCE_BYTES;
}

static bool visit(void *context, uint64_t token, const struct journal_record *record)
{
    struct journal_boot *part = boot_find(context, record->group);
    if (part == NULL || token == 0 || token != part->cache_token || !is_valid(record) ||
        record->index <= last_index(part)) {
        return false;
    }
    struct journal_record copy = *record;
    copy.payload = slice_of(block_copy(slice_view(record->payload)), 0, record->payload.length);
    buffer_append(&part->cached, &copy, sizeof copy);
    return true;
}

enum status cached_boot_load(struct boot *boot, const char *journal_path)
{
    return cache_file_load_all(journal_path, visit, boot);
}

static int by_index(const void *a, const void *b)
{
    uint64_t first = ((const struct journal_record *)a)->index;
    uint64_t second = ((const struct journal_record *)b)->index;
    return (first > second) - (first < second);
}

void cached_boot_merge(struct journal_boot *part, uint64_t checkpoint_index)
{
    if (part == NULL || part->cached.length == 0) {
        return;
    }
    struct journal_record *records = (void *)part->cached.data;
    size_t count = part->cached.length / sizeof *records;
    uint64_t last = last_index(part);
    last = last > checkpoint_index ? last : checkpoint_index;
    last = last > part->mark ? last : part->mark;
    qsort(records, count, sizeof *records, by_index);
    for (size_t i = 0; i < count; i++) {
        if (records[i].index == last + 1) {
            last++;
            part->cached_from = part->cached_from == 0 ? last : part->cached_from;
            boot_add(part, &records[i]);
        }
    }
}
