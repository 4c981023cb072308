/* `ottla consume`. On a terminal, bytes that could act as control sequences are shown escaped. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/records/last_records.h"
#include "cli/records/record_format.h"
#include "cli/shortcuts/position.h"
#include "cli/records/typed_records.h"
#include "cli/shortcuts/schema.h"
#include "client/records/record_json.h"
#include "cli/shortcuts/report.h"
#include "cli/records/consume_records.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"from|f", "position",
     "Where to start: " POSITION_HELP ". The default is first. A group's committed offsets win."},
    {"last|l", "count", "Start with the last so many records of each partition.", OPTION_INT32},
    {"exit-at-end|e", NULL, "Exit after the records that exist now."},
    {"count|n", "count", "Exit after so many records.", OPTION_INT64},
    {"group|g", "id", "Join this consumer group, and commit offsets."},
    {"partition|p", "index", "Read only this partition.", OPTION_INT32},
    {"verbose|v", NULL, "Print time, topic, partition, offset and key before each value."},
    {"format|F", "text", "Print each record like this: " RECORD_FORMAT_HELP "."},
    {"json", NULL, "Print each record as a JSON object on one line."},
    {"decode|d", NULL,
     "Print data with a schema id, and binary integers, as JSON. --registry implies it."},
    OPTION_REGISTRY,
    OPTIONS_PEOPLE,
    {0},
};

struct printer {
    const char *format; /* null: JSON */
    record_bytes_writer *write_bytes;
    struct typed_records typed;
};

static void write_raw(FILE *out, struct view bytes)
{
    bytes = bytes.data != NULL ? bytes : VIEW_LITERAL("null");
    fwrite(bytes.data, 1, bytes.length, out);
}

static void write_escaped(FILE *out, struct view bytes)
{
    struct arena arena;
    array_arena_init(&arena);
    fputs(bytes.data != NULL ? report_printable(&arena, bytes) : "null", out);
    arena_free(&arena);
}

static bool print(void *context, const struct consumed *consumed)
{
    const struct printer *printer = context;
    if (printer->format != NULL) {
        record_format_write(stdout, printer->format, consumed, printer->write_bytes);
    } else {
        json_print_and_free(record_json_of(consumed), JSON_COMPACT);
        putchar('\n');
    }
    return true;
}

/* A record that does not fit its schema is printed as it is. */
static bool print_decoded(void *context, const struct consumed *consumed)
{
    struct printer *printer = context;
    struct consumed decoded = *consumed;
    const char *error = typed_records_decode(&printer->typed, &decoded);
    if (error != NULL) {
        command_error("Offset %" PRId64 " of %s-%d: %s", consumed->record.offset, consumed->topic,
                      consumed->partition, error);
    }
    return (error == NULL || !typed_records_lacks_registry(&printer->typed)) &&
           print(printer, &decoded);
}

static const char *read_format(const struct command *command, struct printer *printer)
{
    const struct options *given = command->options;
    printer->format = options_value(given, "format");
    if (printer->format == NULL) {
        printer->format = options_has(given, "json")      ? NULL
                          : options_has(given, "verbose") ? "%d\t%t-%p\t%o\t%k\t%s\n"
                                                          : "%s\n";
        return NULL;
    }
    const char *wrong = record_format_check(printer->format);
    if (wrong != NULL) {
        return text_format(command->arena, "--format has no '%.2s'. It takes %s.", wrong,
                           RECORD_FORMAT_HELP);
    }
    return options_has(given, "json|verbose")
               ? "--format cannot be combined with --json or --verbose."
               : NULL;
}

static const char *read_options(struct command *command, struct consume_records *run)
{
    const struct options *given = command->options;
    struct arena *arena = command->arena;
    const char *from = options_value(given, "from");
    struct position start = {POSITION_FIRST};
    if (options_has(given, "group")) {
        props_set(arena, &command->props, "group.id", options_value(given, "group"));
    }
    bool has_reset = props_take(&command->props, "auto.offset.reset") != NULL;
    const char *error = consumer_settings_read(arena, &command->props, &run->settings);
    if (error == NULL && from != NULL) {
        error = position_parse(arena, from, clock_wall_ms(), &start);
    }
    if (error != NULL) {
        return error;
    }
    if (from != NULL || !has_reset) {
        run->settings.reset_timestamp =
            start.kind == POSITION_OFFSET ? RESET_NONE : position_timestamp(start);
    }
    run->settings.auto_creates_topics = false;
    run->subscription =
        (struct subscription){.topics = given->words,
                              .partition = (int32_t)options_number(given, "partition", -1),
                              .offset = start.kind == POSITION_OFFSET ? start.value : -1,
                              .stops_at_end = options_has(given, "exit-at-end")};
    strings_sort_unique(&run->subscription.topics);
    run->max_records = options_number(given, "count", -1);
    if (options_number(given, "count", 0) < 0 || options_number(given, "partition", 0) < 0 ||
        options_number(given, "last", 0) < 0) {
        return "--last, --count and --partition must not be negative.";
    }
    if (options_count(given, "from|last") == 2) {
        return "--last cannot be combined with --from.";
    }
    return run->settings.group_id != NULL &&
                   (start.kind == POSITION_OFFSET || options_has(given, "partition|last"))
               ? "A group chooses its own partitions and offsets; see `ottla group seek`."
               : NULL;
}

/* A person wants to hear of a wrong name or address, not to wait for it to become right. */
static int check_topics(struct command *command, struct strings names)
{
    struct topic_infos topics;
    assert(names.count > 0);
    if (!client_fetch_topics(command->client, &names, command->arena, &topics)) {
        return people_error(command, "consume");
    }
    EACH(topic, topics) {
        if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            return command_error("Topic %s does not exist.", topic->name);
        }
    }
    return 0;
}

static int run(struct command *command)
{
    struct printer printer = {.write_bytes = isatty(STDOUT_FILENO) ? write_escaped : write_raw};
    struct consume_records records = {.idle_ms = -1, .print = print, .context = &printer};
    if (!people_expect_words(command, 1, -1, "topic")) {
        return 2;
    }
    if (!people_load_config(command)) {
        return 1;
    }
    const char *error = read_options(command, &records);
    error = error != NULL ? error : read_format(command, &printer);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    typed_records_init(&printer.typed);
    if (options_count(command->options, "decode|registry") > 0) {
        printer.typed.registry = people_registry(command);
        printer.typed.decodes[0] = printer.format == NULL || strstr(printer.format, "%k") != NULL;
        printer.typed.decodes[1] = true;
        records.print = print_decoded;
    }
    if (!command_start_client(command, "ottla") ||
        check_topics(command, records.subscription.topics) != 0) {
        return 1;
    }
    int32_t last = (int32_t)options_number(command->options, "last", -1);
    if (last >= 0 && !last_records_seek(command->client, command->arena, &records.settings, last,
                                        &records.subscription)) {
        return people_error(command, "find the last records");
    }
    int code = consume_records_run(command->client, &records);
    typed_records_free(&printer.typed);
    return code;
}

int people_consume_main(int count, char **words)
{
    static const struct command_spec spec = {
        "ottla consume",
        "Prints the records of topics, and waits for new ones.",
        options,
        run,
        NULL,
        "<topic> ...",
        true,
        2};
    return command_main(&spec, count, words);
}
