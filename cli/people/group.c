/* `ottla group`. */
#include "cli/people/people.h"

#include <assert.h>
#include <strings.h>

#include "cli/admin/share_groups.h"
#include "cli/admin/streams_groups.h"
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
    {"share", NULL, "A group that does not exist yet becomes a share group.", 0, "seek"},
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static const char *const type_names[] = {[GROUP_TYPE_CLASSIC] = "classic",
                                         [GROUP_TYPE_CONSUMER] = "consumer",
                                         [GROUP_TYPE_SHARE] = "share",
                                         [GROUP_TYPE_STREAMS] = "streams"};

/* A share group has `shared`, any other group `lags`. */
struct group_status {
    struct group_description group;
    struct partition_lags lags;
    struct share_offsets shared;
};

/* -1 if it is not known. */
static int64_t lag_of(const struct partition_lag *lag)
{
    if (lag->committed < 0 || lag->log_end < 0) {
        return -1;
    }
    return lag->log_end > lag->committed ? lag->log_end - lag->committed : 0;
}

static int64_t add_lag(int64_t total, int64_t part)
{
    if (part < 0 || total < 0) {
        return part < 0 ? total : part;
    }
    return part < INT64_MAX - total ? total + part : INT64_MAX;
}

static json_t *total_lag(const struct group_status *status)
{
    int64_t total = -1;
    EACH(lag, status->lags) {
        total = add_lag(total, lag_of(lag));
    }
    EACH(offset, status->shared) {
        total = add_lag(total, offset->lag);
    }
    return report_number(total);
}

static bool describe_as(struct command *command, const char *id, enum group_type type,
                        struct group_description *group)
{
    struct streams_description streams;
    switch (type) {
    case GROUP_TYPE_CLASSIC:
        return admin_describe_classic_group(command->client, command->arena, id, group);
    case GROUP_TYPE_CONSUMER:
        return admin_describe_group(command->client, command->arena, id, group);
    case GROUP_TYPE_SHARE:
        return admin_describe_share_group(command->client, command->arena, id, group);
    case GROUP_TYPE_STREAMS:
        break;
    }
    if (!admin_describe_streams_group(command->client, command->arena, id, false, &streams)) {
        return false;
    }
    *group = streams.group;
    return true;
}

/* Tries each type, beginning with `first`. A missing group is KAFKA_GROUP_ID_NOT_FOUND. */
static bool describe_any(struct command *command, const char *id, enum group_type first,
                         struct group_description *group)
{
    enum { TYPE_COUNT = sizeof type_names / sizeof *type_names };
    for (int i = 0; i < TYPE_COUNT; i++) {
        if (describe_as(command, id, (enum group_type)((first + i) % TYPE_COUNT), group)) {
            return true;
        }
        int code = client_failure(command->client).code;
        /* FAILURE_ARGUMENT: a classic group of another protocol, such as Kafka Connect's. */
        if (code != KAFKA_GROUP_ID_NOT_FOUND && code != KAFKA_UNSUPPORTED_VERSION &&
            code != FAILURE_ARGUMENT) {
            return false;
        }
    }
    return failure_set(client_last_failure(command->client), KAFKA_GROUP_ID_NOT_FOUND,
                       "Group %s not found.", id);
}

static bool fetch_group(struct command *command, const char *id, enum group_type likely,
                        struct group_status *status)
{
    *status = (struct group_status){0};
    if (!describe_any(command, id, likely, &status->group)) {
        return false;
    }
    return status->group.type == GROUP_TYPE_SHARE
               ? admin_share_offsets(command->client, command->arena, id, &status->shared)
               : admin_group_lag(command->client, command->arena, &status->group, &status->lags);
}

