/* `ottla trace`: the groups and clients that consumed a record. */
#include "cli/shortcuts/people.h"

#include "cli/shortcuts/report.h"
#include "client/admin/consumption/trace.h"
#include "protocol/consumption.h"

static const struct option_spec options[] = {OPTION_JSON, OPTIONS_PEOPLE, {0}};

static json_t *row_of(struct arena *arena, const json_t *event)
{
    static const char *const copied[] = {"group", "action", "client_id", "user", "address"};
    const json_t *first = json_object_get(event, "first_offset");
    assert(first != NULL);
    json_t *row = json_pack("{so}", "time",
                            report_time(json_integer_value(json_object_get(event, "timestamp"))));
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++) {
        json_object_set(row, copied[i], json_object_get(event, copied[i]));
    }
    const char *cause = json_string_value(json_object_get(event, "cause"));
    if (cause != NULL) {
        json_object_set_new(row, "action", json_sprintf("missed (%s)", cause));
    }
    json_object_set_new(
        row, "offsets",
        json_sprintf(
            "%s-%s", json_is_null(first) ? "?" : text_number(arena, json_integer_value(first)),
            text_number(arena, json_integer_value(json_object_get(event, "last_offset")))));
    return row;
}

static int print_events(struct command *command, struct trace *trace)
{
    bool has_first_commit = false;
    do {
        if (!admin_trace(command->client, command->arena, trace)) {
            return people_error(command, "trace the record");
        }
    } while (trace->cursor >= 0);
    if (trace->state == TRACE_OFF) {
        return command_error("The consumption archive is off. Turn it on with: ottla topic alter "
                             "%s --config " CONSUMPTION_SETTING "=true",
                             trace->key.topic);
    }
    for (size_t i = 0; !options_has(command->options, "json") && i < json_array_size(trace->items);
         i++) {
        const json_t *event = json_array_get(trace->items, i);
        has_first_commit |= json_is_null(json_object_get(event, "first_offset"));
        json_array_set_new(trace->items, i, row_of(command->arena, event));
    }
    report_print(command, json_incref(trace->items),
                 "The archive has no commit or acknowledgement of this record.");
    if (has_first_commit) {
        puts("?: the group's first commit. It may have started after this record.");
    }
    return 0;
}

static int run(struct command *command)
{
    struct strings words = command->options->words;
    struct trace trace = {.cursor = -1};
    if (words.count != 3 || !text_to_int32(words.items[1], &trace.key.partition) ||
        trace.key.partition < 0 || !text_to_int64(words.items[2], 0, INT64_MAX, &trace.offset)) {
        return command_usage_error(command, "Give a topic, a partition and an offset.");
    }
    if (!people_connect(command)) {
        return 1;
    }
    trace.key.topic = words.items[0];
    trace.items = json_array();
    int code = print_events(command, &trace);
    json_decref(trace.items);
    return code;
}

int people_trace_main(int count, char **words)
{
    static const struct command_spec spec = {
        "ottla trace", "Shows the groups and clients that committed or acknowledged a record.",
        options,       run,
        NULL,          "<topic> <partition> <offset>",
        true,          2};
    return command_main(&spec, count, words);
}
