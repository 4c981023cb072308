/* Merges the brokers' live findings (io/problems.h). */
#include <string.h>

#include "client/admin/doctor/findings.h"

/* Causes come before their symptoms, as in each broker's list. A later release's checks are
 * last. */
static int rank_of(const struct finding *finding)
{
    static const char *const order[] = {PROBLEM_CHECK_ORDER};
    int rank = 0;
    while (rank < (int)(sizeof order / sizeof order[0]) &&
           strcmp(order[rank], finding->check) != 0) {
        rank++;
    }
    return (int)finding->severity * 100 + rank;
}

static int by_rank_and_age(const void *left, const void *right)
{
    const struct finding *a = left;
    const struct finding *b = right;
    int order = rank_of(a) - rank_of(b);
    return order != 0 ? order : (a->since_ms > b->since_ms) - (a->since_ms < b->since_ms);
}

static struct finding finding_of(struct arena *arena, const struct cluster_facts *facts,
                                 const struct describe_load_response_finding *live)
{
    struct finding finding = {live->is_error ? SEVERITY_ERROR : SEVERITY_WARNING,
                              text_of(arena, live->check),
                              text_of(arena, live->cause),
                              text_of(arena, live->remedy),
                              .subject = text_of(arena, live->subject),
                              .since_ms = live->since_ms};
    finding.topic = live->topic.data != NULL ? text_of(arena, live->topic) : NULL;
    finding.group = live->group.data != NULL ? text_of(arena, live->group) : NULL;
    EACH(holder, facts->holders) {
        if (holder->producer_id == live->producer_id && holder->id != NULL) {
            finding.transactional_id = holder->id;
            finding.problem =
                text_format(arena, "%s That is %s.", finding.problem, holder_text(arena, *holder));
        }
    }
    return finding;
}

struct findings doctor_live_findings(struct arena *arena, const struct cluster_facts *facts)
{
    struct findings all = {0};
    EACH(broker, facts->brokers) {
        EACH_FIELD(live, broker->load.findings) {
            const struct finding finding = finding_of(arena, facts, live);
            struct finding *same = NULL;
            EACH(other, all) {
                if (other->severity == finding.severity &&
                    strcmp(other->problem, finding.problem) == 0) {
                    same = other;
                }
            }
            if (same == NULL) {
                same = ARRAY_PUSH(arena, all);
                *same = finding;
            }
            same->since_ms = finding.since_ms < same->since_ms ? finding.since_ms : same->since_ms;
            ints_add(arena, &same->brokers, broker->node.id);
        }
    }
    ARRAY_SORT(all, by_rank_and_age);
    return all;
}
