/* A copied batch has its producer's id plus MIRROR_PRODUCER_ID_BASE, so a running producer has two
 * entries in the producer state: that of the copy, and its own from its first batch here on. */
#include "broker/replica/producers/switched.h"

#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_append.h"
#include "protocol/mirror.h"

int32_t switched_first_epoch(const struct partition *partition)
{
    const struct group *group = partition->group;
    if (group->topic == NULL) {
        return 0;
    }
    return mirror_image_switch_epoch(&group->shard->metadata->cluster->mirrors, group->topic->id);
}

/* A transactional batch never matches the copy, where the promotion may have aborted it. */
struct producer_answer switched_check_producer(struct partition *partition,
                                               const struct producer_batch *batch)
{
    struct producer_answer own = delay_append_check(partition, batch);
    if (switched_first_epoch(partition) == 0 || batch->is_transactional ||
        batch->producer_id >= MIRROR_PRODUCER_ID_BASE ||
        (own.verdict != PRODUCER_ACCEPT && own.verdict != PRODUCER_OUT_OF_ORDER)) {
        return own;
    }
    const struct producer_state *state = partition_log_producers(partition->log);
    struct producer_batch copy = *batch;
    copy.producer_id += MIRROR_PRODUCER_ID_BASE;
    struct producer_answer copied = producer_state_check(state, &copy);
    /* Delayed records take sequences too, and are copied without them. */
    bool continues_copy = !topic_image_settings(partition->group->topic)->expects_delays &&
                          partition->delay == NULL &&
                          producer_state_position(state, batch->producer_id).epoch < 0 &&
                          producer_state_position(state, copy.producer_id).epoch >= 0;
    return copied.verdict == PRODUCER_DUPLICATE || continues_copy ? copied : own;
}
