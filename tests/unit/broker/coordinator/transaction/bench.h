/* A host for the transaction coordinator with a log in memory, whose commits the test decides. */
#ifndef OTTLA_TESTS_UNIT_BROKER_COORDINATOR_TRANSACTION_BENCH_H
#define OTTLA_TESTS_UNIT_BROKER_COORDINATOR_TRANSACTION_BENCH_H

#include "broker/coordinator/transaction/coordinator.h"

enum {
    BENCH_RECORDS = 20000,
    BENCH_MARKERS = 16,
    BENCH_EXPIRATION_MS = 100000,
    BENCH_TIMEOUT_MS = 5000
};
enum { NOT_ANSWERED = -100 };

struct bench_record {
    struct view key; /* both owned */
    struct view value;
    uint64_t batch_id;
};

/* Markers that the machine has asked for. */
struct bench_markers {
    char id[16];
    int64_t producer_id;
    int16_t epoch;
    bool commit;
    int32_t topic_count;
};

struct bench_call {
    struct transaction_request request;
    int error; /* NOT_ANSWERED until the response */
};

struct bench {
    struct transaction_coordinator *machine;
    struct transaction_config config;
    struct arena arena;
    int64_t now_ms;
    size_t max_batch_bytes;
    int64_t next_producer_id;
    bool lacks_producer_ids;
    size_t memory_ids; /* that fill the memory; 0: no limit */
    struct bench_record log[BENCH_RECORDS];
    size_t appended;
    size_t committed;
    struct bench_markers markers[BENCH_MARKERS];
    int marker_count;
    int aborts; /* requests to write abort markers */
};

extern struct bench bench;

/* A loaded machine with an empty log, and its end. */
void bench_start(void);
void bench_end(void);

/* Replaces the machine with one that has replayed the committed records; the others are lost. */
void bench_fail_over(void);

/* Adds a committed record, for the next bench_fail_over. */
void bench_put(struct view key, struct view value);

/* Passes a request on and flushes; the result lives until bench_end. */
struct bench_call *bench_ask(struct transaction_request request);

/* Commits the oldest batch in flight; false if there is none. */
bool bench_commit(void);

/* Reports the oldest markers as written; false if there are none. */
bool bench_mark(void);

/* Commits and marks until nothing is left. */
void bench_settle(void);

/* Moves the clock on and runs the timers. */
void bench_wait(int64_t ms);

#endif
