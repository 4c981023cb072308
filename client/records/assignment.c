/* A sorted array of partitions. */
#include "client/records/assignment.h"

#include <string.h>

#include "base/sorted.h"

void assignment_init(struct assignment *assignment)
{
    *assignment = (struct assignment){0};
    array_arena_init(&assignment->arena);
}

struct assigned *assignment_add(struct assignment *assignment, struct view topic, int32_t partition)
{
    const char *last =
        assignment->count > 0 ? assignment->items[assignment->count - 1].topic : NULL;
    struct assigned *added = ARRAY_PUSH(&assignment->arena, *assignment);
    *added = (struct assigned){
        .topic = last != NULL && view_is(topic, last) ? last : text_of(&assignment->arena, topic),
        .partition = partition,
        .leader = -1,
        .position = -1,
        .committed = -1,
        .end = -1};
    return added;
}

static int compare_to(const struct assigned *assigned, struct view topic, int32_t partition)
{
    int order = view_compare(view_text(assigned->topic), topic);
    return order != 0 ? order
                      : (assigned->partition > partition) - (assigned->partition < partition);
}

static int compare(const void *a, const void *b)
{
    const struct assigned *right = b;
    return compare_to(a, view_text(right->topic), right->partition);
}

void assignment_sort(struct assignment *assignment)
{
    ARRAY_SORT_UNIQUE(*assignment, compare);
}

struct assigned *assignment_find(const struct assignment *assignment, struct view topic,
                                 int32_t partition)
{
    struct assigned *items = assignment->items;
    int32_t at = LOWER_BOUND(i, assignment->count, compare_to(&items[i], topic, partition) < 0);
    bool is_found = at < assignment->count && compare_to(&items[at], topic, partition) == 0;
    return is_found ? &items[at] : NULL;
}
