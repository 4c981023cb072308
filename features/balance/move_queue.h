/* The moves of the latest plan. Whenever one ends, the next ones start without a new plan, so the
 * pace does not depend on the size of the cluster. It is in memory only, and a zeroed queue is
 * empty. */
#ifndef OTTLA_FEATURES_BALANCE_MOVE_QUEUE_H
#define OTTLA_FEATURES_BALANCE_MOVE_QUEUE_H

#include "features/balance/model.h"

struct move_queue {
    struct arena arena;
    struct queued_move **waiting; /* in the order in which they should start */
    int32_t waiting_count;
    struct queued_move **running;
    int32_t running_count;
    struct incoming *incoming; /* for each broker of the plan */
    uint64_t brokers_hash;     /* of their states at the time of the plan */
};

/* Takes the running reassignments and the moves of a planned model. The queue must be empty. */
void move_queue_fill(struct move_queue *queue, const struct model *model);

/* Whether moves wait, and a running one has ended. */
bool move_queue_is_due(const struct move_queue *queue, const struct image *image);

/* Starts the moves for which their brokers have room. It drops those that the image has outdated,
 * and all of them once a broker's state has changed. */
void move_queue_advance(struct move_queue *queue, const struct image *image,
                        struct samples *samples, uint64_t now_ms, struct record_list *records);

/* Frees the moves. Running reassignments go on. */
void move_queue_clear(struct move_queue *queue);

#endif
