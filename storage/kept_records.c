/* The file: a head, then for each record a head and its payload, then the CRC-32C of all that.
 * Numbers are big endian. Written beside the old file and renamed over it, so that after a crash
 * there is one of them, whole. */
#include "storage/kept_records.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "protocol/crc32c.h"
#include "storage/checkpoint.h"

enum {
    HEAD_BYTES = 48,
    RECORD_BYTES = 40,
    CRC_BYTES = 4,
    VERSION = 1,
    RECORDS_AT_ONCE = 128 /* in one write */
};

static const uint8_t magic[8] = {'O', 'T', 'T', 'L', 'A', 'R', 'E', 'C'};

/* ---- Writing ------------------------------------------------------------------------------- */

struct writer {
    struct file *file;
    uint64_t position;
    uint32_t crc;
    int part_count;
    int head_count;
    struct iovec parts[2 * RECORDS_AT_ONCE];
    uint8_t heads[RECORDS_AT_ONCE][RECORD_BYTES];
};

static void add(struct writer *writer, const uint8_t *bytes, size_t length)
{
    assert(writer->part_count < 2 * RECORDS_AT_ONCE);
    writer->parts[writer->part_count++] =
        (struct iovec){.iov_base = (void *)(uintptr_t)bytes, .iov_len = length};
    writer->crc = crc32c_extend(writer->crc, (struct view){bytes, length});
}

static enum status write_parts(struct writer *writer)
{
    enum status status =
        file_write(writer->file, writer->position, writer->parts, writer->part_count);
    for (int i = 0; i < writer->part_count; i++) {
        writer->position += writer->parts[i].iov_len;
    }
    writer->part_count = 0;
    writer->head_count = 0;
    return status;
}

static enum status write_head(struct writer *writer, const struct kept_records *kept)
{
    uint8_t head[HEAD_BYTES] = {0};
    assert(kept->count == 0 || kept->records != NULL);
    memcpy(head, magic, sizeof magic);
    store_be32(head + 8, VERSION);
    store_be32(head + 12, kept->turn);
    store_be64(head + 16, kept->group);
    store_be64(head + 24, kept->mark);
    store_be64(head + 32, kept->count);
    head[40] = kept->damaged;
    add(writer, head, sizeof head);
    return write_parts(writer);
}

static enum status write_record(struct writer *writer, const struct journal_record *record)
{
    assert(writer->head_count < RECORDS_AT_ONCE);
    uint8_t *head = writer->heads[writer->head_count++];
    assert(record->kind == JOURNAL_ENTRY || record->kind == JOURNAL_TRUNCATE);
    memset(head, 0, RECORD_BYTES);
    head[0] = (uint8_t)record->kind;
    head[1] = record->entry_kind;
    store_be32(head + 4, record->tag);
    store_be64(head + 8, record->term);
    store_be64(head + 16, record->index);
    store_be64(head + 24, record->payload.length);
    add(writer, head, RECORD_BYTES);
    if (record->payload.length > 0) {
        add(writer, record->payload.data, record->payload.length);
    }
    return writer->head_count == RECORDS_AT_ONCE ? write_parts(writer) : STATUS_OK;
}

static enum status write_all(struct file *file, const struct kept_records *kept)
{
    struct writer *writer = memory_new_zero(1, sizeof *writer);
    writer->file = file;
    enum status status = write_head(writer, kept);
    for (size_t i = 0; i < kept->count && status == STATUS_OK; i++) {
        status = write_record(writer, &kept->records[i]);
    }
    if (status == STATUS_OK && writer->part_count > 0) {
        status = write_parts(writer);
    }
    if (status == STATUS_OK) {
        uint8_t crc[CRC_BYTES];
        store_be32(crc, writer->crc);
        add(writer, crc, sizeof crc);
        status = write_parts(writer);
    }
    free(writer);
    return status == STATUS_OK ? file_sync(file) : status;
}

enum status kept_records_write(const char *groups_directory, const struct kept_records *kept)
{
    char path[FILE_PATH_MAX];
    char beside[FILE_PATH_MAX];
    struct file *file = NULL;
    checkpoint_path(groups_directory, kept->group, "", path);
    enum status status = file_make_path(path);
    checkpoint_path(groups_directory, kept->group, "/records", path);
    checkpoint_path(groups_directory, kept->group, "/records.tmp", beside);
    if (status == STATUS_OK) {
        status = file_open(beside, FILE_WRITE | FILE_CREATE | FILE_EMPTY, &file);
    }
    if (status == STATUS_OK) {
        status = write_all(file, kept);
        file_unref(file);
    }
    if (status == STATUS_OK) {
        status = file_rename(beside, path);
    }
    return status == STATUS_OK ? file_sync_parent(path) : status;
}

