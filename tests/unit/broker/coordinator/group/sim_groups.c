/* sim_groups SEED COUNT: consumer, share and streams groups under lost responses, failed appends,
 * failovers to a compacted log, crashing members, migrations and changing topics.
 *
 * At every step no partition or active task has two owners among the members that the coordinator
 * knows, and a share member has only partitions with state. Without faults, every subscribed
 * partition gets an owner, a failover changes nothing, and deleted groups leave nothing behind. */
#include "tests/unit/broker/coordinator/group/sim_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/coordinator/common/state_memory.h"
#include "messages/create_topics.h"
#include "messages/delete_share_group_state.h"
#include "messages/initialize_share_group_state.h"

enum { STEPS = 4000, QUEUE_MAX = 256, SESSION_MS = 10000, ROUND_MS = 500 };

/* A remote call, reduced to its partitions. */
struct call {
    enum api_key api;
    char group[2];
    uint64_t ticket;
    uint32_t partitions[INCARNATIONS];
};

struct simulation {
    struct world world;
    struct record_map log; /* compacted, with tombstones */
    struct coordinator_batch batches[QUEUE_MAX];
    int batch_count;
    struct call calls[QUEUE_MAX];
    int call_count;
    uint64_t appends;
};

unsigned world_below(struct world *world, unsigned bound)
{
    uint64_t z = world->random += 0x9e3779b97f4a7c15ULL;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
    return (unsigned)((z ^ (z >> 31)) % bound);
}

void world_check(const struct world *world, bool condition, const char *what)
{
    if (!condition) {
        fprintf(stderr, "seed %llu, time %lld ms: %s\n", (unsigned long long)world->seed,
                (long long)world->now_ms, what);
        abort();
    }
}

static bool strikes(struct world *world, unsigned one_in)
{
    return world->has_faults && world_below(world, one_in) == 0;
}

void world_send(struct world *world, struct client *client, enum api_key api, int16_t version,
                const void *request)
{
    const struct coordinator_context context = {world->now_ms,        version, VIEW_LITERAL("c"),
                                                VIEW_LITERAL("/::1"), client,  &client->arena};
    client->is_waiting = true;
    coordinator_request(world->machine, &context, api, request);
}

static void host_answer(void *owner, void *token, enum api_key api, const void *response)
{
    struct world *world = owner;
    struct client *client = token;
    world_check(world, client->is_waiting, "a request has one response");
    client->is_waiting = false;
    world->responses++;
    if (!strikes(world, 12)) {
        client_take(world, client, api, response);
    }
}

static void host_append(void *owner, const struct coordinator_batch *batch)
{
    struct simulation *simulation = owner;
    world_check(owner, simulation->batch_count < QUEUE_MAX, "few batches are in flight");
    simulation->batches[simulation->batch_count++] = *batch;
    simulation->appends++;
}

static bool host_topic(void *owner, struct view name, struct uuid id, struct coordinator_topic *out)
{
    const struct world *world = owner;
    for (int t = 0; t < TOPICS; t++) {
        const struct coordinator_topic *topic = &world->topics[t];
        if (topic->partition_count > 0 &&
            (name.data != NULL ? view_equal(name, topic->name) : uuid_equal(id, topic->id))) {
            *out = *topic;
            return true;
        }
    }
    return false;
}

