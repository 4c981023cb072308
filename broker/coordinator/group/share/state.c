/* The table of a share group's topics, its record, and the calls that create and delete state. */
#include "broker/coordinator/group/share/state.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "messages/delete_share_group_state.h"
#include "messages/initialize_share_group_state.h"

#define STORED_PARTITIONS share_group_state_partition_metadata_value_topic_partitions_info
#define STORED_TOPIC share_group_state_partition_metadata_value_topic_info

enum { PARTITION_INDEX_MAX = 1 << 20, INITIALIZE_RETRY_MS = 1000 };

void share_state_open(struct modern_group *group)
{
    assert(group->share == NULL);
    group->share = state_new(1, sizeof *group->share);
}

void share_topic_remove(struct modern_group *group, struct share_topic *topic)
{
    assert(group->share->topics != NULL);
    HASH_DEL(group->share->topics, topic);
    coordinator_text_free(&topic->name);
    state_free(topic->partitions);
    state_free(topic);
    group->needs_refresh = true;
}

void share_state_close(struct modern_group *group)
{
    assert(group->share->admin == NULL);
    while (group->share->topics != NULL) {
        share_topic_remove(group, group->share->topics);
    }
    state_free(group->share);
}

struct share_topic *share_topic(const struct modern_group *group, struct uuid id)
{
    struct share_topic *topic;
    HASH_FIND(hh, group->share->topics, id.bytes, UUID_BYTES, topic);
    return topic;
}

struct share_topic *share_topic_make(struct modern_group *group, struct uuid id, struct view name,
                                     int32_t partition_count)
{
    assert(partition_count >= 0 && name.data != NULL);
    struct share_topic *topic = share_topic(group, id);
    if (topic == NULL) {
        topic = state_new(1, sizeof *topic);
        topic->id = id;
        topic->name = coordinator_text_copy(name);
        HASH_ADD(hh, group->share->topics, id, UUID_BYTES, topic);
    }
    if (topic->is_deleting) {
        topic->is_deleting = false;
        topic->count = 0;
        topic->first_count = 0;
    }
    if (topic->count < partition_count) {
        topic->partitions = state_resize(topic->partitions, (size_t)partition_count, 1);
        memset(topic->partitions + topic->count, SHARE_ABSENT,
               (size_t)(partition_count - topic->count));
        topic->count = partition_count;
    }
    return topic;
}

int32_t share_topic_ready_count(const struct share_topic *topic)
{
    int32_t count = 0;
    while (topic != NULL && !topic->is_deleting && count < topic->count &&
           topic->partitions[count] == SHARE_INITIALIZED) {
        count++;
    }
    return count;
}

static struct STORED_PARTITIONS *list_in_state(const struct modern_group *group,
                                               enum share_partition_state state,
                                               struct arena *arena, int32_t *count)
{
    struct STORED_PARTITIONS *list =
        arena_take_unbounded(arena, HASH_COUNT(group->share->topics), sizeof *list);
    *count = 0;
    for (const struct share_topic *at = group->share->topics; at != NULL; at = at->hh.next) {
        struct STORED_PARTITIONS one = {at->id, at->name,
                                        arena_take_unbounded(arena, at->count, sizeof(int32_t))};
        for (int32_t p = 0; p < at->count && !at->is_deleting; p++) {
            if (at->partitions[p] == state) {
                one.partitions[one.partitions_count++] = p;
            }
        }
        if (one.partitions_count > 0) {
            list[(*count)++] = one;
        }
    }
    return list;
}

void share_state_save(struct modern_group *group)
{
    assert(!group->is_ending);
    struct arena arena;
    struct share_group_state_partition_metadata_value value = {0};
    arena_init_unbounded(&arena);
    value.initializing_topics =
        list_in_state(group, SHARE_INITIALIZING, &arena, &value.initializing_topics_count);
    value.initialized_topics =
        list_in_state(group, SHARE_INITIALIZED, &arena, &value.initialized_topics_count);
    value.deleting_topics = arena_take_unbounded(&arena, HASH_COUNT(group->share->topics),
                                                 sizeof *value.deleting_topics);
    for (const struct share_topic *at = group->share->topics; at != NULL; at = at->hh.next) {
        if (at->is_deleting) {
            value.deleting_topics[value.deleting_topics_count++] =
                (struct STORED_TOPIC){at->id, at->name};
        }
    }
    modern_save(group, share_group_state_partition_metadata_key_type.id, VIEW_NULL,
                &share_group_state_partition_metadata_value_type, &value);
    group->share->saved_changes = group->changes;
    group->needs_refresh = true;
    arena_free(&arena);
}

