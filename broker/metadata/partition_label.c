/* The name of a partition group in log lines. */
#include "broker/metadata/partition_label.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/metadata/image.h"
#include "broker/metadata/topic_image.h"

static void label_topic(const struct topic_image *topic, uint64_t group_id,
                        struct partition_label *label)
{
    size_t size = sizeof label->text;
    size_t length = (size_t)snprintf(label->text, size, "%.*s", VIEW_PRINT(topic->name));
    int shown = 0;
    for (int32_t i = 0; i < topic->partition_count && length < size; i++) {
        if (topic_image_group(topic, i)->id != group_id) {
            continue;
        }
        if (shown == PARTITION_LABEL_MAX_PARTITIONS) {
            snprintf(label->text + length, size - length, ",...");
            return;
        }
        char separator = shown++ == 0 ? '-' : ',';
        length += (size_t)snprintf(label->text + length, size - length, "%c%d", separator, i);
    }
    assert(shown <= PARTITION_LABEL_MAX_PARTITIONS);
}

struct partition_label partition_label(const struct topic_image *topic, uint64_t group_id)
{
    struct partition_label label;
    if (topic != NULL) {
        label_topic(topic, group_id, &label);
    } else if (group_id == METADATA_GROUP_ID) {
        snprintf(label.text, sizeof label.text, "__cluster_metadata");
    } else {
        snprintf(label.text, sizeof label.text,
                 "partition group %" PRIu64 " (topic unknown: no metadata yet)", group_id);
    }
    return label;
}
