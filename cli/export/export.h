/* `ottla export-kafka`: writes the data of a stopped node as directories on which Apache Kafka
 * starts (docs/reference/takeover-and-export.md). */
#ifndef OTTLA_CLI_EXPORT_EXPORT_H
#define OTTLA_CLI_EXPORT_EXPORT_H

#include <stdbool.h>

#include "broker/config/config.h"

/* The texts are the values of the options, or null. */
struct export_settings {
    const char *to;
    const char *save_state;
    const char *states;
    const char *without_nodes;
    bool is_dry_run;
    bool accepts_loss;
    bool accepts_settings;
    bool copies;
};

/* The usage error in the options; null if there is none. */
const char *export_check_settings(const struct export_settings *settings);

/* Returns the exit code. */
int export_run(const struct config *config, const struct export_settings *settings);

#endif
