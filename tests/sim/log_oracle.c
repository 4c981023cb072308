/* The history and the log are both decoded into one cell for each offset, and then compared. The
 * log is read the way a read_committed consumer reads it. */
#include "tests/sim/log_oracle.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "protocol/control.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"
#include "storage/partition_log.h"

enum cell_kind { CELL_NONE, CELL_VISIBLE, CELL_ABORTED, CELL_OPEN, CELL_COMMIT, CELL_ABORT };

struct cell {
    enum cell_kind kind;
    bool is_tombstone;
    bool has_key;
    uint32_t key;    /* a checksum */
    uint32_t digest; /* of the timestamp, key, value and headers */
    int64_t producer_id;
    int64_t marker_offset; /* of the transaction, in the history; INT64_MAX while it is open */
};

struct lost_key {
    uint32_t key;
    int64_t end_offset; /* of the log after the loss */
};

struct check {
    struct log_oracle *oracle;
    struct partition_log *log;
    struct cell *truth;
    struct cell *seen;
    struct buffer scratch;
};

void log_oracle_add(struct log_oracle *oracle, struct view batch)
{
    struct batch_header header;
    enum status status = batch_read_header(batch, &header);
    assert(status == STATUS_OK && header.base_offset >= oracle->end_offset);
    (void)status;
    buffer_append(&oracle->batches, batch.data, batch.length);
    oracle->end_offset = batch_last_offset(&header) + 1;
}

void log_oracle_free(struct log_oracle *oracle)
{
    buffer_free(&oracle->batches);
    buffer_free(&oracle->lost_keys);
}

bool log_oracle_read(struct partition_log *log, int64_t offset, size_t max_bytes,
                     struct buffer *out)
{
    struct log_read read;
    enum status status = partition_log_read(log, offset, max_bytes, true, &read);
    if (status != STATUS_OK) {
        return false;
    }
    for (size_t i = 0; i < read.part_count && status == STATUS_OK; i++) {
        const struct log_part *part = &read.parts[i];
        uint8_t *bytes = buffer_extend(out, part->length_bytes);
        size_t got = part->length_bytes;
        if (part->file == NULL) {
            memcpy(bytes, part->slice.data, part->length_bytes);
        } else {
            status = file_read(part->file, part->position, bytes, part->length_bytes, &got);
        }
        status = got == part->length_bytes ? status : STATUS_CORRUPT;
    }
    log_read_release(&read);
    return status == STATUS_OK;
}

static bool fail(struct check *check, const char *what, int64_t offset)
{
    snprintf(check->oracle->why, sizeof check->oracle->why, "offset %" PRId64 ": %s", offset, what);
    return false;
}

static uint32_t checksum(struct view bytes)
{
    return bytes.data == NULL ? 1 : crc32c(bytes);
}

/* Transactional records get CELL_OPEN for now. */
static bool decode(struct check *check, struct view batch, struct cell *cells)
{
    struct batch_header header;
    struct view records;
    struct record record;
    bool commit = false;
    int32_t coordinator_epoch;
    if (batch_validate(batch, &header) != STATUS_OK ||
        batch_last_offset(&header) >= check->oracle->end_offset ||
        batch_unpack(batch, &header, INT32_MAX, &check->scratch, &records) != STATUS_OK) {
        return fail(check, "an invalid batch", header.base_offset);
    }
    enum cell_kind kind = batch_has(&header, BATCH_TRANSACTIONAL) ? CELL_OPEN : CELL_VISIBLE;
    if (batch_read_marker(batch, &commit, &coordinator_epoch) == STATUS_OK) {
        kind = commit ? CELL_COMMIT : CELL_ABORT;
    }
    struct record_iterator iterator = record_iterator_start(&header, records);
    int64_t max_timestamp = header.record_count == 0 ? header.max_timestamp : -1;
    while (record_next(&iterator, &record) == STATUS_OK) {
        cells[record.offset] = (struct cell){
            .kind = kind,
            .is_tombstone = record.value.data == NULL,
            .has_key = record.key.data != NULL,
            .key = checksum(record.key),
            .digest = checksum(record.key) * 3 + checksum(record.value) * 5 +
                      checksum(record.headers) * 7 + (uint32_t)record.timestamp * 11 +
                      (uint32_t)header.base_sequence * 13 + (uint32_t)header.leader_epoch * 17,
            .producer_id = header.producer_id,
            .marker_offset = kind == CELL_OPEN ? INT64_MAX : -1};
        max_timestamp = record.timestamp > max_timestamp ? record.timestamp : max_timestamp;
    }
    return (iterator.left_count == 0 && max_timestamp == header.max_timestamp) ||
           fail(check, "the header does not match the records", header.base_offset);
}

