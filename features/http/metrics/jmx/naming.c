/* One replacement expands all fields of a rule, so each rule costs one match. */
#include "features/http/metrics/jmx/naming.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "security/java/regex.h"

struct label {
    char *name; /* owned */
    const char *value;
};

struct labels {
    struct label items[JMX_MAX_LABELS];
    size_t count;
};

static char *terminate(struct buffer *text)
{
    buffer_append(text, "", 1);
    text->length--;
    return (char *)text->data;
}

static void append_attribute(struct buffer *out, const char *name, bool is_snake_case)
{
    for (const char *at = name; *at != 0; at++) {
        bool starts_word =
            at > name && isupper((uint8_t)*at) && !isupper((uint8_t)at[-1]) && at[-1] != '_';
        buffer_append_text(out, is_snake_case && starts_word ? "_" : "");
        *buffer_extend(out, 1) = (uint8_t)(is_snake_case ? tolower((uint8_t)*at) : *at);
    }
}

void jmx_append_path(struct buffer *out, const char *object_name, const char *name,
                     bool is_snake_case)
{
    for (const char *at = object_name; *at != 0; at++) {
        buffer_append_text(out, *at == ':' ? "<" : *at == ',' ? ", " : (const char[]){*at, 0});
    }
    buffer_append_text(out, "><>");
    append_attribute(out, name, is_snake_case);
}

/* Each run of other characters than letters and digits becomes one underscore. */
static struct buffer safe_name(const char *text, bool lowers, bool keeps_colons)
{
    struct buffer out = {0};
    buffer_append_text(&out, isdigit((uint8_t)*text) ? "_" : "");
    for (const uint8_t *at = (const uint8_t *)text; *at != 0; at++) {
        if (isalnum(*at) || (*at == ':' && keeps_colons)) {
            *buffer_extend(&out, 1) = (uint8_t)(lowers ? tolower(*at) : *at);
        } else if (out.length == 0 || out.data[out.length - 1] != '_') {
            buffer_append_text(&out, "_");
        }
    }
    terminate(&out);
    return out;
}

static bool drop_reserved_suffix(struct buffer *name)
{
    static const char *const suffixes[] = {"_total", "_created", "_bucket", "_info"};
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        size_t length = strlen(suffixes[i]);
        if (name->length > length &&
            memcmp(name->data + name->length - length, suffixes[i], length) == 0) {
            name->length -= length;
            return true;
        }
    }
    return false;
}

static int order_labels(const void *a, const void *b)
{
    return strcmp(((const struct label *)a)->name, ((const struct label *)b)->name);
}

/* `pairs` has names and values in turn, and may be null. */
static void append_labels(struct buffer *out, const struct jmx_rules *rules, char *pairs,
                          const char *separators)
{
    struct labels labels = {0};
    struct buffer text = {0};
    while (pairs != NULL && labels.count < JMX_MAX_LABELS) {
        const char *name = strsep(&pairs, separators);
        const char *value = strsep(&pairs, separators);
        if (*name != 0 && value != NULL && *value != 0) {
            labels.items[labels.count++] =
                (struct label){(char *)safe_name(name, rules->lowers_labels, false).data, value};
        }
    }
    qsort(labels.items, labels.count, sizeof *labels.items, order_labels);
    for (size_t i = 0; i < labels.count; i++) {
        if (i + 1 == labels.count || order_labels(&labels.items[i], &labels.items[i + 1]) != 0) {
            metric_label(&text, labels.items[i].name, view_text(labels.items[i].value));
        }
        free(labels.items[i].name);
    }
    buffer_append_text(out, terminate(&text));
    buffer_free(&text);
}

static char *series_text(const struct jmx_rules *rules, const struct jmx_rule *rule,
                         const char *name, char *pairs)
{
    struct buffer out = safe_name(name, rules->lowers_names, true);
    while (rules->is_release_1 && drop_reserved_suffix(&out)) {
    }
    buffer_append_text(&out, rules->is_release_1 && rule->type == METRIC_COUNTER ? "_total " : " ");
    append_labels(&out, rules, pairs, rule->has_name ? JMX_FIELD : ",=");
    char *text = memory_copy_text(terminate(&out));
    buffer_free(&out);
    return text;
}

/* The domain, the first key's value and the attribute make the name; the other keys are labels. */
static char *default_text(const struct jmx_rules *rules, const struct jmx_rule *rule,
                          struct jmx_attribute attribute)
{
    char *copy = memory_copy_text(attribute.object_name);
    char *rest = strchr(copy, '=');
    struct buffer name = {0};
    assert(rest != NULL);
    buffer_append(&name, copy, strcspn(copy, ":"));
    buffer_append_text(&name, strsep(&rest, ",")); /* the '=' becomes an underscore */
    buffer_append_text(&name, "_");
    append_attribute(&name, attribute.name, rule->is_snake_case);
    char *text = series_text(rules, rule, terminate(&name), rest);
    buffer_free(&name);
    free(copy);
    return text;
}

/* On a match, `fields` has the expanded replacement. */
static enum java_match expand(const struct jmx_rule *rule, struct jmx_attribute attribute,
                              struct buffer *fields)
{
    struct buffer input = {0};
    jmx_append_path(&input, attribute.object_name, attribute.name, rule->is_snake_case);
    buffer_append_text(&input, ": ");
    buffer_append_text(&input, attribute.value);
    for (size_t i = 0; i < input.length; i++) {
        input.data[i] = input.data[i] >= ' ' ? input.data[i] : '?';
    }
    fields->length = 0;
    bool is_done =
        java_regex_replace(rule->pattern, buffer_view(&input), rule->replacement, false, fields);
    buffer_free(&input);
    return !is_done                             ? JAVA_MATCH_FAILED
           : *terminate(fields) == JMX_FIELD[0] ? JAVA_MATCH
                                                : JAVA_NO_MATCH;
}

static void apply(const struct jmx_rules *rules, struct jmx_attribute attribute, char *fields,
                  struct jmx_series *series)
{
    const struct jmx_rule *rule = series->rule;
    const struct jmx_attribute changed = {attribute.object_name, attribute.name, "987654321"};
    struct buffer other = {0};
    series->is_stable =
        expand(rule, changed, &other) == JAVA_MATCH && view_is(buffer_view(&other), fields);
    buffer_free(&other);
    fields++;
    const char *name = strsep(&fields, JMX_FIELD);
    const char *value = strsep(&fields, JMX_FIELD);
    char *end;
    assert(value != NULL);
    series->has_value = *value != 0;
    series->value = strtod(value, &end);
    if (*end == 0 && (*name != 0 || !rule->has_name)) {
        series->text = rule->has_name ? series_text(rules, rule, name, fields)
                                      : default_text(rules, rule, attribute);
    }
}

struct jmx_series jmx_name(const struct jmx_rules *rules, struct jmx_attribute attribute)
{
    struct jmx_series series = {.is_stable = true};
    struct buffer fields = {0};
    enum java_match match = JAVA_NO_MATCH;
    int count = jmx_rules_include(rules, attribute.object_name, attribute.name) ? rules->count : 0;
    for (int i = 0; match == JAVA_NO_MATCH && i < count; i++) {
        series.rule = &rules->items[i];
        match = expand(series.rule, attribute, &fields);
    }
    series.has_failed = match == JAVA_MATCH_FAILED;
    if (match == JAVA_MATCH) {
        apply(rules, attribute, (char *)fields.data, &series);
    }
    buffer_free(&fields);
    return series;
}
