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

void assignor_run(struct arena *arena, bool is_round_robin, struct assignor_members members,
                  struct topic_infos topics)
{
    ARRAY_SORT(members, array_compare_names);
    int64_t dealt = 0;
    EACH(topic, topics) {
        struct ints subscribers = {0};
        for (int32_t i = 0; i < members.count; i++) {
            if (ARRAY_FIND(members.items[i].topics, topic->name) != NULL) {
                ints_add(arena, &subscribers, i);
            }
        }
        for (int32_t i = 0; subscribers.count > 0 && i < topic->partitions.count; i++) {
            int32_t owner = is_round_robin
                                ? (int32_t)(dealt++ % subscribers.count)
                                : range_owner(i, topic->partitions.count, subscribers.count);
            assert(owner < subscribers.count);
            struct consumer_protocol_assignment *result =
                &members.items[subscribers.items[owner]].assignment;
            struct consumer_protocol_assignment_topic_partition *entry =
                REQUEST_TOPIC(arena, result->assigned_partitions, topic, topic->name);
            *ARRAY_PUSH_TO(arena, entry->partitions, entry->partitions_count) =
                topic->partitions.items[i].index;
        }
    }
}
