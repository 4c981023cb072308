/* The catalog of a takeover: Kafka's topics, with the folder of each partition. */
#ifndef OTTLA_CLI_TAKEOVER_CATALOG_H
#define OTTLA_CLI_TAKEOVER_CATALOG_H

#include "broker/config/config.h"
#include "cli/takeover/kafka_metadata.h"
#include "cli/takeover/log_import.h"

struct catalog_partition {
    int32_t dir;                 /* index into the catalog's directories */
    struct kafka_folder *folder; /* null: Kafka had yet to create it */
    struct imported_log log;
};

struct catalog_topic {
    const char *name;
    struct uuid id;
    int32_t leader_epoch; /* the highest of its partitions */
    struct {
        struct catalog_partition *items;
        int32_t count;
    } partitions;
};

struct catalog {
    struct arena *arena;
    const struct config *config;
    struct kafka_dirs dirs; /* the first becomes the metadata directory */
    const char *empty_dir;  /* one of log.dirs without Kafka's data; may be null */
    const char *cluster_id; /* null while it is unknown */
    int32_t kafka_node_id;
    struct kafka_metadata metadata;
    struct {
        struct catalog_topic *items; /* sorted by name */
        int32_t count;
    } topics;
};

/* Reads Kafka's directories among the paths, and checks that they are those of this node. */
bool catalog_read_dirs(struct catalog *catalog, struct strings paths);

/* Makes the topics from the metadata. Fails if any data is on another broker or a missing disk. */
bool catalog_find_topics(struct catalog *catalog);

#endif
