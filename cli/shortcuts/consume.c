/* `ottla consume`. On a terminal, bytes that could act as control sequences are shown escaped. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/records/last_records.h"
#include "cli/records/record_format.h"
#include "cli/shortcuts/position_offsets.h"
#include "cli/records/typed_records.h"
#include "cli/shortcuts/registry_choice.h"
#include "client/records/headers.h"
#include "client/records/record_json.h"
#include "cli/shortcuts/report.h"
#include "cli/records/consume_records.h"
#include "io/clock.h"
#include "protocol/search/where.h"
#include "schema/payload.h"

static const struct option_spec options[] = {
    {"from|f", "position",
     "Where to start: " POSITION_HELP ". The default is first. A group's committed offsets win."},
    {"last|l", "count", "Start with the last so many records of each partition.", OPTION_INT32},
    {"exit-at-end|e", NULL, "Exit after the records that exist now."},
    {"until", "position", "Exit before this position, or after the records that exist now.",
     OPTION_EXACT},
    {"key|k", "key", "Print only the records with this key.", OPTION_EXACT},
    {"latest", NULL, "Print only the latest record of that key, and exit.", OPTION_EXACT},
    {"where", "condition", "Print only JSON values that meet it, such as 'total > 100'.",
     OPTION_EXACT},
    {"read-committed", NULL, "The default: leave out aborted transactions, and stop at open ones.",
     OPTION_EXACT},
    {"read-uncommitted", NULL, "Also print the records of aborted and open transactions.",
     OPTION_EXACT},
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
    struct view key;           /* null: any */
    const struct where *where; /* null: any */
    bool shows_decoded;        /* otherwise only `where` sees the decoded value */
    int64_t undecoded;         /* values with a schema id that `where` could not read */
    struct consume_records *run;
    struct buffer line;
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
    fputs(bytes.data != NULL ? text_printable(&arena, bytes) : "null", out);
    arena_free(&arena);
}

static void write_record(struct printer *printer, const struct consumed *consumed)
{
    if (printer->format != NULL) {
        record_format_write(stdout, printer->format, consumed, printer->write_bytes);
    } else {
        printer->line.length = 0;
        record_json_append(consumed, &printer->line);
        buffer_append_text(&printer->line, "\n");
        write_raw(stdout, buffer_view(&printer->line));
    }
}

/* A record that does not fit its schema stays as it is. */
static bool decode(struct printer *printer, struct consumed *consumed)
{
    const struct record *record = &consumed->record;
    struct payload payload;
    const char *error =
        printer->typed.decodes[1] ? typed_records_decode(&printer->typed, consumed) : NULL;
    bool is_undecoded =
        printer->where != NULL && record->value.length > 0 && record->value.data[0] != '{' &&
        record->value.data[0] != '[' &&
        payload_split(record_last_header(record, payload_headers[1]), record->value, &payload);
    printer->undecoded += is_undecoded;
    if ((error != NULL && printer->shows_decoded) || (is_undecoded && printer->undecoded == 1)) {
        command_error("Offset %" PRId64 " of %s-%d: %s", record->offset, consumed->topic,
                      consumed->partition,
                      error != NULL ? error : "The registry does not have its schema id.");
    }
    return error == NULL || !printer->shows_decoded ||
           !typed_records_lacks_registry(&printer->typed);
}

static bool is_selected(const struct printer *printer, const struct record *record)
{
    return (printer->key.data == NULL ||
            (record->key.data != NULL && view_equal(record->key, printer->key))) &&
           (printer->where == NULL || where_matches(printer->where, record));
}

/* Without its registry any record is selected, so that printing it reports the error. */
static bool selects(void *context, const struct consumed *consumed)
{
    struct printer *printer = context;
    struct consumed decoded = *consumed;
    if (printer->typed.decodes[1] && typed_records_decode(&printer->typed, &decoded) != NULL &&
        typed_records_lacks_registry(&printer->typed)) {
        return true;
    }
    return is_selected(printer, &decoded.record);
}

