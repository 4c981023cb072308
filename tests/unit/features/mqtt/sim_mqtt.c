/* Simulates the MQTT coordinator against a model: takeovers, fenced and dead connections, repeated
 * and stale requests, expiry, and failovers that lose uncommitted batches and compact the log.
 * Sessions must match the model, exactly the due wills must be published, and each message of a
 * shared subscription must be consumed once. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "features/mqtt/coordinator/machine.h"
#include "protocol/mqtt/record.h"

enum { STEPS = 400, IDS = 4, NODES = 3, LEASE_MS = 5000, WINDOW = 3, MAX_RECORDS = 16 * STEPS };

struct connection {
    int id;
    int node;
    uint32_t expiry_s;
    uint32_t delay_s;
    bool has_will;
    bool is_will_due;
    bool is_will_published;
    bool is_will_in_flight;
    struct mqtt_progress progress;
    struct mqtt_progress_delivery deliveries[STEPS];
    struct view group; /* the latest result */
    int64_t position;
};

struct model {
    struct connection *last; /* null: no session */
    bool is_online;
    int64_t offline_ms;
    uint16_t saved;
};

static struct world {
    uint64_t seed, state;
    struct arena arena;
    struct mqtt_machine *machine;
    struct coordinator_record log[MAX_RECORDS];
    size_t appended, committed;
    uint64_t batch_id;
    int64_t now_ms, sequence, heard_ms[NODES];
    struct connection connections[STEPS + 3];
    int connection_count;
    struct model sessions[IDS + 1]; /* the last one keeps the group alive */
    int64_t log_end;
    int consumed[STEPS];
} world;

static void require(bool holds, const char *what)
{
    if (!holds) {
        printf("seed %" PRIu64 " fails: %s\n", world.seed, what);
        exit(1);
    }
}

static int below(int bound)
{
    world.state = world.state * 6364136223846793005U + 1442695040888963407U;
    return (int)(world.state >> 33) % bound;
}

static struct view encode(const struct message_type *type, const void *data)
{
    struct buffer bytes = {0};
    struct view copy = arena_copy(&world.arena, mqtt_data_encode(type, data, &bytes));
    buffer_free(&bytes);
    return copy;
}

static struct view name_of(int id)
{
    return view_slice(VIEW_LITERAL("abcdefgh"), (size_t)id, 1);
}

static void append(void *owner, const struct coordinator_batch *batch)
{
    (void)owner;
    require(world.appended + batch->count <= MAX_RECORDS, "the log stays small");
    world.batch_id = batch->id;
    for (size_t i = 0; i < batch->count; i++) {
        world.log[world.appended++] =
            (struct coordinator_record){arena_copy(&world.arena, batch->records[i].key),
                                        arena_copy(&world.arena, batch->records[i].value)};
    }
}

static void publish(void *owner, int64_t id, struct view will)
{
    (void)owner;
    require(world.connections[id].is_will_due && view_is(will, "will"),
            "only a due will is published");
    require(world.committed == world.appended, "a will follows its commit");
    world.connections[id].is_will_in_flight = true;
}

static void commit(void)
{
    if (mqtt_machine_barrier(world.machine) > world.batch_id || world.committed < world.appended) {
        mqtt_machine_flush(world.machine);
        world.committed = world.appended;
        mqtt_machine_committed(world.machine, world.batch_id);
    }
}

static void compact(size_t end)
{
    size_t kept = 0;
    for (size_t i = 0; i < world.committed; i++) {
        bool is_obsolete = i < end && world.log[i].value.data == NULL;
        for (size_t later = i + 1; later < end && !is_obsolete; later++) {
            is_obsolete = view_equal(world.log[i].key, world.log[later].key);
        }
        if (!is_obsolete) {
            world.log[kept++] = world.log[i];
        }
    }
    world.committed = world.appended = kept;
}

static void fail_over(void)
{
    const struct mqtt_machine_host host = {
        .append = append,
        .publish = publish,
        .limits = {.sessions = IDS + 1, .session_bytes = 1 << 20},
        .lease_ms = LEASE_MS};
    if (world.machine != NULL) {
        mqtt_machine_free(world.machine);
    }
    world.machine = mqtt_machine_new(&host);
    world.batch_id = 0;
    compact((size_t)below((int)world.committed + 1));
    for (size_t i = 0; i < world.committed; i++) {
        require(mqtt_machine_replay(world.machine, world.log[i].key, world.log[i].value),
                "records replay");
    }
    for (int i = 1; i <= world.connection_count; i++) {
        world.connections[i].is_will_in_flight = false;
    }
    for (int node = 0; node < NODES; node++) {
        world.heard_ms[node] = world.now_ms;
    }
    mqtt_machine_loaded(world.machine, world.now_ms);
}

