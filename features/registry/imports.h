/* Who may read a schema may also read the versions that it refers to, directly or not. */
#ifndef OTTLA_FEATURES_REGISTRY_IMPORTS_H
#define OTTLA_FEATURES_REGISTRY_IMPORTS_H

#include "features/registry/query.h"

struct readable_imports {
    bool is_known;
    struct vector versions;
};

/* The versions that the caller may read for that reason. */
struct vector imports_readable(const struct query *query);

/* Fails unless the caller may read the subject, or that version of it, which may be null. */
void imports_authorize(const struct query *query, const char *subject,
                       const struct version *version);

#endif
