/* A response lists a result for each resource, or has only a top-level error. A result belongs to
 * the request's element of the same name, or of the same index if results have no names. */
#include "broker/api/security/change_audit.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/min_max.h"
#include "broker/api/security/message_walk.h"
#include "broker/diagnostics/change_log.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/request/authorize.h"
#include "broker/security/audit.h"
#include "broker/security/audit_output.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/offset_commit.h"
#include "protocol/api_table.h"

enum { REPEAT_MS = 15 * 60000 };
/* So many partitions of a reset fit into a line, and so many of a topic get their old offsets. */
enum { RESET_LINE_PARTITIONS = 8, RESET_MAX_PARTITIONS = 1024 };
enum { OUTCOME_PARTIAL = INT16_MAX }; /* besides Kafka's error codes */

struct item {
    struct walked element;
    const struct message_field *field;
    struct view name;
    int32_t index; /* in its array */
};

struct items {
    struct item *in_order;
    struct item *by_name;
    size_t count;
};

static int16_t own_error(struct walked at)
{
    const int16_t *error = walk_find(at, "errorCode", FIELD_INT16);
    return (int16_t)(error != NULL ? *error : KAFKA_NONE);
}

/* The error of a result and its partitions together. */
static int16_t outcome_of(struct walked result) /* NOLINT(misc-no-recursion): bounded by schemas */
{
    int16_t error = own_error(result);
    bool has_success = false;
    assert(error != OUTCOME_PARTIAL);
    for (int i = 0; i < result.type->field_count && own_error(result) == KAFKA_NONE; i++) {
        const struct message_field *field = &result.type->fields[i];
        for (int32_t k = 0; field->kind == FIELD_STRUCT && k < walk_count(result, field); k++) {
            int16_t inner = outcome_of(walk_element(result, field, k));
            has_success |= inner == KAFKA_NONE;
            error =
                (int16_t)(inner != KAFKA_NONE && error != KAFKA_REQUEST_TIMED_OUT ? inner : error);
        }
    }
    return (int16_t)(has_success && error != KAFKA_NONE ? OUTCOME_PARTIAL : error);
}

/* After the last two errors it is not known whether the change was made. */
static bool may_have_changed(int16_t outcome)
{
    return outcome == KAFKA_NONE || outcome == OUTCOME_PARTIAL ||
           outcome == KAFKA_REQUEST_TIMED_OUT || outcome == KAFKA_UNKNOWN_SERVER_ERROR;
}

static struct view name_of(struct walked element, const struct message_field *array)
{
    if (array->kind != FIELD_STRUCT) {
        return array->kind == FIELD_STRING ? *(const struct view *)element.data : VIEW_NULL;
    }
    for (int i = 0; i < element.type->field_count; i++) {
        const struct message_field *field = &element.type->fields[i];
        const struct view *text = walk_find(element, field->name, FIELD_STRING);
        if (text != NULL && strcmp(field->name, "errorMessage") != 0) {
            return text->data != NULL ? *text : VIEW_EMPTY;
        }
    }
    return VIEW_NULL;
}

static int by_name(const void *left, const void *right)
{
    struct view a = ((const struct item *)left)->name;
    struct view b = ((const struct item *)right)->name;
    return view_compare(a.data != NULL ? a : VIEW_EMPTY, b.data != NULL ? b : VIEW_EMPTY);
}

/* The elements of all top-level arrays. */
static struct items list_items(struct request *request, struct walked message)
{
    struct items items = {0};
    size_t count = 0;
    for (int i = 0; i < message.type->field_count; i++) {
        count += (size_t)walk_count(message, &message.type->fields[i]);
    }
    items.in_order = request_take(request, 2 * count + 1, sizeof *items.in_order);
    items.by_name = items.in_order + count;
    for (int i = 0; i < message.type->field_count; i++) {
        const struct message_field *field = &message.type->fields[i];
        for (int32_t k = 0; k < walk_count(message, field); k++) {
            struct walked element = walk_element(message, field, k);
            items.in_order[items.count++] =
                (struct item){element, field, name_of(element, field), k};
        }
    }
    assert(items.count == count);
    memcpy(items.by_name, items.in_order, count * sizeof *items.by_name);
    qsort(items.by_name, count, sizeof *items.by_name, by_name);
    return items;
}

