/* The ways in which a share group completes a record, and their counts. */
#ifndef OTTLA_PROTOCOL_SHARE_OUTCOMES_H
#define OTTLA_PROTOCOL_SHARE_OUTCOMES_H

#include <stdint.h>
#include <string.h>

enum share_outcome {
    SHARE_OUTCOME_ACCEPTED,
    SHARE_OUTCOME_FILTERED,
    SHARE_OUTCOME_REJECTED,
    SHARE_OUTCOME_GIVEN_UP, /* at the delivery limit */
    SHARE_OUTCOME_SKIPPED,  /* by an operator */
    SHARE_OUTCOME_DELETED,  /* from the log, while it was open */
    SHARE_OUTCOMES
};

/* It has the layout of the `Outcomes` of each message. */
struct share_outcomes {
    int64_t counts[SHARE_OUTCOMES];
};

/* Copies between that struct and a message's. */
#define SHARE_OUTCOMES_COPY(to, from)                             \
    do {                                                          \
        _Static_assert(sizeof(to) == sizeof(from), "one layout"); \
        memcpy(&(to), &(from), sizeof(struct share_outcomes));    \
    } while (0)

/* Its name in metrics and JSON. */
static inline const char *share_outcome_name(int outcome)
{
    static const char *const names[SHARE_OUTCOMES] = {"accepted", "filtered", "rejected",
                                                      "given_up", "skipped",  "deleted"};
    return names[outcome];
}

#endif
