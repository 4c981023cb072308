/* The login to ZooKeeper, which Kafka and its tools take from the JAAS file. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_JAAS_LOGIN_H
#define OTTLA_CLIENT_ZOOKEEPER_JAAS_LOGIN_H

#include "client/zookeeper/session.h"

/* Sets the session's user and password if the file's section Client has them. Other readers report
 * a file that cannot be read. */
void zookeeper_take_jaas_login(struct arena *arena, struct zookeeper *session);

#endif