static enum group_type type_of(const struct group_listing *listing)
{
    for (size_t i = 0; i < sizeof type_names / sizeof *type_names; i++) {
        if (strcasecmp(listing->type, type_names[i]) == 0) {
            return (enum group_type)i;
        }
    }
    return GROUP_TYPE_CLASSIC;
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
        struct group_status status;
        people_progress("Reading the lag of group %d of %d", (int)(listing - groups.items) + 1,
                        groups.count);
        bool is_known = code == 0 && fetch_group(command, listing->id, type_of(listing), &status);
        if (code == 0 && !is_known &&
            client_failure(command->client).code != KAFKA_GROUP_ID_NOT_FOUND) {
            code = people_error(command, "read the lag of group %s",
                                report_printable(command->arena, view_text(listing->id)));
        }
        json_array_append_new(
            rows, json_pack("{sosssosososo}", "group", report_text(listing->id), "type",
                            type_names[type_of(listing)], "protocol",
                            report_text(listing->protocol), "state", report_text(listing->state),
                            "members", report_number(is_known ? status.group.members.count : -1),
                            "lag", is_known ? total_lag(&status) : json_null()));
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
    struct group_status status;
    int code = begin(command, 1);
    if (code != 0) {
        return code;
    }
    if (!fetch_group(command, command->options->words.items[0], GROUP_TYPE_CONSUMER, &status)) {
        return people_error(command, "describe group %s", command->options->words.items[0]);
    }
    json_t *rows = json_array();
    EACH(lag, status.lags) {
        json_array_append_new(
            rows,
            json_pack("{sosisosososo}", "topic", report_text(lag->key.topic), "partition",
                      lag->key.partition, "committed", report_number(lag->committed), "end_offset",
                      report_number(lag->log_end), "lag", report_number(lag_of(lag)), "member",
                      report_text(lag->member != NULL ? lag->member->id : NULL)));
    }
    EACH(offset, status.shared) {
        json_array_append_new(rows, json_pack("{sosisoso}", "topic", report_text(offset->key.topic),
                                              "partition", offset->key.partition, "start_offset",
                                              report_number(offset->start), "lag",
                                              report_number(offset->lag)));
    }
    const struct group_description *group = &status.group;
    json_t *report =
        json_pack("{sosssososisososo}", "group", report_text(group->id), "type",
                  type_names[group->type], "state", report_text(group->state), "assignor",
                  report_text(group->assignor), "coordinator", group->coordinator.id, "lag",
                  total_lag(&status), "partitions", rows, "members", members_of(group));
    return report_print(command, report, "");
}

static bool choose_partitions(struct command *command, struct partition_offsets committed,
                              struct topic_partitions *keys)
{
    struct strings names = options_values(command->options, "topic");
    struct topic_infos topics;
    if (names.count == 0) {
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

static bool plan_seek(struct command *command, struct partition_offsets committed,
                      struct position to, struct reset_plan *plan)
{
    static const enum reset_kind kinds[] = {[POSITION_FIRST] = RESET_TO_EARLIEST,
                                            [POSITION_LAST] = RESET_TO_LATEST,
                                            [POSITION_OFFSET] = RESET_TO_OFFSETS,
                                            [POSITION_TIME] = RESET_TO_TIME};
    assert(plan->count == 0);
    struct topic_partitions keys;
    if (!choose_partitions(command, committed, &keys)) {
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
    return admin_plan_reset(command->client, command->arena, committed, kinds[to.kind], to.value,
                            *plan);
}

static bool seek_group(struct command *command, const char *id, struct position to,
                       struct reset_plan *plan)
{
    struct client *client = command->client;
    struct arena *arena = command->arena;
    struct group_description group;
    struct partition_offsets offsets = {0};
    bool exists = describe_any(command, id, GROUP_TYPE_CONSUMER, &group);
    if (!exists && client_failure(client).code != KAFKA_GROUP_ID_NOT_FOUND) {
        return false;
    }
    bool is_share =
        exists ? group.type == GROUP_TYPE_SHARE : options_has(command->options, "share");
    if (!is_share && options_has(command->options, "share")) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "it is a %s group.",
                           type_names[group.type]);
    }
    if (exists && !(is_share ? admin_share_start_offsets(client, arena, id, &offsets)
                             : admin_committed_offsets(client, arena, id, &offsets))) {
        return false;
    }
    if (!plan_seek(command, offsets, to, plan)) {
        return false;
    }
    return options_has(command->options, "dry-run") ||
           (is_share ? admin_alter_share_offsets(client, arena, id, *plan)
                     : admin_execute_reset(client, arena, id, *plan));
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
    if (!seek_group(command, group, to, &plan)) {
        code = client_failure(command->client).code;
        if (code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_NON_EMPTY_GROUP) {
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
    static const struct command_spec spec = {
        "ottla group", "Manages consumer, share and streams groups.",
        options,       NULL,
        subcommands,   "[group ...]",
        true,          2};
    return command_main(&spec, count, words);
}
