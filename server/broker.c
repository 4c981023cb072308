/* Start and stop of the process.
 *
 * Start: the configuration is read, the ports are bound (so that a taken port is said at once), the
 * data directory is locked, the journal is replayed into memory, the shards run, the metadata log
 * brings the topics, and when every partition group leads, connections are taken. Stop: connections
 * close, what is dirty is checkpointed for at most a second and a half, the threads end.
 */
#include "server/broker.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/memory_cache.h"
#include "base/min_max.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/retention/disk_limit.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/clients/rates.h"
#include "broker/quorum/controller_call.h"
#include "broker/api/admin/group_moves.h"
#include "broker/api/grants/handlers.h"
#include "broker/replica/admin.h"
#include "broker/replica/startup.h"
#include "broker/replica/status.h"
#include "server/proxy_check.h"
#include "server/quotas.h"
#include "broker/store/remote_node.h"
#include "broker/request/parking.h"
#include "broker/api/legacy/fetch_conversion.h"
#include "broker/api/records/fetch_session.h"
#include "broker/api/records/producer_ids.h"
#include "broker/api/records/validation.h"
#include "broker/retention/group_poll.h"
#include "broker/rewind/rewinds.h"
#include "server/data_dirs.h"
#include "broker/share_state/state_call.h"
#include "broker/authorizer/acl_cache.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/cordon.h"
#include "broker/config/value.h"
#include "broker/peer/peers.h"
#include "broker/quorum/cluster.h"
#include "broker/quota/ledger.h"
#include "broker/security/audit_output.h"
#include "broker/net/shared_body.h"
#include "broker/net/workers.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "server/cluster_id.h"
#include "server/data_directory.h"
#include "server/disk_watchdog.h"
#include "broker/quorum/departure.h"
#include "broker/quorum/first_start.h"
#include "broker/quorum/format_upgrade.h"
#include "broker/quorum/history.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "server/journal_dirs.h"
#include "server/machine.h"
#include "broker/quorum/metadata_log.h"
#include "broker/quorum/recovery/recovered_quorum.h"
#include "broker/quorum/registration.h"
#include "io/clock.h"
#include "io/crash_report.h"
#include "io/problems.h"
#include "io/random.h"
#include "io/service_memory.h"
#include "protocol/compress.h"

enum {
    ARENA_BYTES = 1024 * 1024,
    STOP_DEADLINE_MS = 1500,
    CHECKPOINTS_MS = 800,        /* of it, at least */
    FULL_LINK_WAIT_MS = 5000,    /* it may be so much later */
    RETURN_MS = 100,             /* clients may come back once */
};

/* On shard 0, or after it has ended. */
static void close_acceptors(struct broker *broker)
{
    for (int i = 0; i < server_of(broker)->acceptor_count; i++) {
        acceptor_close(server_of(broker)->acceptors[i]);
    }
    server_of(broker)->acceptor_count = 0;
}

/* Requests and calls that wait on the shard end. It may run twice. */
static void end_waits(struct shard *shard)
{
    connections_close_all(shard);
    validator_cancel_all(shard);
    share_state_calls_stop(shard);
    FEATURES_CALL(shard->broker, stop_shard, shard);
    controller_calls_end(shard);
}

static void begin_stop(struct shard *shard)
{
    assert(!shard->stop_begun);
    atomic_store(&shard->broker->closing, true);
    if (shard->number == 0) {
        close_acceptors(shard->broker);
    }
    end_waits(shard);
    if (shard->replicas != NULL) {
        replicas_checkpoint_all(shard->replicas);
    }
    shard->stop_begun = true;
}

static void stop_asked(struct shard *shard, struct mail *mail)
{
    (void)mail;
    shard->stop_asked = true;
    bool is_drained = server_drain_features(shard);
    if (shard->broker->in_cluster && shard->replicas != NULL) {
        shard->handing_over = true;
        replicas_hand_over(shard->replicas);
        if (shard->number == 0) {
            departure_begin(shard->broker);
        }
    } else if (is_drained) {
        begin_stop(shard);
    }
}

/* Clients look for the new leaders when their connection ends, if they have one to another node. If
 * not, they make one then, and come back here meanwhile: so connections end twice. Returns whether
 * all clients are gone for good. */
