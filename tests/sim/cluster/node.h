/* A simulated node: the broker as it is, on a disk, a clock, a network and event loops that are
 * simulated. What it does happens in its context (node_enter): its disk and its clock are in use.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_NODE_H
#define OTTLA_TESTS_SIM_CLUSTER_NODE_H

#include <stdbool.h>
#include <stdint.h>

#include "server/broker.h"
#include "tests/sim/cluster/late/lateness.h"
#include "tests/sim/cluster/network.h"

struct partition;
struct sim_disk;
struct shard_timer;

/* The loop of one shard. */
struct sim_loop {
    struct sim_node *node;
    struct shard *shard;
    struct shard_timer **timers;
    uint64_t *due_ns;            /* of each timer */
    size_t timer_count;
    size_t timer_capacity;
    uint64_t tick_ns;            /* of the next tick */
    uint64_t next_ns;            /* nothing is due before; 0: it is to be looked for */
};

struct sim_node {
    int32_t id;
    struct config *config;       /* of its process now, or the one before */
    int shard_count;
    int elections_most;
    uint64_t admitted_bytes;     /* of what clients write at once; 0: as usual */
    unsigned controller_port;
    unsigned journal_choice;     /* journals.h */
    char lost_journals[80];      /* their ids */
    struct uuid lost_dirs[3];    /* by index: whose journal is lost, until its mark is removed */
    unsigned torn_starts;        /* so many of its next starts lose their power */
    struct broker *broker;       /* null: it is down */
    unsigned life;               /* counts starts and ends */
    uint64_t start_ns;           /* of the process */
    bool is_paused;
    bool is_off;                 /* the whole machine */
    uint64_t journal_turns;
    unsigned strays_life;        /* the last one whose start could not list or remove its strays */
    bool writers_fail_lookups;   /* the journal and the log writer too, not only the shards */
    unsigned snapshot_life;      /* the last one whose registration caused a snapshot */
    struct {
        unsigned life;
        uint64_t max_id, earlier_max_id;
    } opened;                    /* partition groups, for check_recovery.c */
    bool lost_disk;              /* or a part of it, and has not caught up since */
    bool has_had_loss;           /* lost_disk was set once */
    bool lost_metadata;          /* the same for its replica of the metadata log */
    uint64_t metadata_to_regain; /* the Raft index that it had, if it is unaware of the loss */
    bool needs_repair;           /* a log or the journal may be corrupt, until lost_disk ends */
    bool lost_tail;              /* caching/caching.h */
    bool has_flipped_bits;       /* corruption/bit_flips.h */
    bool has_had_flips;
    bool is_away;                /* and no fault's end starts it */
    bool missed;                 /* something was due while it was paused */
    uint64_t gathers_ns;         /* it reads until then, and runs its loops once for all of it */
    bool bad_disk;               /* it fails or is full, so that a start may fail */
    bool is_running;             /* its loops are being run now */
    uint64_t run_ns;             /* when it is to be run next; UINT64_MAX: not known */
    uint64_t call_ns;            /* when the latest call comes; UINT64_MAX: there is none */
    bool journal_has_work;       /* something was submitted, or it is time to look */
    bool writer_has_work;
    bool journal_due;
    bool writer_due;
    uint32_t disk_us;            /* the longest usual write */
    uint64_t disk_stall_ns;      /* nothing is written before that */
    uint64_t logs_stall_ns;      /* the same for the log writer alone */
    unsigned hung_dirs;          /* a bit for each directory whose journal and writer do not run */
    struct {
        int64_t delivered;
        unsigned frozen_checks;
    } metadata;                  /* for check_metadata.c */
    struct lateness lateness;
    int64_t wall_ahead_ms;
    struct sim_disk *disk;
    struct sim_disk *absent_disk; /* losses/absent_disk.h; null as a rule */
    bool is_disk_copied;          /* that one is a volume snapshot */
    void (*torn)(void *context, uint64_t life); /* its power went while it wrote */
    struct sim_loop loops[SHARDS_MAX];
    int loop_count;
    unsigned next_loop;          /* for the next connection */
};

