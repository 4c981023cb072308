/* Writes a group's changes to the log, and holds responses until they are committed. */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/modern/migration.h"
#include "broker/coordinator/group/share/share.h"
#include "io/problems.h"
#include "protocol/records.h"

enum { APPEND_RETRY_MS = 200, ERROR_MESSAGE_BYTES = 1400 };

void modern_mark_dirty(struct modern_group *group)
{
    list_push_back_once(&group->all->dirty, &group->dirty);
}

static void append_string(struct buffer *key, struct view text)
{
    assert(text.length <= INT16_MAX);
    buffer_append_be16(key, (uint16_t)text.length);
    buffer_append(key, text.data, text.length);
}

void modern_save_encoded(struct modern_group *group, int16_t key_type, struct view second,
                         struct view value)
{
    assert(key_type >= 0 && group->all->coordinator->active);
    struct buffer key = {0};
    buffer_append_be16(&key, (uint16_t)key_type);
    append_string(&key, group->id);
    if (second.data != NULL) {
        append_string(&key, second);
    }
    record_map_put(&group->pending, buffer_view(&key), value);
    buffer_free(&key);
    group->changes++;
    modern_mark_dirty(group);
}

void modern_save(struct modern_group *group, int16_t key_type, struct view second,
                 const struct message_type *type, const void *message)
{
    assert((type == NULL) == (message == NULL));
    struct buffer value = {0};
    if (message != NULL) {
        record_value_encode(&value, type, message);
    }
    modern_save_encoded(group, key_type, second, message != NULL ? buffer_view(&value) : VIEW_NULL);
    buffer_free(&value);
}

bool modern_is_committed(const struct modern_group *group)
{
    return group->pending.records == NULL && group->in_flight.records == NULL;
}

/* Changes that exceed one batch go in several, oldest first. */
static void append(struct modern_group *group)
{
    assert(group->in_flight.records == NULL && group->pending.records != NULL);
    struct coordinator *coordinator = group->all->coordinator;
    const struct coordinator_host *host = &coordinator->host;
    size_t limit = host->max_batch_bytes != NULL ? host->max_batch_bytes(host->owner)
                                                 : COORDINATOR_BATCH_MOST_BYTES;
    struct batch *batch = coordinator_batch_new(BATCH_MODERN, group->id);
    size_t total = group->pending.bytes + BATCH_HEADER_BYTES;
    while (group->pending.records != NULL) {
        struct mapped_record *record = group->pending.records;
        size_t bytes =
            record->key.length + record->value.length + COORDINATOR_RECORD_OVERHEAD_BYTES;
        if (batch->count > 0 && total - group->pending.bytes + bytes > limit) {
            break;
        }
        coordinator_batch_put_record(batch, record->key, record->value);
        record_map_move(&group->pending, record, &group->in_flight);
    }
    if (group->pending.records == NULL) {
        group->appended_changes = group->changes;
    }
    (void)coordinator_emit(coordinator, batch);
}

void coordinator_flush(void *self)
{
    struct coordinator *coordinator = self;
    struct list *dirty = &coordinator->modern->dirty;
    assert(!coordinator->in_host);
    for (struct list_link *at = list_pop_front(dirty); at != NULL; at = list_pop_front(dirty)) {
        struct modern_group *group = container_of(at, struct modern_group, dirty);
        if (group->pending.records != NULL && group->in_flight.records == NULL &&
            !coordinator_timer_runs(&group->retry)) {
            append(group);
        }
    }
    gaps_flush(coordinator);
}

static void send_response(struct modern_call *call)
{
    assert(!list_contains(&call->link));
    coordinator_answer(call->all->coordinator, call->context.token, call->api, call->response);
}

