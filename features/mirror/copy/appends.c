/* The local side of the copier: appends, their results, and the position of each log. */
#include <assert.h>

#include "messages/fetch.h"
#include "features/mirror/copy/copier.h"

static int32_t count_of(const struct append_list *list)
{
    return (int32_t)(list->copies.length / sizeof(int32_t));
}

static void free_list(struct append_list *list)
{
    buffer_free(&list->appends);
    buffer_free(&list->copies);
}

void copier_queue(struct copier *copier, const struct copy *copy, struct mirror_append append)
{
    int32_t position = (int32_t)(copy - copier->assignment.items);
    assert(position >= 0 && position < copier->assignment.count);
    append.group_id = copy->group_id;
    append.partition = copy->key.partition;
    buffer_append(&copier->queued.appends, &append, sizeof append);
    buffer_append(&copier->queued.copies, &position, sizeof position);
}

/* If the stop cannot be recorded, the cause is found again after the next probe. */
void copier_stop_topic(struct copier *copier, struct copy *copy, const char *reason)
{
    mirror_stop_topic(&copier->session, copy->topic, reason);
    EACH(other, copier->assignment) {
        if (other->topic == copy->topic) {
            copy_fail_locally(other, KAFKA_NOT_CONTROLLER);
            other->source_end = -1;
            other->is_out_of_range = false;
        }
    }
}

/* Returns a Kafka error code. */
static int read_last_batch(struct copier *copier, struct copy *copy)
{
    struct fetch_request_fetch_partition partition = fetch_request_fetch_partition_default;
    struct fetch_request request = fetch_request_default;
    struct fetch_response response;
    struct arena arena;
    assert(copy->end_offset > copy->start_offset);
    partition.partition = copy->key.partition;
    partition.fetch_offset = copy->end_offset - 1;
    partition.partition_max_bytes = 1;
    request.topics = &(struct fetch_request_fetch_topic){copy->topic->name, copy->topic->topic_id,
                                                         &partition, 1};
    request.topics_count = 1;
    array_arena_init(&arena);
    int error = KAFKA_REQUEST_TIMED_OUT;
    if (client_request(copier->session.local, TO_ANY, API_FETCH, &request, &arena, &response) &&
        response.responses_count == 1 && response.responses->partitions_count == 1) {
        const struct fetch_response_partition_data *data = response.responses->partitions;
        error = data->error_code;
        if (error == KAFKA_NONE &&
            batch_read_header(data->records.bytes, &copy->tip.last) != STATUS_OK) {
            error = KAFKA_OFFSET_NOT_AVAILABLE;
        }
    }
    arena_free(&arena);
    return error;
}

static void take_result(struct copier *copier, struct copy *copy,
                        const struct mirror_append *result)
{
    int error = result->error;
    bool is_copying = mirror_is_copying(copier->session.host->mirror->state);
    copy->end_offset = error == KAFKA_NONE ? result->end_offset : copy->end_offset;
    if (error == KAFKA_NONE && copy->phase == COPY_PROBING) {
        copy->phase = COPY_READY;
        copy->start_offset = result->start_offset;
        copy->tip = (struct log_tip){result->end_offset};
        copy->error = is_copying ? copy->error : KAFKA_NONE;
        if (is_copying && result->end_offset > result->start_offset) {
            error = read_last_batch(copier, copy);
        }
    } else if (error == KAFKA_NONE && copy->is_local_error) {
        copy->error = KAFKA_NONE;
    }
    if (error == KAFKA_MESSAGE_TOO_LARGE) {
        copier_stop_topic(copier, copy,
                          "A batch is too large for the journal. Raise journal.size.bytes, then "
                          "resume the mirror.");
    } else if (error != KAFKA_NONE && copy->phase != COPY_UNKNOWN) {
        copy_fail_locally(copy, error);
    }
}

void copier_flush(struct copier *copier)
{
    struct mirror_host *host = copier->session.host;
    struct append_list *list = &copier->in_flight;
    struct mirror_append *results = (void *)list->appends.data;
    const int32_t *positions = (const void *)list->copies.data;
    copier->is_abandoned |= count_of(list) > 0 && !host->end_appends(host, results);
    for (int32_t i = 0; i < count_of(list) && !copier->is_abandoned; i++) {
        assert(positions[i] < copier->assignment.count);
        take_result(copier, &copier->assignment.items[positions[i]], &results[i]);
    }
    free_list(list);
    *list = copier->queued;
    copier->queued = (struct append_list){0};
    if (copier->is_abandoned) {
        free_list(list);
    } else if (count_of(list) > 0) {
        host->begin_appends(host, (const void *)list->appends.data, count_of(list));
    }
}

/* Another leader may have appended since the last refresh, without a failure here. The next append
 * then fails, because the source has those batches too. */
void copier_probe(struct copier *copier)
{
    int state = (uint8_t)copier->session.host->mirror->state;
    const struct mirror_append probe = {.expected_end = -1,
                                        .aborts_transactions = mirror_is_sealing(state),
                                        .staging.step = mirror_is_sealing(state) ? STAGING_RELEASE
                                                        : state == MIRROR_DRAINING
                                                            ? STAGING_NONE
                                                            : STAGING_DISCARD};
    assert(count_of(&copier->in_flight) == 0);
    EACH(copy, copier->assignment) {
        if (copy->phase == COPY_UNKNOWN) {
            copy->phase = COPY_PROBING;
            copier_queue(copier, copy, probe);
        }
    }
    copier_flush(copier);
    copier_flush(copier);
}
