/* kafka-consumer-groups --reset-offsets and --delete-offsets. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "client/admin/group_offsets.h"
#include "client/admin/plans/plan_files.h"
#include "client/admin/topics.h"
#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/actions.h"
#include "client/util/csv.h"
#include "base/moment.h"
#include "io/clock.h"

const char *groups_parse_scope(const struct command *command, const char *topic_option,
                               struct reset_scope *scope)
{
    assert(scope->topics.count == 0 && scope->partitions.count == 0);
    struct arena *arena = command->arena;
    struct strings values = options_values(command->options, topic_option);
    EACH(value, values) {
        const char *topic;
        const char *list;
        struct ints indexes;
        if (!text_cut(arena, *value, ':', &topic, &list)) {
            strings_add(arena, &scope->topics, *value);
            continue;
        }
        if (!text_to_ints(arena, list, ',', &indexes) || indexes.count == 0) {
            return text_format(arena,
                               "Invalid topic arg '%s', expected topic name and partitions, "
                               "as in orders:0,1",
                               *value);
        }
        EACH(index, indexes) {
            *ARRAY_PUSH(arena, scope->partitions) = (struct topic_partition){topic, *index};
        }
    }
    strings_sort_unique(&scope->topics);
    return NULL;
}

static const char *parse_time(const struct command *command, int64_t *timestamp)
{
    const char *datetime = options_value(command->options, "to-datetime");
    if (datetime != NULL) {
        return moment_parse_time(datetime, timestamp)
                   ? NULL
                   : text_format(command->arena,
                                 "Invalid --to-datetime '%s': expected YYYY-MM-DDTHH:mm:ss.sss "
                                 "from 1970 on, as in 2025-01-31T08:00:00.000 (UTC) or "
                                 "2025-01-31T08:00:00.000+01:00",
                                 datetime);
    }
    const char *duration = options_value(command->options, "by-duration");
    assert(duration != NULL);
    int64_t duration_ms;
    if (!moment_parse_duration(duration, &duration_ms) || duration_ms < INT64_MIN / 2) {
        return text_format(command->arena,
                           "Invalid --by-duration '%s': expected PnDTnHnMnS, as in PT15M or P1DT2H",
                           duration);
    }
    int64_t now = clock_wall_ms();
    *timestamp = duration_ms < now ? now - duration_ms : 0;
    return NULL;
}

/* kafka-share-groups lacks --shift-by and --by-duration. */
static const struct scenario {
    const char *option;
    enum reset_kind kind;
} scenarios[] = {
    {"to-earliest", RESET_TO_EARLIEST}, {"to-latest", RESET_TO_LATEST},
    {"to-current", RESET_TO_CURRENT},   {"to-offset", RESET_TO_OFFSETS},
    {"shift-by", RESET_SHIFT_BY},       {"to-datetime", RESET_TO_TIME},
    {"by-duration", RESET_TO_TIME},     {"from-file", RESET_TO_OFFSETS},
};

static const char *parse_scenario(struct reset *reset)
{
    const struct options *options = reset->command->options;
    struct arena *arena = reset->command->arena;
    struct strings names = {0};
    int given = 0;
    EACH_OF(scenario, scenarios, (int)(sizeof scenarios / sizeof *scenarios)) {
        if (!options_define(options, scenario->option)) {
            continue;
        }
        strings_add(arena, &names, scenario->option);
        if (options_has(options, scenario->option)) {
            given++;
            reset->kind = scenario->kind;
        }
    }
    return given == 1 ? NULL
                      : text_format(arena, "--reset-offsets requires exactly one of: --%s",
                                    strings_join(arena, names, ", --"));
}

