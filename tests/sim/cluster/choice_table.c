/* The values of each choice with their weights, and the excluded combinations. */
#include "tests/sim/cluster/choice_table.h"

#define ONE_IN(count) {{0, (count) - 1}, {1, 1}}
#define MOSTLY(count) {{0, 1}, {1, (count) - 1}}
#define FAULT(name) {name, MOSTLY(3), {CHOICE_FAULTS, 1}}

const struct choice_row choice_rows[CHOICE_COUNT] = {
    [CHOICE_BALANCE] = {"balance", ONE_IN(8)},
    [CHOICE_RACKS] = {"racks", MOSTLY(3), {CHOICE_BALANCE, 1}},
    [CHOICE_LEADER_RACKS] = {"leader-racks", ONE_IN(2), {CHOICE_BALANCE, 1}},
    /* Large clusters take long. */
    [CHOICE_BROKERS] = {"brokers", {{1, 4}, {3, 16}, {4, 5}, {5, 4}, {6, 2}, {7, 2}}},
    [CHOICE_REPLICAS] = {"replicas", {{1, 1}, {2, 2}, {3, 9}}},
    [CHOICE_MIXED_REPLICAS] = {"mixed-replicas", ONE_IN(4)},
    [CHOICE_QUORUM] = {"quorum", {{QUORUM_STATIC, 3}, {QUORUM_ONE_VOTER, 1}, {QUORUM_DYNAMIC, 4}}},
    [CHOICE_DEDICATED_CONTROLLERS] = {"dedicated-controllers", ONE_IN(3)},
    [CHOICE_FIRST_VOTERS] = {"first-voters", {{1, 2}, {3, 1}}, {CHOICE_QUORUM, QUORUM_DYNAMIC}},
    [CHOICE_AUTO_JOIN] = {"auto-join", ONE_IN(4), {CHOICE_QUORUM, QUORUM_DYNAMIC}},
    [CHOICE_DIRS] = {"dirs", {{1, 5}, {3, 2}}},
    [CHOICE_JOURNAL_DEVICES] = {"journal-devices", ONE_IN(3)},

    [CHOICE_MIN_ISR] = {"min-isr", {{1, 3}, {3, 1}}},
    [CHOICE_JOURNAL_KIB] = {"journal-kib", {{512, 1}, {2048, 1}, {32768, 2}}},
    [CHOICE_CHECKPOINT_MS] = {"checkpoint-ms", {{1000, 1}, {5000, 2}, {60000, 1}}},
    [CHOICE_CACHING] = {"caching", ONE_IN(4)},
    [CHOICE_SHARED_GROUPS] = {"shared-groups", MOSTLY(4)},
    /* Most runs place some of their batches, so that both ways mix in a log. */
    [CHOICE_BYPASS_BYTES] = {"bypass-bytes", {{0, 1}, {25, 1}, {80, 1}, {105, 1}, {130, 1}}},
    [CHOICE_OFFSETS_SEGMENT_BYTES] = {"offsets-segment-bytes", {{1500, 2}, {104857600, 1}}},
    [CHOICE_EAGER_SNAPSHOTS] = {"eager-snapshots", ONE_IN(6)},
    [CHOICE_SPLIT_SNAPSHOTS] = {"split-snapshots", ONE_IN(3)},
    [CHOICE_OVERLAPPING_SYNCS] = {"overlapping-syncs", ONE_IN(3)},
    [CHOICE_EAGER_ERASURE] = {"eager-erasure", ONE_IN(3)},
    [CHOICE_EAGER_RUNS] = {"eager-runs", ONE_IN(2)},
    [CHOICE_LARGE_ROUNDS] = {"large-rounds", MOSTLY(3)},
    [CHOICE_TIME_SLICES] = {"time-slices", ONE_IN(3)},
    [CHOICE_TIERS] = {"tiers", ONE_IN(8)},
    [CHOICE_REMOTE_GRACE] = {"remote-grace", ONE_IN(2), {CHOICE_TIERS, 1}},
    [CHOICE_LOCAL_RETENTION] = {"local-retention", MOSTLY(3), {CHOICE_TIERS, 1}},

    [CHOICE_PRODUCERS] = {"producers", {{2, 1}, {3, 1}, {4, 1}, {5, 1}}},
    [CHOICE_COMMITTERS] = {"committers", {{1, 1}, {2, 1}, {3, 1}}},
    [CHOICE_ADMINS] = {"admins", {{1, 1}, {2, 1}}},
    [CHOICE_TOPIC_NAMES] = {"topic-names", {{2, 1}, {6, 1}}},
    [CHOICE_ADMIN_PACE_MS] = {"admin-pace-ms", {{900, 1}, {4000, 1}}},
    [CHOICE_MEMBERS] = {"members", {{0, 1}, {2, 1}, {3, 1}}},
    [CHOICE_MOVER] = {"mover", ONE_IN(2)},
    [CHOICE_BUSY_CLIENTS] = {"busy-clients", ONE_IN(8)},
    [CHOICE_TRANSACTIONS] = {"transactions", ONE_IN(2)},
    [CHOICE_COMPACTED_TRANSACTIONS] = {"compacted-transactions",
                                       ONE_IN(2),
                                       {CHOICE_TRANSACTIONS, 1}},
    [CHOICE_ZOMBIES] = {"zombies", ONE_IN(2), {CHOICE_TRANSACTIONS, 1}},
    [CHOICE_KEYS] = {"keys", ONE_IN(2)},
    [CHOICE_LASTING_TOMBSTONES] = {"lasting-tombstones", ONE_IN(4), {CHOICE_KEYS, 1}},
    [CHOICE_DELAY] = {"delay", ONE_IN(3)},
    [CHOICE_SMALL_DELAY_SEGMENTS] = {"small-delay-segments", ONE_IN(2), {CHOICE_DELAY, 1}},
    [CHOICE_DELAY_RETENTION] = {"delay-retention", ONE_IN(4), {CHOICE_DELAY, 1}},
    [CHOICE_IMPORTS] = {"imports", ONE_IN(3)},
    [CHOICE_COMPACTED_IMPORTS] = {"compacted-imports", ONE_IN(2), {CHOICE_IMPORTS, 1}},

    [CHOICE_FAULTS] = {"faults", MOSTLY(10)},
    [CHOICE_FAULT_SECONDS] = {"fault-seconds", {{7, 1}, {14, 1}, {21, 1}, {28, 1}}},
    [CHOICE_FAULT_PACE_MS] = {"fault-pace-ms",
                              {{500, 1}, {1200, 1}, {2200, 1}, {3200, 1}},
                              {CHOICE_FAULTS, 1}},
    [CHOICE_HURRY] = {"hurry", {{1, 3}, {10, 1}}, {CHOICE_FAULTS, 1}},
    [CHOICE_FLIPS] = {"flips", ONE_IN(2), {CHOICE_FAULTS, 1}},
    [CHOICE_KILL] = FAULT("kill"),
    [CHOICE_POWER_CUT] = FAULT("power-cut"),
    [CHOICE_PAUSE] = FAULT("pause"),
    [CHOICE_CUT] = FAULT("cut"),
    [CHOICE_ONE_WAY_CUT] = FAULT("one-way-cut"),
    [CHOICE_ISOLATION] = FAULT("isolation"),
    [CHOICE_SLOW_LINK] = FAULT("slow-link"),
    [CHOICE_SLOW_DISK] = FAULT("slow-disk"),
    [CHOICE_STALLED_DISK] = FAULT("stalled-disk"),
    [CHOICE_CLOCK_JUMP] = FAULT("clock-jump"),
    [CHOICE_TOTAL_POWER_CUT] = FAULT("total-power-cut"),
    [CHOICE_LOST_DISK] = FAULT("lost-disk"),
    [CHOICE_TORN_WRITE] = FAULT("torn-write"),
    [CHOICE_HALVES] = FAULT("halves"),
    [CHOICE_FULL_DISK] = FAULT("full-disk"),
    [CHOICE_FAILING_DISK] = FAULT("failing-disk"),
    [CHOICE_LOST_WITNESS] = FAULT("lost-witness"),
    [CHOICE_CORRUPT_CHECKPOINT] = FAULT("corrupt-checkpoint"),
    [CHOICE_RETURNING_LEADER] = FAULT("returning-leader"),
    [CHOICE_UNREADABLE_DISK] = FAULT("unreadable-disk"),
    [CHOICE_TOTAL_SHUTDOWN] = FAULT("total-shutdown"),
    [CHOICE_LOST_CONTROLLER] = FAULT("lost-controller"),
    [CHOICE_FAILING_LOOKUPS] = FAULT("failing-lookups"),
    [CHOICE_LATE_METADATA] = FAULT("late-metadata"),
    [CHOICE_NARROW_CARD] = FAULT("narrow-card"),
    [CHOICE_STALLED_LOGS] = FAULT("stalled-logs"),
    [CHOICE_OLDER_FILE] = FAULT("older-file"),

    [CHOICE_BROKEN_LINK] = {"broken-link", ONE_IN(3)},
    [CHOICE_LAST_FAULT] = {"last-fault",
                           {{LAST_FAULT_NONE, 4},
                            {LAST_FAULT_DEAD_NODE, 3},
                            {LAST_FAULT_HUNG_DISK, 1}}},
    [CHOICE_LAST_STOP] = {"last-stop",
                          {{LAST_STOP_SIGTERM, 1}, {LAST_STOP_KILL, 1}, {LAST_STOP_POWER, 1}}},
};

