/* Claims on the files of a replica: one table says which activities may overlap. Pure.
 *
 * An activity asks claims_must_wait before it starts. If it outlasts the turn of the event loop and
 * others must respect it, it also takes its claim. Whoever waits asks again later. */
#ifndef OTTLA_BROKER_REPLICA_CLAIMS_CLAIMS_H
#define OTTLA_BROKER_REPLICA_CLAIMS_CLAIMS_H

#include <stdbool.h>
#include <stdint.h>

enum claim {
    CLAIM_STABLE,     /* a move copies the segments */
    CLAIM_DRAIN,      /* that move waits for the pending proposals */
    CLAIM_FROZEN,     /* its final pass: neither the files nor the Raft state may change */
    CLAIM_COMPACTION, /* replaces segments */
    CLAIM_REPAIR,     /* overwrites a corrupt range */
    CLAIM_CATCH_UP,   /* appends the leader's batches, and may reset a log; no entry is applied */
    /* The rest tolerate changes between their steps, so they are never held. */
    CLAIM_READ,    /* the scrubber */
    CLAIM_TRIM,    /* retention */
    CLAIM_PROPOSE, /* producers, and tasks of the remote store */
    CLAIM_COUNT
};

enum { CLAIM_HELD_COUNT = CLAIM_READ };

/* Zeroed, it has no claims. */
struct claims {
    uint8_t holders[CLAIM_HELD_COUNT];
    bool is_revoked[CLAIM_HELD_COUNT];
};

/* Whether a held claim keeps this activity from working now. */
bool claims_must_wait(const struct claims *claims, enum claim wanted);

/* Adds a holder, and revokes the claims that yield to it. A holder may take its claim while it must
 * still wait, to keep out new rivals. */
void claims_take(struct claims *claims, enum claim claim);

/* Removes a holder. */
void claims_release(struct claims *claims, enum claim claim);

/* Whether the claim has a holder. */
bool claims_is_held(const struct claims *claims, enum claim claim);

/* Whether any claim has a holder. */
bool claims_are_held(const struct claims *claims);

/* Makes a revoked claim valid again, and returns whether it was revoked. Its holder must then look
 * at the files again. Meanwhile the claim has still kept out those who wait for it. */
bool claims_renew(struct claims *claims, enum claim claim);

#endif
