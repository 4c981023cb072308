/* ShareFetch and ShareAcknowledge: checks the request, advances its share session, and lists its
 * partitions. A ShareAcknowledge runs as a ShareFetch that wants no records. */
#include <assert.h>
#include <stdlib.h>

#include "broker/api/access.h"
#include "broker/api/faults/injection.h"
#include "features/queues/api/fetch_state.h"
#include "features/queues/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/queues/shard_state.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "broker/request/request_quota.h"
#include "broker/request/waiting.h"

enum { MODE_BATCH_OPTIMIZED = 0, MODE_RECORD_LIMIT = 1 };

/* The topics of both requests have one layout, so those of a ShareFetch are read as the others. */
#define TOPIC share_acknowledge_request_acknowledge_topic
_Static_assert(sizeof(struct TOPIC) == sizeof(struct share_fetch_request_fetch_topic), "topic");
_Static_assert(sizeof(struct share_acknowledge_request_acknowledge_partition) ==
                   sizeof(struct share_fetch_request_fetch_partition),
               "partition");
_Static_assert(sizeof(struct SHARE_ACKNOWLEDGEMENT) ==
                   sizeof(struct share_fetch_request_acknowledgement_batch),
               "acknowledgement");

/* A partition that the request names. */
struct named {
    struct share_session_partition key;
    const struct SHARE_ACKNOWLEDGEMENT *acknowledgements;
    int32_t acknowledgement_count;
    bool is_repeated;
};

struct named_list {
    struct named *items;
    size_t count;
    bool has_acknowledgements;
};

/* Sorted, without repetitions. False if there are too many. */
static bool list_named(struct request *request, const struct share_acknowledge_request *message,
                       struct named_list *list)
{
    size_t count = 0;
    for (int32_t t = 0; t < message->topics_count; t++) {
        count += (size_t)message->topics[t].partitions_count;
    }
    if (count > 2 * (size_t)SHARE_SESSION_MAX_PARTITIONS) {
        return false;
    }
    struct named *items = request_take(request, count, sizeof *items);
    *list = (struct named_list){.items = items};
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct TOPIC *topic = &message->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            *items++ = (struct named){
                .key = {topic->topic_id, topic->partitions[p].partition_index},
                .acknowledgements = topic->partitions[p].acknowledgement_batches,
                .acknowledgement_count = topic->partitions[p].acknowledgement_batches_count};
            list->has_acknowledgements |= topic->partitions[p].acknowledgement_batches_count > 0;
        }
    }
    items = list->items;
    qsort(items, count, sizeof *items, share_session_partition_compare);
    for (size_t i = 0; i < count; i++) {
        struct named *last = list->count > 0 ? &items[list->count - 1] : NULL;
        if (last == NULL || share_session_partition_compare(last, &items[i]) != 0) {
            items[list->count++] = items[i];
        } else if (last->acknowledgement_count == 0) {
            *last = items[i];
        } else {
            last->is_repeated |= items[i].acknowledgement_count > 0;
        }
    }
    return true;
}

static void list_changes(struct request *request, const struct named_list *named,
                         struct share_session_step *step)
{
    assert(request->api_key == API_SHARE_FETCH);
    const struct share_fetch_request *message = request->message;
    step->added.items = request_take(request, named->count, sizeof *step->added.items);
    for (size_t i = 0; i < named->count; i++) {
        step->added.items[step->added.count++] = named->items[i].key;
    }
    size_t count = 0;
    for (int32_t t = 0; t < message->forgotten_topics_data_count; t++) {
        count += (size_t)message->forgotten_topics_data[t].partitions_count;
    }
    struct share_session_partition *items = request_take(request, count, sizeof *items);
    step->forgotten = (struct share_session_partitions){items, count};
    for (int32_t t = 0; t < message->forgotten_topics_data_count; t++) {
        const struct share_fetch_request_forgotten_topic *topic =
            &message->forgotten_topics_data[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            *items++ = (struct share_session_partition){.topic_id = topic->topic_id,
                                                        .partition = topic->partitions[p]};
        }
    }
    qsort(step->forgotten.items, count, sizeof *items, share_session_partition_compare);
}

