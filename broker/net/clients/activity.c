/* Requests name their topics in the same order each time, so a search that starts at the last hit
 * usually takes one or two steps. */
#include "broker/net/clients/activity.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

static void set_name(struct client_name *name, struct view text)
{
    if (text.data != NULL && !view_equal(client_name_view(*name), text)) {
        name->bytes = memory_resize(name->bytes, text.length + 1, 1);
        name->length = text.length;
        memcpy(name->bytes, text.data, text.length);
    }
}

void client_activity_set_id(struct client_activity *activity, struct view id)
{
    id.length = id.length < CLIENT_MAX_NAME_BYTES ? id.length : CLIENT_MAX_NAME_BYTES;
    set_name(&activity->id, id);
}

void client_activity_set_group(struct client_activity *activity, struct view group)
{
    if (group.length <= CLIENT_MAX_NAME_BYTES) {
        set_name(&activity->group, group);
    }
}

static int64_t used_ms(const struct client_topic *topic)
{
    return topic->written_ms > topic->read_ms ? topic->written_ms : topic->read_ms;
}

static uint16_t make_room(struct client_activity *activity)
{
    uint16_t count = activity->topic_count;
    if (count < CLIENT_MAX_TOPICS) {
        activity->topics = memory_resize(activity->topics, count + 1U, sizeof *activity->topics);
        return activity->topic_count++;
    }
    uint16_t oldest = 0;
    for (uint16_t i = 1; i < count; i++) {
        oldest = used_ms(&activity->topics[i]) < used_ms(&activity->topics[oldest]) ? i : oldest;
    }
    return oldest;
}

static struct client_topic *topic_of(struct client_activity *activity, struct uuid id)
{
    uint16_t at = activity->last_topic;
    for (int left = activity->topic_count; left > 0; left--) {
        if (memcmp(&activity->topics[at].id, &id, sizeof id) == 0) {
            activity->last_topic = at;
            return &activity->topics[at];
        }
        at = (uint16_t)(at + 1 < activity->topic_count ? at + 1 : 0);
    }
    at = make_room(activity);
    activity->last_topic = at;
    activity->topics[at] =
        (struct client_topic){id, .written_ms = -1, .read_ms = -1, .min_offset = INT64_MAX};
    return &activity->topics[at];
}

static uint64_t bit_of(int32_t partition)
{
    return UINT64_C(1) << ((uint32_t)partition % 64);
}

void client_activity_write(struct client_activity *activity, struct uuid topic_id,
                           struct client_write write, int64_t now_ms)
{
    struct client_topic *topic = topic_of(activity, topic_id);
    activity->has_produced = true;
    topic->is_producer = true;
    if (write.records == 0) {
        return;
    }
    bool is_same = topic->records == 0 || topic->producer_id == write.producer_id;
    topic->producer_id = is_same ? write.producer_id : ANY_PRODUCER_ID;
    topic->written_ms = now_ms;
    topic->records += write.records;
    if (write.offset >= 0) {
        int64_t end = write.offset + write.records;
        topic->partitions |= bit_of(write.partition);
        topic->min_offset = write.offset < topic->min_offset ? write.offset : topic->min_offset;
        topic->end_offset = end > topic->end_offset ? end : topic->end_offset;
    }
}

void client_activity_read(struct client_activity *activity, struct uuid topic_id, int64_t now_ms)
{
    if (now_ms >= 0 || activity->topic_count < CLIENT_MAX_TOPICS) {
        struct client_topic *topic = topic_of(activity, topic_id);
        topic->is_consumer = true;
        topic->read_ms = now_ms >= 0 ? now_ms : topic->read_ms;
    }
}

bool client_topic_may_have_written(const struct client_topic *topic, struct client_write record)
{
    return (topic->partitions & bit_of(record.partition)) != 0 &&
           record.offset >= topic->min_offset && record.offset < topic->end_offset &&
           (record.producer_id == topic->producer_id || record.producer_id == ANY_PRODUCER_ID ||
            topic->producer_id == ANY_PRODUCER_ID);
}

void client_activity_free(struct client_activity *activity)
{
    free(activity->id.bytes);
    free(activity->group.bytes);
    free(activity->topics);
    *activity = (struct client_activity){0};
}
