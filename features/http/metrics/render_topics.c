/* Metrics of topics and partitions. Each partition's values are computed once, into a row of a
 * table whose columns are the families. */
#include "features/http/metrics/render.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"

#define ABSENT INT64_MIN

enum column {
    LEADER,
    REPLICAS,
    IN_SYNC,
    IS_PREFERRED,
    IS_UNDER_REPLICATED,
    END_OFFSET,
    START_OFFSET,
    LED_REPLICAS,
    IS_AT_MIN_ISR,
    IS_UNDER_MIN_ISR,
    LAST_STABLE_LAG,
    LOG_SIZE,
    LOG_END_OFFSET,
    LOG_SEGMENTS,
    COLUMNS
};

struct family {
    const char *name;
    const char *help;
};

static const struct family partition_families[COLUMNS] = {
    {"kafka_topic_partition_leader", "The leader's broker id, or -1."},
    {"kafka_topic_partition_replicas", "Replicas of the partition."},
    {"kafka_topic_partition_in_sync_replica", "The size of the ISR."},
    {"kafka_topic_partition_leader_is_preferred", "1 if the preferred replica leads."},
    {"kafka_topic_partition_under_replicated_partition", "1 if a replica is not in the ISR."},
    {"kafka_topic_partition_current_offset", "The high watermark."},
    {"kafka_topic_partition_oldest_offset", "The log start offset."},
    {"kafka_cluster_partition_replicascount", "Replicas of a partition led here."},
    {"kafka_cluster_partition_atminisr", "1 if the ISR is at min.insync.replicas."},
    {"kafka_cluster_partition_underminisr", "1 if the ISR is below min.insync.replicas."},
    {"kafka_cluster_partition_laststableoffsetlag", "High watermark minus last stable offset."},
    {"kafka_log_log_size", "The size of the local log in bytes."},
    {"kafka_log_log_logendoffset", "The end offset of the local log."},
    {"kafka_log_log_numlogsegments", "Segments of the local log."},
};

static const struct family traffic_families[TRAFFIC_COUNTERS] = {
    {"kafka_server_brokertopicmetrics_messagesin_total", "Records produced."},
    {"kafka_server_brokertopicmetrics_bytesin_total", "Bytes of record batches produced."},
    {"kafka_server_brokertopicmetrics_bytesout_total", "Bytes of record batches fetched."},
    {"kafka_server_brokertopicmetrics_totalproducerequests_total", "Partitions in Produce."},
    {"kafka_server_brokertopicmetrics_failedproducerequests_total", "Of these, with an error."},
    {"kafka_server_brokertopicmetrics_totalfetchrequests_total", "Partitions in Fetch."},
    {"kafka_server_brokertopicmetrics_failedfetchrequests_total", "Of these, with an error."},
};

struct totals {
    double local, led, offline_replicas, under_replicated, at_min_isr, under_min_isr, reassigning;
    double all, leaderless, not_preferred; /* of the cluster */
    double groups, led_groups, quiesced_groups, recovering_groups;
};

static void fill_replication(const struct topic_sample *topic, int32_t number, int64_t *row)
{
    const struct partition_group *place = topic_image_group(topic->image, number);
    const struct group_sample *group = topic_sample_group(topic, number);
    int32_t factor = 0; /* replicas that a reassignment adds do not count, as in Kafka */
    (void)partition_group_original(place, &factor);
    assert(group->isr_count <= place->replica_count && factor > 0);
    row[LEADER] = group->leader;
    row[REPLICAS] = place->replica_count;
    row[IN_SYNC] = group->isr_count;
    row[IS_PREFERRED] = group->has_preferred_leader;
    row[IS_UNDER_REPLICATED] = group->isr_count < factor;
    if (group->is_led) {
        int32_t min_isr = topic_image_settings(topic->image)->min_insync_replicas;
        min_isr = min_isr < factor ? min_isr : factor;
        row[LED_REPLICAS] = place->replica_count;
        row[IS_AT_MIN_ISR] = group->isr_count == min_isr;
        row[IS_UNDER_MIN_ISR] = group->isr_count < min_isr;
    }
}

