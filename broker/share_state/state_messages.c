/* Fields are found by name in the message descriptors, so one table serves all ten messages. */
#include "broker/share_state/state_messages.h"

#include <assert.h>
#include <string.h>

#include "messages/read_share_group_state.h"
#include "messages/write_share_group_state.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

/* Arrays of these structs are used as arrays of state batches. */
#define ASSERT_IS_STATE_BATCH(name)                                            \
    _Static_assert(sizeof(struct name) == sizeof(struct SHARE_STATE_BATCH) &&  \
                       offsetof(struct name, delivery_count) ==                \
                           offsetof(struct SHARE_STATE_BATCH, delivery_count), \
                   "one layout")
ASSERT_IS_STATE_BATCH(read_share_group_state_response_state_batch);
ASSERT_IS_STATE_BATCH(write_share_group_state_request_state_batch);
_Static_assert(sizeof(struct read_share_group_state_request_lost_tail) == sizeof(struct lost_tail),
               "one layout");

/* An array field, as it lies in a message. */
struct array {
    char *elements;
    int32_t count;
};

enum { ARRAY_BYTES = sizeof(char *) + sizeof(int32_t) };

struct binding {
    const char *name;
    size_t offset; /* in struct share_operation */
    size_t size;
    bool is_always_set; /* also in a result with an error */
};

#define BIND(name, member, size, is_always_set) \
    {name, offsetof(struct share_operation, member), size, is_always_set}

static const struct binding bindings[] = {
    BIND("partition", partition, sizeof(int32_t), true),
    BIND("errorCode", error, sizeof(int16_t), true),
    BIND("errorMessage", message, sizeof(struct view), true),
    BIND("stateEpoch", state_epoch, sizeof(int32_t), false),
    BIND("leaderEpoch", leader_epoch, sizeof(int32_t), false),
    BIND("startOffset", start_offset, sizeof(int64_t), false),
    BIND("deliveryCompleteCount", delivery_complete_count, sizeof(int32_t), false),
    BIND("outcomes", outcomes, sizeof(struct share_outcomes), false),
    BIND("gaps", gaps, sizeof(struct view), false),
    BIND("actor", actor, sizeof(struct view), false),
    BIND("includesGaps", includes_gaps, sizeof(bool), false),
    BIND("replayFirst", replay_first, sizeof(int64_t), false),
    BIND("replayEnd", replay_end, sizeof(int64_t), false),
    BIND("stateBatches", batches, ARRAY_BYTES, false),
    BIND("lostTails", tails, ARRAY_BYTES, false),
};

enum { BINDING_COUNT = sizeof bindings / sizeof bindings[0] };

/* The fields of one message type. */
struct shape {
    const struct message_field *group; /* null in a response */
    const struct message_field *topics;
    const struct message_field *topic_id;
    const struct message_field *partitions;
    const struct message_struct *partition;
    const struct binding *bound[BINDING_COUNT]; /* for each field of a partition */
};

static struct shape shape_of(const struct message_type *type)
{
    struct shape shape = {.topics = &type->body->fields[type->body->field_count - 1]};
    shape.group = type->kind == MESSAGE_REQUEST ? &type->body->fields[0] : NULL;
    shape.topic_id = &shape.topics->structure->fields[0];
    shape.partitions = &shape.topics->structure->fields[1];
    shape.partition = shape.partitions->structure;
    assert(shape.topic_id->kind == FIELD_UUID && shape.partition->field_count <= BINDING_COUNT);
    for (unsigned i = 0; i < shape.partition->field_count; i++) {
        const struct binding *binding = bindings;
        while (strcmp(binding->name, shape.partition->fields[i].name) != 0) {
            binding++;
            assert(binding < bindings + BINDING_COUNT);
        }
        shape.bound[i] = binding;
    }
    return shape;
}

static struct array array_of(const void *parent, const struct message_field *field)
{
    struct array array;
    memcpy(&array, (const char *)parent + field->offset, ARRAY_BYTES);
    return array;
}

static char *element_of(struct array array, const struct message_field *field, int32_t index)
{
    assert(index >= 0 && index < array.count);
    return array.elements + (size_t)index * field->structure->size_bytes;
}

static struct array add_array(void *parent, const struct message_field *field, int32_t count,
                              struct arena *arena)
{
    const struct message_struct *type = field->structure;
    struct array array = {message_elements(arena, (size_t)count, type->defaults, type->size_bytes),
                          count};
    assert(array.elements != NULL);
    memcpy((char *)parent + field->offset, &array, ARRAY_BYTES);
    return array;
}

