/* kafka-consumer-groups --describe: the offsets, members and state views. */
#include <assert.h>
#include <string.h>

#include "client/admin/group_offsets.h"
#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/actions.h"

const char *groups_number_if(struct arena *arena, bool is_known, int64_t number)
{
    return is_known ? text_number(arena, number) : MISSING;
}

/* Prints the note on a state other than Stable. Returns whether the group exists. */
static bool note_state(const struct group_description *group)
{
    assert(group->state != NULL);
    if (strcmp(group->state, "Dead") == 0) {
        printf("\nError: Consumer group '%s' does not exist.\n", group->id);
        return false;
    }
    if (strcmp(group->state, "Empty") == 0) {
        command_error("\nConsumer group '%s' has no active members.", group->id);
    } else if (strcmp(group->state, "Stable") != 0) {
        command_error("\nWarning: Consumer group '%s' is rebalancing.", group->id);
    }
    return true;
}

/* By member, those with most partitions first; unassigned partitions come last. */
static int compare_lags(const void *a, const void *b)
{
    const struct group_member *left = ((const struct partition_lag *)a)->member;
    const struct group_member *right = ((const struct partition_lag *)b)->member;
    if (left == right) {
        return admin_compare_partitions(a, b);
    }
    if (left == NULL || right == NULL) {
        return left == NULL ? 1 : -1;
    }
    int order = right->assignment.count - left->assignment.count;
    return order != 0 ? order : left < right ? -1 : 1;
}

static bool print_offsets(struct command *command, const struct group_description *group,
                          struct partition_lags lags)
{
    struct arena *arena = command->arena;
    if (!client_check_failure(command->client, lags.failure)) {
        return false;
    }
    if (!note_state(group) || lags.count == 0) {
        return true;
    }
    struct column columns[] = {
        {"GROUP", 15, true},
        {"TOPIC", 15, true},
        {"PARTITION", 10},
        {options_has(command->options, "verbose") ? "LEADER-EPOCH" : NULL, 15},
        {"CURRENT-OFFSET", 15},
        {"LOG-END-OFFSET", 15},
        {"LAG", 15},
        {"CONSUMER-ID", 15, true},
        {"HOST", 15, true},
        {"CLIENT-ID"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    ARRAY_SORT(lags, compare_lags);
    EACH(lag, lags) {
        assert(lag->committed >= -1 && lag->log_end >= -1);
        const struct group_member *member = lag->member;
        bool has_lag = lag->committed >= 0 && lag->log_end >= 0;
        COLUMNS_ADD(&table, group->id, lag->key.topic, text_number(arena, lag->key.partition),
                    groups_number_if(arena, lag->leader_epoch >= 0, lag->leader_epoch),
                    groups_number_if(arena, lag->committed >= 0, lag->committed),
                    groups_number_if(arena, lag->log_end >= 0, lag->log_end),
                    has_lag ? text_number(arena, lag->log_end - lag->committed) : MISSING,
                    member != NULL ? member->id : MISSING, member != NULL ? member->host : MISSING,
                    member != NULL ? member->client_id : MISSING);
    }
    putchar('\n');
    columns_print(&table);
    return true;
}

const char *groups_assignment_text(struct arena *arena, struct topic_partitions assignment)
{
    struct strings parts = {0};
    EACH(key, assignment) {
        bool is_first = key == assignment.items;
        assert(is_first || admin_compare_partitions(key - 1, key) < 0);
        strings_add(
            arena, &parts,
            !is_first && strcmp(key[-1].topic, key->topic) == 0
                ? text_format(arena, ",%d", key->partition)
                : text_format(arena, "%s%s:%d", is_first ? "" : ";", key->topic, key->partition));
    }
    return parts.count > 0 ? strings_join(arena, parts, "") : MISSING;
}

static void print_members(struct command *command, const struct group_description *group)
{
    struct arena *arena = command->arena;
    bool is_verbose = options_has(command->options, "verbose");
    bool has_static = false;
    bool has_classic = false;
    bool has_consumer = false;
    EACH(member, group->members) {
        has_static |= member->instance_id[0] != '\0';
        has_classic |= member->protocol == 0;
        has_consumer |= member->protocol == 1;
    }
    struct column columns[] = {
        {"GROUP", 15, true},
        {"CONSUMER-ID", 15, true},
        {has_static ? "GROUP-INSTANCE-ID" : NULL, 17, true},
        {"HOST", 15, true},
        {"CLIENT-ID", 15, true},
        {"#PARTITIONS", is_verbose ? 15 : 16},
        {is_verbose ? "CURRENT-EPOCH" : NULL, 15},
        {is_verbose ? "CURRENT-ASSIGNMENT" : NULL, 20, true},
        {is_verbose ? "TARGET-EPOCH" : NULL, 15},
        {is_verbose ? "TARGET-ASSIGNMENT" : NULL, 20, true},
        {is_verbose && has_classic && has_consumer ? "UPGRADED" : NULL},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(member, group->members) {
        const char *upgraded = member->protocol == 1 ? "true" : "false";
        COLUMNS_ADD(
            &table, group->id, member->id, member->instance_id, member->host, member->client_id,
            text_number(arena, member->assignment.count),
            groups_number_if(arena, group->type != GROUP_TYPE_CLASSIC, member->epoch),
            groups_assignment_text(arena, member->assignment),
            groups_number_if(arena, group->type != GROUP_TYPE_CLASSIC, group->assignment_epoch),
            groups_assignment_text(arena, member->target_assignment),
            member->protocol >= 0 ? upgraded : MISSING);
    }
    note_state(group);
    putchar('\n');
    columns_print(&table);
}

static void print_state(struct command *command, const struct group_description *group)
{
    assert(group->coordinator.address.host != NULL);
    struct arena *arena = command->arena;
    bool is_verbose = options_has(command->options, "verbose");
    struct column columns[] = {
        {"GROUP", 15, true},
        {"COORDINATOR (ID)", 25, true},
        {"ASSIGNMENT-STRATEGY", 20},
        {"STATE", 20},
        {is_verbose ? "GROUP-EPOCH" : NULL, 15},
        {is_verbose ? "TARGET-ASSIGNMENT-EPOCH" : NULL, 25},
        {"#MEMBERS"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    const struct node_info *coordinator = &group->coordinator;
    COLUMNS_ADD(&table, group->id,
                text_format(arena, "%s:%d  (%d)", coordinator->address.host,
                            coordinator->address.port, coordinator->id),
                group->assignor[0] != '\0' ? group->assignor : MISSING, group->state,
                groups_number_if(arena, group->type != GROUP_TYPE_CLASSIC, group->epoch),
                groups_number_if(arena, group->type != GROUP_TYPE_CLASSIC, group->assignment_epoch),
                text_number(arena, group->members.count));
    if (note_state(group)) {
        putchar('\n');
        columns_print(&table);
    }
}

int consumer_groups_describe(struct command *command, struct strings groups)
{
    assert(options_has(command->options, "describe"));
    const struct group_description *described =
        admin_describe_groups(command->client, command->arena, groups);
    if (!admin_check_groups(command->client, described, groups.count)) {
        return consumer_groups_fail(command, true);
    }
    const struct partition_lags *lags =
        admin_group_lags(command->client, command->arena, described,
                         options_has(command->options, "members|state") ? 0 : groups.count, false);
    EACH_OF(group, described, groups.count) {
        if (options_has(command->options, "members")) {
            print_members(command, group);
        } else if (options_has(command->options, "state")) {
            print_state(command, group);
        } else if (!print_offsets(command, group, lags[group - described])) {
            return consumer_groups_fail(command, true);
        }
    }
    return 0;
}
