/* The image's counts of partitions and replicas, which follow each change of a topic. */
#include <assert.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "broker/metadata/image_state.h"

/* The node's index, or where it would be inserted. */
static size_t index_of(const struct image *image, int32_t node)
{
    return LOWER_BOUND(i, image->node_count, image->node_replicas[i].node < node);
}

static struct node_replicas *entry_of(struct image *image, int32_t node)
{
    size_t at = index_of(image, node);
    if (at == image->node_count || image->node_replicas[at].node != node) {
        struct node_replicas *all =
            memory_resize(image->node_replicas, image->node_count + 1, sizeof *all);
        memmove(all + at + 1, all + at, (image->node_count++ - at) * sizeof *all);
        all[at] = (struct node_replicas){node};
        image->node_replicas = all;
    }
    return &image->node_replicas[at];
}

void image_count_topic(struct image *image, const struct topic_image *topic, int sign)
{
    image->partition_count += (int64_t)sign * topic->partition_count;
    assert(image->partition_count >= 0);
    for (int32_t p = 0; p < topic->partition_count && !image->is_trial; p++) {
        const struct partition_group *group = &topic->groups[topic->slots[p]];
        image->replica_count += (int64_t)sign * group->replica_count;
        for (int32_t i = 0; i < group->replica_count; i++) {
            entry_of(image, group->replicas[i])->count += sign;
        }
    }
}

int64_t image_replica_count(const struct image *image, int32_t node)
{
    size_t at = index_of(image, node);
    bool is_known = at < image->node_count && image->node_replicas[at].node == node;
    return is_known ? image->node_replicas[at].count : 0;
}

int64_t image_total_replica_count(const struct image *image)
{
    return image->replica_count;
}
