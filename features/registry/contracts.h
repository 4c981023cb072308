/* Metadata and rule sets, which Confluent calls data contracts. Clients run the rules. */
#ifndef OTTLA_FEATURES_REGISTRY_CONTRACTS_H
#define OTTLA_FEATURES_REGISTRY_CONTRACTS_H

#include "features/registry/content.h"

#define CONTRACT_VERSION "confluent:version"

/* Fails unless each rule has a name of its own and a mode that fits its list. Null is allowed. */
void contracts_check_rules(struct task *task, const struct doc *rule_set);

/* Takes what the content lacks from the previous version, and merges the config's defaults below it
 * and its overrides above it. */
void contracts_inherit(struct task *task, struct content *content, const struct content *previous,
                       const struct doc *config);

/* The rule set with another merged in, and without the rules of these names. All may be null. */
const struct doc *contracts_edit_rules(struct task *task, const struct doc *rule_set,
                                       const struct doc *merged, const struct doc *removed);

/* A property of the metadata, or null. */
const char *contracts_property(struct task *task, const struct content *content, const char *name);

/* Sets the property CONTRACT_VERSION; 0 removes it. */
void contracts_set_version(struct task *task, struct content *content, int32_t version);

/* Adds a message for each name in confluent:reserved that the schema uses, and for each that only
 * the previous version reserves. */
void contracts_check_reserved(struct task *task, const struct content *content,
                              const struct schema *schema, const struct content *previous,
                              struct doc *messages);

#endif
