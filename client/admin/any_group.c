/* Each type of group has its own requests; a coordinator reports the others as not found. */
#include "client/admin/any_group.h"

#include <assert.h>
#include <strings.h>

#include "base/min_max.h"
#include "client/admin/steering/forced_seek.h"
#include "client/admin/steering/queue.h"
#include "client/admin/streams_groups.h"
#include "client/admin/topics.h"
#include "protocol/replay_group.h"

static const char *const type_names[] = {[GROUP_TYPE_CLASSIC] = "classic",
                                         [GROUP_TYPE_CONSUMER] = "consumer",
                                         [GROUP_TYPE_SHARE] = "share",
                                         [GROUP_TYPE_STREAMS] = "streams"};

enum { TYPE_COUNT = sizeof type_names / sizeof *type_names };

const char *admin_group_type_name(enum group_type type)
{
    assert((int)type < TYPE_COUNT);
    return type_names[type];
}

enum group_type admin_group_type(const struct group_listing *listing)
{
    for (int i = 0; i < TYPE_COUNT; i++) {
        if (strcasecmp(listing->type, type_names[i]) == 0) {
            return (enum group_type)i;
        }
    }
    return GROUP_TYPE_CLASSIC;
}

int64_t admin_partition_lag(const struct partition_lag *lag)
{
    if (lag->committed < 0 || lag->log_end < 0) {
        return -1;
    }
    return lag->log_end > lag->committed ? lag->log_end - lag->committed : 0;
}

static void add_lag(struct total_lag *total, int64_t part, bool is_unknown)
{
    total->is_partial = total->is_partial || is_unknown;
    if (part >= 0) {
        total->at_least += min_i64(part, INT64_MAX - total->at_least);
        total->has_offsets = true;
    }
}

struct total_lag admin_total_lag(const struct group_status *status)
{
    struct total_lag total = {0};
    EACH(lag, status->lags) {
        add_lag(&total, admin_partition_lag(lag), lag->committed >= 0 && lag->log_end < 0);
    }
    EACH(offset, status->shared) {
        add_lag(&total, offset->lag,
                offset->error_code != KAFKA_NONE || (offset->start >= 0 && offset->lag < 0));
    }
    return total;
}

void total_lag_to_json(struct total_lag total, json_t *object)
{
    bool is_known = total.has_offsets && !total.is_partial;
    json_object_set_new(object, "lag", json_of_number(is_known ? total.at_least : -1));
    if (total.is_partial) {
        json_object_set_new(object, "lag_at_least", json_integer(total.at_least));
    }
}

bool admin_is_replay_group(const char *id)
{
    return text_starts_with(id, REPLAY_GROUP_PREFIX);
}

static struct group_description *describe_as(struct client *client, struct arena *arena,
                                             struct strings ids, enum group_type type)
{
    switch (type) {
    case GROUP_TYPE_CLASSIC:
        return admin_describe_classic_groups(client, arena, ids);
    case GROUP_TYPE_CONSUMER:
        return admin_describe_groups(client, arena, ids);
    case GROUP_TYPE_SHARE:
        return admin_describe_share_groups(client, arena, ids);
    case GROUP_TYPE_STREAMS:
        break;
    }
    const struct streams_description *streams =
        admin_describe_streams_groups(client, arena, ids, false);
    struct group_description *groups = ARRAY_NEW(arena, ids.count, struct group_description);
    for (int32_t i = 0; i < ids.count; i++) {
        groups[i] = streams[i].group;
    }
    return groups;
}

/* FAILURE_ARGUMENT: a classic group of another protocol, such as Kafka Connect's. */
static bool may_have_other_type(const struct group_description *group)
{
    int code = group->failure.code;
    return code == KAFKA_GROUP_ID_NOT_FOUND || code == KAFKA_UNSUPPORTED_VERSION ||
           code == FAILURE_ARGUMENT;
}

static struct group_description *describe_any(struct client *client, struct arena *arena,
                                              const struct group_listing *listings, int32_t count)
{
    struct group_description *groups = ARRAY_NEW(arena, count, struct group_description);
    enum group_type *first = ARRAY_NEW(arena, count, enum group_type);
    for (int32_t i = 0; i < count; i++) {
        groups[i].failure.code = KAFKA_GROUP_ID_NOT_FOUND;
        first[i] = admin_group_type(&listings[i]);
    }
    for (int step = 0; step < TYPE_COUNT * TYPE_COUNT; step++) {
        int type = step % TYPE_COUNT;
        struct strings ids = {0};
        struct ints places = {0};
        for (int32_t i = 0; i < count; i++) {
            if (may_have_other_type(&groups[i]) &&
                ((int)first[i] + step / TYPE_COUNT) % TYPE_COUNT == type) {
                strings_add(arena, &ids, listings[i].id);
                ints_add(arena, &places, i);
            }
        }
        const struct group_description *found =
            describe_as(client, arena, ids, (enum group_type)type);
        EACH(place, places) {
            groups[*place] = *found++;
        }
    }
    EACH_OF(group, groups, count) {
        if (may_have_other_type(group)) {
            group->failure = (struct failure){KAFKA_GROUP_ID_NOT_FOUND,
                                              text_format(arena, "Group %s not found.", group->id)};
        }
    }
    return groups;
}

