/* `ottla produce`. */
#include "cli/shortcuts/people.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/records/typed_records.h"
#include "cli/shortcuts/registry_choice.h"
#include "client/admin/tombstones.h"
#include "client/metadata.h"
#include "client/records/record_json.h"
#include "cli/records/produce_lines.h"

static const struct option_spec options[] = {
    {"file|f", "path", "Read the lines of this file instead of standard input."},
    {"key|k", "key", "The key of every record."},
    {"key-separator|K", "text", "Each line is a key, this text and a value."},
    {"header|H", "key=value", "A header for every record.", OPTION_REPEATS},
    {"partition|p", "index", "The partition; the default depends on the key.", OPTION_INT32},
    {"compression|z", "codec", "gzip, snappy, lz4 or zstd."},
    {"json", NULL, "Each line is a JSON object, as `ottla consume --json` prints it."},
    {"repartition", NULL, "Place each of those by its key, and not in the partition that it names.",
     OPTION_EXACT},
    {"tombstone", NULL,
     "Delete the keys that are given as values or with --key, in each partition that has them."},
    {"subject", "name", "Encode each value, which is JSON, with this subject's latest schema."},
    {"subject-of-key", "name", "The same for keys."},
    {"message", "name", "The Protobuf message of the values, if not the first.", 0, "subject"},
    OPTION_REGISTRY,
    OPTIONS_PEOPLE,
    {0},
};

static void show_progress(const struct produce_lines *run)
{
    people_progress("%" PRId64 " records produced", run->acknowledged);
}

static const char *read_base(struct command *command, struct producer_record *base)
{
    const struct options *given = command->options;
    struct strings pairs = options_values(given, "header");
    struct record_header *headers = ARRAY_NEW(command->arena, pairs.count, struct record_header);
    for (int32_t i = 0; i < pairs.count; i++) {
        const char *key;
        const char *value;
        if (!text_cut(command->arena, pairs.items[i], '=', &key, &value)) {
            return text_format(command->arena, "--header takes key=value, not '%s'.",
                               pairs.items[i]);
        }
        headers[i] = (struct record_header){view_text(key), view_text(value)};
    }
    *base = (struct producer_record){.key = view_text(options_value(given, "key")),
                                     .headers = headers,
                                     .header_count = pairs.count,
                                     .partition = (int32_t)options_number(given, "partition", -1),
                                     .timestamp_ms = -1};
    if (options_has(given, "key-separator") && options_count(given, "key|json") > 0) {
        return "--key-separator cannot be combined with --key or --json.";
    }
    return options_number(given, "partition", 0) < 0 ? "The partition must not be negative." : NULL;
}

static const char *read_options(struct command *command, struct produce_lines *lines)
{
    const struct options *given = command->options;
    struct props reader = {0};
    if (options_has(given, "key-separator")) {
        props_set(command->arena, &reader, "parse.key", "true");
        props_set(command->arena, &reader, "key.separator", options_value(given, "key-separator"));
    }
    if (options_has(given, "compression")) {
        props_set(command->arena, &command->props, "compression.type",
                  options_value(given, "compression"));
    }
    if (props_take(&command->props, "max.block.ms") == NULL) {
        props_set(command->arena, &command->props, "max.block.ms", "10000");
    }
    lines->grows_batches = props_take(&command->props, "batch.size") == NULL;
    lines->skips_blank_lines = options_has(given, "json|key-separator");
    lines->repartitions = options_has(given, "repartition");
    if (options_has(given, "tombstone") &&
        (options_has(given, "json|key-separator|file") ||
         options_has(given, "key") == (lines->values.count > 0))) {
        return "--tombstone takes its keys either as values or with --key, and no lines.";
    }
    lines->parse = options_has(given, "json") ? record_json_parse : NULL;
    const char *error = read_base(command, &lines->base);
    error = error != NULL ? error : line_parser_configure(command->arena, &reader, &lines->parser);
    return error ? error
                 : producer_settings_read(command->arena, &command->props, &lines->settings);
}

static const char *prepare_schemas(struct command *command, struct typed_records *typed,
                                   struct produce_lines *lines)
{
    const struct options *given = command->options;
    if (options_count(given, "subject|subject-of-key") == 0) {
        return options_has(given, "registry") ? "--registry needs --subject." : NULL;
    }
    people_check_registry(command, &typed->registry);
    typed->sides[0].source.subject = options_value(given, "subject-of-key");
    typed->sides[1].source = (struct typed_source){options_value(given, "subject"),
                                                   .message = options_value(given, "message")};
    lines->convert = typed_records_encode;
    lines->converter = typed;
    return typed_records_prepare(typed);
}

