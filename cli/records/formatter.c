/* A line is built in a buffer, so that a record that fails prints nothing. */
#include "cli/records/formatter.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "cli/command/command.h"

static const char *const column_names[COLUMN_COUNT] = {
    "timestamp", "partition", "offset", "delivery", "epoch", "headers", "key", "value"};

/* Classes are matched without their package, which has changed between Kafka's releases. */
static const struct {
    const char *name;
    enum internal_topic topic;
    int16_t first_type;
    int16_t last_type;
} internal_classes[] = {
    {"OffsetsMessageFormatter", INTERNAL_OFFSETS, 0, 1},
    {"GroupMetadataMessageFormatter", INTERNAL_OFFSETS, 2, 2},
    {"ShareGroupMessageFormatter", INTERNAL_OFFSETS, 10, 15},
    {"TransactionLogMessageFormatter", INTERNAL_TRANSACTIONS, 0, 0},
    {"ShareGroupStateMessageFormatter", INTERNAL_SHARE_STATE, 0, 1},
};

static const char *take_text(struct props *props, const char *key, const char *otherwise)
{
    const char *value = props_take(props, key);
    return value != NULL ? value : otherwise;
}

static const char *configure_columns(struct arena *arena, struct props *props,
                                     struct formatter *formatter)
{
    formatter->column_separator = take_text(props, "key.separator", "\t");
    formatter->line_separator = take_text(props, "line.separator", "\n");
    formatter->headers_separator = take_text(props, "headers.separator", ",");
    formatter->null_literal = take_text(props, "null.literal", "null");
    formatter->prints[COLUMN_VALUE] = true;
    const char *error = NULL;
    for (int i = 0; i < COLUMN_COUNT && error == NULL; i++) {
        const char *name = column_names[i];
        const char *class_name =
            i >= COLUMN_HEADERS ? props_take(props, text_format(arena, "%s.deserializer", name))
                                : NULL;
        error = props_take_bool(arena, props, text_format(arena, "print.%s", name),
                                &formatter->prints[i]);
        if (error == NULL && class_name != NULL) {
            error = deserializer_find(arena, class_name, &formatter->deserializers[i]);
        }
    }
    return error;
}

const char *formatter_configure(struct arena *arena, const char *class_name, struct props *props,
                                struct formatter *formatter)
{
    *formatter = (struct formatter){0};
    const char *name = class_name != NULL ? class_name : "DefaultMessageFormatter";
    for (const char *mark; (mark = strpbrk(name, ".$")) != NULL;) {
        name = mark + 1;
    }
    for (size_t i = 0; i < sizeof internal_classes / sizeof internal_classes[0]; i++) {
        if (strcmp(name, internal_classes[i].name) == 0) {
            formatter->internal = internal_classes[i].topic;
            formatter->first_type = internal_classes[i].first_type;
            formatter->last_type = internal_classes[i].last_type;
            return NULL;
        }
    }
    if (strcmp(name, "DefaultMessageFormatter") == 0 ||
        strcmp(name, "LoggingMessageFormatter") == 0) {
        return configure_columns(arena, props, formatter);
    }
    return strcmp(name, "NoOpMessageFormatter") == 0
               ? NULL
               : text_format(arena,
                             "The formatter %s cannot be loaded: this tool runs no Java "
                             "code. It has the formatters that come with Kafka.",
                             class_name);
}

static void add_text(struct formatter *formatter, const char *text)
{
    assert(text != NULL);
    buffer_append(&formatter->line, text, strlen(text));
}

static bool add_bytes(struct formatter *formatter, enum formatter_column column, struct view bytes)
{
    if (bytes.data == NULL) {
        add_text(formatter, formatter->null_literal);
        return true;
    }
    return deserializer_print(formatter->deserializers[column], bytes, &formatter->line);
}