static bool print(void *context, const struct consumed *consumed)
{
    struct printer *printer = context;
    struct consumed decoded = *consumed;
    if (!decode(printer, &decoded)) {
        return false;
    }
    if (is_selected(printer, &decoded.record)) {
        write_record(printer, printer->shows_decoded ? &decoded : consumed);
    } else {
        printer->run->count--;
    }
    return true;
}

static const char *read_conditions(const struct command *command, struct printer *printer)
{
    const struct options *given = command->options;
    const char *where = options_value(given, "where");
    if (options_has(given, "latest") &&
        (!options_has(given, "key") || options_has(given, "from|until|last|count|where") ||
         printer->run->settings.group_id != NULL)) {
        return "--latest needs --key, and takes no --from, --until, --last, --count, --where or "
               "group.";
    }
    if (options_has(given, "key") && options_has(given, "last")) {
        command_error("--last counts the records of all keys. --latest gives a key's latest one.");
    }
    printer->key = view_text(options_value(given, "key"));
    return where != NULL ? where_parse(command->arena, where, false, &printer->where) : NULL;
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

static const char *read_settings(struct command *command, struct consumer_settings *settings)
{
    const struct options *given = command->options;
    if (options_has(given, "group")) {
        props_set(command->arena, &command->props, "group.id", options_value(given, "group"));
    }
    if (options_count(given, "read-committed|read-uncommitted") > 1) {
        return "--read-committed cannot be combined with --read-uncommitted.";
    }
    if (options_has(given, "read-committed|read-uncommitted") ||
        props_take(&command->props, "isolation.level") == NULL) {
        props_set(command->arena, &command->props, "isolation.level",
                  options_has(given, "read-uncommitted") ? "read_uncommitted" : "read_committed");
    }
    return consumer_settings_read(command->arena, &command->props, settings);
}

static const char *read_options(struct command *command, struct consume_records *run,
                                struct position *end)
{
    const struct options *given = command->options;
    struct arena *arena = command->arena;
    const char *from = options_value(given, "from");
    const char *until = options_value(given, "until");
    struct position start = {POSITION_FIRST};
    bool has_reset = props_take(&command->props, "auto.offset.reset") != NULL;
    const char *error = read_settings(command, &run->settings);
    if (error == NULL && until != NULL) {
        error = position_parse(arena, until, clock_wall_ms(), end);
    }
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
                              .stops_at_end = options_has(given, "exit-at-end|until")};
    strings_sort_unique(&run->subscription.topics);
    run->max_records = options_number(given, "count", -1);
    if (options_number(given, "count", 0) < 0 || options_number(given, "partition", 0) < 0 ||
        options_number(given, "last", 0) < 0) {
        return "--last, --count and --partition must not be negative.";
    }
    if (options_has(given, "last") && options_has(given, "from|until")) {
        return "--last cannot be combined with --from or --until.";
    }
    return run->settings.group_id != NULL &&
                   (start.kind == POSITION_OFFSET || options_has(given, "partition|last"))
               ? "A group chooses its own partitions and offsets; see `ottla group seek`."
               : NULL;
}

/* A person wants to hear of a wrong name or address, not to wait for it to become right. */
static int find_partitions(struct command *command, const struct subscription *subscription,
                           struct topic_partitions *partitions)
{
    struct topic_infos topics;
    assert(subscription->topics.count > 0);
    if (!client_fetch_topics(command->client, &subscription->topics, command->arena, &topics)) {
        return people_error(command, "consume");
    }
    EACH(topic, topics) {
        if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            return command_error("Topic %s does not exist.", topic->name);
        }
    }
    struct topic_partitions all = admin_partitions_of(command->arena, topics);
    EACH(key, all) {
        if (subscription->partition < 0 || subscription->partition == key->partition) {
            *ARRAY_PUSH(command->arena, *partitions) = *key;
        }
    }
    admin_sort_unique(partitions);
    return 0;
}

/* Checks --from, and finds --until, --last and the offsets before the end that an open transaction
 * hides. Returns the exit code. */
