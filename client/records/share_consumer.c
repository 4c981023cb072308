/* The share consumer's loop: heartbeat, metadata, then one request in flight to each leader. */
#include "client/records/share_consumer.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "io/clock.h"
#include "io/random.h"
#include "messages/share_group_heartbeat.h"

enum {
    MIN_CALL_MS = 1000, /* a short deadline does not cut off a request that is not held */
    CLOSE_TIMEOUT_MS = 10000,
    UNASSIGNED_HEARTBEAT_MS = 250, /* a new topic's partitions are assigned a moment after a join */
    LEAVE_EPOCH = -1,
    ACQUIRE_RECORD_LIMIT = 1,
};

/* The position in a ShareFetch response. */
struct acquired_reader {
    struct share_session *session; /* null: there is no response */
    int32_t partition_at;
    struct share_fetch_response_partition_data *partition; /* null: between two */
    int32_t range_at;
    int64_t position; /* the next offset to return or to report as a gap */
    int64_t last_offset;
};

struct share_consumer {
    struct pipeline pipeline;
    struct share_settings settings;
    const char *topic;
    char member_id[UUID_TEXT_LENGTH + 1];
    int32_t member_epoch;
    uint64_t heartbeat_due;
    struct arena assignment_arena;
    struct share_group_heartbeat_response_assignment assignment;
    struct arena metadata_arena;
    struct topic_info metadata;
    uint64_t metadata_due;
    struct arena arena; /* for the sessions */
    struct {
        struct share_session **items;
        int32_t count;
    } sessions;
    struct arena response_arena;
    union {
        struct share_fetch_response fetch;
        struct share_acknowledge_response acknowledge;
    } response;
    struct acquired_reader reader;
    struct fetched fetched;
};

struct share_consumer *share_consumer_new(struct client *client,
                                          const struct share_settings *settings, const char *topic)
{
    assert(settings->group_id != NULL && topic != NULL);
    struct share_consumer *consumer = memory_new(sizeof *consumer);
    *consumer = (struct share_consumer){{client}, *settings, topic};
    client_settings(client)->auto_creates_topics = settings->auto_creates_topics;
    uuid_text(random_uuid(), consumer->member_id);
    array_arena_init(&consumer->assignment_arena);
    array_arena_init(&consumer->metadata_arena);
    array_arena_init(&consumer->arena);
    array_arena_init(&consumer->response_arena);
    return consumer;
}

static uint64_t after_backoff(const struct share_consumer *consumer)
{
    return clock_monotonic_ms() + (uint64_t)client_settings(consumer->pipeline.client)->backoff_ms;
}

static void expire_metadata(struct share_consumer *consumer)
{
    consumer->metadata_due = min_u64(consumer->metadata_due, after_backoff(consumer));
}

static bool send_heartbeat(struct share_consumer *consumer, int32_t epoch, uint64_t deadline,
                           struct arena *arena, struct share_group_heartbeat_response *response)
{
    struct view topic = view_text(consumer->topic);
    const struct share_group_heartbeat_request request = {
        .group_id = view_text(consumer->settings.group_id),
        .member_id = view_text(consumer->member_id),
        .member_epoch = epoch,
        .subscribed_topic_names = epoch == LEAVE_EPOCH ? NULL : &topic,
        .subscribed_topic_names_count = epoch == LEAVE_EPOCH ? -1 : 1};
    const struct call call = {TO_COORDINATOR(consumer->settings.group_id),
                              {API_SHARE_GROUP_HEARTBEAT, &request},
                              response,
                              arena};
    return client_call_once(consumer->pipeline.client, &call, deadline) &&
           client_check(consumer->pipeline.client, response->error_code, response->error_message);
}

