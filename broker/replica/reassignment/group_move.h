/* A group that moves to other replicas, and who should lead it (docs/internals/replication.md:
 * placement).
 *
 * Happy path: the topic's image says where to; the nodes that are new open the group, empty; the
 * leader takes them in as learners, waits until they have caught up, makes the target the voters,
 * and has the metadata's leader told; the others then leave (unassigned.h). All of the state is the
 * image, Raft's members and move_epoch.h, so that whoever leads takes the next step.
 * Failures: a step that Raft refuses, or whose answer is lost, is taken again with the next tick.
 */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_GROUP_MOVE_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_GROUP_MOVE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/machine.h"
#include "broker/replica/peer_service.h"

struct replicas;
struct group;

/* A replica's part in a reassignment. */
struct group_move {
    struct list_link link; /* in the shard's `moving` */
    uint64_t told_ms; /* when the controller was last told of its completion */
    int32_t id; /* of the reassignment; 0: there is none */
    bool is_new; /* the responses so far were to another reassignment */
};

/* The group's place in its topic's image; null: it has no topic, or is none of it. */
const struct partition_group *group_place(const struct group *group);

/* The topic's image has changed, or the group begins: notes whether it moves. */
void group_move_note(struct group *group);

/* It moves no more, as it ends. */
void group_move_end(struct group *group);

/* Whether an answer to this leader comes from a node that shall be a voter and whose metadata do
 * not have the move yet. What it has of the group may be of an earlier stay there: it is about to
 * leave, with all that it promised, and to come anew. */
bool group_move_is_unknown(const struct group *group, const struct raft_message *message);

/* Takes the next step of the groups of the shard that move. */
void group_moves_tick(struct replicas *replicas, uint64_t now_ms);

/* With auto.leader.rebalance.enable, every leader.imbalance.check.interval.seconds: groups are
 * handed to their preferred leader. */
void group_balance_tick(struct replicas *replicas, uint64_t now_ms);

/* On a node that was struck off the list of brokers while it runs: clients are not told of it any
 * more, so that others shall lead the topics' groups that it leads. Once a second, as it may come
 * to lead again. */
void group_leave_tick(struct replicas *replicas, uint64_t now_ms);

#endif
