/* During a rolling upgrade some nodes send no mark. The format level shows when that is over. */
#include "client/origin.h"

#include "client/util/array.h"
#include "protocol/api_table.h"
#include "protocol/crc32c.h"

/* From these levels on, every node advertises the level, and sends the mark. */
enum { LEVEL_OF_FEATURE = 6, LEVEL_OF_MARK = 9 };

struct cluster_origin cluster_origin_of(const struct api_versions_response *versions)
{
    const struct view mark = versions->cluster_origin;
    struct cluster_origin origin = {
        .is_met = true, .is_told = mark.data != NULL, .mark = mark.length > 0 ? crc32c(mark) : 0};
    EACH_FIELD(feature, versions->supported_features) {
        origin.is_ottla |= view_is(feature->name, API_FORMAT_LEVEL_FEATURE);
    }
    EACH_FIELD(feature, versions->finalized_features) {
        if (view_is(feature->name, API_FORMAT_LEVEL_FEATURE)) {
            origin.format_level = feature->max_version_level;
        }
    }
    return origin;
}

static bool excludes(struct cluster_origin cluster, struct cluster_origin node)
{
    return (cluster.format_level >= LEVEL_OF_FEATURE && !node.is_ottla) ||
           (cluster.format_level >= LEVEL_OF_MARK && !node.is_told);
}

bool cluster_origins_differ(struct cluster_origin one, struct cluster_origin other)
{
    if (one.mark != 0 && other.mark != 0) {
        return one.mark != other.mark;
    }
    return one.is_met && other.is_met && (excludes(one, other) || excludes(other, one));
}
