/* The rules of `ottla doctor` and of the console's checks. Pure. */
#ifndef OTTLA_CLIENT_ADMIN_DOCTOR_FINDINGS_H
#define OTTLA_CLIENT_ADMIN_DOCTOR_FINDINGS_H

#include "client/admin/doctor/facts.h"
#include "client/util/json.h"

#define DOCTOR_CHECKS                                                                        \
    "acl, address, backup, broker, certificate, disk, diverged, journal, listener, mirror, " \
    "partitions, quorum, racks, replicas, retention, sync, upgrade"

enum severity { SEVERITY_ERROR, SEVERITY_WARNING, SEVERITY_SKIPPED, SEVERITY_COUNT };

struct finding {
    enum severity severity;
    const char *check; /* one of DOCTOR_CHECKS */
    const char *problem;
    const char *remedy;
    struct ints brokers; /* none if it concerns the cluster */
};

struct findings {
    struct finding *items;
    int32_t count;
};

/* The findings, the most severe first. Brokers with the same problem share one. */
struct findings doctor_examine(struct arena *arena, const struct cluster_facts *facts);

/* "error", "warning" or "skipped". */
const char *doctor_severity_name(enum severity severity);

/* An array of the findings. */
json_t *doctor_json(struct findings findings);

#endif
