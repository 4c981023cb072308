/* Topics, partitions and replicas in v3. */
#include "client/admin/guards.h"
#include "client/admin/replicas.h"
#include "client/admin/topics.h"

#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v3/resources.h"

static void put_figures(struct v3_place cluster, const char *name, bool is_internal, int32_t factor,
                        int32_t partitions)
{
    struct v3_place place = v3_below(cluster, "topic", name);
    v3_begin(place, "KafkaTopic");
    rest_put(place.exchange,
             ",'topic_name':%s,'is_internal':%i,'replication_factor':%d,'partitions_count':%d",
             name, is_internal, factor > 0 ? factor : 0, partitions > 0 ? partitions : 0);
    v3_link(place, "partitions", "/partitions");
    v3_link(place, "configs", "/configs");
    v3_link(place, "partition_reassignments", "/partitions/-/reassignment");
    rest_put(place.exchange, ",'authorized_operations':[]}");
}

static void put_topic(struct v3_place cluster, struct internal_topics internal,
                      const struct topic_info *topic)
{
    put_figures(cluster, topic->name, guards_is_internal(internal, topic->name),
                admin_replication_factor(topic), topic->partitions.count);
}

void v3_topics(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    struct internal_topics internal = rest_internal_topics(exchange);
    struct topic_infos topics;
    if (exchange->parts[PART_TOPIC] != NULL) {
        put_topic(cluster, internal, rest_topic(exchange));
        return;
    }
    rest_check(exchange, client_fetch_topics(exchange->client, NULL, exchange->arena, &topics));
    v3_begin_list(cluster, "KafkaTopic", "/topics");
    EACH(topic, topics) {
        if (!guards_is_internal(internal, topic->name)) {
            put_topic(cluster, internal, topic);
        }
    }
    rest_put(exchange, "]}");
}

/* It is {"0": [BROKER, ...], ...}, or [{"partition_id": 0, "broker_ids": [...]}, ...]. */
static struct replica_lists read_assignment(struct rest_exchange *exchange, const struct doc *body)
{
    struct task *task = exchange->task;
    const struct doc *given = doc_get_present(task, body, "replicas_assignments");
    struct replica_lists lists = {0};
    if (!doc_is(given, DOC_OBJECT)) {
        struct doc *by_partition = doc_object(task);
        EACH_IN(const struct doc, item, rest_items(task, body, "replicas_assignments", false)) {
            rest_object(task, item, "partition_id, broker_ids");
            rest_items(task, item, "broker_ids", true);
            doc_set(task, by_partition, rest_text(task, item, "partition_id", true),
                    doc_get(task, item, "broker_ids"));
        }
        given = by_partition;
    }
    for (int i = 0; i < given->items.count; i++) {
        struct vector brokers =
            doc_items(doc_get(task, given, task_format(task, "%d", i)), DOC_ARRAY);
        struct ints *replicas = ARRAY_PUSH(exchange->arena, lists);
        int64_t id;
        EACH_IN(const struct doc, broker, brokers) {
            if (doc_to_integer(broker, 0, INT32_MAX, &id)) {
                ints_add(exchange->arena, replicas, (int32_t)id);
            }
        }
        if (brokers.count == 0 || replicas->count != brokers.count) {
            task_reject(task, "\"replicas_assignments\" needs broker ids for partition %d.", i);
        }
    }
    return lists;
}

void v3_create_topic(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    struct v3_place cluster = v3_open(exchange);
    const struct doc *body =
        rest_body(exchange, "topic_name, partitions_count, replication_factor, "
                            "replicas_assignments, configs, validate_only");
    struct new_topic topic = {
        rest_text(task, body, "topic_name", true),
        (int32_t)rest_number(task, body, "partitions_count", INT32_MAX, false),
        (int16_t)rest_number(task, body, "replication_factor", INT16_MAX, false),
        read_assignment(exchange, body),
        .validates_only = rest_flag(task, body, "validate_only", false)};
    if (topic.assignment.count > 0 && (topic.partitions >= 0 || topic.replication_factor >= 0)) {
        task_reject(
            task,
            "\"replicas_assignments\" excludes \"partitions_count\" and \"replication_factor\".");
    }
    EACH_IN(const struct doc, item, rest_items(task, body, "configs", false)) {
        rest_object(task, item, "name, value");
        *ARRAY_PUSH(exchange->arena, topic.configs) = (struct prop){
            rest_text(task, item, "name", true), rest_text(task, item, "value", true)};
    }
    struct internal_topics internal = rest_internal_topics(exchange);
    rest_check(exchange,
               guarded_create(exchange->client, exchange->arena, &topic, CONSENT_BY_NAME));
    /* The caller may have Create without Describe. */
    const struct topic_info *created =
        topic.validates_only ? NULL : client_topic(exchange->client, topic.name, exchange->end_ms);
    if (created != NULL) {
        put_topic(cluster, internal, created);
    } else {
        put_figures(cluster, topic.name, guards_is_internal(internal, topic.name),
                    topic.replication_factor, topic.partitions);
    }
    exchange->call->status = topic.validates_only ? REST_OK : REST_CREATED;
}

void v3_grow_topic(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    int64_t count = rest_number(exchange->task, rest_body(exchange, "partitions_count"),
                                "partitions_count", INT32_MAX, true);
    struct internal_topics internal = rest_internal_topics(exchange);
    rest_check(exchange, admin_create_partitions(exchange->client, exchange->arena,
                                                 exchange->parts[PART_TOPIC], (int32_t)count));
    put_topic(cluster, internal, rest_topic(exchange));
}

