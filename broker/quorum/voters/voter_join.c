/* One call of the leader at a time. Its answer says that the change is recorded; that it is in
 * force shows in the metadata. Whatever is refused for now, as voters change one at a time, is
 * asked for again a second later. Lives on shard 0. */
#include "broker/quorum/voters/voter_join.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/listeners.h"
#include "broker/quorum/metadata_state.h"
#include "broker/quorum/voters/voter_address.h"
#include "messages/add_raft_voter.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

enum { ADD_VERSION = 1, ADD_MS = 5000, TRY_AGAIN_MS = 1000 };

/* Whether this controller could vote, and does not by what the metadata say. */
static bool is_wanted(const struct metadata_log *log)
{
    const struct broker *broker = log->broker;
    bool is_up = broker->changes_voters && log->ready && !log->closed &&
                 atomic_load(&broker->serving) && !atomic_load(&broker->stopping);
    if (!is_up || !config_bool(broker->config, CONFIG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE) ||
        !config_has_role(broker->config, "controller")) {
        return false;
    }
    int count;
    const struct quorum_voter *voters = image_voters(log->image, &count);
    if (quorum_voter_find(voters, count, broker->node_id) != NULL) {
        return false;
    }
    return count > 0;
}

static void read_answer(struct voter_join *join, struct view body)
{
    struct add_raft_voter_response response = add_raft_voter_response_default;
    enum status status =
        message_decode_flat(&add_raft_voter_response_type, ADD_VERSION, body, &response);
    int16_t error = status == STATUS_OK ? response.error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    if (error != KAFKA_NONE) {
        log_at(join->is_refused ? LOG_DEBUG : LOG_INFO, "cluster", "This controller is not a voter "
               "yet (%s: %.*s); retrying.", kafka_error_name(error),
               VIEW_PRINT(response.error_message));
    }
    join->is_refused = error != KAFKA_NONE;
}

static void answered(struct controller_call *call, int16_t error, struct view body)
{
    struct voter_join *join = container_of(call, struct voter_join, call);
    assert(join->is_asking);
    join->is_asking = false;
    if (error == KAFKA_NONE) {
        read_answer(join, body);
    }
}

static void ask(struct metadata_log *log, struct view name, struct view host, uint16_t port)
{
    struct voter_join *join = &log->join;
    const struct broker *broker = log->broker;
    struct add_raft_voter_request_listener listener = {.name = name, .host = host, .port = port};
    struct add_raft_voter_request request = add_raft_voter_request_default;
    request.cluster_id = view_text(broker->cluster_id);
    request.timeout_ms = ADD_MS;
    request.voter_id = broker->node_id;
    request.voter_directory_id = log_dir_identity(broker->log_dir)->directory_id;
    request.listeners = &listener;
    request.listeners_count = 1;
    request.ack_when_committed = false;
    assert(!join->is_asking && port != 0);
    join->is_asking = true;
    join->call = (struct controller_call){.api_key = API_ADD_RAFT_VOTER,
                                          .api_version = ADD_VERSION,
                                          .repeatable = true,
                                          .done = answered};
    controller_call_message(&broker->shards[0], &join->call, &add_raft_voter_request_type,
                            &request, &join->body);
}

void voter_join_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct voter_join *join = &log->join;
    struct view name;
    struct view host;
    uint16_t port = 0;
    if (join->is_asking || now_ms < join->next_try_ms || !is_wanted(log)) {
        return;
    }
    join->next_try_ms = now_ms + TRY_AGAIN_MS;
    if (!voter_address_own(log->broker, &name, &host, &port) && port != 0) {
        host = log->broker->listeners.joining_host; /* bound on all addresses, as in Kafka */
    }
    if (port != 0) {
        ask(log, name, host, port);
    }
}

void voter_join_free(struct metadata_log *log)
{
    assert(!log->join.is_asking);
    buffer_free(&log->join.body);
}
