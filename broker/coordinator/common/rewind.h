/* The search of a coordinator for the groups that a PeerRewind request concerns. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_REWIND_H
#define OTTLA_BROKER_COORDINATOR_COMMON_REWIND_H

#include "base/arena.h"
#include "messages/rewind.h"

enum { REWIND_MAX_MOVES = 1024 };

/* Start it zeroed, and set the first two fields. */
struct rewind {
    struct peer_rewind_request *request; /* after rewind_sort */
    struct arena *arena;                 /* without a limit */
    struct peer_rewind_response response;
    const struct peer_rewind_request_tail **tails; /* one for each move of the response */
    size_t bytes;
};

/* Orders the tails for rewind_find. */
void rewind_sort(struct peer_rewind_request *request);

/* The partition's lowest tail, or null. A share coordinator gives the id, any other the name. */
const struct peer_rewind_request_tail *rewind_find(const struct rewind *rewind, struct view topic,
                                                   struct uuid topic_id, int32_t partition);

/* Adds a move. False if the response is full; it then asks for a repetition. */
bool rewind_add(struct rewind *rewind, struct view group,
                const struct peer_rewind_request_tail *tail, int64_t from_offset);

#endif
