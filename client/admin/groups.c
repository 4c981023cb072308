/* Group requests. A group is described with ConsumerGroupDescribe if the broker supports it and
 * knows the group, and with DescribeGroups otherwise. */
#include "client/admin/groups.h"

#include <ctype.h>
#include <string.h>

#include "base/bytes.h"
#include "client/admin/coordinators.h"
#include "messages/consumer_group_describe.h"
#include "messages/consumer_protocol.h"
#include "messages/delete_groups.h"
#include "messages/describe_groups.h"
#include "messages/list_groups.h"
#include "protocol/codec.h"

enum { TOPIC_NAME_MAX_BYTES = 249, ASSIGNED_PARTITIONS_MAX = 100000 };

static bool is_consumer_protocol(struct view protocol)
{
    return protocol.length == 0 || view_is(protocol, "consumer");
}

static const char *capitalized(struct arena *arena, struct view word)
{
    const char *text = text_of(arena, word);
    return text[0] == '\0' ? text
                           : text_format(arena, "%c%s", toupper((unsigned char)text[0]), text + 1);
}

struct listing {
    struct client *client;
    struct arena *arena;
    bool only_consumers;
    struct group_listings all;
};

static bool list_on(void *context, struct node_infos brokers)
{
    struct listing *listing = context;
    struct client *client = listing->client;
    struct arena *arena = listing->arena;
    listing->all = (struct group_listings){0};
    EACH(node, brokers) {
        struct list_groups_response response;
        if (!client_request(client, TO_NODE(node->id), API_LIST_GROUPS,
                            &list_groups_request_default, arena, &response) ||
            !client_check(client, response.error_code, VIEW_NULL)) {
            return false;
        }
        EACH_FIELD(group, response.groups) {
            if (!listing->only_consumers || is_consumer_protocol(group->protocol_type)) {
                *ARRAY_PUSH(arena, listing->all) = (struct group_listing){
                    text_of(arena, group->group_id), capitalized(arena, group->group_type),
                    text_of(arena, group->protocol_type), text_of(arena, group->group_state),
                    node->id};
            }
        }
    }
    return true;
}

bool admin_list_groups(struct client *client, struct arena *arena, bool only_consumers,
                       struct group_listings *groups)
{
    struct listing listing = {client, arena, only_consumers};
    *groups = (struct group_listings){0};
    if (!admin_list_at_coordinators(client, arena, "__consumer_offsets", list_on, &listing,
                                    &groups->is_complete)) {
        return false;
    }
    /* Two brokers list a group while its coordinator moves. */
    struct group_listings all = listing.all;
    ARRAY_SORT(all, array_compare_names);
    EACH(group, all) {
        if (group == all.items || strcmp(group[-1].id, group->id) != 0) {
            *ARRAY_PUSH(arena, *groups) = *group;
        }
    }
    return true;
}

void admin_add_partitions(struct arena *arena, struct view topic, struct ints indexes,
                          struct topic_partitions *partitions)
{
    const char *name = text_of(arena, topic);
    EACH(index, indexes) {
        *ARRAY_PUSH(arena, *partitions) = (struct topic_partition){name, *index};
    }
}

static struct topic_partitions
assignment_of(struct arena *arena, const struct consumer_group_describe_response_assignment *found)
{
    struct topic_partitions partitions = {0};
    EACH_FIELD(topic, found->topic_partitions) {
        admin_add_partitions(arena, topic->topic_name, INTS_OF(topic->partitions), &partitions);
    }
    admin_sort_unique(&partitions);
    return partitions;
}

static void take_consumer(struct arena *arena,
                          const struct consumer_group_describe_response_described_group *found,
                          struct group_description *group)
{
    group->type = GROUP_TYPE_CONSUMER;
    group->state = text_of(arena, found->group_state);
    group->assignor = text_of(arena, found->assignor_name);
    group->epoch = found->group_epoch;
    group->assignment_epoch = found->assignment_epoch;
    EACH_FIELD(member, found->members) {
        *ARRAY_PUSH(arena, group->members) = (struct group_member){
            text_of(arena, member->member_id),
            text_of(arena, member->instance_id),
            text_of(arena, member->client_id),
            text_of(arena, member->client_host),
            assignment_of(arena, &member->assignment),
            assignment_of(arena, &member->target_assignment),
            member->member_epoch,
            member->member_type,
        };
    }
    ARRAY_SORT(group->members, array_compare_names);
}

/* The group's leader wrote these bytes, and the broker does not check them. Every version starts
 * with the fields of version 0; a malformed assignment counts as empty. A topic is left out if
 * its name is too long, or if its partitions exceed the group's `room`. */
