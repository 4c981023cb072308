/* The order of the steps, and their reports. */
#include "client/provision/apply.h"

#include <stdio.h>
#include <string.h>

void apply_report(struct apply *apply, enum apply_event event, const char *place,
                  const char *format, ...)
{
    char text[FAILURE_MESSAGE_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    apply->counts[event]++;
    apply->report(apply, event, place, event == APPLY_FAILURE ? FAILURE_ARGUMENT : KAFKA_NONE,
                  text);
}

bool apply_outcome(struct apply *apply, bool is_done, const char *place, const char *format, ...)
{
    char change[FAILURE_MESSAGE_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(change, sizeof change, format, list);
    va_end(list);
    if (is_done) {
        apply_report(apply, APPLY_CHANGE, place, "%s", change);
        return true;
    }
    struct failure failure = client_failure(apply->client);
    if (apply->is_cut_off) { /* the other entries of a list have the same failure */
        return false;
    }
    apply->counts[APPLY_FAILURE]++;
    apply->is_cut_off |= failure.code == KAFKA_REQUEST_TIMED_OUT ||
                         failure.code == KAFKA_SASL_AUTHENTICATION_FAILED ||
                         (failure.code > FAILURE_ARGUMENT && failure.code <= FAILURE_INTERRUPTED);
    apply->report(apply, APPLY_FAILURE, place, failure.code,
                  text_format(apply->arena, "cannot %s: %s", change, failure.message));
    return false;
}

bool apply_manifest(struct apply *apply)
{
    memset(apply->counts, 0, sizeof apply->counts);
    apply_users(apply);
    apply_acls(apply);
    apply_groups(apply);
    apply_schemas(apply);
    struct ints all = {0};
    for (int32_t i = 0; i < apply->manifest->topics.count; i++) {
        ints_add(apply->arena, &all, i);
    }
    apply_topics(apply, all);
    return apply->counts[APPLY_FAILURE] == 0;
}
