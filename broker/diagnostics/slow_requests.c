/* Periods alternate between the halves of the table. */
#include "broker/diagnostics/slow_requests.h"

#include <stddef.h>

struct slow_request *slow_requests_place(struct slow_requests *table,
                                         const struct slow_request *request)
{
    struct slow_request *half = &table->entries[request->period % 2 * SLOW_OF_PERIOD];
    struct slow_request *fastest = half;
    struct slow_request *own_fastest = NULL;
    int own_count = 0;
    for (struct slow_request *at = half; at < half + SLOW_OF_PERIOD; at++) {
        if (at->period != request->period) {
            at->rank_us = 0;
        }
        if (at->rank_us < fastest->rank_us) {
            fastest = at;
        }
        if (at->rank_us > 0 && at->source == request->source) {
            own_count++;
            own_fastest =
                own_fastest == NULL || at->rank_us < own_fastest->rank_us ? at : own_fastest;
        }
    }
    struct slow_request *victim = own_count >= SLOW_OF_SOURCE ? own_fastest : fastest;
    return victim->rank_us < request->rank_us ? victim : NULL;
}
