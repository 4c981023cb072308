/* The one record of which dead letters of a topic were replayed, for every kind of run.
 *
 * A run over one source, one group, both or all has a consumer group of its own, whose offset is
 * where the next such run continues. The offset's metadata lists the exceptions: letters below it
 * that were skipped, and letters above it that were replayed one by one. A letter counts as
 * replayed if any of the four groups that can cover it says so. */
#ifndef OTTLA_CLIENT_ADMIN_REPLAY_LEDGER_H
#define OTTLA_CLIENT_ADMIN_REPLAY_LEDGER_H

#include "client/admin/group_offsets.h"
#include "client/records/dead_letter.h"

struct offset_ranges {
    struct offset_range {
        int64_t first;
        int64_t last;
    } *items; /* ascending */
    int32_t count;
};

/* One group's progress in one partition. */
struct replay_mark {
    struct topic_partition key;
    int64_t offset;
    int64_t again_end; /* below it, this group's run also takes letters that were replayed */
    struct offset_ranges exceptions;
};

/* The caller sets the first three members. A failure is the client's. */
struct replay_ledger {
    struct client *client;
    struct arena *arena;
    const char *topic;
    struct {
        struct ledger_group *items;
        int32_t count;
    } groups;
};

/* The consumer group of a run. `source` and `group` may be null. */
const char *replay_ledger_group(const struct replay_ledger *ledger, const char *source,
                                const char *group);

/* That group's mark, which is zero if it has none. The ledger reads each group once. */
MUST_USE bool replay_ledger_read(struct replay_ledger *ledger, struct view source,
                                 struct view group, int32_t partition, struct replay_mark *mark);

/* Whether some run has replayed the letter at that place. */
MUST_USE bool replay_ledger_has(struct replay_ledger *ledger, int32_t partition, int64_t offset,
                                const struct dead_letter *letter, bool *is_replayed);

/* Whether this mark's runs have replayed the letter. */
bool replay_mark_covers(struct replay_mark mark, int64_t offset);

/* Adds an offset that is above all others. */
void offset_ranges_append(struct arena *arena, struct offset_ranges *ranges, int64_t offset);

/* The mark of a run that has come up to `offset`, and has skipped these letters on its way. */
struct replay_mark replay_mark_advance(struct arena *arena, struct replay_mark mark, int64_t offset,
                                       struct offset_ranges skipped);

/* The mark after the replay of one letter. */
struct replay_mark replay_mark_add(struct arena *arena, struct replay_mark mark, int64_t offset);

/* The mark as an offset to commit. To fit its metadata, it forgets the oldest skipped letters.
 * False if the single ones alone are too many. */
bool replay_mark_encode(struct arena *arena, struct replay_mark mark, struct reset_step *step);

#endif
