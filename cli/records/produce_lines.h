/* Produces the lines of stdin, for kafka-console-producer and `ottla produce`. */
#ifndef OTTLA_CLI_RECORDS_PRODUCE_LINES_H
#define OTTLA_CLI_RECORDS_PRODUCE_LINES_H

#include "cli/records/line_parser.h"

struct produce_lines {
    const char *topic;
    struct producer_settings settings;
    struct line_parser parser;
    /* Replaces the parser if it is not null. */
    const char *(*parse)(struct arena *arena, struct view line, struct producer_record *record);
    /* Changes each parsed record if it is not null. Returns an error message, or null. */
    const char *(*convert)(void *converter, struct producer_record *record);
    void *converter;
    bool skips_blank_lines;
    bool grows_batches;          /* a long input gets batches as large as the topic takes */
    bool repartitions;           /* the partition that a line names does not count */
    struct producer_record base; /* the fields that a line does not set */
    struct strings values;       /* if there are any, they replace stdin */
    bool is_synchronous;         /* each record is acknowledged before the next is sent */
    const char *prompt;          /* printed before each line if stdin and stdout are terminals */
    void (*progress)(const struct produce_lines *run); /* called after each read; may be null */
    bool has_one_record;                               /* line breaks do not split the input */
    /* Gets the converter and each acknowledged batch; may be null. */
    void (*confirm)(void *converter, const struct delivery *delivery);
    bool names_exceptions; /* errors have Java's class, as in Kafka's tool */
    int64_t acknowledged;
    int64_t failed;
};

/* Runs until the end of the input, a malformed line or a signal, and then waits for the records
 * that were read. Prints errors. Returns the exit code, which is 1 if a record was not produced. */
int produce_lines_run(struct client *client, struct produce_lines *run);

#endif
