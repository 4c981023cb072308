/* Kafka's admin tools wrote to ZooKeeper directly, so scripts give them no login, no trust store
 * and no broker address that they can reach. Their requests therefore travel through the roster,
 * and a broker runs them with its own rights. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_RELAY_H
#define OTTLA_CLIENT_ZOOKEEPER_RELAY_H

#include "client/zookeeper/roster.h"
#include "messages/alter_user_scram_credentials.h"

struct relay;

/* Takes over the session, whose strings must outlive the relay. */
struct relay *relay_new(const struct zookeeper *session);

/* Null is allowed. The sockets of relay_connect must be closed first. */
void relay_free(struct relay *relay);

/* For client_config.connect_tunnel. */
int relay_connect(void *relay);

/* Stores the request for the brokers, and waits briefly for a running one to take it. */
MUST_USE bool relay_queue_users(struct relay *relay,
                                const struct alter_user_scram_credentials_request *request,
                                struct last_failure *failure);

/* Decodes a request of relay_queue_users into the arena; false for any other. */
MUST_USE bool relay_read_users(struct view frame, struct arena *arena,
                               struct alter_user_scram_credentials_request *request);

/* Whether a broker may run the request: only those for the state that ZooKeeper held. */
bool relay_allows(struct view frame);

#endif
