/* The limits of the other brokers come from their registrations, through the cluster image. */

#include <assert.h>

#include "broker/replica/append.h"
#include "broker/net/connection.h"
#include "broker/replica/core/shard_replicas.h"

_Static_assert(CONNECTION_PEER_FRAME_MAX_BYTES - BATCH_LIMIT_MAX_BYTES >= 8 * 1024 * 1024,
               "a peer's frame holds the largest batch behind other Raft messages");
_Static_assert(BATCH_LIMIT_MAX_BYTES / CLUSTER_BATCH_UNIT_BYTES <= INT16_MAX, "a feature version");

static size_t batch_bytes(size_t payload_bytes)
{
    assert(payload_bytes > GROUP_PAYLOAD_PREFIX);
    size_t bytes = payload_bytes - GROUP_PAYLOAD_PREFIX;
    return bytes < BATCH_LIMIT_MAX_BYTES ? bytes : BATCH_LIMIT_MAX_BYTES;
}

size_t batch_limit_replicated_bytes(const struct journal *journal)
{
    return batch_bytes(journal_max_uncommitted_payload_bytes(journal));
}

static size_t limit_of(const struct replicas *replicas, bool is_replicated)
{
    const struct journal *journal = replicas->dirs[METADATA_DIR].journal; /* all have one size */
    if (journal == NULL) {
        return BATCH_LIMIT_MAX_BYTES; /* shutdown: the append fails anyway */
    }
    if (!is_replicated) {
        return batch_bytes(journal_max_payload_bytes(journal));
    }
    size_t own = batch_limit_replicated_bytes(journal);
    size_t others = replicas->shard->metadata->cluster->max_batch_bytes;
    return own < others ? own : others;
}

size_t batch_limit_bytes(const struct shard *shard, const struct partition_group *group)
{
    return limit_of(shard->replicas, group->replica_count > 1);
}

size_t batch_limit_of_group_bytes(const struct group *group)
{
    return limit_of(group->shard->replicas, group_is_replicated(group));
}
