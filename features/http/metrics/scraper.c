/* Drives a scrape through its phases, renders it, and responds. */
#include "features/http/metrics/scraper.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/memory.h"
#include "features/http/connections.h"
#include "features/http/metrics/collect.h"
#include "features/http/metrics/end_offsets.h"
#include "features/http/metrics/jmx/beans.h"
#include "features/http/metrics/lag_ages.h"
#include "features/http/metrics/registry_metrics.h"
#include "features/http/metrics/render.h"
#include "features/http/metrics/totals.h"
#include "features/http/response.h"
#include "io/clock.h"

enum phase { PHASE_METADATA, PHASE_SHARDS, PHASE_END_OFFSETS, PHASE_AGES };

struct scraper {
    struct broker *broker;
    struct http_connections *connections;
    struct scrape_sources sources;
    int done_fd;
    struct event *done_event;
    struct snapshot *snapshot; /* null: no scrape runs */
    enum phase phase;
    struct list results;
    int result_count;
    int64_t started_wall_ms;
    struct recent_load load;
    char for_totals; /* its address parks the requests that get no names */
};

/* A rendered scrape, shared by the responses that are still being sent. */
struct result {
    struct list_link link;
    struct scraper *scraper; /* null once that is freed */
    int references;
    struct buffer text;
};

static void result_unref(const void *data, size_t length, void *argument)
{
    struct result *result = argument;
    (void)data;
    (void)length;
    assert(result->references > 0);
    if (--result->references > 0) {
        return;
    }
    if (result->scraper != NULL) {
        result->scraper->result_count--;
        list_remove(&result->link);
    }
    buffer_free(&result->text);
    free(result);
}

static void drop_snapshot(struct scraper *scraper)
{
    if (scraper->snapshot != NULL) {
        end_offsets_free(scraper->snapshot);
        snapshot_free(scraper->snapshot);
        scraper->snapshot = NULL;
    }
}

static void render_snapshot(struct scraper *scraper, struct exposition *out)
{
    const struct registry_figures registry =
        scraper->sources.registry_api->sample(scraper->sources.registry);
    render_node(out, scraper->snapshot);
    render_cleaner(out, scraper->snapshot);
    render_corruption(out, scraper->snapshot);
    render_load(out, scraper->snapshot, &scraper->load);
    render_memory(out, scraper->snapshot);
    render_findings(out, scraper->snapshot);
    render_quotas(out, scraper->snapshot);
    render_topics(out, scraper->snapshot);
    render_transactions(out, scraper->snapshot);
    render_delay(out, scraper->snapshot);
    render_retention(out, scraper->snapshot);
    render_remote(out, scraper->snapshot);
    FEATURES_CALL(scraper->broker, render, out, scraper->snapshot);
    render_authorization(out, scraper->broker, scraper->snapshot);
    if (histogram_count(&registry.durations) > 0) {
        render_registry(out, &registry);
    }
    if (!scraper->sources.is_exporter_only) {
        render_consumers(out, scraper->snapshot);
        render_ages(out, scraper->snapshot);
    }
}

static void report_beans(const struct scraper *scraper, struct view metrics)
{
    struct jmx_exporter *exporter = scraper->sources.exporter;
    jmx_begin(exporter);
    jmx_report_system(exporter, scraper->started_wall_ms);
    jmx_report_state(exporter, scraper->broker, scraper->started_wall_ms);
    if (scraper->snapshot != NULL) {
        jmx_report_server(exporter, scraper->snapshot);
        jmx_report_network(exporter, scraper->snapshot);
        jmx_report_topics(exporter, scraper->snapshot);
    }
    jmx_report_twins(exporter, metrics);
}

static struct exposition render(struct scraper *scraper)
{
    struct exposition out = {0};
    render_process(&out, scraper->started_wall_ms);
    render_readiness(&out, scraper->broker);
    size_t common_bytes = out.text.length;
    render_disk_traffic(&out);
    render_service_memory(&out, scraper->sources.memory);
    if (scraper->snapshot != NULL) {
        render_snapshot(scraper, &out);
    }
    if (scraper->sources.exporter != NULL) {
        report_beans(scraper, buffer_view(&out.text));
        out.text.length = scraper->sources.is_exporter_only ? common_bytes : out.text.length;
        jmx_end(scraper->sources.exporter, &out);
    }
    return out;
}