/* A mistyped name would otherwise go unnoticed. */
static bool announce_new_topic(struct command *command, const char *name)
{
    struct topic_infos topics;
    if (!client_fetch_topics(command->client, &(struct strings){&name, 1}, command->arena,
                             &topics)) {
        return people_error(command, "produce") == 0;
    }
    if (topics.count == 1 && topics.items->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        command_error("Topic %s does not exist; asking the broker to create it.", name);
    }
    return true;
}

static int delete_keys(struct command *command, const struct produce_lines *lines)
{
    struct bulk_records records = {0};
    struct producer_identity identity = {0};
    struct bulk_writer writer = {command->client, &identity, COMPRESSION_NONE, BULK_TIMEOUT_MS};
    for (int32_t i = 0; i == 0 || i < lines->values.count; i++) {
        struct producer_record *record = &ARRAY_PUSH(command->arena, records)->record;
        *record = lines->base;
        record->key = lines->values.count > 0 ? view_text(lines->values.items[i]) : record->key;
        const char *error =
            lines->convert != NULL ? lines->convert(lines->converter, record) : NULL;
        if (error != NULL) {
            return command_error("%s", error);
        }
        record->key = arena_copy(command->arena, record->key);
    }
    if (!admin_place_tombstones(command->client, command->arena, lines->topic, &records) ||
        !bulk_write(&writer, command->arena, lines->topic, records)) {
        return people_error(command, "produce tombstones to %s", lines->topic);
    }
    int code = 0;
    EACH(item, records) {
        if (item->failure.code != KAFKA_NONE) {
            code = command_error("Cannot delete key %s in partition %d: %s",
                                 text_printable(command->arena, item->record.key),
                                 item->record.partition, item->failure.message);
        }
    }
    people_progress("Produced %" PRId64 " tombstone%s to %s.\n", writer.stored_count,
                    writer.stored_count == 1 ? "" : "s", lines->topic);
    return code;
}

static int produce(struct command *command, struct typed_records *typed)
{
    struct strings words = command->options->words;
    if (!people_expect_words(command, 1, -1, "topic")) {
        return 2;
    }
    const char *file = options_value(command->options, "file");
    if (file != NULL && words.count > 1) {
        return command_usage_error(command, "--file cannot be combined with values.");
    }
    if (file != NULL && freopen(file, "r", stdin) == NULL) {
        return command_error("Cannot read %s: %s", file, strerror(errno));
    }
    struct produce_lines lines = {.topic = words.items[0],
                                  .values = {words.items + 1, words.count - 1},
                                  .progress = isatty(STDIN_FILENO) ? NULL : show_progress};
    if (!people_load_config(command)) {
        return 1;
    }
    const char *error = read_options(command, &lines);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (options_has(command->options, "subject|subject-of-key")) {
        typed->registry = people_registry(command);
    }
    if (!command_start_client(command, "ottla")) {
        return 1;
    }
    error = prepare_schemas(command, typed, &lines);
    if (error != NULL) {
        return command_error("%s", error);
    }
    if (options_has(command->options, "tombstone")) {
        return delete_keys(command, &lines);
    }
    if (!announce_new_topic(command, lines.topic)) {
        return 1;
    }
    client_settings(command->client)->auto_creates_topics = true;
    if (lines.values.count == 0 && isatty(STDIN_FILENO)) {
        command_error("Type one record on each line. Ctrl-D ends the input.");
    }
    int code = produce_lines_run(command->client, &lines);
    if (lines.failed == 0) {
        people_progress("Produced %" PRId64 " record%s to %s.\n", lines.acknowledged,
                        lines.acknowledged == 1 ? "" : "s", lines.topic);
    }
    return code;
}

static int run(struct command *command)
{
    struct typed_records typed;
    typed_records_init(&typed);
    int code = produce(command, &typed);
    typed_records_free(&typed);
    return code;
}

int people_produce_main(int count, char **words)
{
    static const struct command_spec spec = {"ottla produce",
                                             "Produces the values, or else each line of standard "
                                             "input, and waits until all are durable.",
                                             options,
                                             run,
                                             NULL,
                                             "<topic> [value ...]",
                                             true,
                                             2};
    return command_main(&spec, count, words);
}
