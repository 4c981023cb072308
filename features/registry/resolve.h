/* Parses content with its references, and renders stored schemas for responses. */
#ifndef OTTLA_FEATURES_REGISTRY_RESOLVE_H
#define OTTLA_FEATURES_REGISTRY_RESOLVE_H

#include "features/registry/query.h"

/* References without a context are in `context`. */
const struct schema *resolve_content(struct task *task, const struct catalog *catalog,
                                     const char *context, const struct content *content,
                                     enum strictness strictness);

/* The same for a stored schema. */
const struct schema *resolve_entry(struct task *task, const struct catalog *catalog,
                                   const struct entry *entry);

/* The form that the parameter `format` asks for. */
enum schema_form resolve_form(const struct query *query);

/* The object's members with the entry's GUID and content. It may change the object. */
struct doc *render_entry(const struct query *query, const struct entry *entry, struct doc *object);

/* The same with subject, version, time and state, and with the id if `has_id`. */
struct doc *render_version(const struct query *query, const struct version *version, bool has_id);

#endif
