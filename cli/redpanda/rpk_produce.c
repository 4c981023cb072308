/* rpk topic produce. */
#include <string.h>

#include "cli/command/command.h"
#include "cli/records/produce_lines.h"
#include "cli/records/typed_records.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/redpanda/rpk_format.h"

struct writing {
    struct produce_lines run;
    struct rpk_format input;
    struct rpk_format output;
    struct typed_records typed;
    bool has_tombstones;
};

static const char *convert(void *context, struct producer_record *record)
{
    struct writing *writing = context;
    struct view line = record->value;
    record->value = VIEW_EMPTY;
    const char *error = rpk_format_read(writing->input, line, record);
    if (writing->has_tombstones && record->value.length == 0) {
        record->value = VIEW_NULL;
    }
    return error != NULL ? error : typed_records_encode(&writing->typed, record);
}

static const char *take_line(struct arena *arena, struct view line, struct producer_record *record)
{
    (void)arena;
    record->value = line;
    return NULL;
}

/* The timestamp is the latest of the record's batch. */
static void confirm(void *context, const struct delivery *delivery)
{
    const struct writing *writing = context;
    struct consumed produced = {writing->run.topic, delivery->partition, delivery->header};
    produced.record.timestamp = delivery->header->max_timestamp;
    for (int32_t i = 0; i < delivery->record_count; i++) {
        produced.record.offset = delivery->base_offset >= 0 ? delivery->base_offset + i : -1;
        rpk_format_write(stdout, writing->output, &produced, 0);
    }
    fflush(stdout);
}

/* Records are lines, or the whole input if the format ends with a plain field. */
static const char *read_input_format(struct rpk_call *call, struct writing *writing)
{
    struct rpk_format *format = &writing->input;
    const char *error =
        rpk_format_parse(call->arena, rpk_value(call, "format|f", "%v\n"), "kvp", format);
    if (error != NULL || format->count == 0) {
        return error != NULL ? error : "--format is empty";
    }
    struct rpk_field *last = &format->items[format->count - 1];
    if (last->letter != 0) {
        writing->run.has_one_record = last->encoding != RPK_JSON;
        return NULL;
    }
    if (last->text.data[--last->text.length] != '\n') {
        return "--format must end with \\n or with a field";
    }
    format->count -= last->text.length == 0;
    return NULL;
}

static const char *read_base(struct rpk_call *call, struct producer_record *base)
{
    struct strings pairs = rpk_values(call, "header|H");
    struct record_header *headers = array_new(call->arena, pairs.count, sizeof *headers);
    *base = (struct producer_record){
        view_text(rpk_value(call, "key|k", NULL)), VIEW_NULL, headers, pairs.count, -1, -1};
    EACH(pair, pairs) {
        size_t length = strcspn(*pair, ":=");
        if ((*pair)[length] == 0) {
            return "--header takes KEY:VALUE";
        }
        *headers++ = (struct record_header){view_slice(view_text(*pair), 0, length),
                                            view_text(*pair + length + 1)};
    }
    return text_to_int32(rpk_value(call, "partition|p", "-1"), &base->partition) &&
                   base->partition >= -1
               ? NULL
               : "--partition must be a number";
}

static const char *read_flags(struct rpk_call *call, struct writing *writing)
{
    static const char *const sides[][3] = {{"key", "schema-key-id", "schema-key-type"},
                                           {"value", "schema-id", "schema-type"}};
    struct arena *arena = call->arena;
    struct props props = {0};
    for (int i = 0; i < 2; i++) {
        const char *id = rpk_value(call, sides[i][1], NULL);
        if (id != NULL) {
            writing->typed.sides[i].source =
                (struct typed_source){text_format(arena, "%s-%s", writing->run.topic, sides[i][0]),
                                      strcmp(id, "topic") != 0 ? id : NULL,
                                      .message = rpk_value(call, sides[i][2], NULL)};
        }
    }
    writing->typed.is_avro_json = true;
    writing->run.grows_batches = true;
    writing->has_tombstones = rpk_switch(call, "tombstone|Z");
    rpk_values(call, "allow-auto-topic-creation");
    props_set(arena, &props, "acks", rpk_value(call, "acks", "-1"));
    props_set(arena, &props, "compression.type", rpk_value(call, "compression|z", "none"));
    const char *error = producer_settings_read(arena, &props, &writing->run.settings);
    error = error != NULL ? error : read_base(call, &writing->run.base);
    error = error != NULL ? error : read_input_format(call, writing);
    return error != NULL
               ? error
               : rpk_format_parse(
                     arena,
                     rpk_value(call, "output-format|o",
                               "Produced to partition %p at offset %o with timestamp %d.\n"),
                     "tpod", &writing->output);
}

static int produce(struct rpk_call *call, struct writing *writing)
{
    const char *error = read_flags(call, writing);
    if (error != NULL || !rpk_connect(call)) {
        return error != NULL ? command_error("%s", error) : 1;
    }
    client_settings(call->client)->auto_creates_topics = true;
    writing->typed.registry = rpk_registry(call);
    error = typed_records_prepare(&writing->typed);
    return error != NULL ? command_error("%s", error)
                         : produce_lines_run(call->client, &writing->run);
}

int rpk_topic_produce(struct rpk_call *call)
{
    if (!rpk_expect_words(call, false)) {
        return 1;
    }
    struct writing writing = {.run = {call->words.items[0], .parse = take_line, .convert = convert,
                                      .converter = &writing, .confirm = confirm}};
    typed_records_init(&writing.typed);
    int code = produce(call, &writing);
    typed_records_free(&writing.typed);
    return code;
}
