/* The interface between a broker and the mirror service (copy/). The service is a Kafka client of
 * both clusters. It runs on two threads for each mirror, which may block, and which are restarted
 * whenever the mirror's record changes. */
#ifndef OTTLA_FEATURES_MIRROR_HOST_H
#define OTTLA_FEATURES_MIRROR_HOST_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/losses.h"
#include "messages/mirrors.h"
#include "protocol/mirror.h"

struct dial_security;

/* Batches are in the channel's buffer, in the broker's, and in appends with their overhead. */
enum { MIRROR_BATCH_COPIES = 4 };

enum mirror_role {
    MIRROR_COPIER,      /* copies the partitions that this broker leads */
    MIRROR_COORDINATOR, /* syncs topics, group offsets and ACLs; active on one broker */
    MIRROR_ROLES
};

/* The fields are those of broker/replica/import.h. */
struct mirror_staging {
    enum staging_step step;
    struct view batches;
    int64_t position;
    int64_t final_offset;
    int64_t first_offset;
};

/* The fields are those of broker/replica/import.h. */
struct mirror_append {
    uint64_t group_id;
    int32_t partition;
    int64_t expected_end; /* -1: any */
    struct view batches;
    int64_t log_start;
    bool aborts_transactions;
    struct mirror_staging staging; /* runs first */

    int16_t error;
    int64_t start_offset;
    int64_t end_offset;
};

/* A thread's status, for DescribeMirrors and the metrics. */
struct mirror_report {
    struct arena arena;
    struct describe_mirrors_response_progress *progress; /* sorted by topic */
    int32_t progress_count;
    struct describe_mirrors_response_problem *problems;
    int32_t problems_count;
    int64_t synced_ms; /* the wall time of the coordinator's last sync; 0: none */

    /* As in DescribeMirrors. */
    int64_t check_id;
    int32_t pause_ms;
    bool is_incomplete;
    struct losses losses;
    struct losses pending;
    struct losses warnings;
    struct losses restarts;
};

/* The coordinator's memory of what it has copied. It outlives a restart of the thread. */
struct mirror_memos {
    struct buffer offsets;
    struct buffer acls;
    bool has_acls;        /* or they are still to be found by their marks */
    uint64_t source_hash; /* of the id of the cluster that both are about */
};

/* A mirror's handling of a config of its source. */
enum mirror_key {
    MIRROR_KEY_STAYS,          /* behind, and is named */
    MIRROR_KEY_IS_MOOT,        /* it arrives in another way, or has no effect */
    MIRROR_KEY_LIMITS_ACCESS,  /* it stays, and decides who gets in */
    MIRROR_KEY_LIMITS_RECORDS, /* it stays, and decides how long records do */
    MIRROR_KEY_TRAVELS,
    MIRROR_KEY_GUARDS_RECORDS, /* it travels, and may delete records */
};

struct mirror_host {
    const struct mirror_record *mirror;
    int interrupt_fd; /* readable when the threads must end */
    struct mirror_memos memos;
    _Atomic size_t memory_bytes; /* for batches in flight */
    size_t max_response_bytes;
    _Atomic int64_t check_id; /* the latest that a client has asked for */

    /* The way into this cluster, as in http/api/call.h. Requests have the node's rights. */
    const char *address;
    int32_t port;
    struct uuid incarnation;
    int (*connect_local)(struct mirror_host *host);
    const struct dial_security *dial;

    /* Starts appends to distinct partitions, and copies their batches. */
    void (*begin_appends)(struct mirror_host *host, const struct mirror_append *appends,
                          int32_t count);
    /* Waits for those appends and stores their results. It must follow each begin_appends. False
     * if the node stops first; no further append may begin then. */
    bool (*end_appends)(struct mirror_host *host, struct mirror_append *appends);
    /* carried_check_acls for this node. */
    void (*check_acls)(struct mirror_host *host, size_t acl_count, struct losses *losses);
    /* By broker/config/moves.txt. The resource type is that of DescribeConfigs. */
    enum mirror_key (*key_fate)(int resource_type, const char *name, const char *value);
    /* This node's value for listener.name.NAME.KEY, or else for KEY. Null for a password. */
    const char *(*listener_value)(struct mirror_host *host, const char *name);
    /* Whether the nodes keep their rights beside any ACL on the cluster resource. */
    bool (*takes_cluster_acls)(struct mirror_host *host);
    /* Replaces the thread's report, and takes over its arena. */
    void (*publish)(struct mirror_host *host, enum mirror_role role, struct mirror_report report);
};

struct mirror_service {
    /* Each returns once interrupt_fd is readable. */
    void (*run[MIRROR_ROLES])(struct mirror_host *host);
};

#endif
