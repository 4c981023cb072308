/* DescribeGaps and ReplayShareRecords. */
#include "client/admin/steering/gaps.h"

#include <poll.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/extensions.h"
#include "client/admin/offsets.h"
#include "io/clock.h"
#include "protocol/gaps.h"

enum { CHECK_WAIT_MS = 3000, CHECK_POLL_MS = 5 };

struct group_gap {
    struct topic_partition key;
    struct GAP gap;
};

struct group_gaps {
    struct group_gap *items;
    int32_t count;
};

static bool read_accounts(struct client *client, struct arena *arena,
                          const struct describe_gaps_response *response, struct group_gaps *found)
{
    EACH_FIELD(account, response->accounts) {
        const struct topic_partition key = {text_of(arena, account->topic), account->partition};
        struct gaps gaps = {0};
        if (!gaps_read(account->gaps, &gaps)) {
            return failure_set(client_last_failure(client), FAILURE_PROTOCOL,
                               "The gaps of %s have an unknown format.",
                               admin_partition_name(arena, key));
        }
        EACH(gap, gaps) {
            if (gap_size(gap) > 0) {
                *ARRAY_PUSH(arena, *found) = (struct group_gap){key, *gap};
            }
        }
        gaps_free(&gaps);
    }
    return true;
}

/* The gaps of one partition are neighbours, in ascending order. */
static bool describe_gaps(struct client *client, struct arena *arena, const char *group,
                          const struct group_status *status, struct group_gaps *found)
{
    struct describe_gaps_request request = {view_text(group), .checks = true};
    struct describe_gaps_response response = {.is_checking = true};
    const struct call call = {
        TO_COORDINATOR(group), {API_DESCRIBE_GAPS, &request}, &response, arena};
    for (int32_t i = 0; status != NULL && i < status->shared.count; i++) {
        const struct share_offset *offset = &status->shared.items[i];
        if (i == 0 || strcmp(offset[-1].key.topic, offset->key.topic) != 0) {
            *ADMIN_PUSH(arena, request.share_topics) = view_text(offset->key.topic);
        }
    }
    for (uint64_t end_ms = clock_monotonic_ms() + CHECK_WAIT_MS; response.is_checking;) {
        if (clock_monotonic_ms() > end_ms) {
            return failure_set(client_last_failure(client), KAFKA_REQUEST_TIMED_OUT,
                               "The leader of a partition does not respond.");
        }
        poll(NULL, 0, request.checks ? 0 : CHECK_POLL_MS);
        if (!admin_call_extension(client, &call, "The coordinator keeps no account of gaps") ||
            !client_check(client, response.error_code, VIEW_NULL)) {
            return false;
        }
        request.checks = false;
    }
    return read_accounts(client, arena, &response, found);
}

static int by_time_newest_first(const void *left, const void *right)
{
    const struct group_gap *a = left;
    const struct group_gap *b = right;
    int order = (a->gap.time_ms < b->gap.time_ms) - (a->gap.time_ms > b->gap.time_ms);
    order = order != 0 ? order : admin_compare_partitions(&a->key, &b->key);
    return order != 0 ? order : (a->gap.first > b->gap.first) - (a->gap.first < b->gap.first);
}

void admin_add_gaps(struct client *client, struct arena *arena, const char *group,
                    const struct group_status *status, json_t *description)
{
    struct group_gaps found = {0};
    if (!describe_gaps(client, arena, group, status, &found)) {
        if (!admin_lacks_extension(client)) {
            json_object_set_new(description, "gaps", json_null());
        }
        return;
    }
    ARRAY_SORT(found, by_time_newest_first);
    json_t *rows = json_array();
    EACH_OF(one, found.items, (int32_t)min_i64(found.count, GAPS_MAX_LISTED)) {
        json_array_append_new(
            rows,
            json_pack("{sosisIsIsIsIssso}", "topic", json_of_string(one->key.topic), "partition",
                      one->key.partition, "first_offset", (json_int_t)one->gap.first, "last_offset",
                      (json_int_t)one->gap.end - 1, "missed", (json_int_t)gap_size(&one->gap),
                      "time_ms", (json_int_t)one->gap.time_ms, "cause",
                      gap_cause_name(one->gap.cause), "by", json_of_text(one->gap.actor)));
    }
    json_object_set_new(description, "gaps", rows);
    if (found.count > GAPS_MAX_LISTED) {
        json_object_set_new(description, "gaps_omitted",
                            json_integer(found.count - GAPS_MAX_LISTED));
    }
}

