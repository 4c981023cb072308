/* The copier: fetches the partitions that this broker leads from the source, and appends them.
 *
 * It stores no position: the local log end offset is the position. The next Fetch is in flight
 * while the last one's batches commit. After any failure it reads the local end again, and compares
 * the last local batch with the source's before it goes on. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_COPIER_H
#define OTTLA_FEATURES_MIRROR_COPY_COPIER_H

#include "features/mirror/copy/assignment.h"
#include "features/mirror/copy/session.h"

enum { COPIER_MAX_SOURCE_BROKERS = 1024 };

#define COPIER_LAST_COPY \
    "Save the records that only this cluster has; deleting the topic here copies it again."

/* A broker of the source, which has at most one Fetch in flight. */
struct source_broker {
    int32_t id;
    struct channel *channel; /* null: no Fetch is in flight */
    struct buffer response;  /* the last one; it holds the queued batches */
    uint64_t deadline_ms;
    uint64_t not_before_ms;
    int32_t rotation; /* the position in the assignment at which a request starts */
};

struct append_list {
    struct buffer appends; /* struct mirror_append */
    struct buffer copies;  /* the position of each in the assignment, as int32_t */
};

struct copier {
    struct mirror_session session;
    struct copy_assignment assignment;
    struct source_broker *brokers;
    int32_t broker_count;
    struct arena scratch; /* for one turn of the loop */
    struct append_list queued;
    struct append_list in_flight;
    struct last_failure connection_failure; /* the latest one */
    uint64_t next_lookup_ms;
    uint64_t throttled_until_us;
    bool is_abandoned; /* the node stops */
};

/* The thread's function. */
void copier_run(struct mirror_host *host);

/* appends.c: queues an append, at most one for each partition. */
void copier_queue(struct copier *copier, const struct copy *copy, struct mirror_append append);

/* appends.c: waits for the appends in flight, and starts the queued ones. */
void copier_flush(struct copier *copier);

/* appends.c: reads the unknown local positions. While sealing, it aborts open transactions too. */
void copier_probe(struct copier *copier);

/* appends.c: stops the partition's topic. */
void copier_stop_topic(struct copier *copier, struct copy *copy, const char *reason);

/* delayed_copy.c: while draining, stages the delayed records that wait at the source. No append may
 * be in flight. */
void copier_stage_delayed(struct copier *copier);

/* source_positions.c: looks up unknown leaders, and resolves offsets that were out of range. */
void copier_look_up(struct copier *copier);

/* fetch.c: sends a Fetch to each idle broker, as far as the throttle allows. */
void copier_send_fetches(struct copier *copier);

/* fetch.c: waits for responses until the deadline at most, and queues their batches. */
void copier_receive(struct copier *copier, uint64_t deadline_ms);

#endif
