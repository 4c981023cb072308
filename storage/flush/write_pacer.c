/* Small writes to many logs add up to one step, so that they do not wait one by one. The wait is
 * for the last range only: a device serves requests roughly in order. */
#include "storage/flush/write_pacer.h"

#include <assert.h>

#include "io/clock.h"
#include "io/file.h"

void write_pacer_note_journal(struct write_pacer *pacer)
{
    if (pacer != NULL) {
        atomic_store_explicit(&pacer->journal_until_ms,
                              clock_monotonic_ms() + WRITE_PACER_JOURNAL_MS, memory_order_relaxed);
    }
}

void write_pacer_note_replace(struct write_pacer *pacer, uint64_t fastest_ns)
{
    enum { TWO_SEEKS_NS = 10 * 1000 * 1000 };
    atomic_store(&pacer->is_solid_state, fastest_ns < TWO_SEEKS_NS);
}

void write_pacer_hurry(struct write_pacer *pacer)
{
    if (pacer != NULL) {
        atomic_store(&pacer->hurry_until_ms, clock_monotonic_ms() + WRITE_PACER_HURRY_MS);
    }
}

bool write_pacer_has_own_disk(const struct write_pacer *pacer)
{
    return pacer != NULL && pacer->has_own_disk;
}

uint64_t write_pacer_sync_after_bytes(struct write_pacer *pacer, uint64_t min_bytes)
{
    /* A log's sync takes up to five flushes. */
    enum { SYNC_TIMES = 64, MAX_BYTES = 64 * 1024 * 1024 };
    uint64_t bytes = pacer != NULL ? atomic_load(&pacer->sync_bytes) * SYNC_TIMES : 0;
    bytes = bytes < MAX_BYTES && !write_pacer_has_own_disk(pacer) ? bytes : MAX_BYTES;
    return bytes > min_bytes ? bytes : min_bytes;
}

bool write_pacer_is_pacing(struct write_pacer *pacer)
{
    if (pacer == NULL || pacer->step_bytes == 0) {
        return false;
    }
    uint64_t now_ms = clock_monotonic_ms();
    return now_ms < atomic_load(&pacer->journal_until_ms) &&
           now_ms >= atomic_load(&pacer->hurry_until_ms);
}

enum status write_pacer_write_range(struct write_pacer *pacer, struct file *file, uint64_t from,
                                    uint64_t to)
{
    if (from >= to || !write_pacer_is_pacing(pacer)) {
        return STATUS_OK;
    }
    size_t step = pacer->step_bytes + (-pacer->step_bytes % WRITE_PACER_UNIT_BYTES);
    enum status status = STATUS_OK;
    assert(step >= WRITE_PACER_UNIT_BYTES);
    while (from < to && status == STATUS_OK && write_pacer_is_pacing(pacer)) {
        size_t length = to - from < step ? (size_t)(to - from) : step;
        size_t cost = length > WRITE_PACER_OPERATION_BYTES ? length : WRITE_PACER_OPERATION_BYTES;
        bool waits = atomic_fetch_add(&pacer->started_bytes, cost) + cost >= step;
        if (waits) {
            atomic_store(&pacer->started_bytes, 0);
        }
        status = file_write_back(file, from, length, waits);
        from += length;
    }
    return status;
}

enum status write_pacer_write(struct write_pacer *pacer, struct file *file, uint64_t position,
                              const struct iovec *parts, int part_count)
{
    assert(part_count >= 0);
    enum status status = file_write(file, position, parts, part_count);
    uint64_t end = position;
    for (int i = 0; i < part_count; i++) {
        end += parts[i].iov_len;
    }
    return status == STATUS_OK ? write_pacer_write_back(pacer, file, position, end) : status;
}

enum status write_pacer_write_back(struct write_pacer *pacer, struct file *file, uint64_t from,
                                   uint64_t to)
{
    if (write_pacer_has_own_disk(pacer)) {
        uint64_t piece = atomic_load(&pacer->is_solid_state) ? WRITE_PACER_SOLID_PIECE_BYTES
                                                             : WRITE_PACER_PIECE_BYTES;
        from -= from % piece;
        to -= to % piece;
        return from < to ? file_write_back(file, from, (size_t)(to - from), false) : STATUS_OK;
    }
    return write_pacer_write_range(pacer, file, from - from % WRITE_PACER_UNIT_BYTES,
                                   to - to % WRITE_PACER_UNIT_BYTES);
}
