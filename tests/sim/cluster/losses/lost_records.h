/* The topics that have lost committed records in this run, as losses/copies.h allows it.
 *
 * The checks of the logs go on from where a log was cut. But a promise that spans records, such as
 * a transaction or a group's offset, ends with the first loss in a topic that it needs. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_RECORDS_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_LOST_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

struct partition;

/* The log has lost its records from this offset on. */
void lost_records_add(const struct partition *log, int64_t offset);

/* Whether a topic of this name or id has lost records. */
bool lost_records_in(const char *topic);
bool lost_records_in_id(struct uuid topic_id);

/* Whether a list of remote segments has lost changes, so that it may name removed objects. */
bool lost_records_in_tiers(void);

/* Whether committed offsets or the state of groups may be lost. */
bool lost_records_in_groups(void);

/* Whether a transaction that writes to this topic may be torn, or stay open. */
bool lost_records_in_transactions(const char *topic);

/* How often a log has lost records. */
uint64_t lost_records_count(void);

/* Forgets the run. */
void lost_records_forget(void);

#endif
