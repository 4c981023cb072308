/* The producer's requests: sends batches to the partition leaders and retries them in order.
 *
 * After a failure a partition is stalled until none of its batches is in flight; then they are sent
 * again, oldest first, with their old sequence numbers. If a numbered batch is dropped, the
 * partition continues under a higher producer epoch (KIP-360). In a transaction, all other batches
 * are dropped instead. */
#include "client/records/producer_state.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "io/clock.h"
#include "messages/init_producer_id.h"
#include "messages/produce.h"

enum { LAST_PRODUCE_WITH_NAMES = 12, LAST_STABLE_INIT_PRODUCER_ID = 5, REFRESH_TIMEOUT_MS = 5000 };
enum { LAST_PRODUCE_OF_KIP_98 = 11 }; /* a later version selects the protocol of KIP-890 */

static struct produce_batch *batch_at(struct list_link *link)
{
    return link != NULL ? container_of(link, struct produce_batch, link) : NULL;
}

static void take_leaders(struct producer *producer, const struct topic_info *topic)
{
    while (producer->queue_count < topic->partitions.count) {
        struct produce_queue *queue = memory_new_zero(1, sizeof *queue);
        list_init(&queue->batches);
        queue->partition = producer->queue_count++;
        queue->producer_id = -1;
        producer->queues =
            memory_resize(producer->queues, (size_t)producer->queue_count, sizeof(void *));
        producer->queues[queue->partition] = queue;
    }
    for (int32_t i = 0; i < producer->queue_count; i++) {
        const struct partition_info *partition = client_find_partition(topic, i);
        producer->queues[i]->leader = partition != NULL ? partition->leader : -1;
    }
}

void producer_resume(struct producer *producer, const struct topic_info *topic,
                     struct producer_identity identity)
{
    assert(producer->queue_count == 0 && producer->settings.transactional_id == NULL);
    take_leaders(producer, topic);
    producer->metadata_ms = clock_monotonic_ms();
    if (identity.next_epoch > 0) {
        producer->producer_id = identity.id;
        producer->first_epoch = identity.next_epoch;
    }
}

struct producer_identity producer_pass_on(const struct producer *producer)
{
    int16_t epoch = producer->first_epoch;
    for (int32_t i = 0; i < producer->queue_count; i++) {
        const struct produce_queue *queue = producer->queues[i];
        if (queue->producer_id == producer->producer_id && queue->epoch > epoch) {
            epoch = queue->epoch;
        }
    }
    if (producer->producer_id < 0 || epoch >= INT16_MAX - 2) {
        return (struct producer_identity){0};
    }
    return (struct producer_identity){producer->producer_id, (int16_t)(epoch + 1)};
}

static bool init_producer_id(struct producer *producer, uint64_t deadline)
{
    struct client *client = producer->pipeline.client;
    struct init_producer_id_request request = init_producer_id_request_default;
    struct init_producer_id_response response;
    struct arena arena;
    array_arena_init(&arena);
    const char *id = producer->settings.transactional_id;
    request.transactional_id = view_text(id);
    request.transaction_timeout_ms =
        id != NULL ? producer->settings.transaction_timeout_ms : INT32_MAX;
    const struct call call = {
        id != NULL ? TO_TRANSACTION(id) : TO_ANY,
        {API_INIT_PRODUCER_ID, &request, .max_version = LAST_STABLE_INIT_PRODUCER_ID},
        &response,
        &arena};
    bool is_done = client_call_once(client, &call, deadline) &&
                   client_check(client, response.error_code, VIEW_NULL);
    arena_free(&arena);
    if (!is_done && producer->settings.is_exact && producer->step_ms == 0 &&
        client_failure(client).code == KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        producer->settings.is_idempotent = false; /* Kafka before 2.8 has an ACL for it */
        return true;
    }
    if (is_done && (response.producer_id < 0 || response.producer_epoch < 0)) {
        return failure_set(client_last_failure(client), FAILURE_PROTOCOL, "Invalid producer id.");
    }
    if (is_done) {
        producer->producer_id = response.producer_id;
        producer->first_epoch = response.producer_epoch;
    }
    return is_done;
}

