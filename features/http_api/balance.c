/* The balancer's plans and requests, the cancellation of reassignments, and leader elections. */
#include <assert.h>

#include "client/admin/plans/balance.h"
#include "client/admin/replicas.h"
#include "features/http_api/handlers.h"
#include "features/http_api/log_figures.h"

enum { PLAN_MAX_ITEMS = 5000, DRAIN_MAX_BROKERS = 1000 };

struct planned_move {
    struct topic_partition key;
    const struct describe_balance_response_move *group;
};

struct planned_moves {
    struct planned_move *items;
    int32_t count;
};

static struct ints read_drain(struct exchange *exchange)
{
    const char *list = api_query(exchange, "drain");
    struct ints brokers = {0};
    if (list != NULL && (!text_to_ints(exchange->arena, list, ',', &brokers) ||
                         brokers.count == 0 || brokers.count > DRAIN_MAX_BROKERS)) {
        api_complain(exchange, "\"drain\" must be 1 to %d broker ids, such as 3,4.",
                     DRAIN_MAX_BROKERS);
    }
    return brokers;
}

/* The sizes are unknown for topics that the caller may not describe. */
static struct log_figures figures_of(struct exchange *exchange, struct planned_moves moves)
{
    struct strings names = admin_topic_names(exchange->arena, ADMIN_KEYS(exchange->arena, moves));
    struct topic_infos all;
    struct topic_infos moved = {0};
    if (moves.count == 0 || !client_fetch_topics(exchange->client, NULL, exchange->arena, &all)) {
        return (struct log_figures){0};
    }
    EACH(topic, all) {
        if (ARRAY_FIND(names, topic->name) != NULL) {
            *ARRAY_PUSH(exchange->arena, moved) = *topic;
        }
    }
    return log_figures_read(exchange, moved);
}

json_t *api_plan_reassignments(struct exchange *exchange)
{
    struct ints drained = read_drain(exchange);
    const struct describe_balance_request request = {.is_preview = true,
                                                     .is_for_client = true,
                                                     .drain = drained.items,
                                                     .drain_count = drained.count,
                                                     .max_partitions = PLAN_MAX_ITEMS};
    struct describe_balance_response plan;
    struct planned_moves moves = {0};
    if (!api_ready(exchange) ||
        !admin_describe_balance(exchange->client, exchange->arena, &request, &plan)) {
        return NULL;
    }
    EACH_FIELD(group, plan.moves) {
        const char *topic = text_of(exchange->arena, group->topic);
        for (int32_t i = 0; i < group->partitions_count && moves.count < PLAN_MAX_ITEMS; i++) {
            *ARRAY_PUSH(exchange->arena, moves) =
                (struct planned_move){{topic, group->partitions[i]}, group};
        }
    }
    ARRAY_SORT(moves, admin_compare_partitions);
    if (!api_hold(exchange, (size_t)moves.count * API_ITEM_BYTES)) {
        return NULL;
    }
    struct log_figures figures = figures_of(exchange, moves);
    json_t *items = json_array();
    EACH(move, moves) {
        struct log_figure figure = log_figure(&figures, move->key.topic, move->key.partition);
        json_array_append_new(items,
                              json_pack("{sosisososo}", "topic", json_of_string(move->key.topic),
                                        "partition", move->key.partition, "current",
                                        json_of_ints(INTS_OF(move->group->current)), "replicas",
                                        json_of_ints(INTS_OF(move->group->replicas)), "size_bytes",
                                        json_of_number(figure.size_bytes)));
    }
    json_t *result =
        json_pack("{soso}", "items", items, "total", json_of_number(plan.partitions_left));
    assert(result != NULL);
    if (plan.warnings_count > 0) {
        json_object_set_new(result, "warnings", json_of_texts(plan.warnings, plan.warnings_count));
    }
    return result;
}

