/* Creates and deletes consumer instances, and sets their subscriptions and assignments. As with
 * the Java consumer, neither has an effect before the first read. */
#include "features/rest_proxy/v2/consumers.h"

#include <event2/http.h>

#include "client/util/pattern.h"
#include "io/random.h"
#include "schema/payload.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"

enum { NAME_MAX_BYTES = 1024 };

static const char *check_name(struct task *task, const char *name, const char *member)
{
    if (name == NULL || *name == 0 || strlen(name) > NAME_MAX_BYTES) {
        task_fail(task, REST_UNPROCESSABLE, "\"%s\" must be a string of 1 to %d bytes.", member,
                  NAME_MAX_BYTES);
    }
    return name;
}

struct creation {
    const struct doc *body;
    struct consumer_settings settings;
    struct read_limits limits;
};

static void read_settings(struct task *task, void *context)
{
    static const char *const resets[] = {"earliest", "smallest", "latest", "largest", "none", NULL};
    static const int64_t timestamps[] = {RESET_EARLIEST, RESET_LATEST, RESET_NONE};
    struct creation *creation = context;
    struct read_limits *limits = &creation->limits;
    const struct doc *body = creation->body;
    const char *format = rest_text(task, body, "format", false);
    const char *reset = rest_text(task, body, "auto.offset.reset", false);
    int64_t wait_ms = rest_number(task, body, "consumer.request.timeout.ms", INT32_MAX, false);
    int64_t min_bytes = rest_number(task, body, "fetch.min.bytes", INT32_MAX, false);
    int index = word_index(resets, reset);
    if (index >= 0) {
        creation->settings.reset_timestamp = timestamps[index / 2];
    } else if (reset != NULL) {
        task_reject(task, "\"auto.offset.reset\" must be earliest, latest or none.");
    }
    creation->settings.commits =
        rest_flag(task, body, "auto.commit.enable", creation->settings.commits);
    limits->format = format != NULL ? rest_format_named(task, format, TASK_INVALID) : FORMAT_BINARY;
    limits->wait_ms = wait_ms >= 0 ? wait_ms : limits->wait_ms;
    limits->min_bytes = min_bytes >= 0 ? min_bytes : limits->min_bytes;
}

static const char *segment_of(struct arena *arena, const char *name)
{
    char *encoded = evhttp_uriencode(name, -1, false);
    const char *copy = text_of(arena, view_text(encoded));
    free(encoded);
    return copy;
}

void v2_create_instance(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    const struct rest_settings *settings = &exchange->proxy->settings;
    const struct doc *body =
        rest_body(exchange, "name, id, format, auto.offset.reset, auto.commit.enable, "
                            "fetch.min.bytes, consumer.request.timeout.ms");
    struct creation creation = {
        body,
        settings->consumer,
        {FORMAT_BINARY, settings->read_ms, settings->read_min_bytes, settings->read_max_bytes}};
    if (!task_try(task, read_settings, &creation)) {
        task->code = TASK_INVALID;
        rest_rethrow(task, REST_BAD_CONSUMER_SETTING, "Invalid consumer setting: ");
    }
    const char *name = rest_text(task, body, "id", false);
    name = name != NULL ? name : rest_text(task, body, "name", false);
    name = name != NULL ? check_name(task, name, "name")
                        : task_format(task, "rest-consumer-%s", guid_text(task, random_uuid()));
    exchange->parts[PART_NAME] = name;
    rest_put(exchange, "{'instance_id':%s,'base_uri':%s}", name,
             task_format(task, "%s/consumers/%s/instances/%s", rest_base_url(exchange),
                         segment_of(exchange->arena, exchange->parts[PART_GROUP]),
                         segment_of(exchange->arena, name)));
    rest_instance_create(exchange, &creation.settings, creation.limits);
}

void v2_delete_instance(struct rest_exchange *exchange)
{
    rest_instance_take(exchange, true)->is_closed = true;
}

struct topic_partition v2_partition_of(struct rest_exchange *exchange, const struct doc *object,
                                       const char *members)
{
    struct task *task = exchange->task;
    rest_object(task, object, members);
    const char *topic = check_name(task, rest_text(task, object, "topic", true), "topic");
    rest_authorize(exchange, ACL_READ, ACL_TOPIC, view_text(topic));
    return (struct topic_partition){
        topic, (int32_t)rest_number(task, object, "partition", INT32_MAX, true)};
}