const char *groups_parse_reset(struct reset *reset, const char *topic_option,
                               const char *all_option)
{
    const struct options *options = reset->command->options;
    struct arena *arena = reset->command->arena;
    if (options_count(options, "dry-run|execute") == 2) {
        return "--reset-offsets only accepts one of --execute and --dry-run";
    }
    const char *error = parse_scenario(reset);
    if (error != NULL) {
        return error;
    }
    reset->has_all_topics = options_has(options, all_option);
    if (!reset->has_all_topics && !options_has(options, topic_option) &&
        !options_has(options, "from-file")) {
        return text_format(arena, "One of the reset scopes should be defined: --%s, --%s.",
                           all_option, topic_option);
    }
    reset->value =
        options_number(options, reset->kind == RESET_SHIFT_BY ? "shift-by" : "to-offset", 0);
    error = reset->kind == RESET_TO_TIME ? parse_time(reset->command, &reset->value) : NULL;
    if (options_has(options, "from-file")) {
        struct strings groups = options_values(options, "group");
        const char *text = "";
        error = plan_read_file(arena, options_value(options, "from-file"), &text);
        if (error == NULL) {
            error = plan_parse_csv(arena, text, groups.count == 1 ? groups.items[0] : NULL,
                                   &reset->file);
        }
    }
    return error != NULL ? error : groups_parse_scope(reset->command, topic_option, &reset->scope);
}

bool groups_resolve_scope(struct command *command, const struct reset_scope *scope,
                          struct topic_partitions *keys, struct partition_results *failed)
{
    struct topic_infos topics;
    if (!client_fetch_topics(command->client, &scope->topics, command->arena, &topics)) {
        return false;
    }
    *keys = admin_partitions_of(command->arena, topics);
    EACH(key, scope->partitions) {
        *ARRAY_PUSH(command->arena, *keys) = *key;
    }
    admin_sort_unique(keys);
    EACH(topic, topics) {
        if (topic->error_code != KAFKA_NONE) {
            admin_add_result(command->arena, failed, view_text(topic->name), -1, topic->error_code,
                             VIEW_NULL);
        }
    }
    return true;
}

/* `keys` are the partitions of the scope. */
static void select_steps(const struct reset *reset, const char *group, struct topic_partitions keys,
                         struct partition_offsets committed, struct reset_plan *plan)
{
    assert(plan->count == 0);
    struct command *command = reset->command;
    struct arena *arena = command->arena;
    if (options_has(command->options, "from-file")) {
        EACH(entry, reset->file) {
            if (strcmp(entry->group, group) == 0) {
                *ARRAY_PUSH(arena, *plan) = (struct reset_step){entry->key, entry->offset};
            }
        }
        if (plan->count == 0) {
            printf("\nError: No reset plan for group %s found.\n", group);
        }
    } else if (reset->has_all_topics) {
        keys = ADMIN_KEYS(arena, committed);
        admin_sort_unique(&keys);
    }
    EACH(key, keys) {
        *ARRAY_PUSH(arena, *plan) = (struct reset_step){*key, reset->value};
    }
}

static void print_adjustments(const struct reset *reset, struct reset_plan plan)
{
    EACH(step, plan) {
        if (step->requested == step->offset) {
            continue;
        }
        if (reset->kind == RESET_TO_TIME) {
            /* Kafka prints this on stdout, where it would corrupt exported CSV. */
            fprintf(options_has(reset->command->options, "export") ? stderr : stdout,
                    "\nWarn: Partition %d from topic %s is empty. Falling back to latest known "
                    "offset.\n",
                    step->key.partition, step->key.topic);
        } else {
            command_error("WARN New offset (%" PRId64 ") is %s offset for topic partition %s-%d. "
                          "Value will be set to %" PRId64 ".",
                          step->requested,
                          step->requested > step->offset ? "higher than latest"
                                                         : "lower than earliest",
                          step->key.topic, step->key.partition, step->offset);
        }
    }
}

