/* Prometheus's text format. Whole numbers avoid printf: a scrape has up to millions of them. */
#include "features/http/metrics/exposition.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

enum { NUMBER_BYTES = 32 };

/* These two write backwards from `end`, and return the start. */
static char *prepend(char *end, struct view text)
{
    return memcpy(end - text.length, text.data, text.length);
}

static char *prepend_number(char *end, int64_t value)
{
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do {
        *--end = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (value < 0) {
        *--end = '-';
    }
    return end;
}

static void append_number(struct buffer *text, int64_t value)
{
    char digits[NUMBER_BYTES];
    const char *start = prepend_number(digits + sizeof digits, value);
    buffer_append(text, start, (size_t)(digits + sizeof digits - start));
}

/* Returns how many bytes it took. */
static size_t append_escaped(struct buffer *text, const uint8_t *bytes, size_t length)
{
    static const char hex[] = "0123456789ABCDEF";
    size_t taken = utf8_character_length(bytes, length);
    if (bytes[0] == '\n' || bytes[0] == '"' || bytes[0] == '\\') {
        buffer_append_text(text, bytes[0] == '\n' ? "\\n" : bytes[0] == '"' ? "\\\"" : "\\\\");
    } else if (taken == 0 || bytes[0] < ' ' ||
               (taken == 3 && memcmp(bytes, UTF8_REPLACEMENT, 3) == 0)) {
        buffer_append_text(text, UTF8_REPLACEMENT);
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
        buffer_append_text(labels, ",");
    }
    buffer_append_text(labels, name);
    buffer_append_text(labels, "=\"");
    for (size_t at = 0; at < value.length;) {
        at += append_escaped(labels, value.data + at, value.length - at);
    }
    buffer_append_text(labels, "\"");
}

void metric_family(struct exposition *out, const char *name, enum metric_type type,
                   const char *help)
{
    static const char *const types[] = {"gauge", "counter", "histogram", "summary", "untyped"};
    assert(type <= METRIC_UNTYPED && strpbrk(help, "\\\n") == NULL);
    const char *parts[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", types[type], "\n"};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        buffer_append_text(&out->text, parts[i]);
    }
    out->name = view_text(name);
}

static void begin_sample(struct exposition *out, const char *suffix, struct view labels)
{
    assert(out->name.length > 0);
    buffer_append(&out->text, out->name.data, out->name.length);
    buffer_append_text(&out->text, suffix);
    if (labels.length > 0) {
        buffer_append_text(&out->text, "{");
        buffer_append(&out->text, labels.data, labels.length);
    }
}

void metric_sample(struct exposition *out, struct view labels, int64_t value)
{
    begin_sample(out, "", labels);
    buffer_append_text(&out->text, labels.length > 0 ? "} " : " ");
    append_number(&out->text, value);
    buffer_append_text(&out->text, "\n");
}

void metric_partition_sample(struct exposition *out, struct view labels, int32_t partition,
                             int64_t value)
{
    assert(out->name.length > 0 && labels.length > 0 && partition >= 0);
    char tail[2 * NUMBER_BYTES];
    char *start = prepend_number(prepend(tail + sizeof tail, VIEW_LITERAL("\n")), value);
    start = prepend_number(prepend(start, VIEW_LITERAL("\"} ")), partition);
    start = prepend(start, VIEW_LITERAL(",partition=\""));
    size_t tail_length = (size_t)(tail + sizeof tail - start);
    uint8_t *at = buffer_extend(&out->text, out->name.length + 1 + labels.length + tail_length);
    at = mempcpy(at, out->name.data, out->name.length);
    *at++ = '{';
    memcpy(mempcpy(at, labels.data, labels.length), start, tail_length);
}

void metric_partition_seconds(struct exposition *out, struct view labels, int32_t partition,
                              int64_t ms)
{
    assert(ms >= 0);
    metric_partition_sample(out, labels, partition, ms / 1000);
    if (ms % 1000 != 0) {
        const char fraction[] = {'.', (char)('0' + ms / 100 % 10), (char)('0' + ms / 10 % 10),
                                 (char)('0' + ms % 10), '\n'};
        out->text.length--; /* the line feed */
        buffer_append(&out->text, fraction, sizeof fraction);
    }
}

void metric_real_sample(struct exposition *out, const char *suffix, struct view labels,
                        double value)
{
    char number[NUMBER_BYTES];
    snprintf(number, sizeof number, "%s %.15g\n", labels.length > 0 ? "}" : "", value);
    begin_sample(out, suffix, labels);
    buffer_append_text(&out->text, number);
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
