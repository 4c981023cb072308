/* Range gives each subscriber consecutive partitions of a topic; round robin deals them out. */
#include "client/records/assignor.h"

#include <assert.h>

/* The subscriber whose range holds the partition; the first ranges are longer by one. */
static int32_t range_owner(int32_t partition, int32_t partition_count, int32_t subscriber_count)
{
    assert(partition < partition_count && subscriber_count > 0);
    int32_t length = partition_count / subscriber_count;
    int32_t longer_count = partition_count % subscriber_count;
    int32_t in_longer = longer_count * (length + 1);
    return partition < in_longer ? partition / (length + 1)
                                 : longer_count + (partition - in_longer) / length;
}

const char *assignor_name(enum assignor assignor)
{
    static const char *const names[ASSIGNOR_COUNT] = {"range", "roundrobin", "sticky",
                                                      "cooperative-sticky"};
    assert(assignor < ASSIGNOR_COUNT);
    return names[assignor];
}

struct ints assignor_subscribers(struct arena *arena, struct assignor_members members,
                                 const char *topic)
{
    struct ints subscribers = {0};
    for (int32_t i = 0; i < members.count; i++) {
        if (ARRAY_FIND(members.items[i].topics, topic) != NULL) {
            ints_add(arena, &subscribers, i);
        }
    }
    return subscribers;
}

void assignor_give(struct arena *arena, struct assignor_member *member,
                   const struct topic_info *topic, int32_t position)
{
    assert(position < topic->partitions.count);
    struct consumer_protocol_assignment_topic_partition *entry =
        REQUEST_TOPIC(arena, member->assignment.assigned_partitions, topic, topic->name);
    *ARRAY_PUSH_TO(arena, entry->partitions, entry->partitions_count) =
        topic->partitions.items[position].index;
}

void assignor_run(struct arena *arena, enum assignor assignor, struct assignor_members members,
                  struct topic_infos topics)
{
    ARRAY_SORT(members, array_compare_names);
    if (assignor == ASSIGNOR_STICKY || assignor == ASSIGNOR_COOPERATIVE_STICKY) {
        assignor_run_sticky(arena, assignor == ASSIGNOR_COOPERATIVE_STICKY, members, topics);
        return;
    }
    int64_t dealt = 0;
    EACH(topic, topics) {
        struct ints subscribers = assignor_subscribers(arena, members, topic->name);
        for (int32_t i = 0; subscribers.count > 0 && i < topic->partitions.count; i++) {
            int32_t owner = assignor == ASSIGNOR_ROUND_ROBIN
                                ? (int32_t)(dealt++ % subscribers.count)
                                : range_owner(i, topic->partitions.count, subscribers.count);
            assert(owner < subscribers.count);
            assignor_give(arena, &members.items[subscribers.items[owner]], topic, i);
        }
    }
}
