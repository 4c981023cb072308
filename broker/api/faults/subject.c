/* An incremental Fetch is also for the partitions that only its session names (KIP-227). */
#include "broker/api/faults/subject.h"

#include <assert.h>
#include <stdlib.h>

#include "base/sorted.h"
#include "broker/api/records/fetch_session.h"
#include "broker/api/security/message_walk.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "messages/offset_commit.h"
#include "messages/produce.h"
#include "messages/share_acknowledge.h"
#include "messages/share_fetch.h"
#include "protocol/api_table.h"

/* Of several mentions of a partition, a forgotten one sorts first. */
struct mention {
    struct fault_target target;
    bool is_forgotten;
};

struct listing {
    struct request *request;
    struct buffer mentions;
    bool is_forgetting;
};

struct view fault_topic_name(const struct request *request, struct view name, struct uuid id)
{
    if (name.length > 0) {
        return name;
    }
    const struct topic_image *topic = metadata_topic_by_id(request->home->metadata, id);
    return topic != NULL ? topic->name : VIEW_EMPTY;
}

static void mention(struct listing *listing, struct view name, struct uuid id, int32_t partition)
{
    const struct topic_image *topic = metadata_topic(listing->request->home->metadata,
                                                     fault_topic_name(listing->request, name, id));
    if (topic != NULL && partition >= 0 && partition < topic->partition_count) {
        const struct mention found = {{topic->name, partition}, listing->is_forgetting};
        buffer_append(&listing->mentions, &found, sizeof found);
    }
}

static void list_produce(struct listing *listing, const struct produce_request *message)
{
    for (int32_t t = 0; t < message->topic_data_count; t++) {
        const struct produce_request_topic_produce_data *topic = &message->topic_data[t];
        for (int32_t p = 0; p < topic->partition_data_count; p++) {
            mention(listing, topic->name, topic->topic_id, topic->partition_data[p].index);
        }
    }
}

static void list_commit(struct listing *listing, const struct offset_commit_request *message)
{
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct offset_commit_request_offset_commit_request_topic *topic = &message->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            mention(listing, topic->name, topic->topic_id, topic->partitions[p].partition_index);
        }
    }
}

static void list_fetch(struct listing *listing, const struct fetch_request *message)
{
    if (message->session_epoch != FETCH_EPOCH_FULL && message->session_epoch != FETCH_EPOCH_FINAL) {
        const struct fetch_session *session =
            fetch_session_find(listing->request->home->sessions, message->session_id);
        if (session == NULL || session->epoch != message->session_epoch) {
            return; /* the request fails as a whole */
        }
        for (const struct session_partition *at = session->partitions; at != NULL;
             at = at->hh.next) {
            mention(listing, view_text(at->topic), at->key.topic_id, at->key.partition);
        }
    }
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct fetch_request_fetch_topic *topic = &message->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            mention(listing, topic->topic, topic->topic_id, topic->partitions[p].partition);
        }
    }
    listing->is_forgetting = true;
    for (int32_t t = 0; t < message->forgotten_topics_data_count; t++) {
        const struct fetch_request_forgotten_topic *topic = &message->forgotten_topics_data[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            mention(listing, topic->topic, topic->topic_id, topic->partitions[p]);
        }
    }
}

/* The topics of a ShareFetch have the same layout (features/queues/api/fetch_request.c). */
static void list_acknowledged(struct listing *listing,
                              const struct share_acknowledge_request_acknowledge_topic *topics,
                              int32_t count)
{
    for (int32_t t = 0; t < count; t++) {
        for (int32_t p = 0; p < topics[t].partitions_count; p++) {
            if (topics[t].partitions[p].acknowledgement_batches_count > 0) {
                mention(listing, VIEW_EMPTY, topics[t].topic_id,
                        topics[t].partitions[p].partition_index);
            }
        }
    }
}

static int compare_targets(const void *left, const void *right)
{
    const struct fault_target *a = left;
    const struct fault_target *b = right;
    int order = view_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_mentions(const void *left, const void *right)
{
    const struct mention *a = left;
    const struct mention *b = right;
    int order = compare_targets(&a->target, &b->target);
    return order != 0 ? order : b->is_forgotten - a->is_forgotten;
}

static struct view field_of(const struct request *request, const char *name)
{
    const struct view *value = walk_find(
        (struct walked){request->api->request->body, request->message}, name, FIELD_STRING);
    return value != NULL ? *value : VIEW_NULL;
}

struct fault_subject fault_subject_of(struct request *request)
{
    struct listing listing = {request};
    assert(fault_subject_kinds(request->api_key) != 0);
    if (request->api_key == API_PRODUCE) {
        list_produce(&listing, request->message);
    } else if (request->api_key == API_FETCH) {
        list_fetch(&listing, request->message);
    } else if (request->api_key == API_OFFSET_COMMIT) {
        list_commit(&listing, request->message);
    } else if (request->api_key == API_SHARE_ACKNOWLEDGE) {
        const struct share_acknowledge_request *message = request->message;
        list_acknowledged(&listing, message->topics, message->topics_count);
    } else if (request->api_key == API_SHARE_FETCH) {
        const struct share_fetch_request *message = request->message;
        list_acknowledged(&listing, (const void *)message->topics, message->topics_count);
    }
    if ((fault_subject_kinds(request->api_key) & SUBJECT_PARTITIONS) == 0) {
        buffer_append(&listing.mentions, &(struct mention){{VIEW_EMPTY}}, sizeof(struct mention));
    }
    struct mention *all = (void *)listing.mentions.data;
    size_t count = listing.mentions.length / sizeof *all;
    struct fault_subject subject = {field_of(request, "groupId"),
                                    field_of(request, "transactionalId"),
                                    request_take(request, count + 1, sizeof *subject.targets)};
    sort_items(all, count, sizeof *all, compare_mentions);
    for (size_t i = 0; i < count; i++) {
        if (!all[i].is_forgotten &&
            (i == 0 || compare_targets(&all[i - 1].target, &all[i].target) != 0)) {
            subject.targets[subject.target_count++] = (struct fault_target){
                arena_copy(&request->arena, all[i].target.topic), all[i].target.partition};
        }
    }
    buffer_free(&listing.mentions);
    return subject;
}

struct fault_target *fault_subject_find(const struct fault_subject *subject, struct view topic,
                                        int32_t partition)
{
    const struct fault_target key = {topic, partition};
    return bsearch(&key, subject->targets, subject->target_count, sizeof *subject->targets,
                   compare_targets);
}
