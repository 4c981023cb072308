/* Why a log starts where it does, for the gaps of groups. Retention, the usual cause, leaves no
 * mark, so most logs have none. The marks are kept as a checkpoint stores them: a byte that says
 * whether the log has had a transaction, and then an int64 end offset and a cause for each. */
#include "broker/replica/read/deletions.h"

#include <string.h>

#include "base/bytes.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "storage/checkpoint.h"

enum { FLAG_BYTES = 1, CAUSE_AT = 8, MARK_BYTES = 9, MAX_MARKS = DELETIONS_MAX - 1 };

/* Where retention also goes through the Raft log, a replica cannot tell it from DeleteRecords. */
static bool is_ambiguous(const struct partition *partition)
{
    const struct group *group = partition->group;
    return partition->tiers != NULL || group->topic == NULL ||
           topic_image_settings(group->topic)->waits_for_groups ||
           mirror_image_topic(&group->shard->metadata->cluster->mirrors, group->topic->id) != NULL;
}

static enum gap_cause usual_cause(const struct partition *partition)
{
    return is_ambiguous(partition) ? GAP_DELETED : GAP_RETENTION;
}

static struct buffer *marks_of(struct partition *partition)
{
    if (partition->deletions.length == 0) {
        buffer_append(&partition->deletions, "", FLAG_BYTES);
    }
    return &partition->deletions;
}

static void add_mark(struct buffer *marks, int64_t end, enum gap_cause cause)
{
    uint8_t *last = marks->length > FLAG_BYTES ? marks->data + marks->length - MARK_BYTES : NULL;
    if (end <= (last != NULL ? (int64_t)load_be64(last) : 0)) {
        return;
    }
    if (last != NULL && last[CAUSE_AT] == cause) {
        marks->length -= MARK_BYTES;
    } else if (last != NULL && marks->length == FLAG_BYTES + MAX_MARKS * MARK_BYTES) {
        uint8_t *first = marks->data + FLAG_BYTES;
        marks->length -= MARK_BYTES;
        memmove(first, first + MARK_BYTES, marks->length - FLAG_BYTES);
        first[CAUSE_AT] = GAP_DELETED;
    }
    buffer_append_be64(marks, (uint64_t)end);
    buffer_append(marks, &(uint8_t){(uint8_t)cause}, 1);
}

void deletions_note(struct partition *partition, int64_t end, enum gap_cause cause)
{
    int64_t start = partition_log_start(partition->log);
    if (end <= start || end > partition_log_end(partition->log) || partition->tiers != NULL ||
        (cause == GAP_DELETE_RECORDS && is_ambiguous(partition))) {
        return;
    }
    add_mark(marks_of(partition), start, usual_cause(partition));
    add_mark(marks_of(partition), end, cause);
}

void deletions_note_unknown(struct partition *partition, int64_t end)
{
    if (end > 0) {
        add_mark(marks_of(partition), end, GAP_DELETED);
    }
}

void deletions_note_marker(struct partition *partition)
{
    marks_of(partition)->data[0] = true;
}

void deletions_open(struct partition *partition, const struct checkpoint_partition *checkpoint)
{
    struct view marks = checkpoint != NULL ? buffer_view(&checkpoint->deletions) : VIEW_EMPTY;
    int64_t known_start = checkpoint != NULL ? checkpoint->log_start : 0;
    int64_t start = partition_log_start(partition->log);
    if (marks.length % MARK_BYTES == FLAG_BYTES && marks.length / MARK_BYTES <= MAX_MARKS) {
        partition->deletions.length = 0;
        buffer_append(&partition->deletions, marks.data, marks.length);
    }
    if (start > known_start) {
        add_mark(marks_of(partition), known_start, usual_cause(partition));
        add_mark(marks_of(partition), start, GAP_DELETED);
    }
}

struct deletions replica_deletions(const struct partition *partition)
{
    const struct buffer *marks = &partition->deletions;
    int64_t start = partition_start_offset(partition);
    struct deletions found = {.has_markers = marks->length > 0 && marks->data[0] != 0};
    for (size_t at = FLAG_BYTES; at < marks->length; at += MARK_BYTES) {
        int64_t end = (int64_t)load_be64(marks->data + at);
        found.items[found.count++] =
            (struct deletion){end < start ? end : start, (int8_t)marks->data[at + CAUSE_AT]};
    }
    found.items[found.count++] = (struct deletion){start, (int8_t)usual_cause(partition)};
    return found;
}