/* The result itself stands in for an element that is not found, as for a topic deleted by id. */
static const struct item *find_asked(const struct items *asked, const struct item *result,
                                     size_t index)
{
    if (index < asked->count &&
        (result->name.data == NULL || by_name(result, &asked->in_order[index]) == 0)) {
        return &asked->in_order[index];
    }
    const struct item *found =
        bsearch(result, asked->by_name, asked->count, sizeof *found, by_name);
    return found != NULL && result->name.data != NULL ? found : result;
}

static void record(const struct request *request, struct view details, const char *result)
{
    const struct audit_change change = {request_principal(request), request->api->name, details,
                                        result, request->client_id};
    const struct diagnostics *diagnostics = request->home->broker->diagnostics;
    int16_t key = request->api_key;
    /* Kafka Streams deletes the records of its repartition topics twice a minute. */
    bool is_purge = key == API_DELETE_RECORDS &&
                    memmem(details.data, details.length, "-repartition\"", 13) != NULL;
    audit_change(&change);
    if (diagnostics == NULL || key == API_PEER_ACT_AS || is_purge) {
        return;
    }
    bool is_of_client =
        key == API_OFFSET_COMMIT || key == API_INIT_PRODUCER_ID || key == API_DELETE_RECORDS;
    char time[48];
    struct buffer line = {0};
    int length = snprintf(time, sizeof time, "{\"time_ms\":%" PRId64, clock_wall_ms());
    buffer_append(&line, time, (size_t)length);
    audit_change_fields(&change, &line);
    buffer_append(&line, "}", 1);
    change_log_add(diagnostics_changes(diagnostics), request->home,
                   is_of_client ? CHANGE_OF_CLIENT : CHANGE_OF_ADMIN, buffer_view(&line));
    buffer_free(&line);
    if (!audit_output_is_on()) {
        struct view client_id = request->client_id.data != NULL ? request->client_id : VIEW_EMPTY;
        client_id.length = min_u64(client_id.length, CLIENT_MAX_NAME_BYTES);
        log_event(is_of_client ? LOG_EVENT_CLIENT_CHANGE : LOG_EVENT_CHANGE, "audit",
                  "%s from %.*s, user %.*s, client \"%.*s\": %.*s", change.api,
                  VIEW_PRINT(change.principal->address), VIEW_PRINT(change.principal->user),
                  VIEW_PRINT(client_id), VIEW_PRINT(details));
    }
}

void change_audit_named(const struct request *request, const char *field, struct view name)
{
    struct buffer json = {0};
    buffer_append(&json, "{", 1);
    audit_quote(&json, view_text(field));
    buffer_append(&json, ":", 1);
    audit_quote(&json, name);
    buffer_append(&json, "}", 1);
    record(request, buffer_view(&json), "NONE");
    buffer_free(&json);
}

/* A reset has no generation, but neither has the commit of a consumer that assigns its partitions
 * itself. That one repeats its commits on one connection, and only its first counts. */
bool change_is_reset(const struct request *request)
{
    const struct offset_commit_request *commit = request->message;
    struct client_activity *activity = &request->connection->activity;
    if (commit->generation_id_or_member_epoch >= 0 || request->connection->is_service) {
        return false;
    }
    uint64_t group = view_hash(0, commit->group_id);
    uint64_t now_ms = clock_monotonic_ms();
    bool repeats = activity->reset_group == group && now_ms < activity->reset_ms + REPEAT_MS;
    activity->reset_group = group;
    activity->reset_ms = now_ms;
    const struct view id = request->client_id;
    return !repeats || view_is(id, "ottla-http") ||
           (id.length > 0 && memmem(id.data, id.length, "admin", 5) != NULL);
}

static const char *outcome_name(int16_t outcome)
{
    return outcome == OUTCOME_PARTIAL ? "PARTIAL" : kafka_error_name(outcome);
}

static void print_old_offsets(struct walked topic, const int64_t *offsets, struct buffer *json)
{
    const struct message_field *field = walk_array(topic, "partitions");
    buffer_append_text(json, "\"oldOffsets\":{");
    for (int32_t i = 0; i < walk_count(topic, field); i++) {
        char member[48];
        const int32_t *partition =
            walk_find(walk_element(topic, field, i), "partitionIndex", FIELD_INT32);
        (void)snprintf(member, sizeof member, "%s\"%d\":%" PRId64, i > 0 ? "," : "", *partition,
                       offsets[i]);
        buffer_append_text(json, member);
    }
    buffer_append_text(json, "}");
}

