/* The simple assignor of share groups. Each topic is assigned by itself. Of its partitions and its
 * subscribers, the more numerous are spread evenly over the others, and pairs stay if they can. The
 * members with the fewest partitions of other topics get the odd ones. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/share/share.h"

enum { PASSES_MAX = 8 };

struct spread {
    int32_t *bins;  /* of each item; -1: none yet */
    int32_t *loads; /* of each bin */
    int32_t each;   /* every bin takes this many */
    int32_t extra;  /* and this many more bins may take one more */
};

static bool try_place(struct spread *spread, int32_t item, int32_t bin)
{
    assert(spread->extra >= 0 && spread->loads[bin] <= spread->each + 1);
    bool takes_extra = spread->loads[bin] == spread->each && spread->extra > 0;
    if (spread->bins[item] >= 0 || (spread->loads[bin] >= spread->each && !takes_extra)) {
        return false;
    }
    spread->extra -= takes_extra;
    spread->loads[bin]++;
    spread->bins[item] = bin;
    return true;
}

/* A member's progress through the topics, which come in the order of its last target assignment. */
struct tally {
    size_t first; /* its items of the present topic there */
    size_t end;
    size_t load;        /* the partitions of other topics, new or as they were */
    int32_t subscriber; /* its index in the present topic */
    const struct assignment *last;
};

static int compare_tallies(const void *left, const void *right)
{
    const struct tally *a = *(struct tally *const *)left;
    const struct tally *b = *(struct tally *const *)right;
    return a->load != b->load ? (a->load < b->load ? -1 : 1) : a->subscriber - b->subscriber;
}

/* The topic's subscribers, the least loaded first. */
static struct tally **order_subscribers(struct assignor_input *input,
                                        const struct assignor_topic *topic, struct tally *tallies)
{
    struct tally **order =
        arena_take_unbounded(&input->arena, topic->subscriber_count, sizeof(struct tally *));
    for (int32_t s = 0; s < topic->subscriber_count; s++) {
        struct tally *tally = order[s] = &tallies[topic->subscribers[s]];
        const struct assignment *last = tally->last;
        for (tally->first = tally->end; tally->end < last->count; tally->end++) {
            int place = memcmp(&last->items[tally->end].topic, &topic->id, UUID_BYTES);
            if (place > 0) {
                break;
            }
            tally->first += place < 0;
        }
        tally->load = input->targets[topic->subscribers[s]].count + last->count - tally->end;
        tally->subscriber = s;
    }
    qsort((void *)order, (size_t)topic->subscriber_count, sizeof(struct tally *), compare_tallies);
    return order;
}

static void assign_topic(struct assignor_input *input, const struct assignor_topic *topic,
                         struct tally *tallies)
{
    assert(topic->partition_count > 0 && topic->subscriber_count > 0);
    bool spreads_members = topic->subscriber_count > topic->partition_count;
    int32_t items = spreads_members ? topic->subscriber_count : topic->partition_count;
    int32_t bins = spreads_members ? topic->partition_count : topic->subscriber_count;
    struct spread spread = {arena_take_unbounded(&input->arena, items, sizeof(int32_t)),
                            arena_take_unbounded(&input->arena, bins, sizeof(int32_t)),
                            items / bins, items % bins};
    struct tally **order = order_subscribers(input, topic, tallies);
    memset(spread.bins, 0xff, (size_t)items * sizeof(int32_t));
    for (int32_t i = 0; i < topic->subscriber_count; i++) {
        int32_t s = order[i]->subscriber;
        /* A member keeps an odd partition unless another that has two fewer would go without. */
        bool is_heavy = !spreads_members && i >= items % bins &&
                        order[i]->load > order[max_i64(items % bins - 1, 0)]->load + 1;
        for (size_t at = order[i]->first;
             at < order[i]->end && !(is_heavy && spread.loads[s] == spread.each); at++) {
            int32_t p = order[i]->last->items[at].partition;
            if (p >= 0 && p < topic->partition_count) {
                (void)try_place(&spread, spreads_members ? s : p, spreads_members ? p : s);
            }
        }
    }
    for (int32_t item = 0, next = 0; item < items; item++) {
        while (spread.bins[item] < 0) {
            assert(next < bins);
            next += !try_place(&spread, item, spreads_members ? next : order[next]->subscriber);
        }
        int32_t s = spreads_members ? item : spread.bins[item];
        assigned_add(&input->targets[topic->subscribers[s]], topic->id,
                     spreads_members ? spread.bins[item] : item, 0);
    }
}

/* `earlier` is the result of the last pass, or null. Returns whether the new one equals it. */
static bool assign_topics(struct assignor_input *input, const struct assignment *earlier)
{
    struct tally *tallies =
        arena_take_unbounded(&input->arena, input->member_count, sizeof *tallies);
    bool is_same = true;
    for (int32_t m = 0; m < input->member_count; m++) {
        tallies[m].last = earlier != NULL ? &earlier[m] : &input->members[m]->target;
    }
    for (int32_t t = 0; t < input->topic_count; t++) {
        if (input->topics[t].partition_count > 0) {
            assign_topic(input, &input->topics[t], tallies);
        }
    }
    for (int32_t m = 0; m < input->member_count; m++) {
        assigned_sort(&input->targets[m]);
        is_same = is_same && assigned_equal(&input->targets[m], tallies[m].last);
    }
    return is_same;
}

/* A pass judges the loads by the old partitions of later topics, so it is repeated until it
 * holds. */
void assign_simple(struct assignor_input *input)
{
    struct assignment *earlier =
        arena_take_unbounded(&input->arena, input->member_count, sizeof *earlier);
    for (int pass = 1; !assign_topics(input, pass > 1 ? earlier : NULL) && pass < PASSES_MAX;
         pass++) {
        for (int32_t m = 0; m < input->member_count; m++) {
            assigned_move(&earlier[m], &input->targets[m]);
        }
    }
    for (int32_t m = 0; m < input->member_count; m++) {
        assigned_free(&earlier[m]);
    }
}
