/* The entry points of a mirror's two threads. */
#include "features/mirror/copy/service.h"

#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/copier.h"

const struct mirror_service mirror_service = {
    {[MIRROR_COPIER] = copier_run, [MIRROR_COORDINATOR] = mirror_coordinator_run}};
