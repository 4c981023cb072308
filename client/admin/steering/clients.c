/* DescribeClients, once for each broker. */
#include "client/admin/steering/clients.h"

#include <inttypes.h>

#include "client/admin/cluster.h"
#include "client/admin/extensions.h"
#include "client/admin/topics.h"
#include "io/clock.h"
#include "protocol/api_table.h"

const char *const client_order_names[] = {"name", "bytes_in", "bytes_out", NULL};
const char *const client_state_names[] = {"open", "closed", "all", NULL};

static const char *key_of(struct arena *arena, int32_t node,
                          const struct describe_clients_response_client *facts,
                          enum client_order order)
{
    int64_t figure = order == CLIENTS_BY_BYTES_IN    ? facts->bytes_in
                     : order == CLIENTS_BY_BYTES_OUT ? facts->bytes_out
                     : facts->closed_ms >= 0         ? facts->closed_ms
                                                     : INT64_MAX;
    char *key = text_mutable(arena, text_format(arena, "%016" PRIx64 " %.*s %.*s %.*s %d %" PRId64,
                                                ~(uint64_t)figure, VIEW_PRINT(facts->client_id),
                                                VIEW_PRINT(facts->user), VIEW_PRINT(facts->address),
                                                node, facts->opened_ms));
    for (char *at = key; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
    return key;
}

static void add_error(struct arena *arena, struct client_list *list,
                      const struct describe_clients_response_error *added)
{
    EACH(error, list->errors) {
        if (error->api_key == added->api_key && error->code == added->code) {
            error->count = (int64_t)((uint64_t)error->count + (uint64_t)added->count);
            return;
        }
    }
    *ARRAY_PUSH(arena, list->errors) = *added;
}

static int by_count(const void *left, const void *right)
{
    const struct describe_clients_response_error *a = left;
    const struct describe_clients_response_error *b = right;
    return (a->count < b->count) - (a->count > b->count);
}

/* Fails if the filter's topic or partition does not exist. */
static bool complete_filter(struct client *client, struct arena *arena,
                            struct describe_clients_request *filter)
{
    const char *name = text_of(arena, filter->topic);
    struct topic_infos topics;
    if (!admin_describe_topics(client, arena, (struct strings){&name, 1}, &topics) ||
        !client_check_results(client, topics.count, 1)) {
        return false;
    }
    if (filter->offset < 0) {
        return true;
    }
    const struct partition_info *partition = client_find_partition(topics.items, filter->partition);
    if (partition == NULL) {
        return failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                           "Topic %s has no partition %d.", name, filter->partition);
    }
    struct describe_ages_request_offset place = {filter->topic, filter->partition, filter->offset};
    const struct describe_ages_request request = {&place, 1};
    struct describe_ages_response response;
    const struct call call = {
        TO_NODE(partition->leader), {API_DESCRIBE_AGES, &request}, &response, arena};
    if (partition->leader >= 0 && admin_call_broker(client, &call, UINT64_MAX) &&
        response.ages_count == 1) {
        filter->producer_id = response.ages[0].producer_id;
    }
    return true;
}

