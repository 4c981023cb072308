/* PeerConfirm, as a replica sends it that does not take part in full: it is recovering, offline or
 * no longer assigned. The leader removes the sender from the ISR, and responds once the others have
 * confirmed that it still leads. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_ASK_LEADER_H
#define OTTLA_BROKER_REPLICA_RECOVERY_ASK_LEADER_H

#include "base/status.h"
#include "broker/peer/peers.h"
#include "messages/peer.h"

struct group;

/* The partition group's leader by the leader cache, if that is another node and alive; else -1. */
int32_t group_other_leader(const struct group *group);

/* Sends it. The caller has set the call's node, timeout and `done`, and perhaps its version. */
void ask_leader(const struct group *group, struct peer_call *call);

/* Decodes what `done` got. False if there is no valid response. */
MUST_USE bool ask_leader_response(const struct peer_call *call, enum status status,
                                  struct slice body, struct peer_confirm_response *response);

#endif
