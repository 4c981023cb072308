/* A command takes the image's counts when it first adds partitions, and adds its own. */
#include "broker/controller/capacity.h"

#include <string.h>

#include "base/bytes.h"
#include "base/sorted.h"

struct capacity {
    int64_t partitions;
    int64_t replicas[]; /* of each registered broker, and last those of all others */
};

static int index_of(const struct image *image, int32_t id)
{
    int count = image_broker_count(image);
    int low = LOWER_BOUND(i, count, image_broker(image, i)->broker_id < id);
    return low < count && image_broker(image, low)->broker_id == id ? low : count;
}

static void count_partition(struct capacity *used, const struct image *image,
                            const int32_t *replicas, int32_t count)
{
    used->partitions++;
    for (int32_t i = 0; i < count; i++) {
        used->replicas[index_of(image, replicas[i])]++;
    }
}

static void count_image(struct capacity *used, const struct image *image)
{
    int count = image_broker_count(image);
    used->partitions = image_partition_count(image);
    used->replicas[count] = image_total_replica_count(image);
    for (int i = 0; i < count; i++) {
        used->replicas[i] = image_replica_count(image, image_broker(image, i)->broker_id);
        used->replicas[count] -= used->replicas[i];
    }
}

static void count_growth(struct capacity *used, const struct image *image, struct growth growth)
{
    const struct partition_groups_record *record = growth.record;
    uint32_t old_groups = growth.topic != NULL ? growth.topic->group_count : 0;
    for (size_t at = 0; at < record->slots.length; at += sizeof(uint16_t)) {
        uint32_t slot = load_be16(record->slots.data + at);
        if (slot < old_groups) {
            count_partition(used, image, growth.topic->groups[slot].replicas,
                            growth.topic->groups[slot].replica_count);
        } else {
            count_partition(used, image, record->groups[slot - old_groups].replicas,
                            record->groups[slot - old_groups].replicas_count);
        }
    }
}

static struct refusal violation(struct view why)
{
    return (struct refusal){KAFKA_POLICY_VIOLATION, why};
}

static struct refusal check_limits(const struct command *command, const struct capacity *after)
{
    const struct image *image = command->controller->image;
    const struct config *config = controller_config(command->controller);
    int count = image_broker_count(image);
    int32_t max_partitions = config_int(config, CONFIG_OTTLA_PARTITIONS_MAX);
    int32_t max_replicas = config_int(config, CONFIG_OTTLA_PARTITIONS_PER_BROKER_MAX);
    if (after->partitions > max_partitions) {
        return violation(
            arena_format(command->arena,
                         "The cluster would have %lld partitions, but ottla.partitions.max is %d.",
                         (long long)after->partitions, max_partitions));
    }
    for (int i = 0; i <= count; i++) {
        if (after->replicas[i] > max_replicas &&
            after->replicas[i] > command->capacity->replicas[i]) {
            return violation(arena_format(command->arena,
                                          "Broker %d would have replicas of %lld partitions, but "
                                          "ottla.partitions.per.broker.max is %d.",
                                          i < count ? image_broker(image, i)->broker_id
                                                    : config_int(config, CONFIG_NODE_ID),
                                          (long long)after->replicas[i], max_replicas));
        }
    }
    return REFUSAL_NONE;
}

enum status capacity_take(struct command *command, struct growth growth, struct refusal *refusal)
{
    const struct image *image = command->controller->image;
    size_t size =
        sizeof(struct capacity) + ((size_t)image_broker_count(image) + 1) * sizeof(int64_t);
    if (command->capacity == NULL) {
        command->capacity = arena_take(command->arena, 2, size);
        if (command->capacity == NULL) {
            return STATUS_LIMIT;
        }
        count_image(command->capacity, image);
    }
    struct capacity *after = memcpy((char *)command->capacity + size, command->capacity, size);
    count_growth(after, image, growth);
    *refusal = check_limits(command, after);
    if (refusal->error == KAFKA_NONE) {
        memcpy(command->capacity, after, size);
    }
    return STATUS_OK;
}