bool groups_plan_resets(const struct reset *reset, struct strings groups,
                        const struct partition_offsets *committed, struct reset_plan *plans)
{
    struct command *command = reset->command;
    struct topic_partitions scope = {0};
    struct topic_partitions all = {0};
    struct partition_results failed = {0};
    if (groups.count > 0 && !reset->has_all_topics && !options_has(command->options, "from-file") &&
        (!groups_resolve_scope(command, &reset->scope, &scope, &failed) ||
         (failed.count > 0 &&
          !client_check(command->client, failed.items->failure.code, VIEW_NULL)))) {
        return false;
    }
    for (int32_t i = 0; i < groups.count; i++) {
        select_steps(reset, groups.items[i], scope, committed[i], &plans[i]);
        EACH(step, plans[i]) {
            *ARRAY_PUSH(command->arena, all) = step->key;
        }
    }
    struct reset_bounds bounds = {reset->kind, reset->value};
    if (!admin_read_bounds(command->client, command->arena, all, &bounds)) {
        return false;
    }
    for (int32_t i = 0; i < groups.count; i++) {
        if (!admin_complete_reset(command->client, command->arena, &bounds, committed[i],
                                  plans[i])) {
            return false;
        }
        print_adjustments(reset, plans[i]);
    }
    return true;
}

struct partition_offsets *groups_read_offsets(struct command *command, struct strings groups)
{
    const struct group_commits *commits =
        admin_read_commits(command->client, command->arena, groups);
    struct partition_offsets *offsets =
        ARRAY_NEW(command->arena, groups.count, struct partition_offsets);
    for (int32_t i = 0; i < groups.count; i++) {
        if (!client_check_failure(command->client, commits[i].failure)) {
            return NULL;
        }
        offsets[i] = admin_offsets_of(command->arena, &commits[i]);
    }
    return offsets;
}

bool groups_is_inactive(const struct group_description *group)
{
    if (strcmp(group->state, "Empty") == 0 || strcmp(group->state, "Dead") == 0) {
        return true;
    }
    printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current "
           "state is %s.\n",
           group->id, group->state);
    return false;
}

/* Every plan is complete before the first one is committed. An active group gets none. */
static bool reset_groups(const struct reset *reset, struct strings groups, struct reset_plan *plans)
{
    struct client *client = reset->command->client;
    struct arena *arena = reset->command->arena;
    const struct group_description *described = admin_describe_groups(client, arena, groups);
    struct strings due = {0};
    struct ints places = {0};
    EACH_OF(group, described, groups.count) {
        bool is_missing = group->failure.code == KAFKA_GROUP_ID_NOT_FOUND;
        if (!is_missing && !client_check_failure(client, group->failure)) {
            return false;
        }
        if (is_missing || groups_is_inactive(group)) {
            strings_add(arena, &due, group->id);
            ints_add(arena, &places, (int32_t)(group - described));
        }
    }
    const struct partition_offsets *committed = groups_read_offsets(reset->command, due);
    struct reset_plan *planned = ARRAY_NEW(arena, due.count, struct reset_plan);
    bool is_done = committed != NULL && groups_plan_resets(reset, due, committed, planned);
    for (int32_t i = 0; i < due.count && is_done; i++) {
        plans[places.items[i]] = planned[i];
        is_done = !options_has(reset->command->options, "execute") ||
                  admin_execute_reset(client, arena, due.items[i], planned[i]);
    }
    return is_done;
}

void groups_print_plans(struct command *command, struct strings groups,
                        const struct reset_plan *plans, bool has_fixed_widths)
{
    struct arena *arena = command->arena;
    bool exports = options_has(command->options, "export");
    bool has_one_group = options_values(command->options, "group").count == 1;
    struct column columns[] = {
        {"GROUP", 15}, {"TOPIC", 15, true}, {"PARTITION", 10}, {"NEW-OFFSET"}};
    struct column fixed[] = {{"GROUP", 30}, {"TOPIC", 30}, {"PARTITION", 10}, {"NEW-OFFSET", 15}};
    struct columns table = has_fixed_widths ? COLUMNS_OF(arena, fixed) : COLUMNS_OF(arena, columns);
    for (int32_t i = 0; i < groups.count; i++) {
        const char *group = groups.items[i];
        columns[0].width =
            text_width(group) > columns[0].width ? text_width(group) : columns[0].width;
        EACH(step, plans[i]) {
            if (exports) {
                printf("%s%s%s,%d,%" PRId64 "\n", has_one_group ? "" : csv_field(arena, group),
                       has_one_group ? "" : ",", csv_field(arena, step->key.topic),
                       step->key.partition, step->offset);
            }
            COLUMNS_ADD(&table, group, step->key.topic, text_number(arena, step->key.partition),
                        text_number(arena, step->offset));
        }
    }
    putchar('\n');
    if (!exports && groups.count > 0) {
        columns_print(&table);
    }
}

