/* A scrape needs no other thread here, so it is rendered for each request. */
#include "features/http/metrics/service_metrics.h"

#include <event2/buffer.h>
#include <event2/http.h>

#include "features/http/metrics/jmx/agent.h"
#include "features/http/metrics/jmx/beans.h"
#include "features/http/metrics/registry_metrics.h"
#include "features/http/metrics/render.h"

static void respond(struct evhttp_request *request, struct exposition *out)
{
    evbuffer_add(evhttp_request_get_output_buffer(request), out->text.data, out->text.length);
    buffer_free(&out->text);
    http_respond(request, HTTP_OK, EXPOSITION_TYPE);
}

void service_metrics_respond(const struct http_standalone *process, struct evhttp_request *request)
{
    struct exposition out = {0};
    render_process(&out, process->started_wall_ms);
    if (process->api->sample != NULL) {
        struct registry_figures figures = process->api->sample(process->service);
        render_registry(&out, &figures);
    }
    respond(request, &out);
}

void service_beans_respond(const struct http_standalone *process, int connection_count,
                           struct evhttp_request *request)
{
    struct jmx_exporter *exporter = process->exporter;
    struct exposition out = {0};
    if (jmx_is_health_path(evhttp_request_get_uri(request))) {
        http_respond_text(request, HTTP_OK, "live");
        return;
    }
    render_process(&out, process->started_wall_ms);
    jmx_begin(exporter);
    jmx_report_system(exporter, process->started_wall_ms);
    jmx_report_twins(exporter, buffer_view(&out.text));
    jmx_bean(exporter, "kafka.%s:type=jetty-metrics",
             process->kind == HTTP_SERVICE_PROXY ? "rest" : "schema.registry");
    jmx_number(exporter, "connections-active", connection_count);
    if (process->api->sample != NULL) {
        struct registry_figures figures = process->api->sample(process->service);
        jmx_report_registry(exporter, &figures);
    }
    jmx_end(exporter, &out);
    respond(request, &out);
}
