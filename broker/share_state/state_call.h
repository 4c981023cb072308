/* A request from this broker to the share coordinators: InitializeShareGroupState,
 * ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState or ReadShareGroupStateSummary.
 * The call creates __share_group_state if it is missing, sends each partition to its coordinator,
 * and retries retriable errors until the timeout. */
#ifndef OTTLA_BROKER_SHARE_STATE_STATE_CALL_H
#define OTTLA_BROKER_SHARE_STATE_STATE_CALL_H

#include <stdint.h>

#include "base/arena.h"
#include "messages/api_keys.h"

struct shard;

struct share_state_call {
    enum api_key api;
    const void *request; /* the API's request struct in its latest version; lives until `done` */
    struct arena *arena; /* for the call's state and the response: unlimited, lives until `done` */
    uint64_t timeout_ms;
    /* Runs once, on the shard, never inside share_state_call. `response` is the API's response
     * struct, in the arena, with the request's topics and partitions in their order. A partition
     * whose coordinator did not respond in time has COORDINATOR_NOT_AVAILABLE. */
    void (*done)(struct share_state_call *call, const void *response);
    /* False ends the retries, as the timeout does. May be null. */
    bool (*is_wanted)(struct share_state_call *call);
};

/* Starts the call on this shard. */
void share_state_call(struct shard *shard, struct share_state_call *call);

/* The life cycle of a shard's calls. After the stop, each call ends without a further attempt. */
void share_state_calls_open(struct shard *shard);
void share_state_calls_stop(struct shard *shard);
void share_state_calls_close(struct shard *shard);

#endif
