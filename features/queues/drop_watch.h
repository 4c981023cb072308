/* The finding for a share group that drops all records of a topic.
 *
 * A filter on keys may rightly drop whole partitions. So the share partition of partition 0 polls
 * the outcomes of all partitions of its topic. */
#ifndef OTTLA_FEATURES_QUEUES_DROP_WATCH_H
#define OTTLA_FEATURES_QUEUES_DROP_WATCH_H

struct drop_watch;
struct share_leader;

/* Starts the watch of a share partition. Null unless it is that of partition 0. */
struct drop_watch *drop_watch_start(struct share_leader *leader);

/* Ends it and its finding. Null is allowed. */
void drop_watch_end(struct drop_watch *watch);

#endif
