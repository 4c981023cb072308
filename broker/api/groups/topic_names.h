/* Guards the requests that reach a group's offsets by topic name.
 *
 * If a topic was recreated and this node does not know yet, a consumer of the new topic would get
 * the old one's offsets, and its commits would be deleted with them. The node suspects that once
 * it hears of a partition group that is newer than its metadata. */
#ifndef OTTLA_BROKER_API_GROUPS_TOPIC_NAMES_H
#define OTTLA_BROKER_API_GROUPS_TOPIC_NAMES_H

struct request;

/* Runs `handle` when the metadata has caught up, or after LEADER_WAIT_MS with has_stale_names set.
 * A coordinator rejects such a request with COORDINATOR_LOAD_IN_PROGRESS. */
void topic_names_await(struct request *request, void (*handle)(struct request *request));

#endif
