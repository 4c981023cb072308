/* Limits the loss of cached writes, and checks which entries are cached. */
#include "tests/sim/cluster/caching/caching.h"

#include <inttypes.h>

#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/world.h"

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