json_t *api_get_balance(struct exchange *exchange)
{
    const struct describe_balance_request request = {
        .max_partitions = (int32_t)api_query_number(exchange, "limit", 0, PLAN_MAX_ITEMS, 1000)};
    struct describe_balance_response status;
    if (!api_ready(exchange) ||
        !admin_describe_balance(exchange->client, exchange->arena, &request, &status) ||
        !api_hold(exchange, (size_t)(status.moves_count + status.brokers_count) * API_ITEM_BYTES)) {
        return NULL;
    }
    return balance_json(&status);
}

json_t *api_alter_balance(struct exchange *exchange)
{
    static const char *const actions[] = {"drain",  "uncordon", "rebalance", "pause",
                                          "resume", "cancel",   NULL};
    enum { ACTIONS_WITH_BROKERS = 2 };
    const char *action = api_text(exchange, exchange->body, "action", true);
    const json_t *ids = api_choice(exchange, "action", action, actions, 0) < ACTIONS_WITH_BROKERS
                            ? api_member(exchange, exchange->body, "brokers", JSON_ARRAY, true)
                            : NULL;
    struct ints brokers = {0};
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const json_t *id = json_array_get(ids, i);
        if (!json_is_integer(id) || json_integer_value(id) < 0 ||
            json_integer_value(id) > INT32_MAX || i == DRAIN_MAX_BROKERS) {
            api_complain(exchange, "\"brokers\" must be 1 to %d broker ids.", DRAIN_MAX_BROKERS);
            break;
        }
        ints_add(exchange->arena, &brokers, (int32_t)json_integer_value(id));
    }
    if (!api_ready(exchange) ||
        !admin_alter_balance(exchange->client, exchange->arena, action, brokers)) {
        return NULL;
    }
    return json_object();
}

json_t *api_change_replication_factor(struct exchange *exchange)
{
    int64_t factor = api_number(exchange, exchange->body, "replication_factor", 1, INT16_MAX, 0);
    if (factor == 0) {
        api_complain(exchange, "\"replication_factor\" is required.");
    }
    if (!api_ready(exchange) || !admin_change_replication_factor(exchange->client, exchange->arena,
                                                                 exchange->name, (int32_t)factor)) {
        return NULL;
    }
    return json_object();
}

/* Otherwise the balancer would start the cancelled reassignments again. */
static bool cancel_requests(struct exchange *exchange)
{
    return admin_alter_balance(exchange->client, exchange->arena, "cancel", (struct ints){0}) ||
           client_failure(exchange->client).code == KAFKA_UNSUPPORTED_VERSION;
}

json_t *api_cancel_reassignments(struct exchange *exchange)
{
    struct reassignments all;
    struct partition_results failed;
    if (!api_ready(exchange) || !cancel_requests(exchange) ||
        !admin_list_reassignments(exchange->client, exchange->arena, &all)) {
        return NULL;
    }
    EACH(one, all) {
        one->replicas = (struct ints){0};
    }
    if (!admin_alter_reassignments(exchange->client, exchange->arena, all, true, &failed)) {
        return NULL;
    }
    EACH(one, failed) {
        /* These two have completed, or were deleted, since the list was made. */
        if (one->failure.code != KAFKA_NO_REASSIGNMENT_IN_PROGRESS &&
            one->failure.code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            return api_fail(exchange, one->failure.code, "Cancelled %d of %d; %s: %s",
                            all.count - failed.count, all.count,
                            admin_partition_name(exchange->arena, one->key), one->failure.message);
        }
    }
    return json_pack("{si}", "cancelled", all.count - failed.count);
}

json_t *api_elect_leaders(struct exchange *exchange)
{
    struct partition_results results;
    if (!api_ready(exchange) ||
        !admin_elect_leaders(exchange->client, exchange->arena, false, NULL, &results)) {
        return NULL;
    }
    int32_t elected = 0;
    int32_t failed = 0;
    EACH(result, results) {
        elected += result->failure.code == KAFKA_NONE;
        failed +=
            result->failure.code != KAFKA_NONE && result->failure.code != KAFKA_ELECTION_NOT_NEEDED;
    }
    return json_pack("{sisi}", "elected", elected, "failed", failed);
}
