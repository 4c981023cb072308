/* The shared form of v3's objects, and the cluster with its brokers. */
#include "features/rest_proxy/v3/resources.h"

#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"

struct v3_place v3_open(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    struct cluster_info *cluster = TASK_NEW(task, struct cluster_info);
    const char *wanted = exchange->parts[PART_CLUSTER];
    rest_check(exchange, client_cluster(exchange->client, exchange->arena, cluster));
    cluster->id = cluster->id != NULL ? cluster->id : "";
    if (wanted != NULL && !same_text(wanted, cluster->id)) {
        task_fail(task, REST_NOT_FOUND, "This is cluster %s, not %s.", cluster->id, wanted);
    }
    return (struct v3_place){
        exchange, cluster,
        task_format(task, "%s/v3/clusters/%s", rest_base_url(exchange), cluster->id),
        task_format(task, "crn:///kafka=%s", cluster->id)};
}

struct v3_place v3_below(struct v3_place parent, const char *type, const char *id)
{
    parent.url = task_format(parent.exchange->task, "%s/%ss/%s", parent.url, type, id);
    parent.name = task_format(parent.exchange->task, "%s/%s=%s", parent.name, type, id);
    return parent;
}

struct v3_place v3_numbered(struct v3_place parent, const char *type, int32_t id)
{
    return v3_below(parent, type, task_format(parent.exchange->task, "%d", id));
}

struct v3_place v3_child(struct v3_place parent, const char *type)
{
    parent.url = task_format(parent.exchange->task, "%s/%s", parent.url, type);
    parent.name = task_format(parent.exchange->task, "%s/%s", parent.name, type);
    return parent;
}

void v3_begin(struct v3_place place, const char *kind)
{
    rest_put(place.exchange,
             ",{'kind':%s,'metadata':{'self':%s,'resource_name':%s},'cluster_id':%s", kind,
             place.url, place.name, place.cluster->id);
}

void v3_begin_list(struct v3_place parent, const char *kind, const char *path)
{
    struct task *task = parent.exchange->task;
    rest_put(parent.exchange, "{'kind':%s,'metadata':{'self':%s,'next':null},'data':[",
             task_format(task, "%sList", kind), task_format(task, "%s%s", parent.url, path));
}

void v3_link(struct v3_place place, const char *member, const char *path)
{
    rest_put(place.exchange, ",%s:{'related':%s}", member,
             task_format(place.exchange->task, "%s%s", place.url, path));
}

static void put_cluster(struct v3_place place)
{
    v3_begin(place, "KafkaCluster");
    if (place.cluster->controller_id >= 0) {
        v3_link(v3_numbered(place, "broker", place.cluster->controller_id), "controller", "");
    }
    v3_link(place, "acls", "/acls");
    v3_link(place, "brokers", "/brokers");
    v3_link(place, "broker_configs", "/broker-configs");
    v3_link(place, "consumer_groups", "/consumer-groups");
    v3_link(place, "topics", "/topics");
    v3_link(place, "partition_reassignments", "/topics/-/partitions/-/reassignment");
    rest_put(place.exchange, "}");
}

void v3_clusters(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    if (exchange->parts[PART_CLUSTER] != NULL) {
        put_cluster(cluster);
        return;
    }
    v3_begin_list((struct v3_place){exchange, .url = rest_base_url(exchange)}, "KafkaCluster",
                  "/v3/clusters");
    put_cluster(cluster);
    rest_put(exchange, "]}");
}

const struct node_info *v3_broker(struct v3_place cluster)
{
    const char *text = cluster.exchange->parts[PART_BROKER];
    int32_t id;
    const struct node_info *node =
        text_to_int32(text, &id) ? client_find_node(cluster.cluster->nodes, id) : NULL;
    if (node == NULL) {
        task_fail(cluster.exchange->task, REST_NOT_FOUND, "Broker %s is not available.", text);
    }
    return node;
}

static void put_broker(struct v3_place cluster, const struct node_info *node)
{
    struct v3_place place = v3_numbered(cluster, "broker", node->id);
    v3_begin(place, "KafkaBroker");
    rest_put(place.exchange, ",'broker_id':%d,'host':%s,'port':%d,'rack':%s", node->id,
             node->address.host, node->address.port, node->rack);
    v3_link(place, "configs", "/configs");
    v3_link(place, "partition_replicas", "/partition-replicas");
    rest_put(place.exchange, "}");
}

void v3_brokers(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    if (exchange->parts[PART_BROKER] != NULL) {
        put_broker(cluster, v3_broker(cluster));
        return;
    }
    v3_begin_list(cluster, "KafkaBroker", "/brokers");
    EACH(node, cluster.cluster->nodes) {
        put_broker(cluster, node);
    }
    rest_put(exchange, "]}");
}
