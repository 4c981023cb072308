/* Moves groups back to the end of the logs that may have lost their tail while this shard led them
 * (broker/replica/recovery/lost_tail.h), and then lets their producers go on. */
#ifndef OTTLA_BROKER_FEATURES_REWIND_REWINDS_H
#define OTTLA_BROKER_FEATURES_REWIND_REWINDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "messages/rewind.h"

struct partition;
struct shard;

/* The replicas' tail_lost. */
uint64_t rewinds_add(struct shard *shard, const struct partition *partition, bool is_likely);

/* Asks the coordinators that have yet to respond, and ends holds that last too long. */
void rewinds_tick(struct shard *shard, uint64_t now_ms);

/* Fills a zeroed response with this shard's part. The arena must have no limit. */
void rewinds_describe(const struct shard *shard, int64_t max_age_ms, struct arena *arena,
                      struct rewind_groups_response *response);

/* Frees the shard's state, after its calls have ended. */
void rewinds_close(struct shard *shard);

#endif
