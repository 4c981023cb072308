/* From the configuration to links. What is wrong is said in one line, and the start ends. */
#include "broker/quorum/cluster.h"

#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "broker/quorum/early_question.h"
#include "broker/quorum/quorum_file.h"
#include "broker/quorum/history.h"
#include "broker/quorum/quorum_search.h"
#include "broker/quorum/voters/voter_address.h"
#include "broker/replica/machine.h"
#include "io/problems.h"

/* Null when all is well, else what is wrong. */
static const char *check_voters(const struct broker *broker)
{
    bool is_voter = false;
    for (int i = 0; i < broker->voter_count; i++) {
        is_voter |= broker->voters[i].node_id == broker->node_id;
        for (int k = 0; k < i; k++) {
            if (broker->voters[k].node_id == broker->voters[i].node_id) {
                return "controller.quorum.voters names a node twice";
            }
        }
    }
    if (config_has_role(broker->config, "controller") != is_voter) {
        return is_voter ? "controller.quorum.voters names this node (node.id), but process.roles "
                          "has no controller"
                        : "process.roles has controller, but controller.quorum.voters does not "
                          "name this node (node.id)";
    }
    return NULL;
}

/* Whether other nodes can connect to this controller: on a controller listener, or on the listener
 * whose port controller.quorum.voters gives for it. */
static bool has_quorum_listener(const struct broker *broker)
{
    bool found = false;
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        found |= listener->is_controller;
        for (int k = 0; k < broker->voter_count; k++) {
            uint16_t port = broker->voters[k].port;
            found |= broker->voters[k].node_id == broker->node_id &&
                     (port == listener->port || port == listener->advertised_port);
        }
    }
    return found;
}

/* Null when process.roles and node.id fit the quorum and the listeners, else the error message. */
static const char *check_roles(const struct broker *broker)
{
    bool is_controller = config_has_role(broker->config, "controller");
    if (!broker->in_cluster) {
        return !config_is_controller_only(broker->config)
                   ? NULL
                   : "process.roles=controller needs a quorum: set controller.quorum.voters, or "
                     "set controller.quorum.bootstrap.servers and run ottla format --standalone "
                     "on the first controller";
    }
    if (!is_controller && !config_has_role(broker->config, "broker")) {
        return "process.roles is empty: a node of a cluster is a broker, a controller or both";
    }
    if (broker->node_id == INT32_MAX) {
        return "node.id must be below 2147483647 in a cluster";
    }
    if (is_controller && !broker->changes_voters && !has_quorum_listener(broker)) {
        return "process.roles has controller, but listeners has none of controller.listener.names";
    }
    return NULL;
}