/* ---- Reading ------------------------------------------------------------------------------- */

/* The file whole, in one block. */
static enum status read_block(const char *path, struct block **block)
{
    struct file *file;
    uint64_t size;
    size_t got = 0;
    enum status status = file_open(path, FILE_READ, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = file_size(file, &size);
    if (status == STATUS_OK && size < HEAD_BYTES + CRC_BYTES) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        *block = block_new(size);
        status = file_read(file, 0, (*block)->bytes, size, &got);
        if (status == STATUS_OK && got < size) {
            status = STATUS_CORRUPT;
        }
    }
    file_unref(file);
    return status;
}

/* The check has been made; what does not fit now was written so by another version. */
static enum status take_records(struct block *block, struct kept_records *kept, uint64_t count)
{
    size_t end = block->capacity - CRC_BYTES;
    size_t at = HEAD_BYTES;
    assert(end >= at && kept->count == 0);
    if (count > (end - at) / RECORD_BYTES) {
        return STATUS_CORRUPT;
    }
    kept->records = memory_new_zero(count, sizeof *kept->records);
    for (; kept->count < count; kept->count++) {
        const uint8_t *head = block->bytes + at;
        if (end - at < RECORD_BYTES || load_be64(head + 24) > end - at - RECORD_BYTES ||
            (head[0] != JOURNAL_ENTRY && head[0] != JOURNAL_TRUNCATE)) {
            return STATUS_CORRUPT;
        }
        struct journal_record *record = &kept->records[kept->count];
        *record = (struct journal_record){.kind = (enum journal_kind)head[0],
            .entry_kind = head[1], .tag = load_be32(head + 4), .group = kept->group,
            .term = load_be64(head + 8), .index = load_be64(head + 16)};
        size_t length = load_be64(head + 24);
        if (length > 0) {
            record->payload = slice_of(block_ref(block), at + RECORD_BYTES, length);
        }
        at += RECORD_BYTES + length;
    }
    return at == end ? STATUS_OK : STATUS_CORRUPT;
}

static enum status take(struct block *block, uint64_t group, struct kept_records *kept)
{
    const uint8_t *head = block->bytes;
    size_t checked = block->capacity - CRC_BYTES;
    if (memcmp(head, magic, sizeof magic) != 0 || load_be64(head + 16) != group
        || crc32c((struct view){head, checked}) != load_be32(head + checked)) {
        return STATUS_CORRUPT;
    }
    if (load_be32(head + 8) != VERSION) {
        return STATUS_UNSUPPORTED;
    }
    *kept = (struct kept_records){.group = group, .turn = load_be32(head + 12),
        .mark = load_be64(head + 24), .damaged = head[40] != 0};
    return take_records(block, kept, load_be64(head + 32));
}

enum status kept_records_read(const char *groups_directory, uint64_t group,
    struct kept_records *kept)
{
    char path[FILE_PATH_MAX];
    struct block *block = NULL;
    *kept = (struct kept_records){.group = group};
    checkpoint_path(groups_directory, group, "/records", path);
    enum status status = read_block(path, &block);
    if (status == STATUS_NOT_FOUND) {
        return status; /* as nearly always; nothing is logged */
    }
    if (status == STATUS_OK) {
        status = take(block, group, kept);
    }
    block_unref(block);
    if (status == STATUS_UNSUPPORTED) {
        log_error("replica", "%s has a version that is not supported; this build reads version %d.",
            path, VERSION);
    } else if (status != STATUS_OK) {
        log_warn("replica", "Cannot read the spilled records in %s: %s.", path,
                 status_text(status));
    }
    if (status != STATUS_OK) {
        kept_records_free(kept);
    }
    return status;
}

enum status kept_records_remove(const char *groups_directory, uint64_t group)
{
    char path[FILE_PATH_MAX];
    checkpoint_path(groups_directory, group, "/records", path);
    bool exists;
    enum status status = file_exists(path, &exists);
    if (status != STATUS_OK || !exists) {
        return status;
    }
    status = file_remove(path);
    return status == STATUS_OK ? file_sync_parent(path) : status;
}

void kept_records_free(struct kept_records *kept)
{
    for (size_t i = 0; i < kept->count; i++) {
        block_unref(kept->records[i].payload.block);
    }
    free(kept->records);
    *kept = (struct kept_records){0};
}
