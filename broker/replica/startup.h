/* The replicas and the journals of their data directories: the replay at a start, the removal of
 * stray data, and a journal's signals while the node runs.
 *
 * The replay sorts a journal's records by partition group into a `struct boot`, on one thread and
 * before any shard runs. It drops entries below a checkpoint as it reads, which bounds its memory.
 * Each group later takes its part once, on its own shard. `ottla recover` reads the parts of a
 * stopped node itself. */
#ifndef OTTLA_BROKER_REPLICA_STARTUP_H
#define OTTLA_BROKER_REPLICA_STARTUP_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/buffer.h"
#include "broker/replica/replicas.h"
#include "raft/raft.h"
#include "storage/checkpoint.h"
#include "storage/journal/journal.h"

struct data_dir;
struct image;

/* ---- Replay --------------------------------------------------------------------------------- */

/* The tag of a vote in the journal is an enum boot_loss, and above it the turn, which tells records
 * that were spilled to a file from older ones. */
enum { BOOT_TURN_SHIFT = 2 };

/* The recovering state that a vote records. */
enum boot_loss {
    BOOT_NOTHING_LOST = 0,
    BOOT_LOST = 1,   /* the replica is recovering, and has confirmed no leader */
    BOOT_TOLD = 2,   /* it has; the vote's index is where that leader's log ended */
    BOOT_CACHES = 3, /* the vote's index is a token of write caching */
};

/* One group's records. */
struct journal_boot {
    UT_hash_handle hh;
    uint64_t group;
    uint64_t mark; /* entries up to here are covered by a checkpoint */
    uint64_t vote_term;
    int32_t voted_for;
    uint32_t loss;        /* enum boot_loss */
    uint64_t catch_up_to; /* BOOT_TOLD only */
    uint32_t turn;
    bool is_checkpointed;           /* by the vote, which outlasts the marks */
    bool is_kept;                   /* the records are from a spill file, not from the journal */
    bool is_complete;               /* no spill file has records that these lack */
    bool is_captured;               /* it is from boot_capture, and in no struct boot */
    bool damaged;                   /* records of this group are lost */
    bool used;                      /* its group was opened */
    struct journal_record *records; /* entries and truncations above the mark, in order */
    size_t count;
    size_t capacity;
    uint64_t cache_token; /* of the vote; 0: none */
    struct buffer cached; /* struct journal_record, from cache files */
    uint64_t cached_from; /* the index of the first of them in `records`; 0: none */
    struct buffer places; /* of bypass/placed_boot.c */
};

/* All groups. */
struct boot {
    struct journal_boot *groups;
    bool all_damaged; /* records were lost of unknown groups */
};

/* The journal's replay handlers; the context is the struct boot. */
void boot_replay(void *context, const struct journal_record *record);
void boot_damage(void *context, const struct journal_damage *damage);

/* Adds the cache files of that journal's directory, after its replay. Blocks. */
MUST_USE enum status cached_boot_load(struct boot *boot, const char *journal_path);

/* The replay is over. */
void boot_replayed(struct boot *boot);

/* Takes the records of a spill file in place of the journal's, if they count. STATUS_IO: they
 * cannot be read now. With other errors, or when they are gone, the part is damaged. Blocks. */
MUST_USE enum status boot_read_kept(struct journal_boot *part, const char *groups_path);

/* The group's part; null when the journal has nothing of it. */
struct journal_boot *boot_find(const struct boot *boot, uint64_t group);

/* Whether the part holds every entry that its group ever had. Null: no. */
bool boot_is_whole(const struct journal_boot *part);

/* Whether there were other entries before or between these, which a checkpoint covered. */
bool boot_lacks_entries(const struct journal_boot *part);

/* Feeds entries, truncations and the vote into Raft. STATUS_CORRUPT when they do not fit. */
MUST_USE enum status boot_restore(const struct journal_boot *part, struct raft *raft);

/* Releases everything. */
void boot_free(struct boot *boot);

/* Appends the cached entries to the part's records, up to the first gap, and sets `cached_from`.
 * `part` may be null. */
void cached_boot_merge(struct journal_boot *part, uint64_t checkpoint_index);

/* Sets where Raft's log starts: at the checkpoint's index and term. If the checkpoint was lost, the
 * journal's mark is beyond it; the term is then one that is not above the next entry's. */
void boot_start_window(const struct journal_boot *part, const struct checkpoint *checkpoint,
                       struct raft_config *config);

/* For a stopped node, whose topics are unknown: the index of the first torn entry of the restored
 * Raft log, or 0. Searches the partition logs below `data_path`. Blocks. */
MUST_USE enum status placed_boot_find_torn(const struct journal_boot *boot, const struct raft *raft,
                                           const char *data_path, uint64_t *index);

/* ---- Stray data, on shard 0 ----------------------------------------------------------------- */

/* Removes the logs of partitions that the image does not assign to their directory, with their
 * checkpoints and journal records. Call it before any group of a topic opens; it blocks. `carrier`
 * is the metadata log. `done` may run inside the call, and the image is not used after it. */
void leftovers_discard_partitions(struct group *carrier, const struct image *image,
                                  void (*done)(void *context), void *context);

/* Once every group is open: the journals forget the groups that no shard has opened, and the stray
 * logs are deleted in the background. */
void leftovers_forget_groups(struct broker *broker);

/* The offset from which the metadata log may show that the disk is an older one; 0: none. Its vote
 * stores that until the check has passed, or all replicas have flagged their votes, because a start
 * in between finds a longer log. */
int64_t group_loss_unchecked_offset(const struct group *metadata);
void group_loss_store_unchecked(struct group *metadata, int64_t offset);

/* After the first round: removes that offset, unless a replica of an older disk is not open or has
 * not stored its check yet. */
void group_loss_end_checks(struct group *metadata);

/* ---- The journals --------------------------------------------------------------------------- */

/* The node serves, so its journals may preallocate. */
void replicas_journals_running(const struct replicas *replicas);

/* Whether the metadata directory has lost its journal, and no other voter may have had the end of
 * the metadata log: this node is the only one, or `ottla recover` has rebuilt the quorum. */
bool lost_journal_may_shorten_metadata(const struct broker *broker);

/* Releases one hold on the mark of the directory's lost journal (recovery/lost_journal.h). */
void lost_journal_release(struct replicas *replicas, int index);

/* A journal needs these groups to release its oldest file. They checkpoint, or write their
 * uncommitted entries again. One that cannot checkpoint lets a stalled journal overflow. */
void replicas_make_room(struct replicas *replicas, const struct journal_pressure *pressure);

/* The device of the directory's separate journal has failed. The replicas save their committed
 * records to the directory, which then fails (dirs/journal_watch.h). Any thread. */
void journal_device_fail(struct data_dir *dir, enum status status);

/* A directory has failed. With the metadata directory every replica goes offline. The replicas of
 * another one become placeholders, and are rebuilt elsewhere. */
void replicas_dir_failed(struct replicas *replicas, int dir, enum status status);

/* The directory's journal is closed. The shard's loop has ended. */
void replicas_journal_closed(struct replicas *replicas, int dir);

#endif