void modern_fail(struct modern_call *call, enum kafka_error error, const char *format, ...)
{
    assert(error != KAFKA_NONE && !list_contains(&call->link));
    coordinator_refuse(call->api, call->context.version, call->request, error, call->context.arena,
                       call->response);
    struct view *message = modern_error_message(call->api, call->response);
    if (format != NULL && message != NULL) {
        char text[ERROR_MESSAGE_BYTES];
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text, sizeof text, format, arguments);
        va_end(arguments);
        *message = arena_copy(call->context.arena, view_text(text));
    }
    send_response(call);
}

void modern_respond(struct modern_call *call, struct modern_group *group)
{
    assert(group == NULL || group->all == call->all);
    if (call->is_out_of_space) {
        modern_fail(call, KAFKA_UNKNOWN_SERVER_ERROR, "The response is too large.");
    } else if (group == NULL || modern_is_committed(group)) {
        send_response(call);
    } else {
        call->changes = group->changes;
        list_push_back(&group->waiting, &call->link);
    }
}

static struct modern_call *pop_call(struct list *calls)
{
    struct list_link *link = list_pop_front(calls);
    return link != NULL ? container_of(link, struct modern_call, link) : NULL;
}

void modern_fail_waiting(struct modern_group *group, enum kafka_error error)
{
    assert(error != KAFKA_NONE);
    struct modern_call *call;
    share_forget_request(group);
    while ((call = pop_call(&group->waiting)) != NULL ||
           (call = pop_call(&group->deferred)) != NULL) {
        modern_fail(call, error, NULL);
    }
}

void modern_resume(struct modern_group *group)
{
    struct list calls;
    struct modern_call *call;
    list_init(&calls);
    while ((call = pop_call(&group->deferred)) != NULL) {
        list_push_back(&calls, &call->link);
    }
    if (group->is_ending && modern_is_committed(group)) {
        migration_finish(group);
    }
    while ((call = pop_call(&calls)) != NULL) {
        modern_run(call);
    }
}

static void committed(struct modern_group *group)
{
    assert(group->appended_changes <= group->changes);
    record_map_free(&group->in_flight);
    group->has_failed = false;
    struct list_link *first;
    while ((first = list_first(&group->waiting)) != NULL &&
           container_of(first, struct modern_call, link)->changes <= group->appended_changes) {
        send_response(pop_call(&group->waiting));
    }
    if (group->share != NULL) {
        share_state_committed(group);
    }
    if (group->pending.records != NULL) {
        modern_mark_dirty(group);
    } else {
        assert(list_is_empty(&group->waiting));
        modern_resume(group);
    }
}

/* The batch may be in the log after all, so each of its keys is written again. */
static void failed(struct modern_group *group, enum kafka_error error)
{
    assert(error != KAFKA_NONE && !coordinator_timer_runs(&group->retry));
    problem_note(PROBLEM_COORDINATOR_WRITE, ABOUT(.subject = group->id, .group = group->id),
                 "Cannot write the records of %s group %.*s to __consumer_offsets: %s. Its clients "
                 "get an error until a retry succeeds.",
                 group->type->name, VIEW_PRINT(group->id), kafka_error_name(error));
    while (group->pending.records != NULL) {
        record_map_move(&group->pending, group->pending.records, &group->in_flight);
    }
    group->pending = group->in_flight;
    group->in_flight = (struct record_map){0};
    group->has_failed = true;
    coordinator_timer_start(&group->all->timers, &group->retry, TIMER_APPEND_RETRY,
                            modern_now(group) + APPEND_RETRY_MS);
    enum kafka_error shown = coordinator_append_error(error);
    bool is_known = shown == KAFKA_NOT_COORDINATOR || shown == KAFKA_UNKNOWN_SERVER_ERROR;
    modern_fail_waiting(group, is_known ? shown : KAFKA_COORDINATOR_NOT_AVAILABLE);
}

void modern_batch_done(struct modern_groups *groups, const struct batch *batch,
                       enum kafka_error error)
{
    struct modern_group *group = modern_find(groups, batch->group);
    assert(group != NULL && group->in_flight.records != NULL);
    if (error == KAFKA_NONE) {
        committed(group);
    } else {
        failed(group, error);
    }
}
