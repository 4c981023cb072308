/* sasl.kerberos.principal.to.local.rules: turns a Kerberos principal into a user name.
 *
 * The text is a comma-separated list of DEFAULT, which gives the first component of a principal of
 * the default realm, and RULE:[COUNT:FORMAT](FILTER)s/PATTERN/REPLACEMENT/g/L, in which all after
 * the bracket is optional. The first rule that applies decides. */
#ifndef OTTLA_SECURITY_KERBEROS_RULES_H
#define OTTLA_SECURITY_KERBEROS_RULES_H

#include "security/sasl.h"

struct kerberos_rules;

enum { KERBEROS_RULES_MAX = 1000 };

/* The realm may be null. Null if the text is invalid. */
struct kerberos_rules *kerberos_rules_new(struct view text, const char *default_realm,
                                          struct security_failure *failure);

/* Logs the rules that are valid, but reject every principal that they apply to. */
void kerberos_rules_warn(const struct kerberos_rules *rules, const char *key);

/* The user name, to be freed. Null if no rule applies, or if the result is empty, too long or has
 * a '/' or an '@'. Safe from every thread. */
char *kerberos_rules_apply(const struct kerberos_rules *rules, struct view principal);

/* Null is allowed. */
void kerberos_rules_free(struct kerberos_rules *rules);

#endif
