/* A Kafka request from this broker to the leader of a partition, which may be this broker. Another
 * node gets it inside PeerForward. There is one attempt; the caller repeats it if it wants to. */
#ifndef OTTLA_BROKER_REQUEST_NODE_CALL_H
#define OTTLA_BROKER_REQUEST_NODE_CALL_H

#include <stdint.h>

#include "base/buffer.h"
#include "broker/net/shard.h"
#include "broker/peer/peers.h"

struct produce_response;
struct request;
struct request_sender;
struct topic_image;

struct node_call {
    int32_t node;
    int16_t api_key;
    int16_t api_version;
    uint64_t timeout_ms; /* for another node */
    /* Runs once, on the shard, never inside node_call or another callback. `response` is the API's
     * response struct, valid during the call. Null: none came, and the effect is unknown. */
    void (*done)(struct node_call *call, const void *response);
    const struct request_sender *sender; /* null: this node's own request */

    /* Private. */
    struct shard *shard;
    struct shard_task task;
    struct buffer body;
    struct peer_call peer;
    struct request *local;
};

struct produced_batch {
    int16_t error; /* NETWORK_EXCEPTION without a response */
    int64_t base_offset;
};

/* The live node that leads the partition, as far as is known here; -1: none. */
int32_t node_call_leader(const struct shard *shard, const struct topic_image *topic,
                         int32_t partition);

/* Encodes `message`, the API's request struct, and sends it at the end of this turn. */
void node_call(struct shard *shard, struct node_call *call, const void *message);

/* Produces a batch at the partition's leader, with acks=all. It sets the call's node and API. */
void node_call_produce(struct shard *shard, struct node_call *call, const struct topic_image *topic,
                       int32_t partition, struct view batch);

/* The result of that call, from the argument of `done`. */
struct produced_batch node_call_produced(const struct produce_response *response);

struct peer_forward_request;

/* peers_call for a PeerForward request. Sets its sender, which may be null, and the call's API. */
void node_forward(struct shard *shard, struct peer_call *call, const struct request_sender *sender,
                  struct peer_forward_request *request);

#endif