static bool heartbeat(struct share_consumer *consumer, uint64_t deadline)
{
    struct arena arena;
    struct share_group_heartbeat_response response;
    array_arena_init(&arena);
    if (!send_heartbeat(consumer, consumer->member_epoch, deadline, &arena, &response)) {
        int code = client_failure(consumer->pipeline.client).code;
        bool rejoins = consumer->member_epoch != 0 &&
                       (code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_FENCED_MEMBER_EPOCH);
        consumer->member_epoch = rejoins ? 0 : consumer->member_epoch;
        arena_free(&arena);
        return rejoins;
    }
    consumer->member_epoch = response.member_epoch;
    if (response.assignment != NULL) {
        arena_free(&consumer->assignment_arena);
        consumer->assignment_arena = arena;
        consumer->assignment = *response.assignment;
        consumer->metadata_due = 0;
    } else {
        arena_free(&arena);
    }
    int32_t interval_ms = response.heartbeat_interval_ms > 0 ? response.heartbeat_interval_ms : 1;
    if (consumer->assignment.topic_partitions_count <= 0 && interval_ms > UNASSIGNED_HEARTBEAT_MS) {
        interval_ms = UNASSIGNED_HEARTBEAT_MS;
    }
    consumer->heartbeat_due = clock_monotonic_ms() + (uint64_t)interval_ms;
    return true;
}

static struct share_session *session_of(struct share_consumer *consumer, int32_t node)
{
    assert(node >= 0);
    EACH(session, consumer->sessions) {
        if ((*session)->node == node) {
            return *session;
        }
    }
    struct share_session *session = ARRAY_NEW(&consumer->arena, 1, struct share_session);
    session->node = node;
    array_arena_init(&session->arena);
    *ARRAY_PUSH(&consumer->arena, consumer->sessions) = session;
    return session;
}

static bool refresh_metadata(struct share_consumer *consumer, uint64_t deadline)
{
    struct client *client = consumer->pipeline.client;
    struct arena arena;
    struct topic_infos topics;
    array_arena_init(&arena);
    if (!client_fetch_topics_once(client, &(struct strings){&consumer->topic, 1}, deadline, &arena,
                                  &topics)) {
        arena_free(&arena);
        return false;
    }
    const struct topic_info *topic = ARRAY_FIND(topics, consumer->topic);
    int code = topic != NULL ? topic->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && consumer->metadata.name == NULL) {
        fprintf(stderr, "WARN Topic %s does not exist yet. Waiting for it.\n", consumer->topic);
    }
    arena_free(&consumer->metadata_arena);
    consumer->metadata_arena = arena;
    consumer->metadata = code == KAFKA_NONE ? *topic : (struct topic_info){consumer->topic};
    consumer->metadata_due = clock_monotonic_ms() + (uint64_t)client_settings(client)->backoff_ms +
                             (uint64_t)(code == KAFKA_NONE ? consumer->settings.metadata_max_age_ms
                                                           : UNASSIGNED_HEARTBEAT_MS);
    EACH(partition, consumer->metadata.partitions) {
        if (partition->leader >= 0) {
            session_of(consumer, partition->leader);
        } else {
            expire_metadata(consumer);
        }
    }
    return code == KAFKA_NONE || kafka_error_is_retriable(code) ||
           failure_set(client_last_failure(client), code, "%s: %s", consumer->topic,
                       failure_default_message(code));
}

/* The sorted partitions of the assignment that the node leads. */
static struct ints assigned_at(const struct share_consumer *consumer, struct arena *arena,
                               int32_t node)
{
    struct ints partitions = {0};
    EACH_FIELD(topic, consumer->assignment.topic_partitions) {
        EACH_FIELD(index, topic->partitions) {
            const struct partition_info *info = client_find_partition(&consumer->metadata, *index);
            if (info != NULL && info->leader == node &&
                uuid_equal(topic->topic_id, consumer->metadata.id)) {
                ints_add(arena, &partitions, *index);
            }
        }
    }
    ints_sort_unique(&partitions);
    return partitions;
}

static void warn_unacknowledged(const char *reason)
{
    fprintf(stderr, "WARN Some records were not acknowledged, and may be delivered again: %s\n",
            reason);
}

/* After client_failure() has ended the session. */
static void lose_session(struct share_consumer *consumer, struct share_session *session)
{
    if (session->awaits_outcome || session->pending.count > 0) {
        warn_unacknowledged(client_failure(consumer->pipeline.client).message);
    }
    session->retry_ms = after_backoff(consumer);
    share_session_reset(session);
    expire_metadata(consumer);
}

static bool send_close(struct share_consumer *consumer, struct share_session *session,
                       struct arena *arena)
{
    struct share_acknowledge_request request = {view_text(consumer->settings.group_id),
                                                view_text(consumer->member_id)};
    share_session_close(session, arena, &request);
    return pipeline_send(&consumer->pipeline, pipeline_node(&consumer->pipeline, session->node),
                         &(struct channel_request){API_SHARE_ACKNOWLEDGE, &request}, 0, session);
}

