/* Limits the loss of cached writes, and checks which entries are cached. */
#include "tests/sim/cluster/caching/caching.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "broker/replica/caching/cache_state.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/world.h"

enum { FLUSH_MS = 1000 };

bool caching_is_enabled;

bool caching_lacks_tail(struct sim_node *node)
{
    if (!node->lost_tail || node->broker == NULL || !node->broker->serving) {
        return node->lost_tail;
    }
    for (int i = 0; i < node->broker->shard_count; i++) {
        const struct group *group = node->broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            if (raft_may_lack_tail(group->raft) || !group_is_online(group) ||
                group->recovery.loss != NULL) {
                return true;
            }
        }
    }
    node->lost_tail = false;
    return false;
}

bool caching_lose_tail(struct sim_node *node)
{
    if (!caching_is_enabled) {
        return true;
    }
    if (!limits_allow_lost_copy()) {
        return false;
    }
    node->lost_tail = true;
    copies_destroy(node, ALL_DIRS, DESTROYED_PAGE_CACHE);
    return true;
}

static void require_synced(void *context, uint64_t index)
{
    const struct sim_node *node = context;
    const struct group *group = node_replica(node, WORK_TOPIC, 0)->group;
    world_require(!group->leads || group->cache == NULL ||
                      max_u64(group->cache->durable_index, group->checkpoint.marked_index) >= index,
                  "node %d has not synced entry %" PRIu64 " within flush.ms", node->id, index);
}

static void watch_syncs(void *context, uint64_t commit)
{
    if (cluster.has_had_faults || clients_are_stopping()) {
        return;
    }
    if (context != NULL && node_replica(context, WORK_TOPIC, 0) != NULL) {
        require_synced(context, commit);
    }
    struct sim_node *node = node_find(client_any_node());
    const struct partition *replica = node_replica(node, WORK_TOPIC, 0);
    bool leads = replica != NULL && replica->group->leads;
    world_after((uint64_t)(leads ? FLUSH_MS : FLUSH_MS / 20) * MS_NS, watch_syncs,
                leads ? node : NULL, leads ? replica->group->applied_index : 0);
}

void caching_watch_syncs(void)
{
    if (caching_is_enabled) {
        watch_syncs(NULL, 0);
    }
}

// NOLINTBEGIN(bugprone-reserved-identifier)
bool __real_write_cache_append(struct group *group, uint64_t first, uint64_t last, uint64_t term);
bool __wrap_write_cache_append(struct group *group, uint64_t first, uint64_t last, uint64_t term);

/* Membership, metadata, coordinators and transactions are always synced. */
bool __wrap_write_cache_append(struct group *group, uint64_t first, uint64_t last, uint64_t term)
{
    bool is_cached = __real_write_cache_append(group, first, last, term);
    for (uint64_t index = first; index <= last && is_cached; index++) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        struct batch_header header;
        bool is_plain = entry->kind == RAFT_ENTRY_DATA && group->topic_name[0] != '_' &&
                        batch_read_header(payload_batch(slice_view(entry->payload), LOG_RECORDS),
                                          &header) == STATUS_OK &&
                        !batch_has(&header, BATCH_TRANSACTIONAL);
        world_require(is_plain && caching_is_enabled, "entry %" PRIu64 " of %s is not synced",
                      index, group->topic_name);
    }
    return is_cached;
}
// NOLINTEND(bugprone-reserved-identifier)
