/* The content behind a schema id, and its identity. */
#ifndef OTTLA_FEATURES_REGISTRY_CONTENT_H
#define OTTLA_FEATURES_REGISTRY_CONTENT_H

#include "schema/payload.h"

struct content {
    enum schema_type type;
    const char *text;
    const struct doc *references; /* each of these three may be null */
    const struct doc *metadata;
    const struct doc *rule_set;
};

/* The lists of a rule set; ends with null. */
extern const char *const content_rule_lists[];

/* Reads the members of a request or a record. `text` is "" if there is none. Each reference has a
 * name, a subject and a version. */
struct content content_read(struct task *task, const struct doc *object);

/* Adds those members. */
void content_write(struct task *task, const struct content *content, struct doc *object);

/* The MD5 that identifies the content. OpenSSL must be loaded. */
struct uuid content_digest(struct task *task, const struct content *content);

/* Whether it has metadata or a rule set. */
bool content_has_contract(const struct content *content);

/* The rules of all lists. */
struct vector content_rules(struct task *task, const struct content *content);

/* The digest, unless it has a contract. */
struct uuid content_guid(struct task *task, const struct content *content);

/* A member that is a 32-bit integer, also in a string; otherwise the fallback. */
int32_t member_number(struct task *task, const struct doc *object, const char *name,
                      int32_t fallback);

#endif
