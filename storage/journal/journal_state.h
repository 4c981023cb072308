/* The journal's inside, shared by its few source files and nobody else.
 *
 * Threads: `lock` guards what submitters touch (the first block of fields). `groups_lock` guards
 * the groups table, which marks change from any thread. Everything else belongs to the writer: the
 * journal's thread, or whoever calls journal_run_once. The locks are never held together, nor
 * during input and output or callbacks.
 */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_STATE_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_STATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "storage/journal/journal.h"
#include "storage/journal/journal_erase.h"
#include "storage/journal/journal_frame.h"
#include "storage/journal/journal_groups.h"
#include "storage/journal/journal_preallocate.h"
#include "storage/journal/journal_ring.h"
#include "storage/journal/journal_timing.h"

enum { JOURNAL_WRITE_FRAMES = 4, JOURNAL_MAX_FRAMES = 8 };

/* Adjacent frames that share one synchronous write. */
struct journal_write {
    struct journal_job job;
    struct file *file;        /* the ring's */
    uint64_t position;
    struct journal_frame *frames[JOURNAL_WRITE_FRAMES];
    unsigned frame_count;
    struct list ops;          /* those that end in these frames */
    uint64_t oldest;          /* generation, as the frames say */
    uint64_t next_oldest;     /* as frames may say once these are durable */
    struct journal_sample sample;
};

struct journal {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct list pending;      /* submitted, not yet seen by the writer */
    bool nudged;              /* something changed that the writer may wait for */
    bool stopping;
    enum status status;       /* the failure that stopped writing */
    struct journal_stats stats;

    pthread_mutex_t groups_lock;
    struct journal_groups *groups;

    struct journal_handler handler;
    struct journal_settings settings;
    pthread_t thread;
    struct journal_ring ring;
    struct thread_pool *pool; /* journal_jobs.h */
    struct journal_preallocation preallocation;
    struct journal_erasure erasure;
    struct journal_timing timing;
    struct journal_write writes[JOURNAL_MAX_WRITES]; /* a ring of those in flight */
    unsigned first_write;
    unsigned write_count;
    struct journal_frame *frame; /* being filled */
    struct journal_frame *spare_frames[JOURNAL_MAX_FRAMES];
    unsigned spare_count;
    unsigned frames_in_flight;
    size_t waiting_records;   /* in `taken`, without background operations */
    size_t last_write_bytes;
    uint64_t busy_until_ns;
    uint64_t due_ns;          /* of the next write; UINT64_MAX: none waits for a time */
    uint64_t expired_ns;      /* the `due_ns` that the last wait has reached; 0: none */
    struct list taken;        /* to be packed; the first may be packed in part */
    struct list packed;       /* end in the frame being filled */
    size_t record_at;         /* next record of the first op in `taken` */
    size_t payload_at;        /* next payload byte of that record */
    uint64_t sequence;        /* of the last frame filled */
    uint64_t synced;          /* frames up to here are durable */
    uint64_t synced_oldest;   /* the oldest generation that is needed, by those frames */
    uint64_t now_ms;
    uint64_t last_write_ms;
    uint64_t last_pressure_ms;
    bool opened;              /* a frame was written since the open */
    bool sealed;              /* nothing to vouch for */
    bool stalled;
    bool has_shrunk;          /* the ring has given up space since the open */
    atomic_bool running;      /* the owner has begun; see journal_running */
    atomic_bool may_overflow; /* for the next write; see journal_allow_overflow */
};

/* Moves what was submitted to `taken`. */
void journal_take_pending(struct journal *journal);

/* Writes a frame of the votes and marks that fit in `limit_bytes`, which may be none, and waits for
 * it. A failure stops the journal. */
MUST_USE enum status journal_write_frame(struct journal *journal, size_t limit_bytes);

/* Whether a write may start before those in flight have ended. */
bool journal_can_overlap(const struct journal *journal);

/* Starts a write of taken operations, whose first frame has up to `limit_bytes`. Waits for it
 * unless `overlaps`. */
void journal_write_operations(struct journal *journal, size_t limit_bytes, bool overlaps);

/* Completes the writes that have ended, in order. Returns whether there were any. */
bool journal_complete_writes(struct journal *journal);

/* Without threads: performs the latest write that is in flight. False if there is none. */
bool journal_perform_last_write(struct journal *journal);

/* Waits for all writes and completes them. Returns the journal's status. */
MUST_USE enum status journal_sync(struct journal *journal);

/* Frees the unused frames but `kept`. */
void journal_trim_frames(struct journal *journal, unsigned kept);

/* The writer can go no further: everything waiting and everything later ends with the status. */
void journal_fail(struct journal *journal, enum status status);

/* Ends all operations that wait with the status. */
void journal_end_all(struct journal *journal, enum status status);

/* Sees to it that the next frame has somewhere to go. False: it has not, the ring is full (or
 * failed). */
bool journal_make_room(struct journal *journal, size_t *limit_bytes);

/* The room for the next frame in the current file. */
size_t journal_usable_room(struct journal *journal);

/* Whether some file older than the current one could be freed: no entry in it is needed. */
bool journal_can_free(struct journal *journal);

/* Asks for the checkpoints that free the files up to this generation. If that is the current one,
 * the next file begins, unless the ring or the disk is short of room. */
MUST_USE enum status journal_leave_files(struct journal *journal, uint64_t generation);

/* The part of journal_tend_ring that delays no write. */
bool journal_extend_ring(struct journal *journal);

/* Background work on the ring: frees, grows, fills. Whether it did something. */
bool journal_tend_ring(struct journal *journal);

#endif