static struct topic_partitions decode_assignment(struct arena *arena, struct view bytes,
                                                 int32_t *room, bool *lacks_partitions)
{
    struct topic_partitions partitions = {0};
    struct consumer_protocol_assignment assignment;
    if (bytes.length < sizeof(int16_t)) {
        return partitions;
    }
    bytes = view_slice(bytes, sizeof(int16_t), bytes.length - sizeof(int16_t));
    if (message_decode(&consumer_protocol_assignment_type, 0, &bytes, arena, &assignment) ==
        STATUS_OK) {
        EACH_FIELD(topic, assignment.assigned_partitions) {
            if (topic->topic.length <= TOPIC_NAME_MAX_BYTES && topic->partitions_count <= *room) {
                admin_add_partitions(arena, topic->topic, INTS_OF(topic->partitions), &partitions);
                *room -= topic->partitions_count;
            } else {
                *lacks_partitions = true;
            }
        }
    }
    admin_sort_unique(&partitions);
    return partitions;
}

static void take_classic(struct arena *arena,
                         const struct describe_groups_response_described_group *found,
                         bool only_consumers, struct group_description *group)
{
    bool consumes = is_consumer_protocol(found->protocol_type);
    if (only_consumers && !consumes) {
        group->failure = (struct failure){
            FAILURE_ARGUMENT, text_format(arena, "GroupId %s is not a consumer group (%.*s).",
                                          group->id, VIEW_PRINT(found->protocol_type))};
        return;
    }
    int32_t room = ASSIGNED_PARTITIONS_MAX;
    group->type = GROUP_TYPE_CLASSIC;
    group->state = text_of(arena, found->group_state);
    group->assignor = text_of(arena, found->protocol_data);
    EACH_FIELD(member, found->members) {
        *ARRAY_PUSH(arena, group->members) = (struct group_member){
            text_of(arena, member->member_id),
            text_of(arena, member->group_instance_id),
            text_of(arena, member->client_id),
            text_of(arena, member->client_host),
            decode_assignment(arena, consumes ? member->member_assignment : VIEW_EMPTY, &room,
                              &group->lacks_partitions),
            .protocol = -1,
        };
    }
    ARRAY_SORT(group->members, array_compare_names);
}

static struct group_description *describe_classic(struct client *client, struct arena *arena,
                                                  struct strings ids, bool only_consumers)
{
    const struct describe_groups_request request = {text_views(arena, ids), ids.count};
    const struct list_result *results =
        admin_call_list(client, arena, TO_COORDINATOR(NULL),
                        (struct channel_request){API_DESCRIBE_GROUPS, &request});
    struct group_description *groups = ARRAY_NEW(arena, ids.count, struct group_description);
    for (int32_t i = 0; i < ids.count; i++) {
        groups[i] = admin_begin_description(ids.items[i], &results[i]);
        if (results[i].item != NULL) {
            take_classic(arena, results[i].item, only_consumers, &groups[i]);
        }
    }
    return groups;
}

struct group_description *admin_describe_groups(struct client *client, struct arena *arena,
                                                struct strings ids)
{
    const struct consumer_group_describe_request request = {text_views(arena, ids), ids.count};
    const struct list_result *results =
        admin_call_list(client, arena, TO_COORDINATOR(NULL),
                        (struct channel_request){API_CONSUMER_GROUP_DESCRIBE, &request});
    struct group_description *groups = ARRAY_NEW(arena, ids.count, struct group_description);
    struct strings others = {0};
    struct ints places = {0};
    for (int32_t i = 0; i < ids.count; i++) {
        int code = results[i].failure.code;
        groups[i] = admin_begin_description(ids.items[i], &results[i]);
        if (results[i].item != NULL) {
            take_consumer(arena, results[i].item, &groups[i]);
        } else if (code == KAFKA_UNSUPPORTED_VERSION || code == KAFKA_GROUP_ID_NOT_FOUND) {
            strings_add(arena, &others, ids.items[i]);
            ints_add(arena, &places, i);
        }
    }
    const struct group_description *classic = describe_classic(client, arena, others, true);
    for (int32_t i = 0; i < places.count; i++) {
        /* For a group of another type, the first message is the one that fits the tool. */
        if (classic[i].failure.code != groups[places.items[i]].failure.code) {
            groups[places.items[i]] = classic[i];
        }
    }
    return groups;
}

bool admin_describe_group(struct client *client, struct arena *arena, const char *id,
                          struct group_description *group)
{
    *group = *admin_describe_groups(client, arena, (struct strings){&id, 1});
    return client_check_failure(client, group->failure);
}

struct group_description *admin_describe_classic_groups(struct client *client, struct arena *arena,
                                                        struct strings ids)
{
    return describe_classic(client, arena, ids, false);
}

struct group_description admin_begin_description(const char *id, const struct list_result *result)
{
    return (struct group_description){id, .coordinator = result->coordinator,
                                      .failure = result->failure};
}

bool admin_check_groups(struct client *client, const struct group_description *groups,
                        int32_t count)
{
    EACH_OF(group, groups, count) {
        if (!client_check_failure(client, group->failure)) {
            return false;
        }
    }
    return true;
}

struct list_result *admin_delete_groups(struct client *client, struct arena *arena,
                                        struct strings ids)
{
    const struct delete_groups_request request = {text_views(arena, ids), ids.count};
    return admin_call_list(client, arena, TO_COORDINATOR(NULL),
                           (struct channel_request){API_DELETE_GROUPS, &request});
}
