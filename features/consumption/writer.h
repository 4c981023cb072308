/* A shard's producer for the consumption archive. Nothing waits for it: it batches records, retries
 * them in the background, and drops new ones while its queue is full. */
#ifndef OTTLA_FEATURES_CONSUMPTION_WRITER_H
#define OTTLA_FEATURES_CONSUMPTION_WRITER_H

#include "base/view.h"
#include "protocol/consumption.h"

struct shard;

/* Copies a record. The first call creates shard->consumption. */
void consumption_write(struct shard *shard, const struct consumption_place *place,
                       struct view value);

/* The node stops; nothing more is sent. It may run more than once. */
void consumption_stop(struct shard *shard);

/* Releases shard->consumption, once no call can complete any more. */
void consumption_close(struct shard *shard);

#endif
