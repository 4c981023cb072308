/* The record that says where a group lives or moves to, out of its picture. For the controller's
 * own files alone. */
#ifndef OTTLA_BROKER_METADATA_MOVE_RECORD_H
#define OTTLA_BROKER_METADATA_MOVE_RECORD_H

#include "base/uuid.h"
#include "broker/metadata/metadata_record.h"
#include "broker/metadata/topic_image.h"

/* Appends the record that makes the topic's group this one. */
void move_record_add(struct record_list *records, struct uuid topic_id,
                     const struct partition_group *group);

/* Records that an operator has chosen the topic's replication factor, if it could be raised. The
 * record repeats one of its groups, so it must come before a change of that one. */
void choice_record_add(struct record_list *records, const struct topic_image *topic,
                       const struct partition_group *group);

/* Appends the record of a partition group's grant. */
void grant_record_add(struct record_list *records, struct uuid topic_id, uint64_t group,
                      struct raft_grant grant);

#endif
