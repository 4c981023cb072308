/* Retained messages, sorted by topic: a lookup scans the range of its filter's literal prefix. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "features/mqtt/coordinator/state.h"
#include "protocol/mqtt/topic.h"

enum { PAGE_MESSAGES = 256, PAGE_BYTES = 64 * 1024, PAGE_SCANNED = 4096 };
enum { SLOT_BYTES = sizeof(struct retained *) };

struct retained *mqtt_retained_at(const struct mqtt_machine *machine, size_t index)
{
    assert(index < machine->usage.retained);
    return ((struct retained **)(void *)machine->retained.data)[index];
}

/* The message of the topic, or null. `index` is where it is or belongs. */
static struct retained *find(const struct mqtt_machine *machine, struct view topic, size_t *index)
{
    *index = 0;
    for (size_t end = machine->usage.retained; *index < end;) {
        size_t middle = (*index + end) / 2;
        int order = view_compare(mqtt_retained_at(machine, middle)->topic, topic);
        if (order == 0) {
            *index = middle;
            return mqtt_retained_at(machine, middle);
        }
        *index = order < 0 ? middle + 1 : *index;
        end = order < 0 ? end : middle;
    }
    return NULL;
}

static struct retained *insert_at(struct mqtt_machine *machine, size_t index)
{
    assert(index <= machine->usage.retained);
    buffer_extend(&machine->retained, SLOT_BYTES);
    struct retained **slot = (struct retained **)(void *)machine->retained.data + index;
    memmove(slot + 1, slot, (machine->usage.retained++ - index) * SLOT_BYTES);
    *slot = memory_new_zero(1, sizeof **slot);
    machine->usage.retained_bytes += sizeof **slot;
    return *slot;
}

static void remove_at(struct mqtt_machine *machine, size_t index)
{
    struct retained **slot = (struct retained **)(void *)machine->retained.data + index;
    assert((*slot)->value.data == NULL);
    free(*slot);
    memmove(slot, slot + 1, (--machine->usage.retained - index) * SLOT_BYTES);
    machine->retained.length -= SLOT_BYTES;
    machine->usage.retained_bytes -= sizeof **slot;
}

bool mqtt_retained_set(struct mqtt_machine *machine, struct view topic, struct view value)
{
    struct mqtt_message message;
    size_t index;
    if (value.data != NULL && !(mqtt_data_decode(&mqtt_message_type, value, NULL, &message) &&
                                view_equal(message.topic, topic))) {
        return false;
    }
    struct retained *retained = find(machine, topic, &index);
    retained = retained != NULL ? retained : insert_at(machine, index);
    coordinator_timer_stop(&machine->timers, &retained->timer);
    mqtt_store(&retained->value, value, &machine->usage.retained_bytes);
    if (value.data == NULL) {
        remove_at(machine, index);
        return true;
    }
    retained->topic =
        (struct view){retained->value.data + (message.topic.data - value.data), topic.length};
    if (message.expiry_seconds >= 0) {
        coordinator_timer_start(&machine->timers, &retained->timer, TIMER_RETAINED,
                                message.timestamp_ms + message.expiry_seconds * 1000);
    }
    return true;
}

bool mqtt_machine_may_retain(const struct mqtt_machine *machine, const struct mqtt_message *message,
                             const struct mqtt_usage *reserved, struct mqtt_usage *growth)
{
    size_t index;
    struct mqtt_message old;
    const struct retained *retained = find(machine, message->topic, &index);
    size_t bytes = message->payload.length > 0 ? mqtt_record_max_bytes(message) : 0;
    size_t old_bytes =
        retained != NULL &&
                mqtt_data_decode(&mqtt_message_type, stored_view(retained->value), NULL, &old)
            ? mqtt_record_max_bytes(&old)
            : 0;
    *growth = (struct mqtt_usage){.retained = bytes > 0 && retained == NULL,
                                  .retained_bytes = bytes > old_bytes ? bytes - old_bytes : 0};
    const struct mqtt_usage *limits = &machine->host.limits;
    return (growth->retained == 0 ||
            machine->usage.retained + reserved->retained < limits->retained) &&
           (growth->retained_bytes == 0 ||
            machine->usage.retained_bytes + reserved->retained_bytes + growth->retained_bytes <=
                limits->retained_bytes);
}

void mqtt_machine_retain(struct mqtt_machine *machine, const struct mqtt_message *message)
{
    assert(message->topic.length > 0);
    size_t index;
    struct mqtt_message old;
    const struct retained *retained = find(machine, message->topic, &index);
    /* Only QoS 2 writes end out of order. For others, a lower offset means that the log was cut. */
    if (retained != NULL &&
        mqtt_data_decode(&mqtt_message_type, stored_view(retained->value), NULL, &old) &&
        uuid_equal(old.topic_id, message->topic_id) && old.partition == message->partition &&
        old.tail_epoch >= message->tail_epoch && old.offset > message->offset &&
        (old.producer_id >= 0 || message->producer_id >= 0)) {
        return;
    }
    struct view value = message->payload.length > 0
                            ? mqtt_data_encode(&mqtt_message_type, message, &machine->scratch)
                            : VIEW_NULL;
    mqtt_emit(machine, KEY_RETAINED, message->topic, value);
    mqtt_retained_set(machine, message->topic, value);
    mqtt_flush_if_large(machine);
}

bool mqtt_machine_remove_retained(struct mqtt_machine *machine, struct view topic)
{
    size_t index;
    if (find(machine, topic, &index) == NULL) {
        return false;
    }
    mqtt_emit(machine, KEY_RETAINED, topic, VIEW_NULL);
    mqtt_retained_set(machine, topic, VIEW_NULL);
    mqtt_flush_if_large(machine);
    return true;
}

void mqtt_retained_lookup(struct mqtt_machine *machine,
                          const struct mqtt_state_request_operation *lookup, struct arena *arena,
                          struct mqtt_state_response_result *result)
{
    struct view filter = lookup->name;
    struct view after = lookup->body;
    struct view prefix = mqtt_filter_prefix(filter);
    struct buffer items = {0};
    size_t index;
    if (find(machine, after.length > 0 ? after : prefix, &index) != NULL && after.length > 0) {
        index++;
    }
    for (size_t bytes = 0, scanned = 1; index < machine->usage.retained; index++, scanned++) {
        const struct retained *retained = mqtt_retained_at(machine, index);
        if (!view_starts_with(retained->topic, prefix) ||
            (prefix.length == filter.length && scanned > 1)) {
            break;
        }
        if (mqtt_filter_covers(filter, retained->topic)) {
            const struct mqtt_state_response_item item = {
                .value = arena_copy(arena, stored_view(retained->value))};
            buffer_append(&items, &item, sizeof item);
            result->items_count++;
            bytes += item.value.length;
        }
        if ((lookup->limit > 0 && result->items_count == lookup->limit) ||
            result->items_count == PAGE_MESSAGES || bytes >= PAGE_BYTES ||
            scanned == PAGE_SCANNED) {
            result->body = arena_copy(arena, retained->topic);
            break;
        }
    }
    if (items.length > 0) {
        result->items = memcpy(arena_take(arena, items.length, 1), items.data, items.length);
    }
    buffer_free(&items);
}
