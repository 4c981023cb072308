/* Cluster-level requests. */
#include "client/admin/cluster.h"

#include <assert.h>

#include "io/clock.h"
#include "messages/add_raft_voter.h"
#include "messages/api_versions.h"
#include "messages/describe_quorum.h"
#include "messages/remove_raft_voter.h"
#include "messages/unregister_broker.h"
#include "messages/unregister_controller.h"
#include "messages/update_features.h"

bool admin_describe_cluster(struct client *client, struct arena *arena, bool includes_fenced,
                            struct cluster_info *cluster)
{
    struct retry retry = client_retry_start(client);
    while (!client_describe_cluster_once(client, includes_fenced, retry.deadline, arena, cluster)) {
        if (client_failure(client).code == KAFKA_UNSUPPORTED_VERSION && !includes_fenced) {
            return client_cluster(client, arena, cluster);
        }
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

bool admin_node_versions(struct client *client, struct arena *arena, struct target target,
                         bool retries, struct node_versions *versions)
{
    struct retry retry = client_retry_start(client);
    const struct channel *channel;
    while ((channel = client_connect(client, target, 0, retry.deadline)) == NULL) {
        if (!retries || !client_backoff(client, &retry)) {
            return false;
        }
    }
    assert(channel_is_open(channel));
    const struct api_versions_response *found = &channel->versions;
    *versions = (struct node_versions){.features_epoch = found->finalized_features_epoch};
    EACH_FIELD(api, found->api_keys) {
        *ARRAY_PUSH(arena, versions->apis) =
            (struct api_range){api->api_key, api->min_version, api->max_version};
    }
    EACH_FIELD(feature, found->supported_features) {
        *ARRAY_PUSH(arena, versions->features) = (struct feature_range){
            text_of(arena, feature->name), feature->min_version, feature->max_version};
    }
    ARRAY_SORT(versions->apis, client_compare_ids);
    ARRAY_SORT(versions->features, array_compare_names);
    EACH_FIELD(finalized, found->finalized_features) {
        struct feature_range *range =
            ARRAY_FIND(versions->features, text_of(arena, finalized->name));
        if (range != NULL) {
            range->finalized_level = finalized->max_version_level;
        }
    }
    return true;
}

bool admin_probe_broker(struct client *client, struct arena *arena, int32_t id, int32_t timeout_ms)
{
    enum { LAST_VERSION_WITHOUT_FIELDS = 2 };
    struct api_versions_response response;
    const struct call call = {
        TO_NODE(id),
        {API_API_VERSIONS, &api_versions_request_default, 0, LAST_VERSION_WITHOUT_FIELDS},
        &response,
        arena};
    return client_call_once(client, &call, clock_monotonic_ms() + (uint64_t)timeout_ms);
}

bool admin_update_features(struct client *client, struct arena *arena,
                           struct feature_updates updates, enum feature_change change,
                           bool is_dry_run)
{
    assert(updates.count > 0);
    struct update_features_request request = {client_settings(client)->request_timeout_ms,
                                              .validate_only = is_dry_run};
    struct update_features_response response;
    EACH(update, updates) {
        *ADMIN_PUSH(arena, request.feature_updates) =
            (struct update_features_request_feature_update_key){
                view_text(update->name), update->level, .upgrade_type = (int8_t)change};
    }
    if (!client_request(client, TO_CONTROLLER, API_UPDATE_FEATURES, &request, arena, &response)) {
        return false;
    }
    EACH(update, updates) {
        update->failure = failure_of(arena, response.error_code, response.error_message);
        EACH_FIELD(result, response.results) {
            if (response.error_code == KAFKA_NONE && view_is(result->feature, update->name)) {
                update->failure = failure_of(arena, result->error_code, result->error_message);
            }
        }
    }
    return true;
}

bool admin_unregister_broker(struct client *client, struct arena *arena, int32_t id)
{
    const struct unregister_broker_request request = {id};
    struct unregister_broker_response response;
    return client_request(client, TO_CONTROLLER, API_UNREGISTER_BROKER, &request, arena,
                          &response) &&
           client_check(client, response.error_code, response.error_message);
}

bool admin_unregister_controller(struct client *client, struct arena *arena, int32_t id)
{
    const struct unregister_controller_request request = {id};
    struct unregister_controller_response response;
    return client_request(client, TO_CONTROLLER, API_UNREGISTER_CONTROLLER, &request, arena,
                          &response) &&
           client_check(client, response.error_code, response.error_message);
}

static struct quorum_replica replica_of(struct arena *arena,
                                        const struct describe_quorum_response *response,
                                        const struct describe_quorum_response_replica_state *state)
{
    /* Every negative offset or timestamp means that it is unknown. */
    struct quorum_replica replica = {
        state->replica_id,
        state->replica_directory_id,
        state->log_end_offset < 0 ? -1 : state->log_end_offset,
        state->last_fetch_timestamp < 0 ? -1 : state->last_fetch_timestamp,
        state->last_caught_up_timestamp < 0 ? -1 : state->last_caught_up_timestamp,
    };
    EACH_FIELD(node, response->nodes) {
        EACH_FIELD(listener, node->listeners) {
            if (node->node_id == replica.id) {
                *ARRAY_PUSH(arena, replica.endpoints) =
                    (struct quorum_endpoint){text_of(arena, listener->name),
                                             {text_of(arena, listener->host), listener->port}};
            }
        }
    }
    return replica;
}

bool admin_describe_quorum(struct client *client, struct arena *arena,
                           struct quorum_description *quorum)
{
    struct describe_quorum_request_partition_data partition = {0};
    struct describe_quorum_request_topic_data topic = {VIEW_LITERAL("__cluster_metadata"),
                                                       &partition, 1};
    const struct describe_quorum_request request = {&topic, 1};
    struct describe_quorum_response response;
    if (!client_request(client, TO_CONTROLLER, API_DESCRIBE_QUORUM, &request, arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    if (response.topics_count != 1 || response.topics->partitions_count != 1) {
        return client_check(client, FAILURE_PROTOCOL, VIEW_NULL);
    }
    const struct describe_quorum_response_partition_data *found = response.topics->partitions;
    *quorum = (struct quorum_description){NULL, found->leader_epoch, found->high_watermark};
    EACH_FIELD(voter, found->current_voters) {
        *ARRAY_PUSH(arena, quorum->voters) = replica_of(arena, &response, voter);
    }
    EACH_FIELD(observer, found->observers) {
        *ARRAY_PUSH(arena, quorum->observers) = replica_of(arena, &response, observer);
    }
    EACH(voter, quorum->voters) {
        if (voter->id == found->leader_id && quorum->leader == NULL) {
            quorum->leader = voter;
        }
    }
    return client_check(client, found->error_code, found->error_message) &&
           (quorum->leader != NULL ||
            client_check(client, KAFKA_LEADER_NOT_AVAILABLE,
                         VIEW_LITERAL("The leader of the quorum is not one of its voters.")));
}

bool admin_add_voter(struct client *client, struct arena *arena, int32_t id,
                     struct uuid directory_id, struct quorum_endpoints endpoints)
{
    assert(endpoints.count > 0);
    struct add_raft_voter_request request = {VIEW_NULL, client_settings(client)->request_timeout_ms,
                                             id, directory_id, .ack_when_committed = true};
    struct add_raft_voter_response response;
    EACH(endpoint, endpoints) {
        assert(endpoint->address.port >= 0 && endpoint->address.port <= UINT16_MAX);
        *ADMIN_PUSH(arena, request.listeners) = (struct add_raft_voter_request_listener){
            view_text(endpoint->listener), view_text(endpoint->address.host),
            (uint16_t)endpoint->address.port};
    }
    const struct call call = {
        TO_CONTROLLER, {API_ADD_RAFT_VOTER, &request}, &response, arena, request.timeout_ms};
    return client_call(client, &call) &&
           client_check(client, response.error_code, response.error_message);
}

bool admin_remove_voter(struct client *client, struct arena *arena, int32_t id,
                        struct uuid directory_id)
{
    assert(id >= 0);
    const struct remove_raft_voter_request request = {VIEW_NULL, id, directory_id};
    struct remove_raft_voter_response response;
    return client_request(client, TO_CONTROLLER, API_REMOVE_RAFT_VOTER, &request, arena,
                          &response) &&
           client_check(client, response.error_code, response.error_message);
}
