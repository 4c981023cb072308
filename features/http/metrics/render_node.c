/* Metrics of the controller, the metadata log, the journal and the disk. */
#include "features/http/metrics/render.h"

#include <assert.h>
#include <stdio.h>

#include "broker/peer/liveness.h"
#include "io/work_watch.h"

enum { ADDRESS_BYTES = 300 };

static void render_broker_info(struct exposition *out, const struct cluster_broker *broker)
{
    struct buffer labels = {0};
    char text[ADDRESS_BYTES] = "";
    if (broker->endpoint_count > 0) {
        snprintf(text, sizeof text, "%.*s:%u", VIEW_PRINT(broker->endpoints[0].host),
                 broker->endpoints[0].port);
    }
    metric_label(&labels, "address", view_text(text));
    snprintf(text, sizeof text, "%d", broker->id);
    metric_label(&labels, "id", view_text(text));
    metric_sample(out, buffer_view(&labels), 1);
    buffer_free(&labels);
}

static void render_brokers(struct exposition *out, const struct snapshot *snapshot)
{
    const struct cluster_image *cluster = snapshot->cluster;
    bool is_active = snapshot->quorum.is_active_controller;
    int active = 0;
    int fenced = 0;
    metric_family(out, "kafka_broker_info", METRIC_GAUGE, "Each unfenced broker of the cluster.");
    for (int32_t i = 0; is_active && i < cluster->broker_count; i++) {
        const struct cluster_broker *broker = &cluster->brokers[i];
        /* The image always has this node, even if it is only a controller. */
        if (broker->id == snapshot->broker->node_id && snapshot->broker->in_cluster &&
            !cluster->is_registered) {
            continue;
        }
        fenced += broker->is_fenced;
        active += !broker->is_fenced;
        if (!broker->is_fenced) {
            render_broker_info(out, broker);
        }
    }
    if (is_active) {
        metric_gauge(out, "kafka_brokers", active, "Unfenced brokers of the cluster.");
    }
    metric_gauge(out, "kafka_controller_kafkacontroller_activecontrollercount", is_active,
                 "1 on the active controller.");
    metric_gauge(out, "kafka_controller_kafkacontroller_activebrokercount", active,
                 "Unfenced brokers; 0 except on the active controller.");
    metric_gauge(out, "kafka_controller_kafkacontroller_fencedbrokercount", fenced,
                 "Fenced brokers; 0 except on the active controller.");
    metric_gauge(out, "ottla_relayed_links",
                 atomic_load(&snapshot->broker->liveness->relayed_links),
                 "Links of this node that reach their peer only through a third node.");
    metric_gauge(out, "ottla_cluster_format_level", cluster->format_level,
                 "The cluster format level, as this node knows it.");
    metric_gauge(out, "ottla_max_format_level", FORMAT_LEVEL_LATEST,
                 "The highest format level that this build reads.");
}

static void render_quorum(struct exposition *out, const struct quorum_sample *quorum)
{
    struct buffer labels = {0};
    assert(quorum->state != NULL);
    metric_label(&labels, "current_state", view_text(quorum->state));
    metric_family(out, "kafka_server_raftmetrics_current_state", METRIC_GAUGE,
                  "This node's Raft role in the metadata log.");
    metric_sample(out, buffer_view(&labels), 1);
    buffer_free(&labels);
    metric_gauge(out, "kafka_server_raftmetrics_current_leader", quorum->leader,
                 "The leader of the metadata log, or -1.");
    metric_gauge(out, "kafka_server_raftmetrics_current_vote", quorum->voted_for,
                 "The node that this one voted for in the current epoch, or -1.");
    metric_gauge(out, "kafka_server_raftmetrics_current_epoch", (double)quorum->term,
                 "The Raft term of the metadata log.");
    metric_gauge(out, "kafka_server_raftmetrics_high_watermark", (double)quorum->commit_index,
                 "The Raft commit index of the metadata log.");
    metric_gauge(out, "kafka_server_raftmetrics_log_end_offset", (double)quorum->last_index,
                 "The last Raft index of the metadata log.");
}

static void render_longest_work(struct exposition *out)
{
    struct longest_work works[WORK_WATCH_MAX_THREADS];
    size_t count = work_watch_read(works);
    metric_family(out, "ottla_longest_job_cpu_seconds", METRIC_GAUGE,
                  "CPU time of the longest recent turn of a shard, or job of a worker thread.");
    for (size_t i = 0; i < count; i++) {
        struct buffer labels = {0};
        metric_label(&labels, "thread", view_text(works[i].thread));
        metric_label(&labels, "work", view_text(works[i].name));
        metric_real_sample(out, "", buffer_view(&labels), (double)works[i].cpu_ns / 1e9);
        buffer_free(&labels);
    }
}

static void render_shard_totals(struct exposition *out, const struct snapshot *snapshot)
{
    double elections = 0;
    double unclean = 0;
    double shrinks = 0;
    double expands = 0;
    double log_bytes = 0;
    double catch_ups = 0;
    int64_t connections = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct shard_sample *shard = &snapshot->shards[i];
        elections += (double)shard->counters.elections_won;
        unclean += (double)shard->counters.unclean_elections;
        shrinks += (double)shard->counters.isr_shrinks;
        expands += (double)shard->counters.isr_expands;
        catch_ups += (double)shard->waiting_catch_ups;
        log_bytes += (double)shard->raft_log_bytes;
        connections += (int64_t)shard->connections;
    }
    metric_counter(out, "ottla_raft_elections_won_total", elections,
                   "Times that this node became the leader of a partition group.");
    metric_counter(out, "kafka_controller_controllerstats_uncleanleaderelections_total", unclean,
                   "Partitions that this node came to lead by an unclean election.");
    metric_gauge(out, "ottla_raft_log_bytes", log_bytes, "Memory of the in-memory Raft logs.");
    metric_gauge(out, "ottla_catch_ups_waiting", catch_ups,
                 "Partition groups led here with a replica whose catch-up waits for others.");
    render_longest_work(out);
    metric_counter(out, "kafka_server_replicamanager_isrshrinks_total", shrinks,
                   "Times that the ISR of a partition led here shrank.");
    metric_counter(out, "kafka_server_replicamanager_isrexpands_total", expands,
                   "Times that the ISR of a partition led here grew.");
    metric_family(out, "kafka_server_socket_server_metrics_connection_count", METRIC_UNTYPED,
                  "Open connections from clients and other nodes.");
    metric_sample(out, VIEW_EMPTY, connections);
}

static void render_runs(struct exposition *out, const struct snapshot *snapshot)
{
    uint64_t runs = 0;
    uint64_t bytes = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        runs += snapshot->shards[i].logs.runs;
        bytes += snapshot->shards[i].logs.run_bytes;
    }
    metric_counter(out, "ottla_log_runs_total", (double)runs,
                   "Runs of batches that bypassed the journal; each takes one sync.");
    metric_counter(out, "ottla_log_run_bytes_total", (double)bytes, "Bytes in those runs.");
}

void render_node(struct exposition *out, const struct snapshot *snapshot)
{
    assert(snapshot->cluster != NULL);
    render_brokers(out, snapshot);
    render_quorum(out, &snapshot->quorum);
    render_shard_totals(out, snapshot);
    render_runs(out, snapshot);
    render_storage(out, snapshot->broker);
}
