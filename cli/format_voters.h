/* What ottla format is told beside the directories: who votes on metadata at first, and the levels
 * of features; checked against the configuration by the rules of kafka-storage. */
#ifndef OTTLA_CLI_FORMAT_VOTERS_H
#define OTTLA_CLI_FORMAT_VOTERS_H

#include "base/arena.h"
#include "cli/format.h"
#include "broker/quorum/quorum_file.h"

/* Finds the voters that the node's directory is to begin with; none: they are not told here. False
 * with a line on standard error when the options contradict the configuration or each other. Texts
 * live in the arena, the options and the configuration. */
MUST_USE bool format_find_voters(const struct config *config,
                                 const struct format_settings *settings, struct arena *arena,
                                 struct quorum_list *voters);

/* The same for --feature and --release-version, whose levels are fixed
 * (metadata/feature_levels.h). */
MUST_USE bool format_check_features(const struct config *config,
                                    const struct format_settings *settings);

#endif
