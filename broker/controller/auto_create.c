/* Topics that come to be because they are used (KIP-361 for who may ask), and the broker's own
 * topics. Owns nothing: builds the same wish that a client's CreateTopics would be. */
#include "broker/controller/topic_plan.h"

#include <assert.h>

#include "broker/config/topic_name.h"
#include "broker/metadata/replication_factor.h"
#include "messages/peer_controller.h"
#include "protocol/consumption.h"

#define REQUEST peer_auto_create_request
#define CREATABLE create_topics_request_creatable_topic
#define SETTING create_topics_request_creatable_topic_config

enum { MOST_SETTINGS = 3, LEAST_SEGMENT_BYTES = 1024 * 1024 };

/* How an internal topic is made. */
struct internal_topic {
    const char *name;
    enum config_key partitions; /* CONFIG_KEY_COUNT: one */
    enum config_key segment_bytes;
    enum config_key min_insync; /* CONFIG_KEY_COUNT: the usual one */
};

static const struct internal_topic internal_topics[] = {
    {TOPIC_CONSUMER_OFFSETS, CONFIG_OFFSETS_TOPIC_NUM_PARTITIONS,
     CONFIG_OFFSETS_TOPIC_SEGMENT_BYTES, CONFIG_KEY_COUNT},
    {TOPIC_TRANSACTION_STATE, CONFIG_TRANSACTION_STATE_LOG_NUM_PARTITIONS,
     CONFIG_TRANSACTION_STATE_LOG_SEGMENT_BYTES, CONFIG_TRANSACTION_STATE_LOG_MIN_ISR},
    {TOPIC_SHARE_GROUP_STATE, CONFIG_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS,
     CONFIG_SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES,
     CONFIG_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR},
    {TOPIC_MQTT_STATE, CONFIG_KEY_COUNT, CONFIG_OTTLA_MQTT_STATE_SEGMENT_BYTES, CONFIG_KEY_COUNT},
};

static const struct internal_topic *find_internal(struct view name)
{
    for (size_t i = 0; i < sizeof internal_topics / sizeof *internal_topics; i++) {
        if (view_is(name, internal_topics[i].name)) {
            return &internal_topics[i];
        }
    }
    return NULL;
}

bool controller_auto_create_uses(enum config_key key)
{
    bool uses = key == CONFIG_NUM_PARTITIONS || key == CONFIG_DEFAULT_REPLICATION_FACTOR;
    for (size_t i = 0; i < sizeof internal_topics / sizeof *internal_topics; i++) {
        const struct internal_topic *topic = &internal_topics[i];
        uses |= key == topic->partitions || key == factor_key(view_text(topic->name)) ||
                key == topic->segment_bytes || key == topic->min_insync;
    }
    return uses;
}

/* The requesting broker's value if it has a positive one, else 0. */
static int32_t requested(const struct REQUEST *request, enum config_key key)
{
    assert(controller_auto_create_uses(key));
    for (int32_t i = 0; i < request->settings_count; i++) {
        if (view_is(request->settings[i].name, config_keys[key].name) &&
            request->settings[i].value > 0) {
            return request->settings[i].value;
        }
    }
    return 0;
}

/* The requesting broker's value, or else the controller's. */
static int32_t value_of(const struct command *command, const struct REQUEST *request,
                        enum config_key key)
{
    int32_t value = requested(request, key);
    return value > 0 ? value : config_int(controller_config(command->controller), key);
}

static int32_t at_most(int32_t value, int32_t limit)
{
    assert(limit > 0);
    return value < limit ? value : limit;
}

static int16_t factor_of(const struct command *command, const struct REQUEST *request,
                         struct view name)
{
    int32_t factor = requested(request, factor_key(name));
    if (factor == 0 && topic_is_internal(name)) {
        factor = factor_set_in_cluster(command->controller->image, factor_key(name));
        factor = factor > 0 ? factor : USUAL_REPLICATION_FACTOR;
    }
    return (int16_t)(factor > 0 ? at_most(factor, INT16_MAX) : -1);
}

/* Topics' own segment.bytes has a least value, which these settings do not have. */
static struct view segment_key(int32_t bytes)
{
    return bytes < LEAST_SEGMENT_BYTES ? VIEW_LITERAL("internal.segment.bytes")
                                       : VIEW_LITERAL("segment.bytes");
}