/* Counts a gap. Returns the offset from which it is replayed, or -1. */
static int64_t plan_gap(struct queue_replay *replay, const struct GAP *gap, int64_t log_start)
{
    int64_t first = min_i64(max_i64(gap->first, log_start), gap->end);
    int64_t missed = min_i64(gap_size(gap), gap->end - first);
    replay->deleted += gap_size(gap) - missed;
    if (gap->others > 0 && !replay->includes_merged) {
        replay->merged += missed;
        return -1;
    }
    replay->replayed += gap->end - first;
    replay->repeated += gap->end - first - missed;
    return missed > 0 ? first : -1;
}

static bool replay_topic(struct client *client, struct arena *arena, struct queue_replay *replay,
                         struct group_gaps gaps)
{
    struct replay_share_records_request request = {view_text(replay->group),
                                                   view_text(gaps.items->key.topic)};
    struct replay_share_records_response response;
    const struct call call = {
        TO_COORDINATOR(replay->group), {API_REPLAY_SHARE_RECORDS, &request}, &response, arena};
    struct queue_replay planned = *replay;
    struct topic_partitions keys = ADMIN_KEYS(arena, gaps);
    struct partition_offsets starts;
    admin_sort_unique(&keys);
    if (!admin_require_offsets(client, arena, keys, ADMIN_EARLIEST, &starts)) {
        return false;
    }
    struct replay_share_records_request_partition *range = NULL; /* it covers successive gaps */
    EACH(one, gaps) {
        const struct partition_offset *start = ADMIN_FIND(starts, one->key);
        int64_t first = plan_gap(&planned, &one->gap, start != NULL ? start->offset : 0);
        if (first < 0) {
            range = NULL;
            continue;
        }
        if (range == NULL || range->partition != one->key.partition) {
            range = ADMIN_PUSH(arena, request.partitions);
            *range = (struct replay_share_records_request_partition){one->key.partition, first};
        }
        range->end = one->gap.end;
    }
    if (!replay->is_dry_run && request.partitions_count > 0 &&
        (!client_call(client, &call) || !client_check(client, response.error_code, VIEW_NULL))) {
        return false;
    }
    *replay = planned;
    return true;
}

bool admin_replay_queue(struct client *client, struct arena *arena, struct queue_replay *replay)
{
    struct group_status status;
    struct group_gaps found = {0};
    struct group_gaps of_topic = {0};
    bool has_topic = replay->topic == NULL;
    if (!admin_group_status(client, arena, replay->group, GROUP_TYPE_SHARE, &status)) {
        return false;
    }
    EACH(offset, status.shared) {
        has_topic = has_topic || strcmp(offset->key.topic, replay->topic) == 0;
    }
    if (status.group.type != GROUP_TYPE_SHARE || !has_topic) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "%s",
                           status.group.type != GROUP_TYPE_SHARE
                               ? "It is no share group. Move it with `ottla group seek`."
                               : "The group does not read that topic.");
    }
    if (!describe_gaps(client, arena, replay->group, &status, &found)) {
        return false;
    }
    EACH(one, found) {
        if (one->gap.cause == GAP_GIVEN_UP &&
            (replay->topic == NULL || strcmp(replay->topic, one->key.topic) == 0)) {
            *ARRAY_PUSH(arena, of_topic) = *one;
        }
        bool is_last =
            one + 1 == found.items + found.count || strcmp(one[1].key.topic, one->key.topic) != 0;
        if (is_last && of_topic.count > 0 && !replay_topic(client, arena, replay, of_topic)) {
            return false;
        }
        of_topic.count = is_last ? 0 : of_topic.count;
    }
    return true;
}

json_t *queue_replay_json(const struct queue_replay *replay)
{
    return json_pack("{sIsIsIsIsb}", "replayed", (json_int_t)replay->replayed, "repeated",
                     (json_int_t)replay->repeated, "merged", (json_int_t)replay->merged, "deleted",
                     (json_int_t)replay->deleted, "dry_run", replay->is_dry_run);
}