static void decode_history(struct check *check)
{
    struct view rest = buffer_view(&check->oracle->batches);
    struct view batch;
    struct batch_header header;
    struct cell *cells = check->truth;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        decode(check, batch, cells);
        int64_t marker = header.base_offset;
        for (int64_t at = marker - 1; batch_has(&header, BATCH_CONTROL) && at >= 0; at--) {
            if (cells[at].producer_id == header.producer_id && cells[at].kind >= CELL_COMMIT) {
                break;
            }
            if (cells[at].producer_id == header.producer_id && cells[at].kind == CELL_OPEN) {
                cells[at].kind = cells[marker].kind == CELL_COMMIT ? CELL_VISIBLE : CELL_ABORTED;
                cells[at].marker_offset = marker;
            }
        }
    }
}

void log_oracle_cut(struct log_oracle *oracle, int64_t offset)
{
    struct check check = {.oracle = oracle,
                          .truth =
                              memory_new_zero((size_t)oracle->end_offset + 1, sizeof(struct cell))};
    decode_history(&check);
    for (int64_t at = offset; at < oracle->end_offset; at++) {
        if (check.truth[at].kind == CELL_VISIBLE && check.truth[at].has_key) {
            const struct lost_key lost = {check.truth[at].key, offset};
            buffer_append(&oracle->lost_keys, &lost, sizeof lost);
        }
    }
    free(check.truth);
    buffer_free(&check.scratch);
    struct view rest = buffer_view(&oracle->batches);
    struct view batch;
    struct batch_header header;
    oracle->batches.length = 0;
    oracle->end_offset = 0;
    while (batch_next(&rest, &batch, &header) == STATUS_OK && header.base_offset < offset) {
        oracle->batches.length += batch.length;
        oracle->end_offset = batch_last_offset(&header) + 1;
    }
}

static bool has_lost_successor(const struct log_oracle *oracle, uint32_t key, int64_t offset)
{
    const struct lost_key *lost = (const void *)oracle->lost_keys.data;
    for (size_t i = 0; i < oracle->lost_keys.length / sizeof *lost; i++) {
        if (lost[i].key == key && offset < lost[i].end_offset) {
            return true;
        }
    }
    return false;
}

static bool decode_log(struct check *check)
{
    int64_t offset = partition_log_start(check->log);
    struct buffer bytes = {0};
    bool is_good = true;
    while (is_good && offset < partition_log_end(check->log)) {
        bytes.length = 0;
        is_good = (log_oracle_read(check->log, offset, 700, &bytes) && bytes.length > 0) ||
                  fail(check, "a reader does not get past it", offset);
        struct view rest = buffer_view(&bytes);
        struct view batch;
        struct batch_header header;
        while (is_good && rest.length > 0) {
            is_good = (batch_next(&rest, &batch, &header) == STATUS_OK &&
                       batch_last_offset(&header) >= offset) ||
                      fail(check, "a read is cut or goes back", offset);
            is_good = is_good && decode(check, batch, check->seen);
            offset = is_good ? batch_last_offset(&header) + 1 : offset;
        }
    }
    buffer_free(&bytes);
    return is_good;
}

static void note_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    struct check *check = context;
    for (int64_t at = first_offset; at < check->oracle->end_offset; at++) {
        struct cell *cell = &check->seen[at];
        if (cell->producer_id == producer_id && cell->kind == CELL_ABORT) {
            return;
        }
        if (cell->producer_id == producer_id && cell->kind == CELL_OPEN) {
            cell->kind = CELL_ABORTED;
        }
    }
}

