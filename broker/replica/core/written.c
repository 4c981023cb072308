/* A partition enters the shard's list when its count passes a floor. The list has ids, because
 * partitions may go away meanwhile. */
#include "broker/replica/core/written.h"

#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/status.h"

enum { FLOOR_BYTES = 16 * 1024 };

struct written {
    uint64_t group_id;
    int32_t number;
};

void written_add(struct partition *partition, size_t bytes)
{
    const struct group *group = partition->group;
    bool was_listed = partition->recent_bytes >= FLOOR_BYTES;
    partition->recent_bytes += bytes;
    if (!was_listed && partition->recent_bytes >= FLOOR_BYTES && group->topic != NULL) {
        const struct written written = {group->id, partition->number};
        buffer_append(&group->shard->replicas->written, &written, sizeof written);
    }
}

void replicas_take_written(struct replicas *replicas, struct buffer *figures)
{
    const struct written *all = (const void *)replicas->written.data;
    for (size_t i = 0; i < replicas->written.length / sizeof *all; i++) {
        struct partition *partition = replicas_partition(replicas, all[i].group_id, all[i].number);
        if (partition != NULL) {
            const struct partition_figure figure = {partition->group->topic->id, partition->number,
                                                    (int64_t)partition->recent_bytes};
            buffer_append(figures, &figure, sizeof figure);
            partition->recent_bytes = 0;
        }
    }
    buffer_free(&replicas->written);
}
