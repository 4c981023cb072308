/* Runs a broker that applies a manifest at its start. It only creates what is missing, because
 * otherwise a restart would undo an operator's changes. */
#ifndef OTTLA_CLI_INIT_PROVISIONER_H
#define OTTLA_CLI_INIT_PROVISIONER_H

#include "features/http/redpanda.h"
#include "server/broker.h"
#include "client/provision/manifest.h"

struct provisioning {
    const struct manifest *manifest;
    /* For `ottla dev`: the node is ready only with so many brokers and the whole manifest. */
    int min_brokers;
    bool is_applied; /* topics are created only when a client requests them */
    enum redpanda_admin redpanda;
};

/* As broker_run, whose code is also 1 if the manifest cannot be applied. With
 * an empty manifest there is no further thread, unless Redpanda's admin ports are to be closed. */
int provisioner_run_broker(const struct config *config, const struct provisioning *provisioning,
                           const struct ready_listener *listener);

#endif
