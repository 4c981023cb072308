/* A partition is compared with the others of its topic that have a replica here, because followers
 * append what their leaders do. */
#include "broker/diagnostics/replica_checks.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/leader_rank.h"
#include "broker/metadata/partition_label.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/shard.h"
#include "broker/peer/directory.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "io/problems.h"

/* Partition groups of all shards. */
struct tally {
    uint64_t count;
    struct topic_image *topic; /* of the first one; a reference */
    uint64_t group_id;
};

struct replica_checks {
    pthread_mutex_t lock;
    uint64_t began_ms;
    bool has_shard[SHARDS_MAX];
    int shard_count;
    struct tally waiting;
    struct tally unmet;
    struct buffer written; /* struct partition_figure */
};

struct replica_checks *replica_checks_new(void)
{
    struct replica_checks *checks = memory_new_zero(1, sizeof *checks);
    pthread_mutex_init(&checks->lock, NULL);
    checks->began_ms = clock_monotonic_ms();
    return checks;
}

static void clear(struct replica_checks *checks)
{
    topic_image_unref(checks->waiting.topic);
    topic_image_unref(checks->unmet.topic);
    checks->waiting = checks->unmet = (struct tally){0};
    buffer_free(&checks->written);
    memset(checks->has_shard, 0, sizeof checks->has_shard);
    checks->shard_count = 0;
}

void replica_checks_free(struct replica_checks *checks)
{
    clear(checks);
    pthread_mutex_destroy(&checks->lock);
    free(checks);
}

static void tally_add(struct tally *tally, struct group_count found)
{
    if (tally->count == 0 && found.first != NULL) {
        const struct group_status status = group_status(found.first);
        tally->topic = status.topic != NULL ? topic_image_ref(status.topic) : NULL;
        tally->group_id = status.id;
    }
    tally->count += found.count;
}

static void report_tally(const struct replica_checks *checks, const struct tally *tally,
                         enum problem_kind kind, const char *words)
{
    if (tally->count > 0) {
        problem_find(kind,
                     ABOUT(checks, VIEW_LITERAL("replicas"),
                           .topic = tally->topic != NULL ? tally->topic->name : VIEW_NULL),
                     "%s: %" PRIu64 ", such as %s.", words, tally->count,
                     partition_label(tally->topic, tally->group_id).text);
    }
}

static int by_topic_and_bytes(const void *left, const void *right)
{
    const struct partition_figure *a = left;
    const struct partition_figure *b = right;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (a->value < b->value) - (a->value > b->value);
}

struct topic_writes {
    const struct partition_figure *top;
    double top_rate; /* in bytes per second, like the next */
    double other_rate;
};

static void check_topic(const struct replica_checks *checks, const struct shard *shard,
                        struct topic_writes writes)
{
    const struct broker *broker = shard->broker;
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, writes.top->topic_id);
    int32_t number = writes.top->partition;
    if (topic == NULL || !topic_image_has(topic, number) ||
        directory_get(broker->directory, topic_image_group(topic, number)->id).leader !=
            broker->node_id) {
        return;
    }
    int others = -1;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        others += partition_group_has(topic_image_group(topic, i), broker->node_id);
    }
    if (others <= 0 || writes.top_rate < PROBLEM_HOT_PARTITION_LIMIT * writes.other_rate / others) {
        return;
    }
    char name[300];
    (void)snprintf(name, sizeof name, "%.*s-%d", VIEW_PRINT(topic->name), number);
    problem_find(
        PROBLEM_HOT_PARTITION, ABOUT(checks, view_text(name), .topic = topic->name),
        "Partition %s is hot: it gets %.1f MiB/s, and %d others of its topic %.1f MiB/s together.",
        name, writes.top_rate / (1024 * 1024), others, writes.other_rate / (1024 * 1024));
}

static void check_writes(struct replica_checks *checks, const struct shard *shard, double seconds)
{
    struct partition_figure *all = (void *)checks->written.data;
    size_t count = checks->written.length / sizeof *all;
    int64_t busy_bytes =
        config_long(shard->broker->config, CONFIG_OTTLA_FINDINGS_BUSY_BYTES_PER_SECOND);
    size_t top = 0;
    while (top < count && (double)all[top].value / seconds < (double)busy_bytes) {
        top++;
    }
    if (top == count || busy_bytes == 0) {
        return;
    }
    qsort(all, count, sizeof *all, by_topic_and_bytes);
    for (size_t first = 0, end = 0; first < count; first = end) {
        struct topic_writes writes = {&all[first], (double)all[first].value / seconds};
        for (end++; end < count && uuid_equal(all[end].topic_id, all[first].topic_id); end++) {
            writes.other_rate += (double)all[end].value / seconds;
        }
        if (writes.top_rate >= (double)busy_bytes) {
            check_topic(checks, shard, writes);
        }
    }
}

