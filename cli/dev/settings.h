/* The ports, the nodes' configuration and the manifest of a dev cluster. Errors are printed. */
#ifndef OTTLA_CLI_DEV_SETTINGS_H
#define OTTLA_CLI_DEV_SETTINGS_H

#include "cli/command/command.h"
#include "cli/dev/cluster.h"

/* Reads the command line. False after a usage error. */
MUST_USE bool dev_settings_read(struct dev_cluster *cluster, const struct command *command);

/* Reserves all ports until the process ends, so that a restarted node gets its own again. */
MUST_USE bool dev_settings_reserve_ports(struct dev_cluster *cluster);

/* With the ports and the directory: loads each node's configuration, and the manifest. */
MUST_USE bool dev_settings_load(struct dev_cluster *cluster, const struct options *options);

#endif
