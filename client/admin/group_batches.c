/* A group that is asked for alone has retries. They wait for the offsets topic, or for a
 * coordinator that loads, so another batch may then succeed. */
#include "client/admin/group_batches.h"

#include "client/admin/many_calls.h"
#include "messages/offset_fetch.h"

enum { FIRST_FETCH_OF_ALL = 2, LAST_SINGLE_GROUP = 7, FIRST_BATCHED = 8, LAST_BY_NAME = 9 };
enum { MAX_TIMEOUTS = 3 };

struct results {
    struct group_commits *items;
    int32_t count;
};

/* Both layouts of the response have these field names. */
#define TAKE_TOPICS(arena, result, field)                               \
    EACH_FIELD(topic, field) {                                          \
        const char *name = text_of(arena, topic->name);                 \
        EACH_FIELD(one, topic->partitions) {                            \
            *ARRAY_PUSH(arena, *(result)) =                             \
                (struct committed_offset){{name, one->partition_index}, \
                                          one->committed_offset,        \
                                          one->metadata,                \
                                          one->error_code};             \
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
    if (result->is_read) {
        TAKE_TOPICS(arena, result, response.topics)
    } else {
        struct failure last = client_failure(client);
        result->failure = failure_of(arena, last.code, view_text(last.message));
    }
}

static bool is_open(const struct group_commits *result)
{
    return !result->is_read && result->failure.code == KAFKA_NONE;
}

static struct offset_fetch_request *request_to(struct arena *arena, struct piped_calls *calls,
                                               int32_t node)
{
    EACH(call, *calls) {
        if (call->node == node) {
            return (void *)(uintptr_t)call->request.body;
        }
    }
    struct offset_fetch_request *request = ARRAY_NEW(arena, 1, struct offset_fetch_request);
    *request = offset_fetch_request_default;
    *ARRAY_PUSH(arena, *calls) =
        (struct piped_call){node,
                            {API_OFFSET_FETCH, request, FIRST_BATCHED, LAST_BY_NAME},
                            ARRAY_NEW(arena, 1, struct offset_fetch_response)};
    return request;
}

static void take_response(struct arena *arena, const struct offset_fetch_response *response,
                          struct results results)
{
    EACH_FIELD(group, response->groups) {
        struct group_commits *result = ARRAY_FIND(results, text_of(arena, group->group_id));
        if (result != NULL && is_open(result) && group->error_code == KAFKA_NONE) {
            result->is_read = true;
            TAKE_TOPICS(arena, result, group->topics)
        }
    }
}

static void read_batch(struct client *client, struct arena *arena, struct results results)
{
    struct strings keys = {0};
    struct piped_calls calls = {0};
    EACH(result, results) {
        if (is_open(result)) {
            strings_add(arena, &keys, result->group);
        }
    }
    const int32_t *node = admin_find_coordinators(client, arena, TARGET_COORDINATOR, keys);
    EACH(result, results) {
        if (is_open(result)) {
            result->coordinator = *node++;
            struct offset_fetch_request *request = request_to(arena, &calls, result->coordinator);
            *ADMIN_PUSH(arena, request->groups) =
                (struct offset_fetch_request_offset_fetch_request_group){view_text(result->group),
                                                                         VIEW_NULL, -1, NULL, -1};
        }
    }
    admin_call_many(client, arena, calls);
    EACH(call, calls) {
        if (call->has_response) {
            take_response(arena, call->response, results);
        }
    }
}

struct group_commits *admin_read_commits(struct client *client, struct arena *arena,
                                         struct strings groups)
{
    const struct results results = {ARRAY_NEW(arena, groups.count, struct group_commits),
                                    groups.count};
    for (int32_t i = 0; i < groups.count; i++) {
        results.items[i].group = groups.items[i];
    }
    read_batch(client, arena, results);
    int singles = 0;
    int timeouts = 0;
    EACH(result, results) {
        if (is_open(result) && timeouts >= MAX_TIMEOUTS) {
            result->failure = failure_of(arena, KAFKA_REQUEST_TIMED_OUT, VIEW_NULL);
        } else if (is_open(result)) {
            read_one(client, arena, result);
            timeouts += result->failure.code == KAFKA_REQUEST_TIMED_OUT;
            singles++;
            if ((singles & (singles - 1)) == 0) { /* more rarely, in case batches never work */
                read_batch(client, arena, results);
            }
        }
        ARRAY_SORT(*result, admin_compare_partitions);
    }
    return results.items;
}
