/* Kafka's RackAwareReplicaSelector over Raft's view of the followers. In doubt the leader
 * serves.
 *
 * It does not redirect a read in the first segment, because each replica applies retention by
 * itself. */
#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/partition.h"

/* Each replica removes old segments by itself, so a follower's log may begin somewhat later than
 * the leader's. Who reads within the first segment stays here, or would be sent to and fro. */
static bool is_surely_there(const struct partition *partition, int64_t offset)
{
    if (replica_segment_count(partition) <= 1) {
        return true;
    }
    uint64_t size = replica_local_bytes(partition);
    uint64_t left = replica_bytes_from(partition, offset);
    return left + (uint64_t)partition->group->log_settings.segment_bytes <= size;
}

/* Whether the replica stands in that rack, is there and has all that consumers may see here. */
static bool can_serve(const struct group *group, int32_t replica, struct view rack,
                      struct raft_peer_info *info)
{
    const struct cluster_broker *broker =
        cluster_image_find(group->shard->metadata->cluster, replica);
    return broker != NULL && !broker->is_fenced && view_equal(broker->rack, rack) &&
           peers_is_alive(group->shard->broker, replica) &&
           raft_peer_info(group->raft, replica, info) && info->match_index >= group->applied_index;
}

int32_t replica_in_rack(const struct partition *partition, struct view rack, int64_t offset)
{
    const struct group *group = partition->group;
    if (!group->leads) {
        return -1;
    }
    const struct broker *broker = group->shard->broker;
    bool is_inside = offset >= replica_local_start(partition) &&
                     offset <= replica_end(partition, READ_UNCOMMITTED);
    if (!is_inside || view_equal(view_text(broker->rack), rack)) {
        return -1;
    }
    const struct partition_group *placed = topic_image_group(group->topic, partition->number);
    int32_t best = -1;
    uint64_t best_match = 0;
    for (int32_t i = 0; i < placed->replica_count; i++) {
        struct raft_peer_info info;
        if (placed->replicas[i] != broker->node_id &&
            can_serve(group, placed->replicas[i], rack, &info) &&
            (best < 0 || info.match_index > best_match)) {
            best = placed->replicas[i];
            best_match = info.match_index;
        }
    }
    return best >= 0 && is_surely_there(partition, offset) ? best : -1;
}
