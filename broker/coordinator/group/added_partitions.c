/* Share groups are left out: their own record lists the partitions that they have seen. */
#include "broker/coordinator/group/added_partitions.h"

#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/modern/modern.h"

/* 0: the group has no offset in this topic, or only those of an older release. */
static int32_t stored_count(const struct stored_group *stored,
                            const struct coordinator_topic *topic)
{
    const struct stored_topic *found =
        stored != NULL ? offset_store_topic(stored, topic->name) : NULL;
    return found != NULL && uuid_equal(found->counted_id, topic->id) ? found->first_partition_count
                                                                     : 0;
}

/* Unlike for the expiry of offsets, a subscription that is not known does not count. */
static bool is_modern_subscribed(const struct modern_group *group, struct view topic)
{
    return group->members != NULL && modern_has_offsets(group) && !group->is_ending &&
           modern_is_subscribed(group, topic);
}

static bool is_classic_subscribed(const struct consumer_group *group, struct view topic)
{
    return group->member_count > 0 && group->subscribed_known &&
           consumer_group_is_subscribed(group, topic);
}

static bool is_subscribed(const struct coordinator *coordinator, struct view id, struct view topic)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    if (modern != NULL) {
        return is_modern_subscribed(modern, topic);
    }
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return classic != NULL && is_classic_subscribed(classic, topic);
}

int32_t added_partitions_first_count(const struct coordinator *coordinator,
                                     const struct stored_group *stored,
                                     const struct coordinator_topic *topic)
{
    if (!coordinator->config.reads_added_partitions) {
        return 0;
    }
    int32_t count = stored_count(stored, topic);
    return count > 0 ? count : topic->partition_count;
}

bool added_partitions_include(const struct coordinator *coordinator, struct view group,
                              const struct coordinator_topic *topic, int32_t partition)
{
    if (!coordinator->config.reads_added_partitions || topic->partition_count == 0) {
        return false;
    }
    int32_t count = stored_count(offset_store_group(&coordinator->store, group), topic);
    if (partition >= topic->partition_count) { /* the client's metadata may be newer */
        return is_subscribed(coordinator, group, topic->name) || (count > 0 && topic->may_be_stale);
    }
    return count > 0 && partition >= count;
}

int32_t added_partitions_next(const struct coordinator *coordinator, struct view group,
                              const struct stored_topic *stored, int32_t from)
{
    struct coordinator_topic topic;
    if (!coordinator->config.reads_added_partitions || stored->first_partition_count == 0 ||
        !modern_topic_by_id(coordinator->modern, stored->counted_id, &topic) ||
        topic.partition_count <= stored->first_partition_count ||
        !coordinator_has_had_members(coordinator, group)) {
        return -1;
    }
    int32_t partition = from > stored->first_partition_count ? from : stored->first_partition_count;
    for (size_t i = offset_store_index(stored, partition);
         i < stored->count && stored->offsets[i].partition == partition; i++) {
        partition++;
    }
    return partition < topic.partition_count ? partition : -1;
}

bool added_partitions_are_pending(const struct coordinator *coordinator, struct view group)
{
    for (struct list_link *link = list_first(&coordinator->batches); link != NULL;
         link = list_next(&coordinator->batches, link)) {
        const struct batch *batch = container_of(link, struct batch, link);
        if (batch->kind == BATCH_ADDED_PARTITIONS && view_equal(batch->group, group)) {
            return true;
        }
    }
    return false;
}

/* The offset of the first added partition stands for all of them. If this node's metadata was
 * late, an earlier coordinator may have taken a commit for it. */
static void store_for(struct coordinator *coordinator, struct view id,
                      const struct coordinator_topic *topic, int32_t old_count)
{
    const struct stored_group *stored = offset_store_group(&coordinator->store, id);
    if (stored_count(stored, topic) > 0 ||
        offset_store_find(stored, topic->name, old_count, NULL) ||
        offset_store_is_open(&coordinator->store, id, topic->name, old_count)) {
        return;
    }
    struct coordinator_offset offset = {.commit_timestamp_ms = coordinator->now_ms,
                                        .expire_timestamp_ms = -1,
                                        .leader_epoch = -1,
                                        .first_partition_count = old_count,
                                        .topic_id = topic->id,
                                        .metadata = VIEW_EMPTY};
    struct batch *batch = coordinator_batch_new(BATCH_ADDED_PARTITIONS, id);
    coordinator_batch_put_offset(batch, id, topic->name, old_count, &offset);
    (void)coordinator_emit(coordinator, batch);
}

void added_partitions_store(struct coordinator *coordinator, const struct coordinator_topic *topic,
                            int32_t old_count)
{
    if (!coordinator->config.reads_added_partitions) {
        return;
    }
    for (struct list_link *link = list_first(&coordinator->running); link != NULL;
         link = list_next(&coordinator->running, link)) {
        const struct consumer_group *group = container_of(link, struct consumer_group, by_use);
        if (is_classic_subscribed(group, topic->name) &&
            modern_find(coordinator->modern, group->id) == NULL) {
            store_for(coordinator, group->id, topic, old_count);
        }
    }
    for (const struct modern_group *at = coordinator->modern->groups; at != NULL;
         at = at->hh.next) {
        if (is_modern_subscribed(at, topic->name)) {
            store_for(coordinator, at->id, topic, old_count);
        }
    }
}
