/* The features: whether the voters change (KIP-853), the metadata version of the Kafka whose
 * requests are served, the cluster format level, and the transaction protocol (KIP-890). */
#include "broker/metadata/feature_levels.h"

#include <assert.h>

#include "broker/metadata/format_level.h"

#define FOLLOWS_FORMAT_LEVEL                                                                       \
    "It rises by itself when every node has been upgraded, and cannot be lowered."

enum { METADATA_VERSION = 33 /* of FEATURES_RELEASE */, KRAFT_VERSION = 1 };
enum { TRANSACTION_VERSION = 2 };

void features_list(bool changes_voters, int16_t format_level,
                   struct feature features[FEATURE_COUNT])
{
    assert(format_level >= FORMAT_LEVEL_FIRST && format_level <= FORMAT_LEVEL_LATEST);
    features[0] = (struct feature){
        .name = VIEW_LITERAL("kraft.version"),
        .highest = KRAFT_VERSION,
        .level = changes_voters ? KRAFT_VERSION : 0,
        .source = "It follows from the configuration (controller.quorum.voters)."};
    features[1] = (struct feature){.name = VIEW_LITERAL("metadata.version"),
                                   .lowest = METADATA_VERSION,
                                   .highest = METADATA_VERSION,
                                   .level = METADATA_VERSION,
                                   .source = "It follows from the release."};
    features[2] = (struct feature){.name = VIEW_LITERAL("ottla.format.level"),
                                   .lowest = FORMAT_LEVEL_FIRST,
                                   .highest = FORMAT_LEVEL_LATEST,
                                   .level = format_level,
                                   .source = FOLLOWS_FORMAT_LEVEL};
    features[3] = (struct feature){
        .name = VIEW_LITERAL("transaction.version"),
        .highest = TRANSACTION_VERSION,
        .level = format_level >= FORMAT_LEVEL_TRANSACTIONS ? TRANSACTION_VERSION : 0,
        .source = FOLLOWS_FORMAT_LEVEL};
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
