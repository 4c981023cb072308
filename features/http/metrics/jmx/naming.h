/* Gives one attribute of an MBean its Prometheus name and labels, by the exporter's rules. Pure. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_NAMING_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_NAMING_H

#include "features/http/metrics/jmx/rules.h"

struct jmx_attribute {
    const char *object_name; /* "domain:key=value,...", with no further ':', '=' or ',' */
    const char *name;
    const char *value;
};

struct jmx_series {
    char *text; /* the name, a space and the labels; owned. Null: it is not exported */
    const struct jmx_rule *rule;
    double value; /* if the rule sets one */
    bool has_value;
    bool is_stable;  /* the rule gives the same for another value of the attribute */
    bool has_failed; /* a pattern has reached a limit */
};

/* Applies the filters, and the first rule that matches. */
struct jmx_series jmx_name(const struct jmx_rules *rules, struct jmx_attribute attribute);

/* Appends "domain<key=value, ...><>name", which the patterns see before ": value". */
void jmx_append_path(struct buffer *out, const char *object_name, const char *name,
                     bool is_snake_case);

#endif