static bool send_fetch(struct share_consumer *consumer, struct share_session *session,
                       struct ints partitions, int32_t max_records, struct arena *arena)
{
    const struct share_settings *settings = &consumer->settings;
    assert(partitions.count > 0 && max_records > 0);
    max_records = max_records < settings->max_records ? max_records : settings->max_records;
    struct share_fetch_request request = {.group_id = view_text(settings->group_id),
                                          .member_id = view_text(consumer->member_id),
                                          .max_wait_ms = settings->fetch_max_wait_ms,
                                          .min_bytes = settings->fetch_min_bytes,
                                          .max_bytes = settings->fetch_max_bytes,
                                          .max_records = max_records,
                                          .batch_size = max_records,
                                          .share_acquire_mode =
                                              settings->limits_records ? ACQUIRE_RECORD_LIMIT : 0};
    share_session_fetch(session, consumer->metadata.id, partitions, arena, &request);
    return pipeline_send(&consumer->pipeline, pipeline_node(&consumer->pipeline, session->node),
                         &(struct channel_request){API_SHARE_FETCH, &request}, request.max_wait_ms,
                         session);
}

/* Sends the idle session's next request, if it has one; with `max_records` 0 that closes it. Lowers
 * `*deadline` if it has to wait. */
static bool serve_session(struct share_consumer *consumer, struct share_session *session,
                          int32_t max_records, uint64_t *deadline)
{
    struct pipeline_node *node = pipeline_node(&consumer->pipeline, session->node);
    if (node->in_flight > 0) {
        return true;
    }
    struct arena arena;
    array_arena_init(&arena);
    struct ints partitions =
        max_records > 0 ? assigned_at(consumer, &arena, session->node) : (struct ints){0};
    bool closes = !share_session_fits(session, consumer->metadata.id, partitions);
    bool is_due = closes || session->pending.count > 0 || clock_monotonic_ms() >= session->retry_ms;
    bool has_failed = false;
    if (closes || partitions.count > 0) {
        if (is_due && pipeline_connect(&consumer->pipeline, node, &has_failed)) {
            has_failed = closes ? !send_close(consumer, session, &arena)
                                : !send_fetch(consumer, session, partitions, max_records, &arena);
        }
        *deadline = node->in_flight > 0 ? *deadline : min_u64(*deadline, after_backoff(consumer));
    }
    arena_free(&arena);
    if (has_failed) {
        lose_session(consumer, session);
    }
    return !has_failed || pipeline_tolerates(&consumer->pipeline);
}

static void check_outcome(int code, struct view message)
{
    if (code != KAFKA_NONE) {
        char reason[FAILURE_MESSAGE_BYTES];
        message = message.length > 0 ? message : view_text(failure_default_message(code));
        snprintf(reason, sizeof reason, "%.*s", VIEW_PRINT(message));
        warn_unacknowledged(reason);
    }
}

static void check_outcomes(const struct share_consumer *consumer, struct share_session *session)
{
    if (session->is_closing) {
        EACH_FIELD(topic, consumer->response.acknowledge.responses) {
            EACH_FIELD(result, topic->partitions) {
                check_outcome(result->error_code, result->error_message);
            }
        }
    } else {
        EACH_FIELD(topic, consumer->response.fetch.responses) {
            EACH_FIELD(result, topic->partitions) {
                check_outcome(result->acknowledge_error_code, result->acknowledge_error_message);
            }
        }
    }
    session->awaits_outcome = false;
}

/* Takes one response, if one has arrived. A ShareFetch response starts the reader. */
static bool receive(struct share_consumer *consumer)
{
    assert(consumer->reader.session == NULL);
    struct client *client = consumer->pipeline.client;
    void *context = NULL;
    arena_free(&consumer->response_arena);
    enum pipeline_event event = pipeline_receive(&consumer->pipeline, &consumer->response_arena,
                                                 &consumer->response, &context);
    if (event == PIPELINE_NOTHING) {
        return true;
    }
    struct share_session *session = context;
    const struct share_acknowledge_response *closed = &consumer->response.acknowledge;
    const struct share_fetch_response *fetched = &consumer->response.fetch;
    if (event == PIPELINE_LOST ||
        !(session->is_closing
              ? client_check(client, closed->error_code, closed->error_message)
              : client_check(client, fetched->error_code, fetched->error_message))) {
        lose_session(consumer, session);
        return false;
    }
    check_outcomes(consumer, session);
    if (session->is_closing) {
        share_session_reset(session);
    } else {
        consumer->reader = (struct acquired_reader){session};
    }
    return true;
}

