/* Metrics of requests and of the shards' CPU time. An API appears after its first request. */
#include "features/http/metrics/render.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/net/clients/error_counts.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

enum { LABELS_BYTES = 128, WINDOW_S = 60 };

struct labels {
    char text[LABELS_BYTES];
};

/* request="NAME", and a second label unless its name is null. */
static struct labels labels_of(const char *request, const char *name, const char *value)
{
    struct labels labels;
    if (name == NULL) {
        snprintf(labels.text, sizeof labels.text, "request=\"%s\"", request);
    } else {
        snprintf(labels.text, sizeof labels.text, "request=\"%s\",%s=\"%s\"", request, name, value);
    }
    return labels;
}

/* The API's name if it had requests; else null. */
static const char *used_api(const struct load_sample *now, int key)
{
    const struct api *api = api_find((int16_t)key);
    return api != NULL && histogram_count(&now->requests[key]) > 0 ? api->name : NULL;
}

static void render_sum_and_count(struct exposition *out, const char *request,
                                 const struct histogram *histogram, double unit_us)
{
    struct labels labels = labels_of(request, NULL, NULL);
    metric_real_sample(out, "_sum", view_text(labels.text), (double)histogram->sum_us / unit_us);
    metric_real_sample(out, "_count", view_text(labels.text), (double)histogram_count(histogram));
}

static void render_summary(struct exposition *out, const char *request,
                           const struct histogram *histogram, const struct histogram *before)
{
    static const char *const quantiles[] = {"0.50", "0.75", "0.95", "0.98", "0.99", "0.999"};
    for (size_t i = 0; i < sizeof quantiles / sizeof quantiles[0]; i++) {
        struct labels labels = labels_of(request, "quantile", quantiles[i]);
        double us = histogram_quantile_us(histogram, before, strtod(quantiles[i], NULL));
        metric_real_sample(out, "", view_text(labels.text), (double)(int64_t)us / 1000);
    }
    render_sum_and_count(out, request, histogram, 1e3);
}

static void render_requests(struct exposition *out, const struct load_sample *now,
                            const struct load_sample *before)
{
    metric_family(out, "kafka_network_requestmetrics_requests_total", METRIC_COUNTER,
                  "Completed requests.");
    for (int key = 0; key < COUNTED_API_KEYS; key++) {
        if (used_api(now, key) != NULL) {
            struct labels labels = labels_of(used_api(now, key), NULL, NULL);
            metric_sample(out, view_text(labels.text),
                          (int64_t)histogram_count(&now->requests[key]));
        }
    }
    metric_family(out, "ottla_request_duration_seconds", METRIC_HISTOGRAM,
                  "The time from the end of a request to its response.");
    for (int key = 0; key < COUNTED_API_KEYS; key++) {
        if (used_api(now, key) != NULL) {
            struct labels labels = labels_of(used_api(now, key), NULL, NULL);
            metric_histogram_samples(out, view_text(labels.text), &now->requests[key]);
        }
    }
    metric_family(out, "kafka_network_requestmetrics_totaltimems", METRIC_SUMMARY,
                  "Request latency in milliseconds; the quantiles are recent estimates.");
    for (int key = 0; key < COUNTED_API_KEYS; key++) {
        if (used_api(now, key) != NULL) {
            render_summary(out, used_api(now, key), &now->requests[key], &before->requests[key]);
        }
    }
    if (used_api(now, API_FETCH) != NULL) { /* followers do not fetch, so it is the same */
        render_summary(out, "FetchConsumer", &now->requests[API_FETCH],
                       &before->requests[API_FETCH]);
    }
}

static void render_phases(struct exposition *out, const struct snapshot *snapshot,
                          const struct load_sample *now)
{
    static const char *const names[TIME_PHASES] = {"queue", "handling", "sync", "replication",
                                                   "throttle"};
    metric_family(out, "ottla_request_phase_seconds_total", METRIC_COUNTER,
                  "The time that requests have spent in each phase.");
    for (int key = 0; key < COUNTED_API_KEYS; key++) {
        for (int phase = 0; phase < TIME_PHASES && used_api(now, key) != NULL; phase++) {
            uint64_t sum_us = 0;
            for (int i = 0; i < snapshot->shard_count; i++) {
                sum_us += snapshot->shards[i].counters.phase_us[key][phase];
            }
            if (sum_us > 0 || key == API_PRODUCE) {
                struct labels labels = labels_of(used_api(now, key), "phase", names[phase]);
                metric_real_sample(out, "", view_text(labels.text), (double)sum_us / 1e6);
            }
        }
    }
}

