/* A sorted set of partitions. For a streams group, `topic` names a subtopology and a task role. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_ASSIGNMENT_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_ASSIGNMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/uuid.h"

struct assigned {
    struct uuid topic;
    int32_t partition;
    int32_t epoch;    /* the member epoch in which the member got it (KIP-1251) */
    bool is_reported; /* the heartbeat that is being handled lists it as owned */
};

/* Zeroed: empty. */
struct assignment {
    struct assigned *items;
    size_t count;
    size_t capacity;
};

/* The partitions of one topic, in the shape of Kafka's messages. */
struct topic_run {
    struct uuid topic;
    int32_t *partitions;
    int32_t *epochs;
    int32_t count;
    struct view name; /* only from modern_visible_runs */
};

/* Append partitions in any order; assigned_sort must follow. `run->epochs` may be null. */
void assigned_add(struct assignment *set, struct uuid topic, int32_t partition, int32_t epoch);
void assigned_add_run(struct assignment *set, const struct topic_run *run, int32_t epoch);

/* Sorts the set and drops duplicates. */
void assigned_sort(struct assignment *set);

/* The partition's item, or null. */
struct assigned *assigned_find(const struct assignment *set, struct uuid topic, int32_t partition);

/* Whether both have the same partitions. */
bool assigned_equal(const struct assignment *a, const struct assignment *b);

/* Replaces `set` with `from`, which becomes empty. */
void assigned_move(struct assignment *set, struct assignment *from);

/* Releases the items; the set is empty. */
void assigned_free(struct assignment *set);

/* The set by topic, in the arena. Null when that is full. */
struct topic_run *assigned_runs(const struct assignment *set, struct arena *arena, int32_t *count);

#endif
