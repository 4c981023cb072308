/* rpk group list, describe, delete and seek. */
#include <stdio.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_offset.h"
#include "client/admin/group_offsets.h"
#include "io/clock.h"

enum { LAG_COLUMNS = 9 };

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
        RPK_ROW(call, &cells, number_or_dash(call, group->coordinator), group->id, group->state);
    }
    rpk_print_table(cells, 3);
    return groups.is_complete
               ? 0
               : command_error("A coordinator is offline, so groups may be missing.");
}

/* Returns the total lag, or -1. */
static int64_t add_lags(struct rpk_call *call, struct partition_lags lags, struct strings *cells)
{
    int64_t total = 0;
    EACH(row, lags) {
        static const struct group_member nobody = {"", "", "", ""};
        const struct group_member *member = row->member != NULL ? row->member : &nobody;
        int64_t start = row->log_start;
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
    const struct group_description *groups =
        admin_describe_groups(call->client, call->arena, call->words);
    const struct partition_lags *lags =
        admin_group_lags(call->client, call->arena, groups, call->words.count, true);
    for (int32_t i = 0; i < call->words.count; i++) {
        const struct group_description group = groups[i];
        struct strings summary = {0};
        struct strings cells = text_split(call->arena,
                                          "TOPIC,PARTITION,CURRENT-OFFSET,LOG-START-OFFSET,LOG-END-"
                                          "OFFSET,LAG,MEMBER-ID,CLIENT-ID,HOST",
                                          ',');
        if (!client_check_failure(call->client, lags[i].failure)) {
            return rpk_fail(call, "describe the group");
        }
        int64_t lag = add_lags(call, lags[i], &cells);
        if (wants_summary || !wants_commits) {
            RPK_ROW(call, &summary, "GROUP", group.id, "COORDINATOR",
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
    const struct list_result *results = admin_delete_groups(call->client, call->arena, call->words);
    EACH(id, call->words) {
        struct failure failure = results[id - call->words.items].failure;
        RPK_ROW(call, &cells, *id, failure.code == KAFKA_NONE ? "OK" : failure.message);
        code |= failure.code != KAFKA_NONE;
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