static enum kafka_error host_find_topic(void *owner, void *token, enum api_key api,
                                        struct view name, struct uuid id,
                                        struct coordinator_topic *topic)
{
    (void)token;
    (void)api;
    return host_topic(owner, name, id, topic) ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static struct uuid host_new_uuid(void *owner)
{
    struct uuid id;
    for (int i = 0; i < UUID_BYTES; i++) {
        id.bytes[i] = (uint8_t)world_below(owner, 256);
    }
    return id;
}

static int64_t host_number(void *owner, struct view group, enum config_key key)
{
    const struct world *world = owner;
    (void)group;
    if (key == GROUP_CONFIG_STREAMS_NUM_STANDBY_REPLICAS) {
        return 1;
    }
    if (strstr(config_keys[key].name, "session.timeout") != NULL) {
        return SESSION_MS;
    }
    if (strstr(config_keys[key].name, "assignment.interval") != NULL) {
        return (int64_t)(world->seed % 2) * 1000;
    }
    return strtoll(config_keys[key].default_text, NULL, 10);
}

static struct view host_text(void *owner, struct view group, enum config_key key)
{
    (void)owner;
    (void)group;
    return view_text(config_keys[key].default_text);
}

static struct view host_next_topic(void *owner, uint32_t *cursor)
{
    const struct world *world = owner;
    while (*cursor < TOPICS && world->topics[*cursor].partition_count == 0) {
        (*cursor)++;
    }
    return *cursor < TOPICS ? world->topics[(*cursor)++].name : VIEW_NULL;
}

static uint64_t host_topics_version(void *owner)
{
    return ((const struct world *)owner)->topics_version;
}

static bool host_may_describe(void *owner, void *token, struct view topic)
{
    return owner != token && topic.length > 0;
}

#define NOTE_PARTITIONS(type)                                               \
    const struct type *request = remote->request;                           \
    for (int32_t t = 0; t < request->topics_count; t++) {                   \
        for (int32_t i = 0; i < request->topics[t].partitions_count; i++) { \
            call->partitions[request->topics[t].topic_id.bytes[1]] |=       \
                1U << request->topics[t].partitions[i].partition;           \
        }                                                                   \
    }

static void host_call(void *owner, const struct modern_remote_call *remote)
{
    struct simulation *simulation = owner;
    world_check(owner, simulation->call_count < QUEUE_MAX, "few calls are in flight");
    struct call *call = &simulation->calls[simulation->call_count++];
    *call = (struct call){remote->api, {(char)remote->group.data[0]}, remote->ticket};
    if (remote->api == API_INITIALIZE_SHARE_GROUP_STATE) {
        NOTE_PARTITIONS(initialize_share_group_state_request)
    } else if (remote->api == API_DELETE_SHARE_GROUP_STATE) {
        NOTE_PARTITIONS(delete_share_group_state_request)
    }
}

static void store(struct simulation *simulation, const struct coordinator_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        record_map_put(&simulation->log, batch->records[i].key, batch->records[i].value);
    }
}

/* A failed append of these groups may be in the log all the same. */
static void end_batch(struct simulation *simulation)
{
    struct world *world = &simulation->world;
    const struct coordinator_batch batch = simulation->batches[0];
    const struct batch *own =
        container_of(list_first(&world->machine->batches), struct batch, link);
    bool fails = strikes(world, 15);
    memmove(simulation->batches, simulation->batches + 1,
            (size_t)--simulation->batch_count * sizeof batch);
    if (!fails || (own->kind == BATCH_MODERN && strikes(world, 2))) {
        store(simulation, &batch);
    }
    if (fails) {
        coordinator_failed(world->machine, batch.id, KAFKA_REQUEST_TIMED_OUT, world->now_ms);
    } else {
        coordinator_committed(world->machine, batch.id, world->now_ms);
    }
}

static void create_topic(struct world *world, int t, int32_t partitions)
{
    if (world->incarnations < INCARNATIONS) {
        world->topics[t].id = (struct uuid){{1, (uint8_t)world->incarnations++}};
        world->topics[t].partition_count = partitions;
        world->topics_version++;
    }
}

