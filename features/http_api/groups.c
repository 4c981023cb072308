/* Groups of every type: their members, their lag, and the reset of their offsets. */
#include <assert.h>
#include <string.h>

#include "client/admin/any_group.h"
#include "client/admin/steering/gaps.h"
#include "client/admin/steering/group_totals.h"
#include "client/admin/steering/open_transactions.h"
#include "client/admin/steering/queue.h"
#include "client/admin/steering/skip.h"
#include "client/admin/topics.h"
#include "features/http_api/handlers.h"
#include "io/clock.h"

enum { SORT_MS = 10000 };

/* Unknown for a group that cannot be described, or once the time is over. */
static struct group_totals *totals_of(struct exchange *exchange, struct group_listings groups,
                                      struct strings topics, int32_t limit_ms)
{
    struct totals_reader reader = {exchange->client, exchange->arena, topics};
    struct group_totals *totals = ARRAY_NEW(exchange->arena, groups.count, struct group_totals);
    uint64_t end_ms = api_limit_time(exchange, limit_ms);
    int32_t at = 0;
    while (at < groups.count && clock_monotonic_ms() < end_ms &&
           !atomic_load(&exchange->call->is_abandoned)) {
        at += admin_read_totals(&reader, &groups.items[at], groups.count - at, &totals[at]);
    }
    for (; at < groups.count; at++) {
        totals[at] = GROUP_TOTALS_UNKNOWN;
    }
    return totals;
}

static json_t *summary_of(const struct group_listing *group)
{
    return json_pack("{sosssoso}", "id", json_of_string(group->id), "type",
                     admin_group_type_name(admin_group_type(group)), "protocol",
                     json_of_string(group->protocol), "state", json_of_string(group->state));
}

static json_t *add_totals(json_t *summary, const struct group_totals *totals)
{
    json_object_set_new(summary, "members", json_of_number(totals->members));
    total_lag_to_json(totals->lag, summary);
    json_object_set_new(summary, "lag_seconds", json_of_number(totals->lag_seconds));
    return summary;
}

/* No request sorts by lag, so each group that matches the search is described. */
static json_t *list_by_lag(struct page *page, struct group_listings groups, bool in_seconds)
{
    struct exchange *exchange = page->exchange;
    struct group_listings matches = {0};
    assert(page->total == 0);
    EACH(group, groups) {
        if (page_matches(page, group->id)) {
            *ARRAY_PUSH(exchange->arena, matches) = *group;
        }
    }
    const struct group_totals *figures = totals_of(exchange, matches, (struct strings){0}, SORT_MS);
    struct ranked *ranks = ARRAY_NEW(exchange->arena, matches.count, struct ranked);
    int32_t unsorted = 0;
    for (int32_t i = 0; i < matches.count; i++) {
        unsorted += figures[i].members < 0;
        int64_t lag = figures[i].lag.has_offsets ? figures[i].lag.at_least : -1;
        ranks[i] = (struct ranked){
            page_rank(page, in_seconds ? figures[i].lag_seconds : lag, matches.items[i].id), i};
    }
    array_sort(ranks, matches.count, sizeof *ranks, array_compare_names);
    EACH_OF(rank, ranks, matches.count) {
        if (page_takes_key(page, rank->key)) {
            page_add(page,
                     add_totals(summary_of(&matches.items[rank->index]), &figures[rank->index]));
        }
    }
    json_t *result = page_finish_partial(page, groups.is_complete);
    json_object_set_new(result, "unsorted", json_integer(unsorted));
    return result;
}

/* Leaves out the groups of replays. With `is_active`, also those without members. */
static bool list_groups(struct exchange *exchange, bool is_active, struct group_listings *groups)
{
    if (!admin_list_groups(exchange->client, exchange->arena, false, groups)) {
        return false;
    }
    const struct group_listings all = *groups;
    groups->count = 0;
    EACH(group, all) {
        if (!admin_is_replay_group(group->id) &&
            (!is_active || strcmp(group->state, "Empty") != 0)) {
            groups->items[groups->count++] = *group;
        }
    }
    return true;
}

json_t *api_list_groups(struct exchange *exchange)
{
    enum { BY_NAME, BY_LAG, BY_LAG_SECONDS };
    static const char *const orders[] = {"name", "lag", "lag_seconds", NULL};
    struct page page = api_page(exchange);
    bool has_details = api_page_details(exchange, &page);
    int order = api_choice(exchange, "sort", api_query(exchange, "sort"), orders, BY_NAME);
    bool is_active = api_query_flag(exchange, "active");
    struct group_listings groups;
    if (!api_ready(exchange) || !list_groups(exchange, is_active, &groups)) {
        return NULL;
    }
    if (order != BY_NAME) {
        return list_by_lag(&page, groups, order == BY_LAG_SECONDS);
    }
    struct group_listings taken = {0};
    EACH(group, groups) {
        if (page_takes(&page, group->id)) {
            *ARRAY_PUSH(exchange->arena, taken) = *group;
            page_add(&page, summary_of(group));
        }
    }
    if (has_details) {
        const struct group_totals *totals =
            totals_of(exchange, taken, (struct strings){0}, API_DETAILS_MS);
        for (int32_t i = 0; i < taken.count; i++) {
            add_totals(json_array_get(page.items, (size_t)i), &totals[i]);
        }
    }
    return page_finish_partial(&page, groups.is_complete);
}

