/* The throttle keys, with the values that kafka-reassign-partitions gives them. */
#include "client/admin/throttles.h"

#include <assert.h>
#include <string.h>

#include "client/admin/configs.h"

#define LEADER_RATE "leader.replication.throttled.rate"
#define FOLLOWER_RATE "follower.replication.throttled.rate"
#define LOG_DIR_RATE "replica.alter.log.dirs.io.max.bytes.per.second"
#define LEADER_REPLICAS "leader.replication.throttled.replicas"
#define FOLLOWER_REPLICAS "follower.replication.throttled.replicas"

static bool alter_brokers(struct client *client, struct arena *arena, struct ints brokers,
                          struct props set, struct strings deleted)
{
    assert(set.count > 0 || deleted.count > 0);
    EACH(broker, brokers) {
        if (!admin_alter_config(client, arena, ADMIN_BROKER, text_number(arena, *broker), set,
                                deleted)) {
            return false;
        }
    }
    return true;
}

/* The moves are those of one topic. */
static struct config_change throttle_topic(struct arena *arena, struct reassignments moves)
{
    assert(moves.count > 0);
    struct strings sources = {0};
    struct strings destinations = {0};
    EACH(move, moves) {
        EACH(replica, move->replicas) {
            strings_add(arena, ints_contain(move->adding, *replica) ? &destinations : &sources,
                        text_format(arena, "%d:%d", move->key.partition, *replica));
        }
    }
    strings_sort_unique(&sources);
    strings_sort_unique(&destinations);
    struct config_change change = {moves.items->key.topic};
    props_set(arena, &change.set, LEADER_REPLICAS, strings_join(arena, sources, ","));
    props_set(arena, &change.set, FOLLOWER_REPLICAS, strings_join(arena, destinations, ","));
    return change;
}

static bool alter_topics(struct client *client, struct arena *arena, struct config_changes changes)
{
    return admin_check_list(client, admin_alter_configs(client, arena, ADMIN_TOPIC, changes),
                            changes.count);
}

bool admin_throttle_moves(struct client *client, struct arena *arena, struct reassignments moves,
                          int64_t bytes_per_second)
{
    assert(bytes_per_second >= 0);
    struct ints brokers = {0};
    struct config_changes topics = {0};
    int32_t first = 0;
    for (int32_t i = 0; i < moves.count; i++) {
        EACH(replica, moves.items[i].replicas) {
            ints_add(arena, &brokers, *replica);
        }
        if (i + 1 == moves.count ||
            strcmp(moves.items[i].key.topic, moves.items[i + 1].key.topic) != 0) {
            *ARRAY_PUSH(arena, topics) =
                throttle_topic(arena, (struct reassignments){&moves.items[first], i + 1 - first});
            first = i + 1;
        }
    }
    ints_sort_unique(&brokers);
    const char *rate = text_number(arena, bytes_per_second);
    struct prop rates[] = {{LEADER_RATE, rate}, {FOLLOWER_RATE, rate}};
    return alter_topics(client, arena, topics) &&
           alter_brokers(client, arena, brokers, (struct props){rates, 2}, (struct strings){0});
}

bool admin_throttle_log_dirs(struct client *client, struct arena *arena, struct ints brokers,
                             int64_t bytes_per_second)
{
    assert(bytes_per_second >= 0);
    struct prop rate = {LOG_DIR_RATE, text_number(arena, bytes_per_second)};
    return alter_brokers(client, arena, brokers, (struct props){&rate, 1}, (struct strings){0});
}

bool admin_clear_broker_throttles(struct client *client, struct arena *arena, struct ints brokers)
{
    const char *keys[] = {LEADER_RATE, FOLLOWER_RATE, LOG_DIR_RATE};
    return alter_brokers(client, arena, brokers, (struct props){0}, (struct strings){keys, 3});
}

bool admin_clear_topic_throttles(struct client *client, struct arena *arena, struct strings topics)
{
    const char *keys[] = {LEADER_REPLICAS, FOLLOWER_REPLICAS};
    struct config_changes changes = {0};
    EACH(topic, topics) {
        *ARRAY_PUSH(arena, changes) = (struct config_change){*topic, .deleted = {keys, 2}};
    }
    return alter_topics(client, arena, changes);
}
