/* Confluent counts the records that it has replayed; here those counts are the stored versions. */
#include "features/http/metrics/registry_metrics.h"

#define DOMAIN "kafka.schema.registry:type="

static const struct {
    const char *label;
    const char *created;
    const char *deleted;
} types[FIGURES_SCHEMA_TYPES] = {
    {"type=\"AVRO\"", "avro-schemas-created", "avro-schemas-deleted"},
    {"type=\"JSON\"", "json-schemas-created", "json-schemas-deleted"},
    {"type=\"PROTOBUF\"", "protobuf-schemas-created", "protobuf-schemas-deleted"},
};

void render_registry(struct exposition *out, const struct registry_figures *figures)
{
    metric_family(out, "ottla_registry_request_duration_seconds", METRIC_HISTOGRAM,
                  "The time from the end of a Schema Registry request to its response.");
    metric_histogram_samples(out, VIEW_EMPTY, &figures->durations);
    metric_counter(out, "ottla_registry_failed_requests_total", (double)figures->failures,
                   "Of these requests, those with an error.");
    if (!figures->has_catalog) {
        return;
    }
    metric_gauge(out, "ottla_registry_subjects", (double)figures->subjects,
                 "Subjects with a live version, as of the last request.");
    metric_family(out, "ottla_registry_versions", METRIC_GAUGE,
                  "Live versions, as of the last request.");
    for (int i = 0; i < FIGURES_SCHEMA_TYPES; i++) {
        metric_sample(out, view_text(types[i].label),
                      (int64_t)(figures->versions[i] - figures->deleted_versions[i]));
    }
}

static void report_count(struct jmx_exporter *exporter, const char *name, uint64_t count)
{
    jmx_bean(exporter, DOMAIN "%s", name);
    jmx_number(exporter, name, (double)count);
}

void jmx_report_registry(struct jmx_exporter *exporter, const struct registry_figures *figures)
{
    uint64_t requests = histogram_count(&figures->durations);
    uint64_t registered = 0;
    uint64_t deleted = 0;
    report_count(exporter, "api-success-count", requests - figures->failures);
    report_count(exporter, "api-failure-count", figures->failures);
    jmx_bean(exporter, DOMAIN "jersey-metrics");
    jmx_rate(exporter, "request-rate", (double)requests);
    jmx_rate(exporter, "request-error-rate", (double)figures->failures);
    jmx_quantile(exporter, "request-latency-95", &figures->durations, 0.95);
    jmx_quantile(exporter, "request-latency-99", &figures->durations, 0.99);
    if (!figures->has_catalog) {
        return;
    }
    for (int i = 0; i < FIGURES_SCHEMA_TYPES; i++) {
        report_count(exporter, types[i].created, figures->versions[i]);
        report_count(exporter, types[i].deleted, figures->deleted_versions[i]);
        registered += figures->versions[i];
        deleted += figures->deleted_versions[i];
    }
    report_count(exporter, "registered-count", registered);
    report_count(exporter, "deleted-count", deleted);
}