static int find_range(struct command *command, struct consume_records *run, struct position end,
                      struct assignment *limits, int64_t *hidden_count)
{
    struct topic_partitions partitions = {0};
    struct partition_offsets offsets = {0};
    const struct position start = {POSITION_OFFSET, run->subscription.offset};
    if (find_partitions(command, &run->subscription, &partitions) != 0) {
        return 1;
    }
    if (start.value >= 0 && !position_offsets(command, partitions, start, &offsets)) {
        return people_error(command, "consume");
    }
    if (options_has(command->options, "until|exit-at-end|latest") &&
        (!position_offsets(command, partitions, end, &offsets) ||
         (run->settings.reads_committed &&
          !admin_await_stable(command->client, offsets, hidden_count)))) {
        return people_error(command, "consume");
    }
    if (options_has(command->options, "until")) {
        EACH(limit, offsets) {
            assignment_add(limits, view_text(limit->key.topic), limit->key.partition)->end =
                limit->offset;
        }
        assignment_sort(limits);
        run->subscription.limits = limits;
    }
    int32_t last = (int32_t)options_number(command->options, "last", -1);
    if (last >= 0 && !last_records_seek(command->client, command->arena, &run->settings, last,
                                        &run->subscription)) {
        return people_error(command, "find the last records");
    }
    return 0;
}

static int consume_latest(struct command *command, struct printer *printer)
{
    struct consume_records *run = printer->run;
    if (!last_records_seek_latest(command->client, command->arena, &run->settings,
                                  (struct record_filter){selects, printer}, &run->subscription)) {
        return people_error(command, "find the latest record");
    }
    run->subscription.stops_at_end = true;
    run->max_records = 1;
    int code = consume_records_run(command->client, run);
    return code == 0 && run->count == 0 ? command_error("No record has this key.") : code;
}

/* Says what the output lacks. Returns the exit code. */
static int check_complete(const struct printer *printer, int64_t hidden_count, bool wants_end)
{
    int code = 0;
    if (hidden_count > 0 && wants_end) {
        code = command_error("The output is incomplete: an open transaction hides %" PRId64
                             " offsets. See `ottla transaction list`, or use --read-uncommitted.",
                             hidden_count);
    }
    if (printer->undecoded > 0) {
        code = command_error("The search is incomplete: it could not decode %" PRId64
                             " values with a schema id.",
                             printer->undecoded);
    }
    return code;
}

static int consume(struct command *command, struct printer *printer, struct assignment *limits)
{
    struct position end = {POSITION_LAST};
    int64_t hidden_count = 0;
    const char *error = read_options(command, printer->run, &end);
    error = error != NULL ? error : read_format(command, printer);
    error = error != NULL ? error : read_conditions(command, printer);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    printer->shows_decoded = options_has(command->options, "decode|registry");
    if (printer->shows_decoded || printer->where != NULL) {
        printer->typed.registry = people_registry(command);
        printer->typed.decodes[0] =
            printer->shows_decoded && (printer->format == NULL || printer->key.data != NULL ||
                                       strstr(printer->format, "%k") != NULL);
        printer->typed.decodes[1] = true;
    }
    if (!command_start_client(command, "ottla") ||
        find_range(command, printer->run, end, limits, &hidden_count) != 0) {
        return 1;
    }
    if (printer->typed.decodes[1]) {
        people_check_registry(command, &printer->typed.registry);
    }
    bool is_latest = options_has(command->options, "latest");
    int code = is_latest ? consume_latest(command, printer)
                         : consume_records_run(command->client, printer->run);
    bool wants_end = is_latest || printer->run->count != printer->run->max_records;
    return check_complete(printer, hidden_count, wants_end) != 0 && code == 0 ? 1 : code;
}

static int run(struct command *command)
{
    struct printer printer = {.write_bytes = isatty(STDOUT_FILENO) ? write_escaped : write_raw};
    struct consume_records records = {.idle_ms = -1, .print = print, .context = &printer};
    struct assignment limits;
    if (!people_expect_words(command, 1, -1, "topic")) {
        return 2;
    }
    if (!people_load_config(command)) {
        return 1;
    }
    printer.run = &records;
    assignment_init(&limits);
    typed_records_init(&printer.typed);
    int code = consume(command, &printer, &limits);
    typed_records_free(&printer.typed);
    buffer_free(&printer.line);
    arena_free(&limits.arena);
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
