/* kafka-console-consumer and its variants for Avro, JSON Schema and Protobuf. */
#include "cli/records/consume_records.h"
#include "cli/records/formatter.h"
#include "cli/tools/records/schema_properties.h"
#include "cli/tools/records/properties.h"
#include "cli/tools/tools.h"
#include "io/random.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

static const struct option_spec options[] = {
    OPTIONS_BOOTSTRAP,
    {"topic", "topic", "The topic to consume from."},
    {"include|whitelist", "regex", "The topics to consume from."},
    {"group", "id", "Join this consumer group, and commit offsets."},
    {"from-beginning", NULL, "Start at the earliest offset where none is committed."},
    {"partition", "index", "Consume only this partition, without a group.", OPTION_INT32, "topic"},
    {"offset", "offset", "Where to start: a number, earliest or latest.", 0, "partition"},
    {"max-messages", "count", "Exit after so many records.", OPTION_INT32},
    {"timeout-ms", "ms", "Exit after so long without a record.", OPTION_INT64},
    {"isolation-level", "level", "read_uncommitted (the default) or read_committed."},
    {"command-config|consumer.config", "file", "A properties file with consumer settings."},
    {"command-property|consumer-property", "key=value", "A consumer setting.", OPTION_REPEATS},
    {"formatter", "class", "One of the message formatters that come with Kafka."},
    {"formatter-config", "file", "A properties file with formatter settings."},
    {"formatter-property|property", "key=value",
     "A formatter setting: print.timestamp, print.partition, print.offset, print.epoch, "
     "print.headers, print.key, print.value, key.separator, line.separator, headers.separator, "
     "null.literal, key.deserializer, value.deserializer or headers.deserializer.",
     OPTION_REPEATS},
    {"key-deserializer", "class", "One of Kafka's deserializers for text and numbers."},
    {"value-deserializer", "class", "The same for values."},
    {"skip-message-on-error", NULL, "Skip a record that cannot be deserialized."},
    {"enable-systest-events", NULL, "Print shutdown_complete at the end."},
    {"new-consumer", NULL, "", OPTION_HIDDEN},
    {0},
};

static const struct option_property properties[] = {
    {"isolation-level", "isolation.level"},
    {0},
};

static const char *read_offset(struct arena *arena, const char *text, struct consume_records *run)
{
    if (strcasecmp(text, "earliest") == 0 || strcasecmp(text, "latest") == 0) {
        run->settings.reset_timestamp = strcasecmp(text, "latest") ? RESET_EARLIEST : RESET_LATEST;
        return NULL;
    }
    return text_to_int64(text, 0, INT64_MAX, &run->subscription.offset)
               ? NULL
               : text_format(arena, "The offset '%s' is not earliest, latest or a number from 0.",
                             text);
}

static const char *read_subscription(struct command *command, struct consume_records *run)
{
    const struct options *given = command->options;
    run->subscription = (struct subscription){.topics = options_values(given, "topic"),
                                              .pattern = options_value(given, "include"),
                                              .partition = -1,
                                              .offset = -1};
    if (options_count(given, "topic|include") != 1) {
        return "Exactly one of --include and --topic is required.";
    }
    if (!options_has(given, "partition")) {
        return NULL;
    }
    run->subscription.partition = (int32_t)options_number(given, "partition", 0);
    if (run->subscription.partition < 0) {
        return "The partition must not be negative.";
    }
    if (run->settings.group_id != NULL) {
        return "Options group and partition cannot be specified together.";
    }
    if (options_count(given, "from-beginning|offset") == 2) {
        return "Options from-beginning and offset cannot be specified together.";
    }
    const char *offset = options_value(given, "offset");
    return offset != NULL ? read_offset(command->arena, offset, run) : NULL;
}

