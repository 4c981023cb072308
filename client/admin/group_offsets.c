/* OffsetFetch, OffsetCommit and OffsetDelete, in the versions that name topics and one group. */
#include "client/admin/group_offsets.h"

#include <assert.h>

#include "client/admin/topics.h"
#include "messages/offset_commit.h"
#include "messages/offset_delete.h"
#include "messages/offset_fetch.h"

enum { LAST_SINGLE_GROUP_OFFSET_FETCH = 7, LAST_OFFSET_COMMIT_BY_NAME = 9 };

bool admin_committed_offsets(struct client *client, struct arena *arena, const char *group,
                             struct partition_offsets *offsets)
{
    assert(group != NULL);
    const struct offset_fetch_request request = {view_text(group), NULL, -1};
    struct offset_fetch_response response;
    const struct call call = {TO_COORDINATOR(group),
                              {API_OFFSET_FETCH, &request, 2, LAST_SINGLE_GROUP_OFFSET_FETCH},
                              &response,
                              arena};
    if (!client_call(client, &call) || !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    *offsets = (struct partition_offsets){0};
    EACH_FIELD(topic, response.topics) {
        const char *name = text_of(arena, topic->name);
        EACH_FIELD(found, topic->partitions) {
            if (found->error_code == KAFKA_NONE && found->committed_offset >= 0) {
                *ARRAY_PUSH(arena, *offsets) = (struct partition_offset){
                    {name, found->partition_index},
                    found->committed_offset,
                    found->committed_leader_epoch,
                    .metadata = found->metadata.length > 0 ? text_of(arena, found->metadata) : NULL,
                };
            }
        }
    }
    ARRAY_SORT(*offsets, admin_compare_partitions);
    return true;
}

static const struct partition_info *find_partition(struct topic_infos topics,
                                                   struct topic_partition key)
{
    const struct topic_info *topic = ARRAY_FIND(topics, key.topic);
    return topic != NULL ? client_find_partition(topic, key.partition) : NULL;
}

static int64_t offset_of(struct partition_offsets offsets, struct topic_partition key)
{
    const struct partition_offset *found = ADMIN_FIND(offsets, key);
    return found != NULL && found->offset >= 0 ? found->offset : -1;
}

/* The log end offsets of those partitions that have a leader. */
static bool list_log_ends(struct client *client, struct arena *arena, struct topic_partitions keys,
                          struct partition_offsets *ends)
{
    struct strings names = admin_topic_names(arena, keys);
    struct topic_infos topics;
    struct topic_partitions led = {0};
    if (!client_fetch_topics(client, &names, arena, &topics)) {
        return false;
    }
    EACH(key, keys) {
        const struct partition_info *partition = find_partition(topics, *key);
        if (partition != NULL && partition->leader >= 0) {
            *ARRAY_PUSH(arena, led) = *key;
        }
    }
    admin_sort_unique(&led);
    return admin_require_offsets(client, arena, led, ADMIN_LATEST, ends);
}

bool admin_group_lag(struct client *client, struct arena *arena,
                     const struct group_description *group, struct partition_lags *lags)
{
    assert(group->state != NULL);
    struct partition_offsets committed;
    struct partition_offsets ends;
    if (!admin_committed_offsets(client, arena, group->id, &committed)) {
        return false;
    }
    *lags = (struct partition_lags){0};
    EACH(member, group->members) {
        EACH(key, member->assignment) {
            *ARRAY_PUSH(arena, *lags) = (struct partition_lag){*key, .member = member};
        }
    }
    ARRAY_SORT(*lags, admin_compare_partitions);
    const struct partition_lags assigned = *lags;
    EACH(offset, committed) {
        if (ADMIN_FIND(assigned, offset->key) == NULL) {
            ARRAY_PUSH(arena, *lags)->key = offset->key;
        }
    }
    ARRAY_SORT(*lags, admin_compare_partitions);
    if (!list_log_ends(client, arena, ADMIN_KEYS(arena, *lags), &ends)) {
        return false;
    }
    EACH(lag, *lags) {
        const struct partition_offset *offset = ADMIN_FIND(committed, lag->key);
        assert(offset != NULL || lag->member != NULL);
        lag->committed = offset != NULL ? offset->offset : -1;
        lag->leader_epoch = offset != NULL ? offset->leader_epoch : -1;
        lag->log_end = offset_of(ends, lag->key);
    }
    return true;
}

static bool check_partitions(struct client *client, struct arena *arena,
                             struct topic_partitions keys)
{
    struct topic_infos topics;
    struct strings missing = {0};
    struct strings leaderless = {0};
    if (!admin_describe_topics(client, arena, admin_topic_names(arena, keys), &topics)) {
        return false;
    }
    EACH(key, keys) {
        const struct partition_info *partition = find_partition(topics, *key);
        if (partition == NULL || partition->leader < 0) {
            strings_add(arena, partition == NULL ? &missing : &leaderless,
                        admin_partition_name(arena, *key));
        }
    }
    if (missing.count > 0) {
        return failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                           "The partitions \"%s\" do not exist", strings_join(arena, missing, ","));
    }
    return leaderless.count == 0 ||
           failure_set(client_last_failure(client), KAFKA_LEADER_NOT_AVAILABLE,
                       "The partitions \"%s\" have no leader",
                       strings_join(arena, leaderless, ","));
}

