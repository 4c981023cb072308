/* The requests of a classic group member, and the offset requests of both protocols. */
#include "client/records/membership.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "client/records/assignor.h"
#include "client/records/group_heartbeat.h"
#include "messages/heartbeat.h"
#include "messages/join_group.h"
#include "messages/leave_group.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "messages/sync_group.h"
#include "protocol/codec.h"

enum { LAST_CLASSIC_COMMIT = 8, COMMIT_WITH_EPOCH = 9 };
enum { LAST_SINGLE_GROUP_OFFSET_FETCH = 7, FIRST_BATCHED_LEAVE = 3 };
enum { TOPIC_MAX_BYTES = 249, SERVICE_MAX_PARTITIONS = 10000 };

void membership_init(struct membership *membership, struct client *client,
                     const struct consumer_settings *settings)
{
    assert(settings->group_id != NULL);
    *membership = (struct membership){client, settings, .generation = -1, .needs_join = true};
    membership->heartbeat_interval_ms = settings->heartbeat_interval_ms;
    array_arena_init(&membership->arena);
    if (settings->uses_consumer_protocol) {
        membership->heartbeat = group_heartbeat_new(membership);
    }
}

bool membership_is_rebalancing(const struct membership *membership)
{
    int code = client_failure(membership->client).code;
    return code == KAFKA_REBALANCE_IN_PROGRESS || code == KAFKA_ILLEGAL_GENERATION ||
           code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_MEMBER_ID_REQUIRED ||
           code == KAFKA_FENCED_MEMBER_EPOCH || code == KAFKA_STALE_MEMBER_EPOCH;
}

static void set_member_id(struct membership *membership, struct view id)
{
    free(membership->member_id);
    membership->member_id = id.length > 0 ? view_copy_text(id) : NULL;
}

static struct view member_id_of(const struct membership *membership)
{
    return membership->member_id != NULL ? view_text(membership->member_id) : VIEW_EMPTY;
}

static bool check(struct membership *membership, int code)
{
    if (client_check(membership->client, code, VIEW_NULL)) {
        return true;
    }
    membership->needs_join |= membership_is_rebalancing(membership) && !membership->is_manual;
    if (code == KAFKA_UNKNOWN_MEMBER_ID && membership->heartbeat == NULL) {
        set_member_id(membership, VIEW_NULL);
    }
    if (code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_ILLEGAL_GENERATION) {
        membership->generation = -1;
    }
    return false;
}

static bool ask(struct membership *membership, struct channel_request request, struct arena *arena,
                void *response, uint64_t deadline)
{
    bool is_held = request.api == API_JOIN_GROUP || request.api == API_SYNC_GROUP;
    const struct call call = {TO_COORDINATOR(membership->settings->group_id), request, response,
                              arena, is_held ? membership->settings->rebalance_timeout_ms : 0};
    return client_call_once(membership->client, &call, deadline);
}

/* Subscriptions and assignments start with a version; version 0 is a prefix of all later ones. */
static struct view encode(struct arena *arena, const struct message_type *type, const void *message)
{
    struct buffer bytes = {0};
    buffer_append_be16(&bytes, 0);
    /* Topic names have passed through a Metadata request, so they are short enough. */
    message_encode_valid(type, 0, message, &bytes);
    return buffer_move_to_arena(&bytes, arena);
}

static bool decode(struct arena *arena, const struct message_type *type, int16_t version,
                   struct view bytes, void *message)
{
    if (bytes.length < sizeof(int16_t)) {
        return false;
    }
    bytes = view_slice(bytes, sizeof(int16_t), bytes.length - sizeof(int16_t));
    return message_decode(type, version, &bytes, arena, message) == STATUS_OK;
}

static bool send_join(struct membership *membership, struct strings topics, struct arena *arena,
                      uint64_t deadline, struct join_group_response *response)
{
    const struct consumer_settings *settings = membership->settings;
    struct consumer_protocol_subscription subscription = consumer_protocol_subscription_default;
    subscription.topics = text_views(arena, topics);
    subscription.topics_count = topics.count;
    struct view metadata = encode(arena, &consumer_protocol_subscription_type, &subscription);
    struct join_group_request_join_group_request_protocol protocols[ASSIGNOR_COUNT];
    for (int32_t i = 0; i < settings->assignor_count; i++) {
        protocols[i].name = view_text(assignor_name(settings->assignors[i]));
        protocols[i].metadata = metadata;
    }
    const struct join_group_request request = {
        .group_id = view_text(settings->group_id),
        .session_timeout_ms = settings->session_timeout_ms,
        .rebalance_timeout_ms = settings->rebalance_timeout_ms,
        .member_id = member_id_of(membership),
        .group_instance_id = view_text(settings->instance_id),
        .protocol_type = VIEW_LITERAL("consumer"),
        .protocols = protocols,
        .protocols_count = settings->assignor_count};
    if (!ask(membership, (struct channel_request){API_JOIN_GROUP, &request}, arena, response,
             deadline)) {
        return false;
    }
    if (response->error_code == KAFKA_NONE || response->error_code == KAFKA_MEMBER_ID_REQUIRED) {
        set_member_id(membership, response->member_id);
        membership->generation = response->generation_id;
    }
    return check(membership, response->error_code);
}

