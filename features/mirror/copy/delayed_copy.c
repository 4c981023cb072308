/* Copies the source's waiting records into the partitions that this broker leads
 * (broker/replica/import.h). A set stays valid while the source delivers it, and is
 * replaced when the source gets any new record, which changes the final offset. */
#include <assert.h>

#include "io/clock.h"
#include "features/mirror/copy/copier.h"
#include "features/mirror/copy/delayed_source.h"

enum { STABLE_MS = 300 }; /* running producers would outdate each copy at once */

/* This and the functions below return a Kafka error code. */
static int run_step(struct copier *copier, const struct copy *copy, struct mirror_staging *staging)
{
    struct mirror_host *host = copier->session.host;
    struct mirror_append append = {copy->group_id, copy->key.partition, -1, .staging = *staging};
    assert(copier->in_flight.appends.length == 0 && !copier->is_abandoned);
    host->begin_appends(host, &append, 1);
    copier->is_abandoned = !host->end_appends(host, &append);
    *staging = append.staging;
    return copier->is_abandoned ? KAFKA_NOT_LEADER_OR_FOLLOWER : append.error;
}

static int read_source(struct copier *copier, const struct copy *copy, struct view cursor,
                       struct arena *arena, struct read_delayed_response *page)
{
    const struct read_delayed_request request = {copy->topic->source_topic_id, copy->key.partition,
                                                 cursor};
    if (delayed_source_read(&copier->session, arena, copy->key.topic, request, page)) {
        return KAFKA_NONE;
    }
    return client_failure(copier->session.source).code == KAFKA_OFFSET_NOT_AVAILABLE
               ? KAFKA_OFFSET_NOT_AVAILABLE
               : KAFKA_NETWORK_EXCEPTION;
}

static int append_page(struct copier *copier, const struct copy *copy,
                       const struct read_delayed_response *page, struct mirror_staging *staging)
{
    struct buffer batches = {0};
    bool is_valid = true;
    if (page->final_offset != copy->final_offset) {
        return KAFKA_OFFSET_NOT_AVAILABLE;
    }
    EACH_FIELD(record, page->records) {
        is_valid = is_valid && batches_add_delayed(record, clock_wall_ms(), &batches);
    }
    staging->step = STAGING_APPEND;
    staging->batches = buffer_view(&batches);
    int error = is_valid ? run_step(copier, copy, staging) : KAFKA_CORRUPT_MESSAGE;
    buffer_free(&batches);
    return error;
}

static int replace_set(struct copier *copier, const struct copy *copy,
                       struct read_delayed_response page)
{
    struct mirror_staging staging = {STAGING_DISCARD};
    struct arena previous; /* has the cursor */
    int64_t missing = page.final_offset - page.end_offset;
    int error = run_step(copier, copy, &staging);
    array_arena_init(&previous);
    while (error == KAFKA_NONE && page.cursor.length > 0 && missing > 0) {
        struct arena arena;
        array_arena_init(&arena);
        error = read_source(copier, copy, page.cursor, &arena, &page);
        if (error == KAFKA_NONE) {
            error = append_page(copier, copy, &page, &staging);
            missing -= page.records_count;
        }
        arena_free(&previous);
        previous = arena;
    }
    arena_free(&previous);
    if (error != KAFKA_NONE || missing != 0) {
        return error != KAFKA_NONE ? error : KAFKA_CORRUPT_MESSAGE;
    }
    staging.step = STAGING_COMPLETE;
    staging.final_offset = copy->final_offset;
    return run_step(copier, copy, &staging);
}

/* A complete set of an earlier leader stays, because the coordinator may have counted on it. */
static int stage(struct copier *copier, struct copy *copy)
{
    struct read_delayed_response source;
    struct mirror_staging found = {STAGING_INSPECT};
    int error = read_source(copier, copy, VIEW_EMPTY, &copier->scratch, &source);
    if (error != KAFKA_NONE || source.final_offset == copy->staged_end) {
        return error;
    }
    if (source.final_offset != copy->final_offset) {
        copy->final_offset = source.final_offset;
        copy->final_since_ms = clock_monotonic_ms();
    }
    if (clock_monotonic_ms() - copy->final_since_ms < STABLE_MS) {
        return KAFKA_NONE;
    }
    error = run_step(copier, copy, &found);
    if (error == KAFKA_NONE && found.final_offset != source.final_offset) {
        error = replace_set(copier, copy, source);
        found.first_offset = source.end_offset;
    }
    copy->staged_first = found.first_offset;
    copy->staged_end = error == KAFKA_NONE ? source.final_offset : 0;
    return error;
}

/* The coordinator reports a source that cannot list them. */
void copier_stage_delayed(struct copier *copier)
{
    struct partition_offsets waiting;
    const char *topic = NULL;
    EACH(copy, copier->assignment) {
        copy->staging_error = KAFKA_NONE;
        topic = copy->source_end >= 0 && copy->error == KAFKA_NONE ? copy->key.topic : topic;
    }
    if (topic == NULL ||
        !delayed_source_list(&copier->session, &copier->scratch, topic, &waiting)) {
        return;
    }
    EACH(found, waiting) {
        struct copy *copy = ADMIN_FIND(copier->assignment, found->key);
        if (copy != NULL && copy->phase == COPY_READY && copy->source_end >= 0 &&
            copy->error == KAFKA_NONE && !copier->is_abandoned) {
            int error = stage(copier, copy);
            copy->staging_error = error != KAFKA_OFFSET_NOT_AVAILABLE ? error : KAFKA_NONE;
        }
    }
}
