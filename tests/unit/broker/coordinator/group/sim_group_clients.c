/* Simulated members. They follow the protocols as the stock clients do, but may take their time to
 * revoke partitions. */
#include <stdio.h>
#include <string.h>

#include "broker/coordinator/group/modern/migration.h"
#include "messages/alter_share_group_offsets.h"
#include "messages/consumer_group_heartbeat.h"
#include "messages/delete_groups.h"
#include "messages/delete_share_group_offsets.h"
#include "messages/heartbeat.h"
#include "messages/leave_group.h"
#include "messages/share_group_heartbeat.h"
#include "messages/streams_group_heartbeat.h"
#include "messages/sync_group.h"
#include "protocol/codec.h"
#include "tests/unit/broker/coordinator/group/sim_groups.h"

enum { TIMEOUT_MS = 10000 };

#define TAKE(client, count, type) \
    ((type *)arena_take_unbounded(&(client)->arena, count, sizeof(type)))

struct view client_group(const struct client *client)
{
    return view_text(client->kind == SHARE ? "s" : client->kind == STREAMS ? "w" : "c");
}

static void lose_all(struct client *client)
{
    client->epoch = 0;
    client->needs_sync = false;
    client->standby = 0;
    memset(client->owned, 0, sizeof client->owned);
    memset(client->wanted, 0, sizeof client->wanted);
}

void client_start(struct world *world, struct client *client)
{
    lose_all(client);
    client->is_running = true;
    client->topics = client->kind == CLASSIC ? 1 : 1 + world_below(world, 7);
    client->uses_pattern = client->kind == CONSUMER && world_below(world, 4) == 0;
    snprintf(client->id, sizeof client->id, "m%u", world_below(world, 1 << 30));
    if (client->kind == CLASSIC) {
        client->id[0] = 0;
    }
}

static int32_t *list_bits(struct client *client, uint32_t bits, int32_t *count)
{
    int32_t *list = TAKE(client, PARTITIONS_MAX, int32_t);
    *count = 0;
    for (int32_t p = 0; p < PARTITIONS_MAX; p++) {
        if (bits >> p & 1) {
            list[(*count)++] = p;
        }
    }
    return list;
}

static uint32_t bits_of(const int32_t *partitions, int32_t count)
{
    uint32_t bits = 0;
    for (int32_t i = 0; i < count; i++) {
        bits |= 1U << partitions[i];
    }
    return bits;
}

static struct view *list_names(const struct world *world, struct client *client, int32_t *count)
{
    struct view *names = TAKE(client, TOPICS, struct view);
    *count = 0;
    for (int t = 0; t < CHANGELOG && !client->uses_pattern; t++) {
        if (client->topics >> t & 1) {
            names[(*count)++] = world->topics[t].name;
        }
    }
    return names;
}

static void consumer_beat(struct world *world, struct client *client, int32_t epoch)
{
    struct consumer_group_heartbeat_request *request =
        TAKE(client, 1, struct consumer_group_heartbeat_request);
    *request = (struct consumer_group_heartbeat_request){
        .group_id = client_group(client),
        .member_id = view_text(client->id),
        .member_epoch = epoch,
        .instance_id = view_text(client->kind == STATIC_CONSUMER ? client->instance : NULL),
        .rebalance_timeout_ms = TIMEOUT_MS,
        .subscribed_topic_regex = view_text(client->uses_pattern ? "t[0-2]" : ""),
        .server_assignor = view_text(world->seed % 4 == 0 ? "range" : NULL),
        .topic_partitions =
            TAKE(client, INCARNATIONS, struct consumer_group_heartbeat_request_topic_partitions)};
    request->subscribed_topic_names =
        list_names(world, client, &request->subscribed_topic_names_count);
    for (int i = 0; i < world->incarnations; i++) {
        struct consumer_group_heartbeat_request_topic_partitions *out =
            &request->topic_partitions[request->topic_partitions_count];
        out->topic_id = (struct uuid){{1, (uint8_t)i}};
        out->partitions = list_bits(client, client->owned[i], &out->partitions_count);
        request->topic_partitions_count += client->owned[i] != 0;
    }
    world_send(world, client, API_CONSUMER_GROUP_HEARTBEAT, 1, request);
}

