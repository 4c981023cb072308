/* Makes a group's new gap known: as a finding, in the metric, and in the consumption archive. */
#ifndef OTTLA_BROKER_GAPS_GAP_REPORT_H
#define OTTLA_BROKER_GAPS_GAP_REPORT_H

#include "protocol/gaps.h"

struct request;
struct shard;

/* `added` offsets of the gap are new. A group that is idle gets no finding. */
void gap_report(struct shard *shard, const struct gap_key *key, const struct GAP *gap,
                int64_t added, bool is_idle);

/* Whether the cluster's format level has the records of gaps. */
bool gaps_are_stored(const struct shard *shard);

/* Appends the sender of a reset, in words. */
void gap_describe_actor(const struct request *request, struct buffer *out);

#endif
