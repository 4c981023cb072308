/* Each round fetches metadata and sends one request to each leader of the partitions that are still
 * pending. A partition is pending while its failure is retriable. */
#include "client/admin/offsets.h"

#include <assert.h>

#include "base/min_max.h"
#include "io/clock.h"
#include "messages/delete_records.h"
#include "messages/list_offsets.h"

enum { DEBUGGING_REPLICA = -2 };

struct round {
    struct client *client;
    struct arena *arena;
    struct partition_offsets rows;
    int64_t timestamp;
    bool reads_committed;
    bool reads_log_end;
    uint64_t deadline;
    /* Sends one request for `batch` and stores the response with set_result. */
    bool (*send)(struct round *round, int32_t leader, struct partition_offsets batch);
};

/* UNKNOWN_TOPIC_OR_PARTITION is final here; set_result maps a leader's to a retriable code. */
static bool is_pending(const struct partition_offset *row)
{
    return kafka_error_is_retriable(row->failure.code) &&
           row->failure.code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void set_result(struct round *round, struct view topic, struct partition_offset result,
                       int code)
{
    assert(result.failure.code == KAFKA_NONE);
    result.key.topic = text_of(round->arena, topic);
    struct partition_offset *row = ADMIN_FIND(round->rows, result.key);
    if (row == NULL || !is_pending(row)) {
        return;
    }
    if (code == KAFKA_NONE) {
        *row = result;
    } else {
        code = code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? KAFKA_NOT_LEADER_OR_FOLLOWER : code;
        row->failure = failure_of(round->arena, code, VIEW_NULL);
    }
}

/* The pending partition's leader; -1 with the reason in its failure when there is none. */
static int32_t leader_of(struct arena *arena, struct topic_infos topics,
                         struct partition_offset *row)
{
    assert(is_pending(row));
    const struct topic_info *topic = ARRAY_FIND(topics, row->key.topic);
    const struct partition_info *partition =
        topic != NULL ? client_find_partition(topic, row->key.partition) : NULL;
    int code = topic != NULL && topic->error_code != KAFKA_NONE ? topic->error_code
               : partition == NULL                              ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                                                : KAFKA_LEADER_NOT_AVAILABLE;
    row->failure = failure_of(arena, code, VIEW_NULL);
    return partition != NULL && is_pending(row) ? partition->leader : -1;
}

static void send_to_leaders(struct round *round, struct topic_infos topics)
{
    struct arena *arena = round->arena;
    int32_t *leaders = ARRAY_NEW(arena, round->rows.count, int32_t);
    struct ints distinct = {0};
    for (int32_t i = 0; i < round->rows.count; i++) {
        struct partition_offset *row = &round->rows.items[i];
        leaders[i] = is_pending(row) ? leader_of(arena, topics, row) : -1;
        if (leaders[i] >= 0) {
            ints_add(arena, &distinct, leaders[i]);
        }
    }
    ints_sort_unique(&distinct);
    EACH(leader, distinct) {
        struct partition_offsets batch = {0};
        for (int32_t i = 0; i < round->rows.count; i++) {
            if (leaders[i] == *leader) {
                *ARRAY_PUSH(arena, batch) = round->rows.items[i];
            }
        }
        assert(batch.count > 0);
        if (round->send(round, *leader, batch)) {
            continue;
        }
        struct failure last = client_failure(round->client);
        last = failure_of(arena, last.code, view_text(last.message));
        for (int32_t i = 0; i < round->rows.count; i++) {
            if (leaders[i] == *leader) {
                round->rows.items[i].failure = last;
            }
        }
    }
}

/* Whether a partition is pending; its failure becomes the client's. */
static bool has_pending(const struct round *round)
{
    EACH(row, round->rows) {
        if (is_pending(row)) {
            return !client_check(round->client, row->failure.code, view_text(row->failure.message));
        }
    }
    return false;
}

static bool run_rounds(struct round *round)
{
    assert(round->send != NULL);
    struct client *client = round->client;
    struct strings names = admin_topic_names(round->arena, ADMIN_KEYS(round->arena, round->rows));
    struct retry retry = client_retry_start(client);
    bool has_metadata = names.count == 0;
    round->deadline = retry.deadline;
    EACH(row, round->rows) {
        assert(row == round->rows.items || admin_compare_partitions(row - 1, row) < 0);
        row->failure = failure_of(round->arena, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL);
    }
    for (bool is_running = names.count > 0; is_running;) {
        struct topic_infos topics;
        if (client_fetch_topics_once(client, &names, retry.deadline, round->arena, &topics)) {
            has_metadata = true;
            send_to_leaders(round, topics);
            is_running = has_pending(round);
        }
        is_running = is_running && client_backoff(client, &retry);
    }
    struct failure last = client_failure(client);
    EACH(row, round->rows) {
        if (is_pending(row)) {
            row->failure = failure_of(round->arena, last.code, view_text(last.message));
        }
    }
    return has_metadata;
}

static bool send_list_offsets(struct round *round, int32_t leader, struct partition_offsets batch)
{
    assert(leader >= 0 && batch.count > 0);
    /* The version that introduced each special timestamp. */
    static const int16_t min_versions[] = {[-ADMIN_MAX_TIMESTAMP] = 7,
                                           [-ADMIN_EARLIEST_LOCAL] = 8,
                                           [-ADMIN_LATEST_TIERED] = 9,
                                           [-ADMIN_EARLIEST_PENDING_UPLOAD] = 11};
    struct arena *arena = round->arena;
    struct list_offsets_request request = {
        .replica_id = round->reads_log_end ? DEBUGGING_REPLICA : -1,
        .isolation_level = round->reads_committed ? 1 : 0,
        .timeout_ms = client_settings(round->client)->request_timeout_ms};
    struct list_offsets_response response;
    EACH(row, batch) {
        struct list_offsets_request_list_offsets_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, row->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct list_offsets_request_list_offsets_partition){row->key.partition, -1,
                                                                 round->timestamp, 1};
    }
    struct call call = {TO_NODE(leader), {API_LIST_OFFSETS, &request}, &response, arena};
    if (round->timestamp < 0 && round->timestamp >= ADMIN_EARLIEST_PENDING_UPLOAD) {
        call.request.min_version = min_versions[-round->timestamp];
    }
    if (!client_call_once(round->client, &call, round->deadline)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(found, topic->partitions) {
            struct partition_offset result = {
                {NULL, found->partition_index}, found->offset, found->leader_epoch};
            set_result(round, topic->name, result, found->error_code);
        }
    }
    return true;
}

