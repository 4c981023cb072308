/* A command counts the image once, when it first adds partitions. */
#include "broker/controller/capacity.h"

#include <string.h>

#include "base/bytes.h"

/* Upper bounds on the bytes in a snapshot, beside names and values. */
enum {
    TOPIC_BYTES = 128,
    CONFIG_BYTES = 32,
    GROUP_BYTES = 16,
    REPLICA_BYTES = 4,
    PARTITION_BYTES = 2
};
/* A snapshot is one batch, of an eighth of the journal at most. Topics get three quarters of
 * that. */
enum { SNAPSHOT_PART = 8, OTHER_RECORDS_PART = 4 };

struct capacity {
    int64_t partitions;
    int64_t bytes;
    int64_t replicas[]; /* of each registered broker, and last those of all others */
};

static int index_of(const struct image *image, int32_t id)
{
    int count = image_broker_count(image);
    int low = 0;
    for (int high = count; low < high;) {
        int middle = (low + high) / 2;
        if (image_broker(image, middle)->broker_id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < count && image_broker(image, low)->broker_id == id ? low : count;
}

static void count_partition(struct capacity *used, const struct image *image,
                            const int32_t *replicas, int32_t count)
{
    used->partitions++;
    used->bytes += PARTITION_BYTES;
    for (int32_t i = 0; i < count; i++) {
        used->replicas[index_of(image, replicas[i])]++;
    }
}

static int64_t topic_bytes(struct view name, const struct topic_override *overrides, uint32_t count)
{
    size_t bytes = TOPIC_BYTES + name.length;
    for (uint32_t i = 0; i < count; i++) {
        bytes += CONFIG_BYTES + name.length + strlen(config_keys[overrides[i].key].name) +
                 overrides[i].value.length;
    }
    return (int64_t)bytes;
}

static void count_image(struct capacity *used, const struct image *image)
{
    const struct topic_image *topic;
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        used->bytes += topic_bytes(topic->name, topic->overrides, topic->override_count);
        for (uint32_t g = 0; g < topic->group_count; g++) {
            used->bytes += GROUP_BYTES + REPLICA_BYTES * topic->groups[g].replica_count;
        }
        for (int32_t p = 0; p < topic->partition_count; p++) {
            const struct partition_group *group = &topic->groups[topic->slots[p]];
            count_partition(used, image, group->replicas, group->replica_count);
        }
    }
}

static void count_growth(struct capacity *used, const struct image *image, struct growth growth)
{
    const struct partition_groups_record *record = growth.record;
    uint32_t old_groups = growth.topic != NULL ? growth.topic->group_count : 0;
    if (growth.topic == NULL) {
        used->bytes += topic_bytes(growth.name, growth.overrides, growth.override_count);
    }
    for (int32_t g = 0; g < record->groups_count; g++) {
        used->bytes += GROUP_BYTES + REPLICA_BYTES * record->groups[g].replicas_count;
    }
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
    int64_t max_bytes = config_long(config, CONFIG_JOURNAL_SIZE_BYTES) / SNAPSHOT_PART;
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
    if (count > 1 && after->bytes > max_bytes - max_bytes / OTHER_RECORDS_PART) {
        return violation(
            arena_format(command->arena,
                         "The topics would take %lld bytes of metadata, which a snapshot cannot "
                         "hold. Delete topics, or raise journal.size.bytes on all nodes.",
                         (long long)after->bytes));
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
