/* Maintains a log's past producers. Any doubt adds ids: a surplus id only lets its producer start
 * at any sequence, as in Kafka, while a missing one would fail a correct producer.
 *
 * A mirrored batch adds its id in the source. A takeover, a restore, or a checkpoint that is
 * lost or has no set adds all ids that the cluster has allocated. A recreated topic starts with
 * those too, and shards then take new blocks of ids; metadata snapshots keep a Bloom filter of
 * deleted names for that. */
#include "broker/replica/producers/past_producers.h"

#include "broker/controller/controller.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "storage/checkpoint.h"

/* Ids from here on do not come from InitProducerId, and are not tracked: those of mirrored and
 * restored batches, and the Schema Registry's. */
#define FIRST_UNTRACKED_ID ((int64_t)1 << 48)

enum {
    SPARE_RANGES = 256,         /* of a log, beyond one for each producer with state */
    GROUP_RANGES_MAX = 1 << 18, /* bounds the size of a checkpoint and of PeerInstall */
};

/* The set is exact up to SPARE_RANGES more ranges than the log has producers with state, within
 * the log's share of GROUP_RANGES_MAX. Beyond that, ranges merge, the oldest ids first. Each
 * shard issues ids from its own block, so the gaps at the ends of the latest blocks close last. */
static void enforce_limit(struct partition *partition)
{
    if (partition->past_producers.count > 1) {
        size_t own = SPARE_RANGES + producer_state_count(partition_log_producers(partition->log));
        size_t share = GROUP_RANGES_MAX / (size_t)partition->group->partition_count + 1;
        /* A pass visits all ranges, so it makes room for a fifth of them. */
        size_t max = own + own / 4 < share ? own + own / 4 : share;
        if (partition->past_producers.count > max) {
            id_ranges_shrink(&partition->past_producers, max - max / 5, PRODUCER_ID_BLOCK);
        }
    }
}

void past_producers_add(struct partition *partition, int64_t producer_id)
{
    /* A mirrored batch. Its producer may come here after the promotion, with the source's id. */
    if (producer_id / FIRST_UNTRACKED_ID == 1) {
        producer_id -= FIRST_UNTRACKED_ID;
    }
    if (producer_id >= 0 && producer_id < FIRST_UNTRACKED_ID &&
        !id_ranges_has(&partition->past_producers, producer_id)) {
        id_ranges_add(&partition->past_producers, producer_id, producer_id + 1);
        enforce_limit(partition);
    }
}

static void add_producer(void *partition, const struct producer_info *info)
{
    past_producers_add(partition, info->producer_id);
}

static void add_producers_with_state(struct partition *partition)
{
    if (partition_log_end(partition->log) > 0) {
        producer_state_each(partition_log_producers(partition->log), add_producer, partition);
    }
}

static void add_allocated_ids(struct partition *partition)
{
    const struct cluster_image *cluster = partition->group->shard->metadata->cluster;
    id_ranges_add(&partition->past_producers, 0, cluster->next_producer_id);
}

void past_producers_merge(struct partition *partition, struct view encoded)
{
    if (!id_ranges_add_encoded(&partition->past_producers, encoded) &&
        partition_log_end(partition->log) > 0) {
        add_allocated_ids(partition);
        add_producers_with_state(partition); /* this node's metadata may lag */
    }
    enforce_limit(partition);
}

void past_producers_open(struct partition *partition, const struct checkpoint_partition *saved,
                         bool is_replayed)
{
    const struct group *group = partition->group;
    if (group->topic == NULL) {
        return;
    }
    id_ranges_add(&partition->past_producers, 0, group->topic->inherited_producer_ids);
    if (group->is_restoring) {
        add_allocated_ids(partition);
    }
    if (saved != NULL || !is_replayed) {
        past_producers_merge(partition,
                             saved != NULL ? buffer_view(&saved->past_producers) : VIEW_EMPTY);
    }
    add_producers_with_state(partition); /* the log may be ahead of the journal */
}

bool past_producers_is_foreign(const struct partition *partition, int64_t producer_id)
{
    return producer_id >= partition->group->shard->metadata->cluster->next_producer_id;
}

bool past_producers_has(const struct partition *partition, int64_t producer_id)
{
    bool is_only_broker = partition->group->shard->metadata->cluster->broker_count == 1;
    for (const struct partition *log = partition; log != NULL; log = log->next_log) {
        if (id_ranges_has(&log->past_producers, producer_id)) {
            return true;
        }
    }
    return producer_id >= FIRST_UNTRACKED_ID ||
           (is_only_broker && past_producers_is_foreign(partition, producer_id));
}
