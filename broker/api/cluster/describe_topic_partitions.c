/* DescribeTopicPartitions (KIP-966): topics in the order of their names, a page of partitions at a
 * time. It creates no topic. The lists of eligible leader replicas are always empty, because Raft
 * decides who may lead. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "broker/api/cluster/metadata.h"
#include "broker/api/handlers.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/request/authorize.h"
#include "messages/describe_topic_partitions.h"
#include "messages/errors.h"

#define TOPIC describe_topic_partitions_response_describe_topic_partitions_response_topic
#define PARTITION describe_topic_partitions_response_describe_topic_partitions_response_partition

struct page {
    struct request *request;
    struct view first_name; /* the cursor; empty and 0 without one */
    int32_t first_partition;
    struct view *names; /* from first_name on */
    size_t name_count;
    int32_t room; /* for partitions */
    struct describe_topic_partitions_response response;
};

static int compare_names(const void *a, const void *b)
{
    const struct view *left = a;
    const struct view *right = b;
    size_t common = left->length < right->length ? left->length : right->length;
    int order = common > 0 ? memcmp(left->data, right->data, common) : 0;
    return order != 0 ? order : (left->length > right->length) - (left->length < right->length);
}

static void add_name(struct page *page, struct view name)
{
    if (compare_names(&name, &page->first_name) >= 0) {
        page->names[page->name_count++] = name;
    }
}

static void add_existing(void *context, struct topic_image *topic)
{
    struct page *page = context;
    if (request_may_quietly(page->request, page->request->home, ACL_DESCRIBE, ACL_TOPIC,
                            topic->name)) {
        add_name(page, topic->name);
    }
}

/* A request without topics asks for all. */
static void collect_names(struct page *page)
{
    const struct describe_topic_partitions_request *message = page->request->message;
    const struct metadata_cache *metadata = page->request->home->metadata;
    size_t count =
        message->topics_count > 0 ? (size_t)message->topics_count : metadata->topics_by_name.count;
    page->names = request_take(page->request, count + 1, sizeof *page->names);
    for (int32_t i = 0; i < message->topics_count; i++) {
        add_name(page, message->topics[i].name);
    }
    if (message->topics_count <= 0) {
        metadata_each_topic(metadata, add_existing, page);
    }
    assert(page->name_count <= count);
    qsort(page->names, page->name_count, sizeof *page->names, compare_names);
}

static struct TOPIC *add_topic(struct page *page, struct view name, int16_t error)
{
    struct TOPIC *topic = &page->response.topics[page->response.topics_count++];
    *topic =
        (struct TOPIC){.error_code = error, .name = name, .topic_authorized_operations = INT32_MIN};
    return topic;
}

static void set_cursor(struct page *page, struct view name, int32_t partition)
{
    assert(page->response.next_cursor == NULL && page->room == 0);
    page->response.next_cursor = request_take(page->request, 1, sizeof *page->response.next_cursor);
    page->response.next_cursor->topic_name = name;
    page->response.next_cursor->partition_index = partition;
}

static struct PARTITION describe_partition(struct request *request, const struct topic_image *topic,
                                           int32_t index)
{
    struct metadata_response_metadata_response_partition found;
    metadata_describe_group(request, topic_image_group(topic, index), &found);
    return (struct PARTITION){.partition_index = index,
                              .leader_id = found.leader_id,
                              .leader_epoch = found.leader_epoch,
                              .replica_nodes = found.replica_nodes,
                              .replica_nodes_count = found.replica_nodes_count,
                              .isr_nodes = found.isr_nodes,
                              .isr_nodes_count = found.isr_nodes_count,
                              .offline_replicas = found.offline_replicas,
                              .offline_replicas_count = found.offline_replicas_count};
}

static void add_partitions(struct page *page, const struct topic_image *topic, struct TOPIC *out)
{
    int32_t first = view_equal(topic->name, page->first_name) ? page->first_partition : 0;
    int32_t left = first < topic->partition_count ? topic->partition_count - first : 0;
    assert(first >= 0 && page->room > 0);
    out->partitions_count = left < page->room ? left : page->room;
    out->partitions =
        request_take(page->request, (size_t)out->partitions_count + 1, sizeof *out->partitions);
    for (int32_t i = 0; i < out->partitions_count; i++) {
        out->partitions[i] = describe_partition(page->request, topic, first + i);
    }
    page->room -= out->partitions_count;
    if (out->partitions_count < left) {
        set_cursor(page, topic->name, first + out->partitions_count);
    }
}

static void describe_topic(struct page *page, struct view name)
{
    struct request *request = page->request;
    const struct topic_image *topic = metadata_topic(request->home->metadata, name);
    struct TOPIC *out = add_topic(page, name, request_authorize_topic(request, ACL_DESCRIBE, name));
    struct view why;
    if (out->error_code != KAFKA_NONE) {
        return;
    }
    out->is_internal = topic_is_internal(name);
    out->topic_authorized_operations = request_authorized_operations(request, ACL_TOPIC, name);
    if (topic == NULL) {
        out->error_code = topic_name_check(name, &request->arena, &why) == STATUS_OK
                              ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                              : KAFKA_INVALID_TOPIC_EXCEPTION;
        return;
    }
    out->topic_id = topic->id;
    if (topic->partition_count == 0) {
        out->error_code = KAFKA_LEADER_NOT_AVAILABLE; /* its metadata record was invalid */
    }
    add_partitions(page, topic, out);
}

static void fill_page(struct page *page)
{
    for (size_t i = 0; i < page->name_count && page->response.next_cursor == NULL; i++) {
        if (i > 0 && view_equal(page->names[i], page->names[i - 1])) {
            continue;
        }
        if (page->room == 0) {
            set_cursor(page, page->names[i], 0);
        } else {
            describe_topic(page, page->names[i]);
        }
    }
}

/* A cursor must name one of the request's topics, if the request names any. */
static bool is_cursor_valid(const struct page *page)
{
    const struct describe_topic_partitions_request *message = page->request->message;
    bool is_listed = page->name_count > 0 && view_equal(page->names[0], page->first_name);
    return message->cursor == NULL ||
           (page->first_partition >= 0 && (message->topics_count <= 0 || is_listed));
}

void describe_topic_partitions_handle(struct request *request)
{
    const struct describe_topic_partitions_request *message = request->message;
    int32_t max =
        config_int(request->home->broker->config, CONFIG_MAX_REQUEST_PARTITION_SIZE_LIMIT);
    int32_t wanted = message->response_partition_limit;
    struct page page = {
        .request = request,
        .first_name = message->cursor != NULL ? message->cursor->topic_name : VIEW_EMPTY,
        .first_partition = message->cursor != NULL ? message->cursor->partition_index : 0,
        .room = wanted < 1 ? 1 : (wanted < max ? wanted : max),
        .response = describe_topic_partitions_response_default};
    collect_names(&page);
    size_t count = message->topics_count > 0 ? (size_t)message->topics_count : page.name_count;
    page.response.topics = request_take(request, count + 1, sizeof *page.response.topics);
    if (is_cursor_valid(&page)) {
        fill_page(&page);
    } else {
        for (int32_t i = 0; i < message->topics_count; i++) {
            add_topic(&page, message->topics[i].name, KAFKA_INVALID_REQUEST);
        }
    }
    request_answer(request, request->home, &page.response);
}