static bool send_away(struct shard *shard, uint64_t now_ms)
{
    assert(shard->stop_asked && !shard->stop_begun);
    if (shard->drain_ms == 0) {
        shard->drain_ms = now_ms;
    }
    bool is_last = now_ms - shard->drain_ms >= RETURN_MS;
    if (is_last && shard->number == 0) {
        close_acceptors(shard->broker);
    }
    return connections_drain(shard, is_last) && is_last;
}

/* A new leader needs the entries that still wait for a full link. */
static void extend_deadline(struct broker *broker)
{
    struct server *server = server_of(broker);
    uint64_t from_ms = min_u64(atomic_load(&broker->full_link_ms),
                               atomic_load(&server->stop_asked_ms) + FULL_LINK_WAIT_MS);
    if (atomic_load(&broker->handing_over) > 0 &&
        from_ms + STOP_DEADLINE_MS > atomic_load(&server->stop_deadline_ms)) {
        atomic_store(&server->stop_deadline_ms, from_ms + STOP_DEADLINE_MS);
    }
}

/* In a cluster others lead first, so that clients find them and not a closed door. Connections are
 * kept until no shard has anything to hand over: the other nodes need all of them. Then those of
 * clients end, between two requests, while what still comes is passed on (produce_forward.h). */
static void hand_over_tick(struct shard *shard, uint64_t now_ms)
{
    struct broker *broker = shard->broker;
    bool is_late = now_ms + CHECKPOINTS_MS >= atomic_load(&server_of(broker)->stop_deadline_ms);
    bool is_drained = server_drain_features(shard);
    if (!broker->in_cluster) {
        if (is_late || is_drained) {
            begin_stop(shard);
        }
        return;
    }
    if (shard->handing_over && !replicas_may_hand_over(shard->replicas)) {
        shard->handing_over = false;
        atomic_fetch_sub(&broker->handing_over, 1);
    } else if (shard->handing_over) {
        replicas_hand_over(shard->replicas);
    }
    if (shard->number == 0) {
        departure_tick(broker);
        extend_deadline(broker);
    }
    bool is_led = atomic_load(&broker->handing_over) == 0;
    if (is_late || (is_led && send_away(shard, now_ms) && is_drained &&
                    !voters_await_demotion(shard->replicas))) {
        begin_stop(shard);
    }
}

static bool may_stop(const struct shard *shard, uint64_t now_ms)
{
    struct server *server = server_of(shard->broker);
    for (int i = 0; shard->stop_begun && i < shard->broker->dir_count; i++) {
        if (data_dir_is_saving(&shard->broker->dirs[i])) {
            return false; /* no deadline: the records may be nowhere else */
        }
    }
    return shard->stop_begun && (replicas_progress(shard->replicas).pending_checkpoints == 0 ||
                                 now_ms >= atomic_load(&server->stop_deadline_ms));
}

/* A stop under way takes its next step. */
static void stop_tick(struct shard *shard, uint64_t now_ms)
{
    if (shard->stop_asked && !shard->stop_begun) {
        hand_over_tick(shard, now_ms);
    }
    if (may_stop(shard, now_ms)) {
        shard_stop(shard);
    }
}

static void shard_tick(struct shard *shard)
{
    uint64_t now_ms = clock_monotonic_ms();
    if (may_stop(shard, now_ms)) {
        shard_stop(shard); /* before the ticks below can start another checkpoint */
        return;
    }
    connections_tick(shard, now_ms);
    client_memory_tick(shard);
    /* The merges of delayed records are a load too, and outlast their producers. */
    memory_trimmer_tick(&server_of(shard->broker)->trimmers[shard->number],
                        shard->connections->received_bytes +
                            replicas_progress(shard->replicas).delivered_bytes,
                        now_ms);
    replicas_tick(shard->replicas, now_ms);
    metadata_round_check_deadline(shard);
    retention_poll_tick(shard, now_ms);
    disk_limit_tick(shard, now_ms);
    rewinds_tick(shard, now_ms);
    scrubber_tick(shard, now_ms);
    group_moves_tell(shard, now_ms);
    peers_tick(shard, now_ms);
    grant_requests_tick(shard);
    diagnostics_tick(shard, now_ms);
    offsets_group_tick(shard, now_ms);
    if (shard->number == 0) {
        metadata_log_tick(shard->broker, now_ms);
        remote_node_update_memory(shard->broker->remote);
        FEATURES_CALL(shard->broker, tick, shard->broker, now_ms);
        quotas_update_connections(shard->broker);
        node_security_tick(shard->broker->security, now_ms);
    }
    stop_tick(shard, now_ms);
}

