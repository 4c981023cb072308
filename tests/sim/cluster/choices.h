/* The choices that shape a run: features, kinds of fault, sizes and intervals.
 *
 * Each is drawn from the seed and its own name. So the choices are independent, all combinations
 * occur, and a new choice changes no other. choice_table.c also lists the combinations
 * that are excluded, with their reasons. Never derive anything else from the seed.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CHOICES_H
#define OTTLA_TESTS_SIM_CLUSTER_CHOICES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* In the order of drawing: of two choices that exclude each other, the later one gives way. */
enum choice {
    CHOICE_NONE,
    /* The cluster. */
    CHOICE_BALANCE,
    CHOICE_RACKS,
    CHOICE_LEADER_RACKS,
    CHOICE_BROKERS,
    CHOICE_REPLICAS,
    CHOICE_MIXED_REPLICAS,
    CHOICE_QUORUM,
    CHOICE_DEDICATED_CONTROLLERS,
    CHOICE_FIRST_VOTERS,
    CHOICE_AUTO_JOIN,
    CHOICE_DIRS,
    CHOICE_JOURNAL_DEVICES,
    CHOICE_EPHEMERAL,
    /* Its settings. */
    CHOICE_MIN_ISR,
    CHOICE_JOURNAL_KIB,
    CHOICE_MEMORY_KIB,
    CHOICE_CHECKPOINT_MS,
    CHOICE_CACHING,
    CHOICE_SHARED_GROUPS,
    CHOICE_BYPASS_BYTES,
    CHOICE_OFFSETS_SEGMENT_BYTES,
    CHOICE_EAGER_SNAPSHOTS,
    CHOICE_SPLIT_SNAPSHOTS,
    CHOICE_OVERLAPPING_SYNCS,
    CHOICE_EAGER_ERASURE,
    CHOICE_EAGER_RUNS,
    CHOICE_LARGE_ROUNDS,
    CHOICE_WRITING_NEIGHBOUR,
    CHOICE_PROXIES,
    CHOICE_TIME_SLICES,
    CHOICE_TIERS,
    CHOICE_REMOTE_GRACE,
    CHOICE_LOCAL_RETENTION,
    /* Its clients. */
    CHOICE_PRODUCERS,
    CHOICE_COMMITTERS,
    CHOICE_ADMINS,
    CHOICE_TOPIC_NAMES,
    CHOICE_ADMIN_PACE_MS,
    CHOICE_MEMBERS,
    CHOICE_READERS,
    CHOICE_RETENTION,
    CHOICE_MOVER,
    CHOICE_BUSY_CLIENTS,
    CHOICE_TRANSACTIONS,
    CHOICE_COMPACTED_TRANSACTIONS,
    CHOICE_ZOMBIES,
    CHOICE_KEYS,
    CHOICE_LASTING_TOMBSTONES,
    CHOICE_DELAY,
    CHOICE_SMALL_DELAY_SEGMENTS,
    CHOICE_DELAY_RETENTION,
    CHOICE_IMPORTS,
    CHOICE_COMPACTED_IMPORTS,
    /* Its faults. */
    CHOICE_FAULTS,
    CHOICE_FAULT_SECONDS,
    CHOICE_FAULT_PACE_MS,
    CHOICE_HURRY,
    CHOICE_LULL,
    CHOICE_SHAKY_LEADERS,
    CHOICE_FLIPS,
    CHOICE_LOST_WRITES,
    CHOICE_KILL,
    CHOICE_POWER_CUT,
    CHOICE_PAUSE,
    CHOICE_CUT,
    CHOICE_ONE_WAY_CUT,
    CHOICE_ISOLATION,
    CHOICE_SLOW_LINK,
    CHOICE_SLOW_DISK,
    CHOICE_STALLED_DISK,
    CHOICE_CLOCK_JUMP,
    CHOICE_TOTAL_POWER_CUT,
    CHOICE_LOST_DISK,
    CHOICE_TORN_WRITE,
    CHOICE_HALVES,
    CHOICE_FULL_DISK,
    CHOICE_FAILING_DISK,
    CHOICE_LOST_WITNESS,
    CHOICE_CORRUPT_CHECKPOINT,
    CHOICE_RETURNING_LEADER,
    CHOICE_UNREADABLE_DISK,
    CHOICE_TOTAL_SHUTDOWN,
    CHOICE_LOST_CONTROLLER,
    CHOICE_FAILING_LOOKUPS,
    CHOICE_LATE_METADATA,
    CHOICE_NARROW_CARD,
    CHOICE_STALLED_LOGS,
    CHOICE_OLDER_FILE,
    CHOICE_ABSENT_DISK,
    CHOICE_SNAPSHOT,
    /* Faults during and after its recovery. */
    CHOICE_BROKEN_LINK,
    CHOICE_LAST_FAULT,
    CHOICE_LAST_STOP,
    CHOICE_COUNT
};

enum quorum_choice { QUORUM_STATIC, QUORUM_ONE_VOTER, QUORUM_DYNAMIC };
enum retention_choice { RETENTION_NONE, RETENTION_GROUPS, RETENTION_DISK };
enum lull_choice { LULL_NONE, LULL_CALM, LULL_LOST_MAJORITY, LULL_LOST_CONTROLLERS };
enum last_stop_choice { LAST_STOP_SIGTERM, LAST_STOP_KILL, LAST_STOP_POWER };
enum last_fault_choice {
    LAST_FAULT_NONE,
    LAST_FAULT_DEAD_NODE,
    LAST_FAULT_HUNG_DISK,
    LAST_FAULT_BROKEN_LINK
};

/* Draws all choices for this seed. */
void choices_draw(uint64_t seed);

/* The value that was drawn; 0 or 1 for a choice between off and on. */
int chosen(enum choice choice);

/* True for one seed in so many. For what lies outside the main run, and so needs no pairs. */
bool choices_chance(uint64_t seed, const char *name, uint64_t once_in);

/* Fixes a choice for all seeds, from "NAME" (on) or "NAME=VALUE". False if there is no such choice
 * or value, or if an earlier call excludes it. */
bool choices_force(const char *text);

/* The options that repeat the calls of choices_force, each followed by a space. */
const char *choices_forced_options(void);

/* Prints the drawn values to stderr. */
void choices_tell(void);

/* Counts the pairs of values that none of these seeds has together, although no reason is stated,
 * and prints the first `max_printed`. Draws again, so not during a run. */
size_t choices_report_unmet(uint64_t first_seed, uint64_t count, size_t max_printed);

#endif
