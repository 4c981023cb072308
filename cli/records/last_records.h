/* Finds the start of the last N records of each partition. */
#ifndef OTTLA_CLI_RECORDS_LAST_RECORDS_H
#define OTTLA_CLI_RECORDS_LAST_RECORDS_H

#include "client/records/consumer.h"

/* Makes a subscription without a group start there. It reads the ends of the logs, because
 * compaction and transactions leave offsets without a record. A failure is the client's. */
MUST_USE bool last_records_seek(struct client *client, struct arena *arena,
                                const struct consumer_settings *settings, int32_t count,
                                struct subscription *subscription);

#endif
