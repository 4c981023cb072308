/* Sessions: ownership by one connection, expiry, and the time of a will. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "features/mqtt/coordinator/state.h"

static struct session *find(struct mqtt_machine *machine, struct view id)
{
    struct session *session;
    HASH_FIND(hh, machine->sessions, id.data, id.length, session);
    return session;
}

static struct session *add(struct mqtt_machine *machine, struct view id)
{
    assert(id.length > 0);
    struct session *session = memory_new_zero(1, sizeof *session + id.length);
    session->id = (struct view){memcpy(session->id_bytes, id.data, id.length), id.length};
    list_init(&session->memberships);
    HASH_ADD(hh, machine->sessions, id_bytes, id.length, session);
    machine->usage.session_bytes += sizeof *session + id.length;
    return session;
}

static void set_lease(struct mqtt_machine *machine, struct session *session, struct lease *lease)
{
    if (session->lease != NULL) {
        assert(session->lease->count > 0);
        list_remove(&session->link);
        session->lease->count--;
        machine->usage.clients--;
    }
    session->lease = lease;
    if (lease != NULL) {
        list_push_back(&lease->sessions, &session->link);
        lease->count++;
        machine->usage.clients++;
    }
}

static bool set_value(struct mqtt_machine *machine, struct session *session, enum mqtt_key kind,
                      struct view value)
{
    assert(kind <= KEY_PROGRESS);
    bool is_valid = true;
    mqtt_store(&session->values[kind], value, &machine->usage.session_bytes);
    if (kind == KEY_SESSION) {
        machine->usage.sessions -= session->state.expiry_seconds > 0;
        is_valid = mqtt_data_decode(&mqtt_session_type, stored_view(session->values[kind]), NULL,
                                    &session->state);
        machine->usage.sessions += session->state.expiry_seconds > 0;
    }
    return is_valid || value.data == NULL;
}

static void forget(struct mqtt_machine *machine, struct session *session)
{
    assert(list_is_empty(&session->memberships) && machine->sessions != NULL);
    set_lease(machine, session, NULL);
    for (enum mqtt_key kind = KEY_SESSION; kind <= KEY_PROGRESS; kind++) {
        set_value(machine, session, kind, VIEW_NULL);
    }
    for (int part = 0; session->parts != NULL; part++) {
        mqtt_set_part(machine, session, (uint8_t)part, VIEW_NULL);
    }
    coordinator_timer_stop(&machine->timers, &session->timer);
    HASH_DEL(machine->sessions, session);
    machine->usage.session_bytes -= sizeof *session + session->id.length;
    free(session);
}

void mqtt_session_write(struct mqtt_machine *machine, struct session *session, enum mqtt_key kind,
                        struct view value)
{
    if (!view_equal(value, stored_view(session->values[kind]))) {
        mqtt_emit(machine, kind, session->id, value);
        set_value(machine, session, kind, value);
    }
}

static void write_state(struct mqtt_machine *machine, struct session *session,
                        const struct mqtt_session *state)
{
    mqtt_session_write(machine, session, KEY_SESSION,
                       mqtt_data_encode(&mqtt_session_type, state, &machine->scratch));
}

/* The caller writes the session in the same batch. */
static void release_will(struct mqtt_machine *machine, struct session *session)
{
    if (session->state.will.length > 0) {
        mqtt_will_is_due(machine, session->state.connection, session->state.will);
        session->state.will = VIEW_EMPTY;
    }
}

static void end(struct mqtt_machine *machine, struct session *session)
{
    release_will(machine, session);
    mqtt_groups_release(machine, session, true);
    mqtt_session_write(machine, session, KEY_PROGRESS, VIEW_NULL);
    mqtt_write_subscriptions(machine, session, VIEW_NULL, VIEW_NULL);
    mqtt_session_write(machine, session, KEY_SESSION, VIEW_NULL);
    forget(machine, session);
}

static bool will_is_next(const struct mqtt_session *state)
{
    return state->will.length > 0 && state->will_delay_seconds < state->expiry_seconds;
}

static void schedule(struct mqtt_machine *machine, struct session *session)
{
    const struct mqtt_session *state = &session->state;
    assert(session->lease == NULL);
    uint32_t seconds = will_is_next(state) ? state->will_delay_seconds : state->expiry_seconds;
    if (seconds != UINT32_MAX) {
        coordinator_timer_start(&machine->timers, &session->timer, TIMER_SESSION,
                                state->changed_ms + (int64_t)seconds * 1000);
    }
}

void mqtt_session_timeout(struct mqtt_machine *machine, struct session *session)
{
    assert(session->lease == NULL);
    if (will_is_next(&session->state)) {
        release_will(machine, session);
        write_state(machine, session, &session->state);
        schedule(machine, session);
    } else {
        end(machine, session);
    }
}

