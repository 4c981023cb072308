/* Ottla advertises its format level as a feature. Its mark is empty until it has a metadata log. */
#include "client/origin.h"

#include "client/util/array.h"
#include "protocol/api_table.h"
#include "protocol/crc32c.h"

struct cluster_origin cluster_origin_of(const struct api_versions_response *versions)
{
    const struct view mark = versions->cluster_origin;
    struct cluster_origin origin = {.is_met = true, .mark = mark.length > 0 ? crc32c(mark) : 0};
    EACH_FIELD(feature, versions->supported_features) {
        if (view_is(feature->name, API_FORMAT_LEVEL_FEATURE)) {
            origin.is_ottla = true;
            origin.max_level = feature->max_version;
        }
    }
    return origin;
}

bool cluster_origins_differ(struct cluster_origin one, struct cluster_origin other)
{
    if (one.mark != 0 && other.mark != 0) {
        return one.mark != other.mark;
    }
    return one.is_met && other.is_met && one.is_ottla != other.is_ottla;
}
