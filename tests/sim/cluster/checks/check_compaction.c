/* Every replica of every compacted partition, internal ones included, against the history of what
 * was committed (tests/sim/log_oracle.h). */
#include <inttypes.h>

#include "broker/peer/peers.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "io/clock.h"
#include "storage/compaction/log_cleaner.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/log_oracle.h"
#include "tests/sim/sim_clock.h"

/* Whether `holds` is true of all replicas of compacted partitions. */
static bool all_replicas(bool (*holds)(const struct partition *partition))
{
    bool all = true;
    for (int n = 0; n < cluster.count; n++) {
        const struct sim_node *node = &cluster.nodes[n];
        for (int i = 0; node->broker != NULL && i < node->broker->shard_count; i++) {
            const struct group *group = node->broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                for (int32_t k = 0; group->log_settings.compact && k < group->partition_count;
                     k++) {
                    all = holds(group->partitions[k]) && all;
                }
            }
        }
    }
    return all;
}

static bool is_sound(const struct partition *partition)
{
    int32_t node = partition->group->shard->broker->node_id;
    node_enter_place(node);
    check_log_against(committed_log(topic_log_id(partition->group), partition->number), partition);
    world_require(log_cleaner_failure(partition->log) != STATUS_CORRUPT,
                  "%s-%d on node %d cannot be cleaned", topic_log_name(partition->group),
                  partition->number, node);
    node_leave_place(node);
    return true;
}

void check_compaction(void)
{
    all_replicas(is_sound);
}

/* A follower takes the earlier of its own clock and its leader's. A leader that is more than a
 * minute ahead of all members that it reaches takes the latest of theirs. */
static int64_t expiry_ahead_ms(const struct group *group)
{
    const struct sim_node *leader = node_find(raft_leader(group->raft));
    const struct sim_node *own = node_find(group->shard->broker->node_id);
    const struct sim_node *other = leader != own ? leader : NULL;
    for (uint32_t i = 0; leader == own && i < group->members.count; i++) {
        const struct sim_node *member = node_find(group->members.items[i].id);
        if (member != own && peers_is_alive(own->broker, member->id) &&
            (other == NULL || member->wall_ahead_ms > other->wall_ahead_ms)) {
            other = member;
        }
    }
    int64_t lead_ms = other != NULL ? own->wall_ahead_ms - other->wall_ahead_ms : 0;
    return own->wall_ahead_ms - (lead_ms > (leader == own ? 60000 : 0) ? lead_ms : 0);
}

static bool is_purged(const struct partition *partition)
{
    const struct partition_log *log = partition->log;
    sim_clock_set(world.now_ns, expiry_ahead_ms(partition->group));
    if (log == NULL || partition->group->log_settings.delete_retention_ms > 0 ||
        log_cleaner_expired_offset(log, clock_wall_ms()) == 0) {
        return true;
    }
    world_say("%s-%d on node %d: expired %" PRId64 ", clean %" PRId64 ", allowed %" PRId64 ", %s",
              topic_log_name(partition->group), partition->number,
              partition->group->shard->broker->node_id, log_cleaner_expired_offset(log, INT64_MAX),
              log_cleaner_clean_offset(log), log_cleaner_allowed_offset(log),
              status_text(log_cleaner_failure(log)));
    return false;
}

bool check_compaction_is_purged(void)
{
    return all_replicas(is_purged);
}
