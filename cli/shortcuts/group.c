/* `ottla group`. */
#include "cli/shortcuts/people.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "client/admin/any_group.h"
#include "cli/shortcuts/position_offsets.h"
#include "cli/shortcuts/report.h"
#include "client/admin/steering/gaps.h"
#include "client/admin/steering/group_totals.h"
#include "client/admin/steering/open_transactions.h"
#include "client/admin/steering/queue.h"
#include "client/admin/steering/skip.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"to", "position", "Where the group continues: " POSITION_HELP ".", 0, "seek"},
    {"topic|t", "topic", "Only these topics; the default is all with committed offsets.",
     OPTION_REPEATS, "list|seek|skip"},
    {"all|a", NULL, "Include the groups that keep the progress of replays.", 0, "list"},
    OPTION_NAMES,
    {"partition|p", "index", "Only this partition of the topics.", OPTION_INT32, "seek|skip"},
    {"offset", "offset", "The record to skip.", OPTION_INT64, "skip"},
    {"dry-run", NULL, "Show the new offsets without committing them.", 0, "seek"},
    {"force", NULL, "Move a running consumer group. Its members rejoin as after a session timeout.",
     0, "seek|skip"},
    {"share", NULL, "A group that does not exist yet becomes a share group.", 0, "seek"},
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static void add_lag(const struct command *command, struct total_lag lag, json_t *report)
{
    if (options_has(command->options, "json") || !lag.is_partial) {
        total_lag_to_json(lag, report);
    } else {
        json_object_set_new(report, "lag",
                            lag.at_least > 0 ? json_sprintf("at least %" PRId64, lag.at_least)
                                             : json_string("unknown"));
    }
}

/* The groups behind a part with a failure are not read, because each part may take a timeout. */
static int read_totals(struct command *command, struct group_listings groups,
                       struct group_totals *totals)
{
    struct totals_reader reader = {command->client, command->arena,
                                   options_values(command->options, "topic")};
    int code = 0;
    int32_t read = 0;
    for (int32_t i = 0; i < groups.count; i++) {
        if (i == read && code == 0) {
            people_progress("Reading the lag of group %d of %d", i + 1, groups.count);
            read += admin_read_totals(&reader, &groups.items[i], groups.count - i, &totals[i]);
        }
        if (i >= read) {
            totals[i] = GROUP_TOTALS_UNKNOWN;
        } else if (code == 0 && totals[i].failure.code != KAFKA_GROUP_ID_NOT_FOUND &&
                   !client_check_failure(command->client, totals[i].failure)) {
            code = people_error(command, "read the lag of group %s",
                                text_printable(command->arena, view_text(groups.items[i].id)));
        }
    }
    people_progress("%s", "");
    return code;
}

static int list(struct command *command)
{
    struct group_listings groups;
    struct group_listings shown = {0};
    if (!people_connect(command)) {
        return 1;
    }
    if (!admin_list_groups(command->client, command->arena, false, &groups)) {
        return people_error(command, "list the groups");
    }
    EACH(listing, groups) {
        if (people_matches(command, listing->id) &&
            (!admin_is_replay_group(listing->id) || options_has(command->options, "all"))) {
            *ARRAY_PUSH(command->arena, shown) = *listing;
        }
    }
    struct group_totals *totals = ARRAY_NEW(command->arena, shown.count, struct group_totals);
    int code = read_totals(command, shown, totals);
    json_t *rows = json_array();
    EACH(listing, shown) {
        const struct group_totals *figures = &totals[listing - shown.items];
        if (figures->state != NULL && !figures->has_topics) {
            continue;
        }
        json_t *row =
            json_pack("{sosssososo}", "group", json_of_string(listing->id), "type",
                      admin_group_type_name(admin_group_type(listing)), "protocol",
                      json_of_string(listing->protocol), "state", json_of_string(listing->state),
                      "members", json_of_number(figures->members));
        add_lag(command, figures->lag, row);
        json_object_set_new(row, "lag_seconds", json_of_number(figures->lag_seconds));
        json_array_append_new(rows, row);
    }
    report_print(command, rows, groups.is_complete ? "No groups." : "No groups are reachable.");
    command_warn_if_partial(groups.is_complete, "groups");
    return groups.is_complete ? code : 1;
}