bool cluster_asks_others(const struct config *config, const struct listeners *listeners)
{
    uint32_t count;
    const struct view *servers =
        config_list(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    bool is_elsewhere = false;
    assert(listeners != NULL);
    for (uint32_t i = 0; i < count; i++) {
        is_elsewhere |= !listeners_have(listeners, servers[i]);
    }
    return is_elsewhere;
}

/* A node whose bootstrap servers are itself alone, and that was not formatted as the first one of a
 * cluster, stands alone: nobody could be meant. */
static bool has_quorum_elsewhere(const struct broker *broker, bool has_quorum_file)
{
    uint32_t count;
    config_list(broker->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    return cluster_asks_others(broker->config, &broker->listeners) ||
           (count > 0 && has_quorum_file);
}

bool cluster_may_be_joined(const struct broker *broker)
{
    return broker->voter_count == 1 && broker->voters[0].node_id == broker->node_id &&
           !broker->changes_voters && config_has_role(broker->config, "controller");
}

/* The only voter on metadata keeps itself on record when it is in a cluster: so it is there at its
 * next start, and also when it has its own address as the only bootstrap server then. */
static enum status keep_itself(const struct broker *broker)
{
    const struct quorum_list self = {broker->voters, broker->voter_count};
    assert(cluster_may_be_joined(broker));
    bool exists;
    enum status status = quorum_file_exists(broker->data_path, &exists);
    return status != STATUS_OK || exists ? status
                                         : quorum_file_write(broker->data_path, self, self);
}

static bool has_brokers_around(const struct broker *broker, bool has_quorum_file)
{
    assert(cluster_may_be_joined(broker));
    return !config_has_role(broker->config, "broker") || has_quorum_file;
}

bool cluster_is_joined(const struct broker *broker)
{
    if (!atomic_load(&broker->is_joined)) {
        return false;
    }
    assert(!broker->in_cluster);
    enum status status = keep_itself(broker);
    if (status != STATUS_OK) {
        problem_note(PROBLEM_DISK_WRITE, ABOUT(.subject = VIEW_LITERAL(QUORUM_FILE)),
                     "Another node has connected, but this node stays in single-node mode: "
                     "cannot write " QUORUM_FILE ": %s. Retrying.",
                     status_text(status));
        return false;
    }
    log_info("cluster", "Another node has connected; leaving single-node mode and restarting as a "
             "member of a cluster.");
    return true;
}

bool cluster_is_told_to_stop(void)
{
    const struct timespec rest = {.tv_nsec = 100 * 1000 * 1000};
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    return sigtimedwait(&signals, NULL, &rest) > 0;
}

/* Until somebody knows, or the process is told to stop. */
static enum status search(struct broker *broker, struct quorum_list *found)
{
    struct buffer failures = {0};
    enum status status = quorum_search(broker, found, &failures);
    assert(broker->changes_voters);
    while (status == STATUS_NOT_FOUND && !cluster_is_told_to_stop()) {
        problem_note(PROBLEM_QUORUM_SEARCH, ABOUT(.subject = VIEW_LITERAL("voters")),
                     "No server in controller.quorum.bootstrap.servers knows the voters of the "
                     "controller quorum; retrying. Asked: %.*s.",
                     VIEW_PRINT(buffer_view(&failures)));
        status = quorum_search(broker, found, &failures);
    }
    buffer_free(&failures);
    return status;
}

enum status cluster_find_voters(struct broker *broker)
{
    const char *path = log_dir_path(broker->log_dir);
    struct quorum_list first;
    struct quorum_list now;
    if (!broker->changes_voters) {
        return broker->in_cluster && cluster_may_be_joined(broker) ? keep_itself(broker)
                                                                   : STATUS_OK;
    }
    enum status status = quorum_file_read(path, &broker->arena, &first, &now);
    if (status == STATUS_NOT_FOUND) {
        status = search(broker, &now);
        first = now;
        enum status fit = status == STATUS_OK ? history_fits(broker, now) : STATUS_OK;
        if (fit != STATUS_OK) {
            return fit;
        }
        status = status == STATUS_OK ? quorum_file_write(path, first, now) : status;
    }
    if (status == STATUS_OK) {
        assert(now.count > 0 && first.count > 0);
        broker->voters = now.voters;
        broker->voter_count = now.count;
        broker->first_voters = first.voters;
        broker->first_voter_count = first.count;
        broker->stored_voter_count = now.count;
    } else if (status != STATUS_NOT_FOUND) {
        log_error("cluster", "Cannot read the voters of the controller quorum from "
                  "%s/" QUORUM_FILE ": %s. Restore the file from a backup.", path,
                  status_text(status));
    }
    return status == STATUS_NOT_FOUND ? STATUS_CLOSED : status;
}

enum status cluster_begin_with_voters(struct broker *broker)
{
    const struct quorum_list now = {broker->voters, broker->voter_count};
    assert(broker->changes_voters && now.count > 0);
    broker->first_voters = now.voters;
    broker->first_voter_count = now.count;
    return quorum_file_write(log_dir_path(broker->log_dir), now, now);
}

static bool are_same(struct quorum_list one, struct quorum_list other)
{
    bool same = one.count == other.count;
    for (int i = 0; i < one.count && same; i++) {
        same = one.voters[i].node_id == other.voters[i].node_id &&
               one.voters[i].port == other.voters[i].port &&
               view_equal(one.voters[i].host, other.voters[i].host);
    }
    return same;
}

static struct quorum_list list_in(const struct broker *broker, const struct cluster_image *image)
{
    if (image->voter_count == 0) {
        return (struct quorum_list){broker->voters, broker->voter_count};
    }
    return (struct quorum_list){(struct quorum_voter *)(uintptr_t)image->voters,
                                image->voter_count};
}

void cluster_keep_voters(struct shard *shard, const struct cluster_image *before,
                         const struct cluster_image *now)
{
    const struct broker *broker = shard->broker;
    const struct quorum_list first = {broker->first_voters, broker->first_voter_count};
    struct quorum_list list = list_in(broker, now);
    assert(shard->number == 0);
    if (broker->changes_voters && !are_same(list, list_in(broker, before))) {
        const struct writer_queue to = replicas_metadata_writer(shard->replicas);
        quorum_file_submit(to.writer, to.logs, log_dir_path(broker->log_dir), first, list,
                           &shard->broker->stored_voter_count);
    }
}

const struct quorum_voter *cluster_voters(const struct shard *shard, int *count)
{
    const struct broker *broker = shard->broker;
    const struct cluster_image *image = shard->metadata->cluster;
    assert(image != NULL);
    *count = image->voter_count > 0 ? image->voter_count : broker->voter_count;
    return image->voter_count > 0 ? image->voters : broker->voters;
}

enum status cluster_read_voters(struct broker *broker)
{
    struct view why = VIEW_NULL;
    enum status status = quorum_voters_parse(broker->config, &broker->arena, &broker->voters,
                                             &broker->voter_count, &why);
    if (status != STATUS_OK) {
        log_error("config", "%.*s.", VIEW_PRINT(why));
        return status;
    }
    bool has_file;
    status = quorum_file_exists(broker->data_path, &has_file);
    if (status != STATUS_OK) {
        return status;
    }
    broker->in_cluster = cluster_may_be_joined(broker) ? has_brokers_around(broker, has_file)
                                                       : broker->voter_count > 0;
    broker->changes_voters = broker->voter_count == 0 && has_quorum_elsewhere(broker, has_file);
    const char *wrong = broker->in_cluster ? check_voters(broker) : NULL;
    broker->in_cluster |= broker->changes_voters;
    wrong = wrong != NULL ? wrong : check_roles(broker);
    broker->first_voters = broker->voters;
    broker->first_voter_count = broker->voter_count;
    if (wrong != NULL) {
        log_error("config", "%s.", wrong);
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* What this node says of itself at hello: its listener of controllers, or what all nodes have in
 * controller.quorum.voters. */
static struct place own_place(const struct broker *broker)
{
    struct view name;
    struct view host;
    uint16_t port;
    if (broker->changes_voters && voter_address_own(broker, &name, &host, &port)) {
        return place_of(host, port);
    }
    for (int i = 0; i < broker->voter_count && !broker->changes_voters; i++) {
        if (broker->voters[i].node_id == broker->node_id &&
            !host_is_wildcard(broker->voters[i].host)) {
            return place_of(broker->voters[i].host, broker->voters[i].port);
        }
    }
    return (struct place){0};
}

static struct meeting_places meeting_places(const struct broker *broker)
{
    struct meeting_places places = {0};
    uint32_t count;
    const struct view *servers =
        config_list(broker->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &count);
    assert(places.count == 0);
    for (uint32_t i = 0; i < count && places.count < MEETING_PLACES_MOST; i++) {
        struct view host;
        uint16_t port;
        if (!host_port_parse(servers[i], &host, &port)) {
            log_warn("config", "Ignoring \"%.*s\" in controller.quorum.bootstrap.servers: an entry "
                     "must be HOST:PORT.", VIEW_PRINT(servers[i]));
        } else if (broker->changes_voters && !listeners_have(&broker->listeners, servers[i])) {
            places.list[places.count++] = place_of(host, port);
        }
    }
    return places;
}

void cluster_open_links(struct broker *broker)
{
    assert(broker->cluster_id != NULL);
    *broker->own_place = own_place(broker);
    *broker->meeting_places = meeting_places(broker);
    if (config_has_role(broker->config, "controller")) {
        broker->controller_directory = log_dir_identity(broker->log_dir)->directory_id;
    }
    if (broker->voter_count == 2) {
        log_info("cluster", "The controller quorum has two voters and needs both. If one fails, "
                 "partitions with two replicas cannot fail over. Run three controllers.");
    }
    for (int i = 0; i < broker->shard_count; i++) {
        struct shard *shard = &broker->shards[i];
        peers_open(shard);
        for (int k = 0; k < broker->voter_count && broker->in_cluster; k++) {
            struct peer_address address = {
                .node = broker->voters[k].node_id,
                .host = broker->voters[k].host,
                .port = broker->voters[k].port,
            };
            peers_put(shard, &address);
        }
    }
    if (broker->in_cluster) {
        peers_meet(&broker->shards[0]);
    }
}

void cluster_close_links(struct broker *broker)
{
    for (int i = 0; i < broker->shard_count; i++) {
        peers_close(&broker->shards[i]);
    }
}