static void load_in_state(struct modern_group *group, const struct STORED_PARTITIONS *list,
                          int32_t count, enum share_partition_state state)
{
    for (int32_t t = 0; t < count; t++) {
        for (int32_t i = list[t].partitions_count; i > 0; i--) {
            int32_t p = list[t].partitions[i - 1];
            if (p >= 0 && p < PARTITION_INDEX_MAX) {
                share_topic_make(group, list[t].topic_id, list[t].topic_name, p + 1)
                    ->partitions[p] = (uint8_t)state;
            }
        }
    }
}

void share_state_load(struct modern_group *group, struct view record)
{
    assert(group->share->topics == NULL);
    struct arena arena;
    struct share_group_state_partition_metadata_value value;
    arena_init_unbounded(&arena);
    record_value_decode(&share_group_state_partition_metadata_value_type, record, &arena, &value);
    load_in_state(group, value.initializing_topics, value.initializing_topics_count,
                  SHARE_INITIALIZING);
    load_in_state(group, value.initialized_topics, value.initialized_topics_count,
                  SHARE_INITIALIZED);
    /* The record lacks first_count. A topic with no initialized partition is new to the group. */
    for (struct share_topic *at = group->share->topics; at != NULL; at = at->hh.next) {
        bool is_new = memchr(at->partitions, SHARE_INITIALIZED, (size_t)at->count) == NULL;
        at->first_count = is_new ? at->count : 0;
    }
    for (int32_t t = 0; t < value.deleting_topics_count; t++) {
        const struct STORED_TOPIC *in = &value.deleting_topics[t];
        share_topic_make(group, in->topic_id, in->topic_name, 0)->is_deleting = true;
    }
    arena_free(&arena);
}

void share_forget_topic(struct modern_group *group, struct uuid id)
{
    struct share_topic *topic = share_topic(group, id);
    if (topic != NULL) {
        share_topic_remove(group, topic);
        share_state_save(group);
    }
}

bool share_state_scan(struct modern_group *group)
{
    assert(group->ticket == 0 && !group->needs_refresh);
    bool has_changed = false;
    bool has_work = false;
    for (const struct subscribed_name *at = group->names; at != NULL; at = at->hh.next) {
        struct share_topic *topic = share_topic(group, at->id);
        if (share_topic_ready_count(topic) >= at->partition_count) {
            continue;
        }
        bool is_new = topic == NULL || topic->is_deleting;
        topic = share_topic_make(group, at->id, at->name, at->partition_count);
        topic->first_count = is_new ? at->partition_count : topic->first_count;
        for (int32_t p = 0; p < at->partition_count; p++) {
            if (topic->partitions[p] == SHARE_ABSENT) {
                topic->partitions[p] = SHARE_INITIALIZING;
                has_changed = true;
            }
        }
        has_work = true;
    }
    if (has_changed) {
        share_state_save(group);
    }
    return has_work;
}

/* As in Kafka (KAFKA-20742), share.auto.offset.reset applies only to a topic that is new to the
 * group. With `latest`, it would skip the first records of an added partition. */
static void initialize(struct modern_group *group)
{
    assert(group->share->admin == NULL);
    struct arena arena;
    arena_init_unbounded(&arena);
    struct initialize_share_group_state_request request = {.group_id = group->id};
    const struct STORED_PARTITIONS *list =
        list_in_state(group, SHARE_INITIALIZING, &arena, &request.topics_count);
    request.topics = arena_take_unbounded(&arena, request.topics_count, sizeof *request.topics);
    for (int32_t t = 0; t < request.topics_count; t++) {
        int32_t first_count = share_topic(group, list[t].topic_id)->first_count;
        struct initialize_share_group_state_request_partition_data *partitions =
            arena_take_unbounded(&arena, list[t].partitions_count, sizeof *partitions);
        for (int32_t i = 0; i < list[t].partitions_count; i++) {
            partitions[i] = (struct initialize_share_group_state_request_partition_data){
                .partition = list[t].partitions[i],
                .state_epoch = group->epoch,
                .start_offset = list[t].partitions[i] < first_count ? -1 : 0};
        }
        request.topics[t] = (struct initialize_share_group_state_request_initialize_state_data){
            list[t].topic_id, partitions, list[t].partitions_count};
    }
    if (request.topics_count > 0) {
        group->share->remote_api = API_INITIALIZE_SHARE_GROUP_STATE;
        modern_call_remote(group, API_INITIALIZE_SHARE_GROUP_STATE, &request, NULL);
    }
    arena_free(&arena);
}

