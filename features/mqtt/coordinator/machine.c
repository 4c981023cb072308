/* Routes the coordinator's events, batches its records, and keeps the wills that are due. */
#include "features/mqtt/coordinator/machine.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "features/mqtt/coordinator/state.h"
#include "messages/errors.h"
#include "protocol/mqtt/topic.h"

enum { BATCH_BYTES = 256 * 1024, RESPONSE_BYTES = 1024 * 1024 };

struct due_will {
    UT_hash_handle hh;
    UT_hash_handle by_client;
    int64_t id;
    uint64_t batch_id;
    struct list_link link;
    struct stored message;
};

void mqtt_store(struct stored *stored, struct view value, size_t *total_bytes)
{
    assert(*total_bytes >= stored->length);
    uint8_t *copy =
        value.data != NULL ? memcpy(memory_new(value.length), value.data, value.length) : NULL;
    *total_bytes += value.length - stored->length;
    memory_free(stored->data);
    *stored = (struct stored){copy, value.length};
}

void mqtt_emit(struct mqtt_machine *machine, enum mqtt_key kind, struct view name,
               struct view value)
{
    uint8_t *key = arena_take(&machine->record_bytes, 1 + name.length, 1);
    assert(key != NULL && name.data != NULL);
    key[0] = (uint8_t)kind;
    memcpy(key + 1, name.data, name.length);
    const struct coordinator_record record = {{key, 1 + name.length},
                                              arena_copy(&machine->record_bytes, value)};
    buffer_append(&machine->records, &record, sizeof record);
}

void mqtt_machine_flush(struct mqtt_machine *machine)
{
    mqtt_groups_flush(machine);
    if (machine->records.length > 0) {
        const struct coordinator_batch batch = {.id = ++machine->batch_id,
                                                .records = (void *)machine->records.data,
                                                .count =
                                                    machine->records.length / sizeof *batch.records,
                                                .producer_id = -1};
        machine->host.append(machine->host.owner, &batch);
        machine->records.length = 0;
        arena_free(&machine->record_bytes);
    }
    assert(mqtt_machine_barrier(machine) == machine->batch_id);
}

void mqtt_flush_if_large(struct mqtt_machine *machine)
{
    if (machine->record_bytes.used_bytes + machine->records.length + machine->dirty_bytes >=
        BATCH_BYTES) {
        mqtt_machine_flush(machine);
    }
}

uint64_t mqtt_machine_barrier(const struct mqtt_machine *machine)
{
    return machine->batch_id +
           (machine->records.length > 0 || !list_is_empty(&machine->dirty_groups));
}

static void set_will(struct mqtt_machine *machine, int64_t id, struct view message)
{
    struct due_will *will;
    HASH_FIND(hh, machine->wills, &id, sizeof id, will);
    if (will == NULL && message.data != NULL) {
        will = memory_new_zero(1, sizeof *will);
        will->id = id;
        will->batch_id = mqtt_machine_barrier(machine);
        mqtt_store(&will->message, message, &machine->usage.session_bytes);
        HASH_ADD(hh, machine->wills, id, sizeof id, will);
        struct mqtt_message decoded;
        mqtt_data_decode(&mqtt_message_type, stored_view(will->message), NULL, &decoded);
        HASH_ADD_KEYPTR(by_client, machine->wills_by_client, decoded.client_id.data,
                        decoded.client_id.length, will);
        list_push_back(&machine->uncommitted_wills, &will->link);
    } else if (will != NULL && message.data == NULL) {
        list_unlink(&will->link);
        HASH_DEL(machine->wills, will);
        assert(machine->wills_by_client != NULL);
        HASH_DELETE(by_client, machine->wills_by_client, will);
        mqtt_store(&will->message, VIEW_NULL, &machine->usage.session_bytes);
        free(will);
    }
}

static bool has_due_will(const struct mqtt_machine *machine, struct view client_id)
{
    struct due_will *will;
    HASH_FIND(by_client, machine->wills_by_client, client_id.data, client_id.length, will);
    return will != NULL;
}

static void write_will(struct mqtt_machine *machine, int64_t id, struct view message)
{
    uint8_t name[sizeof id];
    store_be64(name, (uint64_t)id);
    mqtt_emit(machine, KEY_WILL, (struct view){name, sizeof name}, message);
    set_will(machine, id, message);
}

void mqtt_will_is_due(struct mqtt_machine *machine, int64_t id, struct view will)
{
    assert(will.length > 0);
    write_will(machine, id, will);
}

void mqtt_machine_will_done(struct mqtt_machine *machine, int64_t id)
{
    assert(machine->wills != NULL);
    write_will(machine, id, VIEW_NULL);
    mqtt_flush_if_large(machine);
}

void mqtt_machine_committed(struct mqtt_machine *machine, uint64_t batch_id)
{
    assert(batch_id <= machine->batch_id);
    for (struct list_link *link; (link = list_first(&machine->uncommitted_wills)) != NULL;) {
        struct due_will *will = container_of(link, struct due_will, link);
        if (will->batch_id > batch_id) {
            break;
        }
        list_remove(link);
        machine->host.publish(machine->host.owner, will->id, stored_view(will->message));
    }
}