/* A topic takes several lines, so that none is cut before its last offset. With `is_nested`, a line
 * has the form of the whole request. */
static void write_reset(struct request *request, struct walked message, const struct item *topic,
                        bool is_nested, int16_t outcome)
{
    const struct message_field *field = walk_array(topic->element, "partitions");
    int32_t total = walk_count(topic->element, field);
    void *memory = request_take(request, 1, topic->element.type->size_bytes);
    for (int32_t first = 0, count; first < total; first += count) {
        bool has_old = first < RESET_MAX_PARTITIONS;
        count = has_old ? (int32_t)min_i64(total - first, RESET_LINE_PARTITIONS) : total - first;
        struct walked part = walk_slice(topic->element, field, first, count, memory);
        struct buffer json = {0};
        buffer_append_text(&json, "{");
        if (has_old) {
            print_old_offsets(part, request->old_offsets[topic->index] + first, &json);
        }
        walk_print(message, false, &json);
        buffer_append_text(&json, is_nested ? ",\"topics\":[{" : "");
        walk_print(part, true, &json);
        buffer_append_text(&json, is_nested ? "}]}" : "}");
        record(request, buffer_view(&json), outcome_name(outcome));
        buffer_free(&json);
    }
}

/* Without an item the line has the whole request. */
static void write_line(const struct request *request, struct walked message,
                       const struct item *item, int16_t outcome)
{
    struct buffer json = {0};
    assert(may_have_changed(outcome));
    buffer_append(&json, "{", 1);
    walk_print(message, item == NULL, &json);
    if (item != NULL) {
        walk_print_element(item->element, item->field, &json);
    }
    buffer_append(&json, "}", 1);
    record(request, buffer_view(&json), outcome_name(outcome));
    buffer_free(&json);
}

static bool lists_results(struct walked response)
{
    for (int i = 0; i < response.type->field_count; i++) {
        const struct message_field *field = &response.type->fields[i];
        if ((field->flags & FIELD_ARRAY) != 0 && field->kind == FIELD_STRUCT &&
            walk_has(response, field)) {
            return true;
        }
    }
    return false;
}

static void audit_results(struct request *request, struct walked message, struct walked response)
{
    const struct items asked = list_items(request, message);
    const struct items results = list_items(request, response);
    for (size_t i = 0; i < results.count; i++) {
        const struct item *result = &results.in_order[i];
        assert(result->field->kind == FIELD_STRUCT);
        int16_t outcome = outcome_of(result->element);
        if (!may_have_changed(outcome)) {
            continue;
        }
        const struct item *item = find_asked(&asked, result, i);
        if (request->old_offsets != NULL && item != result) {
            write_reset(request, message, item, false, outcome);
        } else {
            write_line(request, message, item, outcome);
        }
    }
}

void change_audit(struct request *request)
{
    const struct api *api = request->api;
    const struct walked message = {api->request->body, request->message, request->api_version};
    const bool *validate_only = walk_find(message, "validateOnly", FIELD_BOOL);
    assert(request->answered && request->connection != NULL);
    if (validate_only != NULL && *validate_only) {
        return;
    }
    void *decoded = request_take(request, 1, api->response->body->size_bytes);
    const struct walked response = {api->response->body, decoded, request->api_version};
    struct view body = request_answer_body(request);
    if (request->silent || message_decode(api->response, request->api_version, &body,
                                          &request->arena, decoded) != STATUS_OK) {
        write_line(request, message, NULL, KAFKA_UNKNOWN_SERVER_ERROR);
    } else if (own_error(response) == KAFKA_NONE && lists_results(response)) {
        audit_results(request, message, response);
    } else if (may_have_changed(own_error(response)) && request->old_offsets != NULL) {
        const struct items topics = list_items(request, message);
        for (size_t i = 0; i < topics.count; i++) {
            write_reset(request, message, &topics.in_order[i], true, own_error(response));
        }
    } else if (may_have_changed(own_error(response))) {
        write_line(request, message, NULL, own_error(response));
    }
}