/* Whoever asks for the consumer protocol expects a group, so one is made up, as in Kafka's tool. */
static void imply_group(struct command *command)
{
    struct props *props = &command->props;
    bool is_wanted = false;
    EACH(prop, *props) {
        is_wanted |= strcmp(prop->key, "group.protocol") == 0 &&
                     strcasecmp(text_trim(command->arena, prop->value), "consumer") == 0;
    }
    if (!is_wanted || options_has(command->options, "partition") ||
        props_take(props, "group.id") != NULL) {
        return;
    }
    props_set(command->arena, props, "group.id",
              text_format(command->arena, "console-consumer-%d", (int)random_below(100000)));
    if (props_take(props, "enable.auto.commit") == NULL) {
        props_set(command->arena, props, "enable.auto.commit", "false");
    }
}

static const char *read_settings(struct command *command, struct consume_records *run)
{
    const struct options *given = command->options;
    const char *error = NULL;
    if (options_has(given, "group")) {
        error = properties_imply(command, "group", "group.id", options_value(given, "group"));
    }
    if (error == NULL && options_has(given, "from-beginning")) {
        error = properties_imply(command, "from-beginning", "auto.offset.reset", "earliest");
    }
    imply_group(command);
    error = error ? error : consumer_settings_read(command->arena, &command->props, &run->settings);
    run->idle_ms = options_number(given, "timeout-ms", -1);
    run->max_records = options_number(given, "max-messages", -1);
    run->max_records = run->max_records < -1 ? 0 : run->max_records;
    return error != NULL ? error : read_subscription(command, run);
}

struct typed_formatter {
    struct formatter *formatter;
    struct typed_records *typed;
};

static bool print_typed(void *context, const struct consumed *consumed)
{
    const struct typed_formatter *both = context;
    struct consumed decoded = *consumed;
    const char *error = typed_records_decode(both->typed, &decoded);
    if (error == NULL) {
        return formatter_print(both->formatter, &decoded);
    }
    command_error("Offset %" PRId64 " of %s-%d: %s", consumed->record.offset, consumed->topic,
                  consumed->partition, error);
    return both->formatter->skips_errors && !typed_records_lacks_registry(both->typed);
}

/* `typed` is null in the plain tool. */
static int consume(struct command *command, struct typed_records *typed)
{
    struct formatter formatter;
    struct consume_records records = {.print = formatter_print, .context = &formatter};
    struct typed_formatter both = {&formatter, typed};
    if (typed != NULL) {
        records = (struct consume_records){.print = print_typed, .context = &both};
    }
    if (!properties_of_client(command, properties)) {
        return 1;
    }
    const char *error = read_settings(command, &records);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!properties_of_formatter(command, &formatter, typed) ||
        !command_start_client(command, "console-consumer")) {
        return 1;
    }
    formatter.skips_errors = options_has(command->options, "skip-message-on-error");
    records.names_exceptions = true;
    int code = consume_records_run(command->client, &records);
    buffer_free(&formatter.line);
    if (records.has_timed_out) {
        command_error("%s: no record within --timeout-ms.",
                      failure_exception(KAFKA_REQUEST_TIMED_OUT));
    }
    command_error("Processed a total of %" PRId64 " messages", records.count);
    if (options_has(command->options, "enable-systest-events")) {
        puts("shutdown_complete");
    }
    return code;
}

static int run(struct command *command)
{
    return consume(command, NULL);
}

static int run_typed(struct command *command)
{
    struct typed_records typed;
    typed_records_init(&typed);
    typed.type = schema_type_of_tool(command->spec->name);
    int code = consume(command, &typed);
    typed_records_free(&typed);
    return code;
}

int kafka_avro_console_consumer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-avro-console-consumer",
        "Prints Avro records as JSON. Set --property schema.registry.url.", options, run_typed};
    return command_main(&spec, count, words);
}

int kafka_json_schema_console_consumer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-json-schema-console-consumer",
        "Prints JSON Schema records as JSON. Set --property schema.registry.url.", options,
        run_typed};
    return command_main(&spec, count, words);
}

int kafka_protobuf_console_consumer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-protobuf-console-consumer",
        "Prints Protobuf records as JSON. Set --property schema.registry.url.", options, run_typed};
    return command_main(&spec, count, words);
}

int kafka_console_consumer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-console-consumer", "Writes the records of topics to standard output.", options, run};
    return command_main(&spec, count, words);
}