static json_t *members_of(const struct group_description *group)
{
    json_t *rows = json_array();
    EACH(member, group->members) {
        json_array_append_new(rows, json_pack("{sososososi}", "member", json_of_string(member->id),
                                              "instance", json_of_string(member->instance_id),
                                              "client", json_of_string(member->client_id), "host",
                                              json_of_string(member->host), "partitions",
                                              member->assignment.count));
    }
    return rows;
}

/* A table has the column only if a transaction holds some partition. */
static void add_holders(struct command *command, json_t *rows, const int64_t *producer_ids)
{
    struct holders holders = {0};
    bool is_json = options_has(command->options, "json");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (producer_ids[i] < 0) {
            continue;
        }
        struct holder holder =
            admin_find_holder(command->client, command->arena, &holders, producer_ids[i]);
        if (!is_json && json_object_get(json_array_get(rows, 0), "held_by") == NULL) {
            json_object_set_new(json_array_get(rows, 0), "held_by", json_null());
        }
        json_object_set_new(json_array_get(rows, i), "held_by",
                            is_json ? holder_json(holder)
                                    : json_of_string(holder_text(command->arena, holder)));
    }
}

/* A table has readable times. */
static void add_gaps(struct command *command, const char *id, const struct group_status *status,
                     json_t *report)
{
    admin_add_gaps(command->client, command->arena, id, status, report);
    json_t *rows = json_object_get(report, "gaps");
    if (json_is_null(rows)) {
        command_error("WARN The group's gaps are unknown: %s",
                      client_failure(command->client).message);
    }
    if (options_has(command->options, "json")) {
        return;
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        json_object_set_new(row, "time",
                            report_time(json_integer_value(json_object_get(row, "time_ms"))));
        json_object_del(row, "time_ms");
    }
    if (json_array_size(rows) == 0) {
        json_object_del(report, "gaps");
    }
}

/* The gaps of a group outlast its expiry. */
static int describe_missing(struct command *command, const char *id)
{
    bool is_missing = client_failure(command->client).code == KAFKA_GROUP_ID_NOT_FOUND;
    int code = people_error(command, "describe group %s", id);
    json_t *report = json_pack("{soss}", "group", json_of_string(id), "state", "Dead");
    if (is_missing) {
        add_gaps(command, id, NULL, report);
    }
    if (json_array_size(json_object_get(report, "gaps")) > 0) {
        report_print(command, json_incref(report), "");
    }
    json_decref(report);
    return code;
}

static int describe(struct command *command)
{
    struct group_status status;
    int code = people_begin(command, 1, 1, "group");
    if (code != 0) {
        return code;
    }
    if (!admin_group_status(command->client, command->arena, command->options->words.items[0],
                            GROUP_TYPE_CONSUMER, &status)) {
        return describe_missing(command, command->options->words.items[0]);
    }
    json_t *rows = json_array();
    EACH(lag, status.lags) {
        json_array_append_new(
            rows,
            json_pack("{sosisosososo}", "topic", json_of_string(lag->key.topic), "partition",
                      lag->key.partition, "committed", json_of_number(lag->committed), "end_offset",
                      json_of_number(lag->log_end), "lag", json_of_number(admin_partition_lag(lag)),
                      "member", json_of_string(lag->member != NULL ? lag->member->id : NULL)));
    }
    EACH(offset, status.shared) {
        json_array_append_new(
            rows, json_pack("{sosisoso}", "topic", json_of_string(offset->key.topic), "partition",
                            offset->key.partition, "start_offset", json_of_number(offset->start),
                            "lag", json_of_number(offset->lag)));
    }
    struct group_ages ages =
        *admin_group_ages(command->client, command->arena, &status, 1, &(struct silent_brokers){0});
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_object_set_new(json_array_get(rows, i), "lag_seconds",
                            json_of_number(ages.seconds[i]));
    }
    add_holders(command, rows, ages.holders);
    const struct group_description *group = &status.group;
    json_t *report = json_pack(
        "{sosssososi}", "group", json_of_string(group->id), "type",
        admin_group_type_name(group->type), "state", json_of_string(group->state), "assignor",
        json_of_string(group->assignor), "coordinator", group->coordinator.id);
    add_lag(command, admin_total_lag(&status), report);
    json_object_set_new(report, "partitions", rows);
    json_object_set_new(report, "members", members_of(group));
    json_object_set_new(report, "lag_seconds", json_of_number(ages.max_seconds));
    admin_add_outcomes(command->client, command->arena, &status, report);
    admin_add_waits(command->arena, ages, report);
    add_gaps(command, group->id, &status, report);
    return report_print(command, report, "");
}

