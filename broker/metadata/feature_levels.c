/* Two features: how the metadata is written, which is as in the Kafka whose requests are served,
 * and whether the voters on it change (KIP-853). */
#include "broker/metadata/feature_levels.h"

#include <assert.h>

enum { METADATA_VERSION = 33 /* of FEATURES_RELEASE */, KRAFT_VERSION = 1 };

void features_list(bool changes_voters, struct feature features[FEATURE_COUNT])
{
    assert(features != NULL);
    features[0] = (struct feature){.name = VIEW_LITERAL("kraft.version"),
                                   .highest = KRAFT_VERSION,
                                   .level = changes_voters ? KRAFT_VERSION : 0};
    features[1] = (struct feature){.name = VIEW_LITERAL("metadata.version"),
                                   .lowest = METADATA_VERSION,
                                   .highest = METADATA_VERSION,
                                   .level = METADATA_VERSION};
}

const struct feature *features_find(const struct feature features[FEATURE_COUNT],
                                    struct view name)
{
    for (int i = 0; i < FEATURE_COUNT; i++) {
        if (view_equal(features[i].name, name)) {
            return &features[i];
        }
    }
    return NULL;
}
