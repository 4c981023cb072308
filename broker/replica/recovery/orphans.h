/* Keeps stray data that may be the only copy: the metadata may have lost its end, a replica's
 * rebuild is not finished, or a log's topic is unknown. It goes to DATA_DIR/diverged/stray.ID/,
 * which only an operator removes. The functions block. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_ORPHANS_H
#define OTTLA_BROKER_REPLICA_RECOVERY_ORPHANS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

struct data_dir;
struct journal_boot;

/* Moves a partition's log there. `reason` continues "The log of TOPIC-PARTITION". */
MUST_USE enum status orphans_keep_log(struct data_dir *dir, const char *topic, int32_t partition,
                                      const char *reason);

/* Writes the batches of a partition group's journal records there. `part` may be null. `owner`
 * names the partition group in the log; null: it is stray. */
MUST_USE enum status orphans_keep_batches(struct data_dir *dir, const struct journal_boot *part,
                                          const char *owner);

/* Logs the failure to find or keep the stray data of a directory, and takes the node offline, so
 * that its next start repeats the step. */
void orphans_fail(const struct data_dir *dir, enum status status);

#endif
