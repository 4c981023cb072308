/* The data of one scrape, copied out of the shards so that the HTTP thread can render it.
 *
 * It is filled in phases. The HTTP thread starts a phase and leaves the snapshot alone until
 * done_fd is signalled:
 *   1. collect_metadata: shard 0 adds the topics, the brokers and the metadata log's Raft state,
 *      and every shard counts its consumer groups.
 *   2. collect_shards: every shard fills in its own partitions and consumer groups.
 *   3. end_offsets_request: shard 0 gets end offsets from other leaders, for consumer lag.
 *   4. lag_ages_request: shard 0 gets the ages of the first unconsumed records from their leaders.
 */
#ifndef OTTLA_FEATURES_HTTP_METRICS_SNAPSHOT_H
#define OTTLA_FEATURES_HTTP_METRICS_SNAPSHOT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "broker/replica/status.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/shard.h"
#include "storage/log_writer.h"
#include "broker/diagnostics/topic_traffic.h"
#include "raft/raft.h"

/* A partition group. The first three fields are valid without a local replica too. */
struct group_sample {
    bool is_sampled;
    int32_t leader; /* -1: none that is reachable */
    int32_t isr_count;
    bool has_preferred_leader;
    bool is_local;
    bool is_led;
    bool is_offline;
    bool is_recovering;
    bool is_quiesced;
};

struct partition_sample {
    bool has_log;     /* an open local replica: the log's figures are valid */
    bool has_end;     /* end_offset is valid: from that replica, or from the leader */
    bool is_consumed; /* a consumer group of this node has committed an offset */
    int32_t segments;
    int32_t open_transactions;
    int64_t start_offset;
    int64_t last_stable_offset;
    int64_t log_end_offset;
    int64_t size_bytes;
    int64_t end_offset;
    int64_t delayed_records; /* that wait; only on the leader */
    int64_t remote_bytes;    /* only on the leader, like the next */
    int64_t upload_backlog_bytes;
    int64_t held_bytes; /* for ottla.retention.groups; only on the leader */
};

struct topic_sample {
    struct topic_image *image; /* a reference */
    struct view label;
    struct group_sample *groups;         /* as image->groups */
    struct partition_sample *partitions; /* by number */
    _Atomic uint64_t traffic[TRAFFIC_VALUES];
};

struct committed_offset {
    int32_t partition; /* one that the topic has */
    int64_t offset;
    int64_t age_ms; /* of the first unconsumed record; -1: unknown */
};

/* A consumer group's offsets in one topic. */
struct consumed_topic {
    struct consumed_topic *next;
    struct topic_sample *topic;
    size_t count;
    struct committed_offset offsets[];
};

/* A consumer group, or one partition of a share group, which has only its lag in time. */
struct consumer_sample {
    struct consumer_sample *next;
    struct view id;
    struct view label;
    bool is_share;
    const struct share_outcomes *outcomes; /* of a share partition */
    int64_t members;
    struct consumed_topic *topics;
};

/* Work on a shard, one bounded slice in each turn of its loop. */
struct shard_job {
    struct mail mail;
    struct shard_task task;
    struct shard *shard;
    struct snapshot *snapshot;
    bool (*slice)(struct shard_job *job); /* returns whether there is more to do */
};

struct shard_sample {
    struct shard_job job;
    size_t next_topic; /* the job's position */
    int32_t next_partition;
    int32_t next_coordinator;
    int32_t next_share_coordinator;
    bool is_in_coordinator;
    struct picked_group *picked; /* of that coordinator, and not sampled yet; in the arena */
    int32_t next_transaction_coordinator;
    uint64_t transactional_ids;
    uint64_t open_transactions;
    struct arena arena; /* holds the consumers */
    struct consumer_sample *consumers;
    int64_t omitted_consumers;
    struct shard_counters counters;
    struct view error_counts; /* broker/net/clients/error_counts.h */
    uint64_t message_batches;
    uint64_t cpu_ns;
    uint64_t connections;
    uint64_t connections_waiting; /* for memory */
    struct producer_counts producers;
    uint64_t raft_log_bytes;
    uint64_t waiting_catch_ups;
    struct cleaner_stats cleaner;
    struct log_shard_stats logs;
    size_t corrupt_groups;
    const struct share_stats *share; /* of features/queues, in the arena */
    struct detail_sample *details;   /* null unless the snapshot has them */
};

struct quorum_sample {
    const char *state;
    int32_t leader;
    int32_t voted_for;
    uint64_t term;
    uint64_t commit_index;
    uint64_t last_index;
    bool is_active_controller;
};

struct snapshot {
    struct broker *broker;
    int done_fd;        /* an eventfd; not owned */
    bool has_details;   /* for the JMX exporter's names */
    atomic_int pending; /* jobs and calls of the current phase */
    struct arena arena; /* the HTTP thread's */
    struct shard_job first_shard_job;
    struct cluster_image *cluster; /* a reference */
    struct quorum_sample quorum;
    struct topic_sample *topics; /* sorted by name after phase 1 */
    size_t topic_count;
    struct shard_sample *shards;
    int shard_count;
    _Atomic uint64_t group_count;       /* after phase 1 */
    _Atomic int64_t running_bytes_left; /* of text about running groups */
    _Atomic int64_t idle_bytes_left;    /* and about the others, and share groups */
    struct end_offset_call *calls;      /* a list, in the arena */
    struct end_offset_call *next_call;  /* to be sent */
    struct age_call *age_calls;         /* a list, in the arena */
};

/* An empty snapshot. */
struct snapshot *snapshot_new(struct broker *broker, int done_fd);

/* Frees it; no shard may run a job of it any more. Null is allowed. */
void snapshot_free(struct snapshot *snapshot);

/* Zeroed memory that lives as long as the snapshot. HTTP thread only. */
void *snapshot_take(struct snapshot *snapshot, size_t count, size_t size);

/* After phase 1: sorts the topics and makes room for their samples. */
void snapshot_lay_out(struct snapshot *snapshot);

/* After snapshot_lay_out: the topic, or null. */
struct topic_sample *snapshot_topic(const struct snapshot *snapshot, struct view name);

/* Runs the job's slices on the shard. The caller has counted the job in `pending`. */
void snapshot_start_job(struct snapshot *snapshot, struct shard_job *job, struct shard *shard,
                        bool (*slice)(struct shard_job *job));

/* One of `pending` is done. The caller must not touch the snapshot afterwards. */
void snapshot_part_done(struct snapshot *snapshot);

/* The sample of the partition's group. */
static inline struct group_sample *topic_sample_group(const struct topic_sample *topic,
                                                      int32_t partition)
{
    assert(topic_image_has(topic->image, partition));
    return &topic->groups[topic->image->slots[partition]];
}

#endif
