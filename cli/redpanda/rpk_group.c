/* rpk group list, describe, delete and seek. */
#include <stdio.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_offset.h"
#include "client/admin/group_offsets.h"
#include "io/clock.h"

enum { LOOKUP_MS = 3000, LAG_COLUMNS = 9 };

static const char *number_or_dash(struct rpk_call *call, int64_t number)
{
    return number >= 0 ? text_number(call->arena, number) : "-";
}

int rpk_group_list(struct rpk_call *call)
{
    struct strings cells = text_split(call->arena, "BROKER,GROUP,STATE", ',');
    struct group_listings groups;
    if (!rpk_connect(call)) {
        return 1;
    }
    if (!admin_list_groups(call->client, call->arena, false, &groups)) {
        return rpk_fail(call, "list groups");
    }
    EACH(group, groups) {
        const struct node_info *node =
            client_coordinator(call->client, group->id, clock_monotonic_ms() + LOOKUP_MS);
        RPK_ROW(call, &cells, number_or_dash(call, node != NULL ? node->id : -1), group->id,
                group->state);
    }
    rpk_print_table(cells, 3);
    return groups.is_complete
               ? 0
               : command_error("A coordinator is offline, so groups may be missing.");
}

/* Returns the total lag, or -1. */
static int64_t add_lags(struct rpk_call *call, const struct group_description *group,
                        struct strings *cells)
{
    struct partition_lags lags;
    struct partition_offsets starts;
    struct topic_partitions led = {0};
    int64_t total = 0;
    if (!admin_group_lag(call->client, call->arena, group, &lags)) {
        return -1;
    }
    EACH(row, lags) {
        if (row->log_end >= 0) {
            *ARRAY_PUSH(call->arena, led) = row->key;
        }
    }
    admin_sort_unique(&led);
    if (!admin_list_offsets(call->client, call->arena, led, ADMIN_EARLIEST, &starts)) {
        return -1;
    }
    EACH(row, lags) {
        static const struct group_member nobody = {"", "", "", ""};
        const struct group_member *member = row->member != NULL ? row->member : &nobody;
        const struct partition_offset *found =
            admin_find_partition(starts.items, starts.count, sizeof *found, row->key);
        int64_t start = found != NULL ? found->offset : -1;
        int64_t lag =
            start < 0 ? -1 : row->log_end - (row->committed > start ? row->committed : start);
        total += lag > 0 ? lag : 0;
        RPK_ROW(call, cells, row->key.topic, number_or_dash(call, row->key.partition),
                number_or_dash(call, row->committed), number_or_dash(call, start),
                number_or_dash(call, row->log_end), number_or_dash(call, lag), member->id,
                member->client_id, member->host);
    }
    return total;
}

int rpk_group_describe(struct rpk_call *call)
{
    bool wants_summary = rpk_switch(call, "print-summary|s");
    bool wants_commits = rpk_switch(call, "print-commits|c");
    if (!rpk_expect_words(call, true) || !rpk_connect(call)) {
        return 1;
    }
    EACH(id, call->words) {
        struct group_description group;
        struct strings summary = {0};
        struct strings cells = text_split(call->arena,
                                          "TOPIC,PARTITION,CURRENT-OFFSET,LOG-START-OFFSET,LOG-END-"
                                          "OFFSET,LAG,MEMBER-ID,CLIENT-ID,HOST",
                                          ',');
        int64_t lag = admin_describe_group(call->client, call->arena, *id, &group)
                          ? add_lags(call, &group, &cells)
                          : -1;
        if (lag < 0) {
            return rpk_fail(call, "describe the group");
        }
        if (wants_summary || !wants_commits) {
            RPK_ROW(call, &summary, "GROUP", *id, "COORDINATOR",
                    number_or_dash(call, group.coordinator.id), "STATE", group.state, "BALANCER",
                    group.assignor, "MEMBERS", number_or_dash(call, group.members.count),
                    "TOTAL-LAG", number_or_dash(call, lag));
            rpk_print_table(summary, 2);
            putchar('\n');
        }
        if ((wants_commits || !wants_summary) && cells.count > LAG_COLUMNS) {
            rpk_print_table(cells, LAG_COLUMNS);
        }
    }
    return 0;
}

int rpk_group_delete(struct rpk_call *call)
{
    struct strings cells = text_split(call->arena, "GROUP,STATUS", ',');
    int code = 0;
    if (!rpk_expect_words(call, true) || !rpk_connect(call)) {
        return 1;
    }
    EACH(id, call->words) {
        bool is_done = admin_delete_group(call->client, call->arena, *id);
        RPK_ROW(call, &cells, *id, is_done ? "OK" : client_failure(call->client).message);
        code |= !is_done;
    }
    rpk_print_table(cells, 2);
    return code;
}

static bool plan_steps(struct rpk_call *call, struct partition_offsets committed,
                       struct reset_plan *plan)
{
    struct strings known =
        admin_topic_names(call->arena, admin_keys(call->arena, committed.items, committed.count,
                                                  sizeof *committed.items));
    struct strings topics = rpk_list(call, "topics");
    struct topic_partitions partitions;
    bool are_known = known.count > 0;
    EACH(topic, topics) {
        are_known &= strings_contain(known, *topic);
    }
    if (!are_known && (topics.count == 0 || !rpk_switch(call, "allow-new-topics"))) {
        return failure_set(
            client_last_failure(call->client), FAILURE_ARGUMENT,
            "A topic without committed offsets needs --topics and --allow-new-topics.");
    }
    if (!rpk_find_partitions(call, topics.count > 0 ? topics : known, (struct strings){0},
                             &partitions)) {
        return false;
    }
    EACH(key, partitions) {
        ARRAY_PUSH(call->arena, *plan)->key = *key;
    }
    return true;
}

int rpk_group_seek(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    const char *to = rpk_value(call, "to", "");
    enum reset_kind kind = strcmp(to, "start") == 0 ? RESET_TO_EARLIEST
                           : strcmp(to, "end") == 0 ? RESET_TO_LATEST
                                                    : RESET_TO_TIME;
    struct strings cells = text_split(arena, "TOPIC,PARTITION,PRIOR-OFFSET,CURRENT-OFFSET", ',');
    struct partition_offsets committed;
    struct reset_plan plan = {0};
    int64_t time_ms = 0;
    if (kind == RESET_TO_TIME && !rpk_time_parse(arena, to, clock_wall_ms(), &time_ms)) {
        return command_error("--to must be start, end or a timestamp");
    }
    rpk_values(call, "topics|allow-new-topics");
    if (!rpk_expect_words(call, false) || !rpk_connect(call)) {
        return 1;
    }
    if (!admin_committed_offsets(call->client, arena, call->words.items[0], &committed) ||
        !plan_steps(call, committed, &plan) ||
        !admin_plan_reset(call->client, arena, committed, kind, time_ms, plan) ||
        !admin_execute_reset(call->client, arena, call->words.items[0], plan)) {
        return rpk_fail(call, "seek the group");
    }
    EACH(step, plan) {
        RPK_ROW(call, &cells, step->key.topic, text_number(arena, step->key.partition),
                text_number(arena, step->committed), text_number(arena, step->offset));
    }
    rpk_print_table(cells, 4);
    return 0;
}
