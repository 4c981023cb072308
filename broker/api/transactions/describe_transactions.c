/* DescribeTransactions, and ListTransactions over the coordinators that this broker runs. */
#include <assert.h>

#include "base/sorted.h"
#include "broker/api/handlers.h"
#include "broker/api/transactions/calls.h"
#include "broker/coordinator/common/pattern.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "broker/request/name_set.h"

/* Each repetition of an id repeats its partitions in the response. */
enum { MOST_REPEATED_IDS = 16 };

static void hide_topics(const struct request *request,
                        struct describe_transactions_response_transaction_state *state)
{
    int32_t count = state->topics_count;
    assert(count >= 0);
    state->topics_count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC,
                                state->topics[i].topic)) {
            state->topics[state->topics_count++] = state->topics[i];
        }
    }
}

static void respond_to_describe(struct request *request)
{
    const struct transaction_calls *calls = request->state;
    struct describe_transactions_response response = describe_transactions_response_default;
    response.transaction_states = request_elements(
        request, (size_t)calls->count, &describe_transactions_response_transaction_state_default,
        sizeof *response.transaction_states);
    response.transaction_states_count = calls->count;
    for (int32_t i = 0; i < calls->count; i++) {
        const struct transaction_request *result = &calls->parts[i].call.request;
        if (result->error == KAFKA_NONE) {
            response.transaction_states[i] = result->description;
            hide_topics(request, &response.transaction_states[i]);
        }
        response.transaction_states[i].transactional_id = result->id;
        response.transaction_states[i].error_code = (int16_t)result->error;
    }
    request_answer(request, request->home, &response);
}

static int32_t count_repeated(struct request *request)
{
    const struct describe_transactions_request *message = request->message;
    struct name_set seen;
    int32_t repeated = 0;
    name_set_init(&seen, (size_t)message->transactional_ids_count, &request->arena);
    for (int32_t i = 0; i < message->transactional_ids_count; i++) {
        repeated += name_set_add(&seen, message->transactional_ids[i]) ? 0 : 1;
    }
    return repeated;
}

void describe_transactions_handle(struct request *request)
{
    const struct describe_transactions_request *message = request->message;
    if (transaction_calls_exceed(request, message->transactional_ids_count)) {
        return;
    }
    if (count_repeated(request) > MOST_REPEATED_IDS) {
        request_refuse(request, "more than 16 repetitions of transactional ids in one request");
        return;
    }
    struct transaction_calls *calls =
        transaction_calls_begin(request, message->transactional_ids_count, respond_to_describe);
    for (int32_t i = 0; i < calls->count; i++) {
        calls->parts[i].call.request = (struct transaction_request){
            .operation = TRANSACTION_DESCRIBE,
            .id = message->transactional_ids[i],
            .error = request_authorize(request, request->home, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID,
                                       message->transactional_ids[i])};
    }
    transaction_calls_go(request);
}

/* A partition that is led elsewhere has nothing to list. Any other error fails the request. */
static int16_t count_listed(const struct transaction_calls *calls, size_t *total)
{
    for (int32_t i = 0; i < calls->count; i++) {
        const struct transaction_request *result = &calls->parts[i].call.request;
        if (result->error != KAFKA_NONE && result->error != KAFKA_NOT_COORDINATOR) {
            return (int16_t)result->error;
        }
        *total += (size_t)result->listed_count;
    }
    return KAFKA_NONE;
}

static int16_t collect(const struct request *request, struct id_pattern *pattern,
                       struct list_transactions_response *response)
{
    const struct transaction_calls *calls = request->state;
    for (int32_t i = 0; i < calls->count; i++) {
        const struct transaction_request *result = &calls->parts[i].call.request;
        for (int32_t k = 0; k < result->listed_count && result->error == KAFKA_NONE; k++) {
            if (!request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID,
                                     result->listed[k].transactional_id)) {
                continue;
            }
            enum status status = pattern != NULL
                                     ? id_pattern_match(pattern, result->listed[k].transactional_id)
                                     : STATUS_OK;
            if (status == STATUS_LIMIT) {
                response->transaction_states_count = 0;
                return KAFKA_INVALID_REGULAR_EXPRESSION;
            }
            if (status == STATUS_OK) {
                response->transaction_states[response->transaction_states_count++] =
                    result->listed[k];
            }
        }
    }
    return KAFKA_NONE;
}

static void respond_to_list(struct request *request)
{
    const struct list_transactions_request *message = request->message;
    const struct transaction_calls *calls = request->state;
    struct list_transactions_response *response = calls->context;
    struct view expression = message->transactional_id_pattern;
    struct id_pattern *pattern = expression.length > 0 ? id_pattern_new(expression) : NULL;
    size_t total = 0;
    response->error_code = count_listed(calls, &total);
    if (expression.length > 0 && pattern == NULL) {
        response->error_code = KAFKA_INVALID_REGULAR_EXPRESSION;
    }
    if (response->error_code == KAFKA_NONE) {
        response->transaction_states =
            request_take(request, total, sizeof *response->transaction_states);
        response->error_code = collect(request, pattern, response);
    }
    id_pattern_free(pattern);
    request_answer(request, request->home, response);
}

/* The bits of the states that the request names. Unknown names go into the response. */
static unsigned read_states(struct request *request, struct list_transactions_response *response)
{
    const struct list_transactions_request *message = request->message;
    size_t count = (size_t)message->state_filters_count;
    unsigned states = count == 0 ? ~0U : 0;
    struct name_set unknown;
    name_set_init(&unknown, count, &request->arena);
    response->unknown_state_filters = request_take(request, count, sizeof(struct view));
    for (size_t i = 0; i < count; i++) {
        struct view name = message->state_filters[i];
        int state = 0;
        while (state < TRANSACTION_STATE_COUNT &&
               !view_equal(name, transaction_state_name((enum transaction_state)state))) {
            state++;
        }
        if (state < TRANSACTION_STATE_COUNT) {
            states |= 1U << state;
        } else if (name_set_add(&unknown, name)) {
            response->unknown_state_filters[response->unknown_state_filters_count++] = name;
        }
    }
    assert((size_t)response->unknown_state_filters_count <= count);
    return states;
}

void list_transactions_handle(struct request *request)
{
    struct list_transactions_request *message = request->message;
    if (transaction_calls_exceed(request, (int64_t)message->state_filters_count +
                                              message->producer_id_filters_count)) {
        return;
    }
    const struct topic_image *topic = transaction_topic(request->home);
    struct transaction_calls *calls = transaction_calls_begin(
        request, topic != NULL ? topic->partition_count : 0, respond_to_list);
    struct transaction_filter *filter = request_take(request, 1, sizeof *filter);
    calls->context = request_take(request, 1, sizeof(struct list_transactions_response));
    *filter =
        (struct transaction_filter){.states = read_states(request, calls->context),
                                    .producer_ids = message->producer_id_filters,
                                    .producer_id_count = (size_t)message->producer_id_filters_count,
                                    .longer_than_ms = message->duration_filter};
    sort_items(message->producer_id_filters, filter->producer_id_count, sizeof(int64_t),
               transaction_compare_producer_ids);
    for (int32_t i = 0; i < calls->count; i++) {
        calls->parts[i].call.request =
            (struct transaction_request){.operation = TRANSACTION_LIST, .filter = filter};
    }
    transaction_calls_go(request);
}
