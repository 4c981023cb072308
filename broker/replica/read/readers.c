/* How far the last consumers of a partition have fetched. A group's commits alone do not show
 * whether it reads on, or has missed records.
 *
 * Consumers with the same client id and host share an entry, so its position may jump back and
 * forth. Only a consumer that retries a record returns to the same offset again and again. */
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "messages/steering.h"
#include "protocol/steering.h"

/* Times are the starts of requests, and 0 is never. */
struct reader {
    int64_t id;
    uint64_t connection;       /* of its last fetch */
    uint64_t other_connection; /* the one before that */
    uint64_t lost_connection;  /* until it has gone on */
    bool is_shared;            /* these two fetch in turn */
    int64_t first_offset;      /* it has fetched everything from here to its position */
    int64_t position;
    int64_t back_offset; /* of its last fetch below its position */
    int64_t lost_offset;
    int64_t lost_end;
    int64_t resumed_offset; /* -1: it has not gone on yet */
    uint64_t fetched_ns;
    uint64_t moved_ns;
    uint64_t back_ns;
    uint64_t repeated_ns;
    uint64_t lost_ns;
};

struct readers {
    int count;
    struct reader items[];
};

static struct reader *find_or_add(struct partition *partition, int64_t id)
{
    int count = partition->readers != NULL ? partition->readers->count : 0;
    struct reader *oldest = NULL;
    for (int i = 0; i < count; i++) {
        struct reader *at = &partition->readers->items[i];
        if (at->id == id) {
            return at;
        }
        oldest = oldest == NULL || at->fetched_ns < oldest->fetched_ns ? at : oldest;
    }
    if (count < AGES_MAX_READERS) {
        size_t bytes = sizeof(struct readers) + (size_t)(count + 1) * sizeof *oldest;
        partition->readers = memory_resize(partition->readers, 1, bytes);
        partition->readers->count = count + 1;
        oldest = &partition->readers->items[count];
    }
    *oldest = (struct reader){id, .back_offset = -1};
    return oldest;
}

void replica_note_fetch(struct partition *partition, struct fetch_note note)
{
    struct reader *reader = find_or_add(partition, note.reader);
    int64_t start = partition_start_offset(partition);
    if (note.connection != reader->connection) {
        reader->is_shared = note.connection == reader->other_connection;
        reader->other_connection = reader->connection;
        reader->connection = note.connection;
    }
    if (note.offset >= 0 && note.offset < start) {
        reader->lost_offset = note.offset;
        reader->lost_end = start;
        reader->lost_ns = note.started_ns;
        reader->lost_connection = note.connection;
        reader->resumed_offset = -1;
    } else if (note.offset >= 0 && note.connection == reader->lost_connection) {
        reader->resumed_offset = note.offset;
        reader->lost_connection = 0;
    }
    if (note.offset > reader->position || note.offset < reader->first_offset) {
        reader->first_offset = note.offset;
    }
    if (note.offset < reader->position && note.started_ns != reader->fetched_ns) {
        if (note.offset == reader->back_offset) {
            reader->repeated_ns = note.started_ns;
        } else {
            reader->back_ns = note.started_ns;
        }
        reader->back_offset = note.offset;
    }
    if (note.next_offset > reader->position) {
        reader->moved_ns = note.started_ns;
    }
    reader->position = note.next_offset;
    reader->fetched_ns = note.started_ns;
}

static int64_t ms_since(uint64_t time_ns)
{
    return time_ns != 0 ? (int64_t)((clock_monotonic_ns() - time_ns) / 1000000) : INT64_MAX;
}

void replica_describe_readers(const struct partition *partition,
                              struct describe_ages_response_age *age)
{
    age->log_start_offset = partition_start_offset(partition);
    age->log_end_offset = replica_end(partition, READ_UNCOMMITTED);
    age->topic_id = partition_place(partition).topic->id;
    const struct deletions deletions = replica_deletions(partition);
    age->has_markers = deletions.has_markers;
    age->deletions_count = deletions.count;
    for (int32_t i = 0; i < deletions.count; i++) {
        age->deletions[i] = (struct describe_ages_response_deletion){deletions.items[i].end,
                                                                     deletions.items[i].cause};
    }
    age->readers_count = partition->readers != NULL ? partition->readers->count : 0;
    for (int32_t i = 0; i < age->readers_count; i++) {
        const struct reader *reader = &partition->readers->items[i];
        bool is_at_end = reader->position >= replica_end(partition, READ_COMMITTED);
        age->readers[i] = (struct describe_ages_response_reader){
            .id = reader->id,
            .position = reader->position,
            .stopped_ms = is_at_end ? 0 : ms_since(reader->moved_ns),
            .repeated_ms = ms_since(reader->repeated_ns),
            .lost_ms = ms_since(reader->lost_ns),
            .lost_offset = reader->lost_offset,
            .lost_end = reader->lost_end,
            .fetched_ms = ms_since(reader->fetched_ns),
            .first_offset = reader->is_shared ? -1 : reader->first_offset,
            .resumed_offset = reader->resumed_offset,
            .back_offset = reader->back_offset,
            .back_ms = ms_since(reader->back_ns)};
    }
}
