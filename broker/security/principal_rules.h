/* ssl.principal.mapping.rules: turns the subject of a client's certificate into a user name.
 *
 * The text is a comma-separated list of DEFAULT, which keeps the subject, and
 * RULE:PATTERN/REPLACEMENT/ with an optional L or U for lower or upper case. The first rule whose
 * pattern matches the whole subject applies. Patterns and replacements are Java's. */
#ifndef OTTLA_BROKER_SECURITY_PRINCIPAL_RULES_H
#define OTTLA_BROKER_SECURITY_PRINCIPAL_RULES_H

#include <stdbool.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"
#include "security/failure.h"

struct principal_rules;

enum { PRINCIPAL_RULES_MAX = 1000, PRINCIPAL_MAX_BYTES = 4096 };

/* Null if the text is invalid. */
struct principal_rules *principal_rules_new(struct view text, struct security_failure *failure);

/* Logs the rules that are valid, but unlikely to do what is meant. */
void principal_rules_warn(const struct principal_rules *rules, struct view key);

/* Sets the empty buffer to the user name. False if no rule applies, or the name would be longer
 * than PRINCIPAL_MAX_BYTES. Safe from every thread. */
MUST_USE bool principal_rules_apply(const struct principal_rules *rules, struct view subject,
                                    struct buffer *name);

/* Null is allowed. */
void principal_rules_free(struct principal_rules *rules);

#endif