static int64_t count_partitions(struct topic_infos topics)
{
    int64_t count = 0;
    EACH(topic, topics) {
        count += topic->partitions.count;
    }
    return count;
}

static void add_claims(struct arena *arena, struct assignor_member *member, struct view topic,
                       struct ints partitions)
{
    const char *name = text_of(arena, topic);
    EACH(partition, partitions) {
        *ARRAY_PUSH(arena, member->claims) = (struct assignor_claim){name, *partition};
    }
}

/* The user data of the eager sticky assignor is a list of partitions and a generation. With a null
 * in the generation's place, it has the layout of an assignment. */
static void read_sticky_claims(struct arena *arena, struct view user_data,
                               struct assignor_member *member)
{
    struct consumer_protocol_assignment previous;
    struct buffer bytes = {0};
    if (user_data.length < 2 * sizeof(int32_t)) {
        return;
    }
    buffer_append_be16(&bytes, 0);
    buffer_append(&bytes, user_data.data, user_data.length - sizeof(int32_t));
    buffer_append_be32(&bytes, UINT32_MAX);
    if (decode(arena, &consumer_protocol_assignment_type, 0, buffer_view(&bytes), &previous)) {
        EACH_FIELD(topic, previous.assigned_partitions) {
            add_claims(arena, member, topic->topic, INTS_OF(topic->partitions));
        }
    }
    buffer_free(&bytes);
}

static enum assignor assignor_of(const struct join_group_response *joined)
{
    enum assignor found = ASSIGNOR_RANGE;
    for (enum assignor i = 0; i < ASSIGNOR_COUNT; i++) {
        found = view_is(joined->protocol_name, assignor_name(i)) ? i : found;
    }
    return found;
}

/* A member whose subscription cannot be read gets no partitions. */
static struct assignor_members read_members(struct membership *membership, struct arena *arena,
                                            const struct join_group_response *joined)
{
    struct assignor_members members = {0};
    EACH_FIELD(listed, joined->members) {
        struct assignor_member *member = ARRAY_PUSH(arena, members);
        struct consumer_protocol_subscription subscription;
        member->id = listed->member_id;
        member->order =
            text_of(arena, listed->group_instance_id.data != NULL ? listed->group_instance_id
                                                                  : listed->member_id);
        struct view bytes = listed->metadata;
        bool has_owned = bytes.length >= sizeof(int16_t) && (bytes.data[0] | bytes.data[1]) != 0;
        if (!decode(arena, &consumer_protocol_subscription_type, has_owned, bytes, &subscription)) {
            continue;
        }
        EACH_FIELD(topic, subscription.owned_partitions) {
            add_claims(arena, member, topic->topic, INTS_OF(topic->partitions));
        }
        if (assignor_of(joined) == ASSIGNOR_STICKY) {
            read_sticky_claims(arena, subscription.user_data, member);
        }
        EACH_FIELD(topic, subscription.topics) {
            const char *name = text_of(&membership->arena, *topic);
            strings_add(arena, &member->topics, name);
            strings_add(&membership->arena, &membership->group_topics, name);
        }
        strings_sort_unique(&member->topics);
    }
    strings_sort_unique(&membership->group_topics);
    return members;
}

static bool assign(struct membership *membership, const struct join_group_response *joined,
                   struct arena *arena, uint64_t deadline, struct sync_group_request *request)
{
    struct assignor_members members = read_members(membership, arena, joined);
    struct topic_infos topics;
    if (!client_fetch_topics_once(membership->client, &membership->group_topics, deadline, arena,
                                  &topics)) {
        return false;
    }
    membership->group_partitions = count_partitions(topics);
    if (joined->skip_assignment) {
        return true;
    }
    assignor_run(arena, assignor_of(joined), members, topics);
    EACH(member, members) {
        *ARRAY_PUSH_TO(arena, request->assignments, request->assignments_count) =
            (struct sync_group_request_sync_group_request_assignment){
                member->id, encode(arena, &consumer_protocol_assignment_type, &member->assignment)};
    }
    return true;
}

