/* Prometheus's text exposition format, version 0.0.4. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_EXPOSITION_H
#define OTTLA_FEATURES_HTTP_METRICS_EXPOSITION_H

#include <stdint.h>

#include "base/buffer.h"
#include "base/histogram.h"
#include "base/view.h"

#define EXPOSITION_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct exposition {
    struct buffer text;
    struct view name; /* of the current family */
};

/* Names that Kafka's exporters end in _sum or _count are untyped: Prometheus reserves these
 * suffixes for histograms and summaries. */
enum metric_type { METRIC_GAUGE, METRIC_COUNTER, METRIC_HISTOGRAM, METRIC_SUMMARY, METRIC_UNTYPED };

/* Appends name="value" to a list of labels. Each byte of invalid UTF-8, of a control character
 * other than a newline, or of U+FFFD becomes U+FFFD and two hex digits, so that the result is
 * valid UTF-8 and different values stay different. */
void metric_label(struct buffer *labels, const char *name, struct view value);

/* Starts a family; the samples that follow have its name, which must stay alive. */
void metric_family(struct exposition *out, const char *name, enum metric_type type,
                   const char *help);

/* A sample; the labels may be empty. */
void metric_sample(struct exposition *out, struct view labels, int64_t value);

/* A sample with at least one label, and the label `partition` after them. */
void metric_partition_sample(struct exposition *out, struct view labels, int32_t partition,
                             int64_t value);

/* The same in seconds, for milliseconds that are not negative. */
void metric_partition_seconds(struct exposition *out, struct view labels, int32_t partition,
                              int64_t ms);

/* A sample whose name has a suffix, which may be empty, and whose value need not be whole. */
void metric_real_sample(struct exposition *out, const char *suffix, struct view labels,
                        double value);

/* The buckets, sum and count of a histogram, in seconds. */
void metric_histogram_samples(struct exposition *out, struct view labels,
                              const struct histogram *histogram);

/* A family of one sample without labels. */
void metric_gauge(struct exposition *out, const char *name, double value, const char *help);
void metric_counter(struct exposition *out, const char *name, double value, const char *help);

#endif
