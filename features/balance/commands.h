/* The balancer's controller commands. Each takes a new model, and plans it. */
#ifndef OTTLA_FEATURES_BALANCE_COMMANDS_H
#define OTTLA_FEATURES_BALANCE_COMMANDS_H

#include "features/balance/model.h"
#include "features/balance/move_queue.h"

enum { BALANCE_MAX_WARNINGS = 6 };

/* alter.c: records an operator's request, or says why not. */
MUST_USE struct refusal balance_alter(struct model *model,
                                      const struct alter_balance_request *request,
                                      struct record_list *records);

/* step.c: replaces the queue by a new plan, starts its first reassignments, and removes the
 * requests that are fulfilled. Returns whether any reassignment of the balancer can make
 * progress. */
bool balance_step(struct model *model, struct samples *samples, struct move_queue *queue,
                  struct record_list *records);

/* raise.c: whether a topic has fewer replicas than it wants, and than there are brokers for. */
bool balance_has_raise(const struct image *image);

/* raise.c: holds or clears the owner's problem of a raise that waits for a disk. */
void balance_report_raise(const struct model *model, const void *owner);

/* describe.c: the response borrows from the model. */
void balance_describe(struct model *model, const struct describe_balance_request *request,
                      struct describe_balance_response *response);

/* warnings.c: the goals that a planned model misses, one sentence or the null view for each kind.
 * Without samples, it omits unresponsive brokers and missing leaders. */
void balance_warnings(const struct model *model, struct view warnings[BALANCE_MAX_WARNINGS]);

/* The name of a reason in responses and log lines; null for MOVE_NONE. */
const char *balance_reason_name(enum move_reason reason);

#endif
