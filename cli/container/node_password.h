/* The password with which the nodes of a Bitnami stack log in, unless a variable gives one.
 *
 * A stack with a password of its own gets one that is derived from it, so that all its nodes have
 * the same. A volume keeps its first choice, or a changed variable would split a cluster during its
 * rolling restart. */
#ifndef OTTLA_CLI_CONTAINER_NODE_PASSWORD_H
#define OTTLA_CLI_CONTAINER_NODE_PASSWORD_H

#include "cli/container/plan.h"

#define BITNAMI_PASSWORD "bitnami"

/* Sets plan->node_password. `own` is null if the stack has no password. A failure is logged. */
MUST_USE enum status node_password_choose(struct plan *plan, const char *own);

/* Writes the choice to the volume, unless that has one. A failure is logged. */
MUST_USE enum status node_password_save(struct plan *plan);

#endif
