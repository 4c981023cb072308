/* `ottla group`. */
#include "cli/people/people.h"

#include <assert.h>
#include <string.h>

#include "cli/admin/group_offsets.h"
#include "cli/admin/topics.h"
#include "cli/people/position.h"
#include "cli/people/report.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"to", "position", "Where the group continues: " POSITION_HELP ".", 0, "seek"},
    {"topic|t", "topic", "The topics; the default is those with committed offsets.", OPTION_REPEATS,
     "seek"},
    {"partition|p", "index", "Only this partition of the topics.", OPTION_INT32, "seek"},
    {"dry-run", NULL, "Show the new offsets without committing them.", 0, "seek"},
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

/* -1 if it is not known. */
static int64_t lag_of(const struct partition_lag *lag)
{
    if (lag->committed < 0 || lag->log_end < 0) {
        return -1;
    }
    return lag->log_end > lag->committed ? lag->log_end - lag->committed : 0;
}

static json_t *total_lag(struct partition_lags lags)
{
    int64_t total = -1;
    EACH(lag, lags) {
        int64_t part = lag_of(lag);
        if (part >= 0) {
            total = total < 0 ? part : part < INT64_MAX - total ? total + part : INT64_MAX;
        }
    }
    return report_number(total);
}

static bool fetch_group(struct command *command, const char *id, struct group_description *group,
                        struct partition_lags *lags)
{
    return admin_describe_group(command->client, command->arena, id, group) &&
           admin_group_lag(command->client, command->arena, group, lags);
}

static int list(struct command *command)
{
    struct group_listings groups;
    if (!people_expect_words(command, 0, 0, "group")) {
        return 2;
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (!admin_list_groups(command->client, command->arena, false, &groups)) {
        return people_error(command, "list the groups");
    }
    json_t *rows = json_array();
    int code = 0;
    EACH(listing, groups) {
        struct group_description group;
        struct partition_lags lags;
        people_progress("Reading the lag of group %d of %d", (int)(listing - groups.items) + 1,
                        groups.count);
        bool consumes = listing->protocol[0] == '\0' || strcmp(listing->protocol, "consumer") == 0;
        bool is_known = consumes && code == 0 && fetch_group(command, listing->id, &group, &lags);
        if (consumes && code == 0 && !is_known &&
            client_failure(command->client).code != KAFKA_GROUP_ID_NOT_FOUND) {
            code = people_error(command, "read the lag of group %s",
                                report_printable(command->arena, view_text(listing->id)));
        }
        json_array_append_new(rows, json_pack("{sososososo}", "group", report_text(listing->id),
                                              "protocol", report_text(listing->protocol), "state",
                                              report_text(listing->state), "members",
                                              report_number(is_known ? group.members.count : -1),
                                              "lag", is_known ? total_lag(lags) : json_null()));
    }
    people_progress("%s", "");
    report_print(command, rows, "No groups.");
    return code;
}

/* Checks the words and connects. Returns 0, or the exit code. */
static int begin(struct command *command, int max_groups)
{
    if (!people_expect_words(command, 1, max_groups, "group")) {
        return 2;
    }
    return people_connect(command) ? 0 : 1;
}

static json_t *members_of(const struct group_description *group)
{
    json_t *rows = json_array();
    EACH(member, group->members) {
        json_array_append_new(rows, json_pack("{sososososi}", "member", report_text(member->id),
                                              "instance", report_text(member->instance_id),
                                              "client", report_text(member->client_id), "host",
                                              report_text(member->host), "partitions",
                                              member->assignment.count));
    }
    return rows;
}

static int describe(struct command *command)
{
    struct group_description group;
    struct partition_lags lags;
    int code = begin(command, 1);
    if (code != 0) {
        return code;
    }
    if (!fetch_group(command, command->options->words.items[0], &group, &lags)) {
        return people_error(command, "describe group %s", command->options->words.items[0]);
    }
    json_t *rows = json_array();
    EACH(lag, lags) {
        json_array_append_new(
            rows,
            json_pack("{sosisosososo}", "topic", report_text(lag->key.topic), "partition",
                      lag->key.partition, "committed", report_number(lag->committed), "end_offset",
                      report_number(lag->log_end), "lag", report_number(lag_of(lag)), "member",
                      report_text(lag->member != NULL ? lag->member->id : NULL)));
    }
    json_t *report = json_pack("{sosososisososo}", "group", report_text(group.id), "state",
                               report_text(group.state), "assignor", report_text(group.assignor),
                               "coordinator", group.coordinator.id, "lag", total_lag(lags),
                               "partitions", rows, "members", members_of(&group));
    return report_print(command, report, "");
}

static bool choose_partitions(struct command *command, const char *group,
                              struct topic_partitions *keys)
{
    struct strings names = options_values(command->options, "topic");
    struct partition_offsets committed;
    struct topic_infos topics;
    if (names.count == 0) {
        if (!admin_committed_offsets(command->client, command->arena, group, &committed)) {
            return false;
        }
        *keys = ADMIN_KEYS(command->arena, committed);
    } else {
        strings_sort_unique(&names);
        if (!admin_describe_topics(command->client, command->arena, names, &topics)) {
            return false;
        }
        *keys = admin_partitions_of(command->arena, topics);
    }
    admin_sort_unique(keys);
    return true;
}

static bool plan_seek(struct command *command, const char *group, struct position to,
                      struct reset_plan *plan)
{
    static const enum reset_kind kinds[] = {[POSITION_FIRST] = RESET_TO_EARLIEST,
                                            [POSITION_LAST] = RESET_TO_LATEST,
                                            [POSITION_OFFSET] = RESET_TO_OFFSETS,
                                            [POSITION_TIME] = RESET_TO_TIME};
    assert(plan->count == 0);
    struct topic_partitions keys;
    if (!choose_partitions(command, group, &keys)) {
        return false;
    }
    EACH(key, keys) {
        if (options_number(command->options, "partition", key->partition) == key->partition) {
            *ARRAY_PUSH(command->arena, *plan) = (struct reset_step){*key, to.value};
        }
    }
    if (plan->count == 0) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           keys.count > 0 ? "there is no such partition."
                                          : "it has no offsets yet; name its topics with --topic.");
    }
    return admin_plan_reset(command->client, command->arena, group, kinds[to.kind], to.value,
                            *plan);
}