bool sender_refresh(struct producer *producer, uint64_t deadline)
{
    struct client *client = producer->pipeline.client;
    client_forget(client, TO_LEADER(producer->topic, 0));
    const struct topic_info *topic = client_topic(client, producer->topic, deadline);
    producer->metadata_ms = clock_monotonic_ms();
    if (topic == NULL) {
        return false;
    }
    if (topic->partitions.count == 0) {
        return client_check(client, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL);
    }
    take_leaders(producer, topic);
    producer->is_metadata_stale = false;
    return !producer->settings.is_idempotent || producer->producer_id >= 0 ||
           init_producer_id(producer, deadline);
}

static void drop_batch(struct producer *producer, struct produce_batch *batch,
                       struct failure failure)
{
    assert(!batch->is_in_flight && failure.code != KAFKA_NONE);
    if (producer->settings.transactional_id != NULL) {
        if (producer->abort_cause.code == KAFKA_NONE) {
            failure_set(&producer->abort_cause, failure.code, "%s", failure.message);
        }
    } else if (batch->builder.header.producer_id >= 0) {
        batch->queue->has_gap = true;
        batch->queue->is_stalled = true;
    }
    producer_finish_batch(producer, batch, failure);
}

bool producer_blames_record(int code)
{
    return code == KAFKA_MESSAGE_TOO_LARGE || code == KAFKA_RECORD_LIST_TOO_LARGE ||
           code == KAFKA_INVALID_RECORD || code == KAFKA_INVALID_TIMESTAMP;
}

/* The rules of `is_exact`. False if the usual ones apply. */
static bool settle_exactly(struct producer *producer, struct produce_batch *batch,
                           bool is_out_of_sequence)
{
    struct client *client = producer->pipeline.client;
    int code = client_failure(client).code;
    if (producer_blames_record(code) && batch->builder.header.record_count > 1) {
        if (code == KAFKA_MESSAGE_TOO_LARGE || code == KAFKA_RECORD_LIST_TOO_LARGE) {
            producer->rejected_bytes = batch->bytes.length;
        }
        producer_split_batch(producer, batch);
        return true;
    }
    if (!batch->may_be_written || (producer->settings.is_idempotent && !is_out_of_sequence)) {
        return false;
    }
    if (is_out_of_sequence) { /* a new epoch would hide the first copy from the broker */
        failure_set(&producer->abort_cause, KAFKA_REQUEST_TIMED_OUT,
                    "The broker no longer knows what this producer has written.");
        client_check(client, KAFKA_REQUEST_TIMED_OUT, view_text(producer->abort_cause.message));
    }
    drop_batch(producer, batch, client_failure(client));
    return true;
}

/* Handles client_failure() for a batch that is no longer in flight. */
static void retry_or_drop(struct producer *producer, struct produce_batch *batch)
{
    struct produce_queue *queue = batch->queue;
    struct client *client = producer->pipeline.client;
    int code = client_failure(client).code;
    bool is_out_of_sequence =
        code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER || code == KAFKA_UNKNOWN_PRODUCER_ID;
    if (producer->settings.is_exact && settle_exactly(producer, batch, is_out_of_sequence)) {
        return;
    }
    if (is_out_of_sequence && batch == batch_at(list_first(&queue->batches))) {
        if (producer->settings.transactional_id != NULL) {
            drop_batch(producer, batch, client_failure(client));
            return;
        }
        queue->has_gap = true; /* the broker has lost its state, so the batch was not written */
    }
    bool is_retriable = is_out_of_sequence || pipeline_tolerates(&producer->pipeline);
    if (!is_retriable || batch->attempts > producer->settings.retries) {
        drop_batch(producer, batch, client_failure(client));
        return;
    }
    if (!is_out_of_sequence) {
        producer->delayed = *client_last_failure(client);
        producer->is_metadata_stale = true;
    }
    queue->is_stalled = true;
    queue->retry_ms = clock_monotonic_ms() + (uint64_t)client_settings(client)->backoff_ms;
}