/* Any member may be the leader, so a service does not trust an assignment's size. */
static bool is_plausible(const struct membership *membership,
                         const struct consumer_protocol_assignment *given)
{
    int64_t count = 0;
    EACH_FIELD(topic, given->assigned_partitions) {
        if (topic->topic.length > TOPIC_MAX_BYTES || topic->topic.length == 0 ||
            memchr(topic->topic.data, 0, topic->topic.length) != NULL) {
            return false;
        }
        count += topic->partitions_count;
    }
    return count <= SERVICE_MAX_PARTITIONS || client_settings(membership->client)->proxy == NULL;
}

static bool send_sync(struct membership *membership, const struct join_group_response *joined,
                      struct arena *arena, uint64_t deadline, struct assignment *assignment)
{
    struct sync_group_response response;
    struct sync_group_request request = {.group_id = view_text(membership->settings->group_id),
                                         .generation_id = membership->generation,
                                         .member_id = member_id_of(membership),
                                         .group_instance_id =
                                             view_text(membership->settings->instance_id),
                                         .protocol_type = VIEW_LITERAL("consumer"),
                                         .protocol_name = joined->protocol_name};
    if ((view_equal(joined->leader, joined->member_id) &&
         !assign(membership, joined, arena, deadline, &request)) ||
        !ask(membership, (struct channel_request){API_SYNC_GROUP, &request}, arena, &response,
             deadline) ||
        !check(membership, response.error_code)) {
        return false;
    }
    struct consumer_protocol_assignment given = {0};
    if (response.assignment.length > 0 &&
        (!decode(arena, &consumer_protocol_assignment_type, 0, response.assignment, &given) ||
         !is_plausible(membership, &given))) {
        return failure_set(
            client_last_failure(membership->client), FAILURE_PROTOCOL,
            "The group leader sent a malformed assignment, or one that is too large.");
    }
    EACH_FIELD(topic, given.assigned_partitions) {
        EACH_FIELD(partition, topic->partitions) {
            assignment_add(assignment, topic->topic, *partition);
        }
    }
    assignment_sort(assignment);
    return true;
}

static bool fetch_offsets(struct membership *membership, struct arena *arena, uint64_t deadline,
                          struct assignment *assignment)
{
    struct offset_fetch_request request = {.group_id = view_text(membership->settings->group_id),
                                           .require_stable = membership->settings->reads_committed};
    struct offset_fetch_response response;
    EACH(assigned, *assignment) {
        struct offset_fetch_request_offset_fetch_request_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, assigned->topic);
        *ARRAY_PUSH_TO(arena, topic->partition_indexes, topic->partition_indexes_count) =
            assigned->partition;
    }
    const struct channel_request fetch = {API_OFFSET_FETCH, &request, 0,
                                          LAST_SINGLE_GROUP_OFFSET_FETCH};
    if (!ask(membership, fetch, arena, &response, deadline) ||
        !check(membership, response.error_code)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(result, topic->partitions) {
            struct assigned *assigned =
                assignment_find(assignment, topic->name, result->partition_index);
            if (!check(membership, result->error_code)) {
                return false;
            }
            if (assigned != NULL && result->committed_offset >= 0) {
                assigned->committed = result->committed_offset;
                assigned->position = result->committed_offset;
                assigned->metadata = assignment->keeps_metadata
                                         ? text_of(&assignment->arena, result->metadata)
                                         : NULL;
            }
        }
    }
    return true;
}

bool membership_fetch_offsets(struct membership *membership, struct assignment *assignment,
                              uint64_t deadline)
{
    struct arena arena;
    array_arena_init(&arena);
    bool is_done = fetch_offsets(membership, &arena, deadline, assignment);
    arena_free(&arena);
    return is_done;
}

bool membership_join(struct membership *membership, struct strings topics, uint64_t deadline,
                     struct assignment *assignment)
{
    assert(membership->needs_join && assignment->count == 0);
    struct arena arena;
    struct join_group_response joined;
    array_arena_init(&arena);
    arena_free(&membership->arena);
    membership->group_topics = (struct strings){0};
    bool is_joined = membership->heartbeat != NULL
                         ? group_heartbeat_target(membership, topics, deadline, assignment)
                         : send_join(membership, topics, &arena, deadline, &joined) &&
                               send_sync(membership, &joined, &arena, deadline, assignment);
    is_joined = is_joined && fetch_offsets(membership, &arena, deadline, assignment);
    if (is_joined && membership->heartbeat != NULL) {
        group_heartbeat_own(membership);
    }
    arena_free(&arena);
    membership->needs_join = !is_joined;
    return is_joined;
}

