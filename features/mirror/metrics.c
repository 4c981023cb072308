/* Metrics of mirrors. Lag and bytes are those of the partitions that this broker leads. */
#include "features/mirror/metrics.h"

#include <assert.h>

#include "features/http/metrics/render.h"
#include "features/mirror/mirrors.h"

struct scope {
    struct exposition *out;
    const struct mirror_image *image;
    const struct mirror_record *mirror;
    struct mirror_sample sample;
    struct buffer labels;
};

static void render_state(struct scope *scope)
{
    metric_label(&scope->labels, "state", view_text(mirror_state_name(scope->mirror->state)));
    metric_sample(scope->out, buffer_view(&scope->labels), 1);
}

static void render_lag(struct scope *scope)
{
    const struct mirror_report *report = scope->sample.reports[MIRROR_COPIER];
    size_t shared_bytes = scope->labels.length;
    int64_t lag = -1;
    for (int32_t i = 0; i < report->progress_count; i++) {
        const struct describe_mirrors_response_progress *at = &report->progress[i];
        assert(at->end_offset >= 0);
        if (at->source_end_offset >= at->end_offset &&
            __builtin_add_overflow(lag < 0 ? 0 : lag, at->source_end_offset - at->end_offset,
                                   &lag)) {
            lag = INT64_MAX;
        }
        if (lag >= 0 && (i + 1 == report->progress_count || !view_equal(at->topic, at[1].topic))) {
            scope->labels.length = shared_bytes;
            metric_label(&scope->labels, "topic", at->topic);
            metric_sample(scope->out, buffer_view(&scope->labels), lag);
            lag = -1;
        }
    }
}

static void render_bytes(struct scope *scope)
{
    metric_sample(scope->out, buffer_view(&scope->labels), (int64_t)scope->sample.copied_bytes);
}

static void render_problems(struct scope *scope)
{
    int64_t count = 0;
    for (int role = 0; role < MIRROR_ROLES; role++) {
        count += scope->sample.reports[role]->problems_count;
    }
    metric_sample(scope->out, buffer_view(&scope->labels), count);
}

static void render_stopped(struct scope *scope)
{
    int64_t count = 0;
    for (size_t i = 0; i < record_table_count(scope->image->topics); i++) {
        const struct mirror_topic_record *topic = record_table_at(scope->image->topics, i);
        count += topic->stop_reason.data != NULL && view_equal(topic->mirror, scope->mirror->name);
    }
    metric_sample(scope->out, buffer_view(&scope->labels), count);
}

static void render_missed(struct scope *scope)
{
    int64_t count = 0;
    for (size_t i = 0; i < record_table_count(scope->image->topics); i++) {
        const struct mirror_topic_record *topic = record_table_at(scope->image->topics, i);
        for (int32_t k = 0; k < topic->gaps_count && view_equal(topic->mirror, scope->mirror->name);
             k++) {
            if (__builtin_add_overflow(count, topic->gaps[k].missed, &count)) {
                count = INT64_MAX;
            }
        }
    }
    metric_sample(scope->out, buffer_view(&scope->labels), count);
}

static const struct {
    const char *name;
    enum metric_type type;
    void (*render)(struct scope *scope);
    const char *help;
} families[] = {
    {"ottla_mirror_state", METRIC_GAUGE, render_state, "1 for the current state of each mirror."},
    {"ottla_mirror_lag_offsets", METRIC_GAUGE, render_lag,
     "Offsets of the source that are not copied yet, in the partitions led here."},
    {"ottla_mirror_copied_bytes_total", METRIC_COUNTER, render_bytes,
     "Bytes of batches that this broker has copied."},
    {"ottla_mirror_problems", METRIC_GAUGE, render_problems,
     "Problems that this broker reports in the mirror's status."},
    {"ottla_mirror_stopped_topics", METRIC_GAUGE, render_stopped,
     "Topics that the mirror has stopped copying."},
    {"ottla_mirror_missed_offsets", METRIC_GAUGE, render_missed,
     "Offsets that the source deleted before they were copied, until that loss is accepted."},
};

void render_mirrors(struct exposition *out, const struct snapshot *snapshot)
{
    assert(snapshot->cluster != NULL);
    struct mirrors *mirrors = snapshot->broker->mirrors;
    struct scope scope = {out, &snapshot->cluster->mirrors};
    mirrors_lock(mirrors);
    for (size_t f = 0; f < sizeof families / sizeof *families; f++) {
        metric_family(out, families[f].name, families[f].type, families[f].help);
        for (size_t i = 0; i < record_table_count(scope.image->mirrors); i++) {
            scope.mirror = record_table_at(scope.image->mirrors, i);
            scope.sample = mirrors_sample(mirrors, scope.mirror);
            scope.labels.length = 0;
            metric_label(&scope.labels, "mirror", scope.mirror->name);
            families[f].render(&scope);
        }
    }
    mirrors_unlock(mirrors);
    buffer_free(&scope.labels);
}
