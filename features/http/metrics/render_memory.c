/* Metrics of the memory that clients leave in a node (broker/net/clients/client_memory.h). */
#include "features/http/metrics/render.h"
#include "broker/net/clients/client_memory.h"

enum figure { FIGURE_USED, FIGURE_LIMIT, FIGURE_REJECTIONS, FIGURE_TOP, FIGURES };

static const struct {
    const char *name;
    const char *help;
} families[FIGURES] = {
    {"ottla_client_memory_bytes", "The memory that clients have left, by its kind."},
    {"ottla_client_memory_limit_bytes", "The share above which the largest clients are slowed."},
    {"ottla_client_memory_rejections_total", "Requests that were slowed for a full share."},
    {"ottla_client_memory_top_bytes", "The client that has lately made the most of a kind."},
};

static void render_figure(struct exposition *out, enum figure figure,
                          const struct client_memory_figures *of)
{
    const uint64_t values[FIGURES] = {of->used_bytes, of->limit_bytes, of->rejections,
                                      of->top_bytes};
    struct buffer labels = {0};
    metric_label(&labels, "kind", view_text(of->kind));
    if (figure == FIGURE_TOP) {
        metric_label(&labels, "client", view_text(of->top.id_stem));
        metric_label(&labels, "user", view_text(of->top.user));
        metric_label(&labels, "host", view_text(of->top.host));
    }
    if (figure != FIGURE_TOP || of->top_bytes > 0) {
        metric_sample(out, buffer_view(&labels), (int64_t)values[figure]);
    }
    buffer_free(&labels);
}

void render_memory(struct exposition *out, const struct snapshot *snapshot)
{
    struct client_memory_figures kinds[CLIENT_KINDS];
    for (enum client_memory_kind kind = 0; kind < CLIENT_KINDS; kind++) {
        kinds[kind] = client_memory_sample(snapshot->broker->client_memory, kind);
    }
    for (enum figure figure = 0; figure < FIGURES; figure++) {
        metric_family(out, families[figure].name,
                      figure == FIGURE_REJECTIONS ? METRIC_COUNTER : METRIC_GAUGE,
                      families[figure].help);
        for (enum client_memory_kind kind = 0; kind < CLIENT_KINDS; kind++) {
            render_figure(out, figure, &kinds[kind]);
        }
    }
    struct producer_counts producers = {0};
    uint64_t waiting = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct shard_sample *shard = &snapshot->shards[i];
        producers.entries += shard->producers.entries;
        producers.idle_evictions += shard->producers.idle_evictions;
        producers.early_evictions += shard->producers.early_evictions;
        waiting += shard->connections_waiting;
    }
    metric_gauge(out, "ottla_connections_waiting_for_memory", (double)waiting,
                 "Connections that are not served until requests or responses free memory.");
    metric_gauge(out, "ottla_producer_ids", (double)producers.entries,
                 "Producers with state, summed over the replicas.");
    metric_counter(out, "ottla_producer_idle_evictions_total", (double)producers.idle_evictions,
                   "Producers that lost their state before producer.id.expiration.ms.");
    metric_counter(out, "ottla_producer_early_evictions_total", (double)producers.early_evictions,
                   "Producers that lost their state while they could still retry a batch.");
}
