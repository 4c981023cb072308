/* The brokers, topics and partitions in v2. */
#include "client/admin/configs.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"

void v2_root(struct rest_exchange *exchange)
{
    rest_put(exchange, "{}");
}

void v2_brokers(struct rest_exchange *exchange)
{
    struct cluster_info cluster;
    rest_check(exchange, client_cluster(exchange->client, exchange->arena, &cluster));
    rest_put(exchange, "{'brokers':[");
    EACH(node, cluster.nodes) {
        rest_put(exchange, ",%d", node->id);
    }
    rest_put(exchange, "]}");
}

void v2_topics(struct rest_exchange *exchange)
{
    struct strings names;
    struct internal_topics internal = rest_internal_topics(exchange);
    rest_check(exchange, admin_list_topics(exchange->client, exchange->arena, false, &names));
    rest_put(exchange, "[");
    EACH(name, names) {
        if (!guards_is_internal(internal, *name)) {
            rest_put(exchange, ",%s", *name);
        }
    }
    rest_put(exchange, "]");
}

static void put_partition(struct rest_exchange *exchange, const struct partition_info *partition)
{
    rest_hold(exchange, 0);
    rest_put(exchange, ",{'partition':%d,'leader':%d,'replicas':[", partition->index,
             partition->leader);
    EACH(id, partition->replicas) {
        rest_put(exchange, ",{'broker':%d,'leader':%i,'in_sync':%i}", *id, *id == partition->leader,
                 ints_contain(partition->isr, *id));
    }
    rest_put(exchange, "]}");
}

static void put_partitions(struct rest_exchange *exchange, const struct topic_info *topic)
{
    rest_put(exchange, "[");
    EACH(partition, topic->partitions) {
        put_partition(exchange, partition);
    }
    rest_put(exchange, "]");
}

void v2_topic(struct rest_exchange *exchange)
{
    const struct topic_info *topic = rest_topic(exchange);
    struct resource_configs configs;
    rest_check(exchange, admin_describe_configs(exchange->client, exchange->arena, ADMIN_TOPIC,
                                                (struct strings){&exchange->parts[PART_TOPIC], 1},
                                                false, &configs));
    struct failure failure = configs.items->failure;
    rest_check(exchange, client_check(exchange->client, failure.code, view_text(failure.message)));
    rest_put(exchange, "{'name':%s,'configs':{", topic->name);
    EACH(entry, configs.items->entries) {
        rest_put(exchange, ",%s:%s", entry->name, entry->value);
    }
    rest_put(exchange, "},'partitions':");
    put_partitions(exchange, topic);
    rest_put(exchange, "}");
}

void v2_partitions(struct rest_exchange *exchange)
{
    put_partitions(exchange, rest_topic(exchange));
}

void v2_partition(struct rest_exchange *exchange)
{
    put_partition(exchange, rest_partition(exchange, rest_topic(exchange)));
}

static int64_t list_offset(struct rest_exchange *exchange, struct topic_partition key,
                           int64_t timestamp)
{
    struct partition_offsets offsets;
    rest_check(exchange,
               admin_require_offsets(exchange->client, exchange->arena,
                                     (struct topic_partitions){&key, 1}, timestamp, &offsets));
    return offsets.items->offset;
}

void v2_log_offsets(struct rest_exchange *exchange)
{
    const struct topic_info *topic = rest_topic(exchange);
    const struct topic_partition key = {topic->name, rest_partition(exchange, topic)->index};
    rest_put(exchange, "{'beginning_offset':%" PRId64, list_offset(exchange, key, ADMIN_EARLIEST));
    rest_put(exchange, ",'end_offset':%" PRId64 "}", list_offset(exchange, key, ADMIN_LATEST));
}
