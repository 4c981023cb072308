/* Flap damping: a broker that fails repeatedly must stay healthy a while before a balancer gives
 * it work again. Pure; a zeroed struct has seen no failure.
 *
 * The first failure costs no wait. Further ones cost 1, 2, 4 and then 8 units of time, counted from
 * the end of the failure. After 12 healthy units, the failures are forgotten. */
#ifndef OTTLA_BROKER_PEER_FLAP_GUARD_H
#define OTTLA_BROKER_PEER_FLAP_GUARD_H

#include <stdbool.h>
#include <stdint.h>

struct flap_guard {
    uint64_t recovered_ms;
    uint32_t failures;
    bool is_failing;
};

/* Records the broker's current state. Consecutive failing states are one failure. */
void flap_guard_observe(struct flap_guard *guard, bool is_failing, uint64_t unit_ms,
                        uint64_t now_ms);

/* Whether the broker is failing, or still has to wait. */
bool flap_guard_holds(const struct flap_guard *guard, uint64_t unit_ms, uint64_t now_ms);

#endif
