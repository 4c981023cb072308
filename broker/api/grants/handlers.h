/* The requests of grants and unclean elections, for the table of broker/api/dispatch.c. */
#ifndef OTTLA_BROKER_API_GRANTS_HANDLERS_H
#define OTTLA_BROKER_API_GRANTS_HANDLERS_H

struct request;
struct shard;

/* In one PeerGrant request, so that its records fit the smallest journal. */
enum { GRANTS_MAX = 1000 };

/* Each takes over a request of its API. */
void peer_grant_handle(struct request *request);
void peer_survey_handle(struct request *request);
void describe_survivors_handle(struct request *request);

/* Requests the grants that the shard's replicas want. Call it at each tick. */
void grant_requests_tick(struct shard *shard);

#endif
