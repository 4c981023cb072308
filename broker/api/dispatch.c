/* The API table, in order of keys, and the one point at which requests reach their handlers. */
#include "broker/api/dispatch.h"

#include <assert.h>
#include <stdio.h>

#include "base/sorted.h"
#include "broker/api/columns.h"
#include "broker/api/extensions/handlers.h"
#include "broker/api/faults/injection.h"
#include "broker/api/grants/handlers.h"
#include "broker/api/forward.h"
#include "broker/api/groups/handlers.h"
#include "broker/api/groups/topic_names.h"
#include "broker/api/handlers.h"
#include "broker/api/legacy/versions.h"
#include "broker/api/peer/peer_access.h"
#include "broker/api/security/change_audit.h"
#include "broker/api/security/sasl_login.h"
#include "broker/api/share/handlers.h"
#include "broker/config/listeners.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/authorize.h"
#include "broker/request/parking.h"
#include "broker/request/request_quota.h"
#include "io/work_watch.h"
#include "messages/api_keys.h"
#include "protocol/api_table.h"

static const struct service services[] = {
    {API_PRODUCE, ON_BROKER | INSIDE, EACH(WRITE, TOPIC), produce_handle, .changes = true,
     .is_routine = true},
    {API_FETCH, ON_BROKER, EACH(READ, TOPIC), fetch_handle, .is_routine = true},
    {API_LIST_OFFSETS, ON_BROKER | INSIDE, EACH(DESCRIBE, TOPIC), list_offsets_handle},
    {API_METADATA, ON_BROKER, EACH(DESCRIBE, TOPIC), metadata_handle},
    {API_OFFSET_COMMIT, ON_BROKER | INSIDE, NAMED(READ, GROUP), offset_commit_handle,
     .changes = true, .is_routine = true, .deny = group_call_refuse, .names_offsets = true},
    {API_OFFSET_FETCH, ON_BROKER | INSIDE, EACH(DESCRIBE, GROUP), offset_fetch_handle,
     .names_offsets = true},
    {API_FIND_COORDINATOR, ON_BROKER, EACH(DESCRIBE, GROUP), find_coordinator_handle,
     .is_routine = true},
    {API_JOIN_GROUP, ON_BROKER, NAMED(READ, GROUP), join_group_handle, .is_routine = true,
     .deny = group_call_refuse},
    {API_HEARTBEAT, ON_BROKER, NAMED(READ, GROUP), heartbeat_handle, .is_routine = true},
    {API_LEAVE_GROUP, ON_BROKER, NAMED(READ, GROUP), leave_group_handle, .changes = true,
     .is_routine = true},
    {API_SYNC_GROUP, ON_BROKER, NAMED(READ, GROUP), sync_group_handle, .is_routine = true},
    {API_DESCRIBE_GROUPS, ON_BROKER, EACH(DESCRIBE, GROUP), describe_groups_handle},
    {API_LIST_GROUPS, ON_BROKER, EACH(DESCRIBE, GROUP), list_groups_handle},
    {API_SASL_HANDSHAKE, ON_BOTH, OPEN, sasl_handshake_handle, .changes = true, .is_routine = true},
    {API_API_VERSIONS, ON_BOTH, OPEN, api_versions_handle, .is_routine = true},
    {API_CREATE_TOPICS, ON_BROKER | INSIDE, EACH(CREATE, TOPIC), create_topics_handle,
     create_topics_refuse, .changes = true},
    {API_DELETE_TOPICS, ON_BROKER | INSIDE, EACH(DELETE, TOPIC), delete_topics_handle,
     delete_topics_refuse, .changes = true},
    {API_DELETE_RECORDS, ON_BROKER, EACH(DELETE, TOPIC), delete_records_handle, .changes = true},
    {API_INIT_PRODUCER_ID, ON_BROKER, EACH(WRITE, TRANSACTIONAL_ID), init_producer_id_handle,
     .changes = true, .is_routine = true},
    {API_OFFSET_FOR_LEADER_EPOCH, ON_BROKER, EACH(DESCRIBE, TOPIC), offset_for_leader_epoch_handle},
    {API_ADD_PARTITIONS_TO_TXN, ON_BROKER | INSIDE, EACH(WRITE, TRANSACTIONAL_ID),
     add_partitions_to_txn_handle, .changes = true, .is_routine = true},
    {API_ADD_OFFSETS_TO_TXN, ON_BROKER, NAMED(WRITE, TRANSACTIONAL_ID), add_offsets_to_txn_handle,
     .changes = true, .is_routine = true},
    {API_END_TXN, ON_BROKER, NAMED(WRITE, TRANSACTIONAL_ID), end_txn_handle, .changes = true,
     .is_routine = true},
    {API_WRITE_TXN_MARKERS, ON_BROKER | INSIDE, EACH(ALTER, CLUSTER), write_txn_markers_handle,
     .changes = true},
    {API_TXN_OFFSET_COMMIT, ON_BROKER, NAMED(WRITE, TRANSACTIONAL_ID), txn_offset_commit_handle,
     .changes = true, .is_routine = true,
     .deny = group_call_refuse, .names_offsets = true},
    {API_DESCRIBE_ACLS, ON_BOTH, CLUSTER(DESCRIBE), describe_acls_handle},
    {API_CREATE_ACLS, ON_BOTH | INSIDE, CLUSTER(ALTER), create_acls_handle, create_acls_refuse,
     create_acls_check, .changes = true},
    {API_DELETE_ACLS, ON_BOTH | INSIDE, CLUSTER(ALTER), delete_acls_handle, delete_acls_refuse,
     delete_acls_check, .changes = true},
    {API_DESCRIBE_CONFIGS, ON_BOTH, EACH(DESCRIBE_CONFIGS, TOPIC), describe_configs_handle},
    {API_ALTER_CONFIGS, ON_BOTH | INSIDE, EACH(ALTER_CONFIGS, TOPIC), alter_configs_handle,
     alter_configs_refuse, alter_configs_check, .changes = true},
    {API_ALTER_REPLICA_LOG_DIRS, ON_BROKER, EACH(ALTER, CLUSTER), alter_replica_log_dirs_handle,
     .changes = true},
    {API_DESCRIBE_LOG_DIRS, ON_BROKER, CLUSTER(DESCRIBE), describe_log_dirs_handle},
    {API_SASL_AUTHENTICATE, ON_BOTH, OPEN, sasl_authenticate_handle, .changes = true,
     .is_routine = true},
    {API_CREATE_PARTITIONS, ON_BROKER | INSIDE, EACH(ALTER, TOPIC), create_partitions_handle,
     create_partitions_refuse, .changes = true},
    {API_CREATE_DELEGATION_TOKEN, ON_BOTH | INSIDE, EACH(CREATE_TOKENS, USER),
     create_delegation_token_handle, delegation_token_refuse, delegation_token_check,
     .changes = true},
    {API_RENEW_DELEGATION_TOKEN, ON_BOTH | INSIDE, LOGIN, renew_delegation_token_handle,
     delegation_token_refuse, delegation_token_check, .changes = true},
    {API_EXPIRE_DELEGATION_TOKEN, ON_BOTH | INSIDE, LOGIN, expire_delegation_token_handle,
     delegation_token_refuse, delegation_token_check, .changes = true},
    {API_DESCRIBE_DELEGATION_TOKEN, ON_BOTH, EACH(DESCRIBE, DELEGATION_TOKEN),
     describe_delegation_token_handle},
    {API_DELETE_GROUPS, ON_BROKER, EACH(DELETE, GROUP), delete_groups_handle, .changes = true},
    {API_ELECT_LEADERS, ON_BOTH, CLUSTER(ALTER), elect_leaders_handle, .changes = true,
     .deny = elect_leaders_deny},
    {API_INCREMENTAL_ALTER_CONFIGS, ON_BOTH | INSIDE, EACH(ALTER_CONFIGS, TOPIC),
     incremental_alter_configs_handle, incremental_alter_configs_refuse,
     incremental_alter_configs_check, .changes = true},
    {API_ALTER_PARTITION_REASSIGNMENTS, ON_BOTH | INSIDE, CLUSTER(ALTER),
     alter_partition_reassignments_handle, access_respond_without_message, .changes = true},
    {API_LIST_PARTITION_REASSIGNMENTS, ON_BOTH | INSIDE, CLUSTER(DESCRIBE),
     list_partition_reassignments_handle, access_respond_without_message},
    {API_OFFSET_DELETE, ON_BROKER, NAMED(DELETE, GROUP), offset_delete_handle, .changes = true,
     .names_offsets = true},
    {API_DESCRIBE_CLIENT_QUOTAS, ON_BROKER, CLUSTER(DESCRIBE_CONFIGS),
     describe_client_quotas_handle},
    {API_ALTER_CLIENT_QUOTAS, ON_BOTH | INSIDE, CLUSTER(ALTER_CONFIGS), alter_client_quotas_handle,
     alter_client_quotas_refuse, .changes = true},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS, ON_BOTH, CLUSTER(DESCRIBE),
     describe_user_scram_credentials_handle},
    {API_ALTER_USER_SCRAM_CREDENTIALS, ON_BOTH | INSIDE, CLUSTER(ALTER),
     alter_user_scram_credentials_handle, alter_user_scram_credentials_refuse, .changes = true},
    {API_DESCRIBE_QUORUM, ON_BOTH | INSIDE, CLUSTER(DESCRIBE), describe_quorum_handle,
     access_respond_without_message},
    {API_UPDATE_FEATURES, ON_BOTH | INSIDE, CLUSTER(ALTER), update_features_handle,
     access_respond_with_error, update_features_check, .changes = true},
    {API_DESCRIBE_CLUSTER, ON_BOTH, LOGIN, describe_cluster_handle},
    {API_DESCRIBE_PRODUCERS, ON_BROKER, EACH(READ, TOPIC), describe_producers_handle},
    {API_BROKER_REGISTRATION, INSIDE, CLUSTER(CLUSTER_ACTION), broker_registration_handle},
    {API_BROKER_HEARTBEAT, INSIDE, CLUSTER(CLUSTER_ACTION), broker_heartbeat_handle},
    {API_UNREGISTER_BROKER, ON_BOTH | INSIDE, CLUSTER(ALTER), unregister_broker_handle,
     unregister_broker_refuse, .changes = true},
    {API_DESCRIBE_TRANSACTIONS, ON_BROKER, EACH(DESCRIBE, TRANSACTIONAL_ID),
     describe_transactions_handle},
    {API_LIST_TRANSACTIONS, ON_BROKER, EACH(DESCRIBE, TRANSACTIONAL_ID), list_transactions_handle},
    {API_ALLOCATE_PRODUCER_IDS, INSIDE, CLUSTER(CLUSTER_ACTION), allocate_producer_ids_handle},
    {API_CONSUMER_GROUP_HEARTBEAT, ON_BROKER, NAMED(READ, GROUP), consumer_group_heartbeat_handle,
     .is_routine = true},
    {API_CONSUMER_GROUP_DESCRIBE, ON_BROKER, EACH(DESCRIBE, GROUP), consumer_group_describe_handle},
    {API_LIST_CONFIG_RESOURCES, ON_BROKER, CLUSTER(DESCRIBE_CONFIGS), list_config_resources_handle},
    {API_DESCRIBE_TOPIC_PARTITIONS, ON_BROKER, EACH(DESCRIBE, TOPIC),
     describe_topic_partitions_handle},
    {API_SHARE_GROUP_HEARTBEAT, ON_BROKER, NAMED(READ, GROUP), share_group_heartbeat_handle,
     .is_routine = true},
    {API_SHARE_GROUP_DESCRIBE, ON_BROKER, EACH(DESCRIBE, GROUP), share_group_describe_handle},
    {API_ADD_RAFT_VOTER, ON_BOTH | INSIDE, CLUSTER(ALTER), add_raft_voter_handle,
     access_respond_without_message, .changes = true},
    {API_REMOVE_RAFT_VOTER, ON_BOTH | INSIDE, CLUSTER(ALTER), remove_raft_voter_handle,
     access_respond_without_message, .changes = true},
    {API_UPDATE_RAFT_VOTER, ON_CONTROLLER | INSIDE, CLUSTER(CLUSTER_ACTION),
     update_raft_voter_handle, .changes = true, .is_routine = true},
    {API_INITIALIZE_SHARE_GROUP_STATE, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION),
     share_state_handle, .changes = true, .is_routine = true, .deny = share_state_deny},
    {API_READ_SHARE_GROUP_STATE, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION),
     share_state_handle, .changes = true, .is_routine = true, .deny = share_state_deny},
    {API_WRITE_SHARE_GROUP_STATE, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION),
     share_state_handle, .changes = true, .is_routine = true, .deny = share_state_deny},
    {API_DELETE_SHARE_GROUP_STATE, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION),
     share_state_handle, .changes = true, .is_routine = true, .deny = share_state_deny},
    {API_READ_SHARE_GROUP_STATE_SUMMARY, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION),
     share_state_handle, .deny = share_state_deny},
    {API_STREAMS_GROUP_HEARTBEAT, ON_BROKER, NAMED(READ, GROUP), streams_group_heartbeat_handle,
     .is_routine = true},
    {API_STREAMS_GROUP_DESCRIBE, ON_BROKER, EACH(DESCRIBE, GROUP), streams_group_describe_handle},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, ON_BROKER, EACH(DESCRIBE, GROUP),
     describe_share_group_offsets_handle, .names_offsets = true},
    {API_ALTER_SHARE_GROUP_OFFSETS, ON_BROKER, NAMED(READ, GROUP), alter_share_group_offsets_handle,
     .changes = true, .names_offsets = true},
    {API_DELETE_SHARE_GROUP_OFFSETS, ON_BROKER, NAMED(DELETE, GROUP),
     delete_share_group_offsets_handle, .changes = true, .names_offsets = true},
    {API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, ON_BROKER, NAMED(READ, GROUP),
     streams_group_topology_description_update_handle},
    {API_UNREGISTER_CONTROLLER, ON_BOTH, CLUSTER(ALTER), unregister_controller_handle,
     .changes = true},
    {API_PEER_HELLO, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_hello_handle, .deny = peer_hello_deny},
    {API_PEER_RAFT, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_raft_handle},
    {API_PEER_LEADERS, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_leaders_handle},
    {API_PEER_CONFIRM, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_confirm_handle},
    {API_PEER_FORMAT_LEVEL, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_format_level_handle},
    {API_PEER_CLOCK, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_clock_handle},
    {API_PEER_REVERSE, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_reverse_handle},
    {API_PEER_RELAY, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_relay_handle},
    {API_PEER_INSTALL, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_install_handle},
    {API_PEER_READ, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_read_handle},
    {API_PEER_CLEAN, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_clean_handle},
    {API_PEER_COMPARE, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_compare_handle},
    {API_PEER_FORWARD, ON_BOTH, CLUSTER(CLUSTER_ACTION), peer_forward_handle},
    {API_PEER_AUTO_CREATE, INSIDE, CLUSTER(CLUSTER_ACTION), peer_auto_create_handle},
    {API_PEER_ACT_AS, ON_BROKER, CLUSTER(CLUSTER_ACTION), peer_act_as_handle, .changes = true},
    {API_PEER_MOVED, INSIDE, CLUSTER(CLUSTER_ACTION), peer_moved_handle},
    {API_PEER_TRANSFER, ON_BOTH | INSIDE, CLUSTER(CLUSTER_ACTION), peer_transfer_handle},
    {API_PEER_GRANT, INSIDE, CLUSTER(CLUSTER_ACTION), peer_grant_handle},
    {API_PEER_SURVEY, INSIDE, CLUSTER(CLUSTER_ACTION), peer_survey_handle},
    {API_PEER_REWIND, INSIDE, CLUSTER(CLUSTER_ACTION), peer_rewind_handle},
    {API_PEER_LOST_TAILS, INSIDE, CLUSTER(CLUSTER_ACTION), peer_lost_tails_handle},
    {API_DESCRIBE_LOAD, ON_BROKER, CLUSTER(DESCRIBE), describe_load_handle},
    {API_LIST_DELAYED, ON_BROKER, EACH(DESCRIBE, TOPIC), list_delayed_handle},
    {API_DESCRIBE_REBALANCE, ON_BROKER, NAMED(DESCRIBE, GROUP), describe_rebalance_handle},
    {API_DESCRIBE_PLACEMENT, ON_BROKER, CLUSTER(DESCRIBE), describe_placement_handle},
    {API_DESCRIBE_SURVIVORS, ON_BROKER, CLUSTER(DESCRIBE), describe_survivors_handle},
    {API_DESCRIBE_CLIENTS, ON_BROKER, CLUSTER(DESCRIBE), describe_clients_handle},
    {API_DESCRIBE_AGES, ON_BROKER | INSIDE, EACH(DESCRIBE, TOPIC), describe_ages_handle},
    {API_SEEK_GROUP, ON_BROKER, NAMED(DELETE, GROUP), seek_group_handle, .changes = true,
     .names_offsets = true},
    {API_DESCRIBE_TOPIC_USE, ON_BROKER, EACH(DESCRIBE, TOPIC), describe_topic_use_handle},
    {API_REWIND_GROUPS, ON_BROKER, CLUSTER(ALTER), rewind_groups_handle, .changes = true},
    {API_READ_DELAYED, ON_BROKER, EACH(READ, TOPIC), read_delayed_handle},
    {API_LIST_SLOW_REQUESTS, ON_BROKER, CLUSTER(DESCRIBE), list_slow_requests_handle},
    {API_LIST_CHANGES, ON_BROKER, CLUSTER(ALTER), list_changes_handle},
    {API_DESCRIBE_GAPS, ON_BROKER, NAMED(DESCRIBE, GROUP), describe_gaps_handle},
    {API_REPLAY_SHARE_RECORDS, ON_BROKER, NAMED(READ, GROUP), replay_share_records_handle,
     .changes = true},
    {API_DESCRIBE_REMOTE_LOGS, ON_BROKER, CLUSTER(DESCRIBE), describe_remote_logs_handle},
    {API_START_SCRUB, ON_BROKER, CLUSTER(ALTER), start_scrub_handle, .changes = true},
    {API_DESCRIBE_SCRUB, ON_BROKER, CLUSTER(DESCRIBE), describe_scrub_handle},
};