static void share_beat(struct world *world, struct client *client, int32_t epoch)
{
    struct share_group_heartbeat_request *request =
        TAKE(client, 1, struct share_group_heartbeat_request);
    *request =
        (struct share_group_heartbeat_request){client_group(client), view_text(client->id), epoch};
    request->subscribed_topic_names =
        list_names(world, client, &request->subscribed_topic_names_count);
    world_send(world, client, API_SHARE_GROUP_HEARTBEAT, 1, request);
}

static struct streams_group_heartbeat_request_task_ids *list_tasks(struct client *client,
                                                                   uint32_t bits, int32_t *count)
{
    struct streams_group_heartbeat_request_task_ids *tasks =
        TAKE(client, 1, struct streams_group_heartbeat_request_task_ids);
    tasks->subtopology_id = VIEW_LITERAL("0");
    tasks->partitions = list_bits(client, bits, &tasks->partitions_count);
    *count = bits != 0;
    return tasks;
}

static void streams_beat(struct world *world, struct client *client, int32_t epoch)
{
    struct streams_group_heartbeat_request *request =
        TAKE(client, 1, struct streams_group_heartbeat_request);
    *request = streams_group_heartbeat_request_default;
    request->group_id = client_group(client);
    request->member_id = view_text(client->id);
    request->member_epoch = epoch;
    request->rebalance_timeout_ms = TIMEOUT_MS;
    request->process_id = view_text(client->instance);
    request->active_tasks = list_tasks(client, client->owned[0], &request->active_tasks_count);
    request->standby_tasks = list_tasks(client, client->standby, &request->standby_tasks_count);
    request->warmup_tasks_count = 0;
    if (epoch == 0) {
        struct streams_group_heartbeat_request_subtopology *only =
            TAKE(client, 1, struct streams_group_heartbeat_request_subtopology);
        only->subtopology_id = VIEW_LITERAL("0");
        only->source_topics = &world->topics[0].name;
        only->source_topics_count = 1;
        only->state_changelog_topics =
            TAKE(client, 1, struct streams_group_heartbeat_request_topic_info);
        only->state_changelog_topics->name = world->topics[CHANGELOG].name;
        only->state_changelog_topics_count = 1;
        request->topology = TAKE(client, 1, struct streams_group_heartbeat_request_topology);
        *request->topology = (struct streams_group_heartbeat_request_topology){0, only, 1};
    }
    world_send(world, client, API_STREAMS_GROUP_HEARTBEAT, 1, request);
}

static struct view embed(struct client *client, const struct message_type *type,
                         const void *message)
{
    struct buffer bytes = {0};
    record_value_encode(&bytes, type, message);
    struct view copy = arena_copy(&client->arena, buffer_view(&bytes));
    buffer_free(&bytes);
    return copy;
}

static void classic_join(struct world *world, struct client *client)
{
    struct consumer_protocol_subscription subscription = consumer_protocol_subscription_default;
    struct join_group_request *request = TAKE(client, 1, struct join_group_request);
    subscription.topics = list_names(world, client, &subscription.topics_count);
    *request = (struct join_group_request){
        .group_id = client_group(client),
        .session_timeout_ms = TIMEOUT_MS,
        .rebalance_timeout_ms = TIMEOUT_MS,
        .member_id = view_text(client->id),
        .protocol_type = VIEW_LITERAL("consumer"),
        .protocols = TAKE(client, 1, struct join_group_request_join_group_request_protocol),
        .protocols_count = 1};
    request->protocols->name = VIEW_LITERAL("eager");
    request->protocols->metadata =
        embed(client, &consumer_protocol_subscription_type, &subscription);
    world_send(world, client, API_JOIN_GROUP, 5, request);
}

static void classic_sync(struct world *world, struct client *client)
{
    struct sync_group_request *request = TAKE(client, 1, struct sync_group_request);
    *request = (struct sync_group_request){
        .group_id = client_group(client),
        .generation_id = client->epoch,
        .member_id = view_text(client->id),
        .assignments =
            TAKE(client, CLIENTS, struct sync_group_request_sync_group_request_assignment),
        .assignments_count = client->follower_count};
    for (int32_t i = 0; i < client->follower_count; i++) {
        uint32_t bits = 0;
        for (int32_t p = i; p < world->topics[0].partition_count; p += client->follower_count) {
            bits |= 1U << p;
        }
        struct consumer_protocol_assignment_topic_partition topic = {world->topics[0].name};
        topic.partitions = list_bits(client, bits, &topic.partitions_count);
        const struct consumer_protocol_assignment assignment = {&topic, 1};
        request->assignments[i].member_id = view_text(client->followers[i]);
        request->assignments[i].assignment =
            embed(client, &consumer_protocol_assignment_type, &assignment);
    }
    world_send(world, client, API_SYNC_GROUP, 3, request);
}

