/* The lag and the resets of groups, with OffsetCommit and OffsetDelete in versions that name
 * topics. */
#include "client/admin/group_offsets.h"

#include <assert.h>

#include "client/admin/topics.h"
#include "messages/offset_commit.h"
#include "messages/offset_delete.h"

enum { LAST_OFFSET_COMMIT_BY_NAME = 9 };

struct partition_offsets admin_offsets_of(struct arena *arena, const struct group_commits *commits)
{
    struct partition_offsets offsets = {0};
    EACH(found, *commits) {
        if (found->error == KAFKA_NONE && found->offset >= 0) {
            *ARRAY_PUSH(arena, offsets) = (struct partition_offset){
                found->key,
                found->offset,
                found->leader_epoch,
                .metadata = found->metadata.length > 0 ? text_of(arena, found->metadata) : NULL,
            };
        }
    }
    return offsets;
}

bool admin_committed_offsets(struct client *client, struct arena *arena, const char *group,
                             struct partition_offsets *offsets)
{
    assert(group != NULL);
    const struct group_commits *commits =
        admin_read_commits(client, arena, (struct strings){&group, 1});
    *offsets = admin_offsets_of(arena, commits);
    return client_check_failure(client, commits->failure);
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

/* The offsets of those partitions that have a leader. `starts` may be null. */
static bool list_log_offsets(struct client *client, struct arena *arena,
                             struct topic_partitions keys, struct partition_offsets *starts,
                             struct partition_offsets *ends)
{
    admin_sort_unique(&keys);
    struct strings names = admin_topic_names(arena, keys);
    struct topic_infos topics = {0};
    struct topic_partitions led = {0};
    if (names.count > 0 && !client_fetch_topics(client, &names, arena, &topics)) {
        return false;
    }
    EACH(key, keys) {
        const struct partition_info *partition = find_partition(topics, *key);
        if (partition != NULL && partition->leader >= 0) {
            *ARRAY_PUSH(arena, led) = *key;
        }
    }
    return admin_list_offsets(client, arena, led, ADMIN_LATEST, ends) &&
           (starts == NULL || admin_list_offsets(client, arena, led, ADMIN_EARLIEST, starts));
}

/* The rows without the offsets of the logs. */
static struct partition_lags rows_of(struct arena *arena, const struct group_description *group,
                                     const struct group_commits *commits)
{
    struct partition_offsets committed = admin_offsets_of(arena, commits);
    struct partition_lags lags = {.failure = commits->failure};
    EACH(member, group->members) {
        EACH(key, member->assignment) {
            *ARRAY_PUSH(arena, lags) = (struct partition_lag){*key, .member = member};
        }
    }
    ARRAY_SORT(lags, admin_compare_partitions);
    const struct partition_lags assigned = lags;
    EACH(offset, committed) {
        if (ADMIN_FIND(assigned, offset->key) == NULL) {
            ARRAY_PUSH(arena, lags)->key = offset->key;
        }
    }
    ARRAY_SORT(lags, admin_compare_partitions);
    EACH(lag, lags) {
        const struct partition_offset *offset = ADMIN_FIND(committed, lag->key);
        lag->committed = offset != NULL ? offset->offset : -1;
        lag->leader_epoch = offset != NULL ? offset->leader_epoch : -1;
    }
    return lags;
}

/* A partition's failure becomes that of each group that reads it. */
static int64_t log_offset(struct partition_offsets offsets, struct topic_partition key,
                          struct failure *failure)
{
    const struct partition_offset *found = ADMIN_FIND(offsets, key);
    if (found != NULL && failure->code == KAFKA_NONE) {
        *failure = found->failure;
    }
    return found != NULL && found->offset >= 0 ? found->offset : -1;
}

static bool has_commits(const struct group_description *group)
{
    return group->failure.code == KAFKA_NONE && group->type != GROUP_TYPE_SHARE;
}

struct partition_lags *admin_group_lags(struct client *client, struct arena *arena,
                                        const struct group_description *groups, int32_t count,
                                        bool with_log_starts)
{
    struct partition_lags *all = ARRAY_NEW(arena, count, struct partition_lags);
    struct strings ids = {0};
    struct topic_partitions keys = {0};
    EACH_OF(group, groups, count) {
        if (has_commits(group)) {
            strings_add(arena, &ids, group->id);
        }
    }
    const struct group_commits *commits = admin_read_commits(client, arena, ids);
    for (int32_t i = 0; i < count; i++) {
        all[i] = has_commits(&groups[i]) ? rows_of(arena, &groups[i], commits++)
                                         : (struct partition_lags){.failure = groups[i].failure};
        EACH(lag, all[i]) {
            *ARRAY_PUSH(arena, keys) = lag->key;
        }
    }
    struct partition_offsets starts = {0};
    struct partition_offsets ends = {0};
    struct failure failure =
        list_log_offsets(client, arena, keys, with_log_starts ? &starts : NULL, &ends)
            ? (struct failure){0}
            : client_copy_failure(client, arena);
    EACH_OF(lags, all, count) {
        EACH(lag, *lags) {
            lags->failure = lags->failure.code != KAFKA_NONE ? lags->failure : failure;
            lag->log_end = log_offset(ends, lag->key, &lags->failure);
            lag->log_start = log_offset(starts, lag->key, &lags->failure);
        }
    }
    return all;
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

bool admin_read_bounds(struct client *client, struct arena *arena, struct topic_partitions keys,
                       struct reset_bounds *bounds)
{
    assert(bounds->kind != RESET_TO_TIME || bounds->value >= 0);
    admin_sort_unique(&keys);
    /* The end comes before the time, so that a record that arrives in between is not skipped. */
    return check_partitions(client, arena, keys) &&
           admin_require_offsets(client, arena, keys, ADMIN_EARLIEST, &bounds->starts) &&
           admin_require_offsets(client, arena, keys, ADMIN_LATEST, &bounds->ends) &&
           (bounds->kind != RESET_TO_TIME ||
            admin_require_offsets(client, arena, keys, bounds->value, &bounds->timed));
}

bool admin_complete_reset(struct client *client, struct arena *arena,
                          const struct reset_bounds *bounds, struct partition_offsets committed,
                          struct reset_plan plan)
{
    enum reset_kind kind = bounds->kind;
    EACH(step, plan) {
        step->committed = offset_of(committed, step->key);
        if (kind == RESET_SHIFT_BY && step->committed < 0) {
            return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                               "Cannot shift offset for partition %s since there is no current "
                               "committed offset",
                               admin_partition_name(arena, step->key));
        }
        if (kind == RESET_TO_TIME) {
            step->requested = offset_of(bounds->timed, step->key);
        }
        complete_step(step, kind, bounds->value, offset_of(bounds->starts, step->key),
                      offset_of(bounds->ends, step->key));
    }
    return true;
}

bool admin_plan_reset(struct client *client, struct arena *arena,
                      struct partition_offsets committed, enum reset_kind kind, int64_t value,
                      struct reset_plan plan)
{
    struct reset_bounds bounds = {kind, value};
    return admin_read_bounds(client, arena, ADMIN_KEYS(arena, plan), &bounds) &&
           admin_complete_reset(client, arena, &bounds, committed, plan);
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
