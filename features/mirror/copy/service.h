/* The mirror service, for broker_run. docs/internals/remote.md#mirror describes it. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_SERVICE_H
#define OTTLA_FEATURES_MIRROR_COPY_SERVICE_H

#include "features/mirror/host.h"

extern const struct mirror_service mirror_service;

#endif
