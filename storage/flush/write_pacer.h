/* Makes background writes yield to the journal: log flushes, compaction and catch-up.
 *
 * A sync of many megabytes fills the device's queue, and each journal write waits behind all of
 * it. While the journal is in use, background writers therefore start the writeback of their data
 * themselves, and wait for the device after each step. The later sync has little left to do.
 * Durability still rests on that sync alone. All functions may be called from any thread.
 *
 * With the journal on another device nothing yields. Writeback then starts for each piece of a log,
 * or the disk would idle until a checkpoint, and the journal would fill during it. A disk that
 * seeks gets large pieces.
 *
 * A step is ottla.background.write.bytes, or 1 MiB of direct writes. Between rounds, a log with
 * less than a piece stays in the page cache. A writeback error counts as a failed sync. Nothing
 * yields while 5/8 of the journal are in use or unwritten batches exceed the memory of the log
 * tails, because producers would soon wait for that work.
 *
 * With a journal device, logs go through the page cache and are synced after 64 MiB. A disk
 * whose fastest stamp took 10 ms or more is taken to seek. */
#ifndef OTTLA_STORAGE_FLUSH_WRITE_PACER_H
#define OTTLA_STORAGE_FLUSH_WRITE_PACER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/status.h"

struct file;

/* Start it zeroed, with a step. */
struct write_pacer {
    size_t step_bytes; /* 0: nothing is paced */
    bool has_own_disk; /* the journal is elsewhere */
    atomic_bool is_solid_state;
    _Atomic uint64_t journal_until_ms;
    _Atomic uint64_t hurry_until_ms;
    atomic_size_t started_bytes; /* since the last wait */
    _Atomic uint64_t sync_bytes; /* what a slow disk writes in the time of a sync */
};

enum {
    WRITE_PACER_UNIT_BYTES = 64 * 1024, /* a log's last, incomplete unit is left to its sync */
    WRITE_PACER_PIECE_BYTES = 8 * 1024 * 1024, /* takes a hard disk seven times as long as a seek */
    WRITE_PACER_SOLID_PIECE_BYTES = 256 * 1024, /* one operation of a cloud volume */
    WRITE_PACER_OPERATION_BYTES = 32 * 1024,    /* the least that a write counts as */
    WRITE_PACER_JOURNAL_MS = 1000,
    WRITE_PACER_HURRY_MS = 200,
};

/* The journal has written records: pace for WRITE_PACER_JOURNAL_MS. A null pacer is allowed. */
void write_pacer_note_journal(struct write_pacer *pacer);

/* The shortest time in which the disk has replaced a small file durably. */
void write_pacer_note_replace(struct write_pacer *pacer, uint64_t fastest_ns);

/* Producers will soon have to wait for background writes: do not pace for WRITE_PACER_HURRY_MS. A
 * null pacer is allowed. */
void write_pacer_hurry(struct write_pacer *pacer);

/* After how many bytes a log is synced although nothing waits for that: `min_bytes`, or up to
 * 64 MiB where slow syncs would hold up the journal. A null pacer is allowed. */
uint64_t write_pacer_sync_after_bytes(struct write_pacer *pacer, uint64_t min_bytes);

/* False for a null pacer. */
bool write_pacer_has_own_disk(const struct write_pacer *pacer);

/* Whether background work should yield now. False for a null pacer. */
bool write_pacer_is_pacing(struct write_pacer *pacer);

/* Appends like file_write. An error of the writeback is returned as a failed write, because the
 * kernel does not report it to the next sync again. A null pacer does not pace. */
MUST_USE enum status write_pacer_write(struct write_pacer *pacer, struct file *file,
                                       uint64_t position, const struct iovec *parts,
                                       int part_count);

/* Exactly this range, while background work yields. */
MUST_USE enum status write_pacer_write_range(struct write_pacer *pacer, struct file *file,
                                             uint64_t from, uint64_t to);

/* write_pacer_write's writeback, for a range that is in the page cache already. */
MUST_USE enum status write_pacer_write_back(struct write_pacer *pacer, struct file *file,
                                            uint64_t from, uint64_t to);

#endif
