/* Prometheus's text format. Whole numbers avoid printf: a scrape has up to millions of them. */
#include "broker/http/metrics/exposition.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

enum { NUMBER_BYTES = 32 };

static void append(struct buffer *text, const char *string)
{
    buffer_append(text, string, strlen(string));
}

static void append_number(struct buffer *text, int64_t value)
{
    char digits[NUMBER_BYTES];
    size_t at = sizeof digits;
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do {
        digits[--at] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (value < 0) {
        digits[--at] = '-';
    }
    buffer_append(text, digits + at, sizeof digits - at);
}

/* Returns how many bytes it took. */
static size_t append_escaped(struct buffer *text, const uint8_t *bytes, size_t length)
{
    static const char hex[] = "0123456789ABCDEF";
    size_t taken = utf8_character_length(bytes, length);
    if (bytes[0] == '\n' || bytes[0] == '"' || bytes[0] == '\\') {
        append(text, bytes[0] == '\n' ? "\\n" : bytes[0] == '"' ? "\\\"" : "\\\\");
    } else if (taken == 0 || bytes[0] < ' ' ||
               (taken == 3 && memcmp(bytes, UTF8_REPLACEMENT, 3) == 0)) {
        append(text, UTF8_REPLACEMENT);
        buffer_append(text, (char[]){hex[bytes[0] >> 4], hex[bytes[0] & 0xf]}, 2);
        taken = 1;
    } else {
        buffer_append(text, bytes, taken);
    }
    assert(taken > 0 && taken <= length);
    return taken;
}

void metric_label(struct buffer *labels, const char *name, struct view value)
{
    if (labels->length > 0) {
        append(labels, ",");
    }
    append(labels, name);
    append(labels, "=\"");
    for (size_t at = 0; at < value.length;) {
        at += append_escaped(labels, value.data + at, value.length - at);
    }
    append(labels, "\"");
}

void metric_family(struct exposition *out, const char *name, enum metric_type type,
                   const char *help)
{
    static const char *const types[] = {"gauge", "counter", "histogram", "summary", "untyped"};
    assert(type <= METRIC_UNTYPED && strpbrk(help, "\\\n") == NULL);
    const char *parts[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", types[type], "\n"};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        append(&out->text, parts[i]);
    }
    out->name = view_text(name);
}

static void begin_sample(struct exposition *out, const char *suffix, struct view labels)
{
    assert(out->name.length > 0);
    buffer_append(&out->text, out->name.data, out->name.length);
    append(&out->text, suffix);
    if (labels.length > 0) {
        append(&out->text, "{");
        buffer_append(&out->text, labels.data, labels.length);
    }
}

void metric_sample(struct exposition *out, struct view labels, int64_t value)
{
    begin_sample(out, "", labels);
    append(&out->text, labels.length > 0 ? "} " : " ");
    append_number(&out->text, value);
    append(&out->text, "\n");
}

void metric_partition_sample(struct exposition *out, struct view labels, int32_t partition,
                             int64_t value)
{
    assert(labels.length > 0 && partition >= 0);
    begin_sample(out, "", labels);
    append(&out->text, ",partition=\"");
    append_number(&out->text, partition);
    append(&out->text, "\"} ");
    append_number(&out->text, value);
    append(&out->text, "\n");
}

void metric_real_sample(struct exposition *out, const char *suffix, struct view labels,
                        double value)
{
    char number[NUMBER_BYTES];
    snprintf(number, sizeof number, "%s %.15g\n", labels.length > 0 ? "}" : "", value);
    begin_sample(out, suffix, labels);
    append(&out->text, number);
}

void metric_histogram_samples(struct exposition *out, struct view labels,
                              const struct histogram *histogram)
{
    struct buffer all = {0};
    uint64_t count = 0;
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        char bound[sizeof "-1.23456e-308"] = "+Inf";
        if (i < HISTOGRAM_BOUNDS) {
            snprintf(bound, sizeof bound, "%g", histogram_bounds_us[i] / 1e6);
        }
        count += histogram->counts[i];
        all.length = 0;
        buffer_append(&all, labels.data, labels.length);
        metric_label(&all, "le", view_text(bound));
        metric_real_sample(out, "_bucket", buffer_view(&all), (double)count);
    }
    assert(count == histogram_count(histogram));
    buffer_free(&all);
    metric_real_sample(out, "_sum", labels, (double)histogram->sum_us / 1e6);
    metric_real_sample(out, "_count", labels, (double)count);
}

void metric_gauge(struct exposition *out, const char *name, double value, const char *help)
{
    metric_family(out, name, METRIC_GAUGE, help);
    metric_real_sample(out, "", VIEW_EMPTY, value);
}

void metric_counter(struct exposition *out, const char *name, double value, const char *help)
{
    metric_family(out, name, METRIC_COUNTER, help);
    metric_real_sample(out, "", VIEW_EMPTY, value);
}
