/* kafka-producer-perf-test. Latency is the time from the send call to the acknowledgement. */
#include "cli/tools/records/perf_stats.h"
#include "cli/tools/records/perf_workload.h"
#include "cli/tools/records/properties.h"
#include "cli/tools/tools.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "io/clock.h"
#include "io/random.h"

static const struct option_spec options[] = {
    OPTIONS_BOOTSTRAP,
    {"topic", "topic", "The topic to produce to."},
    {"num-records", "count", "How many records to produce.", OPTION_INT64},
    {"throughput", "records/s", "The max rate; -1 (the default) for none."},
    {"record-size", "bytes", "Send random letters of this length.", OPTION_INT32},
    {"payload-file", "file", "Send randomly chosen parts of this file."},
    {"payload-delimiter", "text", "What separates those parts; the default is a line break."},
    {"payload-monotonic", NULL, "Send increasing numbers."},
    {"key-distribution", "kind", "none (the default), range or random."},
    {"record-key-range", "count", "Keys are the numbers below this.", OPTION_INT32},
    {"random-seed", "seed", "The seed of random keys and values.", OPTION_INT64},
    {"warmup-records", "count", "Also print a summary without the first records.", OPTION_INT64},
    {"reporting-interval", "ms", "The time between progress lines (5000).", OPTION_INT32},
    {"print-metrics", NULL, "Print the producer's counters at the end."},
    {"command-config|producer.config", "file", "A properties file with producer settings."},
    {"command-property|producer-props", "key=value ...", "Producer settings.", OPTION_REPEATS},
    {"transactional-id", "id", "Produce in transactions, with this id."},
    {"transaction-duration-ms", "ms", "Produce in transactions, and commit so often (3000).",
     OPTION_INT32},
    {0},
};

struct test {
    struct perf_workload workload;
    int64_t record_count;
    int64_t warmup_count;
    double throughput; /* not above 0: unlimited */
    uint64_t interval_ns;
    int64_t transaction_ms; /* 0: no transactions */
    uint64_t commit_ms;     /* when the open transaction is due; 0: none is open */
    int64_t sent;
    int64_t failed;
    double sent_bytes;
    struct perf_totals window;
    struct perf_stats all;
    struct perf_stats steady; /* its start is 0 during the warm-up */
};

static double mean_bytes(const struct test *test)
{
    return test->sent > 0 ? test->sent_bytes / (double)test->sent : 0;
}

static void count_failure(struct test *test, int32_t count, struct failure failure)
{
    assert(failure.code != KAFKA_NONE);
    if (test->failed == 0) {
        command_error("%s: %s", failure_exception(failure.code), failure.message);
    }
    test->failed += count;
}

static void delivered(void *context, const struct delivery *delivery)
{
    struct test *test = context;
    uint64_t now = clock_monotonic_ns();
    if (delivery->failure.code != KAFKA_NONE) {
        count_failure(test, delivery->record_count, delivery->failure);
        return;
    }
    uint64_t steady_from = test->steady.totals.start_ns;
    EACH_OF(sent_ns, delivery->tags, delivery->record_count) {
        double latency_ms = (double)(now - *sent_ns) / 1e6;
        perf_totals_add(&test->window, latency_ms);
        perf_stats_add(&test->all, latency_ms);
        if (steady_from > 0 && *sent_ns >= steady_from) {
            perf_stats_add(&test->steady, latency_ms);
        }
    }
    if (now - test->window.start_ns >= test->interval_ns) {
        perf_print_window(&test->window, mean_bytes(test), now);
        test->window = (struct perf_totals){now};
    }
}

static bool commit_if_due(struct test *test, struct producer *producer)
{
    uint64_t now = clock_monotonic_ms();
    test->commit_ms = test->commit_ms > 0 ? test->commit_ms : now + (uint64_t)test->transaction_ms;
    if (now < test->commit_ms) {
        return true;
    }
    test->commit_ms = 0;
    return producer_commit(producer);
}

static bool send_all(struct test *test, struct producer *producer)
{
    uint64_t start = clock_monotonic_ns();
    test->window.start_ns = start;
    test->all.totals.start_ns = start;
    while (test->sent < test->record_count) {
        if (test->throughput > 0) {
            uint64_t due =
                start / 1000000 + (uint64_t)((double)test->sent * 1e3 / test->throughput);
            if (due > clock_monotonic_ms() && !producer_wait(producer, -1, due)) {
                return false;
            }
        }
        if (test->warmup_count > 0 && test->sent == test->warmup_count) {
            puts("In steady state.");
            test->steady.totals.start_ns = clock_monotonic_ns();
        }
        struct producer_record record = perf_workload_next(&test->workload, test->sent++);
        test->sent_bytes += (double)record.value.length;
        if (!producer_send(producer, &record) ||
            (test->transaction_ms > 0 && !commit_if_due(test, producer))) {
            return false;
        }
    }
    return test->transaction_ms > 0 ? producer_commit(producer) : producer_flush(producer);
}