static enum status resolve_listeners(struct broker *broker)
{
    struct view why = VIEW_NULL;
    enum status status =
        listeners_resolve(broker->config, NULL, &broker->arena, &broker->listeners, &why);
    if (status != STATUS_OK) {
        log_error("config", "%.*s.", VIEW_PRINT(why));
    }
    return status;
}

static enum status open_acceptors(struct broker *broker)
{
    struct server *server = server_of(broker);
    for (int i = 0; i < broker->listeners.count; i++) {
        struct listener *listener = &broker->listeners.items[i];
        if (listener->is_controller && !broker->in_cluster && !cluster_may_be_joined(broker)) {
            continue; /* a node that stands alone has nobody to meet there */
        }
        enum status status =
            acceptor_open(broker, listener, &server->acceptors[server->acceptor_count]);
        if (status != STATUS_OK) {
            return status;
        }
        server->acceptor_count++;
        diagnostics_add_kafka_listener(broker, listener);
    }
    return STATUS_OK;
}

static struct cluster_endpoint endpoint_of(const struct listener *listener)
{
    assert(listener->advertised_host.data != NULL);
    return (struct cluster_endpoint){
        .name = listener->name,
        .host = listener->advertised_host,
        .port = listener->advertised_port != 0 ? listener->advertised_port : listener->port,
        .security_protocol = (int16_t)listener->protocol};
}

/* What this node says of itself to the others and, standing alone, to itself. */
static void describe_self(struct broker *broker)
{
    const struct listeners *listeners = &broker->listeners;
    struct cluster_endpoint *endpoints =
        arena_take(&broker->arena, (size_t)listeners->count + 1, sizeof *endpoints);
    bool is_cordoned = cordon_is_configured(broker->config);
    assert(endpoints != NULL);
    broker->self = (struct cluster_broker){.id = broker->node_id,
                                           .incarnation = random_uuid(),
                                           .rack = view_text(broker->rack),
                                           .is_cordoned = is_cordoned,
                                           .is_cordoned_itself = is_cordoned,
                                           .endpoints = endpoints};
    /* The inter-broker listener comes first: controller-only nodes dial the first endpoint. */
    const struct listener *first = listeners_inter_broker(listeners);
    if (first != NULL && !first->is_controller) {
        endpoints[broker->self.endpoint_count++] = endpoint_of(first);
    }
    for (int i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->items[i];
        if (listener != first && !listener->is_controller &&
            listener->advertised_host.data != NULL) {
            endpoints[broker->self.endpoint_count++] = endpoint_of(listener);
        }
    }
}

/* 0 where none is asked for: Kafka's own default is smaller than what the system gives. */
static int buffer_bytes(const struct config *config, enum config_key key)
{
    int bytes = config_int(config, key);
    return config_origin(config, key) == CONFIG_ORIGIN_DEFAULT || bytes < 0 ? 0 : bytes;
}

static void read_limits(struct broker *broker)
{
    const struct config *config = broker->config;
    const struct memory_budget *memory = &server_of(broker)->memory;
    memory_cache_set_limit((size_t)memory->reuse_bytes);
    server_of(broker)->trimmers[0].ages_depot = true;
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        server_of(broker)->trimmers[i].tight_bytes = memory->tight_bytes;
    }
    replicas_node_open(broker,
                       (struct replica_limits){memory->uncommitted_bytes, memory->backlog_bytes,
                                               memory->replay_bytes});
    *broker->connection_limits = (struct connection_limits){
        .max_frame_bytes = (size_t)config_int(config, CONFIG_SOCKET_REQUEST_MAX_BYTES),
        .max_queued_bytes = (size_t)memory->frame_bytes / (size_t)broker->shard_count,
        .max_unsent_bytes = (size_t)memory->response_bytes / (size_t)broker->shard_count,
        .max_idle_ms = (uint64_t)config_long(config, CONFIG_CONNECTIONS_MAX_IDLE_MS),
        .max_login_frame_bytes = (size_t)config_int(config, CONFIG_SASL_SERVER_MAX_RECEIVE_SIZE),
        .authentication_ms = (uint64_t)config_int(config, CONFIG_OTTLA_AUTHENTICATION_TIMEOUT_MS),
        .receive_buffer_bytes = buffer_bytes(config, CONFIG_SOCKET_RECEIVE_BUFFER_BYTES),
        .send_buffer_bytes = buffer_bytes(config, CONFIG_SOCKET_SEND_BUFFER_BYTES),
    };
    connection_register_init(broker->connection_register,
                             (uint32_t)config_int(config, CONFIG_MAX_CONNECTIONS),
                             (uint32_t)config_int(config, CONFIG_MAX_CONNECTIONS_PER_IP));
}

