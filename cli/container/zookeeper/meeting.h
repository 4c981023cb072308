/* The start of a broker whose stack was written for ZooKeeper. With an empty data directory it
 * registers there, and then creates a dynamic quorum or joins the one that is there. The quorum
 * runs on the inter-broker listener. */
#ifndef OTTLA_CLI_CONTAINER_ZOOKEEPER_MEETING_H
#define OTTLA_CLI_CONTAINER_ZOOKEEPER_MEETING_H

#include "cli/container/plan.h"
#include "cli/container/zookeeper/member.h"

/* Takes the zookeeper.* settings, for a plan that has its data directory. *member stays null
 * without zookeeper.connect, or with a configured quorum. Logs the cause of a failure. */
MUST_USE enum status meeting_prepare(struct plan *plan, const struct config *config,
                                     struct member **member);

/* Adds the ids and the quorum's settings; the configuration has its final listeners. Only with
 * `may_connect` does it use ZooKeeper, and then it may wait for long. STATUS_CLOSED on a signal. */
MUST_USE enum status meeting_hold(struct plan *plan, const struct config *config,
                                  struct member *member, bool may_connect);

/* Stores the copy of the roster, and formats a new data directory. Returns an exit code. */
int meeting_format(struct plan *plan, const struct config *config, struct member *member);

#endif
