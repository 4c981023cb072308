/* DescribeTransactions and ListTransactions. Results are copied into the request's arena. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/transaction/machine.h"

struct view transaction_state_name(enum transaction_state state)
{
    static const char *const names[TRANSACTION_STATE_COUNT] = {
        "Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
        "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};
    assert(state < TRANSACTION_STATE_COUNT);
    return view_text(names[state]);
}

static bool copy_topics(const struct partition_set *set, struct arena *arena,
                        struct describe_transactions_response_transaction_state *out)
{
    out->topics = arena_take(arena, (size_t)set->topic_count, sizeof *out->topics);
    for (int32_t t = 0; t < set->topic_count && out->topics != NULL; t++) {
        const struct TRANSACTION_TOPIC *topic = &set->topics[t];
        size_t count = (size_t)topic->partition_ids_count;
        struct view name = arena_copy(arena, topic->topic);
        int32_t *partitions = arena_take(arena, count, sizeof *partitions);
        if (name.data == NULL || partitions == NULL) {
            return false;
        }
        memcpy(partitions, topic->partition_ids, count * sizeof *partitions);
        out->topics[out->topics_count++] = (struct describe_transactions_response_topic_data){
            .topic = name, .partitions = partitions, .partitions_count = (int32_t)count};
    }
    return out->topics_count == set->topic_count;
}

enum kafka_error describe_transaction(const struct transaction *transaction,
                                      struct transaction_request *request)
{
    if (transaction == NULL) {
        return KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
    }
    const struct transaction_value *value = &transaction->value;
    request->description = (struct describe_transactions_response_transaction_state){
        .transaction_state = transaction_state_name(value->state),
        .transaction_timeout_ms = value->timeout_ms,
        .transaction_start_time_ms = value->start_ms,
        .producer_id = value->producer_id,
        .producer_epoch = value->epoch,
    };
    return copy_topics(&value->partitions, request->arena, &request->description)
               ? KAFKA_NONE
               : KAFKA_UNKNOWN_SERVER_ERROR;
}

int transaction_compare_producer_ids(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left;
    int64_t b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

static bool passes(const struct transaction_filter *filter, const struct transaction_value *value,
                   int64_t now_ms)
{
    if ((filter->states & 1U << value->state) == 0) {
        return false;
    }
    if (filter->longer_than_ms >= 0 && value->start_ms >= now_ms - filter->longer_than_ms) {
        return false;
    }
    return filter->producer_id_count == 0 ||
           bsearch(&value->producer_id, filter->producer_ids, filter->producer_id_count,
                   sizeof value->producer_id, transaction_compare_producer_ids) != NULL;
}

enum kafka_error describe_all(const struct transaction_coordinator *coordinator,
                              struct transaction_request *request)
{
    assert(request->filter != NULL && request->listed_count == 0);
    request->listed =
        arena_take(request->arena, HASH_COUNT(coordinator->transactions), sizeof *request->listed);
    const struct transaction *each = coordinator->transactions;
    for (; each != NULL; each = each->hh.next) {
        if (!passes(request->filter, &each->value, coordinator->now_ms)) {
            continue;
        }
        struct view id = arena_copy(request->arena, each->id);
        if (request->listed == NULL || id.data == NULL) {
            return KAFKA_UNKNOWN_SERVER_ERROR;
        }
        request->listed[request->listed_count++] =
            (struct list_transactions_response_transaction_state){
                .transactional_id = id,
                .producer_id = each->value.producer_id,
                .transaction_state = transaction_state_name(each->value.state)};
    }
    return KAFKA_NONE;
}