/* Repeats the operation until a response arrives, as a shard does. */
static struct mqtt_state_response_result call(struct connection *from,
                                              struct mqtt_state_request_operation operation)
{
    struct mqtt_state_request request = {
        .lease = from->node + 1, .operations = &operation, .operations_count = 1};
    struct mqtt_state_response response;
    operation.name = name_of(from->id);
    operation.connection = from - world.connections;
    world.heard_ms[from->node] = world.now_ms;
    for (int fault = 0; fault < 3;) {
        request.sequence = ++world.sequence;
        mqtt_machine_request(world.machine, &request, world.now_ms, &world.arena, &response);
        fault = below(24);
        if (fault > 0) {
            commit();
        }
        if (fault < 2) {
            fail_over();
        }
    }
    struct mqtt_state_response_result result = response.results[0];
    request.sequence--;
    mqtt_machine_request(world.machine, &request, world.now_ms, &world.arena, &response);
    require(response.results_count == 0, "a stale request is rejected");
    return result;
}

static void model_expire(struct model *session, bool ends)
{
    struct connection *last = session->last;
    if (last != NULL && !session->is_online) {
        int64_t away_s = (world.now_ms - session->offline_ms) / 1000;
        ends |= away_s >= last->expiry_s;
        last->is_will_due |= last->has_will && (ends || away_s >= last->delay_s);
        *session = ends ? (struct model){0} : *session;
    }
}

static void model_detach(struct model *session)
{
    if (session->is_online) {
        session->is_online = false;
        session->offline_ms = world.now_ms;
        model_expire(session, false);
    }
}

static struct connection *attach(int id, int flags)
{
    struct connection *added = &world.connections[++world.connection_count];
    struct model *session = &world.sessions[id];
    added->id = id;
    added->node = below(NODES);
    added->expiry_s = id == IDS ? UINT32_MAX : (uint32_t)below(4) * 3;
    added->delay_s = (uint32_t)below(3) * 4;
    added->has_will = below(2);
    bool is_stranger = id < IDS && session->last != NULL && below(8) == 0;
    const struct mqtt_session state = {.user = name_of(is_stranger),
                                       .address = VIEW_EMPTY,
                                       .will = view_text(added->has_will ? "will" : ""),
                                       .expiry_seconds = added->expiry_s,
                                       .will_delay_seconds = added->delay_s};
    int expected = is_stranger                                   ? MQTT_NOT_AUTHORIZED
                   : session->is_online && !(flags & MQTT_FORCE) ? MQTT_BUSY
                                                                 : MQTT_OK;
    bool is_present = false;
    if (expected == MQTT_OK) {
        model_detach(session);
        model_expire(session, flags & MQTT_CLEAN_START);
        is_present = session->last != NULL;
        session->last = added;
        session->is_online = true;
    }
    struct mqtt_state_response_result result = call(
        added, (struct mqtt_state_request_operation){.kind = MQTT_ATTACH,
                                                     .flags = (int8_t)flags,
                                                     .body = encode(&mqtt_session_type, &state)});
    require(result.reason == expected && result.is_present == is_present,
            "an attach has the model's result");
    mqtt_data_decode(&mqtt_progress_type, result.body, &world.arena, &added->progress);
    require(expected != MQTT_OK || added->progress.last_packet_id == session->saved,
            "a session has its last save");
    for (int32_t i = 0; i < added->progress.deliveries_count; i++) {
        added->deliveries[i] = added->progress.deliveries[i];
    }
    added->progress.deliveries = added->deliveries;
    added->group = VIEW_EMPTY;
    return added;
}

static void take_entries(struct connection *member, struct view result)
{
    struct mqtt_group group;
    require(mqtt_data_decode(&mqtt_group_type, result, &world.arena, &group),
            "a member has its group");
    member->group = result;
    member->position = group.positions[0].offset;
    for (int32_t i = 0; i < group.entries_count; i++) {
        member->deliveries[member->progress.deliveries_count++] = (struct mqtt_progress_delivery){
            .offset = group.entries[i].offset, .subscription = 1, .qos = 1, .state = MQTT_SENT};
    }
    require(member->progress.deliveries_count <= WINDOW, "a member gets no more than its credit");
}

