/* The configuration, the directory, the others, in this order. */
#include "broker/server/cluster_id.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/server/broker.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/early_question.h"
#include "broker/security/node_security.h"
#include "messages/describe_cluster.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

enum { WARN_FIRST = 10, WARN_EVERY = 100 };

/* Null when there is no answer, or none that makes sense. */
static const char *read_id(struct broker *broker, struct view body)
{
    struct describe_cluster_response answer = describe_cluster_response_default;
    struct arena arena;
    const char *id = NULL;
    arena_init(&arena, SIZE_MAX / 2);
    enum status status = message_decode(&describe_cluster_response_type, EARLY_CLUSTER_VERSION,
                                        &body, &arena, &answer);
    if (status == STATUS_OK && answer.error_code == KAFKA_NONE && answer.cluster_id.length > 0 &&
        answer.cluster_id.length <= LOG_DIR_CLUSTER_ID_MAX) {
        id = (const char *)arena_format(&broker->arena, "%.*s", VIEW_PRINT(answer.cluster_id)).data;
    }
    arena_free(&arena);
    return id;
}

static const char *ask(struct broker *broker, struct view host, uint16_t port)
{
    struct buffer bytes = {0};
    struct view body;
    const char *id = NULL;
    const struct early_target target = {host, port,
                                        node_security_dial_controller(broker->security)};
    if (early_question_cluster(&target, &bytes, &body)) {
        id = read_id(broker, body);
    }
    buffer_free(&bytes);
    return id;
}

/* Asks each of them once. */
static const char *ask_all(struct broker *broker)
{
    uint32_t count;
    const struct view *servers =
        config_list(broker->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    const char *id = NULL;
    assert(broker->in_cluster);
    for (int i = 0; i < broker->voter_count && id == NULL; i++) {
        id = ask(broker, broker->voters[i].host, broker->voters[i].port);
    }
    for (uint32_t i = 0; i < count && id == NULL && broker->changes_voters; i++) {
        struct view host;
        uint16_t port;
        id = host_port_parse(servers[i], &host, &port) ? ask(broker, host, port) : NULL;
    }
    return id;
}

static enum status learn(struct broker *broker, const char **id)
{
    *id = ask_all(broker);
    for (unsigned tries = 0; *id == NULL && !cluster_is_told_to_stop(); tries++) {
        if (tries % WARN_EVERY == WARN_FIRST) {
            log_warn("cluster", "cluster.id is not set, and no controller has reported it yet; "
                     "retrying. Check that the controllers are running.");
        }
        *id = ask_all(broker);
    }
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
