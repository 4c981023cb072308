/* Elapsed time is divided by the number of units, because a configured unit may be huge. */
#include "broker/peer/flap_guard.h"

enum { MAX_FAILURES = 5, FORGET_UNITS = 12 };

static uint64_t healthy_ms(const struct flap_guard *guard, uint64_t now_ms)
{
    return now_ms > guard->recovered_ms ? now_ms - guard->recovered_ms : 0;
}

void flap_guard_observe(struct flap_guard *guard, bool is_failing, uint64_t unit_ms,
                        uint64_t now_ms)
{
    if (is_failing && !guard->is_failing) {
        if (healthy_ms(guard, now_ms) / FORGET_UNITS >= unit_ms) {
            guard->failures = 0;
        }
        guard->failures += guard->failures < MAX_FAILURES ? 1 : 0;
    } else if (!is_failing && guard->is_failing) {
        guard->recovered_ms = now_ms;
    }
    guard->is_failing = is_failing;
}

bool flap_guard_holds(const struct flap_guard *guard, uint64_t unit_ms, uint64_t now_ms)
{
    return guard->is_failing ||
           (guard->failures > 1 && healthy_ms(guard, now_ms) >> (guard->failures - 2) < unit_ms);
}
