/* The MBeans of requests and connections. A shard stands for a network processor and for a request
 * handler. */
#include "features/http/metrics/jmx/beans.h"
#include "features/http/metrics/jmx/details.h"
#include "features/http/metrics/snapshot.h"
#include "messages/api_keys.h"
#include "protocol/api_table.h"

#define REQUESTS "kafka.network:type=RequestMetrics,name="
#define SOCKETS "kafka.server:type=socket-server-metrics,"
#define PURGATORY "kafka.server:type=DelayedOperationPurgatory,name="

/* `is_always_shown`: otherwise an API appears after its first request. */
static void report_api(struct jmx_exporter *exporter, const struct snapshot *snapshot, int key,
                       const char *request, bool is_always_shown)
{
    static const char *const names[REQUEST_PHASES + 1] = {"RequestQueue",  "Local",        "Remote",
                                                          "ResponseQueue", "ResponseSend", "Total"};
    struct histogram times[REQUEST_PHASES + 1] = {0};
    uint64_t versions[COUNTED_VERSIONS] = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct shard_sample *shard = &snapshot->shards[i];
        histogram_merge(&times[REQUEST_PHASES], &shard->counters.requests[key]);
        for (int phase = 0; phase < REQUEST_PHASES; phase++) {
            histogram_merge(&times[phase], &shard->details->counters.phases[key][phase]);
        }
        for (int version = 0; version < COUNTED_VERSIONS; version++) {
            versions[version] += shard->details->counters.versions[key][version];
        }
    }
    if (!is_always_shown && histogram_count(&times[REQUEST_PHASES]) == 0) {
        return;
    }
    for (int phase = 0; phase <= REQUEST_PHASES; phase++) {
        jmx_bean(exporter, REQUESTS "%sTimeMs,request=%s", names[phase], request);
        jmx_histogram(exporter, &times[phase]);
    }
    for (int version = 0; version < COUNTED_VERSIONS; version++) {
        if (versions[version] > 0) {
            jmx_bean(exporter, REQUESTS "RequestsPerSec,request=%s,version=%d", request, version);
            jmx_meter(exporter, (double)versions[version], 1);
        }
    }
}

static void report_purgatory(struct jmx_exporter *exporter, const char *operation, uint64_t count)
{
    jmx_bean(exporter, PURGATORY "PurgatorySize,delayedOperation=%s", operation);
    jmx_number(exporter, "Value", (double)count);
    jmx_bean(exporter, PURGATORY "NumDelayedOperations,delayedOperation=%s", operation);
    jmx_number(exporter, "Value", (double)count);
}

static void report_queues(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    struct request_counts sum = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct request_counts *counts = &snapshot->shards[i].details->requests;
        sum.queued += counts->queued;
        sum.answered += counts->answered;
        sum.waiting_produces += counts->waiting_produces;
        sum.waiting_fetches += counts->waiting_fetches;
    }
    jmx_bean(exporter, "kafka.network:type=RequestChannel,name=RequestQueueSize");
    jmx_number(exporter, "Value", (double)sum.queued);
    jmx_bean(exporter, "kafka.network:type=RequestChannel,name=ResponseQueueSize");
    jmx_number(exporter, "Value", (double)sum.answered);
    report_purgatory(exporter, "Produce", sum.waiting_produces);
    report_purgatory(exporter, "Fetch", sum.waiting_fetches);
}

static void report_connections(struct jmx_exporter *exporter, const struct listeners *listeners,
                               const struct detail_sample *details, int shard)
{
    for (int i = 0; i < listeners->count && i < COUNTED_LISTENERS; i++) {
        jmx_bean(exporter, SOCKETS "listener=%.*s,networkProcessor=%d",
                 VIEW_PRINT(listeners->items[i].name), shard);
        jmx_number(exporter, "connection-count", details->connections[i]);
        jmx_number(exporter, "connection-creation-total", (double)details->counters.opened[i]);
        jmx_rate(exporter, "connection-creation-rate", (double)details->counters.opened[i]);
        jmx_number(exporter, "connection-close-total", (double)details->counters.closed[i]);
        jmx_rate(exporter, "connection-close-rate", (double)details->counters.closed[i]);
    }
    for (int i = 0; i < details->software_count; i++) {
        const struct software_count *software = &details->software[i];
        jmx_bean(exporter,
                 SOCKETS
                 "clientSoftwareName=%s,clientSoftwareVersion=%s,listener=%.*s,networkProcessor=%d",
                 *software->name != 0 ? software->name : "unknown",
                 *software->version != 0 ? software->version : "unknown",
                 VIEW_PRINT(listeners->items[software->listener].name), shard);
        jmx_number(exporter, "connections", software->connections);
    }
}

/* Kafka's "percent" is a ratio, and its meter counts idle nanoseconds. */
static void report_idle_time(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    double mean_s = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        double idle_s = jmx_age_s(exporter) - (double)snapshot->shards[i].cpu_ns / 1e9;
        mean_s += idle_s / snapshot->shard_count;
        jmx_bean(exporter, "kafka.network:type=Processor,name=IdlePercent,networkProcessor=%d", i);
        jmx_rate(exporter, "Value", idle_s);
    }
    jmx_bean(exporter,
             "kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent");
    jmx_meter(exporter, (double)(int64_t)(mean_s * 1e9), 1e-9);
}

static void report_acceptors(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    const struct listeners *listeners = &snapshot->broker->listeners;
    for (int i = 0; i < listeners->count && i < COUNTED_LISTENERS; i++) {
        jmx_bean(exporter, "kafka.network:type=Acceptor,name=AcceptorBlockedPercent,listener=%.*s",
                 VIEW_PRINT(listeners->items[i].name));
        jmx_meter(exporter, (double)snapshot->shards[0].details->counters.paused_ms[i] * 1e6, 1e-9);
    }
}

void jmx_report_network(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    report_idle_time(exporter, snapshot);
    report_acceptors(exporter, snapshot);
    report_queues(exporter, snapshot);
    for (int i = 0; i < snapshot->shard_count; i++) {
        report_connections(exporter, &snapshot->broker->listeners, snapshot->shards[i].details, i);
    }
    for (int key = 0; key < COUNTED_API_KEYS; key++) {
        const struct api *api = api_find((int16_t)key);
        if (api != NULL) {
            report_api(exporter, snapshot, key, api->name, key == API_PRODUCE || key == API_FETCH);
        }
    }
    report_api(exporter, snapshot, API_FETCH, "FetchConsumer", true); /* followers do not fetch */
}
