/* Runs the schedule of a delay store on the partition's leader: one step, and one Raft entry, at a
 * time. Followers only apply these entries. A new leader reads the state from the schedule log.
 *
 * The leader advances both logs' start offsets, except during a catch-up. The intake log keeps
 * sorted batches until their producers expire, so that a new replica learns their sequences. A
 * page that fails its checksum stops the partition's deliveries, and the leader transfers
 * leadership. */
#ifndef OTTLA_BROKER_REPLICA_DELAY_DELAY_LEADER_H
#define OTTLA_BROKER_REPLICA_DELAY_DELAY_LEADER_H

#include "broker/replica/core/group.h"
#include "storage/delay/schedule_format.h"
#include "storage/log_prefetch.h"

struct delay_store;

/* A shard's leaders. */
struct delay_queue {
    struct list leaders;
    struct list ready; /* those that have a step to run */
    struct shard_task task;
    struct shard_timer retry;
    size_t pending_bytes;    /* of the steps in flight */
    uint64_t proposed_bytes; /* of all steps so far */
};

struct delay_leader {
    struct schedule_state state;
    struct list_link active; /* in delay_queue.leaders */
    struct list_link link;   /* in delay_queue.ready */
    struct shard_timer timer;
    struct log_prefetch prefetch;
    struct proposal proposal;
    struct buffer due_times; /* of the records in flight */
    size_t pending_bytes;    /* of the step in flight; 0: there is none */
    uint64_t step_ms;        /* monotonic time of the last step */
    uint64_t wake_ms;        /* of the timer */
    bool is_active;
    bool is_loaded;
    bool is_reading; /* it waits for a reader thread */
    bool has_more;   /* these three describe the last step */
    bool has_progressed;
    bool has_failed;
};

/* Makes the queue empty. */
void delay_queue_init(struct delay_queue *queue);

/* Stops the queue's timer and task; it must have no leaders. */
void delay_queue_end(struct delay_queue *queue);

/* This node has become the leader, or is no longer. */
void delay_leader_start(struct delay_store *store);
void delay_leader_stop(struct delay_store *store);

/* The intake log may have new records. Does nothing on a follower. */
void delay_leader_wake(struct delay_store *store);

/* Whether the topic is mirrored or being restored, so that nothing may be delivered. */
bool delay_leader_is_held(const struct delay_store *store);

/* The number of waiting records; 0 on a follower. Unsorted batches count with all their offsets. */
int64_t delay_leader_waiting(const struct delay_store *store);

#endif
