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
    EACH(topic, apply->manifest->topics) {
        apply_topic(apply, topic);
    }
    return apply->counts[APPLY_FAILURE] == 0;
}