/* The responses of both share APIs have the same layout. */
static void end_call(struct simulation *simulation)
{
    struct world *world = &simulation->world;
    const struct call call = simulation->calls[0];
    struct initialize_share_group_state_response_partition_result results[INCARNATIONS]
                                                                         [PARTITIONS_MAX];
    struct initialize_share_group_state_response_initialize_state_result topics[INCARNATIONS];
    struct initialize_share_group_state_response response = {topics};
    memmove(simulation->calls, simulation->calls + 1,
            (size_t)--simulation->call_count * sizeof call);
    if (call.api == API_CREATE_TOPICS && world->topics[CHANGELOG].partition_count == 0 &&
        !strikes(world, 3)) {
        create_topic(world, CHANGELOG, world->topics[0].partition_count);
    }
    for (int i = 0; i < world->incarnations; i++) {
        int32_t count = 0;
        for (int32_t p = 0; p < PARTITIONS_MAX && call.partitions[i] >> p != 0; p++) {
            bool fails = strikes(world, 20);
            uint32_t bit = call.partitions[i] & 1U << p;
            if (!fails || strikes(world, 2)) {
                world->share_state[i] &= ~bit;
                world->share_state[i] |= call.api == API_INITIALIZE_SHARE_GROUP_STATE ? bit : 0;
            }
            results[i][count] = (struct initialize_share_group_state_response_partition_result){
                p, fails ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE};
            count += bit != 0;
        }
        topics[response.results_count] =
            (struct initialize_share_group_state_response_initialize_state_result){
                {{1, (uint8_t)i}}, results[i], count};
        response.results_count += count > 0;
    }
    coordinator_call_done(world->machine, view_text(call.group), call.ticket,
                          call.api == API_CREATE_TOPICS ? NULL : &response, world->now_ms);
}

static void fail_over(struct simulation *simulation)
{
    static const struct modern_host modern = {
        host_number,         host_text,         host_topic, host_next_topic,
        host_topics_version, host_may_describe, host_call};
    struct world *world = &simulation->world;
    const struct coordinator_host host = {simulation,    host_append, host_answer, host_find_topic,
                                          host_new_uuid, NULL,        &modern};
    struct coordinator_config config;
    coordinator_config_init(&config);
    config.initial_rebalance_delay_ms = 0;
    config.offsets_retention_check_interval_ms = 20000;
    for (int i = 0, kept = (int)world_below(world, (unsigned)simulation->batch_count + 1); i < kept;
         i++) {
        store(simulation, &simulation->batches[i]);
    }
    if (world->machine != NULL) {
        coordinator_resign(world->machine);
        coordinator_free(world->machine);
    }
    simulation->batch_count = 0;
    world->machine = coordinator_new(&config, &host);
    for (const struct mapped_record *at = simulation->log.records; at != NULL; at = at->hh.next) {
        coordinator_replay(world->machine, at->key, at->value);
    }
    coordinator_loaded(world->machine, world->now_ms);
    while (simulation->call_count > 0) {
        end_call(simulation); /* the new machine gets results that are not its own */
    }
    world->failovers++;
}

static void change_topic(struct world *world)
{
    int t = 1 + (int)world_below(world, CHANGELOG - 1);
    struct coordinator_topic *topic = &world->topics[t];
    if (topic->partition_count == 0) {
        create_topic(world, t, 1 + (int32_t)world_below(world, 8));
    } else if (world_below(world, 2) == 0 && topic->partition_count < PARTITIONS_MAX) {
        topic->partition_count++;
    } else {
        topic->partition_count = 0;
        coordinator_topic_deleted(world->machine, topic->name, topic->id, world->now_ms);
    }
    world->topics_version++;
}

static bool is_known(const struct world *world, const struct client *client)
{
    const struct modern_group *modern = modern_find(world->machine->modern, client_group(client));
    const struct consumer_group *classic = coordinator_group(world->machine, client_group(client));
    struct view id = view_text(client->id);
    return client->is_running &&
           (modern != NULL ? modern_member(modern, id) != NULL
                           : classic != NULL && consumer_group_member(classic, id) != NULL);
}

/* The partitions of a topic that the known members of a group own. */
static uint32_t check_owners(const struct world *world, char group, int incarnation)
{
    uint32_t owned = 0;
    for (const struct client *at = world->clients; at < world->clients + CLIENTS; at++) {
        uint32_t own = at->owned[incarnation];
        if (own == 0 || client_group(at).data[0] != (uint8_t)group || !is_known(world, at)) {
            continue;
        }
        world_check(world, group == 's' || (owned & own) == 0, "a partition has two owners");
        world_check(world, group != 's' || (own & ~world->share_state[incarnation]) == 0,
                    "an assigned share partition has no state");
        owned |= own;
    }
    return owned;
}

