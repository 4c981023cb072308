/* kafka-console-share-consumer. A record is acknowledged only after stdout was flushed. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio_ext.h>
#include <string.h>

#include "client/records/share_consumer.h"
#include "cli/tools/records/properties.h"
#include "cli/tools/tools.h"
#include "client/util/interrupt.h"
#include "io/clock.h"

#define DEFAULT_ID "console-share-consumer"

static const struct option_spec options[] = {
    OPTIONS_BOOTSTRAP,
    {"topic", "topic", "The topic to consume from."},
    {"group", "id", "The share group (default " DEFAULT_ID ")."},
    {"max-messages", "count", "Exit after so many records.", OPTION_INT32},
    {"timeout-ms", "ms", "Exit after so long without a record.", OPTION_INT32},
    {"reject", NULL, "Reject each record instead of accepting it."},
    {"release", NULL, "Release each record for another delivery instead of accepting it."},
    {"reject-message-on-error", NULL, "Reject a record that cannot be deserialized, and go on."},
    {"command-config|consumer-config", "file", "A properties file with consumer settings."},
    {"command-property|consumer-property", "key=value", "A consumer setting.", OPTION_REPEATS},
    {"formatter", "class", "One of the message formatters that come with Kafka."},
    {"formatter-config", "file", "A properties file with formatter settings."},
    {"formatter-property|property", "key=value",
     "A formatter setting of kafka-console-consumer, or print.delivery.", OPTION_REPEATS},
    {"key-deserializer", "class", "One of Kafka's deserializers for text and numbers."},
    {"value-deserializer", "class", "The same for values."},
    {"enable-systest-events", NULL, "Print shutdown_complete at the end."},
    {0},
};

enum ending { GOES_ON, DONE, TIMED_OUT, CLIENT_FAILED, RECORD_FAILED, OUTPUT_FAILED };

struct console {
    struct share_consumer *consumer;
    struct formatter formatter;
    enum share_outcome outcome;
    bool rejects_errors;
    int64_t max_records; /* -1: no limit */
    int64_t idle_ms;     /* -1: no limit */
    int64_t count;
};

static enum ending print_response(struct console *console)
{
    struct consumed consumed;
    enum ending ending = GOES_ON;
    while (ending == GOES_ON && !ferror(stdout)) {
        enum status status = share_consumer_next(console->consumer, &consumed);
        if (status != STATUS_OK) {
            ending = status == STATUS_NOT_FOUND ? GOES_ON : CLIENT_FAILED;
            break;
        }
        console->count++;
        bool is_printed = formatter_print(&console->formatter, &consumed);
        if (!is_printed && !console->rejects_errors) {
            ending = RECORD_FAILED;
            break;
        }
        share_consumer_acknowledge(console->consumer, is_printed ? console->outcome : SHARE_REJECT);
        ending = console->count == console->max_records ? DONE : GOES_ON;
    }
    return ferror(stdout) || fflush(stdout) != 0 ? OUTPUT_FAILED : ending;
}

static enum ending print_all(struct console *console)
{
    enum ending ending = console->max_records == 0 ? DONE : GOES_ON;
    uint64_t last_ms = clock_monotonic_ms();
    while (ending == GOES_ON) {
        uint64_t deadline =
            console->idle_ms < 0 ? UINT64_MAX : last_ms + (uint64_t)console->idle_ms;
        int64_t count = console->count;
        int64_t left = console->max_records < 0 ? INT32_MAX : console->max_records - count;
        assert(left > 0 && left <= INT32_MAX);
        ending = share_consumer_poll(console->consumer, (int32_t)left, deadline)
                     ? print_response(console)
                     : CLIENT_FAILED;
        if (console->count > count) {
            last_ms = clock_monotonic_ms();
        } else if (ending == GOES_ON && clock_monotonic_ms() >= deadline) {
            ending = TIMED_OUT;
        }
    }
    return ending;
}

static int consume(struct command *command, const struct share_settings *settings,
                   struct console *console)
{
    struct client *client = command->client;
    int interrupt = interrupt_open();
    client_settings(client)->interrupt_fd = interrupt;
    console->consumer =
        share_consumer_new(client, settings, options_value(command->options, "topic"));
    enum ending ending = print_all(console);
    int output_error = errno;
    int code = interrupt_take(interrupt);
    struct failure failure = client_failure(client);
    if (ending == CLIENT_FAILED && code == 0) {
        code = command_error("ERROR %s: %s", failure_exception(failure.code), failure.message);
    } else if (ending == OUTPUT_FAILED) {
        __fpurge(stdout);
        clearerr(stdout);
        /* A reader such as `head` has had enough, which is no failure. */
        code = output_error == EPIPE
                   ? code
                   : command_error("Cannot write to standard output: %s", strerror(output_error));
    } else if (ending == RECORD_FAILED) {
        code = 1;
    } else if (ending == TIMED_OUT) {
        command_error("%s: no record within --timeout-ms.",
                      failure_exception(KAFKA_REQUEST_TIMED_OUT));
    }
    share_consumer_close(console->consumer, ending != OUTPUT_FAILED);
    return code;
}

static const char *read_settings(struct command *command, struct share_settings *settings)
{
    const struct options *given = command->options;
    const char *group = options_value(given, "group");
    if (!options_has(given, "topic")) {
        return "--topic is a required argument";
    }
    if (options_count(given, "reject|release") == 2) {
        return "At most one of --reject and --release may be specified.";
    }
    if (group == NULL && props_take(&command->props, "group.id") == NULL) {
        group = DEFAULT_ID;
    }
    const char *error =
        group != NULL ? properties_imply(command, "group", "group.id", group) : NULL;
    /* A record that is acquired but not printed would use up one of its deliveries. */
    if (options_has(given, "max-messages") &&
        props_take(&command->props, "share.acquire.mode") == NULL) {
        props_set(command->arena, &command->props, "share.acquire.mode", "record_limit");
    }
    return error != NULL ? error : share_settings_read(command->arena, &command->props, settings);
}

static int run(struct command *command)
{
    static const struct option_property no_properties[] = {{0}};
    const struct options *given = command->options;
    struct share_settings settings;
    struct console console = {.outcome = options_has(given, "reject")    ? SHARE_REJECT
                                         : options_has(given, "release") ? SHARE_RELEASE
                                                                         : SHARE_ACCEPT,
                              .rejects_errors = options_has(given, "reject-message-on-error"),
                              .max_records = options_number(given, "max-messages", -1),
                              .idle_ms = options_number(given, "timeout-ms", -1)};
    console.max_records = console.max_records < -1 ? 0 : console.max_records;
    if (!properties_of_client(command, no_properties)) {
        return 1;
    }
    const char *error = read_settings(command, &settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!properties_of_formatter(command, &console.formatter, NULL) ||
        !command_start_client(command, DEFAULT_ID)) {
        return 1;
    }
    int code = consume(command, &settings, &console);
    buffer_free(&console.formatter.line);
    command_error("Processed a total of %" PRId64 " messages", console.count);
    if (options_has(given, "enable-systest-events")) {
        puts("shutdown_complete");
    }
    return code;
}

int kafka_console_share_consumer_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-console-share-consumer",
        "Writes the records of a topic to standard output, as a member of a share group.", options,
        run};
    return command_main(&spec, count, words);
}
