/* Findings, and the memo of compared pairs. */
#include "schema/util/comparison.h"

#include <assert.h>

#include "schema/util/sink.h"

struct pair {
    enum { UNKNOWN, RUNNING, ASSUMED, PASSED, FAILED, REPORTED } state;
};

static void print_place(struct sink *out, const struct place *place)
{
    if (place->parent != NULL) {
        print_place(out, place->parent);
    }
    if (place->name != NULL) {
        sink_format(out, "/%.200s", place->name);
    } else {
        sink_format(out, "/%d", place->index);
    }
}

const char *place_text(struct task *task, const struct place *place)
{
    struct sink out = {task};
    print_place(&out, place != NULL ? place : PLACE(NULL, ""));
    return sink_string(&out);
}

void comparison_fail(struct comparison *check, const char *type, const struct place *place,
                     const char *format, ...)
{
    task_step(check->task, 1);
    check->failures++;
    if (check->trials > 0 || check->findings.count == COMPARISON_MAX_FINDINGS) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    const char *description = task_vformat(check->task, format, arguments);
    va_end(arguments);
    *VECTOR_NEW(check->task, &check->findings, struct finding) =
        (struct finding){type, place_text(check->task, place), description};
}

void comparison_visit(struct comparison *check, comparison_rule *rule, const void *reader,
                      const void *writer, const struct place *place)
{
    assert(reader != NULL && writer != NULL);
    struct pair *pair = dict_of_pair(check->task, &check->pairs, reader, writer, sizeof *pair);
    int failures = check->failures;
    int passed = check->passed.count;
    if (pair->state != UNKNOWN && (pair->state != FAILED || check->trials > 0)) {
        pair->state = pair->state == RUNNING ? ASSUMED : pair->state;
        check->failures += pair->state >= FAILED;
        return;
    }
    pair->state = RUNNING;
    task_enter(check->task);
    rule(check, reader, writer, place);
    task_leave(check->task);
    assert(pair->state == RUNNING || pair->state == ASSUMED);
    if (check->failures == failures) {
        pair->state = PASSED;
        vector_add(check->task, &check->passed, pair);
        return;
    }
    if (pair->state == ASSUMED) { /* later results may rest on that wrong assumption */
        for (int i = passed; i < check->passed.count; i++) {
            ((struct pair *)check->passed.items[i])->state = UNKNOWN;
        }
        vector_truncate(&check->passed, passed);
    }
    pair->state = check->trials > 0 ? FAILED : REPORTED;
}

bool comparison_try(struct comparison *check, comparison_rule *rule, const void *reader,
                    const void *writer)
{
    int failures = check->failures;
    task_step(check->task, 1);
    check->trials++;
    rule(check, reader, writer, NULL);
    check->trials--;
    assert(check->failures >= failures);
    bool has_passed = check->failures == failures;
    check->failures = failures;
    return has_passed;
}
