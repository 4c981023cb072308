/* These values are read from the rendered text, so each is computed in one place. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "features/http/metrics/jmx/beans.h"

#define TYPE_LINE "# TYPE "

enum { KEYS_BYTES = 320 };

/* The labels of a family are those of Kafka, and become further keys. */
static const struct twin {
    const char *family;
    const char *object_name;
    const char *attribute; /* null: it is a meter */
} twins[] = {
    {"kafka_controller_kafkacontroller_activecontrollercount",
     "kafka.controller:type=KafkaController,name=ActiveControllerCount", "Value"},
    {"kafka_controller_kafkacontroller_activebrokercount",
     "kafka.controller:type=KafkaController,name=ActiveBrokerCount", "Value"},
    {"kafka_controller_kafkacontroller_fencedbrokercount",
     "kafka.controller:type=KafkaController,name=FencedBrokerCount", "Value"},
    {"kafka_controller_kafkacontroller_globaltopiccount",
     "kafka.controller:type=KafkaController,name=GlobalTopicCount", "Value"},
    {"kafka_controller_kafkacontroller_globalpartitioncount",
     "kafka.controller:type=KafkaController,name=GlobalPartitionCount", "Value"},
    {"kafka_controller_kafkacontroller_offlinepartitionscount",
     "kafka.controller:type=KafkaController,name=OfflinePartitionsCount", "Value"},
    {"kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
     "kafka.controller:type=KafkaController,name=PreferredReplicaImbalanceCount", "Value"},
    {"kafka_controller_controllerstats_uncleanleaderelections_total",
     "kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec", NULL},
    {"ottla_raft_elections_won_total",
     "kafka.controller:type=ControllerStats,name=LeaderElectionRateAndTimeMs", NULL},
    {"kafka_server_replicamanager_partitioncount",
     "kafka.server:type=ReplicaManager,name=PartitionCount", "Value"},
    {"kafka_server_replicamanager_leadercount", "kafka.server:type=ReplicaManager,name=LeaderCount",
     "Value"},
    {"kafka_server_replicamanager_underreplicatedpartitions",
     "kafka.server:type=ReplicaManager,name=UnderReplicatedPartitions", "Value"},
    {"kafka_server_replicamanager_atminisrpartitioncount",
     "kafka.server:type=ReplicaManager,name=AtMinIsrPartitionCount", "Value"},
    {"kafka_server_replicamanager_underminisrpartitioncount",
     "kafka.server:type=ReplicaManager,name=UnderMinIsrPartitionCount", "Value"},
    {"kafka_server_replicamanager_reassigningpartitions",
     "kafka.server:type=ReplicaManager,name=ReassigningPartitions", "Value"},
    {"kafka_server_replicamanager_offlinereplicacount",
     "kafka.server:type=ReplicaManager,name=OfflineReplicaCount", "Value"},
    {"kafka_server_replicamanager_isrshrinks_total",
     "kafka.server:type=ReplicaManager,name=IsrShrinksPerSec", NULL},
    {"kafka_server_replicamanager_isrexpands_total",
     "kafka.server:type=ReplicaManager,name=IsrExpandsPerSec", NULL},
    {"kafka_server_kafkaserver_linux_disk_read_bytes",
     "kafka.server:type=KafkaServer,name=linux-disk-read-bytes", "Value"},
    {"kafka_server_kafkaserver_linux_disk_write_bytes",
     "kafka.server:type=KafkaServer,name=linux-disk-write-bytes", "Value"},
    {"kafka_network_socketserver_networkprocessoravgidle_percent",
     "kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent", "Value"},
    {"kafka_network_requestmetrics_errors_total",
     "kafka.network:type=RequestMetrics,name=ErrorsPerSec", NULL},
    {"kafka_log_logmanager_offlinelogdirectorycount",
     "kafka.log:type=LogManager,name=OfflineLogDirectoryCount", "Value"},
    {"kafka_log_logcleanermanager_max_dirty_percent",
     "kafka.log:type=LogCleanerManager,name=max-dirty-percent", "Value"},
    {"kafka_log_logcleaner_max_compaction_delay_secs",
     "kafka.log:type=LogCleaner,name=max-compaction-delay-secs", "Value"},
    {"kafka_log_log_size", "kafka.log:type=Log,name=Size", "Value"},
    {"kafka_log_log_logendoffset", "kafka.log:type=Log,name=LogEndOffset", "Value"},
    {"kafka_log_log_numlogsegments", "kafka.log:type=Log,name=NumLogSegments", "Value"},
    {"kafka_cluster_partition_replicascount", "kafka.cluster:type=Partition,name=ReplicasCount",
     "Value"},
    {"kafka_cluster_partition_atminisr", "kafka.cluster:type=Partition,name=AtMinIsr", "Value"},
    {"kafka_cluster_partition_underminisr", "kafka.cluster:type=Partition,name=UnderMinIsr",
     "Value"},
    {"kafka_cluster_partition_laststableoffsetlag",
     "kafka.cluster:type=Partition,name=LastStableOffsetLag", "Value"},
    {"kafka_topic_partition_in_sync_replica",
     "kafka.cluster:type=Partition,name=InSyncReplicasCount", "Value"},
    {"kafka_topic_partition_under_replicated_partition",
     "kafka.cluster:type=Partition,name=UnderReplicated", "Value"},
    {"kafka_server_raftmetrics_current_leader", "kafka.server:type=raft-metrics", "current-leader"},
    {"kafka_server_raftmetrics_current_vote", "kafka.server:type=raft-metrics", "current-vote"},
    {"kafka_server_raftmetrics_current_epoch", "kafka.server:type=raft-metrics", "current-epoch"},
    {"kafka_server_raftmetrics_high_watermark", "kafka.server:type=raft-metrics", "high-watermark"},
    {"kafka_server_raftmetrics_log_end_offset", "kafka.server:type=raft-metrics", "log-end-offset"},
    {"process_open_fds", "java.lang:type=OperatingSystem", "OpenFileDescriptorCount"},
    {"process_max_fds", "java.lang:type=OperatingSystem", "MaxFileDescriptorCount"},
    {"process_virtual_memory_bytes", "java.lang:type=OperatingSystem",
     "CommittedVirtualMemorySize"},
};