struct mqtt_machine *mqtt_machine_new(const struct mqtt_machine_host *host)
{
    assert(host->append != NULL && host->publish != NULL && host->lease_ms > 0);
    struct mqtt_machine *machine = memory_new_zero(1, sizeof *machine);
    machine->host = *host;
    list_init(&machine->dirty_groups);
    list_init(&machine->uncommitted_wills);
    arena_init(&machine->record_bytes, SIZE_MAX);
    return machine;
}

void mqtt_machine_free(struct mqtt_machine *machine)
{
    mqtt_groups_free(machine);
    mqtt_sessions_free(machine);
    while (machine->wills != NULL) {
        set_will(machine, machine->wills->id, VIEW_NULL);
    }
    while (machine->usage.retained > 0) {
        mqtt_retained_set(machine, mqtt_retained_at(machine, machine->usage.retained - 1)->topic,
                          VIEW_NULL);
    }
    assert(machine->usage.session_bytes == 0 && machine->usage.retained_bytes == 0);
    coordinator_timers_free(&machine->timers);
    buffer_free(&machine->retained);
    buffer_free(&machine->records);
    buffer_free(&machine->scratch);
    arena_free(&machine->record_bytes);
    free(machine);
}

bool mqtt_machine_replay(struct mqtt_machine *machine, struct view key, struct view value)
{
    assert(machine->batch_id == 0);
    if (key.length < 2) {
        return false;
    }
    struct view name = view_slice(key, 1, key.length - 1);
    if (key.data[0] <= KEY_PROGRESS || (key.data[0] == KEY_SUBSCRIPTIONS_PART && name.length > 1)) {
        return mqtt_sessions_replay(machine, key.data[0], name, value);
    }
    if (key.data[0] == KEY_WILL && name.length == sizeof(int64_t)) {
        set_will(machine, (int64_t)load_be64(name.data), value);
        return true;
    }
    return key.data[0] == KEY_GROUP
               ? mqtt_groups_replay(machine, name, value)
               : key.data[0] == KEY_RETAINED && mqtt_retained_set(machine, name, value);
}

void mqtt_machine_loaded(struct mqtt_machine *machine, int64_t now_ms)
{
    assert(machine->leases == NULL);
    machine->now_ms = now_ms;
    mqtt_sessions_loaded(machine);
    mqtt_machine_committed(machine, 0);
}

void mqtt_machine_tick(void *self, int64_t now_ms)
{
    struct mqtt_machine *machine = self;
    struct coordinator_timer *timer;
    machine->now_ms = now_ms;
    while ((timer = coordinator_timers_pop(&machine->timers, now_ms, UINT64_MAX)) != NULL) {
        if (timer->kind == TIMER_LEASE) {
            mqtt_lease_timeout(machine, container_of(timer, struct lease, timer));
        } else if (timer->kind == TIMER_SESSION) {
            mqtt_session_timeout(machine, container_of(timer, struct session, timer));
        } else {
            assert(timer->kind == TIMER_RETAINED);
            mqtt_machine_remove_retained(machine,
                                         container_of(timer, struct retained, timer)->topic);
        }
        mqtt_flush_if_large(machine);
    }
}

int64_t mqtt_machine_deadline_ms(const void *self)
{
    const struct mqtt_machine *machine = self;
    return coordinator_timers_next_ms(&machine->timers);
}

void mqtt_machine_clock_set(void *self, int64_t by_ms)
{
    struct mqtt_machine *machine = self;
    coordinator_timers_move(&machine->timers, by_ms);
}

struct mqtt_usage mqtt_machine_usage(const struct mqtt_machine *machine)
{
    return machine->usage;
}

void mqtt_machine_request(struct mqtt_machine *machine, const struct mqtt_state_request *request,
                          int64_t now_ms, struct arena *arena, struct mqtt_state_response *response)
{
    machine->now_ms = now_ms;
    *response = mqtt_state_response_default;
    struct lease *lease = mqtt_lease_renew(machine, request->lease);
    if (request->sequence < lease->sequence) { /* a retry has overtaken it */
        response->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    lease->sequence = request->sequence;
    response->results =
        arena_take(arena, (size_t)request->operations_count + 1, sizeof *response->results);
    assert(response->results != NULL);
    size_t max_bytes = arena->used_bytes + RESPONSE_BYTES;
    for (int32_t i = 0; i < request->operations_count && arena->used_bytes < max_bytes; i++) {
        const struct mqtt_state_request_operation *operation = &request->operations[i];
        struct mqtt_state_response_result *result = &response->results[response->results_count++];
        if (operation->name.length == 0 || operation->kind < 0 || operation->kind > MQTT_LOOKUP) {
            result->reason = MQTT_ERROR;
        } else if (operation->kind == MQTT_LOOKUP) {
            mqtt_retained_lookup(machine, operation, arena, result);
        } else {
            result->reason = (int16_t)mqtt_session_run(machine, lease, operation, arena, result);
            result->awaits_will = has_due_will(machine, operation->name);
        }
        mqtt_flush_if_large(machine);
    }
    response->attached = lease->count;
}

void *mqtt_machine_owner(const struct mqtt_machine *self)
{
    return self->host.owner;
}
