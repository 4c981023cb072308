/* Lists are read where the topic has them as text: that happens once for each read of a log, which
 * is much more work. Nothing can fail. */
#include "broker/replica/reassignment/throttle.h"

#include <assert.h>
#include <string.h>

#include "broker/config/value.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/reassignment/group_move.h"
#include "io/clock.h"

enum {
    SMALL_BYTES = 16 * 1024,     /* reads of a node that is held to a low rate */
    COST_S_MAX = 60,
    SECOND_NS = 1000 * 1000 * 1000,
    MS_NS = 1000 * 1000,
};

static bool is_pair(struct view item, int32_t partition, int32_t broker)
{
    int64_t numbers[2];
    const uint8_t *colon = memchr(item.data, ':', item.length);
    if (colon == NULL) {
        return false;
    }
    size_t at = (size_t)(colon - item.data);
    return config_number_parse(config_trim(view_slice(item, 0, at)), &numbers[0]) &&
           config_number_parse(config_trim(view_slice(item, at + 1, item.length - at - 1)),
                               &numbers[1]) &&
           numbers[0] == partition && numbers[1] == broker;
}

bool throttle_lists(struct view list, int32_t partition, int32_t broker)
{
    assert(partition >= 0);
    while (list.length > 0) {
        const uint8_t *comma = memchr(list.data, ',', list.length);
        size_t length = comma == NULL ? list.length : (size_t)(comma - list.data);
        struct view item = config_trim(view_slice(list, 0, length));
        if (view_is(item, "*") || (item.length > 0 && is_pair(item, partition, broker))) {
            return true;
        }
        length += comma != NULL ? 1 : 0;
        list = view_slice(list, length, list.length - length);
    }
    return false;
}

/* Bytes a second; 0: all it can. */
static uint64_t kafka_rate(const struct group *group, int32_t partition, enum throttle_side side)
{
    const struct broker *broker = group->shard->broker;
    const struct topic_image *topic = group->topic;
    const struct cluster_broker *self =
        cluster_image_find(group->shard->metadata->cluster, broker->node_id);
    assert(self != NULL);
    if (side == THROTTLE_DIRS) {
        return (uint64_t)self->dir_move_rate;
    }
    int64_t rate = side == THROTTLE_LEADER ? self->leader_rate : self->follower_rate;
    if (rate <= 0 || topic == NULL) {
        return 0;
    }
    const struct topic_override *listed = topic_override_find(
        topic->overrides, topic->override_count,
        side == THROTTLE_LEADER ? TOPIC_CONFIG_LEADER_REPLICATION_THROTTLED_REPLICAS
                                : TOPIC_CONFIG_FOLLOWER_REPLICATION_THROTTLED_REPLICAS);
    if (listed == NULL ||
        !throttle_lists(listed->value, log_owner_of(partition), broker->node_id)) {
        return 0;
    }
    return (uint64_t)rate;
}

/* The lower of Kafka's throttle and the balancer's; 0: neither applies. */
static uint64_t rate_of(const struct group *group, int32_t partition, enum throttle_side side)
{
    const struct broker *broker = group->shard->broker;
    const struct partition_group *place = group_place(group);
    uint64_t rate = kafka_rate(group, partition, side);
    if (side == THROTTLE_DIRS || place == NULL || !partition_group_is_balancing(place)) {
        return rate;
    }
    int64_t own =
        cluster_image_find(group->shard->metadata->cluster, broker->node_id)->balance_rate;
    own = own > 0 ? own : config_long(broker->config, CONFIG_OTTLA_BALANCE_MAX_BYTES_PER_SECOND);
    assert(own > 0);
    return rate > 0 && rate < (uint64_t)own ? rate : (uint64_t)own;
}

bool throttle_applies(const struct group *group, int32_t node)
{
    const struct topic_image *topic = group->topic;
    const struct cluster_broker *target = cluster_image_find(group->shard->metadata->cluster, node);
    const struct topic_override *listed =
        topic_override_find(topic->overrides, topic->override_count,
                            TOPIC_CONFIG_FOLLOWER_REPLICATION_THROTTLED_REPLICAS);
    for (int32_t i = 0; i < group->partition_count; i++) {
        int32_t number = group->partitions[i]->number;
        if (rate_of(group, number, THROTTLE_LEADER) > 0 ||
            (listed != NULL && target != NULL && target->follower_rate > 0 &&
             throttle_lists(listed->value, number, node))) {
            return true;
        }
    }
    return false;
}

/* A higher rate pays off the remaining debt sooner. */
static void set_rate(struct throttle_clock *clock, uint64_t rate)
{
    uint64_t old_rate = atomic_exchange(&clock->rate, rate);
    uint64_t now_ns = clock_monotonic_ns();
    uint64_t next_ns = atomic_load(&clock->next_ns);
    while (rate > old_rate && next_ns > now_ns) {
        double debt_ns = (double)(next_ns - now_ns) * (double)old_rate / (double)rate;
        if (atomic_compare_exchange_weak(&clock->next_ns, &next_ns, now_ns + (uint64_t)debt_ns)) {
            return;
        }
    }
}

/* Each throttle has its own clock, so that the debt of a low rate does not delay the other. */
static _Atomic uint64_t *next_of(const struct group *group, int32_t partition,
                                 enum throttle_side side)
{
    struct throttle *throttle = group->shard->broker->throttle;
    assert(side < THROTTLE_SIDES);
    uint64_t rate = rate_of(group, partition, side);
    struct throttle_clock *clock = rate == kafka_rate(group, partition, side)
                                       ? &throttle->kafka[side]
                                       : &throttle->balance[side];
    if (rate > 0) {
        set_rate(clock, rate);
    }
    return &clock->next_ns;
}

uint64_t throttle_wait_ms(const struct group *group, int32_t partition, enum throttle_side side)
{
    uint64_t now_ns = clock_monotonic_ns();
    uint64_t next_ns = atomic_load(next_of(group, partition, side));
    if (next_ns <= now_ns || rate_of(group, partition, side) == 0) {
        return 0;
    }
    uint64_t wait_ms = (next_ns - now_ns + MS_NS - 1) / MS_NS;
    return wait_ms < THROTTLE_WAIT_MS_MAX ? wait_ms : THROTTLE_WAIT_MS_MAX;
}

size_t throttle_bytes(const struct group *group, int32_t partition, enum throttle_side side,
                      size_t most)
{
    uint64_t rate = rate_of(group, partition, side);
    uint64_t bytes = rate > SMALL_BYTES ? rate : SMALL_BYTES;
    return rate == 0 || bytes > most ? most : (size_t)bytes;
}

void throttle_count(const struct group *group, int32_t partition, enum throttle_side side,
                    size_t bytes)
{
    uint64_t rate = rate_of(group, partition, side);
    _Atomic uint64_t *next_ns = next_of(group, partition, side);
    uint64_t now_ns = clock_monotonic_ns();
    if (rate == 0 || bytes == 0) {
        return;
    }
    uint64_t most_ns = (uint64_t)COST_S_MAX * SECOND_NS;
    uint64_t cost_ns = bytes / rate >= COST_S_MAX ? most_ns : (uint64_t)bytes * SECOND_NS / rate;
    uint64_t before_ns = atomic_load(next_ns);
    uint64_t after_ns;
    do {
        after_ns = (now_ns > before_ns ? now_ns : before_ns) + cost_ns;
    } while (!atomic_compare_exchange_weak(next_ns, &before_ns, after_ns));
}