bool membership_heartbeat(struct membership *membership, uint64_t deadline)
{
    if (membership->heartbeat != NULL) {
        bool is_sent = group_heartbeat_send(membership, deadline);
        membership->must_report &= !is_sent;
        return is_sent;
    }
    const struct heartbeat_request request = {view_text(membership->settings->group_id),
                                              membership->generation, member_id_of(membership),
                                              view_text(membership->settings->instance_id)};
    struct heartbeat_response response;
    struct arena arena;
    array_arena_init(&arena);
    bool is_done = ask(membership, (struct channel_request){API_HEARTBEAT, &request}, &arena,
                       &response, deadline) &&
                   check(membership, response.error_code);
    arena_free(&arena);
    return is_done;
}

bool membership_check_topics(struct membership *membership, uint64_t deadline)
{
    if (membership->group_topics.count == 0) {
        return true;
    }
    struct arena arena;
    struct topic_infos topics;
    array_arena_init(&arena);
    bool is_done = client_fetch_topics_once(membership->client, &membership->group_topics, deadline,
                                            &arena, &topics);
    membership->needs_join |= is_done && count_partitions(topics) != membership->group_partitions;
    arena_free(&arena);
    return is_done;
}

static bool take_commit_results(struct membership *membership, struct assignment *assignment,
                                const struct offset_commit_response *response)
{
    bool is_done = true;
    EACH_FIELD(topic, response->topics) {
        EACH_FIELD(result, topic->partitions) {
            struct assigned *assigned =
                assignment_find(assignment, topic->name, result->partition_index);
            if (!is_done && result->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
                continue; /* callers tolerate this one, so it must not hide another */
            }
            if (!check(membership, result->error_code)) {
                is_done = false;
            } else if (assigned != NULL) {
                assigned->committed = assigned->position;
            }
        }
    }
    return is_done;
}

bool membership_commit(struct membership *membership, struct assignment *assignment,
                       uint64_t deadline)
{
    struct offset_commit_request request = offset_commit_request_default;
    struct offset_commit_response response;
    struct arena arena;
    array_arena_init(&arena);
    request.group_id = view_text(membership->settings->group_id);
    request.generation_id_or_member_epoch = membership->generation;
    request.member_id = membership->is_manual ? VIEW_EMPTY : member_id_of(membership);
    request.group_instance_id = view_text(membership->settings->instance_id);
    EACH(assigned, *assignment) {
        if (assigned->position < 0 || assigned->position == assigned->committed) {
            continue;
        }
        struct offset_commit_request_offset_commit_request_topic *topic =
            REQUEST_TOPIC(&arena, request.topics, name, assigned->topic);
        *ARRAY_PUSH_TO(&arena, topic->partitions, topic->partitions_count) =
            (struct offset_commit_request_offset_commit_request_partition){
                assigned->partition, assigned->position, -1, -1,
                assigned->metadata != NULL ? view_text(assigned->metadata) : VIEW_EMPTY};
    }
    /* Without a generation the commit could overwrite that of the partition's next owner. */
    const struct channel_request commit = {API_OFFSET_COMMIT, &request, 0,
                                           membership->heartbeat != NULL ? COMMIT_WITH_EPOCH
                                                                         : LAST_CLASSIC_COMMIT};
    bool is_done = request.topics_count == 0 ||
                   (check(membership, membership->generation < 0 && !membership->is_manual
                                          ? KAFKA_ILLEGAL_GENERATION
                                          : KAFKA_NONE) &&
                    ask(membership, commit, &arena, &response, deadline) &&
                    take_commit_results(membership, assignment, &response));
    arena_free(&arena);
    return is_done;
}

void membership_close(struct membership *membership, uint64_t deadline)
{
    if (membership->heartbeat != NULL) {
        group_heartbeat_close(membership, deadline);
    } else if (membership->member_id != NULL && membership->settings->instance_id == NULL) {
        struct leave_group_request_member_identity member = {.member_id = member_id_of(membership)};
        struct leave_group_request request = leave_group_request_default;
        struct leave_group_response response;
        request.group_id = view_text(membership->settings->group_id);
        request.members = &member;
        request.members_count = 1;
        /* If this fails, the coordinator removes the member when its session expires. */
        ask(membership, (struct channel_request){API_LEAVE_GROUP, &request, FIRST_BATCHED_LEAVE},
            &membership->arena, &response, deadline);
    }
    free(membership->member_id);
    arena_free(&membership->arena);
}
