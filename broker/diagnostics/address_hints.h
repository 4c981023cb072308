/* Notices clients that get this broker's advertised address, and then do not come back for records.
 * Safe from every thread. Times are monotonic. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_ADDRESS_HINTS_H
#define OTTLA_BROKER_DIAGNOSTICS_ADDRESS_HINTS_H

#include <stdbool.h>

#include "base/arena.h"

struct address_hints;
struct listener;

/* Creates and frees the table of hosts. */
struct address_hints *address_hints_new(void);
void address_hints_free(struct address_hints *hints);

enum client_step {
    CLIENT_LOOKS_UP,     /* it has got Metadata */
    CLIENT_IS_SENT_HERE, /* it has got this broker as a leader or coordinator that it asked for */
    CLIENT_ADMINISTERS,  /* it has sent another request, which may go to any broker */
    CLIENT_USES_RECORDS,
};

/* Notes a step of the client at this host:port, and reports one that keeps being sent here. The
 * listener lives as long as the table. */
void address_hints_note(struct address_hints *hints, const struct listener *listener,
                        const char *address, enum client_step step, uint64_t now_ms);

/* A weaker sign, for the list of clients: the latest one on another host that got a loopback
 * address and sent nothing more, in the last ten minutes. Or the null view. */
struct view address_hints_find(struct address_hints *hints, struct arena *arena, uint64_t now_ms);

/* Logs that hint for each new such host that was sent here. Java clients before 4.0 ask only once,
 * so they get no finding. */
void address_hints_log(struct address_hints *hints, uint64_t now_ms);

#endif
