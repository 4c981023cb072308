/* Greedy placement: the next replica goes to the rack with the fewest replicas of the partition,
 * and there to the broker with the least load from this topic. */
#include "client/admin/plans/placement.h"

#include <assert.h>

static int32_t replicas_in_rack(struct node_infos brokers, struct ints chosen, int32_t candidate)
{
    assert(candidate >= 0 && candidate < brokers.count);
    int32_t count = 0;
    EACH(other, chosen) {
        count += view_equal(view_text(brokers.items[*other].rack),
                            view_text(brokers.items[candidate].rack));
    }
    return count;
}

/* `chosen` and the result are positions in `brokers`. Ties go to the first one from `first` on. */
static int32_t next_follower(struct node_infos brokers, const int32_t *load, struct ints chosen,
                             int32_t first)
{
    assert(chosen.count < brokers.count);
    int32_t best = -1;
    int32_t best_in_rack = INT32_MAX;
    for (int32_t step = 0; step < brokers.count; step++) {
        int32_t candidate = (first + step) % brokers.count;
        int32_t in_rack = replicas_in_rack(brokers, chosen, candidate);
        if (!ints_contain(chosen, candidate) &&
            (best < 0 || in_rack < best_in_rack ||
             (in_rack == best_in_rack && load[candidate] < load[best]))) {
            best = candidate;
            best_in_rack = in_rack;
        }
    }
    assert(best >= 0);
    return best;
}

struct replica_lists admin_place_replicas(struct arena *arena, struct node_infos brokers,
                                          int32_t partitions, int32_t replication_factor,
                                          int32_t start)
{
    assert(replication_factor >= 1 && replication_factor <= brokers.count);
    assert(start >= 0 && start < brokers.count);
    int32_t *load = ARRAY_NEW(arena, brokers.count, int32_t);
    struct replica_lists lists = {0};
    for (int32_t i = 0; i < partitions; i++) {
        int32_t leader = (start + i) % brokers.count;
        ints_add(arena, ARRAY_PUSH(arena, lists), leader);
        load[leader]++;
    }
    for (int32_t i = 0; i < partitions; i++) {
        struct ints *chosen = &lists.items[i];
        /* The first follower varies by round, so that a failed broker's leadership is spread. */
        int32_t first = chosen->items[0] + 1 + i / brokers.count;
        while (chosen->count < replication_factor) {
            int32_t follower = next_follower(brokers, load, *chosen, first);
            ints_add(arena, chosen, follower);
            load[follower]++;
        }
        EACH(position, *chosen) {
            *position = brokers.items[*position].id;
        }
    }
    return lists;
}
