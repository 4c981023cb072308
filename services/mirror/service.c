/* The entry points of a mirror's two threads. */
#include "services/mirror/service.h"

#include "services/mirror/coordinator.h"
#include "services/mirror/copier.h"

const struct mirror_service mirror_service = {
    {[MIRROR_COPIER] = copier_run, [MIRROR_COORDINATOR] = mirror_coordinator_run}};
