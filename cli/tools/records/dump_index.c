/* The files beside a segment. Kafka preallocates indexes, so entries end at the first zero. */
#include "cli/tools/records/dump.h"

#include <assert.h>
#include <inttypes.h>

#include "base/bytes.h"
#include "cli/command/command.h"
#include "messages/log_files.h"
#include "protocol/codec.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"

enum {
    OFFSET_ENTRY_BYTES = 8,
    TIME_ENTRY_BYTES = 12,
    ABORTED_ENTRY_BYTES = 34,
    SNAPSHOT_VERSION = 1,
    SNAPSHOT_CRC_END = 6,
};

static bool has_whole_entries(const struct dump_file *file, size_t entry_bytes)
{
    assert(entry_bytes > 0);
    return file->bytes.length % entry_bytes == 0 ||
           command_error("%s is corrupt: its size of %zu bytes is not a multiple of %zu.",
                         file->path, file->bytes.length, entry_bytes) == 0;
}

/* Prints the heading before the first fault of a file. */
static void begin_fault(const struct dump_file *file, const char *heading, bool *has_fault)
{
    if (!*has_fault) {
        command_error("%s in :%s", heading, file->path);
    }
    *has_fault = true;
}

/* The last offset of the next batch, which is taken off `rest`; -1 if there is none. */
static int64_t next_last_offset(struct view *rest, struct batch_header *header)
{
    struct view batch;
    bool is_read = batch_next(rest, &batch, header) == STATUS_OK &&
                   header->base_offset < INT64_MAX - INT32_MAX;
    return is_read ? batch_last_offset(header) : -1;
}

bool dump_offset_index(const struct dump_file *file, struct view segment,
                       const struct dump_settings *settings)
{
    if (!has_whole_entries(file, OFFSET_ENTRY_BYTES)) {
        return false;
    }
    if (file->bytes.length == 0 || settings->checks_sanity_only) {
        printf("%s %s.\n", file->path,
               file->bytes.length == 0 ? "is empty" : "passed sanity check");
        return true;
    }
    bool has_fault = false;
    for (size_t at = 0; at < file->bytes.length; at += OFFSET_ENTRY_BYTES) {
        int64_t offset = file->base_offset + load_be32(file->bytes.data + at);
        size_t position = load_be32(file->bytes.data + at + 4);
        if (at > 0 && offset == file->base_offset) {
            break;
        }
        struct batch_header header;
        struct view rest = position < segment.length
                               ? view_slice(segment, position, segment.length - position)
                               : VIEW_EMPTY;
        int64_t found = next_last_offset(&rest, &header);
        if (found != offset) {
            begin_fault(file, "Mismatches", &has_fault);
            command_error("  Index offset: %" PRId64 ", log offset: %" PRId64, offset, found);
        }
        if (!settings->verifies_only) {
            printf("offset: %" PRId64 " position: %zu\n", offset, position);
        }
    }
    return true;
}

bool dump_time_index(const struct dump_file *file, struct view segment,
                     const struct dump_settings *settings)
{
    if (!has_whole_entries(file, TIME_ENTRY_BYTES)) {
        return false;
    }
    if (settings->checks_sanity_only) {
        printf("%s passed sanity check.\n", file->path);
        return true;
    }
    bool has_fault = false;
    struct batch_header header = {0};
    int64_t found = next_last_offset(&segment, &header);
    int64_t previous = -1;
    for (size_t at = 0; at < file->bytes.length; at += TIME_ENTRY_BYTES) {
        int64_t timestamp = (int64_t)load_be64(file->bytes.data + at);
        int64_t offset = file->base_offset + load_be32(file->bytes.data + at + 8);
        if (at > 0 && offset == file->base_offset) {
            break;
        }
        while (found >= 0 && found < offset) {
            found = next_last_offset(&segment, &header);
        }
        if (found != offset || header.max_timestamp != timestamp || timestamp <= previous) {
            begin_fault(file, "Found timestamp mismatch", &has_fault);
            command_error("  Index timestamp: %" PRId64 ", log timestamp: %" PRId64
                          ", index offset: %" PRId64 ", log offset: %" PRId64,
                          timestamp, found >= 0 ? header.max_timestamp : -1, offset, found);
        }
        if (!settings->verifies_only) {
            printf("timestamp: %" PRId64 " offset: %" PRId64 "\n", timestamp, offset);
        }
        previous = timestamp;
    }
    return true;
}

bool dump_transaction_index(const struct dump_file *file)
{
    for (size_t at = 0; at + ABORTED_ENTRY_BYTES <= file->bytes.length; at += ABORTED_ENTRY_BYTES) {
        const uint8_t *entry = file->bytes.data + at;
        printf("version: %d producerId: %" PRId64 " firstOffset: %" PRId64 " lastOffset: %" PRId64
               " lastStableOffset: %" PRId64 "\n",
               (int16_t)load_be16(entry), (int64_t)load_be64(entry + 2),
               (int64_t)load_be64(entry + 10), (int64_t)load_be64(entry + 18),
               (int64_t)load_be64(entry + 26));
    }
    return has_whole_entries(file, ABORTED_ENTRY_BYTES);
}

static void print_producer(const struct producer_snapshot_producer_entry *entry)
{
    printf("producerId: %" PRId64 " producerEpoch: %d coordinatorEpoch: %d "
           "currentTxnFirstOffset: OptionalLong",
           entry->producer_id, entry->epoch, entry->coordinator_epoch);
    if (entry->current_txn_first_offset >= 0) {
        printf("[%" PRId64 "]", entry->current_txn_first_offset);
    } else {
        fputs(".empty", stdout);
    }
    printf(" lastTimestamp: %" PRId64, entry->timestamp);
    if (entry->last_offset >= 0) {
        printf(" firstSequence: %d lastSequence: %d lastOffset: %" PRId64
               " offsetDelta: %d timestamp: %" PRId64,
               (int)(((int64_t)entry->last_sequence - entry->offset_delta) & INT32_MAX),
               entry->last_sequence, entry->last_offset, entry->offset_delta, entry->timestamp);
    }
    putchar('\n');
}

void dump_producer_snapshot(const struct dump_file *file)
{
    struct view bytes = file->bytes;
    if (bytes.length < SNAPSHOT_CRC_END || load_be16(bytes.data) != SNAPSHOT_VERSION) {
        command_error("%s is not a producer snapshot of version 1.", file->path);
        return;
    }
    struct producer_snapshot snapshot;
    struct arena arena;
    array_arena_init(&arena);
    struct view rest = view_slice(bytes, sizeof(int16_t), bytes.length - sizeof(int16_t));
    if (message_decode(&producer_snapshot_type, SNAPSHOT_VERSION, &rest, &arena, &snapshot) !=
            STATUS_OK ||
        snapshot.crc !=
            crc32c(view_slice(bytes, SNAPSHOT_CRC_END, bytes.length - SNAPSHOT_CRC_END))) {
        command_error("%s is corrupt: it is truncated or fails its checksum.", file->path);
        snapshot.producer_entries_count = 0;
    }
    for (int32_t i = 0; i < snapshot.producer_entries_count; i++) {
        print_producer(&snapshot.producer_entries[i]);
    }
    arena_free(&arena);
}
