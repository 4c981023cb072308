/* The simple assignor of share groups. Each topic is assigned by itself. Of its partitions and its
 * subscribers, the more numerous are spread evenly over the others, and pairs stay if they can. */
#include <assert.h>
#include <string.h>

#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/share/share.h"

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

/* `cursors` has each member's next item of its last target assignment; topics come in its order. */
static void keep_pairs(const struct assignor_input *input, const struct assignor_topic *topic,
                       struct spread *spread, size_t *cursors)
{
    bool spreads_members = topic->subscriber_count > topic->partition_count;
    for (int32_t s = 0; s < topic->subscriber_count; s++) {
        const struct assignment *last = &input->members[topic->subscribers[s]]->target;
        size_t *at = &cursors[topic->subscribers[s]];
        for (; *at < last->count && memcmp(&last->items[*at].topic, &topic->id, UUID_BYTES) <= 0;
             (*at)++) {
            int32_t p = last->items[*at].partition;
            if (uuid_equal(last->items[*at].topic, topic->id) && p >= 0 &&
                p < topic->partition_count) {
                (void)try_place(spread, spreads_members ? s : p, spreads_members ? p : s);
            }
        }
    }
}

static void assign_topic(struct assignor_input *input, int32_t t, size_t *cursors)
{
    assert(input->topics[t].partition_count > 0 && input->topics[t].subscriber_count > 0);
    const struct assignor_topic *topic = &input->topics[t];
    bool spreads_members = topic->subscriber_count > topic->partition_count;
    int32_t items = spreads_members ? topic->subscriber_count : topic->partition_count;
    int32_t bins = spreads_members ? topic->partition_count : topic->subscriber_count;
    struct spread spread = {arena_take_unbounded(&input->arena, items, sizeof(int32_t)),
                            arena_take_unbounded(&input->arena, bins, sizeof(int32_t)),
                            items / bins, items % bins};
    memset(spread.bins, 0xff, (size_t)items * sizeof(int32_t));
    keep_pairs(input, topic, &spread, cursors);
    int32_t bin = t % bins;
    for (int32_t item = 0; item < items; item++) {
        for (int32_t tries = 0; spread.bins[item] < 0; tries++) {
            assert(tries < bins);
            bin = try_place(&spread, item, bin) ? bin : (bin + 1) % bins;
        }
        int32_t s = spreads_members ? item : spread.bins[item];
        assigned_add(&input->targets[topic->subscribers[s]], topic->id,
                     spreads_members ? spread.bins[item] : item, 0);
    }
}

void assign_simple(struct assignor_input *input)
{
    size_t *cursors = arena_take_unbounded(&input->arena, input->member_count, sizeof *cursors);
    for (int32_t t = 0; t < input->topic_count; t++) {
        if (input->topics[t].partition_count > 0) {
            assign_topic(input, t, cursors);
        }
    }
}
