/* The findings of `ottla doctor` and the console: the brokers' live ones, and those about the
 * set-up of the whole cluster. Pure. */
#ifndef OTTLA_CLIENT_ADMIN_DOCTOR_FINDINGS_H
#define OTTLA_CLIENT_ADMIN_DOCTOR_FINDINGS_H

#include "client/admin/doctor/facts.h"
#include "client/util/json.h"
#include "io/problem_kinds.h"

enum severity { SEVERITY_ERROR, SEVERITY_WARNING, SEVERITY_SKIPPED, SEVERITY_COUNT };

struct finding {
    enum severity severity;
    const char *check; /* one of PROBLEM_CHECKS */
    const char *problem;
    const char *remedy;
    struct ints brokers; /* none if it concerns the cluster */
    /* Only of a live finding: */
    const char *subject;
    int64_t since_ms;
    const char *transactional_id; /* null: none, like the next two */
    const char *topic;
    const char *group;
};

struct findings {
    struct finding *items;
    int32_t count;
};

/* The findings, the most severe first. Brokers with the same problem share one. */
struct findings doctor_examine(struct arena *arena, const struct cluster_facts *facts);

/* Only the live ones, in the same order. */
struct findings doctor_live_findings(struct arena *arena, const struct cluster_facts *facts);

/* The finding's section of the manual. */
#define DOCTOR_LINK_FORMAT "docs/reference/findings.md#%s"

/* "error", "warning" or "skipped". */
const char *doctor_severity_name(enum severity severity);

/* An array of the findings. */
json_t *doctor_json(struct findings findings);

#endif