static void complete_step(struct reset_step *step, enum reset_kind kind, int64_t value,
                          int64_t start, int64_t end)
{
    assert(start >= -1 && end >= -1);
    switch (kind) {
    case RESET_TO_EARLIEST:
    case RESET_TO_LATEST:
        step->requested = kind == RESET_TO_EARLIEST ? start : end;
        break;
    case RESET_TO_CURRENT:
        step->requested = step->committed >= 0 ? step->committed : end;
        break;
    case RESET_SHIFT_BY:
        assert(step->committed >= 0);
        step->requested = value > INT64_MAX - step->committed ? INT64_MAX : step->committed + value;
        break;
    case RESET_TO_TIME:
    case RESET_TO_OFFSETS:
        break;
    }
    step->offset = step->requested;
    if (kind == RESET_TO_TIME) {
        step->offset = step->requested >= 0 ? step->requested : end;
    } else if (kind == RESET_TO_OFFSETS || kind == RESET_SHIFT_BY) {
        step->offset = step->offset > end ? end : step->offset < start ? start : step->offset;
    }
}

bool admin_plan_reset(struct client *client, struct arena *arena,
                      struct partition_offsets committed, enum reset_kind kind, int64_t value,
                      struct reset_plan plan)
{
    assert(kind != RESET_TO_TIME || value >= 0);
    struct topic_partitions keys = ADMIN_KEYS(arena, plan);
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct partition_offsets timed = {0};
    /* The end comes before the time, so that a record that arrives in between is not skipped. */
    if (!check_partitions(client, arena, keys) ||
        !admin_require_offsets(client, arena, keys, ADMIN_EARLIEST, &starts) ||
        !admin_require_offsets(client, arena, keys, ADMIN_LATEST, &ends) ||
        (kind == RESET_TO_TIME && !admin_require_offsets(client, arena, keys, value, &timed))) {
        return false;
    }
    EACH(step, plan) {
        step->committed = offset_of(committed, step->key);
        if (kind == RESET_SHIFT_BY && step->committed < 0) {
            return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                               "Cannot shift offset for partition %s since there is no current "
                               "committed offset",
                               admin_partition_name(arena, step->key));
        }
        if (kind == RESET_TO_TIME) {
            step->requested = offset_of(timed, step->key);
        }
        complete_step(step, kind, value, offset_of(starts, step->key), offset_of(ends, step->key));
    }
    return true;
}

bool admin_execute_reset(struct client *client, struct arena *arena, const char *group,
                         struct reset_plan plan)
{
    return admin_commit_offsets(client, arena, group, plan, true);
}

bool admin_commit_offsets(struct client *client, struct arena *arena, const char *group,
                          struct reset_plan plan, bool is_reset)
{
    assert(group != NULL);
    struct offset_commit_request request = offset_commit_request_default;
    struct offset_commit_response response = {0};
    request.group_id = view_text(group);
    request.is_reset = is_reset;
    EACH(step, plan) {
        struct offset_commit_request_offset_commit_request_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, step->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct offset_commit_request_offset_commit_request_partition){
                step->key.partition, step->offset, -1, -1,
                step->metadata != NULL ? view_text(step->metadata) : VIEW_EMPTY};
    }
    const struct call call = {
        TO_COORDINATOR(group),
        {API_OFFSET_COMMIT, &request, .max_version = LAST_OFFSET_COMMIT_BY_NAME},
        &response,
        arena};
    if (plan.count > 0 && !client_call(client, &call)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(result, topic->partitions) {
            if (!client_check(client, result->error_code, VIEW_NULL)) {
                return false;
            }
        }
    }
    return true;
}

bool admin_delete_offsets(struct client *client, struct arena *arena, const char *group,
                          struct topic_partitions partitions, struct partition_results *results)
{
    assert(group != NULL);
    struct offset_delete_request request = {view_text(group)};
    struct offset_delete_response response;
    EACH(key, partitions) {
        struct offset_delete_request_offset_delete_request_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, key->topic);
        ADMIN_PUSH(arena, topic->partitions)->partition_index = key->partition;
    }
    if (!client_request(client, TO_COORDINATOR(group), API_OFFSET_DELETE, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    *results = (struct partition_results){0};
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(result, topic->partitions) {
            admin_add_result(arena, results, topic->name, result->partition_index,
                             result->error_code, VIEW_NULL);
        }
    }
    ARRAY_SORT(*results, admin_compare_partitions);
    return true;
}