int64_t share_message_count(const struct message_type *type, const void *message,
                            bool *has_empty_topic)
{
    const struct message_field *field = &type->body->fields[type->body->field_count - 1];
    struct array topics = array_of(message, field);
    int64_t count = 0;
    for (int32_t t = 0; t < topics.count; t++) {
        int32_t more = array_of(element_of(topics, field, t), &field->structure->fields[1]).count;
        count += more;
        if (more == 0 && has_empty_topic != NULL) {
            *has_empty_topic = true;
        }
    }
    return count;
}

void share_message_read(const struct message_type *type, const void *message,
                        struct share_operation *const *operations)
{
    struct shape shape = shape_of(type);
    struct array topics = array_of(message, shape.topics);
    for (int32_t t = 0; t < topics.count; t++) {
        const char *topic = element_of(topics, shape.topics, t);
        struct array partitions = array_of(topic, shape.partitions);
        for (int32_t p = 0; p < partitions.count; p++) {
            struct share_operation *operation = *operations++;
            const char *partition = element_of(partitions, shape.partitions, p);
            operation->api = (enum api_key)type->id;
            memcpy(&operation->topic_id, topic + shape.topic_id->offset, sizeof(struct uuid));
            if (shape.group != NULL) {
                memcpy(&operation->group, (const char *)message + shape.group->offset,
                       sizeof(struct view));
            }
            for (unsigned i = 0; i < shape.partition->field_count; i++) {
                memcpy((char *)operation + shape.bound[i]->offset,
                       partition + shape.partition->fields[i].offset, shape.bound[i]->size);
            }
        }
    }
}

static void fill_topic(const struct shape *shape, char *topic, const void *topic_id,
                       struct share_operation *const *operations, int32_t count,
                       struct arena *arena)
{
    memcpy(topic + shape->topic_id->offset, topic_id, sizeof(struct uuid));
    struct array partitions = add_array(topic, shape->partitions, count, arena);
    for (int32_t p = 0; p < count; p++) {
        char *partition = element_of(partitions, shape->partitions, p);
        bool has_values = shape->group != NULL || operations[p]->error == KAFKA_NONE;
        for (unsigned i = 0; i < shape->partition->field_count; i++) {
            const struct binding *binding = shape->bound[i];
            if (has_values || binding->is_always_set) {
                memcpy(partition + shape->partition->fields[i].offset,
                       (const char *)operations[p] + binding->offset, binding->size);
            }
        }
    }
}

static char *new_message(const struct message_type *type, struct arena *arena)
{
    char *message = message_elements(arena, 1, type->body->defaults, type->body->size_bytes);
    assert(message != NULL);
    return message;
}

/* The number of operations from the first on that have its topic id. */
static int32_t topic_length(struct share_operation *const *operations, size_t count)
{
    assert(count > 0);
    size_t length = 1;
    while (length < count && uuid_equal(operations[length]->topic_id, operations[0]->topic_id)) {
        length++;
    }
    return (int32_t)length;
}

void *share_message_make(const struct message_type *type, struct share_operation *const *operations,
                         size_t count, struct arena *arena)
{
    struct shape shape = shape_of(type);
    char *message = new_message(type, arena);
    int32_t topic_count = 0;
    for (size_t i = 0; i < count; i += (size_t)topic_length(operations + i, count - i)) {
        topic_count++;
    }
    if (shape.group != NULL && count > 0) {
        memcpy(message + shape.group->offset, &operations[0]->group, sizeof(struct view));
    }
    struct array topics = add_array(message, shape.topics, topic_count, arena);
    for (int32_t t = 0; t < topic_count; t++) {
        int32_t length = topic_length(operations, count);
        fill_topic(&shape, element_of(topics, shape.topics, t), &operations[0]->topic_id,
                   operations, length, arena);
        operations += length;
        count -= (size_t)length;
    }
    return message;
}

void *share_message_respond(enum api_key api, const void *request,
                            struct share_operation *const *operations, struct arena *arena)
{
    const struct api *types = api_find((int16_t)api);
    struct shape asked = shape_of(types->request);
    struct shape shape = shape_of(types->response);
    char *response = new_message(types->response, arena);
    struct array requested = array_of(request, asked.topics);
    struct array topics = add_array(response, shape.topics, requested.count, arena);
    for (int32_t t = 0; t < topics.count; t++) {
        const char *topic = element_of(requested, asked.topics, t);
        int32_t count = array_of(topic, asked.partitions).count;
        fill_topic(&shape, element_of(topics, shape.topics, t), topic + asked.topic_id->offset,
                   operations, count, arena);
        operations += count;
    }
    return response;
}