static bool list_offsets(struct round round, struct topic_partitions partitions,
                         struct partition_offsets *offsets)
{
    EACH(key, partitions) {
        *ARRAY_PUSH(round.arena, round.rows) = (struct partition_offset){*key, -1, -1};
    }
    *offsets = round.rows;
    round.send = send_list_offsets;
    return run_rounds(&round);
}

bool admin_list_offsets(struct client *client, struct arena *arena,
                        struct topic_partitions partitions, int64_t timestamp,
                        struct partition_offsets *offsets)
{
    return list_offsets((struct round){client, arena, .timestamp = timestamp}, partitions, offsets);
}

bool admin_list_log_ends(struct client *client, struct arena *arena,
                         struct topic_partitions partitions, struct partition_offsets *offsets)
{
    const struct round round = {client, arena, .timestamp = ADMIN_LATEST, .reads_log_end = true};
    return list_offsets(round, partitions, offsets);
}

bool admin_list_stable_offsets(struct client *client, struct arena *arena,
                               struct topic_partitions partitions,
                               struct partition_offsets *offsets)
{
    const struct round round = {client, arena, .timestamp = ADMIN_LATEST, .reads_committed = true};
    return list_offsets(round, partitions, offsets);
}

static bool send_delete_records(struct round *round, int32_t leader, struct partition_offsets batch)
{
    assert(leader >= 0 && batch.count > 0);
    struct arena *arena = round->arena;
    struct delete_records_request request = {
        .timeout_ms = client_settings(round->client)->request_timeout_ms};
    struct delete_records_response response;
    EACH(row, batch) {
        struct delete_records_request_delete_records_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, row->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct delete_records_request_delete_records_partition){row->key.partition,
                                                                     row->offset};
    }
    const struct call call = {TO_NODE(leader), {API_DELETE_RECORDS, &request}, &response, arena};
    if (!client_call_once(round->client, &call, round->deadline)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(found, topic->partitions) {
            struct partition_offset result = {
                {NULL, found->partition_index}, found->low_watermark, -1};
            set_result(round, topic->name, result, found->error_code);
        }
    }
    return true;
}

bool admin_delete_records(struct client *client, struct arena *arena,
                          struct partition_offsets offsets)
{
    struct round round = {client, arena, offsets, .send = send_delete_records};
    bool is_done = run_rounds(&round);
    EACH(row, offsets) {
        if (row->failure.code == KAFKA_POLICY_VIOLATION) { /* the response has no message */
            row->failure =
                failure_of(arena, KAFKA_POLICY_VIOLATION,
                           VIEW_LITERAL("A topic cannot be truncated if it is a mirror's "
                                        "copy, or if its cleanup.policy is only compact."));
        }
    }
    return is_done;
}

bool admin_check_offsets(struct client *client, struct partition_offsets offsets)
{
    EACH(row, offsets) {
        if (!client_check(client, row->failure.code, view_text(row->failure.message))) {
            return false;
        }
    }
    return true;
}

bool admin_require_offsets(struct client *client, struct arena *arena,
                           struct topic_partitions partitions, int64_t timestamp,
                           struct partition_offsets *offsets)
{
    return admin_list_offsets(client, arena, partitions, timestamp, offsets) &&
           admin_check_offsets(client, *offsets);
}

bool admin_await_stable(struct client *client, struct partition_offsets ends, int64_t *hidden_count)
{
    enum { WAIT_MS = 2000, STEP_MS = 50 };
    uint64_t end_ms = clock_monotonic_ms() + WAIT_MS;
    for (;;) {
        struct arena arena;
        struct partition_offsets stable;
        array_arena_init(&arena);
        bool is_read =
            admin_list_stable_offsets(client, &arena, ADMIN_KEYS(&arena, ends), &stable) &&
            admin_check_offsets(client, stable);
        *hidden_count = 0;
        for (int32_t i = 0; is_read && i < stable.count; i++) {
            *hidden_count += max_i64(ends.items[i].offset - stable.items[i].offset, 0);
        }
        arena_free(&arena);
        if (*hidden_count == 0 || clock_monotonic_ms() >= end_ms) {
            return is_read;
        }
        poll(NULL, 0, STEP_MS);
    }
}
