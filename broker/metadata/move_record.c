/* A picture of a group as its record. Cannot fail. */
#include "broker/metadata/move_record.h"

#include <assert.h>

#include "broker/metadata/replication_factor.h"
#include "messages/ottla_records.h"

static struct group_replicas_record record_of(struct uuid topic_id,
                                              const struct partition_group *group)
{
    struct group_replicas_record record = group_replicas_record_default;
    assert(!uuid_is_zero(topic_id) && group->replica_count > 0);
    record.topic_id = topic_id;
    record.group_id = (int64_t)group->id;
    record.planned = (int64_t)group->planned;
    record.move_epoch = group->move_epoch;
    /* The codec takes what it encodes as not const; it only reads. */
    record.replicas =
        (int32_t *)(uintptr_t)partition_group_original(group, &record.replicas_count);
    if (partition_group_moves(group)) {
        record.target = (int32_t *)(uintptr_t)group->replicas;
        record.target_count = group->target_count;
        record.others = record.target + group->target_count;
        record.others_count = group->replica_count - group->target_count;
        record.move_id = partition_group_move(group);
    }
    return record;
}

void move_record_add(struct record_list *records, struct uuid topic_id,
                     const struct partition_group *group)
{
    const struct group_replicas_record record = record_of(topic_id, group);
    record_list_add(records, &group_replicas_record_type, 0, &record);
}

void choice_record_add(struct record_list *records, const struct topic_image *topic,
                       const struct partition_group *group)
{
    struct group_replicas_record record = record_of(topic->id, group);
    record.is_factor_chosen = true;
    if (topic->wanted_factor != FACTOR_CHOSEN &&
        (topic->wanted_factor != FACTOR_UNRECORDED || topic->is_internal)) {
        record_list_add(records, &group_replicas_record_type, 0, &record);
    }
}

void grant_record_add(struct record_list *records, struct uuid topic_id, uint64_t group,
                      struct raft_grant grant)
{
    const struct grant_record record = {topic_id, (int64_t)group, grant.holder, (int32_t)grant.term,
                                        (int32_t)grant.unclean_term};
    record_list_add(records, &grant_record_type, 0, &record);
}