static bool check_records(struct check *check, int64_t start, int64_t stable, int64_t end)
{
    struct log_oracle *oracle = check->oracle;
    int64_t first_open = end;
    for (int64_t at = end - 1; at >= 0; at--) {
        first_open = check->truth[at].marker_offset >= end ? at : first_open;
    }
    if (stable < first_open) {
        return fail(check, "a transaction stays open beyond its marker", stable);
    }
    for (int64_t at = start; at < end; at++) {
        const struct cell *truth = &check->truth[at];
        struct cell *seen = &check->seen[at];
        if (seen->kind == CELL_NONE) {
            continue;
        }
        if (seen->digest != truth->digest || seen->producer_id != truth->producer_id) {
            return fail(check, "the record has changed", at);
        }
        seen->kind = seen->kind == CELL_OPEN && at < stable ? CELL_VISIBLE : seen->kind;
        if (at < stable && seen->kind != truth->kind) {
            return fail(check, "the transaction has another outcome", at);
        }
        oracle->marker_count += seen->kind >= CELL_COMMIT;
        oracle->record_count += seen->kind < CELL_COMMIT;
        oracle->tombstone_count += seen->is_tombstone;
    }
    return true;
}

static int by_key_then_offset(const void *a, const void *b)
{
    const struct cell *left = *(const struct cell *const *)a;
    const struct cell *right = *(const struct cell *const *)b;
    return left->key != right->key ? (left->key < right->key ? -1 : 1) : (left < right ? -1 : 1);
}

static bool check_latest(struct check *check, int64_t start, int64_t stable)
{
    const struct cell **cells = memory_new_zero((size_t)stable + 1, sizeof(struct cell *));
    size_t count = 0;
    for (int64_t at = start; at < stable; at++) {
        if (check->truth[at].kind == CELL_VISIBLE && check->truth[at].has_key) {
            cells[count++] = &check->truth[at];
        }
    }
    qsort(cells, count, sizeof(struct cell *), by_key_then_offset);
    bool is_good = true;
    bool has_value = false; /* by the log, so far */
    for (size_t i = 0; i < count && is_good; i++) {
        int64_t at = cells[i] - check->truth;
        bool is_seen = check->seen[at].kind != CELL_NONE;
        has_value = is_seen ? !cells[i]->is_tombstone : has_value;
        if (i + 1 == count || cells[i + 1]->key != cells[i]->key) {
            is_good = cells[i]->is_tombstone
                          ? !has_value || fail(check, "a deleted key is back", at)
                          : is_seen || has_lost_successor(check->oracle, cells[i]->key, at) ||
                                fail(check, "the latest value is gone", at);
            has_value = false;
        }
    }
    free(cells);
    for (int64_t at = stable; at < check->oracle->end_offset && is_good; at++) {
        is_good = check->seen[at].kind != CELL_NONE || check->truth[at].kind == CELL_NONE ||
                  fail(check, "a record above the last stable offset is gone", at);
    }
    return is_good;
}

const char *log_oracle_check(struct log_oracle *oracle, struct partition_log *log)
{
    size_t count = (size_t)oracle->end_offset + 1;
    struct check check = {oracle, log, memory_new_zero(count, sizeof(struct cell)),
                          memory_new_zero(count, sizeof(struct cell))};
    int64_t start = partition_log_start(log);
    int64_t stable = partition_log_last_stable(log);
    int64_t end = partition_log_end(log);
    oracle->record_count = 0;
    oracle->tombstone_count = 0;
    oracle->marker_count = 0;
    decode_history(&check);
    bool is_good = (end <= oracle->end_offset || fail(&check, "the log is too long", end)) &&
                   decode_log(&check);
    if (is_good && partition_log_aborted(log, start, stable, note_aborted, &check) != STATUS_OK) {
        is_good = fail(&check, "the aborted transactions cannot be read", start);
    }
    is_good = is_good && check_records(&check, start, stable, end) &&
              (end < oracle->end_offset || check_latest(&check, start, stable));
    free(check.truth);
    free(check.seen);
    buffer_free(&check.scratch);
    return is_good ? NULL : oracle->why;
}