static const struct twin *twin_of(const char *type_line, const char *end)
{
    const char *name = type_line + strlen(TYPE_LINE);
    const char *space = memchr(name, ' ', (size_t)(end - name));
    for (size_t i = 0; i < sizeof twins / sizeof *twins; i++) {
        if (view_is((struct view){(const uint8_t *)name, (size_t)(space - name)},
                    twins[i].family)) {
            return &twins[i];
        }
    }
    return NULL;
}

static void report_sample(struct jmx_exporter *exporter, const struct twin *twin, const char *line,
                          const char *end)
{
    const char *space = memrchr(line, ' ', (size_t)(end - line));
    char keys[KEYS_BYTES];
    int length = 0;
    assert(space != NULL);
    for (const char *at = line + strlen(twin->family); at < space && length < KEYS_BYTES; at++) {
        if (*at != '"' && *at != '}') {
            keys[length++] = (char)(*at == '{' ? ',' : *at);
        }
    }
    jmx_bean(exporter, "%s%.*s", twin->object_name, length, length > 0 ? keys : "");
    if (twin->attribute != NULL) {
        jmx_number(exporter, twin->attribute, strtod(space, NULL));
    } else {
        jmx_meter(exporter, strtod(space, NULL), 1);
    }
}

void jmx_report_twins(struct jmx_exporter *exporter, struct view metrics)
{
    const char *last = (const char *)metrics.data + metrics.length;
    const struct twin *twin = NULL;
    for (const char *line = (const char *)metrics.data, *end; line < last; line = end + 1) {
        end = memchr(line, '\n', (size_t)(last - line));
        assert(end != NULL);
        if (*line == '#') {
            twin = strncmp(line, TYPE_LINE, strlen(TYPE_LINE)) == 0 ? twin_of(line, end) : NULL;
        } else if (twin != NULL) {
            report_sample(exporter, twin, line, end);
        }
    }
}
