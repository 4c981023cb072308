/* The configuration file of Prometheus's JMX exporter: which MBeans it reads, and the rules that
 * name their attributes. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_RULES_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_RULES_H

#include "base/arena.h"
#include "features/http/metrics/exposition.h"

struct java_regex;

enum { JMX_MAX_RULES = 1000, JMX_MAX_FILTERS = 1000, JMX_MAX_LABELS = 32 };

/* Precedes each field of a rule's replacement. No attribute's text contains it. */
#define JMX_FIELD "\x01"

struct jmx_rule {
    struct java_regex *pattern;
    const char *replacement; /* the fields: name, value, and each label's name and value */
    const char *help;        /* may be null */
    double factor;
    enum metric_type type;
    bool has_name; /* otherwise the name and the labels are the default ones */
    bool is_snake_case;
};

struct jmx_filter {
    const char *object_name; /* a pattern */
    const char *attribute;   /* null: the whole MBean */
    bool excludes;
};

struct jmx_rules {
    struct arena arena;
    struct jmx_rule items[JMX_MAX_RULES];
    int count;
    struct jmx_filter filters[JMX_MAX_FILTERS];
    int filter_count;
    bool lowers_names;
    bool lowers_labels;
    bool needs_login; /* these two are from httpServer */
    bool needs_tls;
    bool is_release_1; /* set by the caller; it renames counters and keeps equal series apart */
};

/* Parses the YAML text; an empty one gives the exporter's defaults. It logs the rules that it skips
 * and the keys that have no effect, with the path. Null after it has logged an invalid file. */
struct jmx_rules *jmx_rules_parse(const char *path, struct view text);

/* Null is allowed. */
void jmx_rules_free(struct jmx_rules *rules);

/* Whether the filters let the attribute of "domain:key=value,..." pass; for null, the MBean. */
bool jmx_rules_include(const struct jmx_rules *rules, const char *object_name,
                       const char *attribute);

#endif