static bool has_share_offsets(const struct group_description *group)
{
    return group->failure.code == KAFKA_NONE && group->type == GROUP_TYPE_SHARE;
}

struct group_status *admin_group_statuses(struct client *client, struct arena *arena,
                                          const struct group_listing *groups, int32_t count)
{
    const struct group_description *described = describe_any(client, arena, groups, count);
    const struct partition_lags *lags = admin_group_lags(client, arena, described, count, false);
    struct strings share_ids = {0};
    EACH_OF(group, described, count) {
        if (has_share_offsets(group)) {
            strings_add(arena, &share_ids, group->id);
        }
    }
    const struct share_offsets *shared = admin_list_share_offsets(client, arena, share_ids);
    struct group_status *statuses = ARRAY_NEW(arena, count, struct group_status);
    for (int32_t i = 0; i < count; i++) {
        struct group_status *status = &statuses[i];
        *status = (struct group_status){described[i], lags[i]};
        status->group.failure = lags[i].failure;
        if (has_share_offsets(&described[i])) {
            status->shared = *shared++;
            status->group.failure = status->shared.failure;
        }
    }
    return statuses;
}

bool admin_group_status(struct client *client, struct arena *arena, const char *id,
                        enum group_type likely, struct group_status *status)
{
    *status =
        *admin_group_statuses(client, arena, &(struct group_listing){id, type_names[likely]}, 1);
    return client_check_failure(client, status->group.failure);
}

static bool choose_partitions(struct client *client, struct arena *arena, struct strings names,
                              struct partition_offsets committed, struct topic_partitions *keys)
{
    struct topic_infos topics;
    if (names.count == 0) {
        *keys = ADMIN_KEYS(arena, committed);
    } else {
        strings_sort_unique(&names);
        if (!admin_describe_topics(client, arena, names, &topics)) {
            return false;
        }
        *keys = admin_partitions_of(arena, topics);
    }
    admin_sort_unique(keys);
    return true;
}

static bool plan_seek(struct client *client, struct arena *arena, const struct group_seek *seek,
                      struct partition_offsets committed, struct reset_plan *plan)
{
    struct topic_partitions keys;
    assert(plan->count == 0);
    if (!choose_partitions(client, arena, seek->topics, committed, &keys)) {
        return false;
    }
    EACH(key, keys) {
        if (seek->partition < 0 || seek->partition == key->partition) {
            *ARRAY_PUSH(arena, *plan) = (struct reset_step){*key, seek->value};
        }
    }
    if (keys.count == 0) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                           "The group has no offsets yet; name its topics with %s.",
                           seek->topics_name);
    }
    if (plan->count == 0) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                           "There is no such partition.");
    }
    return admin_plan_reset(client, arena, committed, seek->kind, seek->value, *plan);
}

bool admin_seek_group(struct client *client, struct arena *arena, struct group_seek *seek,
                      struct reset_plan *plan)
{
    const struct group_listing listing = {seek->id, type_names[GROUP_TYPE_CONSUMER]};
    const struct group_description group = *describe_any(client, arena, &listing, 1);
    struct partition_offsets offsets = {0};
    bool exists = client_check_failure(client, group.failure);
    if (!exists && client_failure(client).code != KAFKA_GROUP_ID_NOT_FOUND) {
        return false;
    }
    seek->is_new = !exists;
    bool is_share = exists ? group.type == GROUP_TYPE_SHARE : seek->is_share;
    if (!is_share && seek->is_share) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "It is a %s group.",
                           type_names[group.type]);
    }
    if (exists && !(is_share ? admin_share_start_offsets(client, arena, seek->id, &offsets)
                             : admin_committed_offsets(client, arena, seek->id, &offsets))) {
        return false;
    }
    if (!plan_seek(client, arena, seek, offsets, plan) ||
        (exists && is_share && !admin_count_reopened(client, arena, seek->id, *plan))) {
        return false;
    }
    if (seek->is_dry_run || (is_share ? admin_alter_share_offsets(client, arena, seek->id, *plan)
                                      : admin_execute_reset(client, arena, seek->id, *plan))) {
        return true;
    }
    int code = client_failure(client).code;
    if (seek->is_forced && (code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_NON_EMPTY_GROUP)) {
        return admin_force_reset(client, arena, seek->id, *plan);
    }
    return code == KAFKA_UNKNOWN_MEMBER_ID &&
           failure_set(client_last_failure(client), KAFKA_NON_EMPTY_GROUP,
                       "The group has members. Stop them first.");
}

bool admin_keep_topics(struct group_status *status, struct strings topics)
{
    const struct group_status all = *status;
    status->lags.count = 0;
    status->shared.count = 0;
    EACH(lag, all.lags) {
        if (strings_contain(topics, lag->key.topic)) {
            status->lags.items[status->lags.count++] = *lag;
        }
    }
    EACH(offset, all.shared) {
        if (strings_contain(topics, offset->key.topic)) {
            status->shared.items[status->shared.count++] = *offset;
        }
    }
    return status->lags.count + status->shared.count > 0;
}
