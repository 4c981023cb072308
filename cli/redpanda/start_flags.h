/* The flags of `redpanda start`, as the properties of redpanda.yaml that they stand for. */
#ifndef OTTLA_CLI_REDPANDA_START_FLAGS_H
#define OTTLA_CLI_REDPANDA_START_FLAGS_H

#include "client/util/props.h"

/* The parts that are missing are empty. */
struct redpanda_address {
    const char *name;
    const char *host;
    const char *port;
    const char *login;
};

/* Splits "[NAME://]HOST[:PORT][|LOGIN]". */
struct redpanda_address redpanda_address_split(struct arena *arena, const char *text);

/* Sorts the words into flags with their values, in order; a boolean without one is "true". Returns
 * an error message, or null. */
MUST_USE const char *start_flags_parse(struct arena *arena, struct strings words,
                                       struct props *flags);

/* Replaces what is below KEY with the YAML of "KEY=VALUE". Returns an error message, or null. */
MUST_USE const char *start_flags_set(struct arena *arena, const char *text, struct props *props);

/* Sets the properties of the flags, and of the REDPANDA_* variables for those that are absent.
 * Marks the flags that it knows as used. Returns an error message, or null. */
MUST_USE const char *start_flags_apply(struct arena *arena, struct props *flags,
                                       struct props *props);

#endif
