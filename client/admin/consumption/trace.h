/* Finds the events of one record in the consumption archive. */
#ifndef OTTLA_CLIENT_ADMIN_CONSUMPTION_TRACE_H
#define OTTLA_CLIENT_ADMIN_CONSUMPTION_TRACE_H

#include "client/admin/partitions.h"
#include "client/util/json.h"

enum { TRACE_PAGE_ITEMS = 500, TRACE_BATCH_MAX_BYTES = 2 * 1024 * 1024 };
enum trace_state { TRACE_OFF, TRACE_ON, TRACE_UNKNOWN /* the caller may not see the setting */ };

struct trace {
    struct topic_partition key;
    int64_t offset;
    int64_t cursor; /* an offset of the archive; -1 before the first page and after the last */
    json_t *items;  /* the caller's array; an equal item is not added twice */
    enum trace_state state;
};

/* Adds the next page to the items, in the order of the archive. A page ends after a second or with
 * TRACE_PAGE_ITEMS items, and may be empty. The partition and the offset must not be negative. */
MUST_USE bool admin_trace(struct client *client, struct arena *arena, struct trace *trace);

#endif
