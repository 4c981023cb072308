/* A small scripted cluster with one topic and one producer, for scenarios whose faults need
 * a particular order, or an operator who does not wait for all nodes. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_SCENARIO_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_SCENARIO_H

#include "broker/replica/core/partition.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/node.h"

#define TOPIC "rolled-back"

enum { PARTITIONS = 3, MAX_RECORDS = 2048, STEP_MS = 50, LIVENESS_STEPS = 1200 };

/* The serial number at each offset; 0: none. */
struct contents {
    uint64_t serials[MAX_RECORDS];
};

/* Zero outside scenario_run. */
struct scenario {
    struct caller caller;
    uint64_t serial;       /* of the request in flight */
    int partition;         /* likewise */
    uint64_t term;         /* likewise: of its leader */
    uint64_t unclean_term; /* likewise: of the grant that its leader knows */
    int partition_count;   /* PARTITIONS, unless the script changes it */
    int16_t replication_factor;
    bool logs_may_differ;
    void (*acknowledged)(int64_t offset);
    void (*stepped)(void); /* may be null */
};

extern struct scenario scenario;

/* Runs the script in a new world. It calls cluster_start and fills in `scenario`. */
void scenario_run(uint64_t seed, bool verbose, void (*script)(void));

/* Null if the node is down or has none. */
struct partition *scenario_replica_on(const struct sim_node *node, int partition);

/* The running node that leads after the latest unclean election, in the highest term; or null. */
struct sim_node *scenario_leader_of(int partition);

/* Reads a whole log of the node. */
void scenario_read_log(const struct sim_node *node, struct partition_log *log,
                       struct contents *out);

/* Sends one record with acks=all. */
void scenario_produce(int partition, const struct sim_node *leader);

/* Sets the node's wall clock up to three hours ahead or behind. */
void scenario_set_clock(struct sim_node *node);

/* Starts a checkpoint of each replica on the running node. */
void scenario_checkpoint(struct sim_node *node);

/* Lets STEP_MS pass. */
void scenario_step(void);

/* Produces and transfers leaderships for a random number of steps. */
void scenario_work(uint64_t max_steps, bool crashes);

/* Waits until the cluster is whole. The first call creates the topic. */
void scenario_settle(void);

/* Whether a copy of a diverged replica on the disk has the record. */
bool scenario_is_kept_aside(const struct sim_disk *disk, uint64_t serial);

#endif
