/* The handlers of consumer, share and streams groups, for the table of broker/api/dispatch.c. */
#ifndef OTTLA_BROKER_API_GROUPS_HANDLERS_H
#define OTTLA_BROKER_API_GROUPS_HANDLERS_H

struct request;

/* Each takes over a request of its API. */
void consumer_group_heartbeat_handle(struct request *request);
void consumer_group_describe_handle(struct request *request);
void share_group_heartbeat_handle(struct request *request);
void share_group_describe_handle(struct request *request);
void streams_group_heartbeat_handle(struct request *request);
void streams_group_describe_handle(struct request *request);
void describe_share_group_offsets_handle(struct request *request);
void alter_share_group_offsets_handle(struct request *request);
void delete_share_group_offsets_handle(struct request *request);
void streams_group_topology_description_update_handle(struct request *request);

#endif
