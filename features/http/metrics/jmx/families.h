/* Writes the samples of a JMX exporter's scrape as valid Prometheus text, whatever names the rules
 * gave them. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_FAMILIES_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_FAMILIES_H

#include "features/http/metrics/jmx/rules.h"

struct jmx_sample {
    const char *series; /* the name, a space and the labels */
    const struct jmx_rule *rule;
    const char *object_name;
    const char *attribute;
    double value;
    size_t order;
};

/* Sorts the samples, and leaves out the families that `out` has. Of equal series only the first is
 * written, unless `labels_equal_series`: their family then gets the label _objectname. */
void jmx_write_families(struct exposition *out, struct jmx_sample *samples, size_t count,
                        bool labels_equal_series);

#endif