static enum status wish_internal(const struct command *command, const struct REQUEST *request,
                                 const struct internal_topic *internal, struct CREATABLE *topic)
{
    struct SETTING *settings = arena_take(command->arena, MOST_SETTINGS, sizeof *settings);
    if (settings == NULL) {
        return STATUS_LIMIT;
    }
    int32_t segment_bytes = value_of(command, request, internal->segment_bytes);
    topic->num_partitions = internal->partitions != CONFIG_KEY_COUNT
                                ? value_of(command, request, internal->partitions)
                                : 1;
    topic->configs = settings;
    settings[topic->configs_count++] =
        (struct SETTING){VIEW_LITERAL("compression.type"), VIEW_LITERAL("producer")};
    settings[topic->configs_count++] =
        (struct SETTING){segment_key(segment_bytes),
                         arena_format(command->arena, "%d", segment_bytes)};
    if (internal->min_insync != CONFIG_KEY_COUNT) {
        int32_t brokers = command->broker_count + command->absent_count;
        int32_t min_insync = at_most(value_of(command, request, internal->min_insync),
                                     at_most(topic->replication_factor, brokers > 0 ? brokers : 1));
        struct view text = arena_format(command->arena, "%d", min_insync);
        settings[topic->configs_count++] =
            (struct SETTING){VIEW_LITERAL("min.insync.replicas"), text};
    }
    assert(topic->configs_count <= MOST_SETTINGS);
    return STATUS_OK;
}

static enum status wish_archive(const struct command *command, struct CREATABLE *topic)
{
    topic->num_partitions = CONSUMPTION_PARTITIONS;
    topic->configs = arena_take(command->arena, 1, sizeof *topic->configs);
    if (topic->configs == NULL) {
        return STATUS_LIMIT;
    }
    topic->configs[topic->configs_count++] =
        (struct SETTING){VIEW_LITERAL("cleanup.policy"), VIEW_LITERAL("delete")};
    return STATUS_OK;
}

static enum status create(struct command *command, const struct REQUEST *request, struct view name,
                          struct refusal *refusal, int64_t *partitions)
{
    struct CREATABLE topic = create_topics_request_creatable_topic_default;
    topic.name = name;
    topic.num_partitions = value_of(command, request, CONFIG_NUM_PARTITIONS);
    topic.replication_factor = factor_of(command, request, name);
    struct topic_wish wish = {.topic = &topic};
    const struct internal_topic *internal = find_internal(name);
    enum status status = STATUS_OK;
    if (internal != NULL || view_is(name, CONSUMPTION_TOPIC)) {
        wish.is_internal = topic.may_have_fewer = true;
        status = internal != NULL ? wish_internal(command, request, internal, &topic)
                                  : wish_archive(command, &topic);
    }
    struct topic_plan plan;
    if (status == STATUS_OK) {
        status = topic_plan_make(command, &wish, &plan, refusal);
    }
    if (status == STATUS_OK && refusal->error == KAFKA_NONE) {
        plan.is_automatic = true;
        topic_plan_record(command, &plan);
        *partitions += plan.partition_count;
        if (image_may_have_deleted(command->controller->image, name)) {
            refusal->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
    return status;
}

enum status controller_auto_create(const struct controller *controller,
                                   const struct REQUEST *request, struct arena *arena,
                                   struct record_list *records, struct refusal *refusals)
{
    const struct view *names = request->names;
    size_t count = (size_t)request->names_count;
    assert(count == 0 || (names != NULL && refusals != NULL));
    struct command command;
    struct key_set set = {0};
    int64_t partitions = 0;
    enum status status = command_start(&command, controller, arena, records);
    if (status == STATUS_OK) {
        status = key_set_make(arena, names, count, &set);
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        refusals[i] = REFUSAL_NONE;
        if (view_is(names[i], TOPIC_CLUSTER_METADATA)) {
            refusals[i] = (struct refusal){KAFKA_INVALID_TOPIC_EXCEPTION,
                                           VIEW_LITERAL("__cluster_metadata is the broker's own")};
        } else if (image_topic(controller->image, names[i]) == NULL &&
                   set.marks[i] != KEY_LATER) {
            if (partitions < REQUEST_PARTITIONS_MOST) {
                status = create(&command, request, names[i], &refusals[i], &partitions);
            } else {
                refusals[i].error = KAFKA_LEADER_NOT_AVAILABLE; /* the client's retry creates it */
            }
        }
    }
    return status;
}
