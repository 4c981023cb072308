/* The outcomes come with the group's offsets, and the filter from its configuration. */
#include "client/admin/steering/queue.h"

#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/extensions.h"
#include "client/admin/topics.h"
#include "messages/steering.h"

/* A broker may send any number. */
static void add_counts(struct share_outcomes *sum, const struct share_outcomes *more)
{
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        if (more->counts[i] > 0 && more->counts[i] < INT64_MAX / SHARE_OUTCOMES - sum->counts[i]) {
            sum->counts[i] += more->counts[i];
        }
    }
}

static void add_row(json_t *rows, const char *topic, const struct share_outcomes *outcomes)
{
    static const struct share_outcomes none;
    if (memcmp(outcomes, &none, sizeof none) == 0) {
        return;
    }
    json_t *row = json_pack("{so}", "topic", json_of_string(topic));
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        json_object_set_new(row, share_outcome_name(i), json_integer(outcomes->counts[i]));
    }
    json_array_append_new(rows, row);
}

static const char *filter_of(struct client *client, struct arena *arena, const char *group)
{
    struct resource_configs configs;
    if (!admin_describe_configs(client, arena, ADMIN_GROUP, (struct strings){&group, 1}, false,
                                &configs)) {
        return NULL;
    }
    return admin_config_value(configs.items, "ottla.share.filter");
}

void admin_add_outcomes(struct client *client, struct arena *arena,
                        const struct group_status *status, json_t *description)
{
    if (status->group.type != GROUP_TYPE_SHARE) {
        return;
    }
    struct share_outcomes total = {0};
    struct share_outcomes topic = {0};
    json_t *rows = json_array();
    EACH(offset, status->shared) {
        add_counts(&total, &offset->outcomes);
        add_counts(&topic, &offset->outcomes);
        if (offset + 1 == status->shared.items + status->shared.count ||
            strcmp(offset[1].key.topic, offset->key.topic) != 0) {
            add_row(rows, offset->key.topic, &topic);
            topic = (struct share_outcomes){0};
        }
    }
    const char *filter = filter_of(client, arena, status->group.id);
    if (filter != NULL && filter[0] != 0) {
        const int64_t *counts = total.counts;
        json_object_set_new(description, "filter", json_of_string(filter));
        json_object_set_new(description, "matched",
                            json_integer(counts[SHARE_OUTCOME_ACCEPTED] +
                                         counts[SHARE_OUTCOME_REJECTED] +
                                         counts[SHARE_OUTCOME_GIVEN_UP]));
        json_object_set_new(description, "filtered", json_integer(counts[SHARE_OUTCOME_FILTERED]));
    }
    json_object_set_new(description, "outcomes", rows);
}

static const struct share_offset *find_offset(struct share_offsets offsets,
                                              const struct topic_partition *key)
{
    return offsets.count > 0 ? bsearch(key, offsets.items, (size_t)offsets.count,
                                       sizeof *offsets.items, admin_compare_partitions)
                             : NULL;
}

bool admin_skip_job(struct client *client, struct arena *arena, const struct group_status *status,
                    struct topic_partition key, int64_t offset)
{
    const char *group = status->group.id;
    const struct share_offset *state = find_offset(status->shared, &key);
    if (state != NULL && !client_check(client, state->error_code, VIEW_NULL)) {
        return false;
    }
    if (state == NULL || state->start < 0) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                           "The group has not read %s.", admin_partition_name(arena, key));
    }
    const struct skip_share_record_request request = {view_text(group), view_text(key.topic),
                                                      key.partition, offset};
    struct skip_share_record_response response;
    const struct call call = {
        TO_LEADER(key.topic, key.partition), {API_SKIP_SHARE_RECORD, &request}, &response, arena};
    return admin_call_extension(client, &call, "The partition's leader cannot skip a record") &&
           client_check(client, response.error_code, response.error_message);
}

/* -1 if the leader does not say. */
static int64_t ask_complete_count(struct client *client, struct arena *arena, const char *group,
                                  const struct reset_step *step)
{
    const struct skip_share_record_request request = {view_text(group), view_text(step->key.topic),
                                                      step->key.partition, step->offset, true};
    struct skip_share_record_response response;
    const struct call call = {TO_LEADER(step->key.topic, step->key.partition),
                              {API_SKIP_SHARE_RECORD, &request},
                              &response,
                              arena};
    bool is_known = client_call_once(client, &call, client_retry_start(client).deadline) &&
                    response.error_code == KAFKA_NONE;
    return is_known ? response.complete_count : -1;
}

/* The lag gives the number of complete offsets, but not which of them lie behind a later one. */
bool admin_count_reopened(struct client *client, struct arena *arena, const char *group,
                          struct reset_plan plan)
{
    struct share_offsets offsets;
    struct partition_offsets ends;
    if (!admin_require_offsets(client, arena, ADMIN_KEYS(arena, plan), ADMIN_LATEST, &ends) ||
        !admin_share_offsets(client, arena, group, &offsets)) {
        return false;
    }
    bool may_ask = true;
    EACH(step, plan) {
        const struct share_offset *state = find_offset(offsets, &step->key);
        if (state == NULL || state->start < 0) {
            continue;
        }
        int64_t end = ends.items[step - plan.items].offset;
        int64_t complete = end - min_i64(step->offset, state->start) - max_i64(state->lag, 0);
        step->reopened = max_i64(0, min_i64(complete, end - step->offset));
        if (may_ask && step->reopened > 0 && step->offset > state->start) {
            int64_t count = ask_complete_count(client, arena, group, step);
            may_ask = count >= 0;
            step->reopened = may_ask ? count : step->reopened;
        }
    }
    return true;
}