static bool step(struct share_consumer *consumer, int32_t max_records, uint64_t deadline)
{
    uint64_t now = clock_monotonic_ms();
    uint64_t call_deadline = deadline > now + MIN_CALL_MS ? deadline : now + MIN_CALL_MS;
    if ((now >= consumer->metadata_due && !refresh_metadata(consumer, call_deadline)) ||
        (now >= consumer->heartbeat_due && !heartbeat(consumer, call_deadline))) {
        return false;
    }
    EACH(session, consumer->sessions) {
        if (!serve_session(consumer, *session, max_records, &deadline)) {
            return false;
        }
    }
    deadline = min_u64(deadline, min_u64(consumer->metadata_due, consumer->heartbeat_due));
    return pipeline_wait(&consumer->pipeline, -1, deadline, NULL) && receive(consumer);
}

bool share_consumer_poll(struct share_consumer *consumer, int32_t max_records, uint64_t deadline)
{
    assert(max_records > 0 && consumer->reader.session == NULL);
    struct client *client = consumer->pipeline.client;
    do {
        if (step(consumer, max_records, deadline)) {
            continue;
        }
        if (!pipeline_tolerates(&consumer->pipeline)) {
            return false;
        }
        struct pollfd interrupt;
        client_socket_poll(&interrupt, 0, min_u64(after_backoff(consumer), deadline),
                           client_settings(client)->interrupt_fd, client_last_failure(client));
        if (client_failure(client).code == FAILURE_INTERRUPTED) {
            return false;
        }
    } while (consumer->reader.session == NULL && clock_monotonic_ms() < deadline);
    return true;
}

/* Moves on to the response's next partition that has acquired records. */
static enum status next_partition(struct share_consumer *consumer)
{
    struct acquired_reader *reader = &consumer->reader;
    const struct share_fetch_response *response = &consumer->response.fetch;
    assert(reader->partition == NULL);
    while (response->responses_count > 0 &&
           reader->partition_at < response->responses->partitions_count) {
        struct share_fetch_response_partition_data *data =
            &response->responses->partitions[reader->partition_at++];
        int code = data->error_code;
        if (code == KAFKA_CORRUPT_MESSAGE ||
            (code != KAFKA_NONE && !kafka_error_is_retriable(code))) {
            failure_set(client_last_failure(consumer->pipeline.client), code, "%s-%d: %s",
                        consumer->topic, data->partition_index, failure_default_message(code));
            return STATUS_INVALID;
        }
        if (code != KAFKA_NONE) {
            reader->session->retry_ms = after_backoff(consumer);
            expire_metadata(consumer);
        } else if (data->acquired_records_count > 0) {
            struct fetch_response_partition_data records = {.records = data->records};
            fetched_start(&consumer->fetched, &records, false);
            *reader = (struct acquired_reader){reader->session, reader->partition_at, data};
            return STATUS_OK;
        }
    }
    return STATUS_NOT_FOUND;
}

static void add_outcome(struct acquired_reader *reader, int64_t first, int64_t last,
                        enum share_outcome outcome)
{
    share_session_acknowledge(reader->session,
                              (struct share_acknowledgement){reader->partition->partition_index,
                                                             first, last, (int8_t)outcome});
}

/* Reports the acquired offsets below `end` that had no record as gaps. Returns the range that has
 * `end`, or null. */
static const struct share_fetch_response_acquired_records *advance(struct acquired_reader *reader,
                                                                   int64_t end)
{
    for (; reader->range_at < reader->partition->acquired_records_count; reader->range_at++) {
        const struct share_fetch_response_acquired_records *range =
            &reader->partition->acquired_records[reader->range_at];
        int64_t first =
            range->first_offset > reader->position ? range->first_offset : reader->position;
        int64_t last = range->last_offset < end ? range->last_offset : end - 1;
        if (first <= last) {
            add_outcome(reader, first, last, SHARE_GAP);
        }
        if (range->last_offset >= end) {
            return range->first_offset <= end ? range : NULL;
        }
    }
    return NULL;
}

