/* The balancer's runtime, on shard 0 of the active controller: it samples the brokers, and runs
 * balance_step as a metadata command. Until it is enabled or asked, or a topic lacks replicas, it
 * sends nothing. A failed sample or command is not retried, because the next step starts afresh. */
#ifndef OTTLA_FEATURES_BALANCE_BALANCER_H
#define OTTLA_FEATURES_BALANCE_BALANCER_H

#include "base/list.h"
#include "broker/node.h"

struct model;

struct sample_wait {
    struct list_link link;
    void (*done)(struct sample_wait *wait);
};

/* Starts a step if one is due. */
void balancer_tick(struct broker *broker, uint64_t now_ms);

/* Calls `done` when the samples are recent, or at once if this node cannot take any. */
void balancer_await_samples(struct broker *broker, struct sample_wait *wait);

/* The model of this node's metadata image. */
struct model balancer_model(struct broker *broker, struct arena *arena);

/* Makes the next step due, after a change of the requests. */
void balancer_wake(struct broker *broker);

/* After the shards are closed. */
void balancer_free(struct broker *broker);

#endif