static void beat(struct world *world, struct client *client, int32_t epoch)
{
    (client->kind == SHARE     ? share_beat
     : client->kind == STREAMS ? streams_beat
                               : consumer_beat)(world, client, epoch);
}

void client_step(struct world *world, struct client *client)
{
    if (client->kind != CLASSIC) {
        if (!world->has_faults || world_below(world, 3) > 0) {
            memcpy(client->owned, client->wanted, sizeof client->owned);
        }
        beat(world, client, client->epoch);
    } else if (client->epoch == 0) {
        classic_join(world, client);
    } else if (client->needs_sync) {
        classic_sync(world, client);
    } else {
        struct heartbeat_request *request = TAKE(client, 1, struct heartbeat_request);
        *request =
            (struct heartbeat_request){client_group(client), client->epoch, view_text(client->id)};
        world_send(world, client, API_HEARTBEAT, 3, request);
    }
}

void client_leave(struct world *world, struct client *client)
{
    lose_all(client);
    client->is_running = false;
    if (client->kind == CLASSIC) {
        struct leave_group_request *request = TAKE(client, 1, struct leave_group_request);
        *request = (struct leave_group_request){client_group(client), view_text(client->id)};
        world_send(world, client, API_LEAVE_GROUP, 2, request);
    } else {
        beat(world, client, client->kind == STATIC_CONSUMER ? EPOCH_STATIC_LEAVE : EPOCH_LEAVE);
    }
}

/* Whether the response has a result. */
static bool take_error(struct world *world, struct client *client, int16_t error)
{
    bool is_out = error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_GROUP_ID_NOT_FOUND;
    if (is_out || error == KAFKA_FENCED_MEMBER_EPOCH || error == KAFKA_ILLEGAL_GENERATION ||
        error == KAFKA_REBALANCE_IN_PROGRESS) {
        lose_all(client);
        if (is_out && client->kind == CLASSIC) {
            client->id[0] = 0;
        }
    } else if (error != KAFKA_NONE) {
        world_check(world,
                    error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
                        error == KAFKA_UNRELEASED_INSTANCE_ID || error == KAFKA_MEMBER_ID_REQUIRED,
                    kafka_error_name(error));
    }
    return error == KAFKA_NONE;
}

/* New partitions are used at once; the others are revoked in a later step. */
static void take_partitions(struct client *client, struct uuid topic, const int32_t *partitions,
                            int32_t count)
{
    client->wanted[topic.bytes[1]] = bits_of(partitions, count);
    client->owned[topic.bytes[1]] |= bits_of(partitions, count);
}

#define TAKE_HEARTBEAT(name)                                                                    \
    static void take_##name(struct world *world, struct client *client,                         \
                            const struct name##_group_heartbeat_response *response)             \
    {                                                                                           \
        if (!take_error(world, client, response->error_code)) {                                 \
            return;                                                                             \
        }                                                                                       \
        client->epoch = response->member_epoch;                                                 \
        world_check(world, response->assignment != NULL, "a full request gets the assignment"); \
        memset(client->wanted, 0, sizeof client->wanted);                                       \
        for (int32_t i = 0;                                                                     \
             response->assignment != NULL && i < response->assignment->topic_partitions_count;  \
             i++) {                                                                             \
            const struct name##_group_heartbeat_response_topic_partitions *in =                 \
                &response->assignment->topic_partitions[i];                                     \
            take_partitions(client, in->topic_id, in->partitions, in->partitions_count);        \
        }                                                                                       \
    }

TAKE_HEARTBEAT(consumer)
TAKE_HEARTBEAT(share)

static uint32_t task_bits(const struct streams_group_heartbeat_response_task_ids *tasks,
                          int32_t count)
{
    return count > 0 ? bits_of(tasks->partitions, tasks->partitions_count) : 0;
}

