/* Settings with which another image restricts access or keeps records, but which Ottla lacks. */
#ifndef OTTLA_CLI_CONTAINER_UNMET_H
#define OTTLA_CLI_CONTAINER_UNMET_H

#include "cli/container/plan.h"

/* Logs them. STATUS_UNSUPPORTED if there is one and the volume is new. */
MUST_USE enum status unmet_check(struct plan *plan, const struct config *config);

#endif
