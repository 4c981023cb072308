/* A share group's partitions at the share coordinators. The group notes each change before it asks
 * for it, so that no state exists that its record does not list.
 *
 * Its group epoch is the state epoch. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_SHARE_STATE_H
#define OTTLA_BROKER_COORDINATOR_GROUP_SHARE_STATE_H

#include "broker/coordinator/group/share/share.h"

enum share_partition_state { SHARE_ABSENT, SHARE_INITIALIZING, SHARE_INITIALIZED };

struct share_topic {
    UT_hash_handle hh;
    struct uuid id;
    struct view name;
    uint8_t *partitions; /* enum share_partition_state */
    int32_t count;
    int32_t first_count; /* partitions when the group first subscribed; later ones start at 0 */
    bool is_deleting;
};

struct share_state {
    struct share_topic *topics;
    bool needs_scan;           /* a subscribed partition may have no state */
    bool needs_call;           /* to initialize partitions, once their record is committed */
    uint64_t saved_changes;    /* modern_group.changes after its last record */
    int64_t next_scan_ms;      /* after a failure */
    enum api_key remote_api;   /* of the call in flight */
    struct modern_call *admin; /* the request that the call is for, which is deferred; or null */
};

/* Create and release group->share. */
void share_state_open(struct modern_group *group);
void share_state_close(struct modern_group *group);

/* Note and load the ShareGroupStatePartitionMetadata record. */
void share_state_save(struct modern_group *group);
void share_state_load(struct modern_group *group, struct view record);

/* The topic, or null. */
struct share_topic *share_topic(const struct modern_group *group, struct uuid id);

/* The topic, with room for that many partitions. One that was being deleted starts afresh. */
struct share_topic *share_topic_make(struct modern_group *group, struct uuid id, struct view name,
                                     int32_t partition_count);

/* Removes a topic, without noting it. */
void share_topic_remove(struct modern_group *group, struct share_topic *topic);

/* How many partitions from the first on are initialized. `topic` may be null. */
int32_t share_topic_ready_count(const struct share_topic *topic);

/* Notes the subscribed partitions that have no state as initializing. Returns whether any are. */
bool share_state_scan(struct modern_group *group);

/* Asks for the state of all deleting topics to go. The group's changes must be committed. */
void share_state_delete(struct modern_group *group);

/* modern_type.call_done. */
void share_state_call_done(struct modern_group *group, const void *response);

/* admin.c: completes group->share->admin with the result of its call. */
void share_admin_done(struct modern_group *group, struct modern_call *call, const void *response);

#endif
