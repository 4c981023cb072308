/* `ottla client`. The table has the main facts of a connection, and --json all of them. */
#include "cli/shortcuts/people.h"

#include <inttypes.h>
#include <string.h>

#include "cli/shortcuts/report.h"
#include "client/admin/steering/applications.h"
#include "client/admin/steering/clients.h"
#include "client/admin/steering/recent.h"
#include "io/clock.h"

enum { SHOWN_TOPICS = 3 };

static const struct option_spec options[] = {
    {"state", "open|closed|all",
     "The default is open, or all with --topic, --producers or --errors.", 0, "list"},
    {"topic|t", "topic", "Only clients that write or read this topic.", 0, "list|slow"},
    {"producers", NULL, "Only clients that write.", 0, "list"},
    {"record", "partition:offset", "Only clients that may have written this record of --topic.", 0,
     "topic"},
    {"errors", NULL, "Only connections that got an error.", 0, "list"},
    {"user", "name", "Only this user.", 0, "list"},
    {"client-id", "id", "Only this client id.", 0, "list"},
    {"group|g", "group", "Only the connections to this group's coordinator.", 0, "list"},
    {"search", "text", "A part of the address, user, client id, software or group.", 0,
     "list|rates|slow"},
    {"sort", "name|bytes_in|bytes_out", "The order; the default is name.", 0, "list"},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

/* The index of the option's value, or -1 after a usage error. */
static int choose(const struct command *command, const char *option, const char *const *choices,
                  const char *otherwise)
{
    const char *value = options_value(command->options, option);
    struct strings all = {0};
    for (int i = 0; choices[i] != NULL; i++) {
        if (strcmp(choices[i], value != NULL ? value : otherwise) == 0) {
            return i;
        }
        strings_add(command->arena, &all, choices[i]);
    }
    command_usage_error(command, "--%s takes one of: %s.", option,
                        strings_join(command->arena, all, ", "));
    return -1;
}

static bool read_filter(const struct command *command, struct describe_clients_request *filter)
{
    const struct options *given = command->options;
    const char *record = options_value(given, "record");
    const char *partition;
    const char *offset;
    int state = choose(command, "state", client_state_names,
                       options_count(given, "topic|producers|errors") > 0 ? "all" : "open");
    filter->states = (int8_t)(CLIENTS_OPEN + state);
    filter->search = view_text(options_value(given, "search"));
    filter->user = view_text(options_value(given, "user"));
    filter->client_id = view_text(options_value(given, "client-id"));
    filter->group = view_text(options_value(given, "group"));
    filter->topic = view_text(options_value(given, "topic"));
    filter->only_producers = options_has(given, "producers");
    filter->only_errors = options_has(given, "errors");
    if (record != NULL && (!text_cut(command->arena, record, ':', &partition, &offset) ||
                           !text_to_int32(partition, &filter->partition) ||
                           !text_to_int64(offset, 0, INT64_MAX, &filter->offset))) {
        command_usage_error(command, "--record takes a partition and an offset, such as 0:1234.");
        return false;
    }
    return state >= 0;
}

static json_t *topics_cell(struct arena *arena,
                           const struct describe_clients_response_client *facts, bool of_writes)
{
    struct strings names = {0};
    EACH_FIELD(topic, facts->topics) {
        if (of_writes ? topic->is_producer : topic->is_consumer) {
            strings_add(arena, &names, text_of(arena, topic->name));
        }
    }
    strings_sort_unique(&names);
    if (names.count > SHOWN_TOPICS) {
        names.items[SHOWN_TOPICS] = text_format(arena, "+%d", names.count - SHOWN_TOPICS);
        names.count = SHOWN_TOPICS + 1;
    }
    return json_of_string(strings_join(arena, names, ","));
}

static const char *age_of(struct arena *arena, int64_t time_ms)
{
    return report_duration(arena, time_ms >= 0 ? clock_wall_ms() - time_ms : 0);
}

static json_t *row_of(struct arena *arena, const struct listed_client *listed, bool has_closed)
{
    const struct describe_clients_response_client *facts = listed->facts;
    const char *software =
        text_format(arena, "%.*s %.*s%s", VIEW_PRINT(facts->software_name),
                    VIEW_PRINT(facts->software_version), facts->uses_legacy ? " (legacy)" : "");
    const char *error =
        facts->last_error == KAFKA_NONE
            ? NULL
            : text_format(arena, "%s in %s, %s ago", kafka_error_name(facts->last_error),
                          client_request_name(facts->last_error_api),
                          age_of(arena, facts->last_error_ms));
    json_t *row =
        json_pack("{sisosososo}", "node", listed->node, "client", json_of_text(facts->client_id),
                  "user", json_of_text(facts->user), "address", json_of_text(facts->address),
                  "software", json_of_string(text_trim(arena, software)));
    json_object_set_new(row, "age", json_string(age_of(arena, facts->opened_ms)));
    json_object_set_new(row, "idle", json_string(report_duration(arena, facts->idle_ms)));
    json_object_set_new(row, "in_bytes", json_of_number(facts->bytes_in));
    json_object_set_new(row, "out_bytes", json_of_number(facts->bytes_out));
    json_object_set_new(row, "writes", topics_cell(arena, facts, true));
    json_object_set_new(row, "reads", topics_cell(arena, facts, false));
    json_object_set_new(row, "last_error", json_of_string(error));
    if (has_closed) {
        json_object_set_new(row, "closed", json_of_text(facts->close_reason));
    }
    return row;
}

/* Prints the hints and what is missing. Returns the exit code. */
static int finish(const struct command *command, const struct client_list *clients)
{
    int code = 0;
    EACH(hint, clients->hints) {
        command_error("%s", text_printable(command->arena, view_text(*hint)));
    }
    if (clients->omitted > 0) {
        code = command_error("%" PRId64
                             " more connections did not fit. Narrow the list with a filter.",
                             clients->omitted);
    }
    if (clients->silent_nodes.count > 0) {
        code = command_error("The list lacks these brokers, which are unreachable or are not "
                             "Ottla: %s.",
                             ints_join(command->arena, clients->silent_nodes, ", "));
    }
    return code;
}

static int list(struct command *command)
{
    struct describe_clients_request filter = describe_clients_request_default;
    struct client_list clients;
    int order = choose(command, "sort", client_order_names, "name");
    if (order < 0 || !read_filter(command, &filter) ||
        !people_expect_words(command, 0, 0, "client")) {
        return 2;
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (!admin_list_clients(command->client, command->arena, filter, (enum client_order)order,
                            &clients)) {
        return people_error(command, "list the clients");
    }
    bool is_json = options_has(command->options, "json");
    struct report_rows rows = {0};
    EACH(listed, clients) {
        report_add_row(command, &rows,
                       is_json ? listed_client_json(listed)
                               : row_of(command->arena, listed, filter.states != CLIENTS_OPEN));
    }
    report_end_rows(command, &rows, "No such connections.");
    return finish(command, &clients);
}

static int errors(struct command *command)
{
    struct client_list clients;
    int code = people_begin(command, 0, 0, "client");
    if (code != 0) {
        return code;
    }
    if (!admin_list_clients(command->client, command->arena, describe_clients_request_default,
                            CLIENTS_BY_NAME, &clients)) {
        return people_error(command, "count the errors");
    }
    report_print(command, client_errors_json(&clients), "No errors.");
    return finish(command, &clients);
}

static int busiest_first(const void *left, const void *right)
{
    const double *a = ((const struct application_sum *)left)->last_five_minutes;
    const double *b = ((const struct application_sum *)right)->last_five_minutes;
    double more =
        b[CLIENT_BYTES_IN] + b[CLIENT_BYTES_OUT] - a[CLIENT_BYTES_IN] - a[CLIENT_BYTES_OUT];
    return (more > 0) - (more < 0);
}

static json_t *per_second(struct arena *arena, double bytes)
{
    return json_string(text_format(arena, "%s/s", report_bytes(arena, (int64_t)bytes)));
}

static json_t *rates_row(struct arena *arena, const struct application_sum *sum, json_t *whole)
{
    const double *rate = sum->last_minute;
    json_t *row = json_pack(
        "{sOsOsOsososIsssI}", "application", json_object_get(whole, "name"), "user",
        json_object_get(whole, "user"), "open", json_object_get(whole, "connections"), "in",
        per_second(arena, rate[CLIENT_BYTES_IN]), "out", per_second(arena, rate[CLIENT_BYTES_OUT]),
        "requests/s", (json_int_t)rate[CLIENT_REQUESTS], "connects/s",
        text_format(arena, "%.1f", rate[CLIENT_CONNECTIONS]), "throttled_ms/s",
        (json_int_t)rate[CLIENT_MUTED_MS]);
    json_object_set_new(row, "in_5_min",
                        per_second(arena, sum->last_five_minutes[CLIENT_BYTES_IN]));
    json_object_set_new(row, "out_5_min",
                        per_second(arena, sum->last_five_minutes[CLIENT_BYTES_OUT]));
    json_decref(whole);
    return row;
}

static int rates(struct command *command)
{
    struct client_list clients;
    struct application_sums sums;
    struct report_rows rows = {0};
    int code = people_begin(command, 0, 0, "client");
    if (code != 0) {
        return code;
    }
    if (!admin_list_applications(command->client, command->arena,
                                 options_value(command->options, "search"), &clients, &sums)) {
        return people_error(command, "list the applications");
    }
    ARRAY_SORT(sums, busiest_first);
    EACH(sum, sums) {
        json_t *whole = application_json(command->arena, sum);
        report_add_row(
            command, &rows,
            options_has(command->options, "json") ? whole : rates_row(command->arena, sum, whole));
    }
    report_end_rows(command, &rows, "No such applications.");
    return finish(command, &clients);
}

static json_t *slow_row(struct arena *arena, json_t *whole)
{
    static const char *const texts[] = {"node", "request", "client_id", "topic", "partition", NULL};
    static const char *const times[] = {"total_ms",       "queue_ms",    "handling_ms", "sync_ms",
                                        "replication_ms", "throttle_ms", NULL};
    json_t *row = json_pack("{ss}", "ago",
                            age_of(arena, json_integer_value(json_object_get(whole, "time_ms"))));
    for (const char *const *key = texts; *key != NULL; key++) {
        json_object_set(row, *key, json_object_get(whole, *key));
    }
    for (const char *const *key = times; *key != NULL; key++) {
        json_object_set_new(
            row, *key, json_integer((json_int_t)json_real_value(json_object_get(whole, *key))));
    }
    json_object_set(row, "error", json_object_get(whole, "error"));
    return row;
}

static int slow(struct command *command)
{
    const struct recent_filter filter = {options_value(command->options, "topic"),
                                         options_value(command->options, "search"),
                                         RECENT_DEFAULT_LIMIT};
    struct recent_list list;
    struct report_rows rows = {0};
    int code = people_begin(command, 0, 0, "client");
    if (code != 0) {
        return code;
    }
    if (!admin_list_slow_requests(command->client, command->arena, filter, &list)) {
        return people_error(command, "list the slow requests");
    }
    for (size_t i = 0; i < json_array_size(list.items); i++) {
        json_t *whole = json_array_get(list.items, i);
        report_add_row(command, &rows,
                       options_has(command->options, "json") ? json_incref(whole)
                                                             : slow_row(command->arena, whole));
    }
    report_end_rows(command, &rows, "No such request has taken 10 ms in the last five minutes.");
    json_decref(list.items);
    return finish(command, &(struct client_list){.silent_nodes = list.silent_nodes});
}

int people_client_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the connections of all brokers, with their topics and last errors.", list},
        {"rates", "List the applications with their rates of the last minute, busiest first.",
         rates},
        {"slow", "List the slowest recent requests, and where their time went.", slow},
        {"errors", "Count the errors by request and code, since each broker's start.", errors},
        {0},
    };
    static const struct command_spec spec = {
        "ottla client", "Shows who is connected.", options, NULL, subcommands, NULL, true, 2};
    return command_main(&spec, count, words);
}
