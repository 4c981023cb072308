/* Kafka's cluster metadata as a KRaft snapshot (KIP-630). Every node gets the same bytes, so any
 * controller can be elected. */
#ifndef OTTLA_CLI_EXPORT_KAFKA_SNAPSHOT_H
#define OTTLA_CLI_EXPORT_KAFKA_SNAPSHOT_H

#include "cli/export/plan.h"

/* Appends the file's content, and returns its name. Adds the configs that Kafka lacks to the plan's
 * losses. */
const char *kafka_snapshot_make(struct plan *plan, struct buffer *content);

#endif