/* Merges the partitions of the request and those of the session. */
static void list_parts(struct share_fetch *fetch, const struct named_list *named,
                       struct share_session_partitions fetched, bool has_renewals)
{
    assert(fetch->part_count == 0);
    fetch->parts = request_take(fetch->request, named->count + fetched.count, sizeof *fetch->parts);
    for (size_t n = 0, f = 0; n < named->count || f < fetched.count;) {
        int order = n == named->count ? 1
                    : f == fetched.count
                        ? -1
                        : share_session_partition_compare(&named->items[n], &fetched.items[f]);
        struct share_part *part = &fetch->parts[fetch->part_count++];
        part->fetch = fetch;
        part->is_named = order <= 0;
        part->is_fetched = order >= 0;
        if (part->is_named) {
            const struct named *one = &named->items[n++];
            part->key = one->key;
            if (!one->is_repeated &&
                share_acknowledgements_are_valid(one->acknowledgements, one->acknowledgement_count,
                                                 has_renewals)) {
                part->acknowledgements = one->acknowledgements;
                part->acknowledgement_count = one->acknowledgement_count;
            } else {
                part->acknowledge_error = KAFKA_INVALID_REQUEST;
            }
        }
        if (part->is_fetched) {
            part->key = fetched.items[f++];
        }
    }
}

static void find_topics(struct share_fetch *fetch)
{
    struct request *request = fetch->request;
    struct topic_image *topic = NULL;
    int16_t topic_error = KAFKA_NONE;
    for (size_t i = 0; i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        if (i == 0 || !uuid_equal(part->key.topic_id, part[-1].key.topic_id)) {
            topic = metadata_topic_by_id(request->home->metadata, part->key.topic_id);
            topic_error = topic != NULL ? request_authorize_topic(request, ACL_READ, topic->name)
                                        : (int16_t)KAFKA_UNKNOWN_TOPIC_ID;
        }
        int16_t error = topic_error;
        if (error == KAFKA_NONE && !topic_image_has(topic, part->key.partition)) {
            error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        }
        if (error == KAFKA_NONE) {
            part->topic = topic_image_ref(topic);
            error = injected_error(request, topic->name, part->key.partition, FAULT_BEFORE);
            if (error != KAFKA_NONE) {
                part->acknowledge_error = error;
                part->acknowledgement_count = 0;
            }
            continue;
        }
        part->part.error = part->is_fetched ? error : (int16_t)KAFKA_NONE;
        if (part->is_named && fetch->has_acknowledgements &&
            (part->acknowledge_error == KAFKA_NONE || topic == NULL)) {
            part->acknowledge_error = error;
        }
    }
}

static void release(struct request *request)
{
    struct share_fetch *fetch = request->state;
    share_fetch_release_watches(fetch);
    for (size_t i = 0; i < fetch->part_count; i++) {
        share_part_drop_records(&fetch->parts[i]);
        topic_image_unref(fetch->parts[i].topic);
    }
    share_session_unref(fetch->session);
}

static void report_limit(struct request *request)
{
    struct share_fetch *fetch = request->state;
    shard_timer_stop(&fetch->deadline);
    access_respond_with_error(request, KAFKA_SHARE_SESSION_LIMIT_REACHED);
}

static void limit_due(struct shard_timer *timer)
{
    report_limit(container_of(timer, struct share_fetch, deadline)->request);
}

