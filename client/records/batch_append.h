/* Produces one finished batch, for writers that choose their own producer id and sequence. */
#ifndef OTTLA_CLIENT_RECORDS_BATCH_APPEND_H
#define OTTLA_CLIENT_RECORDS_BATCH_APPEND_H

#include "client/client.h"

/* Waits for all in-sync replicas, and retries as client_call does. */
MUST_USE bool batch_append(struct client *client, const char *topic, int32_t partition,
                           struct view batch);

#endif