/* No shell reads the file, so each of these becomes a part of the directory's name. */
static void warn_of_shell_syntax(struct view path)
{
    if (memmem(path.data, path.length, " #", 2) != NULL ||
        (path.length > 0 && strchr("~\"'", path.data[0]) != NULL)) {
        log_warn("config", "The data directory is named exactly '%.*s': in log.dirs, ~ is not "
                 "expanded, quotes are not removed, and # starts no comment.", VIEW_PRINT(path));
    }
}

static enum status choose_directory(struct broker *broker)
{
    uint32_t count;
    uint32_t place;
    const struct view *paths = config_data_directories(broker->config, &count);
    for (uint32_t i = 0; i < count; i++) {
        warn_of_shell_syntax(paths[i]);
    }
    enum status status =
        data_directory_choose(broker->config, config_string(broker->config, CONFIG_CLUSTER_ID),
                              &place);
    assert(broker->data_path == NULL && place < count);
    broker->data_path = view_copy_text(paths[place]);
    return status;
}

static enum status open_directory(struct broker *broker)
{
    struct log_dir_settings settings = {
        .path = broker->data_path,
        .node_id = broker->node_id,
        .has_peers = broker->in_cluster,
    };
    enum status status = cluster_id_find(broker, broker->data_path, &settings.cluster_id);
    if (status == STATUS_OK) {
        status = node_level_open_directory(&settings, &broker->log_dir);
    }
    if (status == STATUS_OK) {
        broker->cluster_id = log_dir_identity(broker->log_dir)->cluster_id;
        status = data_dirs_begin(broker);
    }
    status = status == STATUS_OK ? node_level_open(broker) : status;
    return status == STATUS_OK ? only_voter_open(broker) : status;
}

static int count_shards(const struct config *config)
{
    int count = config_int(config, CONFIG_OTTLA_SHARDS);
    if (count > SHARDS_MAX) {
        log_warn("config", "ottla.shards=%d is above the maximum; running %d shards.", count,
                 SHARDS_MAX);
    }
    if (count == 0) {
        count = machine_cpu_count();
    }
    return count < 1 ? 1 : count > SHARDS_MAX ? SHARDS_MAX : count;
}

static enum status open_shards(struct broker *broker)
{
    unsigned session_slots =
        (unsigned)config_int(broker->config, CONFIG_MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);
    for (int i = 0; i < broker->shard_count; i++) {
        struct shard *shard = &broker->shards[i];
        enum status status = shard_open(shard, i, broker, shard_tick);
        if (status != STATUS_OK) {
            log_error("net", "Cannot create an event loop: %s. Raise the limit on open files "
                      "(ulimit -n).", status_text(status));
            return status;
        }
        shard->connections = memory_new_zero(1, sizeof *shard->connections);
        connections_init(shard->connections);
        shard->producer_ids = memory_new_zero(1, sizeof *shard->producer_ids);
        producer_ids_init(shard->producer_ids);
        controller_calls_open(shard);
        validator_open(shard);
        share_state_calls_open(shard);
        shard->sessions = memory_new_zero(1, sizeof *shard->sessions);
        fetch_sessions_init(shard->sessions,
                            session_slots / (unsigned)broker->shard_count + 1);
        shard->sessions->shard = shard;
    }
    return STATUS_OK;
}

static void open_replicas(struct broker *broker)
{
    struct server *server = server_of(broker);
    data_dirs_start_writers(broker);
    const struct replicas_parts parts = {
        .listener = &server_replicas_listener,
        .tail_bytes = server->memory.tail_bytes / (unsigned)broker->shard_count,
        .raft_log_bytes = server->memory.raft_log_bytes / (unsigned)broker->shard_count,
    };
    for (int i = 0; i < broker->shard_count; i++) {
        replicas_open(&broker->shards[i], &parts);
    }
}

