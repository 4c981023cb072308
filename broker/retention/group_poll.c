/* A round takes one topic at a time, and one of its groups at a time. A group without committed
 * offsets may be a share group, so its start offsets are read next. Failures hold the records. */
#include "broker/retention/group_poll.h"

#include <stdlib.h>

#include "base/memory.h"
#include "broker/config/guards.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/runtime.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/admin.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "broker/request/node_call.h"
#include "broker/share_state/state_call.h"
#include "messages/offset_fetch.h"
#include "messages/read_share_group_state_summary.h"

enum { ROUND_INTERVAL_MS = 1000, CALL_TIMEOUT_MS = 2000, OFFSET_FETCH_VERSION = 7 };

struct retention_poll {
    struct shard *shard;
    struct buffer topic_ids; /* struct uuid: the topics with retention groups */
    uint64_t topics_version; /* of that list */
    uint64_t next_round_ms;
    uint64_t retention_ms; /* the shard's retention check that the last round followed */
    bool takes_all;        /* else the round has only urgent partitions */
    size_t next_topic;
    struct shard_task resume;

    struct topic_image *topic; /* in turn; a reference, or null */
    struct arena arena;
    struct retention_groups groups;
    int group;
    int32_t count;
    int32_t *partitions;
    struct slowest_group *slowest;
    struct node_call fetch;
    struct share_state_call summary;
    struct replica_reader reader;
};

static void ask_group(struct retention_poll *poll);

/* Null unless this shard leads it. */
static struct partition *led_partition(const struct shard *shard, const struct topic_image *topic,
                                       int32_t number)
{
    struct partition *partition =
        replicas_partition(shard->replicas, topic_image_group(topic, number)->id, number);
    return retention_hold_applies(partition) ? partition : NULL;
}

/* Where the group will continue; -1: perhaps at the start. After a truncation, other records have
 * the offsets that it read, and it returns to the end of their leader epoch (KIP-320). It resets an
 * offset beyond the log end. */
static int64_t resume_offset(const struct partition *partition, int64_t offset, int32_t epoch)
{
    if (partition == NULL || offset < 0 || offset > replica_end(partition, READ_UNCOMMITTED)) {
        return -1;
    }
    int64_t epoch_end = epoch >= 0 ? partition_epoch_end(partition, epoch).end_offset : -1;
    return epoch_end >= 0 && epoch_end < offset ? epoch_end : offset;
}

static void note_offset(struct retention_poll *poll, int32_t index, int64_t stored, int32_t epoch,
                        bool is_known)
{
    const struct partition *partition =
        led_partition(poll->shard, poll->topic, poll->partitions[index]);
    int64_t offset = is_known ? resume_offset(partition, stored, epoch) : -1;
    if (poll->group == 0 || offset < poll->slowest[index].offset) {
        poll->slowest[index] =
            (struct slowest_group){poll->groups.ids[poll->group], offset, is_known};
    }
}

static void release_topic(struct retention_poll *poll)
{
    topic_image_unref(poll->topic);
    poll->topic = NULL;
}

/* The offsets count only if the list of groups is still the same. */
static void finish_topic(struct retention_poll *poll)
{
    const struct topic_image *now = metadata_topic_by_id(poll->shard->metadata, poll->topic->id);
    bool is_same =
        now != NULL && view_equal(guard_retention_groups(now->overrides, now->override_count).text,
                                  poll->groups.text);
    for (; poll->count > 0 && is_same; poll->count--) {
        int32_t i = poll->count - 1;
        struct partition *partition = led_partition(poll->shard, poll->topic, poll->partitions[i]);
        if (partition != NULL) {
            /* Many clients commit the offset after their last record, which may be a marker's. */
            if (replica_skip_hidden(&poll->reader, partition, &poll->slowest[i].offset) ==
                READ_PENDING) {
                return;
            }
            retention_hold_check(partition, poll->slowest[i]);
        }
        replica_reader_cancel(&poll->reader);
    }
    replica_reader_cancel(&poll->reader);
    release_topic(poll);
    shard_background(poll->shard, &poll->resume);
}

