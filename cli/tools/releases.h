/* The feature levels of Kafka's releases (KIP-1022), for kafka-features and kafka-storage. */
#ifndef OTTLA_CLI_TOOLS_RELEASES_H
#define OTTLA_CLI_TOOLS_RELEASES_H

#include "client/admin/cluster.h"
#include "cli/command/command.h"

#define RELEASES_METADATA_VERSION "metadata.version"

/* "4.0-IV1" for a level of metadata.version; null when it is unknown. */
const char *releases_name(int level);

/* The levels of all features in a release such as "4.0" or "4.0-IV1", metadata.version first.
 * Prints any error. */
MUST_USE bool releases_levels(struct arena *arena, const char *release,
                              struct feature_updates *levels);

/* Parses "name=level". Prints any error. */
MUST_USE bool releases_parse_level(struct arena *arena, const char *text,
                                   struct feature_update *level);

/* The sub-commands that both tools have. They read --release-version and --feature. */
int releases_version_mapping(struct command *command);
int releases_feature_dependencies(struct command *command);

#endif
