/* kafka-consumer-perf-test. */
#include "client/records/consumer.h"
#include "cli/tools/records/properties.h"
#include "cli/tools/tools.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "io/clock.h"
#include "io/random.h"

static const struct option_spec options[] = {
    OPTIONS_BOOTSTRAP,
    {"topic", "topic", "The topic to consume from."},
    {"include", "regex", "The topics to consume from."},
    {"num-records|messages", "count", "How many records to consume.", OPTION_INT64},
    {"group", "id", "The consumer group; the default is a new one."},
    {"from-latest", NULL, "Start at the end where no offset is committed."},
    {"timeout", "ms", "Give up after so long without a record (10000).",
     OPTION_INT32 | OPTION_OPTIONAL_VALUE},
    {"fetch-size", "bytes", "max.partition.fetch.bytes"},
    {"socket-buffer-size", "bytes", "Ignored: the kernel sizes the socket buffers."},
    {"show-detailed-stats", NULL, "Print a line for each reporting interval, and no summary."},
    {"reporting-interval", "ms", "The length of that interval (5000).", OPTION_INT32},
    {"date-format", "pattern", "Of the times; it may use the letters y, M, d, H, m, s and S."},
    {"hide-header", NULL, "Do not print the header line."},
    {"print-metrics", NULL, "Print the consumer's counters at the end."},
    {"command-config|consumer.config", "file", "A properties file with consumer settings."},
    {"command-property", "key=value", "A consumer setting.", OPTION_REPEATS},
    {"threads|num-fetch-threads", "count", "", OPTION_HIDDEN},
    {0},
};

struct progress {
    uint64_t ms;
    int64_t records;
    int64_t bytes;
    uint64_t rebalance_ms;
};

/* Formats a local time by a pattern of Java's SimpleDateFormat. Null for an unsupported letter. */
static const char *format_time(const struct command *command, int64_t wall_ms)
{
    static const char letters[] = "yMdHmsS";
    const char *at = options_value(command->options, "date-format");
    struct tm local = {0};
    time_t seconds = (time_t)(wall_ms / 1000);
    localtime_r(&seconds, &local);
    const int values[] = {local.tm_year + 1900, local.tm_mon + 1, local.tm_mday,
                          local.tm_hour,        local.tm_min,     local.tm_sec,
                          (int)(wall_ms % 1000)};
    struct strings parts = {0};
    bool is_quoted = false;
    for (at = at != NULL ? at : "yyyy-MM-dd HH:mm:ss:SSS"; *at != '\0';) {
        bool is_field = !is_quoted && (*at | 0x20) >= 'a' && (*at | 0x20) <= 'z';
        int width = is_field ? (int)strspn(at, (char[]){*at, '\0'}) : 1;
        const char *letter = strchr(letters, *at);
        if (is_field && letter == NULL) {
            return NULL;
        }
        if (is_field) {
            int value = values[letter - letters];
            value = *at == 'y' && width == 2 ? value % 100 : value;
            strings_add(command->arena, &parts, text_format(command->arena, "%0*d", width, value));
        } else if (*at == '\'') {
            is_quoted = !is_quoted;
        } else {
            strings_add(command->arena, &parts, text_format(command->arena, "%c", *at));
        }
        at += width;
    }
    return strings_join(command->arena, parts, "");
}

static double per_second(double amount, uint64_t ms)
{
    return amount * 1000 / (double)(ms > 0 ? ms : 1);
}

static void print_row(const char *first, const char *second, struct progress from,
                      struct progress to)
{
    assert(to.ms >= from.ms && to.rebalance_ms >= from.rebalance_ms);
    const double mib = 1024 * 1024;
    uint64_t ms = to.ms - from.ms;
    uint64_t rebalance_ms = to.rebalance_ms - from.rebalance_ms;
    uint64_t fetch_ms = ms > rebalance_ms ? ms - rebalance_ms : 0;
    double megabytes = (double)(to.bytes - from.bytes) / mib;
    double records = (double)(to.records - from.records);
    printf("%s, %s, %.4f, %.4f, %" PRId64 ", %.4f, %" PRIu64 ", %" PRIu64 ", %.4f, %.4f\n", first,
           second, (double)to.bytes / mib, per_second(megabytes, ms), to.records,
           per_second(records, ms), rebalance_ms, fetch_ms, per_second(megabytes, fetch_ms),
           per_second(records, fetch_ms));
    fflush(stdout);
}

