/* Each member is removed as it is read, so what remains is unknown. */
#include "cli/dev/fault_json.h"

#include <string.h>

#include "broker/api/faults/subject.h"
#include "client/util/text.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

enum { MAX_BODY_BYTES = 16 * 1024, MAX_DELAY_MS = 3600 * 1000, MAX_CODE = 1000 };

struct reader {
    struct arena *arena;
    json_t *object;
    const char *error;
};

#define FAIL(reader, ...) \
    ((reader)->error =    \
         (reader)->error != NULL ? (reader)->error : text_format((reader)->arena, __VA_ARGS__))

static void take_text(struct reader *reader, const char *key, char text[FAULT_NAME_BYTES])
{
    const json_t *value = json_object_get(reader->object, key);
    size_t length = json_string_length(value);
    if (length > 0 && length < FAULT_NAME_BYTES) {
        memcpy(text, json_string_value(value), length + 1);
    } else if (value != NULL && !json_is_null(value)) {
        FAIL(reader, "\"%s\" must be a string of 1 to %d bytes.", key, FAULT_NAME_BYTES - 1);
    }
    json_object_del(reader->object, key);
}

static void take_number(struct reader *reader, const char *key, int min, int max, int32_t *number)
{
    const json_t *value = json_object_get(reader->object, key);
    if (json_is_integer(value) && json_integer_value(value) >= min &&
        json_integer_value(value) <= max) {
        *number = (int32_t)json_integer_value(value);
    } else if (value != NULL && !json_is_null(value)) {
        FAIL(reader, "\"%s\" must be an integer from %d to %d.", key, min, max);
    }
    json_object_del(reader->object, key);
}

static void take_api(struct reader *reader, struct fault *fault)
{
    char name[FAULT_NAME_BYTES] = "";
    struct strings names = {0};
    take_text(reader, "api", name);
    for (int key = 0; key < MAX_CODE; key++) {
        if (fault_subject_kinds(key) == 0) {
            continue;
        }
        if (strcmp(api_find(key)->name, name) == 0) {
            fault->api_key = (int16_t)key;
            return;
        }
        strings_add(reader->arena, &names, api_find(key)->name);
    }
    FAIL(reader, "\"api\" must be one of: %s.", strings_join(reader->arena, names, ", "));
}

static void take_actions(struct reader *reader, struct fault *fault)
{
    char error[FAULT_NAME_BYTES] = "";
    char disconnect[FAULT_NAME_BYTES] = "";
    take_text(reader, "error", error);
    take_text(reader, "disconnect", disconnect);
    take_number(reader, "delay_ms", 0, MAX_DELAY_MS, &fault->delay_ms);
    bool is_named = strcmp(error, kafka_error_name(MAX_CODE)) != 0;
    for (int code = KAFKA_UNKNOWN_SERVER_ERROR; code < (is_named ? MAX_CODE : 0); code++) {
        if (strcmp(kafka_error_name(code), error) == 0) {
            fault->error = (int16_t)code;
        }
    }
    fault->disconnect = strcmp(disconnect, "before") == 0  ? FAULT_BEFORE
                        : strcmp(disconnect, "after") == 0 ? FAULT_AFTER
                                                           : FAULT_NEVER;
    if (error[0] != '\0' && fault->error == KAFKA_NONE) {
        FAIL(reader, "\"%s\" is no error of Kafka's protocol, such as NOT_ENOUGH_REPLICAS.", error);
    } else if (disconnect[0] != '\0' && fault->disconnect == FAULT_NEVER) {
        FAIL(reader, "\"disconnect\" is \"before\" or \"after\".");
    }
}

static void check(struct reader *reader, const struct fault *fault)
{
    unsigned kinds = fault_subject_kinds(fault->api_key);
    const struct {
        const char *key;
        unsigned kind;
        bool is_given;
    } selectors[] = {
        {"topic", SUBJECT_PARTITIONS, fault->topic[0] != '\0'},
        {"partition", SUBJECT_PARTITIONS, fault->partition != FAULT_ANY},
        {"group", SUBJECT_GROUP, fault->group[0] != '\0'},
        {"transactional_id", SUBJECT_TRANSACTION, fault->transactional_id[0] != '\0'},
    };
    if (json_object_size(reader->object) > 0) {
        FAIL(reader, "Unknown member \"%s\".",
             json_object_iter_key(json_object_iter(reader->object)));
    }
    EACH_OF(selector, selectors, (int)(sizeof selectors / sizeof *selectors)) {
        if (selector->is_given && (kinds & selector->kind) == 0) {
            FAIL(reader, "%s requests have no \"%s\".", api_find(fault->api_key)->name,
                 selector->key);
        }
    }
    if (fault->error != KAFKA_NONE && fault->disconnect != FAULT_NEVER) {
        FAIL(reader, "A fault has \"error\" or \"disconnect\", not both.");
    } else if (fault->error == KAFKA_NONE && fault->disconnect == FAULT_NEVER &&
               fault->delay_ms == 0) {
        FAIL(reader, "A fault needs \"error\", \"delay_ms\" or \"disconnect\".");
    } else if (fault->count == 0) {
        FAIL(reader, "\"count\" is positive, or -1 until the fault is deleted.");
    }
}

const char *fault_json_parse(struct arena *arena, struct view text, int first_id, int last_id,
                             struct fault *fault)
{
    json_error_t error = {0};
    struct reader reader = {arena};
    *fault = (struct fault){.node = FAULT_ANY, .partition = FAULT_ANY, .count = 1};
    if (text.length > 0 && text.length <= MAX_BODY_BYTES) {
        reader.object =
            json_loadb((const char *)text.data, text.length, JSON_REJECT_DUPLICATES, &error);
    }
    if (!json_is_object(reader.object)) {
        json_decref(reader.object);
        return text_format(arena, "The body must be a JSON object of at most %d bytes%s%s.",
                           MAX_BODY_BYTES, error.text[0] != '\0' ? ": " : "", error.text);
    }
    take_api(&reader, fault);
    take_number(&reader, "node", first_id, last_id, &fault->node);
    take_text(&reader, "topic", fault->topic);
    take_number(&reader, "partition", 0, INT32_MAX, &fault->partition);
    take_text(&reader, "group", fault->group);
    take_text(&reader, "transactional_id", fault->transactional_id);
    take_text(&reader, "client_id", fault->client_id);
    take_actions(&reader, fault);
    take_number(&reader, "count", FAULT_FOREVER, INT32_MAX, &fault->count);
    check(&reader, fault);
    json_decref(reader.object);
    return reader.error;
}

static const char *text_if_set(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static json_t *number_from(int min, int32_t number)
{
    return number >= min ? json_integer(number) : NULL;
}

json_t *fault_json_of(const struct fault *fault)
{
    static const char *const times[] = {[FAULT_BEFORE] = "before", [FAULT_AFTER] = "after"};
    return json_pack(
        "{ss so* ss* so* ss* ss* ss* ss* so* ss* si}", "api", api_find(fault->api_key)->name,
        "node", number_from(0, fault->node), "topic", text_if_set(fault->topic), "partition",
        number_from(0, fault->partition), "group", text_if_set(fault->group), "transactional_id",
        text_if_set(fault->transactional_id), "client_id", text_if_set(fault->client_id), "error",
        fault->error != KAFKA_NONE ? kafka_error_name(fault->error) : NULL, "delay_ms",
        number_from(1, fault->delay_ms), "disconnect", times[fault->disconnect], "count",
        fault->count);
}