struct topic_partitions v2_partitions_of_body(struct rest_exchange *exchange)
{
    struct topic_partitions partitions = {0};
    EACH_IN(const struct doc, item,
            rest_items(exchange->task, rest_body(exchange, "partitions"), "partitions", true)) {
        struct topic_partition key = v2_partition_of(exchange, item, "topic, partition");
        *ARRAY_PUSH(exchange->arena, partitions) = key;
    }
    admin_sort_unique(&partitions);
    return partitions;
}

static void replace(struct rest_exchange *exchange, struct strings topics, const char *pattern,
                    struct topic_partitions partitions)
{
    struct rest_instance *instance = exchange->instance;
    struct subscription *subscription = &instance->subscription;
    struct arena *arena = &instance->manual.arena;
    if (topics.count == 0 && pattern == NULL) {
        rest_instance_unsubscribe(instance);
        return;
    }
    if (partitions.count > 0 ? subscription->manual == NULL : instance->manual.count > 0) {
        task_fail(exchange->task, REST_ILLEGAL_STATE,
                  "An instance has a subscription or an assignment, not both. DELETE its "
                  "/subscription first.");
    }
    arena_free(arena);
    assignment_init(&instance->manual);
    subscription->topics = (struct strings){0};
    subscription->pattern = text_or_null(arena, view_text(pattern));
    subscription->manual = partitions.count > 0 ? &instance->manual : NULL;
    EACH(topic, topics) {
        strings_add(arena, &subscription->topics, text_of(arena, view_text(*topic)));
    }
    EACH(key, partitions) {
        assignment_add(&instance->manual, view_text(key->topic), key->partition);
    }
    assignment_sort(&instance->manual);
    consumer_subscribe(instance->consumer, subscription);
    rest_instance_account(exchange);
}

void v2_set_subscription(struct rest_exchange *exchange, struct strings topics, const char *pattern)
{
    replace(exchange, topics, pattern, (struct topic_partitions){0});
}

void v2_subscribe(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    const struct doc *body = rest_body(exchange, "topics, topic_pattern");
    const char *pattern = rest_text(task, body, "topic_pattern", false);
    struct strings topics = {0};
    EACH_IN(const struct doc, item, rest_items(task, body, "topics", pattern == NULL)) {
        const char *topic =
            check_name(task, item->kind == DOC_STRING ? item->text : NULL, "topics[]");
        rest_authorize(exchange, ACL_READ, ACL_TOPIC, view_text(topic));
        strings_add(exchange->arena, &topics, topic);
    }
    strings_sort_unique(&topics);
    if (pattern != NULL && topics.count > 0) {
        task_fail(task, REST_ILLEGAL_STATE, "Give \"topics\" or \"topic_pattern\", not both.");
    }
    if (pattern != NULL) {
        const char *error =
            pattern_select_java(exchange->arena, check_name(task, pattern, "topic_pattern"),
                                PATTERN_SUBSCRIPTION_STEPS, topics, &topics);
        if (error != NULL) {
            task_fail(task, REST_UNPROCESSABLE, "%s", error);
        }
    }
    rest_instance_take(exchange, true);
    v2_set_subscription(exchange, topics, pattern);
}

void v2_unsubscribe(struct rest_exchange *exchange)
{
    rest_instance_unsubscribe(rest_instance_take(exchange, true));
}

void v2_subscription(struct rest_exchange *exchange)
{
    const struct rest_instance *instance = rest_instance_take(exchange, true);
    const struct subscription *subscription = &instance->subscription;
    struct strings topics = subscription->manual != NULL    ? (struct strings){0}
                            : subscription->pattern != NULL ? consumer_topics(instance->consumer)
                                                            : subscription->topics;
    rest_put(exchange, "{'topics':[");
    EACH(topic, topics) {
        rest_put(exchange, ",%s", *topic);
        rest_hold(exchange, 0);
    }
    rest_put(exchange, "]}");
}

void v2_assign(struct rest_exchange *exchange)
{
    struct topic_partitions partitions = v2_partitions_of_body(exchange);
    rest_instance_take(exchange, true);
    replace(exchange, admin_topic_names(exchange->arena, partitions), NULL, partitions);
}

void v2_assignment(struct rest_exchange *exchange)
{
    const struct rest_instance *instance = rest_instance_take(exchange, true);
    const struct assignment *assignment = instance->subscription.manual != NULL
                                              ? &instance->manual
                                              : &consumer_fetcher(instance->consumer)->assignment;
    rest_put(exchange, "{'partitions':[");
    EACH(assigned, *assignment) {
        rest_put(exchange, ",{'topic':%s,'partition':%d}", assigned->topic, assigned->partition);
        rest_hold(exchange, 0);
    }
    rest_put(exchange, "]}");
}
