/* Fetch requests without sessions, and ListOffsets for partitions without a position. */
#include "client/records/fetcher.h"

#include <assert.h>
#include <inttypes.h>

#include "io/clock.h"
#include "messages/list_offsets.h"

enum { LAST_FETCH_WITH_NAMES = 12, LAST_LIST_OFFSETS_WITHOUT_TIMEOUT = 9 };

void fetcher_init(struct fetcher *fetcher, struct client *client,
                  const struct consumer_settings *settings)
{
    *fetcher = (struct fetcher){.pipeline.client = client, .settings = settings};
    assignment_init(&fetcher->assignment);
    array_arena_init(&fetcher->arena);
}

static void drop_response(struct fetcher *fetcher)
{
    arena_free(&fetcher->arena);
    fetcher->has_response = false;
    fetcher->topic_at = 0;
    fetcher->partition_at = 0;
    fetcher->current = NULL;
}

/* Ends the requests that have a response, or whose connection is closed. */
static void drop_responses(struct fetcher *fetcher)
{
    void *context;
    do {
        drop_response(fetcher);
    } while (pipeline_receive(&fetcher->pipeline, &fetcher->arena, &fetcher->response, &context) !=
             PIPELINE_NOTHING);
    record_cursor_free(&fetcher->fetched.cursor);
}

void fetcher_drop_records(struct fetcher *fetcher)
{
    for (int32_t i = 0; i < fetcher->pipeline.node_count; i++) {
        struct pipeline_node *node = fetcher->pipeline.nodes[i];
        if (node->in_flight == 0 || !channel_has_input(node->channel)) {
            continue;
        }
        EACH(assigned, fetcher->assignment) {
            assigned->was_dropped |= assigned->leader == node->id;
        }
        fetcher->has_dropped = true;
        if (!channel_is_ready(node->channel)) {
            channel_close(node->channel);
            node->retry_ms = 0;
        }
    }
    drop_responses(fetcher);
}

void fetcher_restart(struct fetcher *fetcher)
{
    pipeline_abandon(&fetcher->pipeline);
    drop_responses(fetcher);
}

void fetcher_disconnect(struct fetcher *fetcher)
{
    fetcher_restart(fetcher);
    EACH_OF(node, fetcher->pipeline.nodes, fetcher->pipeline.node_count) {
        if ((*node)->channel != NULL) {
            channel_close((*node)->channel);
        }
    }
}

void fetcher_assign(struct fetcher *fetcher, struct assignment assignment)
{
    fetcher_restart(fetcher);
    arena_free(&fetcher->assignment.arena);
    fetcher->assignment = assignment;
    fetcher->rotation = 0;
}

/* Backs off after a retriable error of one partition; false after any other. */
static bool postpone(struct fetcher *fetcher, struct assigned *assigned, int code)
{
    struct client *client = fetcher->pipeline.client;
    assert(code != KAFKA_NONE);
    assigned->retry_ms = clock_monotonic_ms() + (uint64_t)client_settings(client)->backoff_ms;
    fetcher->is_metadata_stale = true;
    return kafka_error_is_retriable(code) ||
           failure_set(client_last_failure(client), code, "%s-%d: %s", assigned->topic,
                       assigned->partition, failure_default_message(code));
}

static bool lacks_offset(const struct assigned *assigned, bool is_end)
{
    return (is_end ? assigned->end : assigned->position) < 0 && assigned->leader >= 0 &&
           assigned->retry_ms <= clock_monotonic_ms();
}

static bool take_offsets(struct fetcher *fetcher, const struct list_offsets_response *response,
                         bool is_end)
{
    EACH_FIELD(topic, response->topics) {
        EACH_FIELD(result, topic->partitions) {
            struct assigned *assigned =
                assignment_find(&fetcher->assignment, topic->name, result->partition_index);
            if (assigned == NULL || !lacks_offset(assigned, is_end)) {
                continue;
            }
            if (result->error_code != KAFKA_NONE) {
                if (!postpone(fetcher, assigned, result->error_code)) {
                    return false;
                }
            } else if (result->offset >= 0) {
                bool is_cut = is_end && assigned->has_limit && assigned->limit < result->offset;
                *(is_end ? &assigned->end : &assigned->position) =
                    is_cut ? assigned->limit : result->offset;
            } else {
                assigned->reset_timestamp = RESET_LATEST; /* no record is that new */
            }
        }
    }
    return true;
}