static void take_streams(struct world *world, struct client *client,
                         const struct streams_group_heartbeat_response *response)
{
    if (!take_error(world, client, response->error_code)) {
        return;
    }
    client->epoch = response->member_epoch;
    if (response->active_tasks_count >= 0) {
        client->wanted[0] = task_bits(response->active_tasks, response->active_tasks_count);
        client->owned[0] |= client->wanted[0];
        client->standby = task_bits(response->standby_tasks, response->standby_tasks_count);
        world_check(world, (client->wanted[0] & client->standby) == 0, "a task has one role");
    }
}

static void take_join(struct world *world, struct client *client,
                      const struct join_group_response *response)
{
    if (take_error(world, client, response->error_code)) {
        client->epoch = response->generation_id;
        client->needs_sync = true;
        client->follower_count =
            response->members_count < CLIENTS ? response->members_count : CLIENTS;
        for (int32_t i = 0; i < client->follower_count; i++) {
            snprintf(client->followers[i], sizeof client->id, "%.*s",
                     (int)(response->members[i].member_id.length % sizeof client->id),
                     (const char *)response->members[i].member_id.data);
        }
    } else if (response->error_code != KAFKA_MEMBER_ID_REQUIRED) {
        return;
    }
    memmove(client->id, response->member_id.data, response->member_id.length);
    client->id[response->member_id.length] = 0;
}

static void take_sync(struct world *world, struct client *client,
                      const struct sync_group_response *response)
{
    if (!take_error(world, client, response->error_code)) {
        lose_all(client);
        return;
    }
    struct consumer_protocol_assignment assignment = {0};
    if (response->assignment.length > 0) {
        record_value_decode(&consumer_protocol_assignment_type, response->assignment,
                            &client->arena, &assignment);
    }
    if (assignment.assigned_partitions_count > 0) {
        take_partitions(client, world->topics[0].id, assignment.assigned_partitions->partitions,
                        assignment.assigned_partitions->partitions_count);
    }
    client->needs_sync = false;
    world->classic_syncs++;
}

void client_take(struct world *world, struct client *client, enum api_key api, const void *response)
{
    if (api == API_DELETE_GROUPS) {
        world->admin_error = ((const struct delete_groups_response *)response)->results->error_code;
    } else if (!client->is_running) {
        return;
    } else if (api == API_CONSUMER_GROUP_HEARTBEAT) {
        take_consumer(world, client, response);
    } else if (api == API_SHARE_GROUP_HEARTBEAT) {
        take_share(world, client, response);
    } else if (api == API_STREAMS_GROUP_HEARTBEAT) {
        take_streams(world, client, response);
    } else if (api == API_JOIN_GROUP) {
        take_join(world, client, response);
    } else if (api == API_SYNC_GROUP) {
        take_sync(world, client, response);
    } else {
        (void)take_error(world, client, ((const struct heartbeat_response *)response)->error_code);
    }
}

void admin_delete(struct world *world, struct view group)
{
    struct delete_groups_request *request = TAKE(&world->admin, 1, struct delete_groups_request);
    *request = (struct delete_groups_request){TAKE(&world->admin, 1, struct view), 1};
    request->groups_names[0] = group;
    world_send(world, &world->admin, API_DELETE_GROUPS, 2, request);
}

void admin_change_offsets(struct world *world)
{
    struct client *admin = &world->admin;
    struct view topic = world->topics[world_below(world, CHANGELOG)].name;
    if (world_below(world, 2) == 0) {
        struct delete_share_group_offsets_request *request =
            TAKE(admin, 1, struct delete_share_group_offsets_request);
        *request = (struct delete_share_group_offsets_request){
            VIEW_LITERAL("s"), arena_take_unbounded(&admin->arena, 1, sizeof *request->topics), 1};
        request->topics->topic_name = topic;
        world_send(world, admin, API_DELETE_SHARE_GROUP_OFFSETS, 0, request);
        return;
    }
    struct alter_share_group_offsets_request *request =
        TAKE(admin, 1, struct alter_share_group_offsets_request);
    *request = (struct alter_share_group_offsets_request){
        VIEW_LITERAL("s"), arena_take_unbounded(&admin->arena, 1, sizeof *request->topics), 1};
    request->topics->topic_name = topic;
    request->topics->partitions =
        arena_take_unbounded(&admin->arena, 1, sizeof *request->topics->partitions);
    request->topics->partitions->partition_index = (int32_t)world_below(world, 4);
    request->topics->partitions_count = 1;
    world_send(world, admin, API_ALTER_SHARE_GROUP_OFFSETS, 0, request);
}
