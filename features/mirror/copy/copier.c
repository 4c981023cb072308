/* The copier's loop and its report. */
#include "features/mirror/copy/copier.h"

#include <assert.h>
#include <stdlib.h>

#include "io/clock.h"

enum { REFRESH_MS = 200, SEALING_REFRESH_MS = 25, PARTITIONS_PER_MS = 10 };
enum { PATIENCE_MS = 3000 }; /* a shorter failure, such as a leader change, is not reported */

static void report_failure(struct copier *copier, const struct copy *copy)
{
    assert(copy->error != KAFKA_NONE);
    const char *action = text_format(&copier->scratch,
                                     copy->is_local_error ? "Cannot append to partition %d"
                                                          : "Cannot fetch partition %d",
                                     copy->key.partition);
    mirror_problem(&copier->session, copy->key.topic, action, failure_default_message(copy->error));
}

static void report(struct copier *copier)
{
    struct mirror_session *session = &copier->session;
    struct mirror_report *out = &session->report;
    const char *failed_topic = NULL;
    bool lacks_connection = false;
    uint64_t now_ms = clock_monotonic_ms();
    EACH(copy, copier->assignment) {
        bool is_failing =
            copy->error != KAFKA_NONE && now_ms - copy->failing_since_ms >= PATIENCE_MS;
        if (copy->end_offset >= 0) {
            *ADMIN_PUSH(&out->arena, out->progress) = (struct describe_mirrors_response_progress){
                .topic = arena_copy(&out->arena, copy->topic->name),
                .topic_id = copy->topic->topic_id,
                .partition = copy->key.partition,
                .end_offset = copy->end_offset,
                .source_end_offset = is_failing && !copy->is_local_error ? -1 : copy->source_end,
                .is_source_silent =
                    copy->fetching_from >= 0 && now_ms - copy->asked_ms >= PATIENCE_MS,
                .is_sealed = mirror_is_sealing(session->host->mirror->state),
                .staged_end_offset = copy->end_offset >= copy->staged_first ? copy->staged_end : 0};
        }
        if (copy->staging_error != KAFKA_NONE) {
            mirror_problem(session, copy->key.topic, "Cannot copy the delayed records",
                           failure_default_message(copy->staging_error));
        }
        if (!is_failing) {
            continue;
        }
        if (copy->error == KAFKA_NETWORK_EXCEPTION && !copy->is_local_error) {
            lacks_connection = true;
        } else if (copy->key.topic != failed_topic) {
            failed_topic = copy->key.topic;
            report_failure(copier, copy);
        }
    }
    if (lacks_connection) {
        mirror_problem(session, NULL, "Cannot fetch from the source",
                       copier->connection_failure.message);
    }
    mirror_publish(session);
}

static void refresh(struct copier *copier)
{
    struct arena arena;
    bool is_coordinator;
    assert(copier->queued.appends.length == 0);
    copier_flush(copier);
    if (copier->is_abandoned) {
        return;
    }
    array_arena_init(&arena);
    const struct describe_mirrors_response_mirror *mirror =
        mirror_describe(&copier->session, &arena, &is_coordinator);
    if (mirror == NULL) {
        arena_free(&arena);
        return;
    }
    copy_assignment_replace(&copier->assignment, arena, mirror);
    copier_probe(copier);
    if (mirror->state == MIRROR_DRAINING) {
        copier_stage_delayed(copier);
    }
    report(copier);
    if (mirror_is_copying(mirror->state)) {
        copier_look_up(copier);
    }
}

void copier_run(struct mirror_host *host)
{
    struct copier copier = {0};
    uint64_t refresh_ms = 0;
    uint64_t interval_ms = mirror_is_sealing(host->mirror->state) ? SEALING_REFRESH_MS : REFRESH_MS;
    mirror_session_open(&copier.session, host, MIRROR_COPIER);
    array_arena_init(&copier.scratch);
    while (!copier.is_abandoned && mirror_sleep(&copier.session, 0)) {
        if (clock_monotonic_ms() >= refresh_ms) {
            refresh(&copier);
            refresh_ms = clock_monotonic_ms() + interval_ms +
                         (uint64_t)copier.assignment.count / PARTITIONS_PER_MS;
            copier_send_fetches(&copier);
        }
        copier_receive(&copier, refresh_ms);
        copier_send_fetches(&copier);
        if (copier.queued.appends.length > 0) {
            copier_flush(&copier);
        }
        arena_free(&copier.scratch);
    }
    copier_flush(&copier);
    assert(copier.in_flight.appends.data == NULL && copier.queued.appends.data == NULL);
    arena_free(&copier.scratch);
    arena_free(&copier.assignment.arena);
    EACH_OF(broker, copier.brokers, copier.broker_count) {
        buffer_free(&broker->response);
    }
    free(copier.brokers);
    mirror_session_close(&copier.session);
}
