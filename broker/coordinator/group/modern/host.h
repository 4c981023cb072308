/* The services that consumer, share and streams groups need beyond struct coordinator_host. They
 * get its `owner`, and none calls back into the machine.
 *
 * A group has at most one call to another node in flight. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_HOST_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_HOST_H

#include "broker/config/keys.h"
#include "broker/coordinator/group/coordinator.h"

/* A request of the machine to the share coordinators or the controller. */
struct modern_remote_call {
    enum api_key api;    /* InitializeShareGroupState, DeleteShareGroupState or CreateTopics */
    const void *request; /* in its latest version; the host copies it */
    struct view group;
    uint64_t ticket;
    void *token; /* CreateTopics: of the client's request, whose rights apply */
};

struct modern_host {
    /* The value of a broker or group key for this group. A text is valid during the event. */
    int64_t (*number)(void *owner, struct view group, enum config_key key);
    struct view (*text)(void *owner, struct view group, enum config_key key);
    /* Finds a topic by name, or by id if the name is null, without regard to ACLs. The topic's name
     * is valid during the event. */
    bool (*topic)(void *owner, struct view name, struct uuid id, struct coordinator_topic *topic);
    /* Iterates over all topic names; `*cursor` starts at 0. The null view ends it. */
    struct view (*next_topic)(void *owner, uint32_t *cursor);
    /* A number that changes when a topic does. */
    uint64_t (*topics_version)(void *owner);
    /* Whether the sender of a request may describe the topic. A denial is not audited. */
    bool (*may_describe)(void *owner, void *token, struct view topic);
    /* The result comes later, through coordinator_call_done. */
    void (*call)(void *owner, const struct modern_remote_call *call);
};

/* The response to a remote call, with the request's topics and partitions in their order for share
 * state. It is null if none came. */
void coordinator_call_done(struct coordinator *coordinator, struct view group, uint64_t ticket,
                           const void *response, int64_t now_ms);

/* The `owner` of the machine's host. */
void *coordinator_owner(const struct coordinator *coordinator);

/* Appends the changes of all groups. The host calls it after one or more events. */
void coordinator_flush(void *self);

#endif
