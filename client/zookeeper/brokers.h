/* Finds the brokers' addresses in ZooKeeper. A null `protocol` is PLAINTEXT. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_BROKERS_H
#define OTTLA_CLIENT_ZOOKEEPER_BROKERS_H

#include "client/zookeeper/roster.h"

/* The members' addresses with that security protocol, separated by commas; null if none has one. */
const char *zookeeper_roster_servers(struct arena *arena, const struct roster *roster,
                                     const char *protocol);

/* Waits without a limit until a broker of Ottla or Kafka has registered, and logs why it waits.
 * Returns an error message, or null. *servers stays null if `interrupt_fd` became readable. */
MUST_USE const char *zookeeper_await_servers(struct arena *arena, const char *connect,
                                             const char *protocol, int interrupt_fd,
                                             const char **servers);

#endif
