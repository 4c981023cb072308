/* The coordinator runtime: hosts a pure state machine on each partition of an internal topic.
 *
 * When this node becomes the leader, the runtime creates the machine and replays the partition's
 * log into it, in steps; requests get COORDINATOR_LOAD_IN_PROGRESS meanwhile. It then passes on
 * requests and timer ticks, appends the machine's records, and reports their commit in log order.
 * When leadership ends, the machine is destroyed. Everything runs on the partition's shard.
 */
#ifndef OTTLA_BROKER_COORDINATOR_RUNTIME_H
#define OTTLA_BROKER_COORDINATOR_RUNTIME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/view.h"
#include "broker/coordinator/common/exchange.h"
#include "broker/net/clients/client_memory.h"
#include "broker/net/shard.h"
#include "broker/replica/append.h"
#include "broker/replica/machine.h"
#include "messages/api_keys.h"
#include "messages/errors.h"

struct coordinator_call;
struct hosted; /* one partition's place for a machine */
struct image_change;
struct topic_image;

/* When a request needs proof that this node still leads (ReadIndex). */
enum coordinator_confirmation {
    CONFIRM_NEVER,
    CONFIRM_BEFORE, /* before the machine gets it */
    /* Before its response is given, unless a batch that was appended since has committed. The
     * response must live as long as the call. */
    CONFIRM_AFTER,
};

/* One kind of coordinator. `machine` is the result of `create`: the pure state machine, so that its
 * own functions serve here, unless its host has to act too. */
struct coordinator_type {
    const char *topic;
    const char *subjects;  /* for log lines, such as "consumer groups" */
    bool has_memory_share; /* its state counts in this one */
    enum client_memory_kind memory_kind;
    void *(*create)(struct hosted *hosted);
    /* Responds to every open call and releases the machine. */
    void (*destroy)(void *machine);
    /* A record of the log, during the load. `producer_id` is -1 outside a transaction. */
    void (*replay)(void *machine, int64_t producer_id, struct view key, struct view value);
    /* A transaction marker, during the load or later. May be null. */
    void (*marker)(void *machine, int64_t producer_id, bool commit);
    void (*loaded)(void *machine, int64_t now_ms);
    /* The machine responds once, now or later, through hosted_answer. */
    void (*request)(void *machine, struct coordinator_call *call);
    /* Ends a call with an error, without a machine. */
    void (*reject)(struct coordinator_call *call, enum kafka_error error);
    enum coordinator_confirmation (*confirmation)(const struct coordinator_call *call);
    /* Runs at the end of each turn of the event loop in which the machine had an event, so that it
     * can append all its changes in one batch. May be null. */
    void (*flush)(void *machine);
    void (*committed)(void *machine, uint64_t batch_id, int64_t now_ms);
    /* Null: the machine cannot undo a batch, so a failed append destroys and reloads it. */
    void (*failed)(void *machine, uint64_t batch_id, enum kafka_error error, int64_t now_ms);
    void (*tick)(void *machine, int64_t now_ms);
    /* Wall clock; INT64_MAX: none. */
    int64_t (*next_deadline_ms)(const void *machine);
    /* The wall clock jumped by this much; deadlines move with it. */
    void (*clock_set)(void *machine, int64_t by_ms);
    /* May be null. */
    void (*topic_deleted)(void *machine, const struct topic_image *topic, int64_t now_ms);
    /* May be null. */
    void (*topic_grown)(void *machine, const struct topic_image *topic, int32_t old_count,
                        int64_t now_ms);
    /* known_tails.h has new lost tails, or had some when the machine was loaded. May be null. */
    void (*tails_changed)(void *machine, int64_t now_ms);
};

/* A request to a coordinator. Callers embed it; it and `arena` live until `answered` has run. */
struct coordinator_call {
    const struct coordinator_type *type;
    enum api_key api;
    const void *request;
    struct coordinator_context context; /* the runtime sets its time, token and arena */
    struct arena *arena;
    void (*answered)(struct coordinator_call *call, enum api_key api, const void *response);
    /* Whether the client may use the topic in this call; on the coordinator's shard. Null: yes. */
    bool (*may_use_topic)(struct coordinator_call *call, struct shard *here, struct view topic);
    const void *client; /* for may_use_topic */

    /* Private to the runtime. */
    struct confirm confirm;
    struct shard *shard;
    uint64_t group_id;
    int32_t partition;
    uint64_t earlier_batch_id; /* the last batch appended before the machine got the call */
    const void *response;
};

/* The partition that coordinates a consumer group: Java's String.hashCode without its sign bit,
 * modulo the partition count. Kafka takes the absolute value, but stored offsets depend on this. */
int32_t coordinator_partition_for(struct view group_id, int32_t partition_count);

/* The same for a transactional id, with the absolute value as in Kafka. */
int32_t coordinator_partition_for_transaction(struct view id, int32_t partition_count);

/* The partition of a consumer group in this cluster, whose metadata selects one of these rules. */
int32_t coordinator_partition_of_group(const struct shard *shard, struct view group_id,
                                       int32_t partition_count);

/* Creates and releases the shard's runtime. */
void coordinators_open(struct shard *shard);
void coordinators_close(struct shard *shard);

/* Makes a partition group that is about to open host machines of this type. */
void coordinators_prepare(struct shard *shard, struct group_start *start,
                          const struct coordinator_type *type);

/* Passes the call to the machine of a partition on this shard. `answered` runs exactly once, now or
 * later. A partition that is led elsewhere or is loading rejects it with the matching error. */
void coordinators_call(struct shard *shard, uint64_t group_id, int32_t partition,
                       struct coordinator_call *call);

/* The partition's machine if it is of this type, on this shard and loaded; else null. */
void *coordinators_machine(struct shard *shard, const struct coordinator_type *type,
                           uint64_t group_id, int32_t partition);

/* Notifies the shard's machines that a topic has more partitions. */
void coordinators_topic_grown(struct shard *shard, const struct image_change *change);

/* Tells the shard's machines that a topic was deleted. */
void coordinators_topic_deleted(struct shard *shard, const struct topic_image *topic);

/* The services for a machine. `owner` is its struct hosted. */

/* Appends the batch after all earlier ones. The result is reported later, never from inside. */
void hosted_append(void *owner, const struct coordinator_batch *batch);

/* The size above which an append fails. */
size_t hosted_max_batch_bytes(void *owner);

/* Responds to the call that is the token. */
void hosted_answer(void *owner, void *token, enum api_key api, const void *response);

/* The shard that the machine runs on. */
struct shard *hosted_shard(const struct hosted *hosted);

/* The machine itself, once `create` has returned. */
void *hosted_machine(const struct hosted *hosted);

/* The coordinator epoch, which is the partition's leader epoch. */
int32_t hosted_epoch(const struct hosted *hosted);

/* Another node knows this coordinator epoch. If it is a later one, the machine is destroyed inside
 * the call, and the next has a higher epoch. Not during an event. */
void hosted_pass_epoch(struct hosted *hosted, int32_t epoch);

/* A number that rises with each machine of the partition, also within one coordinator epoch. */
uint64_t hosted_generation(const struct hosted *hosted);

/* The barrier that proves the metadata to be newer than the state that the machine has loaded. */
struct metadata_barrier *hosted_barrier(struct hosted *hosted);

/* Brackets an event that reaches a loaded machine from outside the runtime. The first returns the
 * time of the event. */
int64_t hosted_begin_event(struct hosted *hosted);
void hosted_end_event(struct hosted *hosted);

#endif