/* The error of a request as a whole, before its session is touched. */
static int16_t check(const struct request *request, const struct share_acknowledge_request *message)
{
    if (message->group_id.data == NULL) {
        return KAFKA_INVALID_REQUEST;
    }
    if (!request_may(request, request->home, ACL_READ, ACL_GROUP, message->group_id)) {
        return KAFKA_GROUP_AUTHORIZATION_FAILED;
    }
    if (message->member_id.length == 0 || message->member_id.length > SHARE_MEMBER_ID_MAX_BYTES) {
        return KAFKA_INVALID_REQUEST;
    }
    if (request->api_key == API_SHARE_ACKNOWLEDGE) {
        return message->share_session_epoch == SHARE_EPOCH_OPEN ? KAFKA_INVALID_SHARE_SESSION_EPOCH
                                                                : KAFKA_NONE;
    }
    const struct share_fetch_request *fetch = request->message;
    bool has_limits = fetch->max_bytes != 0 || fetch->min_bytes != 0 || fetch->max_records != 0 ||
                      fetch->max_wait_ms != 0;
    bool is_valid = !(fetch->is_renew_ack && has_limits) &&
                    (fetch->share_acquire_mode == MODE_BATCH_OPTIMIZED ||
                     fetch->share_acquire_mode == MODE_RECORD_LIMIT);
    return is_valid ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

static void start(struct share_fetch *fetch, const struct share_acknowledge_request *message)
{
    assert(fetch->request->connection != NULL);
    struct request *request = fetch->request;
    struct named_list named = {0};
    struct share_session_step step = {.group = message->group_id,
                                      .member = message->member_id,
                                      .epoch = message->share_session_epoch,
                                      .fetches = fetch->max_records > 0 && fetch->max_bytes > 0};
    request->state = fetch;
    request->release = release;
    int16_t error = check(request, message);
    if (error == KAFKA_NONE && (!list_named(request, message, &named) ||
                                (step.epoch == SHARE_EPOCH_OPEN && named.has_acknowledgements))) {
        error = KAFKA_INVALID_REQUEST;
    }
    if (error == KAFKA_NONE && request->api_key == API_SHARE_FETCH) {
        list_changes(request, &named, &step);
    }
    if (error == KAFKA_NONE) {
        error = share_session_step(request, &step);
    }
    if (error == KAFKA_SHARE_SESSION_LIMIT_REACHED && fetch->max_wait_ms > 0 &&
        waiting_admits(request)) {
        /* As in Kafka, the response waits, because clients try again at once. */
        request->cancel = report_limit;
        fetch->deadline.run = limit_due;
        shard_timer_set(request->home, &fetch->deadline, (uint64_t)fetch->max_wait_ms);
        return;
    }
    if (error != KAFKA_NONE) {
        access_respond_with_error(request, error);
        return;
    }
    assert(step.session != NULL);
    fetch->group = message->group_id;
    fetch->member = message->member_id;
    fetch->session = step.session;
    fetch->opens_session = step.epoch == SHARE_EPOCH_OPEN;
    fetch->has_acknowledgements =
        named.has_acknowledgements || request->api_key == API_SHARE_ACKNOWLEDGE;
    list_parts(fetch, &named, step.partitions, message->is_renew_ack);
    find_topics(fetch);
    if (step.partitions.count > 0) {
        fetch->first_part = step.turn % fetch->part_count;
    }
    share_fetch_run(fetch);
}

static size_t bytes_of(int32_t limit, size_t max)
{
    size_t bytes = limit > 0 ? (size_t)limit : 0;
    return bytes < max ? bytes : max;
}

void share_fetch_handle(struct request *request)
{
    const struct share_fetch_request *message = request->message;
    const struct share_acknowledge_request common = {.group_id = message->group_id,
                                                     .member_id = message->member_id,
                                                     .share_session_epoch =
                                                         message->share_session_epoch,
                                                     .is_renew_ack = message->is_renew_ack,
                                                     .topics = (void *)message->topics,
                                                     .topics_count = message->topics_count};
    struct share_fetch *fetch = request_take(request, 1, sizeof *fetch);
    size_t max_bytes = (size_t)config_int(request->home->broker->config, CONFIG_FETCH_MAX_BYTES);
    if (request->quota != NULL) {
        max_bytes = request_quota_fetch_limit(request, max_bytes);
    }
    fetch->request = request;
    fetch->max_wait_ms = message->max_wait_ms;
    request->trace.allowed_ms = message->max_wait_ms;
    fetch->max_records = message->max_records;
    fetch->batch_size = message->batch_size;
    fetch->max_bytes = bytes_of(message->max_bytes, max_bytes);
    fetch->min_bytes = bytes_of(message->min_bytes, fetch->max_bytes);
    fetch->is_record_limit = message->share_acquire_mode == MODE_RECORD_LIMIT;
    start(fetch, &common);
}

void share_acknowledge_handle(struct request *request)
{
    struct share_fetch *fetch = request_take(request, 1, sizeof *fetch);
    fetch->request = request;
    start(fetch, request->message);
}