/* Says how many acknowledgements the move forgets, and asks on a terminal. */
static bool confirm_reopening(struct command *command, struct reset_plan plan)
{
    int64_t count = 0;
    EACH(step, plan) {
        count += min_i64(step->reopened, INT64_MAX - count);
    }
    if (count == 0) {
        return true;
    }
    command_error("WARN This move reopens %" PRId64 " complete records, which are then delivered "
                  "again. `ottla group skip` drops a single record.",
                  count);
    return options_has(command->options, "dry-run") || people_confirm(command, "Move the group?") ||
           failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                       "It was not confirmed.");
}

static bool seek_group(struct command *command, const char *id, struct position to,
                       struct reset_plan *plan)
{
    static const enum reset_kind kinds[] = {[POSITION_FIRST] = RESET_TO_EARLIEST,
                                            [POSITION_LAST] = RESET_TO_LATEST,
                                            [POSITION_OFFSET] = RESET_TO_OFFSETS,
                                            [POSITION_TIME] = RESET_TO_TIME};
    int32_t partition = (int32_t)options_number(command->options, "partition", -1);
    struct group_seek seek = {
        .id = id,
        .kind = kinds[to.kind],
        .value = to.value,
        .topics = options_values(command->options, "topic"),
        .topics_name = "--topic",
        .partition =
            partition < 0 && options_has(command->options, "partition") ? INT32_MAX : partition,
        .is_share = options_has(command->options, "share"),
        .is_forced = options_has(command->options, "force"),
        .is_dry_run = true};
    struct reset_plan trial = {0};
    struct partition_offsets offsets;
    if (!admin_seek_group(command->client, command->arena, &seek, &trial) ||
        (to.kind == POSITION_OFFSET &&
         !position_offsets(command, ADMIN_KEYS(command->arena, trial), to, &offsets))) {
        return false;
    }
    EACH(step, trial) {
        if (to.kind == POSITION_OFFSET && step->offset > to.value) {
            command_error("WARN %s starts at offset %" PRId64 ".",
                          admin_partition_name(command->arena, step->key), step->offset);
        }
    }
    seek.is_dry_run = options_has(command->options, "dry-run");
    if (seek.is_new) {
        command_error("Group %s does not exist, so this creates it.", id);
    }
    if (seek.is_new && !seek.is_dry_run && !people_confirm(command, "Create it?")) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "It was not confirmed.");
    }
    return confirm_reopening(command, trial) &&
           admin_seek_group(command->client, command->arena, &seek, plan);
}

