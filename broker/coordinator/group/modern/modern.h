/* Consumer (KIP-848), share (KIP-932) and streams (KIP-1071) groups, as the rest of the group
 * coordinator sees them. Kafka calls these groups "modern". Their committed offsets are in the
 * offset store, under an Empty classic group of the same id that clients do not see. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_MODERN_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_MODERN_H

#include "broker/coordinator/group/machine.h"

struct list_groups_request;
struct list_groups_response;
struct modern_group;

/* The part of a machine that holds these groups. */
struct modern_groups *modern_groups_new(struct coordinator *coordinator);
void modern_groups_free(struct modern_groups *groups);

enum modern_replay { REPLAY_FOREIGN, REPLAY_TAKEN, REPLAY_UNREADABLE };

/* Takes a record of the log during the load, if it has one of their key types. */
enum modern_replay modern_replay(struct modern_groups *groups, struct view key, struct view value);

/* The events of coordinator.h. */
void modern_loaded(struct modern_groups *groups);
void modern_resign(struct modern_groups *groups);
void modern_tick(struct modern_groups *groups);
void modern_clock_set(struct modern_groups *groups, int64_t by_ms);
int64_t modern_next_deadline_ms(const struct modern_groups *groups);

/* The result of a BATCH_MODERN. */
void modern_batch_done(struct modern_groups *groups, const struct batch *batch,
                       enum kafka_error error);

/* Whether the API exists only for these groups. */
bool modern_serves(enum api_key api);

/* Handles the request if it has such an API, or is a classic request for one of these groups. */
bool modern_request(const struct request_context *request, const void *message);

/* coordinator_refuse for their APIs. */
void modern_refuse(enum api_key api, const void *request, enum kafka_error error,
                   struct arena *arena, void *response);

/* The group, or null. */
struct modern_group *modern_find(const struct modern_groups *groups, struct view id);

/* The number of groups, and of a group's members. */
size_t modern_group_count(const struct modern_groups *groups);
size_t modern_member_count(const struct modern_group *group);

/* Appends the groups that pass the filters to a list that has room for all. */
void modern_list(const struct modern_groups *groups, const struct list_groups_request *request,
                 struct arena *arena, struct list_groups_response *response);

/* The sender of OffsetCommit or TxnOffsetCommit. */
struct committer {
    struct view member_id;
    struct view instance_id;
    int32_t epoch;
    int16_t version;
    bool is_transactional;
};

/* Whether the member may commit an offset for the partition. */
enum kafka_error modern_check_commit(const struct modern_group *group,
                                     const struct committer *committer,
                                     const struct coordinator_topic *topic, int32_t partition);

/* Whether the sender of OffsetFetch may read the group's offsets. */
enum kafka_error modern_check_fetch(const struct modern_group *group, struct view member_id,
                                    int32_t epoch);

/* False for a share group. */
bool modern_has_offsets(const struct modern_group *group);

/* Whether a member is subscribed to the topic, so that its offsets must stay. */
bool modern_is_subscribed(const struct modern_group *group, struct view topic);

#endif
