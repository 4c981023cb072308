/* Takes the lost tails of the logs that this shard has led (broker/replica/recovery/lost_tail.h) to
 * the metadata and to the coordinators, which move groups back, and then lets producers go on. */
#ifndef OTTLA_BROKER_REWIND_REWINDS_H
#define OTTLA_BROKER_REWIND_REWINDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "broker/metadata/lost_tails.h"
#include "messages/rewind.h"

struct partition;
struct shard;

enum { REWIND_TAILS_PER_CALL = 1000 };

/* The replicas' tail_lost. */
uint64_t rewinds_add(struct shard *shard, const struct partition *partition,
                     struct lost_tail event);

/* Asks the controller and the coordinators that have yet to respond, and ends holds. */
void rewinds_tick(struct shard *shard, uint64_t now_ms);

/* Fills a zeroed response with this shard's part. The arena must have no limit. */
void rewinds_describe(const struct shard *shard, int64_t max_age_ms, struct arena *arena,
                      struct rewind_groups_response *response);

/* Frees the shard's state, after its calls have ended. */
void rewinds_close(struct shard *shard);

#endif
