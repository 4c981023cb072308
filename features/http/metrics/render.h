/* The metrics of a scrape, under the names that kafka_exporter and Strimzi's rules for the JMX
 * exporter give them; Ottla's own begin with ottla_. docs/reference/metrics.md lists them.
 *
 * A series that kafka_exporter has once for a cluster comes from one node: a partition's from its
 * leader, a consumer group's from its coordinator, and the rest from the active controller.
 */
#ifndef OTTLA_FEATURES_HTTP_METRICS_RENDER_H
#define OTTLA_FEATURES_HTTP_METRICS_RENDER_H

#include "features/http/metrics/exposition.h"
#include "features/http/metrics/snapshot.h"

/* The counters of all shards at one scrape. */
struct load_sample {
    uint64_t at_ns;
    uint64_t cpu_ns;
    struct histogram requests[COUNTED_API_KEYS];
};

struct service_memory;

/* Two earlier scrapes, at least a minute apart. Quantiles and idle ratios cover the time since
 * the older one. */
struct recent_load {
    struct load_sample older;
    struct load_sample newer;
};

/* Findings, certificates and applications. */
void render_findings(struct exposition *out, struct snapshot *snapshot);

/* Version, memory, CPU and file descriptors. */
void render_process(struct exposition *out, int64_t started_wall_ms);

/* The broker need not be open for these. */
void render_readiness(struct exposition *out, const struct broker *broker);
void render_disk_traffic(struct exposition *out);

/* The use of the services' memory account. */
void render_service_memory(struct exposition *out, const struct service_memory *memory);

/* Controller, Raft, journal and disk. */
void render_node(struct exposition *out, const struct snapshot *snapshot);

/* Requests, their latency and the shards' load. Advances `load`. */
void render_load(struct exposition *out, const struct snapshot *snapshot, struct recent_load *load);

/* Throttling by client quotas. */
void render_quotas(struct exposition *out, const struct snapshot *snapshot);

/* Topics and partitions, and their totals. */
void render_topics(struct exposition *out, const struct snapshot *snapshot);

/* Data verification and repair. */
void render_corruption(struct exposition *out, const struct snapshot *snapshot);

/* The log cleaner. */
void render_cleaner(struct exposition *out, const struct snapshot *snapshot);

/* The memory that clients leave, and waits for memory. */
void render_memory(struct exposition *out, const struct snapshot *snapshot);

/* Open transactions. */
void render_transactions(struct exposition *out, const struct snapshot *snapshot);

/* Delayed delivery. */
void render_delay(struct exposition *out, const struct snapshot *snapshot);

/* The lag of consumer and share groups in time. */
void render_ages(struct exposition *out, const struct snapshot *snapshot);

/* Retention that waits for groups. */
void render_retention(struct exposition *out, const struct snapshot *snapshot);

/* The remote store, tiered topics and backups. */
void render_remote(struct exposition *out, const struct snapshot *snapshot);

/* Denials, and dropped audit lines. */
void render_authorization(struct exposition *out, const struct broker *broker,
                          const struct snapshot *snapshot);

/* Consumer groups and their lag. */
void render_consumers(struct exposition *out, const struct snapshot *snapshot);

/* Journals and data directories; a part of render_node. */
void render_storage(struct exposition *out, const struct broker *broker);

#endif