static const char only_copy[] = "the model allows no loss, and this may hit the only copy";
static const char only_voter[] = "the loss of the only controller needs ottla recover";
static const char three_nodes[] = "the fault needs exactly three nodes";
static const char needed_link[] = "the link might be the only way to the controller";
static const char alone[] = "there is no other broker";

/* clang-format off */
#define NO_DATA_LOSS(choice, value, reason)                     \
    {{choice, value}, {CHOICE_LOST_DISK, 1}, reason},           \
    {{choice, value}, {CHOICE_LOST_WITNESS, 1}, reason},        \
    {{choice, value}, {CHOICE_CORRUPT_CHECKPOINT, 1}, reason},  \
    {{choice, value}, {CHOICE_OLDER_FILE, 1}, reason}
/* clang-format on */

const struct choice_exclusion choice_exclusions[] = {
    {{CHOICE_BALANCE, 1}, {CHOICE_BROKERS, 1}, alone},
    {{CHOICE_BALANCE, 1}, {CHOICE_BROKERS, 3}, "a dead broker's replicas need a spare broker"},
    {{CHOICE_BALANCE, 1}, {CHOICE_MOVER, 0}, "the mover is the balancer's operator"},
    {{CHOICE_BROKERS, 1}, {CHOICE_REPLICAS, 2}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_REPLICAS, 3}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_MIXED_REPLICAS, 1}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_QUORUM, QUORUM_STATIC}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_QUORUM, QUORUM_DYNAMIC}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_MOVER, 1}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_CUT, 1}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_ONE_WAY_CUT, 1}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_SLOW_LINK, 1}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_LAST_FAULT, LAST_FAULT_DEAD_NODE}, alone},
    {{CHOICE_BROKERS, 1}, {CHOICE_LAST_FAULT, LAST_FAULT_HUNG_DISK}, alone},
    {{CHOICE_QUORUM, QUORUM_DYNAMIC},
     {CHOICE_DEDICATED_CONTROLLERS, 1},
     "voters.c takes every node for a candidate"},
    {{CHOICE_QUORUM, QUORUM_ONE_VOTER}, {CHOICE_BROKEN_LINK, 1}, needed_link},
    {{CHOICE_QUORUM, QUORUM_DYNAMIC}, {CHOICE_BROKEN_LINK, 1}, needed_link},
    NO_DATA_LOSS(CHOICE_REPLICAS, 1, only_copy),
    NO_DATA_LOSS(CHOICE_REPLICAS, 2, only_copy),
    NO_DATA_LOSS(CHOICE_MIXED_REPLICAS, 1, only_copy),
    NO_DATA_LOSS(CHOICE_QUORUM, QUORUM_ONE_VOTER, only_voter),
    {{CHOICE_REPLICAS, 1}, {CHOICE_FLIPS, 1}, only_copy},
    {{CHOICE_REPLICAS, 2}, {CHOICE_FLIPS, 1}, only_copy},
    {{CHOICE_QUORUM, QUORUM_ONE_VOTER}, {CHOICE_FLIPS, 1}, only_voter},
    {{CHOICE_REPLICAS, 1}, {CHOICE_CACHING, 1}, only_copy},
    {{CHOICE_MIXED_REPLICAS, 1}, {CHOICE_CACHING, 1}, only_copy},
    {{CHOICE_BROKERS, 4}, {CHOICE_LOST_WITNESS, 1}, three_nodes},
    {{CHOICE_BROKERS, 5}, {CHOICE_LOST_WITNESS, 1}, three_nodes},
    {{CHOICE_BROKERS, 6}, {CHOICE_LOST_WITNESS, 1}, three_nodes},
    {{CHOICE_BROKERS, 7}, {CHOICE_LOST_WITNESS, 1}, three_nodes},
    {{CHOICE_DEDICATED_CONTROLLERS, 1}, {CHOICE_LOST_WITNESS, 1}, three_nodes},
    {},
};
