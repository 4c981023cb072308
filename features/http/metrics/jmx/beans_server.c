/* The MBeans of the node's state, its traffic and its groups, and of the machine. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <time.h>

#include "features/http/metrics/jmx/beans.h"
#include "features/http/metrics/jmx/details.h"
#include "features/http/metrics/snapshot.h"
#include "broker/version.h"
#include "io/clock.h"

#define TRAFFIC "kafka.server:type=BrokerTopicMetrics,name=%sPerSec"

enum { STATE_STARTING = 1, STATE_RUNNING = 3, STATE_CONTROLLED_SHUTDOWN = 6 };

static const char *const traffic_names[TRAFFIC_COUNTERS] = {"MessagesIn",
                                                            "BytesIn",
                                                            "BytesOut",
                                                            "TotalProduceRequests",
                                                            "FailedProduceRequests",
                                                            "TotalFetchRequests",
                                                            "FailedFetchRequests"};

static void report_machine_cpu(struct jmx_exporter *exporter)
{
    enum { IDLE = 3, IO_WAIT = 4, COLUMNS = 8, LINE_BYTES = 256 };
    char line[LINE_BYTES] = "";
    FILE *file = fopen("/proc/stat", "re");
    if (file == NULL) {
        return;
    }
    if (fgets(line, sizeof line, file) != NULL) {
        char *at = line + strlen("cpu");
        double busy = 0;
        double all = 0;
        for (int i = 0; i < COLUMNS; i++) {
            double ticks = strtod(at, &at);
            busy += i != IDLE && i != IO_WAIT ? ticks : 0;
            all += ticks;
        }
        jmx_ratio(exporter, "SystemCpuLoad", busy, all);
    }
    fclose(file);
}

void jmx_report_system(struct jmx_exporter *exporter, int64_t started_wall_ms)
{
    struct sysinfo machine;
    struct timespec cpu = {0};
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    double cpu_ns = (double)cpu.tv_sec * 1e9 + (double)cpu.tv_nsec;
    jmx_bean(exporter, "java.lang:type=Runtime");
    jmx_number(exporter, "StartTime", (double)started_wall_ms);
    jmx_number(exporter, "Uptime", (double)(clock_wall_ms() - started_wall_ms));
    jmx_bean(exporter, "java.lang:type=OperatingSystem");
    jmx_number(exporter, "AvailableProcessors", get_nprocs());
    jmx_number(exporter, "ProcessCpuTime", cpu_ns);
    jmx_rate(exporter, "ProcessCpuLoad", cpu_ns / 1e9 / get_nprocs());
    report_machine_cpu(exporter);
    if (sysinfo(&machine) == 0) {
        jmx_number(exporter, "SystemLoadAverage", (double)machine.loads[0] / (1 << SI_LOAD_SHIFT));
        jmx_number(exporter, "TotalPhysicalMemorySize",
                   (double)machine.totalram * machine.mem_unit);
        jmx_number(exporter, "FreePhysicalMemorySize", (double)machine.freeram * machine.mem_unit);
    }
}

void jmx_report_state(struct jmx_exporter *exporter, const struct broker *broker,
                      int64_t started_wall_ms)
{
    jmx_bean(exporter, "kafka.server:type=app-info");
    jmx_number(exporter, "start-time-ms", (double)started_wall_ms);
    jmx_text(exporter, "version", "ottla-" OTTLA_VERSION);
    if (!config_is_controller_only(broker->config)) {
        jmx_bean(exporter, "kafka.server:type=KafkaServer,name=BrokerState");
        jmx_number(exporter, "Value",
                   atomic_load(&broker->stopping)  ? STATE_CONTROLLED_SHUTDOWN
                   : atomic_load(&broker->serving) ? STATE_RUNNING
                                                   : STATE_STARTING);
    }
}

/* `offset` is that of a counter in struct detail_sample. */
static void report_total(struct jmx_exporter *exporter, const struct snapshot *snapshot,
                         const char *name, size_t offset)
{
    uint64_t sum = 0;
    for (int i = 0; i < snapshot->shard_count; i++) {
        sum +=
            *(const uint64_t *)(const void *)((const char *)snapshot->shards[i].details + offset);
    }
    jmx_bean(exporter, TRAFFIC, name);
    jmx_meter(exporter, (double)sum, 1);
}