/* No request lists the groups of a topic, so each group is described. */
json_t *api_list_topic_groups(struct exchange *exchange)
{
    struct group_listings groups;
    if (!api_ready(exchange) || api_topic(exchange) == NULL ||
        !list_groups(exchange, false, &groups)) {
        return NULL;
    }
    const struct group_totals *totals =
        totals_of(exchange, groups, (struct strings){&exchange->name, 1}, API_DETAILS_MS);
    json_t *items = json_array();
    bool is_complete = groups.is_complete;
    EACH(group, groups) {
        const struct group_totals *figures = &totals[group - groups.items];
        if (figures->state != NULL && figures->has_topics) {
            json_t *item = json_pack("{sosssosiso}", "id", json_of_string(group->id), "type",
                                     admin_group_type_name(admin_group_type(group)), "state",
                                     json_of_string(figures->state), "members", figures->members,
                                     "lag_seconds", json_of_number(figures->lag_seconds));
            total_lag_to_json(figures->lag, item);
            json_array_append_new(items, item);
        }
        is_complete = is_complete && figures->state != NULL;
    }
    return json_pack("{sosb}", "items", items, "complete", is_complete);
}

static json_t *members_of(const struct group_description *group)
{
    json_t *members = json_array();
    EACH(member, group->members) {
        json_t *partitions = json_array();
        EACH(key, member->assignment) {
            json_array_append_new(partitions, api_json_partition(*key));
        }
        bool is_static = member->instance_id != NULL && member->instance_id[0] != 0;
        json_array_append_new(
            members, json_pack("{sososososo}", "id", json_of_string(member->id), "instance_id",
                               json_of_string(is_static ? member->instance_id : NULL), "client_id",
                               json_of_string(member->client_id), "host",
                               json_of_string(member->host), "partitions", partitions));
    }
    return members;
}

static void add_offset(json_t *list, struct topic_partition key, int64_t offset, int64_t lag)
{
    json_t *item = api_json_partition(key);
    json_object_set_new(item, "offset", json_of_number(offset));
    json_object_set_new(item, "lag", json_of_number(lag));
    json_array_append_new(list, item);
}

json_t *api_get_group(struct exchange *exchange)
{
    struct group_status status;
    if (!api_ready(exchange) || !admin_group_status(exchange->client, exchange->arena,
                                                    exchange->name, GROUP_TYPE_CONSUMER, &status)) {
        return NULL;
    }
    const struct group_description *group = &status.group;
    size_t item_count = (size_t)status.lags.count + (size_t)status.shared.count;
    EACH(member, group->members) {
        item_count += 2 + (size_t)member->assignment.count;
    }
    if (!api_hold(exchange, item_count * API_ITEM_BYTES / 2)) { /* they have few members */
        return NULL;
    }
    json_t *offsets = json_array();
    EACH(lag, status.lags) {
        add_offset(offsets, lag->key, lag->committed, admin_partition_lag(lag));
    }
    EACH(offset, status.shared) {
        add_offset(offsets, offset->key, offset->start, offset->lag);
    }
    struct group_ages ages = *admin_group_ages(exchange->client, exchange->arena, &status, 1,
                                               &(struct silent_brokers){0});
    struct holders holders = {0};
    for (size_t i = 0; i < json_array_size(offsets); i++) {
        json_t *offset = json_array_get(offsets, i);
        json_object_set_new(offset, "lag_seconds", json_of_number(ages.seconds[i]));
        if (ages.holders[i] >= 0) {
            json_object_set_new(offset, "held_by",
                                holder_json(admin_find_holder(exchange->client, exchange->arena,
                                                              &holders, ages.holders[i])));
        }
    }
    json_t *result =
        json_pack("{sosssososisosososb}", "id", json_of_string(group->id), "type",
                  admin_group_type_name(group->type), "state", json_of_string(group->state),
                  "assignor", json_of_string(group->assignor), "coordinator", group->coordinator.id,
                  "lag_seconds", json_of_number(ages.max_seconds), "members", members_of(group),
                  "offsets", offsets, "complete", !group->lacks_partitions);
    total_lag_to_json(admin_total_lag(&status), result);
    admin_add_outcomes(exchange->client, exchange->arena, &status, result);
    admin_add_waits(exchange->arena, ages, result);
    admin_add_gaps(exchange->client, exchange->arena, group->id, &status, result);
    return result;
}