bool admin_list_clients(struct client *client, struct arena *arena,
                        struct describe_clients_request filter, enum client_order order,
                        struct client_list *list)
{
    struct cluster_info cluster;
    *list = (struct client_list){0};
    if (!admin_describe_cluster(client, arena, true, &cluster) ||
        (filter.topic.data != NULL && !complete_filter(client, arena, &filter))) {
        return false;
    }
    uint64_t end = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    EACH(node, cluster.nodes) {
        struct describe_clients_response response;
        const struct call call = {
            TO_NODE(node->id), {API_DESCRIBE_CLIENTS, &filter}, &response, arena};
        if (node->is_fenced || !admin_call_broker(client, &call, end)) {
            ints_add(arena, &list->silent_nodes, node->id);
            continue;
        }
        if (!client_check(client, response.error_code, VIEW_NULL)) {
            return false;
        }
        list->omitted += response.omitted;
        EACH_FIELD(facts, response.clients) {
            *ARRAY_PUSH(arena, *list) =
                (struct listed_client){key_of(arena, node->id, facts, order), node->id, facts};
        }
        EACH_FIELD(error, response.errors) {
            add_error(arena, list, error);
        }
        EACH_FIELD(rates, response.applications) {
            *ARRAY_PUSH(arena, list->applications) = *rates;
        }
        EACH_FIELD(hint, response.hints) {
            strings_add(arena, &list->hints,
                        text_format(arena, "Broker %d: %.*s", node->id, VIEW_PRINT(*hint)));
        }
    }
    ARRAY_SORT(*list, array_compare_names);
    ARRAY_SORT(list->errors, by_count);
    return true;
}

const char *client_request_name(int16_t api_key)
{
    const struct api *api = api_find(api_key);
    return api != NULL ? api->name : "Unknown";
}

static json_t *topics_json(const struct describe_clients_response_client *facts)
{
    json_t *topics = json_array();
    EACH_FIELD(topic, facts->topics) {
        json_array_append_new(topics, json_pack("{sosbsbsososo}", "name", json_of_text(topic->name),
                                                "produces", topic->is_producer, "consumes",
                                                topic->is_consumer, "records_written",
                                                json_of_number(topic->records), "last_written_ms",
                                                json_of_number(topic->written_ms), "last_read_ms",
                                                json_of_number(topic->read_ms)));
    }
    return topics;
}

static json_t *last_error_json(const struct describe_clients_response_client *facts)
{
    if (facts->last_error == KAFKA_NONE) {
        return json_null();
    }
    return json_pack("{ssssso}", "request", client_request_name(facts->last_error_api), "error",
                     kafka_error_name(facts->last_error), "time_ms",
                     json_of_number(facts->last_error_ms));
}

static json_t *unless_empty(struct view text)
{
    return json_of_text(text.length > 0 ? text : VIEW_NULL);
}

json_t *listed_client_json(const struct listed_client *listed)
{
    const struct describe_clients_response_client *facts = listed->facts;
    json_t *out = json_object();
    json_object_set_new(out, "node", json_integer(listed->node));
    json_object_set_new(out, "listener", json_of_text(facts->listener));
    json_object_set_new(out, "address", json_of_text(facts->address));
    json_object_set_new(out, "user", json_of_text(facts->user));
    json_object_set_new(out, "client_id", json_of_text(facts->client_id));
    json_object_set_new(out, "software", unless_empty(facts->software_name));
    json_object_set_new(out, "software_version", unless_empty(facts->software_version));
    json_object_set_new(out, "group", json_of_text(facts->group));
    json_object_set_new(out, "opened_ms", json_of_number(facts->opened_ms));
    json_object_set_new(out, "idle_ms", json_of_number(facts->idle_ms));
    json_object_set_new(out, "closed_ms", json_of_number(facts->closed_ms));
    json_object_set_new(out, "close_reason", json_of_text(facts->close_reason));
    json_object_set_new(out, "requests", json_of_number(facts->requests));
    json_object_set_new(out, "bytes_in", json_of_number(facts->bytes_in));
    json_object_set_new(out, "bytes_out", json_of_number(facts->bytes_out));
    json_object_set_new(out, "legacy_versions", json_boolean(facts->uses_legacy));
    json_object_set_new(out, "last_error", last_error_json(facts));
    json_object_set_new(out, "topics", topics_json(facts));
    return out;
}

json_t *client_errors_json(const struct client_list *list)
{
    json_t *rows = json_array();
    EACH(error, list->errors) {
        json_array_append_new(
            rows, json_pack("{ssssso}", "request", client_request_name(error->api_key), "error",
                            kafka_error_name(error->code), "count", json_of_number(error->count)));
    }
    return rows;
}
