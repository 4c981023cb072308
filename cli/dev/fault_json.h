/* Injected faults as the JSON of /api/v1/faults. Pure. */
#ifndef OTTLA_CLI_DEV_FAULT_JSON_H
#define OTTLA_CLI_DEV_FAULT_JSON_H

#include "base/status.h"
#include "broker/api/faults/table.h"
#include "client/util/json.h"

/* Rejects a fault that could never hit, or would do nothing. Returns an error message, or null. */
MUST_USE const char *fault_json_parse(struct arena *arena, struct view text, int first_id,
                                      int last_id, struct fault *fault);

/* A new object with the members that are set, which fault_json_parse accepts. */
json_t *fault_json_of(const struct fault *fault);

#endif
