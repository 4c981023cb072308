/* The handlers of the share APIs that partition leaders serve. */
#ifndef OTTLA_FEATURES_QUEUES_API_HANDLERS_H
#define OTTLA_FEATURES_QUEUES_API_HANDLERS_H

struct partition;
struct queue_waits;
struct request;
struct shard;

/* ShareFetch. */
void share_fetch_handle(struct request *request);

/* ShareAcknowledge. */
void share_acknowledge_handle(struct request *request);

/* PeerShareWakeup. */
void peer_share_wakeup_handle(struct request *request);

/* SkipShareRecord. */
void skip_share_record_handle(struct request *request);

/* The queue's part of DescribeAges, on the partition's leader. */
void share_describe_waits(struct shard *shard, struct partition *partition,
                          struct queue_waits *waits);

#endif