int consumer_groups_reset(struct command *command, struct strings groups)
{
    assert(options_has(command->options, "reset-offsets"));
    struct reset reset = {command};
    const char *error = groups_parse_reset(&reset, "topic", "all-topics");
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!options_has(command->options, "dry-run|execute")) {
        command_error("WARN: No action will be performed as the --execute option is missing.");
    }
    struct reset_plan *plans = ARRAY_NEW(command->arena, groups.count, struct reset_plan);
    if (!reset_groups(&reset, groups, plans)) {
        struct failure failure = client_failure(command->client);
        return failure.code == FAILURE_ARGUMENT ? command_error("%s", failure.message)
                                                : consumer_groups_fail(command, false);
    }
    groups_print_plans(command, groups, plans, false);
    return 0;
}

static void print_deletion_summary(const char *group, int code)
{
    assert(group != NULL);
    switch (code) {
    case KAFKA_NONE:
        printf("Request succeeded for deleting offsets from group %s.\n", group);
        break;
    case KAFKA_INVALID_GROUP_ID:
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_NON_EMPTY_GROUP:
        printf("\nError: %s\n", failure_default_message(code));
        break;
    case KAFKA_GROUP_SUBSCRIBED_TO_TOPIC:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        puts("\nError: Encountered some partition-level error, see the follow-up details.");
        break;
    default:
        printf("\nError: Encountered some unknown error: %s\n", kafka_error_name(code));
    }
}

bool groups_delete_offsets(struct command *command, const char *group, struct topic_partitions keys,
                           struct partition_results rows)
{
    struct arena *arena = command->arena;
    struct partition_results results = {0};
    struct failure whole = {0};
    if (!admin_delete_offsets(command->client, arena, group, keys, &results)) {
        whole = client_failure(command->client);
    }
    int code = whole.code;
    EACH(key, keys) {
        const struct partition_result *result = ADMIN_FIND(results, *key);
        struct failure failure = result != NULL ? result->failure : whole;
        *ARRAY_PUSH(arena, rows) = (struct partition_result){*key, failure};
        code = code != KAFKA_NONE ? code : failure.code;
    }
    struct column columns[] = {{"TOPIC", 15, true}, {"PARTITION", 10}, {"STATUS", 15}};
    struct columns table = COLUMNS_OF(arena, columns);
    ARRAY_SORT(rows, admin_compare_partitions);
    EACH(row, rows) {
        COLUMNS_ADD(&table, row->key.topic,
                    row->key.partition >= 0 ? text_number(arena, row->key.partition) : "-",
                    row->failure.code == KAFKA_NONE
                        ? "Successful"
                        : text_format(arena, "Error: %s", failure_text(arena, row->failure)));
    }
    print_deletion_summary(group, code);
    putchar('\n');
    columns_print(&table);
    return whole.code == KAFKA_NONE;
}

int consumer_groups_delete_offsets(struct command *command, struct strings groups)
{
    assert(groups.count == 1);
    struct reset_scope scope = {0};
    const char *error = groups_parse_scope(command, "topic", &scope);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    struct topic_partitions keys;
    struct partition_results rows = {0};
    if (!groups_resolve_scope(command, &scope, &keys, &rows)) {
        return consumer_groups_fail(command, true);
    }
    return groups_delete_offsets(command, groups.items[0], keys, rows)
               ? 0
               : consumer_groups_exit_code(command);
}
