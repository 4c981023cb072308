/* The state and the counters of replicas. Everything is returned by value, and its pointers are
 * valid until the shard's next event. See replicas.h for threads. */
#ifndef OTTLA_BROKER_REPLICA_STATUS_H
#define OTTLA_BROKER_REPLICA_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/uuid.h"
#include "broker/replica/replicas.h"
#include "storage/partition_log.h"

struct data_dir;

/* ---- One replica ---------------------------------------------------------------------------- */

struct group_status {
    uint64_t id;
    struct shard *shard;
    struct topic_image *topic; /* null for the metadata log */
    bool leads;                /* and has applied its whole log */
    bool has_peers;            /* its applied membership has another node */
    bool is_offline;           /* its storage has failed or is corrupt */
    bool is_recovering;        /* it has lost its data, and does not vote yet */
    bool is_unconfirmed;       /* and it has confirmed no leader */
    bool is_restoring;         /* from a backup; it serves no client */
};

/* It is cheap enough for a request's path. */
struct group_status group_status(const struct group *group);

/* A partition's identity. */
struct partition_place {
    struct group *group;
    uint64_t group_id;
    struct shard *shard;
    struct topic_image *topic;
    int32_t number;
    bool leads;
};

/* As cheap. */
struct partition_place partition_place(const struct partition *partition);

/* Whether an online group needs no ticks, because it is idle or has one voter. */
bool group_is_quiesced(const struct group *group);

struct partition_stats {
    bool is_online; /* else all is zero */
    int32_t segments;
    int32_t open_transactions;
    int64_t start_offset;
    int64_t end_offset;
    int64_t last_stable_offset;
    int64_t local_bytes;
    int64_t delayed_records;
    int64_t remote_bytes; /* this and the next two only on the leader */
    int64_t upload_backlog_bytes;
    int64_t held_bytes; /* expired, but unread by a retention group */
};

/* `partition` may be null. */
struct partition_stats partition_stats(const struct partition *partition);

/* The data directory of an open replica, and its move to another one (KIP-113). */
struct replica_dirs {
    const struct data_dir *current;
    const struct data_dir *future; /* null: it does not move */
    double copied;                 /* the estimated part that is there, from 0 to 1 */
};

/* The partition's log must be open. */
struct replica_dirs replica_dirs(const struct partition *partition);

/* ---- A shard -------------------------------------------------------------------------------- */

struct shard_progress {
    unsigned pending_checkpoints;
    uint64_t delivered_bytes; /* of delayed records, since the start */
    uint64_t retention_ms;    /* monotonic: when retention last ran */
    uint64_t released_report; /* the highest argument of lost_tail_release */
};

/* The node's replicas that are not online. Any thread, while the node serves. */
int replicas_count_offline(const struct broker *broker);

/* Whether the node is a broker with a data directory that ignores case. On any thread. */
bool replicas_ignore_case(const struct broker *broker);

/* For each tick. */
struct shard_progress replicas_progress(const struct replicas *replicas);

struct cleaner_stats {
    uint64_t cleanings;
    uint64_t failures;
    uint64_t cleaning_ms;
    uint64_t read_bytes;
    uint64_t written_bytes;
    /* As of the latest scan: */
    uint64_t max_dirty_permille;
    uint64_t max_overdue_ms;
    uint64_t uncleanable_partitions;
    uint64_t purge_waiting_partitions; /* their expired tombstones wait for another replica */
};

/* Entries of producer state, one for each producer and partition. */
struct producer_counts {
    uint64_t entries;
    uint64_t idle_evictions;
    uint64_t early_evictions;
};

struct replicas_stats {
    uint64_t raft_log_bytes; /* of entries that are kept in memory for followers */
    size_t corrupt_groups;
    struct cleaner_stats cleaner;
    struct log_shard_stats logs; /* summed over the data directories */
    struct producer_counts producers;
    uint64_t waiting_catch_ups;
};

/* For a scrape. */
struct replicas_stats replicas_stats(const struct replicas *replicas);

/* A figure of a partition that the shard leads. */
struct partition_figure {
    struct uuid topic_id;
    int32_t partition;
    int64_t value;
};

/* Appends a struct partition_figure for each partition with remote segments: their size. */
void replicas_remote_bytes(const struct replicas *replicas, struct buffer *figures);

/* The same with the number of waiting delayed records. False if some are still being loaded. */
bool replicas_delayed_records(const struct replicas *replicas, struct buffer *figures);

/* The same for each replica, also a follower, with the bytes that were appended since the last
 * call. One with only a few is left for a later call. */
void replicas_take_written(struct replicas *replicas, struct buffer *figures);

/* Of a journal's writes, over the last seconds that had any. */
struct sync_latency {
    int32_t sustained_us; /* that each of them has reached; 0: there were too few */
    int32_t median_us;
    int32_t window_ms;
};

/* Of the data directory with that index. */
struct sync_latency replicas_sync_latency(const struct replicas *replicas, int dir);

/* A number of partition groups, and the first of them. */
struct group_count {
    uint64_t count;
    const struct group *first;
};

/* The shard's groups in which a replica waits for a catch-up. */
struct group_count replicas_waiting_catch_ups(const struct replicas *replicas);

/* The groups that this node leads while it is demoted or outside their first preferred rack, or
 * whose list has a rack without brokers. */
struct group_count replicas_unmet_preferences(const struct replicas *replicas);

/* Appends a struct sample_replicas_response_group for each replica of a topic, for the balancer. */
void replicas_sample_loads(const struct replicas *replicas, struct buffer *samples);

/* ---- The node ------------------------------------------------------------------------------- */

/* Whether the node counts for an ISR: it is registered, unfenced and reachable, or it is this
 * one. */
bool in_sync_is_online(const struct shard *shard, int32_t node);

/* A node lags if it has applied none of the committed metadata for this long. It is longer than a
 * round waits for leaders. */
enum { METADATA_LAG_MS = 3000 };

/* Whether this shard's metadata may be stale for that reason. It then deletes nothing. */
bool replicas_metadata_lags(const struct replicas *replicas);

/* Whether a shard has lagged for broker.session.timeout.ms, and fenced itself. Any thread. */
bool replicas_are_fenced(const struct broker *broker);

#endif
