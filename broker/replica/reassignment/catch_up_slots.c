/* Ranks catch-ups. The bytes that a replica lacks are estimated from its Raft index. */
#include "broker/replica/reassignment/catch_up_slots.h"

#include "base/list_each.h"
#include "base/log.h"
#include "broker/config/topic_name.h"
#include "broker/replica/core/in_sync.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/reassignment/throttle.h"
#include "broker/replica/status.h"
#include "io/clock.h"

enum { SLOTS = 16, WAIT_ENDS_MS = 2000 };
/* The size classes: up to 1 MiB, 32 MiB, 1 GiB, 32 GiB, and more. */
enum { SIZE_CLASSES = 5, SMALL_BYTES = 1024 * 1024, SIZE_FACTOR = 32 };

/* Most urgent first: the group needs the replica for its majority or min.insync.replicas; a
 * voter of an internal topic; another voter; a learner. */
enum need { NEED_WRITES, NEED_INTERNAL, NEED_VOTER, NEED_LEARNER };

static double lacking_bytes(const struct group *group, const struct raft_peer_info *peer)
{
    double entries = (double)group->applied_index;
    double part = 1 - (double)(peer->next_index - 1) / entries;
    double bytes = 0;
    for (int32_t i = 0; i < group->partition_count; i++) {
        const struct partition_log *log = group->partitions[i]->log;
        double kept = (double)(partition_log_end(log) - partition_log_start(log));
        double lacking = part * (double)partition_log_end(log);
        bytes += (double)partition_log_size_bytes(log) * (lacking < kept ? lacking / kept : 1);
    }
    return bytes;
}

static enum need need_of(const struct group *group, const struct raft_peer_info *peer)
{
    if (group->topic == NULL) {
        return NEED_WRITES;
    }
    if ((peer->flags & RAFT_VOTER) == 0) {
        return NEED_LEARNER;
    }
    int32_t voters = 0;
    for (size_t i = 0; i < group->members.count; i++) {
        voters += (group->members.items[i].flags & RAFT_VOTER) != 0;
    }
    if (!group->leads || !in_sync_has(group, voters / 2 + 1) ||
        !in_sync_has(group, topic_image_settings(group->topic)->min_insync_replicas)) {
        return NEED_WRITES;
    }
    return topic_is_internal(group->topic->name) ? NEED_INTERNAL : NEED_VOTER;
}

/* Whether a running catch-up counts against a new one: it is as needed, no larger and no slower. */
static bool precedes(const struct catch_up_slot *running, const struct catch_up_slot *wanted)
{
    return running->node == wanted->node && running->need <= wanted->need &&
           running->size_class <= wanted->size_class &&
           running->is_throttled <= wanted->is_throttled;
}

static struct catch_up_slot slot_for(const struct group *group, int32_t node)
{
    struct raft_peer_info peer = {.id = node, .next_index = 1};
    (void)raft_peer_info(group->raft, node, &peer);
    double bytes = lacking_bytes(group, &peer);
    int size = 0;
    for (; bytes > SMALL_BYTES && size < SIZE_CLASSES - 1; size++) {
        bytes /= SIZE_FACTOR;
    }
    bool is_throttled = group->topic != NULL && throttle_applies(group, node);
    return (struct catch_up_slot){.node = node,
                                  .need = (int)need_of(group, &peer),
                                  .size_class = size,
                                  .is_throttled = is_throttled};
}

bool catch_up_slots_take(struct group *group, int32_t node, struct catch_up_slot *slot)
{
    struct replicas *replicas = group->shard->replicas;
    struct list *taken = &replicas->catch_ups.taken;
    int ahead = 0;
    *slot = slot_for(group, node);
    for (struct list_link *at = list_first(taken); at != NULL; at = list_next(taken, at)) {
        ahead += precedes(container_of(at, struct catch_up_slot, link), slot);
    }
    bool was_waiting = list_contains(&group->catch_up_wait.link);
    catch_up_slots_end_wait(group);
    if (ahead < SLOTS) {
        list_push_back(taken, &slot->link);
        return true;
    }
    group->catch_up_wait.refused_ms = clock_monotonic_ms();
    list_push_back(&replicas->catch_ups.waiting, &group->catch_up_wait.link);
    if (!was_waiting && replicas_may_log(replicas, REPLICAS_LOG_CATCH_UP)) {
        log_info("replica",
                 "The catch-up of %s on node %d waits for %d others to that node, which are as "
                 "urgent and no larger.",
                 GROUP_LABEL(group), node, ahead);
    }
    return false;
}

void catch_up_slots_end_wait(struct group *group)
{
    list_unlink(&group->catch_up_wait.link);
}

struct group_count replicas_waiting_catch_ups(const struct replicas *replicas)
{
    const struct list *waiting = &replicas->catch_ups.waiting;
    uint64_t now_ms = clock_monotonic_ms();
    struct group_count found = {0};
    LIST_EACH(const struct group, group, waiting, catch_up_wait.link) {
        if (now_ms - group->catch_up_wait.refused_ms < WAIT_ENDS_MS && found.count++ == 0) {
            found.first = group;
        }
    }
    return found;
}