static void read_done(struct replica_reader *reader)
{
    struct retention_poll *poll = container_of(reader, struct retention_poll, reader);
    if (!atomic_load(&poll->shard->broker->closing)) {
        finish_topic(poll);
    }
}

static void next_group(struct retention_poll *poll)
{
    if (++poll->group < poll->groups.count) {
        ask_group(poll);
    } else {
        finish_topic(poll);
    }
}

/* The group holds every partition, so the others need not be asked. */
static void hold_all(struct retention_poll *poll, bool is_known)
{
    for (int32_t i = 0; i < poll->count; i++) {
        note_offset(poll, i, -1, -1, is_known);
    }
    finish_topic(poll);
}

static void summary_done(struct share_state_call *call, const void *message)
{
    struct retention_poll *poll = container_of(call, struct retention_poll, summary);
    const struct read_share_group_state_summary_response *response = message;
    if (atomic_load(&poll->shard->broker->closing)) {
        return;
    }
    for (int32_t i = 0; i < poll->count; i++) {
        const struct read_share_group_state_summary_response_partition_result *state =
            &response->results[0].partitions[i];
        note_offset(poll, i, state->start_offset, -1, state->error_code == KAFKA_NONE);
    }
    next_group(poll);
}

static void ask_share_state(struct retention_poll *poll)
{
    if (metadata_topic(poll->shard->metadata, VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE)) == NULL) {
        hold_all(poll, true);
        return;
    }
    struct read_share_group_state_summary_request *request =
        arena_take(&poll->arena, 1, sizeof *request);
    struct read_share_group_state_summary_request_read_state_summary_data *topic =
        arena_take(&poll->arena, 1, sizeof *topic);
    topic->topic_id = poll->topic->id;
    topic->partitions = arena_take(&poll->arena, (size_t)poll->count, sizeof *topic->partitions);
    topic->partitions_count = poll->count;
    for (int32_t i = 0; i < poll->count; i++) {
        topic->partitions[i].partition = poll->partitions[i];
    }
    *request =
        (struct read_share_group_state_summary_request){poll->groups.ids[poll->group], topic, 1};
    poll->summary = (struct share_state_call){API_READ_SHARE_GROUP_STATE_SUMMARY, request,
                                              &poll->arena, CALL_TIMEOUT_MS, summary_done};
    share_state_call(poll->shard, &poll->summary);
}

static void fetch_done(struct node_call *call, const void *message)
{
    struct retention_poll *poll = container_of(call, struct retention_poll, fetch);
    const struct offset_fetch_response *response = message;
    if (atomic_load(&poll->shard->broker->closing)) {
        return;
    }
    if (response == NULL || response->error_code != KAFKA_NONE || response->topics_count != 1 ||
        response->topics[0].partitions_count != poll->count) {
        hold_all(poll, false);
        return;
    }
    const struct offset_fetch_response_offset_fetch_response_partition *results =
        response->topics[0].partitions;
    bool has_offsets = false;
    for (int32_t i = 0; i < poll->count; i++) {
        has_offsets |= results[i].committed_offset >= 0;
    }
    if (!has_offsets) {
        ask_share_state(poll);
        return;
    }
    for (int32_t i = 0; i < poll->count; i++) {
        note_offset(poll, i, results[i].committed_offset, results[i].committed_leader_epoch,
                    results[i].error_code == KAFKA_NONE &&
                        results[i].partition_index == poll->partitions[i]);
    }
    next_group(poll);
}

static void ask_group(struct retention_poll *poll)
{
    struct shard *shard = poll->shard;
    const struct topic_image *offsets =
        metadata_topic(shard->metadata, VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS));
    if (offsets == NULL || offsets->partition_count == 0) {
        hold_all(poll, true);
        return;
    }
    struct offset_fetch_request_offset_fetch_request_topic topic = {poll->topic->name,
                                                                    poll->partitions, poll->count};
    const struct offset_fetch_request request = {poll->groups.ids[poll->group], &topic, 1};
    int32_t partition =
        coordinator_partition_of_group(shard, request.group_id, offsets->partition_count);
    poll->fetch = (struct node_call){node_call_leader(shard, offsets, partition), API_OFFSET_FETCH,
                                     OFFSET_FETCH_VERSION, CALL_TIMEOUT_MS, fetch_done};
    node_call(shard, &poll->fetch, &request);
}

