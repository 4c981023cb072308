/* Guards the requests that reach a group's offsets by topic name.
 *
 * If a topic was recreated and this node does not know yet, a consumer of the new topic would get
 * the old one's offsets, and its commits would be deleted with them. The node suspects that once
 * it hears of a partition group that is newer than its metadata. */
#ifndef OTTLA_BROKER_API_GROUPS_TOPIC_NAMES_H
#define OTTLA_BROKER_API_GROUPS_TOPIC_NAMES_H

#include <stdbool.h>

struct request;
struct topic_image;

/* Runs `handle` when the metadata has caught up, or after LEADER_WAIT_MS regardless. */
void topic_names_await(struct request *request, void (*handle)(struct request *request));

/* Whether the request may mean a newer topic than the one that has the name here. Both may be null.
 * On any shard. */
bool topic_names_doubt(const struct request *request, const struct topic_image *topic);

#endif
