/* Verifies, rereads and copies a metadata log. Its segments are small enough to read whole. */
#include "cli/recover_log.h"

#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/min_max.h"
#include "base/sorted.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/image.h"
#include "broker/quorum/history_guard.h"
#include "broker/replica/append.h"
#include "broker/replica/startup.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "protocol/records.h"
#include "storage/checkpoint.h"
#include "storage/log_dir.h"

#define LOG_FOLDER TOPIC_CLUSTER_METADATA "-0"

enum { MAX_FILE_BYTES = 1 << 30 };

struct walk {
    const char *from;
    const char *to;
    struct checkpoint_partition covered;
    int64_t valid_records; /* within the covered offsets */
    int64_t last_ms;
    struct buffer *later; /* if set, gets the batches after the covered ones, as Raft payloads */
    enum status status;
};

static void note_time(struct walk *walk, const struct batch_header *header)
{
    if (header->max_timestamp > walk->last_ms) {
        walk->last_ms = header->max_timestamp;
    }
}

/* Skips corrupt bytes, which do no harm below the log start offset. */
static bool next_valid(struct view *rest, struct view *batch, struct batch_header *header)
{
    for (; rest->length > 0; *rest = view_slice(*rest, 1, rest->length - 1)) {
        struct view after = *rest;
        if (batch_next(&after, batch, header) == STATUS_OK &&
            batch_validate(*batch, header) == STATUS_OK) {
            *rest = after;
            return true;
        }
    }
    return false;
}

/* A crash may have torn a segment after the checkpoint; the journal has those batches. */
static bool verify_segment(void *context, const char *name, bool is_directory)
{
    struct walk *walk = context;
    const char *suffix = strrchr(name, '.');
    if (is_directory || suffix == NULL || strcmp(suffix, ".log") != 0) {
        return true;
    }
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    walk->status = file_read_whole(file_path_join(path, walk->from, name), MAX_FILE_BYTES, &bytes);
    struct view rest = buffer_view(&bytes);
    struct view batch;
    struct batch_header header;
    while (next_valid(&rest, &batch, &header)) {
        if (header.base_offset >= walk->covered.log_start &&
            header.base_offset < walk->covered.next_offset) {
            walk->valid_records += header.last_offset_delta + (int64_t)1;
        }
        if (walk->later != NULL && header.base_offset >= walk->covered.next_offset) {
            struct block *block = block_new(GROUP_PAYLOAD_PREFIX + batch.length);
            memset(block->bytes, 0, GROUP_PAYLOAD_PREFIX);
            memcpy(block->bytes + GROUP_PAYLOAD_PREFIX, batch.data, batch.length);
            const struct slice payload = slice_of(block, 0, GROUP_PAYLOAD_PREFIX + batch.length);
            buffer_append(walk->later, &payload, sizeof payload);
        }
        note_time(walk, &header);
    }
    buffer_free(&bytes);
    return walk->status == STATUS_OK;
}

static bool read_header(struct slice payload, struct batch_header *header)
{
    return payload.length > GROUP_PAYLOAD_PREFIX &&
           batch_validate(view_slice(slice_view(payload), GROUP_PAYLOAD_PREFIX,
                                     payload.length - GROUP_PAYLOAD_PREFIX),
                          header) == STATUS_OK;
}

static int by_offset(const void *left, const void *right)
{
    uint64_t a = load_be64(((const struct slice *)left)->data + GROUP_PAYLOAD_PREFIX);
    uint64_t b = load_be64(((const struct slice *)right)->data + GROUP_PAYLOAD_PREFIX);
    return (a > b) - (a < b);
}

/* Sets the index and term of the last entry, and the offset after the last batch. A checkpoint at
 * index 0 may cover batches that no entry stands for. */
static enum status find_end(const struct log_dir *dir, const struct journal_boot *part,
                            struct journal_record *last, int64_t *next_offset)
{
    struct checkpoint checkpoint;
    struct batch_header header;
    enum status status = checkpoint_read(log_dir_groups_path(dir), METADATA_GROUP_ID, &checkpoint);
    last->index = checkpoint.index;
    last->term = checkpoint.term;
    if (checkpoint.index > 0 && checkpoint.partition_count > 0) {
        *next_offset = checkpoint.partitions[0].next_offset;
    }
    checkpoint_free(&checkpoint);
    for (size_t i = 0; part != NULL && i < part->count; i++) {
        const struct journal_record *record = &part->records[i];
        if (record->kind == JOURNAL_ENTRY && record->index > last->index) {
            last->index = record->index;
            last->term = record->term;
        }
        if (read_header(record->payload, &header) && batch_last_offset(&header) >= *next_offset) {
            *next_offset = batch_last_offset(&header) + 1;
        }
    }
    return status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ? STATUS_OK : status;
}

