/* The effective config and mode of the query's subject: its own, else its context's, else those of
 * the global context. */
#ifndef OTTLA_FEATURES_REGISTRY_SETTINGS_H
#define OTTLA_FEATURES_REGISTRY_SETTINGS_H

#include "features/registry/query.h"

enum registry_mode {
    MODE_READWRITE,
    MODE_READONLY,
    MODE_READONLY_OVERRIDE,
    MODE_IMPORT,
    MODE_FORWARD
};

/* It always has a compatibilityLevel. */
const struct doc *settings_config(const struct query *query);

/* Whether the caller is taken for Confluent's Java client up to 6.1, which throws on a member of a
 * response that it does not know. */
bool settings_is_legacy(const struct query *query);

/* The mode; fails if that is a read-only one. */
enum registry_mode settings_require_writable(const struct query *query);

/* The subject that the name stands for. */
const char *settings_resolve_alias(const struct query *query, const char *name);

/* Fails unless the query's subject may be stored. */
void settings_check_name(const struct query *query, bool may_be_context);

#endif
