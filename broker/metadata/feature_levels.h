/* The features that Kafka's clients and tools know by level (KIP-584), as far as there are any
 * here. Their levels follow from the build, the configuration and the cluster format level, which
 * is the only one that a request can change. */
#ifndef OTTLA_BROKER_METADATA_FEATURE_LEVELS_H
#define OTTLA_BROKER_METADATA_FEATURE_LEVELS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

enum { FEATURE_COUNT = 7 };

/* The release of Kafka whose levels these are. */
#define FEATURES_RELEASE "4.4-IV2"

struct feature {
    struct view name;
    int16_t lowest;              /* that this version supports */
    int16_t highest;
    int16_t level;               /* in force; 0: off */
    const char *source;          /* a sentence that says what determines the level */
};

/* Fills in all of them, sorted by name, for a node whose voters on metadata change or not. */
void features_list(bool changes_voters, int16_t format_level,
                   struct feature features[FEATURE_COUNT]);

/* The one with that name among them; null: there is none. */
const struct feature *features_find(const struct feature features[FEATURE_COUNT],
                                    struct view name);

#endif
