/* Filters a rendered scrape by its labels. A new label is hidden until it is listed here. */
#include "features/http/metrics/totals.h"

#include "base/view_split.h"

static bool is_public(struct view label)
{
    static const char *const labels[] = {"check",   "current_state", "error",   "kind",     "le",
                                         "level",   "outcome",       "phase",   "quantile", "quota",
                                         "request", "resource_type", "service", "shard",    "state",
                                         "thread",  "type",          "version", "work"};
    bool is_listed = false;
    for (size_t i = 0; i < sizeof labels / sizeof *labels; i++) {
        is_listed |= view_is(label, labels[i]);
    }
    return is_listed;
}

/* No value of a public label has a comma. */
static bool has_public_labels(struct view sample)
{
    (void)view_take_field(&sample, '{');
    while (sample.length > 0) {
        struct view pair = view_take_field(&sample, ',');
        if (!is_public(view_take_field(&pair, '='))) {
            return false;
        }
    }
    return true;
}

void render_totals_only(struct exposition *out, bool is_so)
{
    metric_gauge(out, "ottla_metrics_totals_only", is_so,
                 "1 if this scrape lacks a login, and therefore all series with names.");
}

struct exposition exposition_totals(struct view text)
{
    struct exposition out = {0};
    while (text.length > 0) {
        struct view line = view_take_field(&text, '\n');
        if (view_starts_with(line, VIEW_LITERAL("#")) || has_public_labels(line)) {
            buffer_append(&out.text, line.data, line.length);
            buffer_append_text(&out.text, "\n");
        }
    }
    render_totals_only(&out, true);
    return out;
}