static enum status start_shards(struct broker *broker)
{
    for (int i = 0; i < broker->shard_count; i++) {
        enum status status = shard_start(&broker->shards[i]);
        if (status != STATUS_OK) {
            log_error("net", "Cannot start the thread of a shard: %s. Raise the limit on "
                      "processes, or lower ottla.shards.", status_text(status));
            return status;
        }
    }
    return STATUS_OK;
}

void broker_start_accepting(struct broker *broker)
{
    quotas_update_connections(broker);
    for (int i = 0; i < server_of(broker)->acceptor_count && !server_of(broker)->accepting; i++) {
        acceptor_start(server_of(broker)->acceptors[i]);
    }
    server_of(broker)->accepting = true;
}

static void serve_parked(struct shard *shard, struct mail *mail)
{
    free(mail);
    parking_end(shard);
}

/* On shard 0: clients may come, and those that came are served. */
static void broker_ready(struct broker *broker)
{
    assert(!atomic_load(&broker->serving));
    EACH_FEATURE(feature, broker, defers_ready) {
        if (feature->defers_ready(broker)) {
            return;
        }
    }
    disk_limit_start(broker);
    atomic_store(&broker->serving, true);
    credentials_end_bootstrap(node_security_credentials(broker->security), broker->data_path);
    for (int i = 0; i < broker->shard_count && broker->in_cluster; i++) {
        struct mail *mail = memory_new_zero(1, sizeof *mail);
        mail->run = serve_parked;
        shard_post(&broker->shards[i], mail);
    }
    if (atomic_load(&broker->is_provisioning)) {
        const struct ready_listener *listener = server_of(broker)->ready_listener;
        listener->provision(listener->context, broker);
    } else {
        broker_admit_clients(broker);
    }
}

static void broker_opened(struct broker *broker)
{
    replicas_journals_running(broker->shards[0].replicas);
    if (!broker->in_cluster) {
        format_upgrade_before(broker, broker_ready);
    } else if (broker->registration == NULL) {
        broker_ready(broker);
    }
}

/* Until nothing is left to be run: the last answers, the ends of operations. */
static void drain_shards(struct broker *broker)
{
    bool any = true;
    while (any) {
        any = false;
        for (int i = 0; i < broker->shard_count; i++) {
            any |= shard_run_pending(&broker->shards[i]);
        }
    }
}

void broker_begin_shutdown(struct broker *broker)
{
    assert(broker->shard_count <= SHARDS_MAX);
    uint64_t none = 0;
    if (!atomic_compare_exchange_strong(&server_of(broker)->stop_deadline_ms, &none,
                                        clock_monotonic_ms() + STOP_DEADLINE_MS)) {
        return;
    }
    atomic_store(&server_of(broker)->stop_asked_ms, clock_monotonic_ms());
    atomic_store(&broker->handing_over, broker->shard_count + 1); /* and the departure */
    atomic_store(&broker->is_leaving, true);
    atomic_store(&broker->stopping, true);
    for (int i = 0; i < broker->shard_count; i++) {
        broker->shards[i].stop_mail.run = stop_asked;
        shard_post(&broker->shards[i], &broker->shards[i].stop_mail);
    }
}

void broker_stop(struct broker *broker)
{
    FEATURES_CALL(broker, before_stop, broker);
    broker_begin_shutdown(broker);
    for (int i = 0; i < broker->shard_count; i++) {
        shard_join(&broker->shards[i]);
    }
    node_security_cancel_logins(broker->security);
    atomic_store(&broker->closing, true);
    drain_shards(broker); /* shards that never ran still have their mail */
    FEATURES_CALL(broker, after_stop, broker);
}