enum { SERVICE_COUNT = sizeof services / sizeof services[0] };

static const struct service *find_row(const struct broker *broker, int16_t key)
{
    if (key >= 0 && key < SERVICE_COUNT && services[key].key == key) {
        return &services[key]; /* Produce and Fetch */
    }
    size_t low = LOWER_BOUND(i, (size_t)SERVICE_COUNT, services[i].key < key);
    if (low < SERVICE_COUNT && services[low].key == key) {
        return &services[low];
    }
    EACH_FEATURE(feature, broker, services) {
        for (const struct service *row = feature->services; row->handle != NULL; row++) {
            if (row->key == key) {
                return row;
            }
        }
    }
    return NULL;
}

static const struct service *find_in_scope(const struct broker *broker, int16_t key, unsigned scope)
{
    const struct service *service = find_row(broker, key);
    assert(service == NULL || service->handle != NULL);
    return service != NULL && (service->scope & scope) != 0 ? service : NULL;
}

const struct service *service_find(const struct broker *broker, int16_t key)
{
    return find_in_scope(broker, key, ON_BOTH);
}

bool service_for_controllers(const struct broker *broker, int16_t key)
{
    return find_in_scope(broker, key, ON_CONTROLLER) != NULL;
}

bool service_for_brokers(const struct broker *broker, int16_t key)
{
    return find_in_scope(broker, key, ON_BROKER) != NULL;
}

