/* One scrape in the JMX exporter's form: the caller reports MBeans with Kafka's names, and the
 * rules make series of them. It belongs to one thread. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_EXPORTER_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_EXPORTER_H

#include "features/http/metrics/jmx/rules.h"

struct jmx_exporter;

/* Beyond these, attributes are left out and jmx_scrape_error is 1. Later scrapes name the rest. */
enum { JMX_MAX_TOPIC_BEANS = 100000, JMX_MAX_NAMING_MS = 500 };

/* Takes over the rules. */
struct jmx_exporter *jmx_exporter_new(struct jmx_rules *rules);

/* Null is allowed. */
void jmx_exporter_free(struct jmx_exporter *exporter);

/* Starts a scrape. */
void jmx_begin(struct jmx_exporter *exporter);

/* The seconds from jmx_exporter_new to this scrape. */
double jmx_age_s(const struct jmx_exporter *exporter);

/* Selects the MBean "domain:key=value,..." for the attributes that follow. */
void jmx_bean(struct jmx_exporter *exporter, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Each reports an attribute, whose name must be static. A second report in a scrape is dropped. */
void jmx_number(struct jmx_exporter *exporter, const char *name, double value);
void jmx_text(struct jmx_exporter *exporter, const char *name, const char *value);

/* Reports how fast a counter has grown in about the last minute, for each second. */
void jmx_rate(struct jmx_exporter *exporter, const char *name, double count);

/* Reports one counter's share in the growth of another, since the previous scrape. */
void jmx_ratio(struct jmx_exporter *exporter, const char *name, double part, double whole);

/* The attributes of a Yammer meter: Count, and its rates for each `unit_s` seconds. */
void jmx_meter(struct jmx_exporter *exporter, double count, double unit_s);

/* Those of a Yammer histogram, in milliseconds: Count, Mean, and the recent percentiles. */
void jmx_histogram(struct jmx_exporter *exporter, const struct histogram *histogram);

/* One such percentile. An MBean has only one histogram. */
void jmx_quantile(struct jmx_exporter *exporter, const char *name,
                  const struct histogram *histogram, double quantile);

/* Appends the series, without the families that `out` has already. */
void jmx_end(struct jmx_exporter *exporter, struct exposition *out);

#endif
