/* Subject names. A subject outside the default context starts with its context's prefix, ":.name:".
 * A prefix alone names the context, so "" is the default context. */
#ifndef OTTLA_FEATURES_REGISTRY_NAMES_H
#define OTTLA_FEATURES_REGISTRY_NAMES_H

#include "schema/util/collections.h"

#define NAME_GLOBAL_CONTEXT ":.__GLOBAL:"
#define NAME_ALL_CONTEXTS ":*:"

/* The name without its prefix. */
const char *name_local(const char *name);

/* The prefix. */
const char *name_context(struct task *task, const char *name);

/* The one spelling of a name. One without a prefix gets that of `context`. */
const char *name_qualify(struct task *task, const char *context, const char *name);

/* A prefix as ".name", or "." for the default context. */
const char *name_of_context(struct task *task, const char *prefix);

/* Whether the subject matches a subjectPrefix, which covers one context or all. */
bool name_matches(const char *subject, const char *prefix);

/* Whether the name may be stored. */
bool name_is_valid(const char *name);

/* The topic whose ACLs apply to the subject; a part of its name. */
struct view name_topic(const char *subject);

#endif