void share_state_committed(struct modern_group *group)
{
    struct share_state *share = group->share;
    if (share->needs_call && share->saved_changes <= group->appended_changes &&
        group->ticket == 0) {
        share->needs_call = false;
        if (group->members != NULL) {
            initialize(group);
        }
    }
}

void share_forget_request(struct modern_group *group)
{
    if (group->share != NULL) {
        group->share->admin = NULL;
    }
}

void share_state_delete(struct modern_group *group)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    struct delete_share_group_state_request request = {
        .group_id = group->id,
        .topics =
            arena_take_unbounded(&arena, HASH_COUNT(group->share->topics), sizeof *request.topics)};
    for (const struct share_topic *at = group->share->topics; at != NULL; at = at->hh.next) {
        struct coordinator_topic known = {0};
        if (!at->is_deleting) {
            continue;
        }
        (void)modern_topic_by_id(group->all, at->id, &known);
        struct delete_share_group_state_request_partition_data *partitions =
            arena_take_unbounded(&arena, known.partition_count, sizeof *partitions);
        for (int32_t p = 0; p < known.partition_count; p++) {
            partitions[p].partition = p;
        }
        request.topics[request.topics_count++] =
            (struct delete_share_group_state_request_delete_state_data){at->id, partitions,
                                                                        known.partition_count};
    }
    assert(request.topics_count > 0 && modern_is_committed(group));
    group->share->remote_api = API_DELETE_SHARE_GROUP_STATE;
    modern_call_remote(group, API_DELETE_SHARE_GROUP_STATE, &request, NULL);
    arena_free(&arena);
}

static void initialized(struct modern_group *group,
                        const struct initialize_share_group_state_response *response)
{
    bool has_failed = response == NULL;
    bool has_changed = false;
    for (int32_t t = 0; response != NULL && t < response->results_count; t++) {
        struct share_topic *topic = share_topic(group, response->results[t].topic_id);
        for (int32_t i = 0; topic != NULL && i < response->results[t].partitions_count; i++) {
            int32_t p = response->results[t].partitions[i].partition;
            if (response->results[t].partitions[i].error_code != KAFKA_NONE) {
                has_failed = true;
            } else if (p >= 0 && p < topic->count && topic->partitions[p] == SHARE_INITIALIZING) {
                topic->partitions[p] = SHARE_INITIALIZED;
                has_changed = true;
            }
        }
    }
    if (has_changed) {
        share_state_save(group);
        group->assignment_ms = 0;
    }
    if (has_failed) {
        int64_t wait_ms =
            modern_number(group->all, group->id, CONFIG_GROUP_SHARE_INITIALIZE_RETRY_INTERVAL_MS);
        group->share->next_scan_ms =
            modern_now(group) + (wait_ms < INITIALIZE_RETRY_MS ? wait_ms : INITIALIZE_RETRY_MS);
    }
}

static void deleted(struct modern_group *group,
                    const struct delete_share_group_state_response *response)
{
    assert(group->share->remote_api == API_DELETE_SHARE_GROUP_STATE);
    for (int32_t t = 0; response != NULL && t < response->results_count; t++) {
        struct share_topic *topic = share_topic(group, response->results[t].topic_id);
        bool is_gone = topic != NULL && topic->is_deleting;
        for (int32_t i = 0; i < response->results[t].partitions_count; i++) {
            is_gone = is_gone && response->results[t].partitions[i].error_code == KAFKA_NONE;
        }
        if (is_gone) {
            share_topic_remove(group, topic);
        }
    }
    share_state_save(group);
}

void share_state_call_done(struct modern_group *group, const void *response)
{
    struct share_state *share = group->share;
    struct modern_call *admin = share->admin;
    assert(!group->is_ending);
    share->admin = NULL;
    share->needs_scan = true;
    if (share->remote_api == API_INITIALIZE_SHARE_GROUP_STATE) {
        initialized(group, response);
    } else {
        deleted(group, response);
    }
    if (admin != NULL) {
        share_admin_done(group, admin, response);
    }
}

bool share_is_busy(const struct modern_group *group, const struct modern_call *call)
{
    if (group->share == NULL || group->ticket == 0) {
        return false;
    }
    return call->api != API_SHARE_GROUP_HEARTBEAT || group->members == NULL;
}
