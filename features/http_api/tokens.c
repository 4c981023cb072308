/* Delegation tokens (KIP-48). */
#include <assert.h>

#include "features/http_api/handlers.h"
#include "client/util/text.h"
#include "base/min_max.h"
#include "io/clock.h"
#include "messages/create_delegation_token.h"
#include "messages/describe_delegation_token.h"
#include "messages/expire_delegation_token.h"

#define DESCRIBED describe_delegation_token_response_described_delegation_token

static json_t *principal_of(struct exchange *exchange, struct view type, struct view name)
{
    return json_of_string(text_format(exchange->arena, "%s:%s", text_of(exchange->arena, type),
                                      text_of(exchange->arena, name)));
}

static json_t *token_of(struct exchange *exchange, const struct DESCRIBED *token)
{
    return json_pack(
        "{sosososIsIsI}", "id", json_of_text(token->token_id), "hmac", json_of_bytes(token->hmac),
        "owner", principal_of(exchange, token->principal_type, token->principal_name), "issued_ms",
        (json_int_t)token->issue_timestamp, "expires_ms", (json_int_t)token->expiry_timestamp,
        "max_ms", (json_int_t)token->max_timestamp);
}

static int compare_ids(const void *a, const void *b)
{
    return view_compare(((const struct DESCRIBED *)a)->token_id,
                        ((const struct DESCRIBED *)b)->token_id);
}

/* The tokens that the principal may see, sorted. */
static bool describe(struct exchange *exchange, struct describe_delegation_token_response *response)
{
    const struct describe_delegation_token_request request = {.owners_count = -1};
    if (!api_ready(exchange) ||
        !client_request(exchange->client, TO_ANY, API_DESCRIBE_DELEGATION_TOKEN, &request,
                        exchange->arena, response) ||
        !client_check(exchange->client, response->error_code, VIEW_NULL)) {
        return false;
    }
    assert(response->tokens_count >= 0);
    array_sort(response->tokens, response->tokens_count, sizeof *response->tokens, compare_ids);
    return true;
}

json_t *api_list_tokens(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct describe_delegation_token_response response;
    if (!describe(exchange, &response)) {
        return NULL;
    }
    EACH_FIELD(token, response.tokens) {
        if (page_takes(&page, text_of(exchange->arena, token->token_id))) {
            page_add(&page, token_of(exchange, token));
        }
    }
    return page_finish(&page);
}

json_t *api_create_token(struct exchange *exchange)
{
    const char *owner = api_text(exchange, exchange->body, "owner", false);
    /* Only the owner and the renewers may expire a token. */
    struct create_delegation_token_request_creatable_renewers caller = {
        VIEW_LITERAL("User"), exchange->call->principal.user};
    struct create_delegation_token_request request = {
        .renewers = &caller,
        .renewers_count = owner != NULL,
        .owner_principal_type = owner != NULL ? VIEW_LITERAL("User") : VIEW_NULL,
        .owner_principal_name = view_text(owner),
        .max_lifetime_ms =
            api_number(exchange, exchange->body, "max_lifetime_ms", 1, INT64_MAX, -1)};
    struct create_delegation_token_response made;
    struct http_api_call *call = exchange->call;
    bool is_own = owner == NULL || *owner == '\0' || view_is(call->principal.user, owner);
    /* The connections of a service know the user, but not when the login ends. */
    if (is_own && call->principal.term.end_ms > 0) {
        int64_t left_ms = max_i64(call->principal.term.end_ms - clock_wall_ms(), 1);
        request.max_lifetime_ms =
            request.max_lifetime_ms > 0 ? min_i64(request.max_lifetime_ms, left_ms) : left_ms;
    }
    /* A broker responds when it has applied the token, and so any earlier deletion of the user. */
    if (!api_ready(exchange) ||
        !client_request(exchange->client, TO_CONTROLLER, API_CREATE_DELEGATION_TOKEN, &request,
                        exchange->arena, &made) ||
        !client_check(exchange->client, made.error_code, VIEW_NULL)) {
        return NULL;
    }
    if (!call->holds_login(call->broker, call->principal.user, &call->principal.term)) {
        return api_fail(exchange, KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
                        "The login has ended.");
    }
    const struct DESCRIBED token = {.principal_type = made.principal_type,
                                    .principal_name = made.principal_name,
                                    .issue_timestamp = made.issue_timestamp_ms,
                                    .expiry_timestamp = made.expiry_timestamp_ms,
                                    .max_timestamp = made.max_timestamp_ms,
                                    .token_id = made.token_id,
                                    .hmac = made.hmac};
    exchange->call->status = HTTP_CREATED;
    return token_of(exchange, &token);
}

json_t *api_expire_token(struct exchange *exchange)
{
    struct describe_delegation_token_response all;
    if (!describe(exchange, &all)) {
        return NULL;
    }
    EACH_FIELD(token, all.tokens) {
        if (view_is(token->token_id, exchange->name)) {
            const struct expire_delegation_token_request request = {token->hmac, -1};
            struct expire_delegation_token_response response;
            return client_request(exchange->client, TO_CONTROLLER, API_EXPIRE_DELEGATION_TOKEN,
                                  &request, exchange->arena, &response) &&
                           client_check(exchange->client, response.error_code, VIEW_NULL)
                       ? json_object()
                       : NULL;
        }
    }
    return api_fail(exchange, KAFKA_DELEGATION_TOKEN_NOT_FOUND, "Token %s does not exist.",
                    exchange->name);
}
