/* The journal: one sequence of durable records shared by all partition groups of a data directory.
 *
 * It is a ring of preallocated, fully written files in one directory. Records that wait are packed
 * into a frame and written with one direct, synchronous write; while it runs the next frame fills,
 * so that the batch forms itself and one write serves all groups. When a frame is on the disk, the
 * operations inside it are done, in the order they were submitted.
 *
 * Nothing is read back while running. At open every live record is replayed in order; the caller
 * rebuilds its groups from them. A file of the ring is used again when no group needs a record in
 * it: the caller says so with journal_mark after a checkpoint, and copies what no checkpoint can
 * cover; the latest votes move on by themselves.
 *
 * A full ring makes writes wait, but never a write that the oldest file itself waits for. The ring
 * then overflows its size by another file, which is removed when it is free again.
 *
 * A failed write or sync is final: the operation, all that wait and all later ones end with that
 * status, and `failed` is called once. Only a new journal_open recovers.
 *
 * Damage found at open: see struct journal_damage. An incomplete last frame (a torn write, never
 * acknowledged) is cut with a line in the log. Anything that is missing or fails its check although
 * a later frame vouches for it is reported and never cut.
 */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/block.h"
#include "base/list.h"
#include "base/status.h"

/* A directory with this file has its journal elsewhere (storage/dirs/journal_link.h). */
#define JOURNAL_LOCATION_NAME "location"

struct disk_space;
struct journal;
struct write_pacer;

enum journal_kind {
    JOURNAL_ENTRY = 1,    /* a Raft entry: entry_kind, term, index, tag, payload */
    JOURNAL_VOTE = 2,     /* term, voted_for, tag, index: the group's hard state; the latest one
                             counts. What tag and index mean is the caller's business */
    JOURNAL_TRUNCATE = 3, /* index: earlier entries with this index or a higher one are void */
    JOURNAL_MARK = 4,     /* index: entries up to and with it are not needed; replay only */
    JOURNAL_FORGET = 5,   /* the group is gone with all its earlier records; replay only */
    JOURNAL_ANEW = 6,     /* a FORGET and then a VOTE, both or none of them */
    JOURNAL_COPY = 7,     /* an ENTRY that stands earlier in the journal already */
    JOURNAL_COPIED = 8,   /* the copies before it are all that the group has: what stood earlier is
                             void, and no longer holds its file */
    JOURNAL_KIND_LAST = JOURNAL_COPIED
};

/* The group has a checkpoint. Marks are dropped with their file, so the journal sets this in the
 * votes that it moves on after one. The caller sets it in its own votes. */
enum { JOURNAL_VOTE_CHECKPOINTED = 1 };

/* One record. Which fields count depends on the kind; the others must be 0. */
struct journal_record {
    enum journal_kind kind;
    uint8_t entry_kind;   /* of an entry: raft's kind, opaque to the journal. Of a vote: 0 or
                             JOURNAL_VOTE_CHECKPOINTED */
    int32_t voted_for;    /* node id, -1 for none */
    uint32_t tag;         /* opaque to the journal, kept with an entry or a vote */
    uint64_t group;
    uint64_t term;
    uint64_t index;
    struct slice payload; /* entries only; may be empty with a null block. At most
                             JOURNAL_PAYLOAD_MAX bytes; may be larger than a file of the ring */
};

enum { JOURNAL_PAYLOAD_MAX = 512 * 1024 * 1024 };

/* The bytes that a record takes besides its payload, and the size up to which records should be
 * joined into one operation. */
enum { JOURNAL_RECORD_OVERHEAD = 64, JOURNAL_OP_BYTES = 60 * 1024 };

/* Something to be made durable. Memory is the caller's; it and the records array stay untouched
 * from submit to done. The journal holds its own references on the payload blocks meanwhile. */
struct journal_op {
    struct list_link link; /* the journal's; start it zeroed */
    const struct journal_record *records;
    size_t record_count;
    /* Called once on the journal's thread (or inside journal_run_once). With STATUS_OK the records
     * are on the disk. May free the op and may submit others; must not block. */
    void (*done)(struct journal_op *op, enum status status);
    bool keeps_payloads; /* the caller holds them until `done`, so the journal does not */
    bool is_background;  /* no response waits for it */
    struct journal_layout *layout; /* see journal_op_lay_out; start it null */
};

/* What is wrong, found at open. The records of [position, position + length) of the file are
 * lost. */
struct journal_damage {
    char file[64];      /* name inside the journal's directory */
    uint64_t position;  /* byte in the file */
    uint64_t length_bytes;
    bool group_known;   /* the record's header was whole: only this group, at this index, is hit;
                           otherwise any group may have lost records, votes included */
    uint64_t group;
    uint64_t term;
    uint64_t index;
    enum journal_kind kind;
    bool missing_file;  /* a whole file of the ring is not there; position and length are 0 */
};

struct journal_settings {
    const char *directory;     /* made when missing; the parent must exist */
    uint64_t file_bytes;       /* size of a new file of the ring; 0 means 16 MiB. Rounded down to a
                                  multiple of 4096 and to a quarter of size_bytes; min 64 KiB */
    uint64_t size_bytes;       /* the ring grows up to this, at least four files; 0: 512 MiB */
    uint32_t seal_after_ms;    /* after this long without work one empty frame is written, which
                                  vouches for the last one; 0 means 100 */
    uint64_t erase_interval_ms; /* a record is overwritten about two of these after its write, if
                                   its group checkpoints when asked; 0: only by later records */
    bool threaded;             /* false: no thread is started, the owner calls journal_run_once
                                  (simulation); everything else is the same */
    bool overlaps;             /* without a thread: writes overlap and end in reverse order */
    bool is_separate;          /* it is not on the device of `space`; the whole ring is allocated at
                                  the open, so a device that fills later does not stop it */
    uint64_t min_sequence;     /* it is known to have synced this frame; else STATUS_CORRUPT */
    struct write_pacer *pacer; /* learns of writes and of a filling ring; not owned; may be null */
    struct disk_space *space;  /* not owned; may be null */
};