/* May free the session. */
static void detach(struct mqtt_machine *machine, struct session *session, uint32_t expiry_seconds)
{
    assert(session->lease != NULL);
    set_lease(machine, session, NULL);
    if (expiry_seconds == 0) {
        end(machine, session);
        return;
    }
    if (session->state.will_delay_seconds == 0) {
        release_will(machine, session);
    }
    mqtt_groups_release(machine, session, false);
    struct mqtt_session state = session->state;
    state.lease = 0;
    state.changed_ms = machine->now_ms;
    state.expiry_seconds = expiry_seconds;
    write_state(machine, session, &state);
    schedule(machine, session);
}

static bool has_room(const struct mqtt_machine *machine, size_t old_bytes, size_t new_bytes)
{
    return new_bytes <= old_bytes || machine->usage.session_bytes + new_bytes - old_bytes <=
                                         machine->host.limits.session_bytes;
}

static enum mqtt_reason admit(const struct mqtt_machine *machine, const struct session *session,
                              const struct mqtt_session *wanted)
{
    /* Anyone could use an anonymous session, so a user may take it once logins are turned on. */
    if (session != NULL && !view_equal(session->state.user, wanted->user) &&
        !view_is(session->state.user, MQTT_ANONYMOUS)) {
        return MQTT_NOT_AUTHORIZED;
    }
    bool is_one_more =
        wanted->expiry_seconds > 0 && (session == NULL || session->state.expiry_seconds == 0);
    /* New persistent sessions leave a quarter free, so that abandoned ones lock no client out. */
    size_t reserve = is_one_more ? machine->host.limits.session_bytes / 4 : 0;
    size_t old_bytes = session != NULL ? sizeof *session + session->state.will.length : 0;
    if ((is_one_more && machine->usage.sessions >= machine->host.limits.sessions) ||
        !has_room(machine, old_bytes, sizeof *session + wanted->will.length + reserve)) {
        return MQTT_QUOTA_EXCEEDED;
    }
    return MQTT_OK;
}

static enum mqtt_reason attach(struct mqtt_machine *machine, struct lease *lease,
                               const struct mqtt_state_request_operation *operation,
                               struct mqtt_state_response_result *result)
{
    struct session *session = find(machine, operation->name);
    struct mqtt_session state;
    enum mqtt_reason reason = mqtt_data_decode(&mqtt_session_type, operation->body, NULL, &state)
                                  ? admit(machine, session, &state)
                                  : MQTT_ERROR;
    if (reason != MQTT_OK) {
        return reason;
    }
    if (session != NULL && session->lease != NULL) {
        result->node = session->state.node;
        result->shard = session->state.shard;
        result->connection = session->state.connection;
        if (!(operation->flags & MQTT_FORCE)) {
            return MQTT_BUSY;
        }
        detach(machine, session, session->state.expiry_seconds);
        session = find(machine, operation->name);
    }
    if (session != NULL && (operation->flags & MQTT_CLEAN_START)) {
        end(machine, session);
        session = NULL;
    }
    state.was_present = session != NULL;
    state.lease = lease->id;
    state.connection = operation->connection;
    state.changed_ms = machine->now_ms;
    session = session != NULL ? session : add(machine, operation->name);
    coordinator_timer_stop(&machine->timers, &session->timer); /* cancels a delayed will */
    write_state(machine, session, &state);
    set_lease(machine, session, lease);
    return MQTT_OK;
}

static enum mqtt_reason save(struct mqtt_machine *machine, struct session *session,
                             const struct mqtt_state_request_operation *operation)
{
    assert(session->lease != NULL);
    /* Progress may exceed the limit by half, so that existing sessions go on at the limit. */
    size_t slack = machine->host.limits.session_bytes / 2;
    size_t old_bytes = session->values[KEY_PROGRESS].length;
    if (!has_room(machine, mqtt_replaced_bytes(session, operation->parts),
                  operation->subscriptions.length) ||
        (operation->body.length > old_bytes && machine->usage.session_bytes > 3 * slack)) {
        return MQTT_QUOTA_EXCEEDED;
    }
    for (int32_t i = 0; i < operation->shares_count; i++) {
        mqtt_group_settle(machine, session, &operation->shares[i]);
    }
    if (operation->body.data != NULL) {
        mqtt_session_write(machine, session, KEY_PROGRESS, operation->body);
    }
    if (operation->subscriptions.data != NULL) {
        mqtt_write_subscriptions(machine, session, operation->subscriptions, operation->parts);
    }
    return MQTT_OK;
}

