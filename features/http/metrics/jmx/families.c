/* A space sorts before every character of a name, so sorted series are grouped by family. */
#include "features/http/metrics/jmx/families.h"

#include <stdlib.h>
#include <string.h>

#include "features/http/metrics/jmx/naming.h"

#define TYPE_LINE "\n# TYPE "

static int order_samples(const void *a, const void *b)
{
    const struct jmx_sample *first = a;
    const struct jmx_sample *second = b;
    int order = strcmp(first->series, second->series);
    return order != 0 ? order : (first->order > second->order) - (first->order < second->order);
}

/* The names that the text uses, each between spaces. */
static struct buffer names_in(struct view text)
{
    static const char *const suffixes[] = {" ", "_count ", "_sum ", "_bucket "};
    const uint8_t *end = text.data + text.length;
    struct buffer names = {0};
    buffer_append(&names, " ", 1);
    for (const uint8_t *at = text.data;
         (at = memmem(at, (size_t)(end - at), TYPE_LINE, strlen(TYPE_LINE))) != NULL;) {
        at += strlen(TYPE_LINE);
        const uint8_t *space = memchr(at, ' ', (size_t)(end - at));
        bool has_parts = space[1] == 's' || space[1] == 'h'; /* summary or histogram */
        for (size_t i = 0; i < (has_parts ? sizeof suffixes / sizeof *suffixes : 1); i++) {
            buffer_append(&names, at, (size_t)(space - at));
            buffer_append(&names, suffixes[i], strlen(suffixes[i]));
        }
    }
    buffer_append(&names, "", 1);
    return names;
}

static bool has_name(const struct buffer *names, const char *name)
{
    for (const char *at = (const char *)names->data; (at = strstr(at, name)) != NULL; at++) {
        if (at[-1] == ' ' && at[strlen(name)] == ' ') {
            return true;
        }
    }
    return false;
}

static void write_with_origin(struct exposition *out, const char *labels,
                              const struct jmx_sample *sample)
{
    struct buffer all = {0};
    struct buffer path = {0};
    buffer_append(&all, labels, strlen(labels));
    jmx_append_path(&path, sample->object_name, sample->attribute, sample->rule->is_snake_case);
    metric_label(&all, "_objectname", buffer_view(&path));
    metric_real_sample(out, "", buffer_view(&all), sample->value);
    buffer_free(&path);
    buffer_free(&all);
}

static void write_family(struct exposition *out, const char *name, const struct jmx_sample *samples,
                         size_t count, bool labels_equal_series)
{
    const struct jmx_rule *rule = samples->rule;
    enum metric_type type = rule->type;
    bool has_equal = false;
    for (size_t i = 1; i < count; i++) {
        has_equal |= strcmp(samples[i - 1].series, samples[i].series) == 0;
        type = samples[i].rule->type == type ? type : METRIC_UNTYPED;
    }
    metric_family(out, name, type, rule->help != NULL ? rule->help : "An attribute of an MBean.");
    for (size_t i = 0; i < count; i++) {
        const char *labels = samples[i].series + strlen(name) + 1;
        if (has_equal && labels_equal_series) {
            write_with_origin(out, labels, &samples[i]);
        } else if (i == 0 || strcmp(samples[i - 1].series, samples[i].series) != 0) {
            metric_real_sample(out, "", view_text(labels), samples[i].value);
        }
    }
    out->name = VIEW_NULL;
}

void jmx_write_families(struct exposition *out, struct jmx_sample *samples, size_t count,
                        bool labels_equal_series)
{
    if (count == 0) {
        return;
    }
    struct buffer taken = names_in(buffer_view(&out->text));
    qsort(samples, count, sizeof *samples, order_samples);
    for (size_t first = 0, end = 0; first < count; first = end) {
        const char *series = samples[first].series;
        size_t length = strcspn(series, " ");
        char *name = view_copy_text((struct view){(const uint8_t *)series, length});
        while (end < count && strncmp(samples[end].series, series, length + 1) == 0) {
            end++;
        }
        if (!has_name(&taken, name)) {
            write_family(out, name, samples + first, end - first, labels_equal_series);
        }
        free(name);
    }
    buffer_free(&taken);
}