const struct service *service_find_inside(const struct broker *broker, int16_t key)
{
    return find_in_scope(broker, key, INSIDE);
}

int16_t service_last_version(const struct api *api)
{
    bool is_listed = api->last_advertised_version >= 0;
    assert(api->last_version >= api->last_advertised_version);
    return is_listed ? api->last_advertised_version : api->last_version;
}

const struct service *service_table(size_t *count)
{
    assert(count != NULL);
    *count = SERVICE_COUNT;
    return services;
}

static void handle(const struct service *service, struct request *request)
{
    work_watch_name(request->api->name);
    if (service->names_offsets) {
        topic_names_await(request, service->handle);
    } else {
        service->handle(request);
    }
}

static void serve(const struct service *service, struct request *request)
{
    if (!access_check(service, request) || (service->check != NULL && !service->check(request))) {
        return;
    }
    if (service->refuse != NULL && forward_is_needed(request)) {
        forward_to_controller(request);
    } else {
        handle(service, request);
    }
}

/* Why the version is not served; null if it is. */
static const char *version_fault(const struct request *request)
{
    const struct api *api = request->api;
    if (request->api_version < api->request->first_version ||
        request->api_version > service_last_version(api)) {
        return "this API version is not supported";
    }
    if (request_is_legacy(request) &&
        request->api_version < first_served_version(request->home->broker, api)) {
        return "this API version is not supported with ottla.legacy.versions.enable=false";
    }
    return NULL;
}