static bool add_headers(struct formatter *formatter, const struct record *record)
{
    struct view rest = record->headers;
    struct record_header header;
    bool is_fine = true;
    add_text(formatter, record->header_count == 0 ? "NO_HEADERS" : "");
    for (int32_t i = 0; i < record->header_count && is_fine; i++) {
        is_fine = record_next_header(&rest, &header) == STATUS_OK;
        if (is_fine) {
            add_text(formatter, i > 0 ? formatter->headers_separator : "");
            buffer_append(&formatter->line, header.key.data, header.key.length);
            add_text(formatter, ":");
            is_fine = add_bytes(formatter, COLUMN_HEADERS, header.value);
        }
    }
    return is_fine;
}

static bool add_column(struct formatter *formatter, enum formatter_column column,
                       const struct consumed *consumed)
{
    const struct record *record = &consumed->record;
    char text[64];
    switch (column) {
    case COLUMN_TIMESTAMP:
        snprintf(text, sizeof text, "%s:%" PRId64,
                 batch_has(consumed->batch, BATCH_LOG_APPEND_TIME) ? "LogAppendTime" : "CreateTime",
                 record->timestamp);
        break;
    case COLUMN_PARTITION:
        snprintf(text, sizeof text, "Partition:%d", consumed->partition);
        break;
    case COLUMN_OFFSET:
        snprintf(text, sizeof text, "Offset:%" PRId64, record->offset);
        break;
    case COLUMN_DELIVERY:
        if (consumed->delivery_count > 0) {
            snprintf(text, sizeof text, "Delivery:%d", consumed->delivery_count);
        } else {
            snprintf(text, sizeof text, "Delivery:NOT_PRESENT");
        }
        break;
    case COLUMN_EPOCH:
        snprintf(text, sizeof text, "Epoch:%d", consumed->batch->leader_epoch);
        break;
    case COLUMN_HEADERS:
        return add_headers(formatter, record);
    default:
        assert(column == COLUMN_KEY || column == COLUMN_VALUE);
        return add_bytes(formatter, column, column == COLUMN_KEY ? record->key : record->value);
    }
    add_text(formatter, text);
    return true;
}

static bool print_columns(struct formatter *formatter, const struct consumed *consumed)
{
    bool is_first = true;
    formatter->line.length = 0;
    for (int i = 0; i < COLUMN_COUNT; i++) {
        if (!formatter->prints[i]) {
            continue;
        }
        add_text(formatter, is_first ? "" : formatter->column_separator);
        is_first = false;
        if (!add_column(formatter, i, consumed)) {
            return false;
        }
    }
    if (!is_first) {
        add_text(formatter, formatter->line_separator);
        fwrite(formatter->line.data, 1, formatter->line.length, stdout);
    }
    return true;
}

/* Records of other and of unknown types are skipped, as in Kafka. */
static void print_internal(const struct formatter *formatter, const struct record *record)
{
    struct internal_record decoded;
    if (!internal_record_decode(formatter->internal, record->key, record->value, &decoded)) {
        return;
    }
    json_t *value = decoded.value != NULL
                        ? json_pack("{siso}", "version", decoded.version, "data", decoded.value)
                        : json_null();
    json_t *whole = json_pack("{s{siso}so}", "key", "type", decoded.type->id, "data", decoded.key,
                              "value", value);
    if (decoded.type->id < formatter->first_type || decoded.type->id > formatter->last_type) {
        json_decref(whole);
        return;
    }
    json_print_and_free(whole, JSON_COMPACT);
    putchar('\n');
}

bool formatter_print(void *context, const struct consumed *consumed)
{
    struct formatter *formatter = context;
    if (formatter->internal != INTERNAL_NONE) {
        print_internal(formatter, &consumed->record);
        return true;
    }
    if (print_columns(formatter, consumed)) {
        return true;
    }
    command_error("ERROR org.apache.kafka.common.errors.SerializationException: the record at "
                  "offset %" PRId64 " of %s-%d has the wrong size for its deserializer%s",
                  consumed->record.offset, consumed->topic, consumed->partition,
                  formatter->skips_errors ? "; skipping it." : ".");
    return formatter->skips_errors;
}