static void render_errors(struct exposition *out, const struct snapshot *snapshot)
{
    struct buffer merged = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        error_counts_merge(&merged, snapshot->shards[i].error_counts);
    }
    metric_family(out, "kafka_network_requestmetrics_errors_total", METRIC_COUNTER,
                  "Error codes in responses, other than NONE.");
    const struct error_count *all = (const void *)merged.data;
    for (size_t i = 0; i < merged.length / sizeof *all; i++) {
        struct labels labels =
            labels_of(api_find(all[i].api_key)->name, "error", kafka_error_name(all[i].code));
        metric_sample(out, view_text(labels.text), (int64_t)all[i].count);
    }
    buffer_free(&merged);
}

static void render_cpu(struct exposition *out, const struct snapshot *snapshot,
                       const struct load_sample *now, const struct load_sample *before)
{
    metric_family(out, "ottla_shard_cpu_seconds_total", METRIC_COUNTER,
                  "CPU time of a shard's event loop.");
    for (int i = 0; i < snapshot->shard_count; i++) {
        struct labels labels;
        snprintf(labels.text, sizeof labels.text, "shard=\"%d\"", i);
        metric_real_sample(out, "", view_text(labels.text),
                           (double)snapshot->shards[i].cpu_ns / 1e9);
    }
    assert(now->at_ns >= before->at_ns && snapshot->shard_count > 0);
    assert(now->cpu_ns >= before->cpu_ns);
    double available_ns = (double)(now->at_ns - before->at_ns + 1) * snapshot->shard_count;
    double busy = (double)(now->cpu_ns - before->cpu_ns) / available_ns;
    const char *help = "The recent share of time that the shards were off the CPU, from 0 to 1.";
    metric_gauge(out, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
                 busy < 1 ? 1 - busy : 0, help);
    metric_gauge(out, "kafka_network_socketserver_networkprocessoravgidle_percent",
                 busy < 1 ? 1 - busy : 0, help);
}

static void render_handoffs(struct exposition *out, const struct snapshot *snapshot)
{
    uint64_t messages = 0;
    uint64_t batches = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        messages += snapshot->shards[i].counters.messages;
        batches += snapshot->shards[i].message_batches;
    }
    metric_counter(out, "ottla_shard_messages_total", (double)messages,
                   "Messages that the shards got from other threads.");
    metric_counter(out, "ottla_shard_message_batches_total", (double)batches,
                   "The batches in which those messages came.");
    metric_counter(out, "ottla_memory_allocations_total", (double)memory_allocations(),
                   "Allocations that no freed memory was kept for.");
}

void render_load(struct exposition *out, const struct snapshot *snapshot, struct recent_load *load)
{
    struct load_sample *now = memory_new_zero(1, sizeof *now);
    uint64_t extension_requests = 0;
    now->at_ns = clock_monotonic_ns();
    for (int i = 0; i < snapshot->shard_count; i++) {
        now->cpu_ns += snapshot->shards[i].cpu_ns;
        extension_requests += snapshot->shards[i].counters.extension_requests;
        for (int key = 0; key < COUNTED_API_KEYS; key++) {
            histogram_merge(&now->requests[key], &snapshot->shards[i].counters.requests[key]);
        }
    }
    if (now->at_ns - load->newer.at_ns >= WINDOW_S * UINT64_C(1000000000)) {
        load->older = load->newer;
        load->newer = *now;
    }
    render_requests(out, now, &load->older);
    metric_counter(out, "ottla_request_extensions_total", (double)extension_requests,
                   "Completed requests of clients to the APIs that only Ottla has.");
    render_phases(out, snapshot, now);
    render_errors(out, snapshot);
    render_cpu(out, snapshot, now, &load->older);
    render_handoffs(out, snapshot);
    free(now);
}
