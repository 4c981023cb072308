/* OffsetFetch has one layout for a single group, and one for a list. */
#include "client/admin/group_batches.h"

#include "client/admin/list_call.h"
#include "messages/offset_fetch.h"

enum { FIRST_FETCH_OF_ALL = 2, LAST_SINGLE_GROUP = 7, FIRST_BATCHED = 8, LAST_BY_NAME = 9 };
enum { MAX_TIMEOUTS = 3 };

/* Both layouts of the response have these field names. */
#define TAKE_TOPICS(arena, result, field)                               \
    EACH_FIELD(topic, field) {                                          \
        const char *name = text_of(arena, topic->name);                 \
        EACH_FIELD(one, topic->partitions) {                            \
            *ARRAY_PUSH(arena, *(result)) =                             \
                (struct committed_offset){{name, one->partition_index}, \
                                          one->committed_offset,        \
                                          one->metadata,                \
                                          one->error_code,              \
                                          one->committed_leader_epoch,  \
                                          one->is_copy};                \
        }                                                               \
    }

static void read_one(struct client *client, struct arena *arena, struct group_commits *result)
{
    const struct offset_fetch_request request = {view_text(result->group), NULL, -1};
    struct offset_fetch_response response;
    const struct call call = {TO_COORDINATOR(result->group),
                              {API_OFFSET_FETCH, &request, FIRST_FETCH_OF_ALL, LAST_SINGLE_GROUP},
                              &response,
                              arena};
    result->is_read =
        client_call(client, &call) && client_check(client, response.error_code, VIEW_NULL);
    result->failure = result->is_read ? (struct failure){0} : client_copy_failure(client, arena);
    if (result->is_read) {
        TAKE_TOPICS(arena, result, response.topics)
    }
}

struct group_commits *admin_read_commits(struct client *client, struct arena *arena,
                                         struct strings groups)
{
    struct offset_fetch_request request = offset_fetch_request_default;
    request.names_copies = true;
    EACH(group, groups) {
        *ADMIN_PUSH(arena, request.groups) =
            (struct offset_fetch_request_offset_fetch_request_group){view_text(*group), VIEW_NULL,
                                                                     -1, NULL, -1};
    }
    const struct list_result *results = admin_call_list(
        client, arena, TO_COORDINATOR(NULL),
        (struct channel_request){API_OFFSET_FETCH, &request, FIRST_BATCHED, LAST_BY_NAME});
    struct group_commits *commits = ARRAY_NEW(arena, groups.count, struct group_commits);
    int timeouts = 0;
    for (int32_t i = 0; i < groups.count; i++) {
        const struct offset_fetch_response_offset_fetch_response_group *found = results[i].item;
        struct group_commits *result = &commits[i];
        *result = (struct group_commits){groups.items[i], results[i].coordinator.id, found != NULL,
                                         results[i].failure};
        if (found != NULL) {
            TAKE_TOPICS(arena, result, found->topics)
        } else if (result->failure.code == KAFKA_UNSUPPORTED_VERSION && timeouts >= MAX_TIMEOUTS) {
            result->failure = failure_of(arena, KAFKA_REQUEST_TIMED_OUT, VIEW_NULL);
        } else if (result->failure.code == KAFKA_UNSUPPORTED_VERSION) {
            read_one(client, arena, result);
            timeouts += result->failure.code == KAFKA_REQUEST_TIMED_OUT;
        }
        ARRAY_SORT(*result, admin_compare_partitions);
    }
    return commits;
}
