/* Drain and rebalance: the plan, the cancellation of reassignments, and the election of leaders. */
#include <assert.h>

#include "client/admin/extensions.h"
#include "client/admin/replicas.h"
#include "services/http_api/handlers.h"
#include "services/http_api/log_figures.h"

enum { PLAN_MAX_ITEMS = 5000, DRAIN_MAX_BROKERS = 1000 };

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
    struct cluster_placement placement;
    struct planned_moves moves;
    if (!api_ready(exchange) ||
        !admin_describe_placement(exchange->client, exchange->arena, &placement)) {
        return NULL;
    }
    if (drained.count == 0) {
        moves = admin_plan_rebalance(exchange->arena, &placement);
    } else if (!api_check(exchange,
                          admin_plan_drain(exchange->arena, &placement, drained, &moves))) {
        return NULL;
    }
    int32_t total = moves.count;
    moves.count = total < PLAN_MAX_ITEMS ? total : PLAN_MAX_ITEMS;
    if (!api_hold(exchange, (size_t)moves.count * API_ITEM_BYTES)) {
        return NULL;
    }
    struct log_figures figures = figures_of(exchange, moves);
    json_t *items = json_array();
    EACH(move, moves) {
        struct log_figure figure = log_figure(&figures, move->key.topic, move->key.partition);
        assert(move->replicas.count == move->current.count);
        json_array_append_new(
            items, json_pack("{sosisososo}", "topic", json_of_string(move->key.topic), "partition",
                             move->key.partition, "current", json_of_ints(move->current),
                             "replicas", json_of_ints(move->replicas), "size_bytes",
                             json_of_number(figure.size_bytes)));
    }
    return json_pack("{sosi}", "items", items, "total", total);
}

json_t *api_cancel_reassignments(struct exchange *exchange)
{
    struct reassignments all;
    struct partition_results failed;
    if (!api_ready(exchange) ||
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