static void close_shards(struct broker *broker)
{
    for (int i = 0; i < broker->shard_count; i++) {
        if (broker->shards[i].controller_calls != NULL) {
            end_waits(&broker->shards[i]);
        }
    }
    drain_shards(broker);
    for (int i = 0; i < broker->shard_count; i++) {
        if (broker->shards[i].replicas != NULL) {
            replicas_close_groups(broker->shards[i].replicas);
        }
    }
    cluster_close_links(broker); /* groups that still live would send */
    thread_pool_free(broker->workers);
    broker->workers = NULL;
    drain_shards(broker);
    for (int i = 0; i < broker->shard_count && broker->shards[i].base != NULL; i++) {
        fetch_sessions_free(broker->shards[i].sessions);
    }
    drain_shards(broker); /* their watches end on other shards */
    FEATURES_CALL(broker, close, broker);
    for (int i = 0; i < broker->shard_count; i++) {
        struct shard *shard = &broker->shards[i];
        if (shard->base == NULL) {
            continue;
        }
        if (shard->replicas != NULL) {
            replicas_close(shard->replicas);
        }
        acl_cache_free(shard->acl_cache);
        metadata_checks_free(shard);
        controller_calls_close(shard);
        validator_close(shard);
        fetch_converter_close(shard);
        FEATURES_CALL(broker, close_shard, shard);
        share_state_calls_close(shard);
        producer_ids_free(shard->producer_ids);
        shard_close(shard);
        retention_poll_close(shard);
        rewinds_close(shard);
        offsets_group_close(shard);
        topic_traffic_free(shard);
        free(shard->sessions);
        free(shard->producer_ids);
        shared_bodies_expire(shard, UINT64_MAX);
        connections_free(shard->connections);
    }
    free(broker->shards);
}

void broker_free(struct broker *broker)
{
    close_acceptors(broker);
    scrubber_stop(broker->scrubber);
    remote_node_stop(broker->remote);
    data_dirs_stop(broker);
    disk_watchdog_stop(server_of(broker)->watchdog);
    close_shards(broker);
    FEATURES_CALL(broker, free, broker);
    disk_limit_free(broker);
    remote_node_free(broker->remote);
    scrubber_free(broker->scrubber);
    metadata_log_free(broker->metadata);
    registration_free(broker->registration);
    departure_free(broker->departure);
    data_dirs_free(broker);
    connection_register_free(broker->connection_register);
    connection_quota_free(broker->connection_quota);
    quota_ledger_free(broker->quotas);
    diagnostics_free(broker->diagnostics);
    client_rates_free(broker->client_rates);
    node_security_free(broker->security);
    audit_output_close();
    directory_free(broker->directory);
    replicas_node_close(broker);
    client_memory_free(broker->client_memory);
    service_memory_unref(server_of(broker)->service_memory);
    problems_reset();
    free(broker->data_path);
    arena_free(&broker->arena);
    free(server_of(broker));
}

struct broker *broker_new(const struct config *config, const struct feature_list *features,
                          bool threaded)
{
    struct server *server = memory_new_zero(1, sizeof *server);
    struct broker *broker = &server->node;
    server_wire(server);
    broker->opened = broker_opened;
    broker->ready = broker_ready;
    server_of(broker)->started_ns = clock_monotonic_ns();
    broker->config = config;
    broker->features = *features;
    broker->threaded = threaded;
    broker->workers = workers_new();
    broker->diagnostics = threaded ? diagnostics_new() : NULL;
    broker->client_rates = threaded ? client_rates_new() : NULL;
    broker->node_id = config_int(config, CONFIG_NODE_ID);
    broker->rack = config_string(config, CONFIG_BROKER_RACK);
    arena_init(&broker->arena, ARENA_BYTES);
    liveness_init(broker->liveness,
                  (uint32_t)config_int(config, CONFIG_OTTLA_NODE_SILENT_MS));
    broker->quotas = quotas_new_ledger(config);
    broker->shard_count = count_shards(config);
    broker->shards = memory_new_zero((size_t)broker->shard_count, sizeof *broker->shards);
    assert(broker->shard_count >= 1 && broker->shard_count <= SHARDS_MAX);
    return broker;
}

/* Where nothing was served yet there is nothing to wait with: whoever starts it has to know. */
static void explain(const struct broker *broker, enum status status)
{
    assert(broker->data_path != NULL);
    if (status == STATUS_NO_SPACE || status == STATUS_READ_ONLY) {
        log_error("storage", "Cannot start with the data directory %s: %s. %s, then restart the "
                  "broker.", broker->data_path, status_text(status),
                  status == STATUS_NO_SPACE
                      ? "Free some space (the journal alone takes up to journal.size.bytes)"
                      : "Mount the file system writable");
    }
}

