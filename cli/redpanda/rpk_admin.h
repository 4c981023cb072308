/* rpk's use of the admin port. Users and cluster properties go there while it needs no login, and
 * else to the Kafka port. */
#ifndef OTTLA_CLI_REDPANDA_RPK_ADMIN_H
#define OTTLA_CLI_REDPANDA_RPK_ADMIN_H

#include "cli/redpanda/rpk_call.h"
#include "client/util/json.h"

enum { RPK_HEAD_BYTES = 2048 };

/* The admin addresses of the flags or variables; may be null. */
const char *rpk_admin_hosts(struct rpk_call *call);

/* Reads the start of the first host's readiness into `head`, which is zeroed. */
MUST_USE bool rpk_admin_status(const char *hosts, struct arena *arena, char head[RPK_HEAD_BYTES],
                               struct last_failure *failure);

/* rpk_connect for those commands, and sets call->open_admin. If the admin port is the only address,
 * it waits for that node as long as for a request. */
MUST_USE bool rpk_connect_admin(struct rpk_call *call);

/* Whether a change other than a new user goes to call->open_admin, and not to a Kafka listener. */
bool rpk_uses_admin(const struct rpk_call *call);

/* Sends a request to call->open_admin, and releases `body`. Appends the items or members of the
 * response to `values`, as printable texts. Both may be null. A failure becomes the client's. */
MUST_USE bool rpk_admin_request(struct rpk_call *call, const char *method, const char *path,
                                json_t *body, struct strings *values);

#endif
