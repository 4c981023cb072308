/* Exactly-once pipelines in the simulated cluster.
 *
 * A pipeline's input is the numbers from 0 on, and its position is a committed offset. For each
 * number, a processor writes an entry to every partition of the ledger topic and commits the next
 * position, all in one transaction. Processors abort, crash, and fence each other. Auditors read
 * the ledger with read_committed from any replica. They require each number once and in order, from
 * the same attempt in all partitions, and none from an aborted attempt.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_TRANSACTIONS_LEDGER_H
#define OTTLA_TESTS_SIM_CLUSTER_TRANSACTIONS_LEDGER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"
#include "tests/sim/cluster/caller.h"

#define LEDGER_TOPIC "ledger"

enum { LEDGER_PARTITIONS = 2, PIPELINES = 2, PROCESSORS = 3, ATTEMPTS_MOST = 1 << 16 };
enum { LEDGER_FIRST_PLACE = PLACES_MAX - 8 };

/* The value of a record; the first two fields are its key. */
struct entry {
    int32_t pipeline;
    int32_t number;
    int32_t attempt;
};

struct ledger {
    bool is_used; /* in this seed */
    bool has_topic;
    int32_t attempts;
    bool may_commit[ATTEMPTS_MOST];  /* its processor has asked for the commit */
    int32_t acknowledged[PIPELINES]; /* the position after the last acknowledged commit */
    int32_t final[PIPELINES];        /* the position when all processors are done; -1: not known */
    int running_processors;
    int running_auditors;
};

extern struct ledger ledger;

/* Starts a seed; with `is_used`, its clients too. */
void ledger_start(bool is_used);

/* Whether the processors have stopped and the auditors have found the ledger complete. */
bool ledger_is_done(void);

/* Whether lost records may have torn a transaction. The processors go on, but the auditors stop. */
bool ledger_may_be_torn(void);

/* The pipeline's transactional id and consumer group. */
struct view ledger_name(int pipeline);

/* Runs `next` with `context` within this time. */
void ledger_later(uint64_t most_ms, void (*next)(void *context, uint64_t tag), void *context);

/* Asks the node for the pipeline's stable offset. */
void ledger_ask_position(struct caller *caller, int node, int pipeline, answered *done);

/* The position in the response; -1 if the request has to be repeated, perhaps at another node. */
int32_t ledger_position_in(const void *response);

void processor_start(int number);
void auditors_start(void);
void late_markers_start(void);

#endif
