/* The thread of a running member. It keeps the roster true, admits new brokers, and runs the
 * requests of tools. The broker does not depend on it, or on ZooKeeper. All functions but the first
 * accept null. */
#ifndef OTTLA_CLI_CONTAINER_ZOOKEEPER_PRESENCE_H
#define OTTLA_CLI_CONTAINER_ZOOKEEPER_PRESENCE_H

#include "broker/config/listeners.h"
#include "broker/quorum/early_question.h"
#include "broker/security/node_security.h"

struct member;
struct presence;

/* On the main thread, which gets SIGTERM if the roster names an older cluster. Null, logged, if no
 * thread can be started. */
struct presence *presence_start(struct member *member);

/* The broker serves that listener at `target`. The pointers are used until presence_unready. */
void presence_ready(struct presence *presence, struct node_security *security,
                    const struct listener *listener, struct early_target target);
void presence_unready(struct presence *presence);

/* Ends the thread and frees it. False if it has stopped the broker. */
bool presence_stop(struct presence *presence);

#endif
