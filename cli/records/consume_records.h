/* The loop of kafka-console-consumer and `ottla consume`. */
#ifndef OTTLA_CLI_RECORDS_CONSUME_RECORDS_H
#define OTTLA_CLI_RECORDS_CONSUME_RECORDS_H

#include "client/records/consumer.h"

struct consume_records {
    struct consumer_settings settings;
    struct subscription subscription;
    int64_t max_records; /* -1: no limit */
    int64_t idle_ms;     /* stops after so long without a record; -1: never */
    /* Writes a record to stdout. False, after printing an error, ends the run without a commit.
     * It lowers `count` for a record that it leaves out. */
    bool (*print)(void *context, const struct consumed *consumed);
    void *context;
    bool names_exceptions; /* errors have Java's class, as in Kafka's tool */
    int64_t count;         /* result: records printed */
    bool has_timed_out;    /* result: idle_ms has passed */
};

/* Prints records until a limit is reached or a signal arrives. An offset is committed only after
 * its record was written. Prints errors. Returns the exit code. */
int consume_records_run(struct client *client, struct consume_records *run);

#endif
