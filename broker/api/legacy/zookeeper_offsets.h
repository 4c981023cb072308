/* OffsetCommit v0 and OffsetFetch v0, for which Kafka kept the offsets in ZooKeeper.
 *
 * Their clients ask any broker and never look for a coordinator. The broker therefore creates
 * __consumer_offsets if needed, and sends the request on to the group's coordinator, with the
 * client's principal. The offsets are those that later versions see.
 */
#ifndef OTTLA_BROKER_API_LEGACY_ZOOKEEPER_OFFSETS_H
#define OTTLA_BROKER_API_LEGACY_ZOOKEEPER_OFFSETS_H

#include "broker/request/request.h"

/* Serves a request of either API in version 0. The caller has authorized the group. */
void zookeeper_offsets_handle(struct request *request, struct view group_id);

#endif
