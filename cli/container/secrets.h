/* The files that the broker's security settings name: key stores, the JAAS file, keytabs. */
#ifndef OTTLA_CLI_CONTAINER_SECRETS_H
#define OTTLA_CLI_CONTAINER_SECRETS_H

#include <sys/types.h>

#include "cli/container/plan.h"
#include "client/util/array.h"

/* The absolute paths of those that exist, in the plan's arena. */
struct strings secrets_find(struct plan *plan, const struct config *config);

/* The user who alone can read one of them; 0 if that is root, or if there is none. */
uid_t secrets_owner(struct strings paths);

/* Keeps a copy of each, for a process that is about to lose the right to read them. */
void secrets_keep(struct strings paths);

#endif
