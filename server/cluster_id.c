/* The configuration, the directory, the others, in this order. */
#include "server/cluster_id.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "server/broker.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/early_question.h"
#include "broker/security/node_security.h"
#include "io/problems.h"
#include "messages/describe_cluster.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

struct search {
    struct broker *broker;
    const char *id;         /* null until a controller has reported it */
    struct buffer failures; /* of the last round */
};

static bool read_id(void *context, struct view body)
{
    struct search *search = context;
    struct describe_cluster_response answer = describe_cluster_response_default;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    enum status status = message_decode(&describe_cluster_response_type, EARLY_CLUSTER_VERSION,
                                        &body, &arena, &answer);
    if (status == STATUS_OK && answer.error_code == KAFKA_NONE && answer.cluster_id.length > 0 &&
        answer.cluster_id.length <= LOG_DIR_CLUSTER_ID_MAX) {
        struct arena *kept = &search->broker->arena;
        search->id = (const char *)arena_format(kept, "%.*s", VIEW_PRINT(answer.cluster_id)).data;
    }
    arena_free(&arena);
    return search->id != NULL;
}

static bool ask(struct search *search, struct view host, uint16_t port)
{
    struct buffer bytes = {0};
    struct view body;
    const struct early_target target = {host, port,
                                        node_security_dial_controller(search->broker->security),
                                        .accepts = read_id, .context = search,
                                        .failures = &search->failures};
    bool is_found = early_question_cluster(&target, &bytes, &body);
    buffer_free(&bytes);
    return is_found;
}

/* Asks each of them once. */
static bool ask_all(struct search *search)
{
    const struct broker *broker = search->broker;
    uint32_t count;
    const struct view *servers =
        config_list(broker->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    bool is_found = false;
    assert(broker->in_cluster);
    search->failures.length = 0;
    for (int i = 0; i < broker->voter_count && !is_found; i++) {
        is_found = ask(search, broker->voters[i].host, broker->voters[i].port);
    }
    for (uint32_t i = 0; i < count && !is_found && broker->changes_voters; i++) {
        struct view host;
        uint16_t port;
        is_found = host_port_parse(servers[i], &host, &port) && ask(search, host, port);
    }
    return is_found;
}

static enum status learn(struct broker *broker, const char **id)
{
    struct search search = {.broker = broker};
    while (!ask_all(&search) && !cluster_is_told_to_stop()) {
        problem_note(
            PROBLEM_QUORUM_SEARCH, ABOUT(.subject = VIEW_LITERAL("cluster.id")),
            "cluster.id is not set, and no controller has reported it yet; retrying. Asked: %.*s.",
            VIEW_PRINT(buffer_view(&search.failures)));
    }
    buffer_free(&search.failures);
    *id = search.id;
    if (*id != NULL) {
        log_info("cluster", "Joining cluster %s, as reported by the controllers.", *id);
    }
    return *id != NULL ? STATUS_OK : STATUS_CLOSED;
}

enum status cluster_id_find(struct broker *broker, const char *path, const char **id)
{
    *id = config_string(broker->config, CONFIG_CLUSTER_ID);
    bool is_set = *id != NULL && (*id)[0] != '\0';
    if (is_set || !broker->in_cluster || cluster_may_be_joined(broker)) {
        return STATUS_OK;
    }
    struct log_dir_state state;
    enum status status = log_dir_inspect(path, &state);
    if (status != STATUS_OK || state.is_formatted) {
        return status;
    }
    if (!config_has_role(broker->config, "controller")) {
        return learn(broker, id);
    }
    log_error("config", "This controller is part of a cluster, but cluster.id is not set and %s is "
              "not formatted. Set the same cluster.id on all nodes, or run ottla format "
              "--cluster-id ID on each.", path);
    return STATUS_INVALID;
}
