/* The schema in a request's body, and how it relates to the versions of the subject. */
#ifndef OTTLA_FEATURES_REGISTRY_CANDIDATE_H
#define OTTLA_FEATURES_REGISTRY_CANDIDATE_H

#include "features/registry/query.h"

struct candidate {
    const struct query *query;
    const struct subject *subject; /* may be null */
    const struct doc *config;
    const char *context;
    struct content content; /* as it would be stored */
    const struct schema *schema;
    bool normalizes;
};

/* Whether the body has the text of a schema. */
bool candidate_has_text(const struct query *query);

/* Parses the body leniently. Without a schema, it stands for the latest version's. */
struct candidate candidate_read(const struct query *query);

/* Applies the checks for new schemas, unless the settings turn them off. */
void candidate_validate(const struct candidate *candidate);

/* Adds the metadata and rules of the latest version and of the config. True if there are any. */
bool candidate_inherit(struct candidate *candidate);

/* The newest version with this content, or null. `id` and `number` restrict it if above 0. */
const struct version *candidate_find(const struct candidate *candidate, bool includes_deleted,
                                     int32_t id, int32_t number);

/* Why it may not follow the subject's versions, or `only` if that is not null: an array of strings,
 * which is empty if it is compatible. */
const struct doc *candidate_check(const struct candidate *candidate, const struct version *only);

#endif