/* An id, from the option or the properties, or a duration turns transactions on. */
static void configure_transactions(struct command *command, struct test *test)
{
    const char *id = options_value(command->options, "transactional-id");
    id = id != NULL ? id : props_take(&command->props, "transactional.id");
    if (id == NULL && options_has(command->options, "transaction-duration-ms")) {
        id = text_format(command->arena, "performance-producer-%s",
                         text_uuid(command->arena, random_uuid()));
    }
    if (id != NULL) {
        props_set(command->arena, &command->props, "transactional.id", id);
        test->transaction_ms = options_number(command->options, "transaction-duration-ms", 3000);
    }
}

static const char *configure(struct command *command, struct test *test)
{
    const struct options *given = command->options;
    const char *throughput = options_value(given, "throughput");
    char *end = NULL;
    test->throughput = throughput != NULL ? strtod(throughput, &end) : -1;
    test->record_count = options_number(given, "num-records", 0);
    test->warmup_count = options_number(given, "warmup-records", 0);
    int64_t interval_ms = options_number(given, "reporting-interval", 5000);
    test->interval_ns = (uint64_t)interval_ms * 1000000;
    if (end != NULL && (*end != '\0' || !(test->throughput < 0 || test->throughput >= 0.001))) {
        return "--throughput must be -1, or a number of at least 0.001.";
    }
    if (test->record_count <= 0 || interval_ms <= 0) {
        return "--num-records and --reporting-interval must be above 0.";
    }
    if (test->warmup_count < 0 || test->warmup_count >= test->record_count) {
        return "--warmup-records must be from 0 and below --num-records.";
    }
    if (options_number(given, "transaction-duration-ms", 1) <= 0) {
        return "--transaction-duration-ms should be greater than zero.";
    }
    EACH(word, given->words) {
        if (strchr(*word, '=') == NULL || !options_has(given, "command-property")) {
            return text_format(command->arena, "Unrecognized argument: %s", *word);
        }
    }
    props_set_pairs(command->arena, &command->props, given->words);
    configure_transactions(command, test);
    return perf_workload_configure(given, &test->workload);
}

static int measure(struct command *command, const struct producer_settings *settings,
                   struct test *test)
{
    client_settings(command->client)->auto_creates_topics = true;
    if (test->warmup_count > 0) {
        printf("Warmup first %" PRId64 " records. Steady state results will print after the "
               "complete test summary.\n",
               test->warmup_count);
    }
    struct producer *producer = producer_new(
        command->client, options_value(command->options, "topic"), settings, delivered, test);
    bool is_done = send_all(test, producer);
    if (!is_done) {
        count_failure(test, 1, client_failure(command->client));
        if (test->transaction_ms > 0 && !producer_abort(producer)) {
            command_error("The transaction was not aborted: %s",
                          client_failure(command->client).message);
        }
    }
    uint64_t now = clock_monotonic_ns();
    producer_free(producer);
    perf_print_summary(&test->all, "", mean_bytes(test), now);
    if (test->warmup_count > 0) {
        perf_print_summary(&test->steady, " steady state", mean_bytes(test), now);
    }
    if (options_has(command->options, "print-metrics")) {
        printf("\nMetric Name                         Value\n"
               "producer-metrics:record-error-total : %" PRId64 "\n"
               "producer-metrics:record-send-total  : %" PRId64 "\n",
               test->failed, test->sent);
    }
    int64_t missing = test->record_count - test->all.totals.records;
    return missing > 0 ? command_error("%" PRId64 " records were not acknowledged.", missing)
                       : !is_done;
}

static int run(struct command *command)
{
    static const struct option_property none[] = {{0}};
    if (!command_require(command, "topic") || !command_require(command, "num-records") ||
        !properties_of_client(command, none)) {
        return 1;
    }
    struct test *test = ARRAY_NEW(command->arena, 1, struct test);
    struct producer_settings settings;
    const char *error = configure(command, test);
    error = error
                ? error
                : producer_settings_read_transactional(command->arena, &command->props, &settings);
    int code = 1;
    if (error != NULL) {
        command_usage_error(command, "%s", error);
    } else if (command_start_client(command, "perf-producer-client")) {
        code = measure(command, &settings, test);
    }
    buffer_free(&test->workload.bytes);
    return code;
}

int kafka_producer_perf_test_main(int count, char **words)
{
    static const struct command_spec spec = {"kafka-producer-perf-test",
                                             "Measures produce throughput and latency.",
                                             options,
                                             run,
                                             .words = "[key=value ...]",
                                             .help_succeeds = true};
    return command_main(&spec, count, words);
}
