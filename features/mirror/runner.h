/* One mirror on this broker: its threads, and the implementation of their host. */
#ifndef OTTLA_FEATURES_MIRROR_RUNNER_H
#define OTTLA_FEATURES_MIRROR_RUNNER_H

#include <pthread.h>

#include "features/mirror/host.h"
#include "broker/node.h"
#include "io/service_memory.h"

/* The state that a broker's runners share. */
struct mirror_node {
    struct broker *broker;
    const struct mirror_service *service;
    struct listener listener; /* of the local connections */
    char *address;
    const struct dial_security *dial;
    struct memory_pool *memory; /* of all mirrors' batches in flight */
    pthread_mutex_t lock;       /* of is_stopping and all runners */
    pthread_cond_t appended;
    bool is_stopping;
};

struct mirror_thread {
    struct mirror_runner *runner;
    pthread_t id;
    bool is_started;
    atomic_bool is_done;
    struct mirror_report report;
};

struct mirror_runner {
    struct mirror_host host;
    struct mirror_node *node;
    struct record_table *table; /* keeps host.mirror alive */
    struct mirror_thread threads[MIRROR_ROLES];
    struct runner_import *imports;
    int32_t import_count;
    int32_t pending_imports;
    size_t charged_bytes; /* for those */
    uint64_t copied_bytes;
};

/* A runner without threads; null if the process has no descriptor left. */
struct mirror_runner *mirror_runner_new(struct mirror_node *node);

/* Sets the mirror, which is in `table`, and drops the reports. No thread may be running. */
void mirror_runner_define(struct mirror_runner *runner, struct record_table *table,
                          const struct mirror_record *mirror);

/* Starts the threads that are not started yet. */
void mirror_runner_start(struct mirror_runner *runner);

/* Interrupts the threads, and joins those that have ended or, with `waits`, all. Returns whether
 * none is left. */
bool mirror_runner_stop(struct mirror_runner *runner, bool waits);

/* Releases a runner that has no thread and no append in flight. */
void mirror_runner_free(struct mirror_runner *runner);

#endif
