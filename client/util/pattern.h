/* Regular expressions for topic names. */
#ifndef OTTLA_CLIENT_UTIL_PATTERN_H
#define OTTLA_CLIENT_UTIL_PATTERN_H

#include "client/util/text.h"

/* Kafka's topic filter: commas are alternatives; spaces and surrounding quotes are dropped. */
const char *pattern_of_topic_filter(struct arena *arena, const char *filter);

/* Sets `matches` to the names that the expression matches as a whole, in their order. Returns an
 * error message, or null. The syntax is PCRE2's, which also reads the Go patterns of rpk. */
MUST_USE const char *pattern_select(struct arena *arena, const char *expression,
                                    struct strings names, struct strings *matches);

/* The steps for each name. A subscription is matched again and again, also inside a broker. */
enum { PATTERN_TOOL_STEPS = 10000000, PATTERN_SUBSCRIPTION_STEPS = 50000 };

/* The same with the syntax of java.util.regex, where Kafka or Confluent's proxy has that. */
MUST_USE const char *pattern_select_java(struct arena *arena, const char *expression,
                                         uint32_t max_steps, struct strings names,
                                         struct strings *matches);

/* Why the expression is not a valid subscription pattern (KIP-848), or null. Brokers match these
 * with RE2, which has no lookaround and no backreferences. */
const char *pattern_check_subscription(struct arena *arena, const char *expression);

#endif
