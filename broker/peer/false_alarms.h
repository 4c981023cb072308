/* Adapts the failure detection timeout to false alarms. Pure; a zeroed struct has seen none.
 *
 * A false alarm causes elections, which cost CPU time, whose lack causes the next false alarm. To
 * end that cycle, the second one within a calm period doubles the timeout, and so does each further
 * one. Each calm period without any halves it again.
 *
 * A timeout was false if the same process is heard again within 5 s. The election timeout rises
 * too, and both by a factor of 8 at most. Broken connections and restarts still count at once. */
#ifndef OTTLA_BROKER_PEER_FALSE_ALARMS_H
#define OTTLA_BROKER_PEER_FALSE_ALARMS_H

#include <stdint.h>

enum {
    FALSE_ALARMS_CALM_MS = 30000,
    FALSE_ALARMS_MAX_TIMEOUT_MS = 4000, /* below the times after which a node is dead or fenced */
};

struct false_alarms {
    unsigned level;      /* 0: calm; from 2 on, each one doubles the timeout */
    uint64_t counted_ms; /* the last false alarm that raised the level */
    uint64_t lowers_ms;  /* when the level falls by one */
};

/* A node that was declared unreachable at `declared_ms` has proved to be alive. Alarms that were
 * raised before the last counted one ended have the same cause, and do not count again. */
void false_alarms_add(struct false_alarms *alarms, uint64_t declared_ms, uint64_t now_ms);

/* The effective timeout for a configured one. Call it regularly: it also lowers the level. */
uint32_t false_alarms_timeout_ms(struct false_alarms *alarms, uint32_t configured_ms,
                                 uint64_t now_ms);

#endif