static void choose_partitions(struct retention_poll *poll, const struct topic_image *topic)
{
    for (int32_t number = 0; number < topic->partition_count; number++) {
        const struct partition *partition = led_partition(poll->shard, topic, number);
        if (partition == NULL || !(poll->takes_all || retention_hold_is_urgent(partition))) {
            continue;
        }
        if (poll->count == 0) {
            poll->partitions =
                arena_take(&poll->arena, (size_t)topic->partition_count, sizeof(int32_t));
        }
        poll->partitions[poll->count++] = number;
    }
}

static void next_topic(struct shard_task *task)
{
    struct retention_poll *poll = container_of(task, struct retention_poll, resume);
    const struct uuid *ids = (const void *)poll->topic_ids.data;
    arena_free(&poll->arena);
    poll->count = 0;
    while (poll->next_topic < poll->topic_ids.length / sizeof *ids &&
           !atomic_load(&poll->shard->broker->stopping)) {
        struct topic_image *topic =
            metadata_topic_by_id(poll->shard->metadata, ids[poll->next_topic++]);
        if (topic == NULL || !topic_image_settings(topic)->waits_for_groups) {
            continue;
        }
        choose_partitions(poll, topic);
        if (poll->count > 0) {
            poll->topic = topic_image_ref(topic);
            poll->groups = guard_retention_groups(topic->overrides, topic->override_count);
            poll->group = 0;
            poll->slowest = arena_take(&poll->arena, (size_t)poll->count, sizeof *poll->slowest);
            ask_group(poll);
            return;
        }
    }
}

static void list_topics(struct retention_poll *poll)
{
    const struct topic_index *index = &poll->shard->metadata->topics_by_name;
    const struct topic_image *topic;
    uint32_t cursor = 0;
    if (poll->topics_version == index->changes) {
        return;
    }
    poll->topics_version = index->changes;
    poll->topic_ids.length = 0;
    while ((topic = topic_index_next(index, &cursor)) != NULL) {
        if (topic_image_settings(topic)->waits_for_groups) {
            buffer_append(&poll->topic_ids, &topic->id, sizeof topic->id);
        }
    }
}

void retention_poll_tick(struct shard *shard, uint64_t now_ms)
{
    if (!shard->metadata->has_retention_groups || !atomic_load(&shard->broker->serving)) {
        return;
    }
    if (shard->retention == NULL) {
        shard->retention = memory_new_zero(1, sizeof *shard->retention);
        shard->retention->shard = shard;
        shard->retention->resume.run = next_topic;
        shard->retention->reader.wake = read_done;
        arena_init(&shard->retention->arena, SIZE_MAX / 2);
    }
    struct retention_poll *poll = shard->retention;
    bool is_due = poll->retention_ms != replicas_progress(shard->replicas).retention_ms;
    if (poll->topic != NULL || list_contains(&poll->resume.link) ||
        (!is_due && now_ms < poll->next_round_ms)) {
        return;
    }
    list_topics(poll);
    poll->takes_all = is_due;
    poll->retention_ms = replicas_progress(shard->replicas).retention_ms;
    poll->next_round_ms = now_ms + ROUND_INTERVAL_MS;
    poll->next_topic = 0;
    next_topic(&poll->resume);
}

void retention_poll_close(struct shard *shard)
{
    struct retention_poll *poll = shard->retention;
    if (poll == NULL) {
        return;
    }
    replica_reader_cancel(&poll->reader);
    release_topic(poll);
    arena_free(&poll->arena);
    buffer_free(&poll->topic_ids);
    free(poll);
}
