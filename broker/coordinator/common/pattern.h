/* A pattern for transactional ids or topic names, in the syntax of RE2/J, which Kafka uses. As
 * there, matching does not backtrack and takes time linear in the length of the id. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_H
#define OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_H

#include <stdbool.h>

#include "base/status.h"
#include "base/view.h"

struct id_pattern;

enum { ID_PATTERN_LONGEST = 16384 };

/* Null if the expression is invalid or too large. */
struct id_pattern *id_pattern_new(struct view expression);

/* STATUS_OK if the pattern matches the whole id, and STATUS_NOT_FOUND if not. STATUS_LIMIT: the
 * pattern keeps thousands of alternatives open, and has used up its budget of steps. */
MUST_USE enum status id_pattern_match(struct id_pattern *pattern, struct view id);

/* Null is allowed. */
void id_pattern_free(struct id_pattern *pattern);

#endif
