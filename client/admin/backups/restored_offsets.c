/* The topic is new, so a coordinator may not know it yet; its requests are then repeated. */
#include "client/admin/backups/restored_offsets.h"

#include <assert.h>
#include <inttypes.h>

#include "client/admin/any_group.h"
#include "client/admin/steering/forced_seek.h"
#include "messages/offset_commit.h"

enum { LAST_OFFSET_COMMIT_BY_NAME = 9, MAX_SHOWN = 32 };

/* Of one group. */
struct offsets {
    const char *group;
    const char *topic;
    const struct describe_backup_operations_response_offset *items;
    int32_t count;
    bool removes_members;
};

static int by_group(const void *left, const void *right)
{
    const struct describe_backup_operations_response_offset *a = left;
    const struct describe_backup_operations_response_offset *b = right;
    return a->is_share != b->is_share ? a->is_share - b->is_share
                                      : view_compare(a->group, b->group);
}

static struct reset_plan plan_of(struct arena *arena, struct offsets offsets)
{
    struct reset_plan plan = {0};
    EACH(each, offsets) {
        *ARRAY_PUSH(arena, plan) =
            (struct reset_step){{offsets.topic, each->partition}, .offset = each->offset};
    }
    return plan;
}

static bool commit_share(struct client *client, struct arena *arena, struct offsets offsets)
{
    return admin_alter_share_offsets(client, arena, offsets.group, plan_of(arena, offsets));
}

/* Unlike a reset, it keeps the metadata, in which Kafka Streams has its stream time. */
static bool commit(struct client *client, struct arena *arena, struct offsets offsets)
{
    struct offset_commit_request_offset_commit_request_topic topic = {.name =
                                                                          view_text(offsets.topic)};
    struct offset_commit_request request = offset_commit_request_default;
    struct offset_commit_response response;
    request.group_id = view_text(offsets.group);
    request.topics = &topic;
    request.topics_count = 1;
    EACH(each, offsets) {
        *ADMIN_PUSH(arena, topic.partitions) =
            (struct offset_commit_request_offset_commit_request_partition){
                each->partition, each->offset, -1, -1, each->metadata};
    }
    const struct call call = {
        TO_COORDINATOR(offsets.group),
        {API_OFFSET_COMMIT, &request, .max_version = LAST_OFFSET_COMMIT_BY_NAME},
        &response,
        arena};
    if (!client_call(client, &call) || !client_check_results(client, response.topics_count, 1)) {
        return false;
    }
    EACH_FIELD(result, response.topics->partitions) {
        if (result->error_code == KAFKA_UNKNOWN_MEMBER_ID && offsets.removes_members) {
            return admin_force_reset(client, arena, offsets.group, plan_of(arena, offsets));
        }
        if (!client_check(client,
                          result->error_code == KAFKA_UNKNOWN_MEMBER_ID ? KAFKA_NON_EMPTY_GROUP
                                                                        : result->error_code,
                          VIEW_NULL)) {
            return false;
        }
    }
    return true;
}

static bool is_ready(struct client *client, struct arena *arena, struct offsets offsets)
{
    struct group_status status;
    if (offsets.removes_members) {
        return true;
    }
    if (!admin_group_status(client, arena, offsets.group,
                            offsets.items->is_share ? GROUP_TYPE_SHARE : GROUP_TYPE_CONSUMER,
                            &status)) {
        return client_failure(client).code == KAFKA_GROUP_ID_NOT_FOUND;
    }
    return status.group.members.count == 0 ||
           client_check(client, KAFKA_NON_EMPTY_GROUP, VIEW_NULL);
}

static bool restore_group(struct client *client, struct arena *arena, struct offsets offsets)
{
    struct retry retry = client_retry_start(client);
    while (!(offsets.items->is_share ? commit_share : commit)(client, arena, offsets)) {
        if (client_failure(client).code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION ||
            !client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

static void add_loss(struct client *client, struct arena *arena, struct offsets offsets,
                     struct losses *losses)
{
    struct strings shown = {0};
    EACH_OF(each, offsets.items, offsets.count < MAX_SHOWN ? offsets.count : MAX_SHOWN) {
        strings_add(arena, &shown,
                    text_format(arena, "%d:%" PRId64, each->partition, each->offset));
    }
    losses_add(losses, "Group %s: its offsets (%s%s) cannot be committed: %s", offsets.group,
               strings_join(arena, shown, ", "), offsets.count > MAX_SHOWN ? ", ..." : "",
               client_failure(client).message);
}

bool admin_restore_offsets(struct client *client, struct arena *arena,
                           const struct start_backup_operation_request *restore,
                           struct strings *groups, struct losses *losses)
{
    const struct describe_backup_operations_request request = {restore->id};
    struct describe_backup_operations_response response;
    bool is_known = false;
    assert(restore->wants_offsets);
    if (!client_request(client, TO_ANY, API_DESCRIBE_BACKUP_OPERATIONS, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    EACH_FIELD(operation, response.operations) {
        is_known |= uuid_equal(operation->id, restore->id);
    }
    array_sort(response.offsets, response.offsets_count, sizeof *response.offsets, by_group);
    for (int32_t i = 0; i < response.offsets_count;) {
        struct offsets offsets = {text_of(arena, response.offsets[i].group),
                                  text_of(arena, restore->new_name), &response.offsets[i]};
        /* Consumers that waited for the topic may already have started at its end. */
        offsets.removes_members =
            !offsets.items->is_share && view_equal(restore->topic, restore->new_name);
        for (; i < response.offsets_count && by_group(offsets.items, &response.offsets[i]) == 0;
             i++) {
            offsets.count++;
        }
        if ((restore->is_dry_run ? is_ready : restore_group)(client, arena, offsets)) {
            strings_add(arena, groups, offsets.group);
        } else {
            add_loss(client, arena, offsets, losses);
        }
    }
    return is_known || client_check(client, FAILURE_ARGUMENT,
                                    VIEW_LITERAL("the active controller has changed"));
}