static int seek(struct command *command)
{
    struct position to;
    struct reset_plan plan = {0};
    if (!command_require(command, "to")) {
        return 2;
    }
    const char *error =
        position_parse(command->arena, options_value(command->options, "to"), clock_wall_ms(), &to);
    int code = error != NULL ? command_usage_error(command, "%s", error) : begin(command, 1);
    if (code != 0) {
        return code;
    }
    const char *group = command->options->words.items[0];
    if (!plan_seek(command, group, to, &plan) ||
        (!options_has(command->options, "dry-run") &&
         !admin_execute_reset(command->client, command->arena, group, plan))) {
        if (client_failure(command->client).code == KAFKA_UNKNOWN_MEMBER_ID) {
            return command_error("Cannot move group %s while it has members. Stop them first.",
                                 group);
        }
        return people_error(command, "move group %s", group);
    }
    json_t *rows = json_array();
    EACH(step, plan) {
        json_array_append_new(rows, json_pack("{sosisoso}", "topic", report_text(step->key.topic),
                                              "partition", step->key.partition, "old_offset",
                                              report_number(step->committed), "new_offset",
                                              report_number(step->offset)));
    }
    return report_print(command, rows, "");
}

static int delete_groups(struct command *command)
{
    struct strings ids = command->options->words;
    int code = begin(command, -1);
    if (code != 0 ||
        !people_confirm(command, text_format(command->arena, "Delete %s with all offsets?",
                                             strings_join(command->arena, ids, ", ")))) {
        return code != 0 ? code : 1;
    }
    json_t *rows = json_array();
    struct strings deleted = {0};
    EACH(id, ids) {
        if (admin_delete_group(command->client, command->arena, *id)) {
            json_array_append_new(rows, report_text(*id));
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
        {"list", "List the groups with their lag.", list},
        {"describe", "Show a group's members, offsets and lag.", describe},
        {"seek", "Choose where a new or stopped group starts.", seek},
        {"delete", "Delete groups that have no members.", delete_groups},
        {0},
    };
    static const struct command_spec spec = {"ottla group", "Manages consumer groups.",
                                             options,       NULL,
                                             subcommands,   "[group ...]",
                                             true,          2};
    return command_main(&spec, count, words);
}
