/* The broker's services for consumer, share and streams groups. Their owner is a struct hosted. */
#ifndef OTTLA_BROKER_API_GROUPS_MODERN_HOST_H
#define OTTLA_BROKER_API_GROUPS_MODERN_HOST_H

#include "broker/coordinator/group/modern/host.h"

extern const struct modern_host modern_group_host;

#endif