/* A leader that loses its leadership or its disk may have replicated the batch before. */
static bool is_uncertain(int code)
{
    return code < 0 || (kafka_error_is_retriable(code) && code != KAFKA_NOT_ENOUGH_REPLICAS &&
                        code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

static bool is_acknowledged(struct producer *producer, const struct produce_response *response,
                            struct produce_batch *batch)
{
    struct client *client = producer->pipeline.client;
    bool is_exact = producer->settings.is_exact;
    int32_t partition = batch->queue->partition;
    EACH_FIELD(topic, response->responses) {
        EACH_FIELD(result, topic->partition_responses) {
            if (result->index == partition) {
                bool names_record = is_exact && result->record_errors_count > 0;
                batch->acknowledged_offset = result->base_offset;
                batch->append_ms = result->log_append_time_ms;
                return result->error_code == KAFKA_DUPLICATE_SEQUENCE_NUMBER ||
                       client_check(client, result->error_code,
                                    names_record ? result->record_errors->batch_index_error_message
                                                 : result->error_message);
            }
        }
    }
    return failure_set(client_last_failure(client), FAILURE_PROTOCOL,
                       "The Produce response lacks partition %d.", partition);
}

/* Ends the batches of a request. Without a response they all have the same outcome. */
static void end_request(struct producer *producer, struct produce_batch *first,
                        const struct produce_response *response, bool is_sent)
{
    struct produce_batch *next;
    for (struct produce_batch *batch = first; batch != NULL; batch = next) {
        assert(batch->is_in_flight && batch->queue->in_flight > 0);
        next = batch->next_in_request;
        batch->is_in_flight = false;
        batch->queue->in_flight--;
        if (response != NULL ? is_acknowledged(producer, response, batch) : is_sent) {
            producer_finish_batch(producer, batch, (struct failure){0});
        } else {
            batch->may_be_written |= is_uncertain(client_failure(producer->pipeline.client).code);
            retry_or_drop(producer, batch);
        }
    }
}

static void receive_responses(struct producer *producer)
{
    enum pipeline_event event;
    do {
        struct produce_response response;
        struct arena arena;
        void *first = NULL;
        array_arena_init(&arena);
        event = pipeline_receive(&producer->pipeline, &arena, &response, &first);
        if (event == PIPELINE_RESPONSE && producer->settings.is_exact) {
            pipeline_defer_throttle(&producer->pipeline, response.throttle_time_ms);
        }
        end_request(producer, first, event == PIPELINE_RESPONSE ? &response : NULL, false);
        arena_free(&arena);
    } while (event != PIPELINE_NOTHING);
}

/* A batch that was sent behind an expired one may have been written, so it cannot be renumbered
 * and expires too. */
static void expire_batches(struct producer *producer, struct produce_queue *queue, uint64_t now)
{
    assert(queue->in_flight == 0);
    bool has_expired = false;
    struct produce_batch *batch;
    while ((batch = batch_at(list_first(&queue->batches))) != NULL &&
           (now > batch->created_ms + (uint64_t)producer->settings.delivery_timeout_ms ||
            (has_expired && batch->attempts > 0))) {
        struct last_failure expiry;
        failure_set(&expiry, KAFKA_REQUEST_TIMED_OUT,
                    "No acknowledgement within delivery.timeout.ms (%d). %s",
                    producer->settings.delivery_timeout_ms, producer->delayed.message);
        drop_batch(producer, batch, (struct failure){expiry.code, expiry.message});
        has_expired = true;
    }
}

static void start_new_epoch(struct producer *producer, struct produce_queue *queue)
{
    assert(queue->in_flight == 0);
    for (struct list_link *at = list_first(&queue->batches); at != NULL;
         at = list_next(&queue->batches, at)) {
        batch_at(at)->builder.header.producer_id = -1;
    }
    queue->has_gap = false;
    queue->next_sequence = 0;
    if (queue->epoch < INT16_MAX - 1) {
        queue->epoch++;
        return;
    }
    if (producer->producer_id == queue->producer_id) {
        producer->producer_id = -1;
        producer->is_metadata_stale = true;
    }
    queue->producer_id = -1;
}

static void number_batch(struct producer *producer, struct produce_batch *batch)
{
    struct produce_queue *queue = batch->queue;
    struct batch_header *header = &batch->builder.header;
    if (!producer->settings.is_idempotent || header->producer_id >= 0) {
        return;
    }
    if (queue->producer_id < 0) {
        queue->producer_id = producer->producer_id;
        queue->epoch = producer->first_epoch;
    }
    assert(queue->producer_id >= 0);
    header->producer_id = queue->producer_id;
    header->producer_epoch = queue->epoch;
    header->base_sequence = queue->next_sequence;
    queue->next_sequence =
        (int32_t)(((int64_t)queue->next_sequence + header->record_count) & INT32_MAX);
    batch_seal(batch->bytes.data, batch->bytes.length, header);
}

/* The queue's oldest batch that is not in flight, and when it may be sent. */
static struct produce_batch *next_batch(const struct producer *producer,
                                        struct produce_queue *queue, uint64_t *due)
{
    struct list_link *at = list_first(&queue->batches);
    while (at != NULL && batch_at(at)->is_in_flight) {
        at = list_next(&queue->batches, at);
    }
    struct produce_batch *batch = batch_at(at);
    if (batch == NULL || queue->is_stalled || producer->abort_cause.code != KAFKA_NONE ||
        (producer->settings.is_exact && queue->in_flight > 0)) {
        return NULL;
    }
    bool lingers = batch->bytes.length == 0 && !producer->is_draining;
    *due = lingers ? batch->created_ms + (uint64_t)producer->settings.linger_ms : 0;
    *due = *due > queue->retry_ms ? *due : queue->retry_ms;
    return batch;
}

static bool is_routable(const struct producer *producer, const struct produce_queue *queue)
{
    return queue->leader >= 0 && (!producer->settings.is_idempotent || queue->producer_id >= 0 ||
                                  producer->producer_id >= 0);
}

/* Sends one request with the next batch of each of the node's partitions, from `start` on. */
static void send_request(struct producer *producer, struct pipeline_node *node, int32_t start,
                         uint64_t now)
{
    struct arena arena;
    struct produce_request_topic_produce_data topic = {.name = view_text(producer->topic)};
    struct produce_batch *first = NULL;
    size_t bytes = 0;
    array_arena_init(&arena);
    for (int32_t i = 0; i < producer->queue_count; i++) {
        struct produce_queue *queue = producer->queues[(start + i) % producer->queue_count];
        uint64_t due = 0;
        struct produce_batch *batch = next_batch(producer, queue, &due);
        if (queue->leader != node->id || !is_routable(producer, queue) || batch == NULL ||
            due > now) {
            continue;
        }
        producer_close_batch(producer, batch);
        while (producer->rejected_bytes > 0 &&
               batch->bytes.length > producer->rejected_bytes / 2 + BATCH_HEADER_BYTES &&
               batch->builder.header.record_count > 1 && !batch->may_be_written) {
            producer_split_batch(producer, batch);
        }
        bytes += batch->bytes.length;
        if (first != NULL && bytes > (size_t)producer->settings.max_request_bytes) {
            break;
        }
        number_batch(producer, batch);
        *ARRAY_PUSH_TO(&arena, topic.partition_data, topic.partition_data_count) =
            (struct produce_request_partition_produce_data){queue->partition,
                                                            {buffer_view(&batch->bytes)}};
        batch->is_in_flight = true;
        batch->attempts += batch->attempts < INT32_MAX;
        batch->next_in_request = first;
        queue->in_flight++;
        first = batch;
    }
    assert(first != NULL);
    const struct produce_request body = {
        .transactional_id = view_text(producer->settings.transactional_id),
        .acks = producer->settings.acks,
        .timeout_ms = client_settings(producer->pipeline.client)->request_timeout_ms,
        .topic_data = &topic,
        .topic_data_count = 1};
    int16_t max_version =
        body.transactional_id.data != NULL ? LAST_PRODUCE_OF_KIP_98 : LAST_PRODUCE_WITH_NAMES;
    const struct channel_request request = {API_PRODUCE, &body, 0, max_version,
                                            .has_no_response = body.acks == 0};
    bool is_sent = pipeline_send(&producer->pipeline, node, &request, 0, first);
    if (!is_sent || request.has_no_response) {
        end_request(producer, first, NULL, is_sent);
    }
    arena_free(&arena);
}

/* Sends what the queue has due. Returns when to look again, unless a network event comes first. */
static uint64_t serve_queue(struct producer *producer, struct produce_queue *queue, uint64_t now)
{
    struct client *client = producer->pipeline.client;
    uint64_t after_backoff = now + (uint64_t)client_settings(client)->backoff_ms + 1;
    if (queue->in_flight == 0) {
        expire_batches(producer, queue, now);
        while (producer->abort_cause.code != KAFKA_NONE && !list_is_empty(&queue->batches)) {
            drop_batch(producer, batch_at(list_first(&queue->batches)),
                       (struct failure){producer->abort_cause.code, producer->abort_cause.message});
        }
        if (queue->has_gap) {
            start_new_epoch(producer, queue);
        }
        queue->is_stalled = false;
    }
    uint64_t due = 0;
    while (next_batch(producer, queue, &due) != NULL) {
        if (due > now) {
            return due;
        }
        bool has_failed = false;
        struct pipeline_node *node =
            is_routable(producer, queue) ? pipeline_node(&producer->pipeline, queue->leader) : NULL;
        if (node == NULL || !pipeline_connect(&producer->pipeline, node, &has_failed)) {
            if (has_failed) {
                pipeline_tolerates(&producer->pipeline);
                producer->delayed = *client_last_failure(client);
            }
            if (has_failed && producer->delayed.code == FAILURE_OTHER_CLUSTER &&
                queue->in_flight == 0) {
                drop_batch(producer, batch_at(list_first(&queue->batches)), client_failure(client));
                return now;
            }
            producer->is_metadata_stale = true;
            return after_backoff;
        }
        if (node->in_flight >= producer->settings.max_in_flight ||
            channel_unsent_bytes(node->channel) > 0) {
            break;
        }
        send_request(producer, node, queue->partition, now);
    }
    return list_is_empty(&queue->batches) ? UINT64_MAX : after_backoff;
}

static void refresh_if_due(struct producer *producer, uint64_t now)
{
    struct client *client = producer->pipeline.client;
    int32_t age_ms = producer->is_metadata_stale ? client_settings(client)->backoff_ms
                                                 : producer->settings.metadata_max_age_ms;
    if (producer->buffered_bytes > 0 && now > producer->metadata_ms + (uint64_t)age_ms &&
        !sender_refresh(producer, now + REFRESH_TIMEOUT_MS)) {
        pipeline_tolerates(&producer->pipeline);
        producer->delayed = *client_last_failure(client);
    }
}

bool sender_step(struct producer *producer, int fd, uint64_t deadline, bool *is_readable)
{
    refresh_if_due(producer, clock_monotonic_ms());
    uint64_t now = clock_monotonic_ms();
    size_t buffered_bytes = producer->buffered_bytes;
    /* A different partition is first each time, so that none starves when requests are full. */
    int32_t start =
        producer->queue_count > 0 ? (int32_t)(now % (uint64_t)producer->queue_count) : 0;
    for (int32_t i = 0; i < producer->queue_count; i++) {
        uint64_t due =
            serve_queue(producer, producer->queues[(start + i) % producer->queue_count], now);
        deadline = due < deadline ? due : deadline;
    }
    producer->step_ms = now;
    bool has_progress = producer->buffered_bytes < buffered_bytes;
    if (!pipeline_wait(&producer->pipeline, fd, has_progress ? 0 : deadline, is_readable)) {
        return false;
    }
    receive_responses(producer);
    return true;
}
