/* Keeps the logs of each data directory within ottla.retention.disk.bytes and .percent.
 *
 * A topic spans the shards, so they work in rounds. When a directory's running sum exceeds its
 * limit, each shard passes the metadata barrier and surveys its logs. Shard 0 plans the cuts
 * (disk_plan.h), and each shard makes its own behind a second barrier. So no record is cut that was
 * written after its topic became kept. Without a limit, nothing is allocated. */
#ifndef OTTLA_BROKER_RETENTION_DISK_LIMIT_H
#define OTTLA_BROKER_RETENTION_DISK_LIMIT_H

#include <stdint.h>

#include "base/status.h"

struct broker;
struct shard;

/* At the start, with the directories open: STATUS_INVALID if the limit cannot be kept. */
MUST_USE enum status disk_limit_check(const struct broker *broker);

/* On shard 0, once before clients come: with a limit, their first records already get small
 * segments. */
void disk_limit_start(struct broker *broker);

/* Takes the shard's next step. */
void disk_limit_tick(struct shard *shard, uint64_t now_ms);

/* After the shards have closed. */
void disk_limit_free(struct broker *broker);

#endif