static void dispatch(struct request *request)
{
    assert(request->frame_length >= 8);
    struct view input = {request->frame->bytes, request->frame_length};
    if (!request_decode_header(request, &input)) {
        request_refuse(request, "the request header is malformed");
        return;
    }
    if (!sasl_login_admits(request) || parking_takes(request)) {
        return;
    }
    const struct service *service = service_find(request->home->broker, request->api_key);
    if (service == NULL || request->api == NULL) {
        request_refuse(request, "this API key is not supported");
        return;
    }
    bool for_controllers = request->connection->listener->is_controller;
    if ((service->scope & (for_controllers ? ON_CONTROLLER : ON_BROKER)) == 0) {
        request_refuse(request, for_controllers
                                    ? "this API is not served on a controller listener"
                                    : "this API is served only on a controller listener");
        return;
    }
    if (request_is_future_api_versions(request)) {
        work_watch_name(request->api->name);
        service->handle(request);
        return;
    }
    const char *fault = peer_access_fault(request);
    fault = fault != NULL ? fault : version_fault(request);
    if (fault != NULL) {
        request_refuse(request, fault);
        return;
    }
    enum status status = request_decode_message(request, input);
    if (status != STATUS_OK) {
        char what[80];
        snprintf(what, sizeof what, "the request body is malformed: %s",
                 status_text(status));
        request_refuse(request, what);
        return;
    }
    if (!request_fits_memory(request)) {
        request_refuse(request, "the request has more elements than ottla.memory.bytes allows");
        return;
    }
    if (request->connection->peer != NULL && !peer_access_allows_request(request)) {
        request_refuse(request, "partition data is not served on a controller listener");
        return;
    }
    request_identify(request);
    if ((service->changes && !service->is_routine) ||
        (request->api_key == API_OFFSET_COMMIT && change_is_reset(request))) {
        request->audit = change_audit;
    }
    bool has_quotas = record_table_count(request->home->metadata->cluster->security.quotas) > 0;
    if (has_quotas && !request->connection->is_service && !request_quota_begin(request)) {
        return;
    }
    struct quota_span span;
    quota_span_begin(&span, request, request->home);
    if (request->home->broker->faults == NULL) {
        serve(service, request);
    } else {
        injection_serve(service, request, serve);
    }
    quota_span_end(&span);
}

static bool dispatch_inside(struct shard *shard, const struct inside_request *inside)
{
    const struct service *service = service_find_inside(shard->broker, inside->api_key);
    const struct api *api = api_find(inside->api_key);
    if (service == NULL || api == NULL || inside->api_version < api->first_version ||
        inside->api_version > api->last_version) {
        return false;
    }
    struct request *request = request_new_inside(shard, api, inside);
    if (request != NULL && access_check(service, request)) {
        handle(service, request);
    }
    return request != NULL;
}

static bool changes_state(const struct request *request)
{
    const struct service *service = service_find(request->home->broker, request->api_key);
    return service != NULL && service->changes;
}

const struct request_dispatcher api_dispatcher = {dispatch, dispatch_inside, changes_state};
