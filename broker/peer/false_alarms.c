/* The level of false alarms, and the failure detection timeout that follows from it. */
#include "broker/peer/false_alarms.h"

#include "base/min_max.h"

enum { MAX_LEVEL = 4 };

void false_alarms_add(struct false_alarms *alarms, uint64_t declared_ms, uint64_t now_ms)
{
    if (declared_ms <= alarms->counted_ms) {
        return;
    }
    alarms->level += alarms->level < MAX_LEVEL ? 1 : 0;
    alarms->counted_ms = now_ms;
    alarms->lowers_ms = now_ms + FALSE_ALARMS_CALM_MS;
}

uint32_t false_alarms_timeout_ms(struct false_alarms *alarms, uint32_t configured_ms,
                                 uint64_t now_ms)
{
    if (alarms->level > 0 && now_ms >= alarms->lowers_ms) {
        alarms->level--;
        alarms->lowers_ms = now_ms + FALSE_ALARMS_CALM_MS;
    }
    if (alarms->level < 2 || configured_ms >= FALSE_ALARMS_MAX_TIMEOUT_MS) {
        return configured_ms;
    }
    return (uint32_t)min_u64((uint64_t)configured_ms << (alarms->level - 1),
                             FALSE_ALARMS_MAX_TIMEOUT_MS);
}
