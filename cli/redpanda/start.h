/* `redpanda start`: runs a broker from the flags and files of a stack written for Redpanda. */
#ifndef OTTLA_CLI_REDPANDA_START_H
#define OTTLA_CLI_REDPANDA_START_H

#include "client/util/text.h"

/* The words follow `start`. Returns the exit code. */
int redpanda_start(struct arena *arena, struct strings words);

struct redpanda_local {
    const char *server; /* the first Kafka listener, as HOST:PORT */
    const char *admin;  /* may be null */
    bool is_open;       /* that listener has neither TLS nor SASL */
};

/* The node that `redpanda start` runs in this container; all zero if there is none. */
struct redpanda_local redpanda_local_node(struct arena *arena);

#endif