static void report_groups(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    struct coordinator_counts sum = {0};
    for (int i = 0; i < snapshot->shard_count; i++) {
        details_add_groups(&sum, &snapshot->shards[i].details->groups);
    }
    const struct {
        const char *name;
        size_t count;
    } gauges[] = {
        {"Groups", sum.groups},
        {"GroupsEmpty", sum.empty},
        {"GroupsPreparingRebalance", sum.preparing_rebalance},
        {"GroupsCompletingRebalance", sum.completing_rebalance},
        {"GroupsStable", sum.stable},
        {"GroupsDead", 0}, /* such a group is removed at once */
        {"Offsets", sum.offsets},
    };
    for (size_t i = 0; i < sizeof gauges / sizeof *gauges; i++) {
        jmx_bean(exporter, "kafka.coordinator.group:type=GroupMetadataManager,name=Num%s",
                 gauges[i].name);
        jmx_number(exporter, "Value", (double)gauges[i].count);
    }
    jmx_bean(exporter, "kafka.server:type=group-coordinator-metrics");
    jmx_number(exporter, "group-completed-rebalance-count", (double)sum.rebalances);
    jmx_rate(exporter, "group-completed-rebalance-rate", (double)sum.rebalances);
}

void jmx_report_server(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    static const struct {
        const char *name;
        size_t offset;
    } totals[] = {
        {"BytesRejected", offsetof(struct detail_sample, counters.rejected_bytes)},
        {"ProduceMessageConversions", offsetof(struct detail_sample, counters.produce_conversions)},
        {"FetchMessageConversions", offsetof(struct detail_sample, counters.fetch_conversions)},
        {"ReplicationBytesIn", offsetof(struct detail_sample, counters.replication_bytes_in)},
        {"ReplicationBytesOut", offsetof(struct detail_sample, counters.replication_bytes_out)},
    };
    for (size_t i = 0; i < TRAFFIC_COUNTERS; i++) {
        report_total(exporter, snapshot, traffic_names[i],
                     offsetof(struct detail_sample, traffic) + i * sizeof(uint64_t));
    }
    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++) {
        report_total(exporter, snapshot, totals[i].name, totals[i].offset);
    }
    report_groups(exporter, snapshot);
    jmx_bean(exporter, "kafka.server:type=app-info,id=%d", snapshot->broker->node_id);
    jmx_text(exporter, "Version", "ottla-" OTTLA_VERSION);
    jmx_bean(exporter, "kafka.server:type=KafkaServer,name=ClusterId");
    jmx_text(exporter, "Value", snapshot->broker->cluster_id);
    jmx_bean(exporter, "kafka.server:type=raft-metrics");
    jmx_text(exporter, "current-state", snapshot->quorum.state);
}

/* As in Kafka, a topic's meter appears with its first count. */
void jmx_report_topics(struct jmx_exporter *exporter, const struct snapshot *snapshot)
{
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        struct view name = topic->image->name;
        for (int i = 0; i < TRAFFIC_COUNTERS; i++) {
            if (topic->traffic[i] > 0) {
                jmx_bean(exporter, TRAFFIC ",topic=%.*s", traffic_names[i], (int)name.length,
                         name.data);
                jmx_meter(exporter, (double)topic->traffic[i], 1);
            }
        }
        for (int32_t p = 0; p < topic->image->partition_count; p++) {
            if (topic->partitions[p].has_log) {
                jmx_bean(exporter, "kafka.log:type=Log,name=LogStartOffset,topic=%.*s,partition=%d",
                         (int)name.length, name.data, p);
                jmx_number(exporter, "Value", (double)topic->partitions[p].start_offset);
            }
        }
    }
}