static bool consume(const struct command *command, struct consumer *consumer, struct progress *now)
{
    const struct options *given = command->options;
    int64_t wanted = options_number(given, "num-records", 0);
    int64_t timeout_ms = options_number(given, "timeout", 10000);
    uint64_t interval_ms = (uint64_t)options_number(given, "reporting-interval", 5000);
    struct progress reported = *now;
    uint64_t last_ms = now->ms;
    while (now->records < wanted && now->ms < last_ms + (uint64_t)timeout_ms) {
        struct consumed consumed;
        enum status status = STATUS_OK;
        int64_t before = now->records;
        if (!consumer_poll(consumer, last_ms + (uint64_t)timeout_ms)) {
            return false;
        }
        while (now->records < wanted &&
               (status = consumer_next(consumer, &consumed)) == STATUS_OK) {
            now->records++;
            now->bytes += (int64_t)(consumed.record.key.length + consumed.record.value.length);
        }
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return false;
        }
        now->ms = clock_monotonic_ms();
        now->rebalance_ms = consumer_rebalance_ms(consumer);
        last_ms = now->records > before ? now->ms : last_ms;
        if (options_has(given, "show-detailed-stats") && now->ms - reported.ms >= interval_ms) {
            print_row(format_time(command, clock_wall_ms()), "0", reported, *now);
            reported = *now;
        }
    }
    if (now->records < wanted) {
        printf("WARNING: Exiting before consuming the expected number of records: timeout (%" PRId64
               " ms) exceeded. You can use the --timeout option to increase the timeout.\n",
               timeout_ms);
    }
    return true;
}

static int measure(struct command *command, const struct consumer_settings *settings)
{
    const struct options *given = command->options;
    bool is_detailed = options_has(given, "show-detailed-stats");
    const struct subscription subscription = {options_values(given, "topic"),
                                              options_value(given, "include"), -1, -1};
    if (!options_has(given, "hide-header")) {
        printf("%s, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, "
               "rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec\n",
               is_detailed ? "time, threadId" : "start.time, end.time");
    }
    const char *started = format_time(command, clock_wall_ms());
    struct progress start = {clock_monotonic_ms()};
    struct progress end = start;
    struct consumer *consumer = consumer_new(command->client, settings, &subscription);
    int code = consume(command, consumer, &end) ? 0 : command_client_error(command);
    if (code == 0 && !is_detailed) {
        print_row(started, format_time(command, clock_wall_ms()), start, end);
    }
    if (options_has(given, "print-metrics")) {
        printf("\nMetric Name                                           Value\n"
               "consumer-fetch-manager-metrics:bytes-consumed-total   : %" PRId64 "\n"
               "consumer-fetch-manager-metrics:records-consumed-total : %" PRId64 "\n",
               end.bytes, end.records);
    }
    return consumer_close(consumer, true) ? code : command_client_error(command);
}

static int run(struct command *command)
{
    const struct options *given = command->options;
    const struct option_property properties[] = {
        {"group", "group.id",
         text_format(command->arena, "perf-consumer-%" PRIu64, random_below(100000))},
        {NULL, "auto.offset.reset", options_has(given, "from-latest") ? "latest" : "earliest"},
        {"fetch-size", "max.partition.fetch.bytes"},
        {"socket-buffer-size", "receive.buffer.bytes"},
        {"threads", "threads"},
        {0},
    };
    if (!command_require(command, "num-records") || !properties_of_client(command, properties)) {
        return 1;
    }
    struct consumer_settings settings;
    const char *error = consumer_settings_read(command->arena, &command->props, &settings);
    if (options_count(given, "topic|include") != 1) {
        error = "Exactly one of --include and --topic is required.";
    } else if (options_number(given, "timeout", 1) <= 0 ||
               options_number(given, "reporting-interval", 1) <= 0) {
        error = "--timeout and --reporting-interval must be above 0.";
    } else if (format_time(command, 0) == NULL) {
        error = "--date-format supports the letters y, M, d, H, m, s and S.";
    }
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    return command_start_client(command, "perf-consumer-client") ? measure(command, &settings) : 1;
}

int kafka_consumer_perf_test_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-consumer-perf-test", "Measures the throughput of a consumer.", options, run};
    return command_main(&spec, count, words);
}