static void check_all(const struct world *world)
{
    for (int t = 0; t < CHANGELOG; t++) {
        for (const char *group = "csw"; *group != 0; group++) {
            (void)check_owners(world, *group, world->topics[t].id.bytes[1]);
        }
    }
}

static bool prepare(struct client *client)
{
    if (!client->is_waiting) {
        arena_free(&client->arena);
    }
    return !client->is_waiting;
}

static void advance(struct world *world, int64_t by_ms)
{
    world->now_ms += by_ms;
    coordinator_tick(world->machine, world->now_ms);
}

/* In some phases a kind of client stays away, so that groups become empty or classic. */
static void move_client(struct world *world, unsigned absent_kinds)
{
    struct client *client = &world->clients[world_below(world, CLIENTS)];
    bool is_absent = absent_kinds >> client->kind & 1;
    if (!prepare(client)) {
        return;
    }
    if (!client->is_running) {
        if (!is_absent && strikes(world, 3)) {
            client_start(world, client);
        }
    } else if (is_absent || strikes(world, 40)) {
        client_leave(world, client);
    } else if (strikes(world, 100)) {
        client->is_running = false;
    } else {
        if (client->kind != CLASSIC && strikes(world, 25)) {
            client->topics = 1 + world_below(world, 7);
        }
        client_step(world, client);
    }
}

static void step(struct simulation *simulation, unsigned absent_kinds)
{
    struct world *world = &simulation->world;
    unsigned choice = world_below(world, 1000);
    if (choice < 500) {
        move_client(world, absent_kinds);
    } else if (choice < 800 && simulation->batch_count > 0) {
        end_batch(simulation);
    } else if (choice < 850 && simulation->call_count > 0) {
        end_call(simulation);
    } else if (choice < 970) {
        advance(world, strikes(world, 300) ? SESSION_MS - 1000 : world_below(world, 200));
    } else if (choice < 975) {
        fail_over(simulation);
    } else if (choice < 980) {
        change_topic(world);
    } else if (prepare(&world->admin) && choice < 990) {
        admin_delete(world, client_group(&world->clients[world_below(world, CLIENTS)]));
    } else if (prepare(&world->admin)) {
        admin_change_offsets(world);
    }
    if (!strikes(world, 3)) {
        coordinator_flush(world->machine);
    }
    check_all(world);
}

static void drain(struct simulation *simulation)
{
    coordinator_flush(simulation->world.machine);
    while (simulation->batch_count > 0 || simulation->call_count > 0) {
        (simulation->batch_count > 0 ? end_batch : end_call)(simulation);
        coordinator_flush(simulation->world.machine);
    }
    check_all(&simulation->world);
}

static void run_rounds(struct simulation *simulation, int64_t duration_ms)
{
    struct world *world = &simulation->world;
    for (int64_t end_ms = world->now_ms + duration_ms; world->now_ms < end_ms;) {
        advance(world, ROUND_MS);
        for (struct client *at = world->clients; at < world->clients + CLIENTS; at++) {
            if (at->is_running && prepare(at)) {
                client_step(world, at);
            }
            drain(simulation);
        }
    }
}

static void check_coverage(const struct world *world, char group)
{
    unsigned topics = 0;
    for (const struct client *at = world->clients; at < world->clients + CLIENTS; at++) {
        if (at->is_running && client_group(at).data[0] == (uint8_t)group) {
            world_check(world, is_known(world, at), "a running client is a member");
            topics |= at->kind == STREAMS ? 1 : at->uses_pattern ? 7 : at->topics;
        }
    }
    for (int t = 0; t < CHANGELOG; t++) {
        const struct coordinator_topic *topic = &world->topics[t];
        uint32_t all = topics >> t & 1 ? (1U << topic->partition_count) - 1 : 0;
        world_check(world, check_owners(world, group, topic->id.bytes[1]) == all,
                    "exactly the subscribed partitions have owners");
    }
}

