/* Tags in the REST API: lists of {"schemaEntity": {"entityPath", "entityType"}, "tags"}. */
#ifndef OTTLA_FEATURES_REGISTRY_TAGGING_H
#define OTTLA_FEATURES_REGISTRY_TAGGING_H

#include "schema/tags.h"

/* The entities that have one of the tags; "*" is any. */
const struct doc *tagging_find(struct task *task, const struct schema *schema,
                               struct vector wanted);

/* The schema's text with the tags of `previous`, which may be null, and with the request's
 * schemaTagsToAdd and schemaTagsToRemove. Null if there are none; else the schema is used up. */
const char *tagging_apply(struct task *task, const struct schema *schema,
                          const struct schema *previous, const struct doc *request);

#endif
