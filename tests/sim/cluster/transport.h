/* broker/net/transport.h over the simulated network. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_TRANSPORT_H
#define OTTLA_TESTS_SIM_CLUSTER_TRANSPORT_H

#include "broker/net/transport.h"
#include "tests/sim/cluster/network.h"

/* The accepting side of a new wire; fills in its end. */
struct transport *transport_from_wire(struct wire *wire, int place, struct wire_end *end);

#endif
