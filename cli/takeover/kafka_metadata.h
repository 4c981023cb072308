/* Kafka's cluster metadata, as the latest of its KRaft records. The readers of the metadata log
 * and of ZooKeeper fill it. */
#ifndef OTTLA_CLI_TAKEOVER_KAFKA_METADATA_H
#define OTTLA_CLI_TAKEOVER_KAFKA_METADATA_H

#include "broker/metadata/security_image.h"
#include "cli/takeover/files.h"
#include "messages/metadata_records.h"

/* Starts zeroed. */
struct kafka_metadata {
    struct record_table *topics;     /* TopicRecords, by id */
    struct record_table *partitions; /* PartitionRecords, by topic id and partition */
    struct record_table *configs;    /* ConfigRecords, by resource type, resource and name */
    struct record_table *brokers;    /* RegisterBrokerRecords, by id */
    struct security_image security;
    int64_t next_producer_id;
};

/* Applies a decoded record. False, without a log line, if it is invalid; the metadata may
 * then only be freed. */
bool kafka_metadata_apply(struct kafka_metadata *metadata, const struct message_type *type,
                          const void *record);

/* The type of Kafka's record with this id; null if it is unknown. */
const struct message_type *kafka_metadata_type(int16_t id);

/* The config of a topic with this index, counted from 0; null after the last. */
const struct config_record *kafka_metadata_topic_config(const struct kafka_metadata *metadata,
                                                        struct view topic, size_t index);

/* A copy that later records do not change. */
struct kafka_metadata kafka_metadata_share(const struct kafka_metadata *metadata);

/* Leaves it empty. */
void kafka_metadata_free(struct kafka_metadata *metadata);

#endif
