/* The stored subscriptions of a session: one record with the whole list, or a record for each part
 * of it. One batch changes between the two forms.
 *
 * From format level 11, a session with more than 32 subscriptions has parts, unless its id
 * exceeds 1,024 bytes. A save then carries only the parts that have changed. */
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "features/mqtt/coordinator/state.h"
#include "protocol/mqtt/topic.h"

struct subscription_parts {
    struct stored values[MQTT_PARTS];
    int count; /* of those that exist */
};

void mqtt_set_part(struct mqtt_machine *machine, struct session *session, uint8_t part,
                   struct view value)
{
    size_t *total_bytes = &machine->usage.session_bytes;
    if (session->parts == NULL) {
        session->parts = memory_new_zero(1, sizeof *session->parts);
        *total_bytes += sizeof *session->parts;
    }
    session->parts->count += (value.data != NULL) - (session->parts->values[part].data != NULL);
    mqtt_store(&session->parts->values[part], value, total_bytes);
    if (session->parts->count == 0) {
        *total_bytes -= sizeof *session->parts;
        free(session->parts);
        session->parts = NULL;
    }
}

static struct view part_value(const struct session *session, uint8_t part)
{
    return session->parts != NULL ? stored_view(session->parts->values[part]) : VIEW_NULL;
}

static void write_part(struct mqtt_machine *machine, struct session *session, uint8_t part,
                       struct view value)
{
    if (view_equal(value, part_value(session, part))) {
        return;
    }
    uint8_t *name = arena_take(&machine->record_bytes, 1 + session->id.length, 1);
    name[0] = part;
    memcpy(name + 1, session->id.data, session->id.length);
    mqtt_emit(machine, KEY_SUBSCRIPTIONS_PART, (struct view){name, 1 + session->id.length}, value);
    mqtt_set_part(machine, session, part, value);
}

static int compare_serials(const void *a, const void *b)
{
    uint32_t left = ((const struct mqtt_subscriptions_item *)a)->serial;
    uint32_t right = ((const struct mqtt_subscriptions_item *)b)->serial;
    return (left > right) - (left < right);
}

static int compare_parts(const void *a, const void *b)
{
    int order = mqtt_part_of(((const struct mqtt_subscriptions_item *)a)->serial) -
                mqtt_part_of(((const struct mqtt_subscriptions_item *)b)->serial);
    return order != 0 ? order : compare_serials(a, b);
}

struct mqtt_subscriptions mqtt_stored_subscriptions(const struct session *session,
                                                    struct arena *arena)
{
    struct mqtt_subscriptions all;
    mqtt_data_decode(&mqtt_subscriptions_type, stored_view(session->values[KEY_SUBSCRIPTIONS]),
                     arena, &all);
    if (session->parts == NULL) {
        return all;
    }
    struct buffer items = {0};
    for (int part = 0; part < MQTT_PARTS; part++) {
        mqtt_data_decode(&mqtt_subscriptions_type, part_value(session, (uint8_t)part), arena, &all);
        buffer_append(&items, all.items, (size_t)all.items_count * sizeof *all.items);
    }
    all.items_count = (int32_t)(items.length / sizeof *all.items);
    all.items = arena_take(arena, (size_t)all.items_count + 1, sizeof *all.items);
    if (all.items != NULL && items.length > 0) {
        qsort(memcpy(all.items, items.data, items.length), (size_t)all.items_count,
              sizeof *all.items, compare_serials);
    }
    all.items_count = all.items != NULL ? all.items_count : 0;
    buffer_free(&items);
    return all;
}

struct view mqtt_stored_subscriptions_copy(struct mqtt_machine *machine,
                                           const struct session *session, struct arena *arena)
{
    if (session->parts == NULL) {
        return arena_copy(arena, stored_view(session->values[KEY_SUBSCRIPTIONS]));
    }
    struct arena scratch;
    arena_init(&scratch, SIZE_MAX);
    const struct mqtt_subscriptions all = mqtt_stored_subscriptions(session, &scratch);
    struct view copy =
        arena_copy(arena, mqtt_data_encode(&mqtt_subscriptions_type, &all, &machine->scratch));
    arena_free(&scratch);
    return copy;
}

static bool is_split(struct view parts)
{
    return parts.length == MQTT_PARTS / 8;
}

size_t mqtt_replaced_bytes(const struct session *session, struct view parts)
{
    size_t bytes = session->values[KEY_SUBSCRIPTIONS].length;
    for (int part = 0; part < MQTT_PARTS && session->parts != NULL; part++) {
        if (!is_split(parts) || mqtt_has_part(parts.data, (uint8_t)part)) {
            bytes += session->parts->values[part].length;
        }
    }
    return bytes;
}

/* Returns whether one of the subscriptions is shared. */
static bool write_parts(struct mqtt_machine *machine, struct session *session,
                        struct view subscriptions, const uint8_t *parts)
{
    struct mqtt_subscriptions all;
    struct arena arena;
    bool has_shared = false;
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_subscriptions_type, subscriptions, &arena, &all);
    if (all.items_count > 0) {
        qsort(all.items, (size_t)all.items_count, sizeof *all.items, compare_parts);
    }
    for (int32_t part = 0, end = 0; part < MQTT_PARTS; part++) {
        int32_t start = end;
        for (; end < all.items_count && mqtt_part_of(all.items[end].serial) == part; end++) {
            has_shared |= mqtt_filter_is_shared(all.items[end].filter);
        }
        if (mqtt_has_part(parts, (uint8_t)part)) {
            write_part(machine, session, (uint8_t)part,
                       end > start ? mqtt_data_encode(&mqtt_subscriptions_type,
                                                      &(struct mqtt_subscriptions){
                                                          &all.items[start], end - start},
                                                      &machine->scratch)
                                   : VIEW_NULL);
        }
    }
    arena_free(&arena);
    return has_shared;
}

void mqtt_write_subscriptions(struct mqtt_machine *machine, struct session *session,
                              struct view subscriptions, struct view parts)
{
    bool has_shared = !is_split(parts) || write_parts(machine, session, subscriptions, parts.data);
    for (int part = 0; part < MQTT_PARTS && !is_split(parts) && session->parts != NULL; part++) {
        write_part(machine, session, (uint8_t)part, VIEW_NULL);
    }
    mqtt_session_write(machine, session, KEY_SUBSCRIPTIONS,
                       is_split(parts) ? VIEW_NULL : subscriptions);
    if (has_shared || !list_is_empty(&session->memberships)) {
        mqtt_groups_update(machine, session);
    }
}