static enum status open_storage(struct broker *broker)
{
    enum status status = open_directory(broker);
    if (status == STATUS_OK) {
        status = history_check(broker);
    }
    if (status == STATUS_OK) {
        status = credentials_file_read(node_security_credentials(broker->security),
                                       broker->data_path);
    }
    if (status == STATUS_OK) {
        status = cluster_find_voters(broker);
    }
    if (status == STATUS_OK) {
        status = data_dirs_open(broker);
    }
    explain(broker, status);
    return status;
}

static enum status open_authorization(struct broker *broker)
{
    enum status status = authorizer_open(broker->config, &broker->arena, &broker->authorizer);
    bool is_secured = broker->authorizer != NULL;
    for (int i = 0; i < broker->listeners.count; i++) {
        is_secured |= broker->listeners.items[i].protocol != SECURITY_PLAINTEXT;
    }
    const char *setting = config_string(broker->config, CONFIG_OTTLA_AUDIT_LOG);
    return status == STATUS_OK ? audit_output_open(setting, is_secured) : status;
}

enum status broker_configure(struct broker *broker)
{
    assert(broker->security == NULL);
    server_of(broker)->memory = memory_budget_divide(
        broker->config, broker->threaded ? machine_memory_limit_bytes() : UINT64_MAX,
        broker->shard_count);
    server_of(broker)->service_memory = service_memory_new(server_of(broker)->memory.total_bytes);
    broker->client_memory =
        client_memory_new(server_of(broker)->memory.client_bytes, broker->shard_count);
    broker->cleaner_map_bytes = (int64_t)server_of(broker)->memory.cleaner_map_bytes;
    decompressor_limit_history(server_of(broker)->memory.history_bytes);
    broker->listing_bytes = (long long)server_of(broker)->memory.listing_bytes;
    enum status status = resolve_listeners(broker);
    if (status == STATUS_OK && broker->data_path == NULL) {
        status = choose_directory(broker);
    }
    if (status == STATUS_OK) {
        status = cluster_read_voters(broker);
    }
    if (status == STATUS_OK) {
        status = node_security_open(broker->config, &broker->listeners, broker->data_path,
                                    broker->in_cluster, &broker->serving, &broker->security);
    }
    if (status == STATUS_OK) {
        status = open_authorization(broker);
    }
    struct service_memory *memory = server_of(broker)->service_memory;
    status = status == STATUS_OK ? remote_node_open(broker, memory) : status;
    EACH_FEATURE(feature, broker, configure) {
        status = status == STATUS_OK ? feature->configure(broker, memory) : status;
    }
    status = status == STATUS_OK ? proxy_check(broker) : status;
    if (status == STATUS_OK) {
        status = connection_quota_configure(
            broker->connection_quota,
            config_text(broker->config, CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES));
    }
    return status;
}

enum status broker_bind(struct broker *broker)
{
    read_limits(broker);
    enum status status = open_shards(broker);
    status = status == STATUS_OK ? open_acceptors(broker) : status;
    EACH_FEATURE(feature, broker, bind) {
        status = status == STATUS_OK ? feature->bind(broker) : status;
    }
    return status;
}

enum status broker_open(struct broker *broker)
{
    enum status status = broker->security == NULL ? broker_configure(broker) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    status = broker_bind(broker);
    struct history_recovery recovery = {0};
    status = status == STATUS_OK ? recovered_quorum_read(broker, &recovery) : status;
    if (status == STATUS_OK) {
        status = open_storage(broker);
    }
    status = status == STATUS_OK ? disk_limit_check(broker) : status;
    if (status == STATUS_OK && broker->threaded) { /* before a shard can crash */
        crash_report_use_directory(log_dir_path(broker->log_dir));
    }
    if (status == STATUS_OK) {
        describe_self(broker);
        first_start_open(broker);
        open_replicas(broker);
        broker->scrubber = scrubber_new(broker);
        metadata_log_start(broker);
        recovered_quorum_start(broker, recovery);
        cluster_open_links(broker);
        if (broker->in_cluster && config_has_role(broker->config, "broker")) {
            registration_start(broker);
        }
        if (broker->in_cluster) {
            broker_start_accepting(broker); /* for other nodes, before it is ready for clients */
        }
        status = start_shards(broker);
    }
    return status;
}
