/* Each data directory of a shard has a pool. When the node has too much, each pool gives back the
 * same fraction. */
#include "broker/replica/memory/producer_memory.h"

#include <inttypes.h>

#include "broker/metadata/topic_image.h"
#include "broker/net/clients/client_memory.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "io/problems.h"
#include "protocol/records.h"

enum { BATCH_STEPS = 8, TICK_STEPS = 4096 };

static struct producer_pool *pool_at(const struct replicas *replicas, int dir)
{
    return log_shard_producers(replicas->dirs[dir].logs);
}

/* Returns whether the state has grown. */
static bool count(struct replicas *replicas)
{
    size_t bytes = 0;
    for (int i = 0; i < replicas->dir_count; i++) {
        bytes += pool_at(replicas, i)->bytes;
    }
    int64_t change = (int64_t)bytes - (int64_t)replicas->producers.counted_bytes;
    if (change != 0) {
        replicas->producers.counted_bytes = bytes;
        client_memory_add(replicas->shard, CLIENT_PRODUCERS, change);
    }
    return change > 0;
}

static void trim_to(struct replicas *replicas, size_t max_bytes, bool is_urgent, size_t steps)
{
    size_t used_bytes = client_memory_used(replicas->shard, CLIENT_PRODUCERS);
    if (used_bytes <= max_bytes) {
        return;
    }
    for (int i = 0; i < replicas->dir_count; i++) {
        struct producer_pool *pool = pool_at(replicas, i);
        double kept_bytes = (double)pool->bytes * (double)max_bytes / (double)used_bytes;
        producer_pool_trim(pool, (size_t)kept_bytes, is_urgent, steps);
    }
    count(replicas);
}

static void trim(struct replicas *replicas, size_t steps)
{
    size_t half = client_memory_limit(replicas->shard, CLIENT_PRODUCERS) / 2;
    trim_to(replicas, half, false, steps);
    trim_to(replicas, 3 * half, true, steps);
}

static void update(struct replicas *replicas)
{
    if (count(replicas)) {
        trim(replicas, BATCH_STEPS);
    }
}

/* A mirror or a restore appends the batches of producers that may have ended long ago. */
static bool is_copy(const struct group *group)
{
    const struct mirror_image *mirrors = &group->shard->metadata->cluster->mirrors;
    return group->is_restoring ||
           (group->topic != NULL && mirror_image_topic(mirrors, group->topic->id) != NULL);
}

void producer_memory_appended(struct partition *partition, struct view batch, int64_t wall_ms)
{
    struct batch_header header;
    if (is_copy(partition->group) && batch_read_header(batch, &header) == STATUS_OK &&
        header.producer_id >= 0 && header.max_timestamp < wall_ms - PRODUCER_IDLE_MS) {
        producer_state_set_idle(partition_log_producers(partition->log), header.producer_id, false);
    }
    update(partition->group->shard->replicas);
}

void producer_memory_opened(struct replicas *replicas)
{
    size_t before = replicas->producers.counted_bytes;
    if (count(replicas)) {
        size_t added = (replicas->producers.counted_bytes - before) / PRODUCER_ENTRY_BYTES;
        trim(replicas, 4 * added);
        client_memory_loaded(replicas->shard, CLIENT_PRODUCERS);
    }
}

void producer_memory_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct producer_memory *memory = &replicas->producers;
    uint64_t evictions = 0;
    for (int i = 0; i < replicas->dir_count; i++) {
        pool_at(replicas, i)->now_ms = (int64_t)now_ms;
        evictions += pool_at(replicas, i)->early_evictions;
    }
    count(replicas);
    trim(replicas, TICK_STEPS);
    if (evictions > memory->logged_evictions) {
        problem_note(PROBLEM_MEMORY_EVICTED, ABOUT(.subject = VIEW_LITERAL("producers")),
                     "Evicted the state of %" PRIu64
                     " producers less than 5 minutes after their last batch; a retry of that batch "
                     "would be stored twice.",
                     evictions - memory->logged_evictions);
        memory->logged_evictions = evictions;
    }
}

bool producer_memory_admits(struct partition *partition, const struct client_origin *origin)
{
    struct shard *shard = partition->group->shard;
    size_t producers = producer_state_count(partition_log_producers(partition->log));
    const struct client_demand demand = {CLIENT_PRODUCERS, PRODUCER_ENTRY_BYTES, origin,
                                         .is_full = producers >= PRODUCER_TABLE_FULL};
    update(shard->replicas);
    return client_memory_admit(shard, &demand);
}
