/* Reads a leader's waiting records for ReadDelayed, and changes nothing. */
#ifndef OTTLA_BROKER_REPLICA_DELAY_DELAY_EXPORT_H
#define OTTLA_BROKER_REPLICA_DELAY_DELAY_EXPORT_H

#include "broker/replica/core/partition.h"
#include "messages/mirrors.h"
#include "storage/log_prefetch.h"

/* Fills the response from the arena. False after a page cache miss: `loaded` runs later, and the
 * caller repeats the call. */
MUST_USE bool delay_export(struct partition *partition, struct view cursor,
                           struct log_prefetch *prefetch, void (*loaded)(struct log_prefetch *),
                           struct arena *arena, struct read_delayed_response *response);

#endif
