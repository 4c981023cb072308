/* The table of claims. The three kinds of rewrite coexist here, because a replica has many logs
 * and each log orders its own rewrites. The three claims of a move have one holder. */
#include "broker/replica/claims/claims.h"

#include <assert.h>

enum rule { COEXIST, WAIT, REVOKE };

/* clang-format off */
static const enum rule rules[CLAIM_COUNT][CLAIM_HELD_COUNT] = {
    /* wanted       held: stable   drain    frozen compaction repair   catch-up */
    [CLAIM_STABLE]     = {COEXIST, COEXIST, WAIT,  WAIT,      WAIT,    WAIT},
    [CLAIM_DRAIN]      = {COEXIST, COEXIST, WAIT,  WAIT,      WAIT,    WAIT},
    [CLAIM_FROZEN]     = {COEXIST, COEXIST, WAIT,  WAIT,      WAIT,    WAIT},
    [CLAIM_COMPACTION] = {WAIT,    WAIT,    WAIT,  COEXIST,   COEXIST, COEXIST},
    [CLAIM_REPAIR]     = {REVOKE,  REVOKE,  WAIT,  COEXIST,   WAIT,    COEXIST},
    [CLAIM_CATCH_UP]   = {REVOKE,  REVOKE,  WAIT,  COEXIST,   COEXIST, WAIT},
    [CLAIM_READ]       = {COEXIST, COEXIST, WAIT,  COEXIST,   COEXIST, COEXIST},
    [CLAIM_TRIM]       = {COEXIST, COEXIST, WAIT,  COEXIST,   COEXIST, COEXIST},
    [CLAIM_PROPOSE]    = {COEXIST, WAIT,    WAIT,  COEXIST,   COEXIST, COEXIST},
};
/* clang-format on */

bool claims_must_wait(const struct claims *claims, enum claim wanted)
{
    for (int held = 0; held < CLAIM_HELD_COUNT; held++) {
        if (claims->holders[held] > 0 && rules[wanted][held] == WAIT) {
            return true;
        }
    }
    return false;
}

void claims_take(struct claims *claims, enum claim claim)
{
    assert((int)claim < CLAIM_HELD_COUNT && claims->holders[claim] < UINT8_MAX);
    for (int held = 0; held < CLAIM_HELD_COUNT; held++) {
        claims->is_revoked[held] |= claims->holders[held] > 0 && rules[claim][held] == REVOKE;
    }
    claims->holders[claim]++;
}

void claims_release(struct claims *claims, enum claim claim)
{
    assert(claims_is_held(claims, claim));
    if (--claims->holders[claim] == 0) {
        claims->is_revoked[claim] = false;
    }
}

bool claims_is_held(const struct claims *claims, enum claim claim)
{
    assert((int)claim < CLAIM_HELD_COUNT);
    return claims->holders[claim] > 0;
}

bool claims_are_held(const struct claims *claims)
{
    int held = 0;
    while (held < CLAIM_HELD_COUNT && claims->holders[held] == 0) {
        held++;
    }
    return held < CLAIM_HELD_COUNT;
}

bool claims_renew(struct claims *claims, enum claim claim)
{
    assert(claims_is_held(claims, claim));
    bool was_revoked = claims->is_revoked[claim];
    claims->is_revoked[claim] = false;
    return was_revoked;
}
