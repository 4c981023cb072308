/* The metadata of a Kafka that ran with ZooKeeper: from that ZooKeeper, or with
 * ottla.takeover.without.zookeeper from the names of the partition folders. */
#ifndef OTTLA_CLI_TAKEOVER_ZOOKEEPER_MODE_H
#define OTTLA_CLI_TAKEOVER_ZOOKEEPER_MODE_H

#include "cli/takeover/catalog.h"

struct zookeeper;

/* Fills the catalog's metadata, and its cluster id if the directories have none. With a null
 * `session` it opens one from the configuration. */
bool zookeeper_mode_read(struct catalog *catalog, struct zookeeper *session, int32_t timeout_ms);

#endif
