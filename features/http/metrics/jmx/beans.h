/* Kafka's MBeans, as far as Ottla has a true value for them. docs/reference/monitoring.md lists
 * them. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_BEANS_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_BEANS_H

#include "features/http/metrics/jmx/exporter.h"

struct broker;
struct snapshot;

/* Those that have a twin in the text of /metrics. */
void jmx_report_twins(struct jmx_exporter *exporter, struct view metrics);

/* The process, and the machine. */
void jmx_report_system(struct jmx_exporter *exporter, int64_t started_wall_ms);

/* The node's state. The broker need not be open. */
void jmx_report_state(struct jmx_exporter *exporter, const struct broker *broker,
                      int64_t started_wall_ms);

/* These need a snapshot with details: requests and connections; the totals of traffic, and
 * groups. */
void jmx_report_network(struct jmx_exporter *exporter, const struct snapshot *snapshot);
void jmx_report_server(struct jmx_exporter *exporter, const struct snapshot *snapshot);

/* The values of topics and partitions that have no twin. */
void jmx_report_topics(struct jmx_exporter *exporter, const struct snapshot *snapshot);

#endif
