/* Forwards an OffsetFetch to the group's new coordinator.
 *
 * librdkafka does not retry the OffsetFetch that follows an assignment when it fails with
 * NOT_COORDINATOR: the member stays in the group and consumes nothing. So a broker that was the
 * coordinator at a connection's SyncGroup does not return that error on the connection.
 */
#ifndef OTTLA_BROKER_API_GROUPS_OFFSET_FETCH_FORWARD_H
#define OTTLA_BROKER_API_GROUPS_OFFSET_FETCH_FORWARD_H

#include "broker/request/request.h"
#include "messages/offset_fetch.h"

/* Responds to an OffsetFetch for one consumer group, whose coordinator runs in `partition_group`:
 * with the local response, or, in the case above, with that of the new coordinator or the retriable
 * COORDINATOR_LOAD_IN_PROGRESS. On the request's origin shard. */
void offset_fetch_respond(struct request *request, const struct offset_fetch_response *local,
                          uint64_t partition_group);

#endif
