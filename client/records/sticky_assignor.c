/* The sticky assignors (KIP-54, KIP-429): members keep partitions as far as balance allows. */
#include <assert.h>

#include "client/records/assignor.h"

enum { NO_MEMBER = -1, SEVERAL = -2 };

struct slot {
    int32_t claimant; /* the member that has the partition now */
    int32_t owner;
};

struct topic_plan {
    struct ints subscribers;
    struct slot *slots; /* by position in the topic's partitions */
};

static void read_claims(struct assignor_members members, struct topic_infos topics,
                        struct topic_plan *plans)
{
    for (int32_t i = 0; i < members.count; i++) {
        EACH(claim, members.items[i].claims) {
            const struct topic_info *topic = ARRAY_FIND(topics, claim->topic);
            const struct partition_info *partition =
                topic != NULL ? client_find_partition(topic, claim->partition) : NULL;
            if (partition != NULL) {
                struct slot *slot =
                    &plans[topic - topics.items].slots[partition - topic->partitions.items];
                slot->claimant = slot->claimant == NO_MEMBER || slot->claimant == i ? i : SEVERAL;
            }
        }
    }
}

/* Gives the subscriber with the fewest partitions each one that has no owner, or with `balances`
 * each one whose owner has two more. Returns whether a partition has moved. */
static bool deal(struct topic_infos topics, struct topic_plan *plans, int32_t *loads, bool balances)
{
    bool has_moved = false;
    for (int32_t t = 0; t < topics.count; t++) {
        struct ints subscribers = plans[t].subscribers;
        for (int32_t p = 0; subscribers.count > 0 && p < topics.items[t].partitions.count; p++) {
            struct slot *slot = &plans[t].slots[p];
            int32_t least = subscribers.items[0];
            EACH(member, subscribers) {
                least = loads[*member] < loads[least] ? *member : least;
            }
            if (slot->owner != NO_MEMBER && (!balances || loads[slot->owner] < loads[least] + 2)) {
                continue;
            }
            if (slot->owner != NO_MEMBER) {
                loads[slot->owner]--;
            }
            slot->owner = least;
            loads[least]++;
            has_moved = true;
        }
    }
    return has_moved;
}

static struct topic_plan *new_plans(struct arena *arena, struct assignor_members members,
                                    struct topic_infos topics)
{
    struct topic_plan *plans = ARRAY_NEW(arena, topics.count, struct topic_plan);
    for (int32_t t = 0; t < topics.count; t++) {
        int32_t count = topics.items[t].partitions.count;
        plans[t].subscribers = assignor_subscribers(arena, members, topics.items[t].name);
        plans[t].slots = ARRAY_NEW(arena, count, struct slot);
        for (int32_t p = 0; p < count; p++) {
            plans[t].slots[p] = (struct slot){NO_MEMBER, NO_MEMBER};
        }
    }
    return plans;
}

void assignor_run_sticky(struct arena *arena, bool is_cooperative, struct assignor_members members,
                         struct topic_infos topics)
{
    struct topic_plan *plans = new_plans(arena, members, topics);
    int32_t *loads = ARRAY_NEW(arena, members.count, int32_t);
    read_claims(members, topics, plans);
    for (int32_t t = 0; t < topics.count; t++) {
        EACH_OF(slot, plans[t].slots, topics.items[t].partitions.count) {
            if (ints_contain(plans[t].subscribers, slot->claimant)) {
                slot->owner = slot->claimant;
                loads[slot->owner]++;
            }
        }
    }
    deal(topics, plans, loads, false);
    /* Each move lowers the sum of the squared loads, so this ends. */
    while (deal(topics, plans, loads, true)) {
    }
    for (int32_t t = 0; t < topics.count; t++) {
        for (int32_t p = 0; p < topics.items[t].partitions.count; p++) {
            struct slot slot = plans[t].slots[p];
            assert(slot.owner != NO_MEMBER || plans[t].subscribers.count == 0);
            /* A cooperative member reads on during a rebalance. It must first give the partition
             * up, and then starts the rebalance that assigns it. */
            bool is_held =
                is_cooperative && slot.claimant != NO_MEMBER && slot.claimant != slot.owner;
            if (slot.owner != NO_MEMBER && !is_held) {
                assignor_give(arena, &members.items[slot.owner], &topics.items[t], p);
            }
        }
    }
}