static void save(struct connection *from, enum mqtt_operation_kind kind, bool consumes)
{
    struct model *session = &world.sessions[from->id];
    bool is_owner = session->is_online && session->last == from;
    int8_t flags = below(2) ? MQTT_DISCARD_WILL : 0;
    from->progress.last_packet_id = (uint16_t)below(UINT16_MAX);
    if (is_owner) {
        session->saved = from->progress.last_packet_id;
    }
    if (is_owner && consumes && from->progress.deliveries_count > 0) {
        require(++world.consumed[from->deliveries[--from->progress.deliveries_count].offset] == 1,
                "a message is consumed once");
    }
    if (is_owner && kind == MQTT_DETACH) {
        from->has_will &= flags == 0;
        model_detach(session);
    }
    int64_t offsets[STEPS];
    struct mqtt_state_request_offer offer = {
        .from = from->position, .to = world.log_end, .offsets = offsets};
    for (int64_t offset = offer.from; offset < offer.to; offset++) {
        offsets[offer.offsets_count++] = offset;
    }
    struct mqtt_subscriptions_item item = {.filter = VIEW_LITERAL("$share/g/#"), .serial = 1};
    struct mqtt_state_request_share share = {.serial = 1,
                                             .credit = WINDOW - from->progress.deliveries_count,
                                             .taken = from->group,
                                             .offers = &offer,
                                             .offers_count = 1};
    struct mqtt_state_response_result result =
        call(from, (struct mqtt_state_request_operation){
                       .kind = (int8_t)kind,
                       .flags = flags,
                       .expiry_seconds = from->expiry_s,
                       .body = encode(&mqtt_progress_type, &from->progress),
                       .subscriptions =
                           encode(&mqtt_subscriptions_type,
                                  &(struct mqtt_subscriptions){.items = &item, .items_count = 1}),
                       .shares = &share,
                       .shares_count = 1});
    require(kind == MQTT_DETACH || (result.reason == MQTT_OK) == is_owner, "only the owner saves");
    if (is_owner && kind == MQTT_SAVE) {
        take_entries(from, result.items[0].value);
    }
}

static void pass_time(int64_t ms)
{
    world.now_ms += ms;
    for (struct model *session = world.sessions; session <= world.sessions + IDS; session++) {
        if (session->is_online && world.now_ms >= world.heard_ms[session->last->node] + LEASE_MS) {
            model_detach(session);
        }
        model_expire(session, false);
    }
    if (mqtt_machine_deadline_ms(world.machine) <= world.now_ms) {
        mqtt_machine_tick(world.machine, world.now_ms);
        commit();
    }
}

static void check_state(void)
{
    for (int i = 1; i <= world.connection_count; i++) {
        struct connection *at = &world.connections[i];
        require(at->is_will_due == (at->is_will_in_flight || at->is_will_published),
                "a due will is published");
        if (at->is_will_in_flight && below(4) == 0) {
            at->is_will_in_flight = false;
            at->is_will_published = true;
            mqtt_machine_will_done(world.machine, i);
        }
    }
    for (int id = 0; id <= IDS; id++) {
        const struct mqtt_session *found = mqtt_machine_session(world.machine, name_of(id));
        require((found != NULL) == (world.sessions[id].last != NULL),
                "a session lasts until its expiry");
        require(found == NULL || (found->lease != 0) == world.sessions[id].is_online,
                "a session is online with its connection");
    }
}

static void step(void)
{
    int choice = below(12);
    struct connection *actor = world.sessions[below(IDS)].last;
    if (actor == NULL || below(8) == 0) {
        actor = &world.connections[1 + below(world.connection_count)];
    }
    if (choice < 2) {
        int id = below(IDS);
        attach(id, below(4));
    } else if (choice < 4) {
        world.log_end++;
    } else if (choice == 4) {
        pass_time(below(4000));
    } else {
        save(actor, choice == 5 ? MQTT_DETACH : MQTT_SAVE, below(2));
    }
    check_state();
}

static int64_t run_seed(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.seed = world.state = seed;
    arena_init(&world.arena, SIZE_MAX);
    fail_over();
    save(attach(IDS, 0), MQTT_DETACH, false);
    for (int i = 0; i < STEPS; i++) {
        step();
    }
    pass_time(LEASE_MS);
    pass_time(60000);
    struct connection *last = attach(IDS, 0);
    for (int64_t i = 0; i <= world.log_end; i++) {
        save(last, MQTT_SAVE, true);
    }
    for (int64_t offset = 0; offset < world.log_end; offset++) {
        require(world.consumed[offset] == 1, "no message of the group is lost");
    }
    check_state();
    mqtt_machine_free(world.machine);
    arena_free(&world.arena);
    return world.sequence;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: sim_mqtt FIRST_SEED COUNT\n");
        return 2;
    }
    uint64_t first = strtoull(argv[1], NULL, 10);
    uint64_t count = strtoull(argv[2], NULL, 10);
    int64_t requests = 0;
    for (uint64_t seed = first; seed < first + count; seed++) {
        requests += run_seed(seed);
    }
    printf("%" PRIu64 " seeds passed with %" PRId64 " requests\n", count, requests);
    return 0;
}
