/* The name of a partition group in log lines: its topic and partitions, as in "orders-0,4,8". */
#ifndef OTTLA_BROKER_METADATA_PARTITION_LABEL_H
#define OTTLA_BROKER_METADATA_PARTITION_LABEL_H

#include <stdint.h>

struct topic_image;

enum {
    PARTITION_LABEL_MAX_PARTITIONS = 8, /* further ones are shown as ",..." */
    PARTITION_LABEL_BYTES = 336,        /* holds the longest topic name and partition numbers */
};

struct partition_label {
    char text[PARTITION_LABEL_BYTES];
};

/* The label of a partition group of the topic. With a null topic it is "__cluster_metadata" for
 * the metadata log, and otherwise gives the group's id and says that the topic is unknown. */
struct partition_label partition_label(const struct topic_image *topic, uint64_t group_id);

#endif
