/* Regular expressions for topic names. PCRE2 has the syntax of java.util.regex. */
#ifndef OTTLA_CLIENT_UTIL_PATTERN_H
#define OTTLA_CLIENT_UTIL_PATTERN_H

#include "client/util/text.h"

/* Kafka's topic filter: commas are alternatives; spaces and surrounding quotes are dropped. */
const char *pattern_of_topic_filter(struct arena *arena, const char *filter);

/* Sets `matches` to the names that the expression matches as a whole, in their order. Returns an
 * error message, or null. */
MUST_USE const char *pattern_select(struct arena *arena, const char *expression,
                                    struct strings names, struct strings *matches);

/* Why the expression is not a valid subscription pattern (KIP-848), or null. Brokers match these
 * with RE2, which has no lookaround and no backreferences. */
const char *pattern_check_subscription(struct arena *arena, const char *expression);

#endif
