/* kafka-console-producer and its variants for Avro, JSON Schema and Protobuf. */
#include "cli/records/produce_lines.h"
#include "cli/tools/records/schema_properties.h"
#include "cli/tools/records/properties.h"
#include "cli/tools/tools.h"

#include <string.h>

static const struct option_spec options[] = {
    OPTIONS_BOOTSTRAP,
    {"topic", "topic", "The topic to produce to."},
    {"command-config|producer.config", "file", "A properties file with producer settings."},
    {"command-property|producer-property", "key=value", "A producer setting.", OPTION_REPEATS},
    {"reader-config", "file", "A properties file with reader settings."},
    {"reader-property|property", "key=value",
     "A reader setting: parse.key, key.separator, parse.headers, headers.delimiter, "
     "headers.separator, headers.key.separator, null.marker or ignore.error.",
     OPTION_REPEATS},
    {"line-reader", "class", "Only LineMessageReader is available."},
    {"sync", NULL, "Wait for each record's acknowledgement, and stop at the first failure."},
    {"compression-codec", "codec", "none, gzip (the default value), snappy, lz4 or zstd.",
     OPTION_OPTIONAL_VALUE},
    {"batch-size|max-partition-memory-bytes", "bytes", "batch.size"},
    {"max-block-ms", "ms", "max.block.ms"},
    {"max-memory-bytes", "bytes", "buffer.memory"},
    {"message-send-max-retries", "count", "retries"},
    {"metadata-expiry-ms", "ms", "metadata.max.age.ms"},
    {"request-required-acks", "acks", "acks"},
    {"request-timeout-ms", "ms", "request.timeout.ms"},
    {"retry-backoff-ms", "ms", "retry.backoff.ms"},
    {"socket-buffer-size", "bytes", "Ignored: the kernel sizes the socket buffers."},
    {"timeout", "ms", "linger.ms"},
    {0},
};

static const struct option_property properties[] = {
    {"compression-codec", "compression.type"},
    {"batch-size", "batch.size"},
    {"max-block-ms", "max.block.ms"},
    {"max-memory-bytes", "buffer.memory"},
    {"message-send-max-retries", "retries"},
    {"metadata-expiry-ms", "metadata.max.age.ms"},
    {"request-required-acks", "acks"},
    {"request-timeout-ms", "request.timeout.ms"},
    {"retry-backoff-ms", "retry.backoff.ms"},
    {"socket-buffer-size", "send.buffer.bytes"},
    {"timeout", "linger.ms"},
    {0},
};

/* `typed` is null in the plain tool. */
static int produce(struct command *command, struct typed_records *typed)
{
    const struct options *given = command->options;
    struct arena *arena = command->arena;
    struct props reader = {0};
    if (!command_require(command, "topic") || !properties_of_client(command, properties) ||
        !properties_from_options(command, "reader-config", "reader-property", &reader)) {
        return 1;
    }
    const char *class_name = options_value(given, "line-reader");
    if (class_name != NULL && strstr(class_name, "LineMessageReader") == NULL) {
        return command_error("The reader %s cannot be loaded: this tool runs no Java code.",
                             class_name);
    }
    if (options_has(given, "compression-codec") && !options_value(given, "compression-codec")) {
        props_set(arena, &command->props, "compression.type", "gzip");
    }
    struct produce_lines lines = {.topic = options_value(given, "topic"),
                                  .base = {.partition = -1, .timestamp_ms = -1},
                                  .is_synchronous = options_has(given, "sync"),
                                  .prompt = ">"};
    const char *error = line_parser_configure(arena, &reader, &lines.parser);
    error = error != NULL ? error : producer_settings_read(arena, &command->props, &lines.settings);
    if (error == NULL && typed != NULL) {
        lines.convert = typed_records_encode;
        lines.converter = typed;
        error =
            schema_properties_prepare(arena, &reader, lines.topic, lines.parser.parses_key, typed);
    }
    if (error != NULL) {
        return command_error("%s", error);
    }
    props_warn_unused(arena, &reader);
    if (!command_start_client(command, "console-producer")) {
        return 1;
    }
    client_settings(command->client)->auto_creates_topics = true;
    lines.names_exceptions = true;
    return produce_lines_run(command->client, &lines);
}

static int run(struct command *command)
{
    return produce(command, NULL);
}

static int run_typed(struct command *command)
{
    struct typed_records typed;
    typed_records_init(&typed);
    typed.type = schema_type_of_tool(command->spec->name);
    int code = produce(command, &typed);
    typed_records_free(&typed);
    return code;
}

int kafka_avro_console_producer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-avro-console-producer",
        "Produces JSON lines as Avro. Set --property schema.registry.url and value.schema.",
        options, run_typed};
    return command_main(&spec, count, words);
}

int kafka_json_schema_console_producer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-json-schema-console-producer",
        "Produces JSON lines with a schema id, and does not validate them.\n"
        "Set --property schema.registry.url and value.schema.",
        options, run_typed};
    return command_main(&spec, count, words);
}

int kafka_protobuf_console_producer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-protobuf-console-producer",
        "Produces JSON lines as Protobuf. Set --property schema.registry.url and value.schema.",
        options, run_typed};
    return command_main(&spec, count, words);
}

int kafka_console_producer_main(int count, char **words)
{
    static const struct command_spec spec = {"kafka-console-producer",
                                             "Produces each line of standard input as a record.",
                                             options, run};
    return command_main(&spec, count, words);
}