enum status recover_log_restore(const struct log_dir *dir, struct boot *boot)
{
    char folder[FILE_PATH_MAX];
    struct buffer later = {0};
    struct walk walk = {.from = file_path_join(folder, log_dir_path(dir), LOG_FOLDER),
                        .later = &later};
    struct journal_record entry = {.kind = JOURNAL_ENTRY, .entry_kind = RAFT_ENTRY_DATA};
    int64_t *next_offset = &walk.covered.next_offset;
    enum status status = find_end(dir, boot_find(boot, METADATA_GROUP_ID), &entry, next_offset);
    status = status == STATUS_OK ? file_list_if_present(walk.from, verify_segment, &walk) : status;
    struct slice *payloads = (void *)later.data;
    size_t count = later.length / sizeof *payloads;
    sort_items(payloads, count, sizeof *payloads, by_offset);
    for (size_t i = 0; i < count; i++) {
        struct batch_header header;
        if (read_header(payloads[i], &header) && header.base_offset == *next_offset) {
            *next_offset = batch_last_offset(&header) + 1;
            entry.index++;
            entry.term = (uint64_t)max_i64((int64_t)entry.term, header.leader_epoch);
            entry.payload = payloads[i];
            boot_replay(boot, &entry);
            struct journal_boot *part = boot_find(boot, METADATA_GROUP_ID);
            part->cached_from = part->cached_from == 0 ? entry.index : part->cached_from;
            part->vote_term = max_u64(part->vote_term, entry.term);
        }
        block_unref(payloads[i].block);
    }
    buffer_free(&later);
    return status == STATUS_OK ? walk.status : status;
}

enum status recover_log_verify(const struct log_dir *dir, const struct journal_boot *part,
                               int64_t *last_ms)
{
    char folder[FILE_PATH_MAX];
    struct walk walk = {.from = file_path_join(folder, log_dir_path(dir), LOG_FOLDER),
                        .last_ms = -1};
    struct checkpoint checkpoint;
    if (checkpoint_read(log_dir_groups_path(dir), METADATA_GROUP_ID, &checkpoint) == STATUS_OK) {
        if (checkpoint.partition_count > 0) {
            walk.covered.log_start = checkpoint.partitions[0].log_start;
            walk.covered.next_offset = checkpoint.partitions[0].next_offset;
        }
        checkpoint_free(&checkpoint);
    }
    enum status status = file_list_if_present(walk.from, verify_segment, &walk);
    for (size_t i = 0; i < part->count; i++) {
        struct batch_header header;
        if (read_header(part->records[i].payload, &header)) {
            note_time(&walk, &header);
        }
    }
    *last_ms = walk.last_ms;
    status = status == STATUS_OK ? walk.status : status;
    bool is_whole = walk.valid_records == walk.covered.next_offset - walk.covered.log_start;
    return status == STATUS_OK && !is_whole ? STATUS_CORRUPT : status;
}

/* A missing file is no error. */
static bool copy_file(void *context, const char *name, bool is_directory)
{
    struct walk *walk = context;
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    enum status status = STATUS_NOT_FOUND;
    if (!is_directory) {
        status = file_read_whole(file_path_join(path, walk->from, name), MAX_FILE_BYTES, &bytes);
    }
    if (status == STATUS_OK) {
        walk->status = file_make_path(walk->to);
    } else if (status != STATUS_NOT_FOUND) {
        walk->status = status;
    }
    if (status == STATUS_OK && walk->status == STATUS_OK) {
        walk->status =
            file_replace(file_path_join(path, walk->to, name), buffer_view(&bytes), true);
    }
    buffer_free(&bytes);
    return walk->status == STATUS_OK;
}

static enum status copy_folder(const char *from, const char *to, const char *name)
{
    char source[FILE_PATH_MAX];
    char target[FILE_PATH_MAX];
    struct walk walk = {.from = file_path_join(source, from, name),
                        .to = file_path_join(target, to, name)};
    enum status status = file_remove_tree(walk.to);
    status = status == STATUS_OK ? file_list_if_present(walk.from, copy_file, &walk) : status;
    return status == STATUS_OK ? walk.status : status;
}

enum status recover_log_copy(const struct log_dir *from, const struct log_dir *to)
{
    struct walk walk = {.from = log_dir_path(from), .to = log_dir_path(to)};
    char folder[FILE_PATH_MAX];
    /* A log in a directory without a journal would count as Kafka's. */
    enum status status = file_remove_tree(file_path_join(folder, walk.to, LOG_FOLDER));
    status = status == STATUS_OK ? file_remove_tree(log_dir_journal_home(to)) : status;
    status = status == STATUS_OK ? file_make_path(log_dir_journal_home(to)) : status;
    if (status == STATUS_OK) {
        status = copy_folder(walk.from, walk.to, LOG_FOLDER);
    }
    if (status == STATUS_OK) {
        status = copy_folder(log_dir_groups_path(from), log_dir_groups_path(to), "0");
    }
    if (status == STATUS_OK && !copy_file(&walk, HISTORY_FILE, false)) {
        status = walk.status;
    }
    return status;
}