static void check_deletion(struct simulation *simulation)
{
    struct world *world = &simulation->world;
    for (struct client *at = world->clients; at < world->clients + CLIENTS; at++) {
        at->is_running = false;
    }
    run_rounds(simulation, 3L * SESSION_MS);
    for (const char *group = "csw"; *group != 0; group++) {
        world_check(world, prepare(&world->admin), "every request has a response");
        admin_delete(world, (struct view){(const uint8_t *)group, 1});
        drain(simulation);
        world_check(world,
                    world->admin_error == 0 || world->admin_error == KAFKA_GROUP_ID_NOT_FOUND,
                    "an empty group can be deleted");
    }
    for (const struct mapped_record *at = simulation->log.records; at != NULL; at = at->hh.next) {
        world_check(world, at->value.data == NULL, "a deleted group leaves no record");
    }
    for (int t = 0; t < CHANGELOG; t++) {
        world_check(world,
                    world->topics[t].partition_count == 0 ||
                        world->share_state[world->topics[t].id.bytes[1]] == 0,
                    "a deleted group leaves no share state");
    }
}

static void start(struct simulation *simulation, uint64_t seed)
{
    static const char *const names[TOPICS] = {"t0", "t1", "t2", "w-log"};
    static const enum client_kind kinds[CLIENTS] = {
        CONSUMER, CONSUMER, CONSUMER, STATIC_CONSUMER, STATIC_CONSUMER, CLASSIC, CLASSIC,
        SHARE,    SHARE,    SHARE,    STREAMS,         STREAMS,         STREAMS, STREAMS};
    struct world *world = &simulation->world;
    *world = (struct world){.seed = seed, .random = seed, .now_ms = 1000000, .has_faults = true};
    for (int t = 0; t < TOPICS; t++) {
        world->topics[t].name = view_text(names[t]);
        if (t < CHANGELOG) {
            create_topic(world, t, 2 + (int32_t)world_below(world, 8));
        }
    }
    for (int i = 0; i < CLIENTS; i++) {
        world->clients[i].kind = kinds[i];
        world->clients[i].instance[0] = (char)('a' + i / 2); /* two streams members a process */
        arena_init_unbounded(&world->clients[i].arena);
    }
    arena_init_unbounded(&world->admin.arena);
    fail_over(simulation);
}

static void run(uint64_t seed, uint64_t totals[3])
{
    struct simulation *simulation = memory_new_zero(1, sizeof *simulation);
    struct world *world = &simulation->world;
    unsigned absent_kinds = 0;
    start(simulation, seed);
    for (int i = 0; i < STEPS; i++) {
        absent_kinds = i % 500 == 0 ? world_below(world, 32) : absent_kinds;
        step(simulation, absent_kinds);
    }
    world->has_faults = false;
    run_rounds(simulation, 6L * SESSION_MS);
    uint64_t appends = simulation->appends;
    fail_over(simulation);
    run_rounds(simulation, 2L * ROUND_MS);
    world_check(world, simulation->appends == appends, "a failover changes nothing");
    for (const char *group = "csw"; *group != 0; group++) {
        check_coverage(world, *group);
    }
    check_deletion(simulation);
    totals[0] += world->responses;
    totals[1] += world->failovers;
    totals[2] += world->classic_syncs;
    coordinator_resign(world->machine);
    coordinator_free(world->machine);
    for (int i = 0; i < CLIENTS; i++) {
        arena_free(&world->clients[i].arena);
    }
    arena_free(&world->admin.arena);
    record_map_free(&simulation->log);
    world_check(world, state_take_change(STATE_GROUPS) == 0, "all counted memory is returned");
    free(simulation);
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: sim_groups SEED COUNT\n");
        return 2;
    }
    unsigned long long first = strtoull(argv[1], NULL, 10);
    unsigned long long count = strtoull(argv[2], NULL, 10);
    uint64_t totals[3] = {0};
    log_set_level(count == 1 ? LOG_DEBUG : LOG_ERROR);
    for (uint64_t i = 0; i < count; i++) {
        run(first + i, totals);
    }
    printf("%llu seeds from %llu: %llu responses, %llu failovers, %llu classic syncs\n", count,
           first, (unsigned long long)totals[0], (unsigned long long)totals[1],
           (unsigned long long)totals[2]);
    return 0;
}
