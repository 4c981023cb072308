/* The keys and values that kafka-producer-perf-test sends. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_PERF_WORKLOAD_H
#define OTTLA_CLI_TOOLS_RECORDS_PERF_WORKLOAD_H

#include "client/records/producer.h"
#include "cli/command/options.h"

enum { PERF_PAYLOAD_MAX_BYTES = 1024 * 1024 * 1024 }; /* of a record, and of the payload file */

/* buffer_free(&bytes) releases it. */
struct perf_workload {
    uint64_t random_state;
    struct buffer bytes; /* the payload file, or the space of a generated value */
    struct {
        struct view *items;
        int32_t count;
    } payloads;
    bool is_monotonic;
    int64_t key_range; /* 0: no keys */
    bool has_random_keys;
    char key[24];
    char number[24];
};

/* Reads the tool's payload and key options. Returns an error message, or null. */
MUST_USE const char *perf_workload_configure(const struct options *options,
                                             struct perf_workload *workload);

/* The record with this index, valid until the next call. */
struct producer_record perf_workload_next(struct perf_workload *workload, int64_t index);

#endif