static bool list_offsets(struct fetcher *fetcher, int32_t leader, bool is_end, uint64_t deadline)
{
    struct list_offsets_request request = {.replica_id = -1,
                                           .isolation_level = fetcher->settings->reads_committed};
    struct list_offsets_response response;
    struct arena arena;
    array_arena_init(&arena);
    EACH(assigned, fetcher->assignment) {
        if (assigned->leader == leader && lacks_offset(assigned, is_end)) {
            struct list_offsets_request_list_offsets_topic *topic =
                REQUEST_TOPIC(&arena, request.topics, name, assigned->topic);
            *ARRAY_PUSH_TO(&arena, topic->partitions, topic->partitions_count) =
                (struct list_offsets_request_list_offsets_partition){
                    assigned->partition, -1, is_end ? RESET_LATEST : assigned->reset_timestamp, 1};
        }
    }
    const struct call call = {TO_NODE(leader),
                              {API_LIST_OFFSETS, &request, 0, LAST_LIST_OFFSETS_WITHOUT_TIMEOUT},
                              &response,
                              &arena};
    bool is_done = client_call_once(fetcher->pipeline.client, &call, deadline) &&
                   take_offsets(fetcher, &response, is_end);
    arena_free(&arena);
    fetcher->is_metadata_stale |= !is_done;
    return is_done;
}

bool fetcher_find_offsets(struct fetcher *fetcher, uint64_t deadline)
{
    EACH(assigned, fetcher->assignment) {
        if (assigned->position < 0 && assigned->reset_timestamp == RESET_NONE) {
            return failure_set(client_last_failure(fetcher->pipeline.client),
                               KAFKA_OFFSET_OUT_OF_RANGE,
                               "%s-%d has no valid offset, and auto.offset.reset is none.",
                               assigned->topic, assigned->partition);
        }
    }
    EACH(assigned, fetcher->assignment) {
        for (int is_end = 0; is_end <= 1; is_end++) {
            if (lacks_offset(assigned, is_end) &&
                !list_offsets(fetcher, assigned->leader, is_end, deadline)) {
                return false;
            }
        }
    }
    return true;
}

static bool is_fetchable(const struct assigned *assigned, uint64_t now)
{
    return assigned->leader >= 0 && assigned->position >= 0 && assigned->position < assigned->end &&
           assigned->retry_ms <= now;
}

static bool send_fetch(struct fetcher *fetcher, struct pipeline_node *node, uint64_t now)
{
    const struct consumer_settings *settings = fetcher->settings;
    const struct assignment *assignment = &fetcher->assignment;
    struct fetch_request request = fetch_request_default;
    struct arena arena;
    array_arena_init(&arena);
    request.max_wait_ms = settings->fetch_max_wait_ms;
    request.min_bytes = settings->fetch_min_bytes;
    request.max_bytes = settings->fetch_max_bytes;
    request.isolation_level = settings->reads_committed;
    for (int32_t i = 0; i < assignment->count; i++) {
        struct assigned *assigned = &assignment->items[(fetcher->rotation + i) % assignment->count];
        if (assigned->leader != node->id || !is_fetchable(assigned, now)) {
            continue;
        }
        struct fetch_request_fetch_topic *topic =
            REQUEST_TOPIC(&arena, request.topics, topic, assigned->topic);
        struct fetch_request_fetch_partition *partition =
            ARRAY_PUSH_TO(&arena, topic->partitions, topic->partitions_count);
        *partition = fetch_request_fetch_partition_default;
        partition->partition = assigned->partition;
        partition->fetch_offset = assigned->position;
        partition->partition_max_bytes = settings->partition_max_bytes;
    }
    assert(request.topics_count > 0);
    const struct channel_request fetch = {API_FETCH, &request, 0, LAST_FETCH_WITH_NAMES};
    bool is_sent = pipeline_send(&fetcher->pipeline, node, &fetch, request.max_wait_ms, NULL);
    arena_free(&arena);
    return is_sent;
}

/* Lowers `*deadline` if a partition has to be looked at again after a backoff. */
static bool send_fetches(struct fetcher *fetcher, uint64_t *deadline)
{
    uint64_t now = clock_monotonic_ms();
    uint64_t retry = now + (uint64_t)client_settings(fetcher->pipeline.client)->backoff_ms + 1;
    if (fetcher->has_dropped) { /* or the fastest broker would starve the others */
        EACH(assigned, fetcher->assignment) {
            assigned->retry_ms = assigned->was_dropped ? 0 : retry;
            assigned->was_dropped = false;
        }
        fetcher->has_dropped = false;
    }
    EACH(assigned, fetcher->assignment) {
        if (assigned->end >= 0 && assigned->position >= assigned->end) {
            continue;
        }
        struct pipeline_node *node = is_fetchable(assigned, now)
                                         ? pipeline_node(&fetcher->pipeline, assigned->leader)
                                         : NULL;
        if (node != NULL && node->in_flight > 0) {
            continue;
        }
        bool has_failed = false;
        if (node != NULL && pipeline_connect(&fetcher->pipeline, node, &has_failed)) {
            has_failed = !send_fetch(fetcher, node, now);
        }
        if (has_failed && !pipeline_tolerates(&fetcher->pipeline)) {
            return false;
        }
        if (node == NULL || node->in_flight == 0) {
            fetcher->is_metadata_stale |= has_failed || assigned->leader < 0;
            *deadline = retry < *deadline ? retry : *deadline;
        }
    }
    return true;
}

