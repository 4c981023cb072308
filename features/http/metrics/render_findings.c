/* Metrics of the node's findings, its certificates and its busiest applications. */
#include <stdlib.h>

#include "broker/diagnostics/diagnostics.h"
#include "features/http/metrics/render.h"
#include "broker/net/clients/rates.h"
#include "broker/security/node_security.h"
#include "io/problems.h"

enum { BUSIEST_APPLICATIONS = 20, REQUEST_WEIGHT_BYTES = 1024 };

static void render_list(struct exposition *out, struct arena *arena)
{
    int32_t count;
    const struct problem *all = problems_list(arena, &count);
    metric_family(out, "ottla_finding_start_timestamp_seconds", METRIC_GAUGE,
                  "Since when a finding of the doctor has lasted.");
    for (const struct problem *at = all; at < all + count; at++) {
        struct buffer labels = {0};
        metric_label(&labels, "check", view_text(at->row->check));
        metric_label(&labels, "kind", view_text(at->row->name));
        metric_label(&labels, "level", view_text(at->row->is_error ? "error" : "warning"));
        metric_label(&labels, "subject", at->about.subject);
        metric_sample(out, buffer_view(&labels), at->since_ms / 1000);
        buffer_free(&labels);
    }
}

static void render_certificates(struct exposition *out, struct diagnostics *diagnostics,
                                struct arena *arena)
{
    int32_t count;
    const struct open_listener *all = diagnostics_listeners(diagnostics, arena, &count);
    metric_family(out, "ottla_certificate_expiry_timestamp_seconds", METRIC_GAUGE,
                  "When the first certificate of a listener's chain expires.");
    for (const struct open_listener *at = all; at < all + count; at++) {
        bool is_wanted = at->tls != NULL;
        for (const struct open_listener *earlier = all; earlier < at; earlier++) {
            is_wanted &= earlier->tls == NULL || !view_equal(earlier->name, at->name);
        }
        if (is_wanted) {
            struct buffer labels = {0};
            metric_label(&labels, "listener", at->name);
            metric_sample(out, buffer_view(&labels), tls_context_end_ms(at->tls) / 1000);
            buffer_free(&labels);
        }
    }
}

static double load_of(const struct application *application)
{
    const double *rate = application->per_second[RATE_5_MIN];
    return rate[CLIENT_BYTES_IN] + rate[CLIENT_BYTES_OUT] +
           REQUEST_WEIGHT_BYTES * rate[CLIENT_REQUESTS];
}

static int busiest_first(const void *left, const void *right)
{
    return (load_of(left) < load_of(right)) - (load_of(left) > load_of(right));
}

static void render_applications(struct exposition *out, struct client_rates *rates,
                                struct arena *arena)
{
    static const char *const families[CLIENT_COUNTERS][2] = {
        {"ottla_application_received_bytes_total", "Bytes from one of the busiest applications."},
        {"ottla_application_sent_bytes_total", "Bytes to it."},
        {"ottla_application_requests_total", "Its requests."},
        {"ottla_application_connections_total", "The connections that it has opened."},
        {"ottla_application_throttled_seconds_total", "For how long they were not read."}};
    int32_t count;
    struct application *all = client_rates_copy(rates, arena, &count);
    qsort(all, (size_t)count, sizeof *all, busiest_first);
    for (int counter = 0; counter < CLIENT_COUNTERS; counter++) {
        double unit = counter == CLIENT_MUTED_MS ? 1000 : 1;
        metric_family(out, families[counter][0], METRIC_COUNTER, families[counter][1]);
        for (int32_t i = 0; i < count && i < BUSIEST_APPLICATIONS; i++) {
            struct buffer labels = {0};
            metric_label(&labels, "application", all[i].name);
            metric_label(&labels, "user", all[i].user);
            metric_label(&labels, "software", all[i].software_name);
            metric_label(&labels, "version", all[i].software_version);
            metric_real_sample(out, "", buffer_view(&labels),
                               (double)all[i].totals[counter] / unit);
            buffer_free(&labels);
        }
    }
}

void render_findings(struct exposition *out, struct snapshot *snapshot)
{
    const struct broker *broker = snapshot->broker;
    render_list(out, &snapshot->arena);
    render_certificates(out, broker->diagnostics, &snapshot->arena);
    render_applications(out, broker->client_rates, &snapshot->arena);
}