/* The active controller stands in for the leader of a partition that has none. */
static void fill_row(const struct snapshot *snapshot, const struct topic_sample *topic,
                     int32_t number, int64_t *row)
{
    const struct group_sample *group = topic_sample_group(topic, number);
    const struct partition_sample *partition = &topic->partitions[number];
    assert(group->is_sampled);
    for (int column = 0; column < COLUMNS; column++) {
        row[column] = ABSENT;
    }
    if (group->is_led || (group->leader < 0 && snapshot->quorum.is_active_controller)) {
        fill_replication(topic, number, row);
    }
    if (partition->has_log && group->is_led) {
        row[END_OFFSET] = partition->log_end_offset;
        row[START_OFFSET] = partition->start_offset;
        row[LAST_STABLE_LAG] = partition->log_end_offset - partition->last_stable_offset;
    }
    if (partition->has_log) {
        row[LOG_SIZE] = partition->size_bytes;
        row[LOG_END_OFFSET] = partition->log_end_offset;
        row[LOG_SEGMENTS] = partition->segments;
    }
}

static void count_partition(const struct topic_sample *topic, int32_t number, const int64_t *row,
                            struct totals *totals)
{
    const struct partition_group *place = topic_image_group(topic->image, number);
    const struct group_sample *group = topic_sample_group(topic, number);
    totals->all++;
    totals->leaderless += group->leader < 0;
    totals->not_preferred += group->leader >= 0 && !group->has_preferred_leader;
    totals->local += group->is_local;
    totals->offline_replicas += group->is_offline;
    if (group->is_led) {
        assert(group->is_local && row[IS_AT_MIN_ISR] != ABSENT);
        totals->led++;
        totals->under_replicated += (double)row[IS_UNDER_REPLICATED];
        totals->at_min_isr += (double)row[IS_AT_MIN_ISR];
        totals->under_min_isr += (double)row[IS_UNDER_MIN_ISR];
        totals->reassigning += partition_group_moves(place);
    }
}

static void count_groups(const struct topic_sample *topic, struct totals *totals)
{
    for (uint32_t i = 0; i < topic->image->group_count; i++) {
        totals->groups += topic->groups[i].is_local;
        totals->led_groups += topic->groups[i].is_led;
        totals->quiesced_groups += topic->groups[i].is_quiesced;
        totals->recovering_groups += topic->groups[i].is_recovering;
    }
}

static void render_totals(struct exposition *out, const struct snapshot *snapshot,
                          const struct totals *totals)
{
    bool is_active = snapshot->quorum.is_active_controller;
    metric_gauge(out, "kafka_server_replicamanager_partitioncount", totals->local,
                 "Partitions with a replica here.");
    metric_gauge(out, "kafka_server_replicamanager_leadercount", totals->led,
                 "Partitions led here.");
    metric_gauge(out, "kafka_server_replicamanager_underreplicatedpartitions",
                 totals->under_replicated, "Partitions led here with a replica outside the ISR.");
    metric_gauge(out, "kafka_server_replicamanager_atminisrpartitioncount", totals->at_min_isr,
                 "Partitions led here whose ISR is at min.insync.replicas.");
    metric_gauge(out, "kafka_server_replicamanager_underminisrpartitioncount",
                 totals->under_min_isr,
                 "Partitions led here whose ISR is below min.insync.replicas.");
    metric_gauge(out, "kafka_server_replicamanager_reassigningpartitions", totals->reassigning,
                 "Partitions led here that are being reassigned.");
    metric_gauge(out, "kafka_server_replicamanager_offlinereplicacount", totals->offline_replicas,
                 "Local replicas that are corrupt or unreadable.");
    metric_gauge(out, "kafka_controller_kafkacontroller_globaltopiccount",
                 is_active ? (double)snapshot->topic_count : 0,
                 "Topics; 0 except on the active controller.");
    metric_gauge(out, "kafka_controller_kafkacontroller_globalpartitioncount",
                 is_active ? totals->all : 0, "Partitions; 0 except on the active controller.");
    metric_gauge(out, "kafka_controller_kafkacontroller_offlinepartitionscount",
                 is_active ? totals->leaderless : 0,
                 "Partitions without a leader; 0 except on the active controller.");
    metric_gauge(out, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
                 is_active ? totals->not_preferred : 0,
                 "Partitions whose leader is not preferred; 0 except on the active controller.");
    metric_gauge(out, "ottla_raft_groups", totals->groups, "Partition groups with a replica here.");
    metric_gauge(out, "ottla_raft_led_groups", totals->led_groups, "Partition groups led here.");
    metric_gauge(out, "ottla_raft_quiesced_groups", totals->quiesced_groups,
                 "Local partition groups that need no heartbeats.");
    metric_gauge(out, "ottla_raft_recovering_groups", totals->recovering_groups,
                 "Local partition groups that lost data and have not caught up yet.");
}

