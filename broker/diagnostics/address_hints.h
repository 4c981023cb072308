/* Notices clients on other hosts that get a loopback address in Metadata and then send nothing
 * more. Safe from every thread. Times are monotonic. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_ADDRESS_HINTS_H
#define OTTLA_BROKER_DIAGNOSTICS_ADDRESS_HINTS_H

#include <stdbool.h>

#include "base/arena.h"

struct address_hints;
struct listener;

/* Creates and frees the table of hosts. */
struct address_hints *address_hints_new(void);
void address_hints_free(struct address_hints *hints);

/* A client at this host:port got Metadata, or with `has_arrived` sent a request that goes to an
 * advertised address. The listener lives as long as the table. */
void address_hints_note(struct address_hints *hints, const struct listener *listener,
                        const char *address, bool has_arrived, uint64_t now_ms);

/* The hint about the latest such client of the last ten minutes, or the null view. */
struct view address_hints_find(struct address_hints *hints, struct arena *arena, uint64_t now_ms);

/* Logs the first hint of the process. From one thread only. */
void address_hints_tick(struct address_hints *hints, uint64_t now_ms);

#endif
