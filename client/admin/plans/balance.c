/* Any broker forwards these requests to the active controller. All of them are idempotent, so they
 * are repeated if that changes. */
#include "client/admin/plans/balance.h"

#include <assert.h>

static bool alter(struct client *client, struct arena *arena,
                  const struct alter_balance_request *request)
{
    struct alter_balance_response response;
    const struct call call = {TO_ANY, {API_ALTER_BALANCE, request}, &response, arena};
    struct retry retry = client_retry_start(client);
    assert(request->action.length > 0);
    do {
        if (client_call_once(client, &call, retry.deadline) &&
            client_check(client, response.error_code, response.error_message)) {
            return true;
        }
    } while (client_failure(client).code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
             client_backoff(client, &retry));
    return false;
}

bool admin_alter_balance(struct client *client, struct arena *arena, const char *action,
                         struct ints brokers)
{
    const struct alter_balance_request request = {
        .action = view_text(action), .brokers = brokers.items, .brokers_count = brokers.count};
    return alter(client, arena, &request);
}

bool admin_change_replication_factor(struct client *client, struct arena *arena, const char *topic,
                                     int32_t factor)
{
    const struct alter_balance_request request = {.action = VIEW_LITERAL("replicate"),
                                                  .topic = view_text(topic),
                                                  .replication_factor = factor};
    return alter(client, arena, &request);
}

bool admin_describe_balance(struct client *client, struct arena *arena,
                            const struct describe_balance_request *request,
                            struct describe_balance_response *response)
{
    const struct call call = {TO_ANY, {API_DESCRIBE_BALANCE, request}, response, arena};
    struct retry retry = client_retry_start(client);
    assert(request->is_preview || request->drain_count == 0);
    do {
        if (client_call_once(client, &call, retry.deadline) &&
            client_check(client, response->error_code, response->error_message)) {
            return true;
        }
    } while (client_backoff(client, &retry));
    return false;
}

json_t *balance_json(const struct describe_balance_response *response)
{
    json_t *brokers = json_array();
    json_t *moves = json_array();
    EACH_FIELD(broker, response->brokers) {
        json_array_append_new(
            brokers, json_pack("{sisosososososososo}", "broker", broker->broker_id, "rack",
                               json_of_text(broker->rack), "state", json_of_text(broker->state),
                               "replicas", json_of_number(broker->replicas), "planned_replicas",
                               json_of_number(broker->planned_replicas), "size_bytes",
                               json_of_number(broker->size_bytes), "planned_size_bytes",
                               json_of_number(broker->planned_bytes), "write_rate_bytes",
                               json_of_number(broker->bytes_per_second), "disk_percent",
                               json_of_number(broker->disk_percent)));
    }
    EACH_FIELD(move, response->moves) {
        json_array_append_new(
            moves, json_pack("{sososososososo}", "topic", json_of_text(move->topic), "partitions",
                             json_of_ints(INTS_OF(move->partitions)), "current",
                             json_of_ints(INTS_OF(move->current)), "replicas",
                             json_of_ints(INTS_OF(move->replicas)), "size_bytes",
                             json_of_number(move->size_bytes), "reason", json_of_text(move->reason),
                             "state", json_of_text(move->state)));
    }
    json_t *json = json_pack("{sbsbsbsbsosososososo}", "self_balancing", response->is_enabled,
                             "paused", response->is_paused, "rebalancing", response->is_rebalancing,
                             "rebalance_cancelled", response->is_cancelled, "max_rate_bytes",
                             json_of_number(response->max_bytes_per_second), "partitions_left",
                             json_of_number(response->partitions_left), "to_copy_bytes",
                             json_of_number(response->bytes_left), "warnings",
                             json_of_texts(response->warnings, response->warnings_count), "brokers",
                             brokers, "moves", moves);
    assert(json != NULL);
    return json;
}