/* `cell` is the column's value in the first row. */
static void render_column(struct exposition *out, const struct snapshot *snapshot,
                          const int64_t *cell)
{
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        for (int32_t p = 0; p < topic->image->partition_count; p++, cell += COLUMNS) {
            if (*cell != ABSENT) {
                metric_partition_sample(out, topic->label, p, *cell);
            }
        }
    }
}

static void render_partitions(struct exposition *out, const struct snapshot *snapshot)
{
    struct totals totals = {0};
    size_t rows = 0;
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        rows += (size_t)snapshot->topics[t].image->partition_count;
    }
    int64_t *table = memory_new_zero(rows + 1, COLUMNS * sizeof *table);
    int64_t *row = table;
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        count_groups(topic, &totals);
        for (int32_t p = 0; p < topic->image->partition_count; p++, row += COLUMNS) {
            fill_row(snapshot, topic, p, row);
            count_partition(topic, p, row, &totals);
        }
    }
    assert(row == table + rows * COLUMNS);
    render_totals(out, snapshot, &totals);
    for (int column = 0; column < COLUMNS; column++) {
        const struct family *family = &partition_families[column];
        metric_family(out, family->name, METRIC_GAUGE, family->help);
        render_column(out, snapshot, table + column);
    }
    free(table);
}

/* A topic with a local replica has its series from the start, so that rate() sees the first
 * increase. */
static bool has_traffic_series(const struct topic_sample *topic)
{
    bool has = topic->traffic[TRAFFIC_PRODUCES] > 0 || topic->traffic[TRAFFIC_FETCHES] > 0;
    for (uint32_t i = 0; !has && i < topic->image->group_count; i++) {
        has = topic->groups[i].is_local;
    }
    return has;
}

void render_topics(struct exposition *out, const struct snapshot *snapshot)
{
    metric_family(out, "kafka_topic_partitions", METRIC_GAUGE, "Partitions of the topic.");
    for (size_t t = 0; snapshot->quorum.is_active_controller && t < snapshot->topic_count; t++) {
        metric_sample(out, snapshot->topics[t].label, snapshot->topics[t].image->partition_count);
    }
    for (int counter = 0; counter < TRAFFIC_COUNTERS; counter++) {
        const struct family *family = &traffic_families[counter];
        metric_family(out, family->name, METRIC_COUNTER, family->help);
        for (size_t t = 0; t < snapshot->topic_count; t++) {
            const struct topic_sample *topic = &snapshot->topics[t];
            if (has_traffic_series(topic)) {
                metric_sample(out, topic->label, (int64_t)topic->traffic[counter]);
            }
        }
    }
    render_partitions(out, snapshot);
}