json_t *api_delete_group(struct exchange *exchange)
{
    return api_ready(exchange) &&
                   client_check_failure(exchange->client,
                                        admin_delete_groups(exchange->client, exchange->arena,
                                                            (struct strings){&exchange->name, 1})
                                            ->failure)
               ? json_object()
               : NULL;
}

json_t *api_delete_offsets(struct exchange *exchange)
{
    struct arena *arena = exchange->arena;
    const char *topic = api_query(exchange, "topic");
    struct group_status status;
    struct partition_results results;
    if (topic == NULL) {
        api_complain(exchange, "\"topic\" is missing.");
    }
    if (!api_ready(exchange) || !admin_group_status(exchange->client, arena, exchange->name,
                                                    GROUP_TYPE_CONSUMER, &status)) {
        return NULL;
    }
    assert(topic != NULL);
    if (!admin_keep_topics(&status, (struct strings){&topic, 1})) {
        return api_fail(exchange, KAFKA_RESOURCE_NOT_FOUND, "Group %s has no offsets in topic %s.",
                        exchange->name, topic);
    }
    struct topic_partitions partitions = ADMIN_KEYS(arena, status.lags);
    admin_sort_unique(&partitions);
    if (status.group.type == GROUP_TYPE_SHARE
            ? !admin_delete_share_offsets(exchange->client, arena, exchange->name,
                                          (struct strings){&topic, 1}, &results)
            : !admin_delete_offsets(exchange->client, arena, exchange->name, partitions,
                                    &results)) {
        return NULL;
    }
    EACH(result, results) {
        if (!api_check(exchange, result->failure)) {
            return NULL;
        }
    }
    return json_object();
}

static void read_seek(struct exchange *exchange, struct group_seek *seek)
{
    static const char *const targets[] = {"earliest", "latest", "offset", "timestamp", NULL};
    static const enum reset_kind kinds[] = {RESET_TO_EARLIEST, RESET_TO_LATEST, RESET_TO_OFFSETS,
                                            RESET_TO_TIME};
    json_t *body = exchange->body;
    seek->kind =
        kinds[api_choice(exchange, "to", api_text(exchange, body, "to", true), targets, 0)];
    seek->value = api_number(exchange, body, "value", 0, INT64_MAX, -1);
    seek->topics = api_texts(exchange, body, "topics");
    seek->partition = (int32_t)api_number(exchange, body, "partition", 0, INT32_MAX, -1);
    seek->is_share = api_flag(exchange, body, "share");
    seek->is_dry_run = api_flag(exchange, body, "dry_run");
    seek->is_forced = api_flag(exchange, body, "force");
    if ((seek->value >= 0) != (seek->kind == RESET_TO_OFFSETS || seek->kind == RESET_TO_TIME)) {
        api_complain(exchange,
                     "\"value\" goes with the targets offset and timestamp, and no other.");
    }
}

json_t *api_skip_record(struct exchange *exchange)
{
    json_t *body = exchange->body;
    struct record_skip skip = {exchange->name, {api_text(exchange, body, "topic", true)}};
    skip.key.partition = (int32_t)api_number(exchange, body, "partition", 0, INT32_MAX, -1);
    skip.offset = api_number(exchange, body, "offset", 0, INT64_MAX - 1, -1);
    skip.is_dry_run = api_flag(exchange, body, "dry_run");
    skip.is_forced = api_flag(exchange, body, "force");
    if (skip.key.partition < 0 || (skip.offset < 0 && !skip.is_dry_run)) {
        api_complain(exchange, "\"partition\" and \"offset\" are required.");
    }
    return api_ready(exchange) && admin_skip_record(exchange->client, exchange->arena, &skip)
               ? json_pack("{sI}", "offset", (json_int_t)skip.offset)
               : NULL;
}

json_t *api_replay_queue(struct exchange *exchange)
{
    struct queue_replay replay = {
        exchange->name, api_text(exchange, exchange->body, "topic", false),
        api_flag(exchange, exchange->body, "again"), api_flag(exchange, exchange->body, "dry_run")};
    return api_ready(exchange) && admin_replay_queue(exchange->client, exchange->arena, &replay)
               ? queue_replay_json(&replay)
               : NULL;
}

json_t *api_reset_group(struct exchange *exchange)
{
    struct group_seek seek = {exchange->name, .topics_name = "\"topics\""};
    struct reset_plan plan = {0};
    read_seek(exchange, &seek);
    if (!api_ready(exchange) ||
        !admin_seek_group(exchange->client, exchange->arena, &seek, &plan)) {
        return NULL;
    }
    json_t *items = json_array();
    assert(plan.count > 0);
    EACH(step, plan) {
        json_t *item = api_json_partition(step->key);
        json_object_set_new(item, "old_offset", json_of_number(step->committed));
        json_object_set_new(item, "new_offset", json_of_number(step->offset));
        if (step->reopened > 0) {
            json_object_set_new(item, "reopened", json_integer(step->reopened));
        }
        json_array_append_new(items, item);
    }
    return json_pack("{so}", "items", items);
}
