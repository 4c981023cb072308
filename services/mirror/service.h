/* The mirror service, for broker_run. docs/internals/remote.md#mirror describes it. */
#ifndef OTTLA_SERVICES_MIRROR_SERVICE_H
#define OTTLA_SERVICES_MIRROR_SERVICE_H

#include "broker/features/mirror/host.h"

extern const struct mirror_service mirror_service;

#endif