void v3_delete_topic(struct rest_exchange *exchange)
{
    v3_open(exchange);
    rest_check(exchange, guarded_delete(exchange->client, exchange->arena,
                                        exchange->parts[PART_TOPIC], CONSENT_BY_NAME));
}

static void put_partition(struct v3_place topic, const struct partition_info *partition)
{
    struct v3_place place = v3_numbered(topic, "partition", partition->index);
    v3_begin(place, "KafkaPartition");
    rest_put(place.exchange, ",'topic_name':%s,'partition_id':%d",
             place.exchange->parts[PART_TOPIC], partition->index);
    if (partition->leader >= 0) {
        v3_link(v3_numbered(place, "replica", partition->leader), "leader", "");
    }
    v3_link(place, "replicas", "/replicas");
    v3_link(place, "reassignment", "/reassignment");
    rest_put(place.exchange, "}");
}

void v3_partitions(struct rest_exchange *exchange)
{
    struct v3_place place = v3_below(v3_open(exchange), "topic", exchange->parts[PART_TOPIC]);
    const struct topic_info *topic = rest_topic(exchange);
    if (exchange->parts[PART_PARTITION] != NULL) {
        put_partition(place, rest_partition(exchange, topic));
        return;
    }
    v3_begin_list(place, "KafkaPartition", "/partitions");
    EACH(partition, topic->partitions) {
        put_partition(place, partition);
    }
    rest_put(exchange, "]}");
}

static void put_replica(struct v3_place cluster, const char *topic,
                        const struct partition_info *partition, int32_t id)
{
    struct rest_exchange *exchange = cluster.exchange;
    struct v3_place parent =
        v3_numbered(v3_below(cluster, "topic", topic), "partition", partition->index);
    v3_begin(v3_numbered(parent, "replica", id), "KafkaReplica");
    rest_put(exchange,
             ",'topic_name':%s,'partition_id':%d,'broker_id':%d,'is_leader':%i,'is_in_sync':%i",
             topic, partition->index, id, id == partition->leader,
             ints_contain(partition->isr, id));
    v3_link(v3_numbered(cluster, "broker", id), "broker", "");
    rest_put(exchange, "}");
}

void v3_replicas(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    const struct topic_info *topic = rest_topic(exchange);
    const struct partition_info *partition = rest_partition(exchange, topic);
    struct v3_place place =
        v3_numbered(v3_below(cluster, "topic", topic->name), "partition", partition->index);
    const char *wanted = exchange->parts[PART_BROKER];
    int32_t id;
    if (wanted == NULL) {
        v3_begin_list(place, "KafkaReplica", "/replicas");
        EACH(replica, partition->replicas) {
            put_replica(cluster, topic->name, partition, *replica);
        }
        rest_put(exchange, "]}");
    } else if (text_to_int32(wanted, &id) && ints_contain(partition->replicas, id)) {
        put_replica(cluster, topic->name, partition, id);
    } else {
        task_fail(exchange->task, REST_NOT_FOUND, "Broker %s has no replica of %s-%d.", wanted,
                  topic->name, partition->index);
    }
}

void v3_broker_replicas(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    int32_t id = v3_broker(cluster)->id;
    struct topic_infos topics;
    rest_check(exchange, client_fetch_topics(exchange->client, NULL, exchange->arena, &topics));
    v3_begin_list(v3_numbered(cluster, "broker", id), "KafkaReplica", "/partition-replicas");
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (ints_contain(partition->replicas, id)) {
                put_replica(cluster, topic->name, partition, id);
            }
        }
    }
    rest_put(exchange, "]}");
}

static void put_ids(struct rest_exchange *exchange, const char *member, struct ints ids)
{
    rest_put(exchange, ",%s:[", member);
    EACH(id, ids) {
        rest_put(exchange, ",%d", *id);
    }
    rest_put(exchange, "]");
}

static void put_reassignment(struct v3_place cluster, const struct reassignment *move)
{
    struct rest_exchange *exchange = cluster.exchange;
    struct v3_place partition =
        v3_numbered(v3_below(cluster, "topic", move->key.topic), "partition", move->key.partition);
    v3_begin(v3_child(partition, "reassignment"), "KafkaReassignment");
    rest_put(exchange, ",'topic_name':%s,'partition_id':%d", move->key.topic, move->key.partition);
    put_ids(exchange, "adding_replicas", move->adding);
    put_ids(exchange, "removing_replicas", move->removing);
    v3_link(partition, "replicas", "/replicas");
    rest_put(exchange, "}");
}

/* In the path, "-" stands for all topics or partitions. */
void v3_reassignments(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    const char *topic = exchange->parts[PART_TOPIC];
    struct reassignments moves = {0};
    bool is_list = same_text(exchange->parts[PART_PARTITION], "-");
    struct reassignment one = {
        {topic, is_list ? -1 : rest_partition(exchange, rest_topic(exchange))->index}};
    rest_check(exchange, admin_list_reassignments(exchange->client, exchange->arena, &moves));
    if (is_list) {
        v3_begin_list(v3_below(cluster, "topic", topic), "KafkaReassignment",
                      "/partitions/-/reassignment");
    }
    EACH(move, moves) {
        bool is_of_topic = same_text(move->key.topic, topic);
        if (is_list && (is_of_topic || same_text(topic, "-"))) {
            put_reassignment(cluster, move);
        } else if (is_of_topic && move->key.partition == one.key.partition) {
            one = *move;
        }
    }
    if (is_list) {
        rest_put(exchange, "]}");
    } else {
        put_reassignment(cluster, &one);
    }
}
