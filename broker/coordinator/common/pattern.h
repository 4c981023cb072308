/* A pattern for transactional ids or topic names. Kafka uses RE2; here PCRE2 matches, without the
 * constructs that RE2 lacks and within a budget of steps. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_H
#define OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_H

#include <stdbool.h>

#include "base/status.h"
#include "base/view.h"

struct id_pattern;

enum { ID_PATTERN_LONGEST = 16384 };

/* Null if the expression is invalid or too long. */
struct id_pattern *id_pattern_new(struct view expression);

/* STATUS_OK if the pattern matches the whole id, STATUS_NOT_FOUND if not, and STATUS_LIMIT if it
 * backtracks too much to tell. */
MUST_USE enum status id_pattern_match(struct id_pattern *pattern, struct view id);

/* Null is allowed. */
void id_pattern_free(struct id_pattern *pattern);

#endif