struct cluster {
    struct sim_node nodes[NODES_MAX]; /* by number, from 0; ids count from 1 */
    int count;
    int controller_count;        /* the first nodes are only controllers; 0: all are brokers */
    int session_timeout_ms;      /* of brokers; 0: the shortest that fences for lag */
    int replica_lag_ms;          /* replica.lag.time.max.ms; 0: one second */
    int checkpoint_ms;           /* checkpoint.interval.ms; 0: five seconds */
    uint64_t journal_bytes;      /* 0: as configured */
    uint64_t memory_bytes;       /* the budget; 0: as configured */
    int rack_count;              /* 0: none; else node N is in rack N % rack_count */
    bool changes_voters;         /* on metadata: at the beginning the first node votes alone */
    bool has_one_voter;          /* and never another one: the others are brokers around it */
    bool joins_itself;           /* who does not vote asks for it (controller.quorum.auto.join) */
    bool is_ephemeral;           /* ottla.log.dir.ephemeral */
    bool keeps_topics;           /* log.retention.ms=-1 */
    bool shares_groups;          /* partitions that are added join existing partition groups */
    bool has_had_faults;
    int added_partitions;        /* that were asked for, in the work topic */
    int64_t first_batch_ms;      /* of the metadata log; 0 until it is committed */
};

extern struct cluster cluster;

/* So many nodes with empty disks, none of them started. */
void cluster_start(int count, bool changes_voters, bool has_one_voter, uint64_t seed);

/* The nodes that are not only controllers. They come last. */
int cluster_broker_count(void);

/* Kills and forgets all. */
void cluster_end(void);

/* The node of this id, or null. */
struct sim_node *node_find(int32_t id);

/* Its replica of a partition; null if it is down or has none. */
struct partition *node_replica(const struct sim_node *node, const char *topic, int partition);

/* Starts the node's process. */
void node_start(struct sim_node *node);

/* The process is killed; with `power`, what was not synced may be lost. */
void node_kill(struct sim_node *node, bool power);

/* Controlled shutdown, as after SIGTERM; its supervisor starts it again when it has exited. */
void node_terminate(struct sim_node *node);

/* Its power goes in the middle of the disk's operation after so many more; `torn` runs then. */
void node_tear(struct sim_node *node, uint64_t operations,
               void (*torn)(void *context, uint64_t life));

/* Its disk is full but for so many bytes, or fails every change from now on, or is well again. A
 * process that sees it starts again when its disk takes writes, as the real one does. */
void node_fill_disk(struct sim_node *node, uint64_t room_bytes);
void node_break_disk(struct sim_node *node);

/* Its disk cannot be read any more, or with `part` only some of the bytes of one of its files. */
void node_break_reads(struct sim_node *node, bool part);
void node_mend_disk(struct sim_node *node);

/* Its whole data directory is lost; the node is down. */
void node_lose_disk(struct sim_node *node);

/* Whether the file has the checkpoint of the metadata log, or those of a data directory. */
bool node_is_checkpoint(const char *path);

/* Tells the models that a fault has hit such a file. */
void node_lose_checkpoint(struct sim_node *node, const char *path);

/* Whether a node rejects its start if this file is old or corrupt. */
bool node_needs_at_start(const char *path);

/* A bit of one of its checkpoints flips; the node is down. */
void node_rot_checkpoint(struct sim_node *node, bool may_hit_metadata);

/* The process is stopped, or goes on. */
void node_pause(struct sim_node *node, bool paused);

/* Runs the loops after so long. */
void node_wake(struct sim_node *node, uint64_t wait_ns);

/* The node that is run now; null between events. */
struct sim_node *node_current(void);

/* For the network: callbacks of this place run between the two. Clients have no context. */
void node_enter_place(int place);
void node_leave_place(int place);
bool node_place_is_paused(int place);
bool node_place_is_off(int place);

/* A new connection, as network.accept. */
bool node_accept(struct wire *wire, int place, int from, unsigned port, struct wire_end *end);

/* The first kind that the node's table of problems holds, or null. Between events only. */
const char *node_held_problem(const struct sim_node *node);

#endif