static int seek(struct command *command)
{
    struct position to;
    struct reset_plan plan = {0};
    if (!command_require(command, "to")) {
        return 2;
    }
    const char *error = position_parse_exact(command->arena, options_value(command->options, "to"),
                                             clock_wall_ms(), &to);
    int code = error != NULL ? command_usage_error(command, "%s", error)
                             : people_begin(command, 1, 1, "group");
    if (code != 0) {
        return code;
    }
    const char *group = command->options->words.items[0];
    bool is_forced = options_has(command->options, "force");
    if (is_forced && !options_has(command->options, "dry-run") &&
        !people_confirm(
            command,
            "Running members see a session timeout, which ends a program that does not handle a "
            "failed commit. They read on until their next heartbeat. Move the group?")) {
        return 1;
    }
    if (!seek_group(command, group, to, &plan)) {
        if (client_failure(command->client).code == KAFKA_NON_EMPTY_GROUP && !is_forced) {
            return command_error("Cannot move group %s while it has members. Stop them first. For "
                                 "a consumer group, --force moves them too.",
                                 group);
        }
        return people_error(command, "move group %s", group);
    }
    json_t *rows = json_array();
    EACH(step, plan) {
        json_array_append_new(
            rows, json_pack("{sosisoso}", "topic", json_of_string(step->key.topic), "partition",
                            step->key.partition, "old_offset", json_of_number(step->committed),
                            "new_offset", json_of_number(step->offset)));
    }
    return report_print(command, rows, "");
}

static int skip(struct command *command)
{
    if (!command_require(command, "topic") || !command_require(command, "partition") ||
        !command_require(command, "offset")) {
        return 2;
    }
    const struct topic_partition key = {options_value(command->options, "topic"),
                                        (int32_t)options_number(command->options, "partition", 0)};
    int64_t offset = options_number(command->options, "offset", 0);
    int code =
        options_values(command->options, "topic").count > 1 || offset < 0 || offset == INT64_MAX
            ? command_usage_error(command, "Give one topic, and an offset from 0 on.")
            : people_begin(command, 1, 1, "group");
    if (code != 0) {
        return code;
    }
    const char *record = text_format(command->arena, "offset %" PRId64 " of %s", offset,
                                     admin_partition_name(command->arena, key));
    if (!people_confirm(command, text_format(command->arena, "Never deliver %s?", record))) {
        return 1;
    }
    struct record_skip request = {command->options->words.items[0], key, offset,
                                  .is_forced = options_has(command->options, "force")};
    if (!admin_skip_record(command->client, command->arena, &request)) {
        return people_error(command, "skip %s", record);
    }
    return report_done(command,
                       json_pack("{sosiso}", "topic", json_of_string(key.topic), "partition",
                                 key.partition, "offset", json_of_number(offset)),
                       text_format(command->arena, "Skipped %s.", record));
}

static int delete_groups(struct command *command)
{
    struct strings ids = command->options->words;
    int code = people_begin(command, 1, -1, "group");
    if (code != 0 ||
        !people_confirm(command, text_format(command->arena, "Delete %s with all offsets?",
                                             strings_join(command->arena, ids, ", ")))) {
        return code != 0 ? code : 1;
    }
    json_t *rows = json_array();
    struct strings deleted = {0};
    const struct list_result *results = admin_delete_groups(command->client, command->arena, ids);
    EACH(id, ids) {
        if (client_check_failure(command->client, results[id - ids.items].failure)) {
            json_array_append_new(rows, json_of_string(*id));
            strings_add(command->arena, &deleted, *id);
        } else {
            code = people_error(command, "delete group %s", *id);
        }
    }
    report_done(command, json_pack("{so}", "deleted", rows),
                deleted.count == 0 ? "Nothing was changed."
                                   : text_format(command->arena, "Deleted %s.",
                                                 strings_join(command->arena, deleted, ", ")));
    return code;
}

int people_group_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the groups with their lag, or those that match a pattern such as 'shop.*'.",
         list},
        {"describe", "Show a group's members, offsets, lag and gaps.", describe},
        {"seek", "Choose where a group continues.", seek},
        {"skip", "Drop one record: an open one of a share group, or the next one of another group.",
         skip},
        {"delete", "Delete groups that have no members.", delete_groups},
        {0},
    };
    static const struct command_spec spec = {
        "ottla group", "Manages consumer, share and streams groups.",
        options,       NULL,
        subcommands,   "[group ...]",
        true,          2};
    return command_main(&spec, count, words);
}