/* The partition's next record that this member has acquired. */
static enum status next_acquired(struct share_consumer *consumer, struct consumed *consumed)
{
    struct acquired_reader *reader = &consumer->reader;
    for (;;) {
        int64_t position = reader->position;
        enum status status =
            fetched_next(&consumer->fetched, &position, INT64_MAX, &consumed->record);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            failure_set(client_last_failure(consumer->pipeline.client), FAILURE_PROTOCOL,
                        "The record batch at offset %" PRId64 " of %s-%d cannot be read: %s.",
                        position, consumer->topic, reader->partition->partition_index,
                        status_text(status));
            return status;
        }
        const struct share_fetch_response_acquired_records *range =
            advance(reader, status == STATUS_OK ? consumed->record.offset : position);
        reader->position = position;
        if (status == STATUS_NOT_FOUND) {
            return status;
        }
        if (range != NULL) {
            reader->last_offset = consumed->record.offset;
            consumed->topic = consumer->topic;
            consumed->partition = reader->partition->partition_index;
            consumed->batch = &consumer->fetched.cursor.iterator.header;
            consumed->delivery_count = range->delivery_count;
            return STATUS_OK;
        }
    }
}

enum status share_consumer_next(struct share_consumer *consumer, struct consumed *consumed)
{
    struct acquired_reader *reader = &consumer->reader;
    while (reader->session != NULL) {
        enum status status = reader->partition != NULL ? STATUS_OK : next_partition(consumer);
        if (status != STATUS_OK) {
            reader->session = NULL;
            return status;
        }
        status = next_acquired(consumer, consumed);
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
        reader->partition = NULL;
    }
    return STATUS_NOT_FOUND;
}

void share_consumer_acknowledge(struct share_consumer *consumer, enum share_outcome outcome)
{
    struct acquired_reader *reader = &consumer->reader;
    assert(reader->session != NULL && reader->partition != NULL && outcome != SHARE_GAP);
    add_outcome(reader, reader->last_offset, reader->last_offset, outcome);
}

static bool has_open_session(struct share_consumer *consumer)
{
    EACH(session, consumer->sessions) {
        if ((*session)->epoch > 0 || (*session)->is_closing) {
            return true;
        }
    }
    return false;
}

/* A fetch in flight may carry acknowledgements, so its response is awaited. */
static void close_sessions(struct share_consumer *consumer)
{
    uint64_t end =
        clock_monotonic_ms() + CLOSE_TIMEOUT_MS + (uint64_t)consumer->settings.fetch_max_wait_ms;
    bool goes_on = true;
    while (goes_on && has_open_session(consumer) && clock_monotonic_ms() < end) {
        uint64_t deadline = end;
        consumer->reader.session = NULL;
        EACH(session, consumer->sessions) {
            (void)serve_session(consumer, *session, 0, &deadline);
        }
        goes_on =
            has_open_session(consumer) && pipeline_wait(&consumer->pipeline, -1, deadline, NULL);
        (void)receive(consumer);
    }
    EACH(session, consumer->sessions) {
        if ((*session)->awaits_outcome || (*session)->pending.count > 0) {
            warn_unacknowledged("The broker did not respond before the exit.");
        }
        arena_free(&(*session)->arena);
    }
}

void share_consumer_close(struct share_consumer *consumer, bool acknowledges)
{
    EACH(session, consumer->sessions) {
        (*session)->pending.count = acknowledges ? (*session)->pending.count : 0;
    }
    close_sessions(consumer);
    pipeline_abandon(&consumer->pipeline);
    if (consumer->member_epoch > 0) {
        struct share_group_heartbeat_response response;
        (void)send_heartbeat(consumer, LEAVE_EPOCH, clock_monotonic_ms() + CLOSE_TIMEOUT_MS,
                             &consumer->arena, &response);
    }
    pipeline_free(&consumer->pipeline);
    record_cursor_free(&consumer->fetched.cursor);
    arena_free(&consumer->assignment_arena);
    arena_free(&consumer->metadata_arena);
    arena_free(&consumer->response_arena);
    arena_free(&consumer->arena);
    free(consumer);
}
