/* The Schema Registry's metrics, under Ottla's names and as Confluent's MBeans. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_REGISTRY_METRICS_H
#define OTTLA_FEATURES_HTTP_METRICS_REGISTRY_METRICS_H

#include "features/http/api/call.h"
#include "features/http/metrics/jmx/exporter.h"

/* The counts of schemas appear once the registry has read its topic. */
void render_registry(struct exposition *out, const struct registry_figures *figures);
void jmx_report_registry(struct jmx_exporter *exporter, const struct registry_figures *figures);

#endif