enum mqtt_reason mqtt_session_run(struct mqtt_machine *machine, struct lease *lease,
                                  const struct mqtt_state_request_operation *operation,
                                  struct arena *arena, struct mqtt_state_response_result *result)
{
    struct session *session = find(machine, operation->name);
    bool is_owner = session != NULL && session->lease != NULL &&
                    session->state.connection == operation->connection;
    if (operation->kind == MQTT_ATTACH) {
        enum mqtt_reason reason = is_owner ? MQTT_OK : attach(machine, lease, operation, result);
        if (reason == MQTT_OK) {
            session = find(machine, operation->name);
            assert(session != NULL);
            result->is_present = session->state.was_present;
            result->subscriptions = mqtt_stored_subscriptions_copy(machine, session, arena);
            result->body = arena_copy(arena, stored_view(session->values[KEY_PROGRESS]));
        }
        return reason;
    }
    if (!is_owner) {
        return MQTT_TAKEN_OVER;
    }
    enum mqtt_reason reason =
        operation->kind == MQTT_VERIFY ? MQTT_OK : save(machine, session, operation);
    if (operation->kind == MQTT_DETACH) {
        if (operation->flags & MQTT_DISCARD_WILL) {
            session->state.will = VIEW_EMPTY;
        }
        detach(machine, session, operation->expiry_seconds);
    } else if (reason == MQTT_OK && operation->shares_count > 0) {
        result->items_count = operation->shares_count;
        result->items = arena_take(arena, (size_t)result->items_count, sizeof *result->items);
        for (int32_t i = 0; i < operation->shares_count; i++) {
            result->items[i].serial = operation->shares[i].serial;
            result->items[i].value =
                mqtt_group_assign(machine, session, &operation->shares[i], arena);
        }
    }
    return reason;
}

struct lease *mqtt_lease_renew(struct mqtt_machine *machine, int64_t id)
{
    struct lease *lease;
    HASH_FIND(hh, machine->leases, &id, sizeof id, lease);
    if (lease == NULL) {
        lease = memory_new_zero(1, sizeof *lease);
        lease->id = id;
        list_init(&lease->sessions);
        HASH_ADD(hh, machine->leases, id, sizeof id, lease);
    }
    coordinator_timer_start(&machine->timers, &lease->timer, TIMER_LEASE,
                            machine->now_ms + machine->host.lease_ms);
    return lease;
}

void mqtt_lease_timeout(struct mqtt_machine *machine, struct lease *lease)
{
    for (struct list_link *link; (link = list_first(&lease->sessions)) != NULL;) {
        struct session *session = container_of(link, struct session, link);
        detach(machine, session, session->state.expiry_seconds);
        mqtt_flush_if_large(machine);
    }
    assert(lease->count == 0);
    coordinator_timer_stop(&machine->timers, &lease->timer);
    HASH_DEL(machine->leases, lease);
    free(lease);
}

/* After compaction, a session's other records can precede its own. */
bool mqtt_sessions_replay(struct mqtt_machine *machine, enum mqtt_key kind, struct view name,
                          struct view value)
{
    bool is_part = kind == KEY_SUBSCRIPTIONS_PART;
    struct view id = is_part ? view_slice(name, 1, name.length - 1) : name;
    struct session *session = find(machine, id);
    session = session != NULL ? session : add(machine, id);
    bool is_valid = is_part || set_value(machine, session, kind, value);
    if (is_part) {
        mqtt_set_part(machine, session, name.data[0], value);
    }
    if (session->values[KEY_SESSION].data == NULL && session->parts == NULL &&
        session->values[KEY_SUBSCRIPTIONS].data == NULL &&
        session->values[KEY_PROGRESS].data == NULL) {
        forget(machine, session);
    }
    return is_valid;
}

void mqtt_sessions_loaded(struct mqtt_machine *machine)
{
    for (struct session *session = machine->sessions; session != NULL; session = session->hh.next) {
        if (session->state.lease != 0) {
            set_lease(machine, session, mqtt_lease_renew(machine, session->state.lease));
        } else {
            schedule(machine, session);
        }
        mqtt_groups_update(machine, session);
    }
}

void mqtt_sessions_free(struct mqtt_machine *machine)
{
    while (machine->sessions != NULL) {
        assert(machine->sessions->hh.prev == NULL);
        forget(machine, machine->sessions);
    }
    while (machine->leases != NULL) {
        assert(machine->leases->hh.prev == NULL);
        mqtt_lease_timeout(machine, machine->leases);
    }
    assert(machine->usage.clients == 0 && machine->usage.sessions == 0);
}

const struct mqtt_session *mqtt_machine_session(struct mqtt_machine *machine, struct view id)
{
    const struct session *session = find(machine, id);
    return session != NULL ? &session->state : NULL;
}

void mqtt_machine_end_session(struct mqtt_machine *machine, struct view id)
{
    struct session *session = find(machine, id);
    assert(session != NULL);
    end(machine, session);
}
