/* The node's live list of findings: what is wrong, with which subject, and since when
 * (docs/findings.md).
 *
 * Each source inspects its subjects in passes, and reports all that is wrong in every pass. A
 * finding begins with its first report, and ends with the first pass of its source that lacks it.
 * All functions are safe from every thread, but a source runs one pass at a time. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_FINDINGS_H
#define OTTLA_BROKER_DIAGNOSTICS_FINDINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct finding_list;

/* Causes come before their symptoms. */
enum finding_check {
    CHECK_DISK,
    CHECK_SYNC,
    CHECK_REPLICA,
    CHECK_DIVERGED,
    CHECK_MEMORY,
    CHECK_CATCH_UP,
    CHECK_FLOOD,
    CHECK_THROTTLE,
    CHECK_TRANSACTION,
    CHECK_GROUP,
    CHECK_HOT,
    CHECK_CERTIFICATE,
    CHECK_LEADERS,
    FINDING_CHECKS
};

enum { FINDINGS_OF_CHECK = 32 }; /* further subjects wait until one of these ends */

struct node_finding {
    enum finding_check check;
    bool is_error;       /* it affects clients now or within hours */
    struct view subject; /* unique within the check */
    /* To see the finding, a user must be allowed to describe these. Null: none. */
    struct view group;
    struct view topic;
    const char *remedy;  /* a literal */
    int64_t producer_id; /* with CHECK_TRANSACTION */
    int64_t lasted_ms;   /* before its first report */
    int64_t wait_ms;     /* it is listed once it has been reported for this long */

    /* Set by the list. */
    struct view cause;
    int64_t since_ms; /* of the wall clock */
};

/* A source, which starts zeroed but for `list`. */
struct inspection {
    struct finding_list *list;
    uint64_t pass;
};

/* An empty list. */
struct finding_list *finding_list_new(void);
void finding_list_free(struct finding_list *list);

/* Reports a finding with its cause. Of several for one subject, the first of a pass counts. */
void inspection_report(struct inspection *source, struct node_finding finding, const char *format,
                       ...) __attribute__((format(printf, 3, 4)));

/* Ends the source's findings that this pass has not reported. */
void inspection_end_pass(struct inspection *source);

/* Copies of the listed findings: the errors first, then by check and by age. The arena must have
 * room. */
struct node_finding *finding_list_copy(struct finding_list *list, struct arena *arena,
                                       int32_t *count);

/* The check's name in commands, metrics and the manual. */
const char *finding_check_name(enum finding_check check);

struct time_span {
    char text[32];
};

/* A duration in words, such as "3 min". */
struct time_span time_span_of(double ms);

#endif
