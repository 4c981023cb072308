/* Finds the start of the last N records of each partition, or the latest record of a kind. */
#ifndef OTTLA_CLI_RECORDS_LAST_RECORDS_H
#define OTTLA_CLI_RECORDS_LAST_RECORDS_H

#include "client/records/consumer.h"

/* Makes a subscription without a group start there. It reads the ends of the logs, because
 * compaction and transactions leave offsets without a record. A failure is the client's. */
MUST_USE bool last_records_seek(struct client *client, struct arena *arena,
                                const struct consumer_settings *settings, int32_t count,
                                struct subscription *subscription);

struct record_filter {
    bool (*selects)(void *context, const struct consumed *consumed);
    void *context;
};

/* Makes it start at the last selected record, and at the end of every other partition. Of several
 * partitions' last ones, the highest timestamp wins. A partition without one is read whole. */
MUST_USE bool last_records_seek_latest(struct client *client, struct arena *arena,
                                       const struct consumer_settings *settings,
                                       struct record_filter filter,
                                       struct subscription *subscription);

#endif