bool fetcher_step(struct fetcher *fetcher, uint64_t deadline)
{
    assert(!fetcher->has_response);
    void *context;
    if (!send_fetches(fetcher, &deadline) ||
        !pipeline_wait(&fetcher->pipeline, -1, deadline, NULL)) {
        return false;
    }
    enum pipeline_event event =
        pipeline_receive(&fetcher->pipeline, &fetcher->arena, &fetcher->response, &context);
    if (event == PIPELINE_LOST) {
        fetcher->is_metadata_stale = true;
        return false;
    }
    fetcher->has_response =
        event == PIPELINE_RESPONSE &&
        client_check(fetcher->pipeline.client, fetcher->response.error_code, VIEW_NULL);
    return event == PIPELINE_NOTHING || fetcher->has_response;
}

/* Moves on to the response's next partition that has records. */
static enum status next_partition(struct fetcher *fetcher)
{
    assert(fetcher->current == NULL);
    while (fetcher->topic_at < fetcher->response.responses_count) {
        struct fetch_response_fetchable_topic_response *topic =
            &fetcher->response.responses[fetcher->topic_at];
        if (fetcher->partition_at >= topic->partitions_count) {
            fetcher->topic_at++;
            fetcher->partition_at = 0;
            continue;
        }
        struct fetch_response_partition_data *data = &topic->partitions[fetcher->partition_at++];
        struct assigned *assigned =
            assignment_find(&fetcher->assignment, topic->topic, data->partition_index);
        if (assigned == NULL || assigned->position < 0) {
            continue;
        }
        if (data->error_code == KAFKA_OFFSET_OUT_OF_RANGE) {
            assigned->position = -1;
        } else if (data->error_code == KAFKA_CORRUPT_MESSAGE) { /* retriable only for Produce */
            failure_set(client_last_failure(fetcher->pipeline.client), KAFKA_CORRUPT_MESSAGE,
                        "The log of %s-%d is corrupt at offset %" PRId64 ".", assigned->topic,
                        assigned->partition, assigned->position);
            return STATUS_CORRUPT;
        } else if (data->error_code != KAFKA_NONE) {
            if (!postpone(fetcher, assigned, data->error_code)) {
                return STATUS_INVALID;
            }
        } else if (data->records.bytes.length > 0) {
            fetched_start(&fetcher->fetched, data, fetcher->settings->reads_committed);
            fetcher->current = assigned;
            /* The partitions behind this one come first next time, in case responses are full. */
            fetcher->rotation = (int32_t)(assigned - fetcher->assignment.items) + 1;
            return STATUS_OK;
        }
    }
    return STATUS_NOT_FOUND;
}

enum status fetcher_next(struct fetcher *fetcher, struct consumed *consumed)
{
    while (fetcher->has_response) {
        enum status status = fetcher->current != NULL ? STATUS_OK : next_partition(fetcher);
        if (status != STATUS_OK) {
            drop_response(fetcher);
            return status;
        }
        struct assigned *assigned = fetcher->current;
        status =
            fetched_next(&fetcher->fetched, &assigned->position, assigned->end, &consumed->record);
        if (status == STATUS_NOT_FOUND) {
            fetcher->current = NULL;
            continue;
        }
        if (status != STATUS_OK) {
            failure_set(client_last_failure(fetcher->pipeline.client), FAILURE_PROTOCOL,
                        "The record batch at offset %" PRId64 " of %s-%d cannot be read: %s.",
                        assigned->position, assigned->topic, assigned->partition,
                        status_text(status));
        }
        consumed->topic = assigned->topic;
        consumed->partition = assigned->partition;
        consumed->delivery_count = 0;
        consumed->batch = &fetcher->fetched.cursor.iterator.header;
        return status;
    }
    return STATUS_NOT_FOUND;
}

void fetcher_free(struct fetcher *fetcher)
{
    fetcher_assign(fetcher, (struct assignment){0});
    pipeline_free(&fetcher->pipeline);
}
