/* The one table of what the broker serves: API key and handler. The versions are those of
 * protocol/api_table.h: what a stock Kafka 4.4 broker offers for that key, and the legacy versions
 * (legacy/versions.h). Dispatch and ApiVersions come from here; a key is listed only when it is
 * served right. Private keys, of requests between nodes, are served to connections that said hello,
 * and never listed. A feature adds its own rows (broker/feature.h).
 */
#ifndef OTTLA_BROKER_API_DISPATCH_H
#define OTTLA_BROKER_API_DISPATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "broker/api/access.h"
#include "broker/request/request.h"

struct api;

struct service {
    int16_t key;
    /* Where it is served: a set of the flags in columns.h. */
    uint8_t scope;
    struct access access;
    /* Takes the request on its connection's shard, with its message decoded; ends in
     * request_answer, perhaps much later and on another shard. */
    void (*handle)(struct request *request);
    /* Not null: only the node that leads the metadata log can run it, so that others pass it on
     * (broker/api/forward.h). Answers it with this error when that cannot be done. */
    void (*refuse)(struct request *request, int16_t error);
    /* Not null: looks at what can be told on the node alone that the client asks, before all else.
     * False: it has answered. */
    bool (*check)(struct request *request);
    /* What comes behind it on its connection is to see what it changed (request_order.h), and where
     * it was passed on to it is not asked again. Not set for what waits for a group's members. */
    bool changes;
    /* Part of a client's ordinary traffic. It is left out of the audit log, and on a busy shard it
     * passes the other requests, whose cost may grow with the cluster. */
    bool is_routine;
    /* It reads or changes a group's offsets by topic name (groups/topic_names.h). */
    bool names_offsets;
    /* Responds to a request that fails ACCESS_WHOLE. Null: `refuse` does, or else the response has
     * only its top-level error. */
    void (*deny)(struct request *request, int16_t error);
};

extern const struct request_dispatcher api_dispatcher;

/* Null when the key is not served on any listener. */
const struct service *service_find(const struct broker *broker, int16_t key);

/* Whether the key is served on a listener of controllers: besides what nodes say to each other,
 * what is about the nodes themselves, settings and moves: what tools ask with
 * --bootstrap-controller. */
bool service_for_controllers(const struct broker *broker, int16_t key);

/* Whether the key is served on all other listeners: as on a stock broker's. */
bool service_for_brokers(const struct broker *broker, int16_t key);

/* The last version that is served: the one that a stock broker lists, if it lists the key. */
int16_t service_last_version(const struct api *api);

/* What may be asked inside the cluster: what is passed on to the leader of the metadata log, and
 * what nodes alone ask of it. Null when there is none. */
const struct service *service_find_inside(const struct broker *broker, int16_t key);

/* The rows of the core, in order of keys. */
const struct service *service_table(size_t *count);

#endif
