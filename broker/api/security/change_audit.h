/* Records who changed what: in the list of changes, and in the audit log or else the log. The lines
 * are made from the descriptors of the request and its response, so every API that changes state is
 * covered without code of its own. */
#ifndef OTTLA_BROKER_API_SECURITY_CHANGE_AUDIT_H
#define OTTLA_BROKER_API_SECURITY_CHANGE_AUDIT_H

#include <stdbool.h>

#include "base/view.h"

struct request;

/* Writes a line for each resource that the answered request changed, or may have changed. */
void change_audit(struct request *request);

/* Writes a line for a change that the response does not show. `field` is a plain name. */
void change_audit_named(const struct request *request, const char *field, struct view name);

/* Whether an OffsetCommit that has just been decoded is likely to be an offset reset. */
bool change_is_reset(const struct request *request);

#endif