/* A request to release the oldest files of a ring that is filling up. */
struct journal_pressure {
    const uint64_t *groups; /* that have entries in those files */
    size_t count;
    bool is_stalled;   /* nothing is written until there is room */
    bool wants_copies; /* copies would gain space, and elections have had their turn */
};

/* What the journal tells its owner. `replay` and `damage` run inside journal_open on the calling
 * thread; the others on the journal's thread. */
struct journal_handler {
    void *context;
    /* A live record, in journal order. Take a reference on payload.block to keep the payload.
     * Entries may be below a mark that comes later, or void by a later truncation. */
    void (*replay)(void *context, const struct journal_record *record);
    /* Called at the place in the replay where records are missing. */
    void (*damage)(void *context, const struct journal_damage *damage);
    /* The groups should checkpoint and journal_mark, or submit copies: one operation of all that
     * they have, in order, with COPIED at its end. The request is valid during the call. */
    void (*pressure)(void *context, const struct journal_pressure *pressure);
    /* A write, sync or growth failed for good. Called once. */
    void (*failed)(void *context, enum status status);
    /* Called before and after the `done` callbacks of one write. Both may be null. */
    void (*begin_completions)(void);
    void (*end_completions)(void);
};

struct journal_stats {
    uint64_t frames;         /* writes so far */
    uint64_t records;
    uint64_t written_bytes;  /* frames with their padding */
    uint64_t payload_bytes;
    uint64_t capacity_bytes; /* of the ring as it is now */
    uint64_t limit_bytes;    /* that it may grow to, without overflow */
    uint64_t used_bytes;     /* files that some group still needs, and the current one */
    uint64_t write_ns;       /* time spent in writes and syncs */
    uint64_t longest_write_ns;
    uint64_t busy_ns;        /* time during which a response waited for a write in flight */
    uint64_t sync_bytes;     /* journal_timing_sync_bytes */
    uint64_t stalls;
    uint64_t synced_sequence; /* of the last durable frame */
    bool is_stalled;         /* the latest stall goes on */
    bool direct;             /* whether the file system took direct writes */
};

/* Opens or makes the journal, replays what it holds and starts the writer. The settings are copied.
 * Errors: as io/file.h; STATUS_UNSUPPORTED for a newer format. Damage is no error, unless a file is
 * missing and no frame is left whole (STATUS_CORRUPT). */
MUST_USE enum status journal_open(const struct journal_settings *settings,
    const struct journal_handler *handler, struct journal **journal);

/* Writes what was submitted, a last frame that vouches for everything, and closes. Nobody may call
 * into the journal any more. */
void journal_close(struct journal *journal);

/* Closes without writing anything more; operations that wait end with STATUS_CLOSED. For a
 * directory that failed, and for simulated crashes. */
void journal_abandon(struct journal *journal);

/* Optional, before the submit: copies and checksums the records on the calling thread instead of
 * the journal's. After `done`, the caller passes `layout` to memory_free. */
void journal_op_lay_out(struct journal_op *op);

/* Adds an operation (records but marks). From any thread; never blocks on the disk. The
 * order of submits is the order in the journal. */
void journal_submit(struct journal *journal, struct journal_op *op);

/* Like journal_submit for each operation of the list, which is empty afterwards. It takes the lock
 * and wakes the writer once. */
void journal_submit_all(struct journal *journal, struct list *ops);

/* The owner's groups are open and respond to `pressure`. Until then a full ring always overflows.
 * From now on one file is kept free, for a start on a disk without room. From any thread. */
void journal_running(struct journal *journal);

/* A group that stalls the journal cannot checkpoint before some write has ended, such as its vote
 * or its copies. Lets the next write overflow the ring. From any thread. */
void journal_allow_overflow(struct journal *journal);

/* The group needs nothing up to and with this index any more: a checkpoint on the disk vouches for
 * it. Counts at once; a record of it goes into the next frame. From any thread. */
void journal_mark(struct journal *journal, uint64_t group, uint64_t index);

/* The group is gone: its files are free at once, and a record follows in the order of submits, so
 * that a replay has nothing of it but what is submitted later: the id may come back. From any
 * thread. */
void journal_forget(struct journal *journal, uint64_t group);

/* One turn of the writer: the next frame, or some background work. For threaded = false only.
 * Returns whether it did anything. `now_ms` drives sealing. */
bool journal_run_once(struct journal *journal, uint64_t now_ms);

/* STATUS_OK while the journal takes writes, else the failure that stopped it. From any thread. */
enum status journal_status(struct journal *journal);

/* The largest record payload that the journal can always store once earlier records are
 * checkpointed: 112 MiB with the default settings, at least 6 MiB with any that the broker accepts.
 * A larger record may fill the ring by itself. Constant while the journal is open. From any
 * thread. */
size_t journal_max_payload_bytes(const struct journal *journal);

/* The lower limit for a partition group with other replicas: an eighth of the ring. Such a record
 * stays uncommitted until a majority has it, so it shares the ring with the uncommitted records of
 * other leaders and, without a majority, with its own copy. From any thread. */
size_t journal_max_uncommitted_payload_bytes(const struct journal *journal);

/* A snapshot of the counters. From any thread. */
void journal_read_stats(struct journal *journal, struct journal_stats *stats);

#endif
