/* Partition sets as sorted arrays. */
#include "broker/coordinator/group/modern/assignment.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/common/state_memory.h"

void assigned_add(struct assignment *set, struct uuid topic, int32_t partition, int32_t epoch)
{
    assert(set->count <= set->capacity);
    if (set->count == set->capacity) {
        set->capacity = set->capacity == 0 ? 2 : set->capacity * 2;
        set->items = state_resize(set->items, set->capacity, sizeof *set->items);
    }
    set->items[set->count++] = (struct assigned){topic, partition, epoch, false};
}

void assigned_add_run(struct assignment *set, const struct topic_run *run, int32_t epoch)
{
    for (int32_t i = 0; i < run->count; i++) {
        assigned_add(set, run->topic, run->partitions[i],
                     run->epochs != NULL ? run->epochs[i] : epoch);
    }
}

static int compare(const void *left, const void *right)
{
    const struct assigned *a = left;
    const struct assigned *b = right;
    int order = memcmp(a->topic.bytes, b->topic.bytes, UUID_BYTES);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void assigned_sort(struct assignment *set)
{
    if (set->count < 2) {
        return;
    }
    qsort(set->items, set->count, sizeof *set->items, compare);
    size_t kept = 1;
    for (size_t i = 1; i < set->count; i++) {
        if (compare(&set->items[kept - 1], &set->items[i]) != 0) {
            set->items[kept++] = set->items[i];
        }
    }
    set->count = kept;
}

struct assigned *assigned_find(const struct assignment *set, struct uuid topic, int32_t partition)
{
    const struct assigned key = {.topic = topic, .partition = partition};
    return set->count == 0 ? NULL : bsearch(&key, set->items, set->count, sizeof key, compare);
}

bool assigned_equal(const struct assignment *a, const struct assignment *b)
{
    bool is_equal = a->count == b->count;
    for (size_t i = 0; i < a->count && is_equal; i++) {
        is_equal = compare(&a->items[i], &b->items[i]) == 0;
    }
    return is_equal;
}

void assigned_move(struct assignment *set, struct assignment *from)
{
    assert(set != from);
    state_free(set->items);
    *set = *from;
    *from = (struct assignment){0};
}

void assigned_free(struct assignment *set)
{
    state_free(set->items);
    *set = (struct assignment){0};
}

static bool starts_run(const struct assignment *set, size_t i)
{
    return i == 0 || !uuid_equal(set->items[i - 1].topic, set->items[i].topic);
}

struct topic_run *assigned_runs(const struct assignment *set, struct arena *arena, int32_t *count)
{
    size_t topics = 0;
    for (size_t i = 0; i < set->count; i++) {
        topics += starts_run(set, i);
    }
    struct topic_run *runs = arena_take(arena, topics + 1, sizeof *runs);
    int32_t *partitions = arena_take(arena, 2 * set->count + 1, sizeof *partitions);
    *count = 0;
    if (runs == NULL || partitions == NULL) {
        return NULL;
    }
    int32_t *epochs = partitions + set->count;
    for (size_t i = 0; i < set->count; i++) {
        if (starts_run(set, i)) {
            runs[(*count)++] =
                (struct topic_run){set->items[i].topic, &partitions[i], &epochs[i], 0};
        }
        partitions[i] = set->items[i].partition;
        epochs[i] = set->items[i].epoch;
        runs[*count - 1].count++;
    }
    assert((size_t)*count == topics);
    return runs;
}
