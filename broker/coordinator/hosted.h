/* The runtime's state for one partition, shared by runtime.c (requests and timers), runtime_load.c
 * (the life of a machine) and runtime_append.c. */
#ifndef OTTLA_BROKER_COORDINATOR_HOSTED_H
#define OTTLA_BROKER_COORDINATOR_HOSTED_H

#include "base/buffer.h"
#include "broker/coordinator/runtime.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/log_reader.h"
#include "storage/log_prefetch.h"

enum hosted_state {
    HOSTED_IDLE,
    HOSTED_RESTARTING, /* an append failed: the load begins when no other is in flight */
    HOSTED_LOADING,
    HOSTED_READY,
};

/* A machine's state of known_tails.c: the reports to it that the metadata lacked. */
struct reported_tails {
    struct record_table *tails;
    struct record_table *topics; /* TopicRecords by name, of those that it did not know */
};

struct hosted {
    const struct coordinator_type *type;
    struct shard *shard;
    struct partition *partition;
    void *machine; /* while loading or ready */
    enum hosted_state state;
    struct log_reader reader;
    struct shard_task load;
    struct log_prefetch prefetch; /* of a load step that missed the page cache */
    struct shard_timer reload;
    struct shard_task flush;
    struct metadata_barrier barrier;
    struct reported_tails reported;
    uint64_t generation; /* counts the machines, so that none gets the results of another */
    uint64_t appended_batch_id;
    uint64_t committed_batch_id;
    unsigned appends; /* in flight */
    bool has_failed;  /* an append of a machine without `failed` did; it appends no more */
    bool is_closed;   /* freed when no append is in flight */
};

/* A shard's state of known_tails.c. */
struct known_tails {
    struct record_table *published; /* a reference to the metadata's, as the machines know it */
    struct buffer moves;            /* struct rewound_group, which own their group ids */
};

/* The shard's, and its release. */
struct known_tails *coordinators_tails(const struct shard *shard);
void known_tails_free(struct known_tails *tails);

/* Forgets the reports to a machine that has ended. */
void known_tails_forget(struct reported_tails *reported);

/* Calls tails_changed of one loaded machine, or of all on the shard. */
void hosted_tails_changed(struct hosted *hosted, const void *unused);
void coordinators_tails_changed(struct shard *shard);

/* Adds the changes of the machines' memory to the node's account. */
void coordinators_count_memory(struct shard *shard);

/* Creates the machine and starts to load it. */
void hosted_start(struct hosted *hosted);

/* Destroys the machine, if there is one. */
void hosted_stop(struct hosted *hosted);

/* Destroys the machine and loads a new one when the appends in flight have ended. */
void hosted_restart(struct hosted *hosted);

/* Frees a closed one unless an append is in flight. */
void hosted_release(struct hosted *hosted);

#endif