/* This broker, or a replica of the first such group that would lead but for its demotion; or -1. */
static int32_t demoted_cause(const struct tally *unmet, const struct shard *shard)
{
    const struct cluster_image *cluster = shard->metadata->cluster;
    const struct topic_image *topic = unmet->topic;
    int32_t own_rank = topic != NULL ? leader_rank(cluster, topic, shard->broker->node_id) : 0;
    if (own_rank >= LEADER_RANK_DEMOTED) {
        return shard->broker->node_id;
    }
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        const struct partition_group *group = topic_image_group(topic, i);
        for (int32_t j = 0; group->id == unmet->group_id && j < group->replica_count; j++) {
            int32_t rank = leader_rank(cluster, topic, group->replicas[j]) - LEADER_RANK_DEMOTED;
            if (rank >= 0 && rank < own_rank) {
                return group->replicas[j];
            }
        }
    }
    return -1;
}

static void check_leaders(struct replica_checks *checks, const struct shard *shard)
{
    const struct cluster_image *cluster = shard->metadata->cluster;
    const struct topic_image *topic = checks->unmet.topic;
    struct view own = config_text(shard->broker->config, CONFIG_OTTLA_LEADER_RACKS);
    struct view rack = topic != NULL ? leader_unknown_rack(cluster, topic) : VIEW_NULL;
    if (own.length > 0 && !view_equal(own, cluster->leader_racks) &&
        cluster_image_setting(cluster, VIEW_EMPTY, CONFIG_OTTLA_LEADER_RACKS).data == NULL) {
        problem_find(PROBLEM_LEADERS_FILE, ABOUT(checks, VIEW_LITERAL("file")),
                     "This node has ottla.leader.racks=%.*s, but the cluster uses '%.*s'.",
                     VIEW_PRINT(own), VIEW_PRINT(cluster->leader_racks));
    }
    if (rack.data != NULL) {
        problem_find(PROBLEM_LEADERS_RACK,
                     ABOUT(checks, VIEW_LITERAL("rack"), .topic = topic->name),
                     "No broker has the rack %.*s, which ottla.leader.racks names for %.*s.",
                     VIEW_PRINT(rack), VIEW_PRINT(topic->name));
        return;
    }
    int32_t demoted = demoted_cause(&checks->unmet, shard);
    if (demoted < 0) {
        report_tally(checks, &checks->unmet, PROBLEM_LEADERS_UNMET,
                     "Partition groups whose leader is outside their preferred rack");
        return;
    }
    char words[120];
    (void)snprintf(words, sizeof words, "Broker %d is demoted. Partition groups %s", demoted,
                   demoted == shard->broker->node_id
                       ? "that it still leads"
                       : "whose leader is therefore outside their preferred rack");
    report_tally(checks, &checks->unmet, PROBLEM_LEADERS_DEMOTED, words);
}

static void judge(struct replica_checks *checks, const struct shard *shard)
{
    uint64_t now_ms = clock_monotonic_ms();
    report_tally(checks, &checks->waiting, PROBLEM_CATCH_UP_WAITING,
                 "Replicas that wait for their turn to copy from this leader");
    check_leaders(checks, shard);
    check_writes(checks, shard, (double)(now_ms - checks->began_ms + 1) / 1000);
    problems_end_pass(checks);
    checks->began_ms = now_ms;
    clear(checks);
}

void replica_checks_add(struct replica_checks *checks, struct shard *shard)
{
    pthread_mutex_lock(&checks->lock);
    if (!checks->has_shard[shard->number]) {
        checks->has_shard[shard->number] = true;
        tally_add(&checks->waiting, replicas_waiting_catch_ups(shard->replicas));
        tally_add(&checks->unmet, replicas_unmet_preferences(shard->replicas));
        replicas_take_written(shard->replicas, &checks->written);
        if (++checks->shard_count == shard->broker->shard_count) {
            judge(checks, shard);
        }
    }
    pthread_mutex_unlock(&checks->lock);
}
