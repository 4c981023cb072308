/* The lost tails that a shard's coordinators know, and the groups that they have moved back
 * (docs/internals/replication.md, "Lost tails"). The metadata has the tails, and a leader's report
 * may bring one sooner.
 *
 * A report is for one machine, and ends with it. A later machine would apply it to offsets that
 * another node has taken since, without knowing of it.
 *
 * Tails are matched by topic id, so the node's metadata need not have the topic yet. */
#ifndef OTTLA_BROKER_COORDINATOR_KNOWN_TAILS_H
#define OTTLA_BROKER_COORDINATOR_KNOWN_TAILS_H

#include "base/arena.h"
#include "broker/metadata/lost_tails.h"
#include "messages/rewind.h"

struct hosted;
struct shard;

/* A group that a lost tail has moved. */
struct rewound_group {
    bool is_share;
    struct view group;
    struct uuid topic_id;
    int32_t partition;
    int64_t from_offset; /* -1: it has only lost its members */
    int64_t to_offset;
};

/* Whether there is any. */
bool known_tails_exist(const struct hosted *hosted);

/* The topic of an offset: its id, or if that is zero, the id of its name. Zero: unknown. */
struct uuid known_tails_topic_id(const struct hosted *hosted, struct view name, struct uuid id);

/* As lost_tails_find. The metadata need not know the topic. */
struct lost_tail known_tails_find(const struct hosted *hosted, struct uuid topic_id,
                                  int32_t partition, int32_t valid_epoch);

/* Each adopts new tails and notifies the machines: those of the metadata, or of a PeerRewind. */
void known_tails_update(struct shard *shard);
void known_tails_report(struct hosted *hosted, const struct peer_rewind_request *request);

/* Logs the move, and keeps it for known_tails_take_moves. */
void known_tails_add_move(struct shard *shard, const struct rewound_group *move);

/* Only logs it. */
void known_tails_log_move(const struct shard *shard, const struct rewound_group *move);

/* Gives the response the moves in the request's partitions, each once. The arena has no limit. */
void known_tails_take_moves(struct shard *shard, const struct peer_rewind_request *request,
                            struct arena *arena, struct peer_rewind_response *response);

#endif
