/* Carries the source's transactional ids over a switch, each with its producer id and epoch. A
 * producer that was idle then notices nothing, and one in a transaction aborts it and goes on. */
#include "client/admin/many_calls.h"
#include "client/admin/transactions.h"
#include "messages/describe_transactions.h"
#include "messages/init_producer_id.h"
#include "features/mirror/copy/coordinator.h"

enum { IDS_AT_ONCE = 512, FIRST_VERSION_WITH_IDS = 3, LAST_STABLE_VERSION = 5 };

#define DESCRIPTION describe_transactions_response_transaction_state

/* One more than the number of the state with which the id arrives; 0: it does not arrive. */
static int8_t imported_state(struct view name)
{
    static const struct {
        const char *name;
        int8_t number;
    } states[] = {{"Empty", 0},          {"Ongoing", 1},       {"PrepareEpochFence", 1},
                  {"CompleteCommit", 4}, {"CompleteAbort", 5}, {"PrepareAbort", 5}};
    EACH_OF(state, states, (int32_t)(sizeof states / sizeof *states)) {
        if (view_is(name, state->name)) {
            return (int8_t)(state->number + 1);
        }
    }
    return 0;
}

/* An id that may pass in the next round holds the promotion. */
static void report(struct mirror_round *round, struct view id, int code)
{
    struct mirror_report *out = &round->session->report;
    if (kafka_error_is_retriable(code)) {
        losses_add(&out->pending, "Transactional id %.*s is not copied yet.", VIEW_PRINT(id));
    } else if (code != KAFKA_NONE && code != KAFKA_TRANSACTIONAL_ID_NOT_FOUND) {
        losses_add(&out->warnings, "The producer with transactional id %.*s must restart: %s",
                   VIEW_PRINT(id),
                   code == KAFKA_PRODUCER_FENCED ? "another producer has used the id here."
                                                 : failure_default_message(code));
    }
}

static void add_import(struct mirror_round *round, struct arena *arena,
                       const struct DESCRIPTION *found, struct piped_calls *calls)
{
    struct init_producer_id_request *request = ARRAY_NEW(arena, 1, struct init_producer_id_request);
    *request = (struct init_producer_id_request){
        .transactional_id = found->transactional_id,
        .transaction_timeout_ms = found->transaction_timeout_ms,
        .producer_id = found->producer_id,
        .producer_epoch = found->producer_epoch,
        .imported_state = imported_state(found->transaction_state)};
    if (found->error_code != KAFKA_NONE) {
        report(round, found->transactional_id, found->error_code);
    } else if (view_is(found->transaction_state, "PrepareCommit")) {
        report(round, found->transactional_id, KAFKA_CONCURRENT_TRANSACTIONS);
    } else if (request->imported_state > 0) {
        *ARRAY_PUSH(arena, *calls) = (struct piped_call){
            -1,
            {API_INIT_PRODUCER_ID, request, FIRST_VERSION_WITH_IDS, LAST_STABLE_VERSION},
            ARRAY_NEW(arena, 1, struct init_producer_id_response)};
    }
}

/* The ids have one coordinator at the source. */
static bool copy_some(struct mirror_round *round, struct arena *arena, struct transaction_infos ids)
{
    struct mirror_session *session = round->session;
    struct describe_transactions_request request = {0};
    struct describe_transactions_response response;
    struct piped_calls calls = {0};
    struct strings keys = {0};
    EACH(one, ids) {
        *ADMIN_PUSH(arena, request.transactional_ids) = view_text(one->id);
    }
    if (!client_request(session->source, TO_NODE(ids.items->coordinator), API_DESCRIBE_TRANSACTIONS,
                        &request, arena, &response) ||
        !mirror_confirm_source(round, round->witness)) {
        return mirror_problem(session, NULL, "Cannot read the source's transactional ids",
                              client_failure(session->source).message);
    }
    EACH_FIELD(state, response.transaction_states) {
        add_import(round, arena, state, &calls);
        if (calls.count > keys.count) {
            strings_add(arena, &keys, text_of(arena, state->transactional_id));
        }
    }
    const struct list_result *found =
        admin_find_coordinators(session->local, arena, TARGET_TRANSACTION, keys);
    for (int32_t i = 0; i < calls.count; i++) {
        calls.items[i].node = found[i].coordinator.id;
    }
    admin_call_many(session->local, arena, calls);
    for (int32_t i = 0; i < calls.count; i++) {
        const struct init_producer_id_response *result = calls.items[i].response;
        report(round, view_text(keys.items[i]),
               calls.items[i].has_response ? result->error_code : KAFKA_NETWORK_EXCEPTION);
    }
    return true;
}

static int by_coordinator(const void *one, const void *other)
{
    return client_compare_ids(&((const struct transaction_info *)one)->coordinator,
                              &((const struct transaction_info *)other)->coordinator);
}

void mirror_copy_transactions(struct mirror_round *round)
{
    struct transaction_infos all = round->transactions;
    bool goes_on = all.count > 0;
    ARRAY_SORT(all, by_coordinator);
    for (int32_t first = 0, end = 0; first < all.count && goes_on; first = end) {
        while (end < all.count && end - first < IDS_AT_ONCE &&
               all.items[end].coordinator == all.items[first].coordinator) {
            end++;
        }
        struct arena arena;
        array_arena_init(&arena);
        goes_on =
            copy_some(round, &arena, (struct transaction_infos){all.items + first, end - first});
        arena_free(&arena);
    }
}