static void respond_to_all(struct scraper *scraper)
{
    struct exposition out = render(scraper);
    struct evhttp_request *request;
    drop_snapshot(scraper);
    while ((request = http_request_unpark(scraper->connections, &scraper->for_totals)) != NULL) {
        struct exposition totals = exposition_totals(buffer_view(&out.text));
        evbuffer_add(evhttp_request_get_output_buffer(request), totals.text.data,
                     totals.text.length);
        buffer_free(&totals.text);
        http_respond(request, HTTP_OK, EXPOSITION_TYPE);
    }
    if (scraper->sources.exporter == NULL) {
        render_totals_only(&out, false);
    }
    struct result *result = memory_new_zero(1, sizeof *result);
    *result = (struct result){.scraper = scraper, .references = 1, .text = out.text};
    list_push_back(&scraper->results, &result->link);
    assert(scraper->result_count < SCRAPER_MAX_RESULTS);
    scraper->result_count++;
    while ((request = http_request_unpark(scraper->connections, scraper)) != NULL) {
        result->references++;
        evbuffer_add_reference(evhttp_request_get_output_buffer(request), result->text.data,
                               result->text.length, result_unref, result);
        http_respond(request, HTTP_OK, EXPOSITION_TYPE);
    }
    result_unref(NULL, 0, result);
}

static void phase_done(evutil_socket_t fd, short what, void *argument)
{
    struct scraper *scraper = argument;
    struct snapshot *snapshot = scraper->snapshot;
    eventfd_t count;
    (void)what;
    if (eventfd_read(fd, &count) != 0) {
        return;
    }
    int pending = atomic_load(&snapshot->pending); /* orders the shards' writes before our reads */
    assert(pending == 0 && count == 1);
    (void)pending;
    if (scraper->phase == PHASE_METADATA) {
        scraper->phase = PHASE_SHARDS;
        collect_shards(snapshot);
    } else if (scraper->phase == PHASE_SHARDS && !scraper->sources.is_exporter_only &&
               end_offsets_request(snapshot)) {
        scraper->phase = PHASE_END_OFFSETS;
    } else if (scraper->phase == PHASE_AGES) {
        respond_to_all(scraper);
    } else {
        end_offsets_apply(snapshot);
        scraper->phase = PHASE_AGES;
        if (scraper->sources.is_exporter_only || !lag_ages_request(snapshot)) {
            respond_to_all(scraper);
        }
    }
}

void scraper_request(struct scraper *scraper, struct evhttp_request *request, bool shows_names)
{
    struct broker *broker = scraper->broker;
    if (scraper->snapshot == NULL && scraper->result_count >= SCRAPER_MAX_RESULTS) {
        http_respond_text(request, HTTP_SERVUNAVAIL,
                          "Too many earlier scrapes are still being read; try again.");
        return;
    }
    http_request_park(scraper->connections, request,
                      shows_names ? (void *)scraper : &scraper->for_totals);
    if (scraper->snapshot != NULL) {
        return;
    }
    if (!atomic_load(&broker->serving) || atomic_load(&broker->closing)) {
        respond_to_all(scraper); /* the shards may not run: only the process's metrics */
        return;
    }
    assert(scraper->result_count < SCRAPER_MAX_RESULTS);
    scraper->snapshot = snapshot_new(broker, scraper->done_fd);
    scraper->snapshot->has_details = scraper->sources.exporter != NULL;
    scraper->phase = PHASE_METADATA;
    collect_metadata(scraper->snapshot);
}

struct scraper *scraper_new(struct broker *broker, struct event_base *base,
                            struct http_connections *connections, struct scrape_sources sources)
{
    int done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (done_fd < 0) {
        return NULL;
    }
    struct scraper *scraper = memory_new_zero(1, sizeof *scraper);
    scraper->broker = broker;
    scraper->connections = connections;
    scraper->sources = sources;
    scraper->done_fd = done_fd;
    scraper->done_event = event_new(base, done_fd, EV_READ | EV_PERSIST, phase_done, scraper);
    scraper->started_wall_ms = clock_wall_ms();
    scraper->load.older.at_ns = clock_monotonic_ns();
    scraper->load.newer.at_ns = scraper->load.older.at_ns;
    list_init(&scraper->results);
    event_add(scraper->done_event, NULL);
    return scraper;
}

void scraper_free(struct scraper *scraper)
{
    if (scraper == NULL) {
        return;
    }
    /* libevent frees the buffers of closed connections as late as with the event base. */
    struct list_link *link;
    while ((link = list_pop_front(&scraper->results)) != NULL) {
        container_of(link, struct result, link)->scraper = NULL;
    }
    drop_snapshot(scraper);
    event_free(scraper->done_event);
    close(scraper->done_fd);
    free(scraper);
}
