/* Besides the shared parts, DescribeDelegationToken, which any node answers from its own image. */
#include "broker/api/security/token.h"

#include <assert.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/authorize.h"
#include "broker/security/credentials.h"
#include "io/clock.h"
#include "messages/describe_delegation_token.h"
#include "messages/errors.h"

enum { OWNERS_MOST = 100 };

bool token_requests_are_allowed(const struct request *request)
{
    const struct connection *connection = request->connection;
    assert(connection != NULL);
    return connection->principal != NULL && !connection->is_delegated;
}

struct view token_principal(struct request *request, struct view type, struct view name)
{
    size_t length = type.length + 1 + name.length;
    uint8_t *text = request_take(request, length, 1);
    assert(type.data != NULL && name.data != NULL);
    memcpy(text, type.data, type.length);
    text[type.length] = ':';
    memcpy(text + type.length + 1, name.data, name.length);
    return (struct view){text, length};
}

struct view token_requester(struct request *request)
{
    return token_principal(request, TOKEN_PRINCIPAL_TYPE, request_principal(request)->user);
}

struct view token_principal_name(struct view principal)
{
    const uint8_t *colon = memchr(principal.data, ':', principal.length);
    size_t skipped = colon != NULL ? (size_t)(colon - principal.data) + 1 : 0;
    return view_slice(principal, skipped, principal.length - skipped);
}

bool token_may_be_renewed_by(const struct delegation_token_record *token, struct view principal)
{
    bool is_named = view_equal(token->owner, principal);
    for (int32_t i = 0; i < token->renewers_count && !is_named; i++) {
        is_named = view_equal(token->renewers[i], principal);
    }
    return is_named;
}

struct view token_secret(struct request *request, struct view token_id)
{
    uint8_t *hmac = request_take(request, TOKEN_HMAC_BYTES, 1);
    return token_hmac(request->home->broker->config, token_id, hmac)
               ? (struct view){hmac, TOKEN_HMAC_BYTES}
               : VIEW_NULL;
}

static bool concerns(const struct delegation_token_record *token, struct view principal)
{
    return token_may_be_renewed_by(token, principal) || view_equal(token->requester, principal);
}

static bool is_listed(struct request *request, const struct delegation_token_record *token,
                      const struct view *owners, struct view requester)
{
    const struct describe_delegation_token_request *message = request->message;
    bool is_wanted = message->owners_count < 0;
    for (int32_t i = 0; i < message->owners_count && !is_wanted; i++) {
        is_wanted = concerns(token, owners[i]);
    }
    return is_wanted && (concerns(token, requester) ||
                         request_may_quietly(request, request->home, ACL_DESCRIBE,
                                             ACL_DELEGATION_TOKEN, token->token_id) ||
                         request_may_quietly(request, request->home, ACL_DESCRIBE_TOKENS, ACL_USER,
                                             token->owner));
}

static void describe(struct request *request, const struct delegation_token_record *token,
                     struct describe_delegation_token_response_described_delegation_token *out)
{
    assert(token->renewers_count >= 0);
    out->principal_type = TOKEN_PRINCIPAL_TYPE;
    out->principal_name = token_principal_name(token->owner);
    bool has_requester = request->api_version >= TOKEN_REQUESTER_VERSION;
    out->token_requester_principal_type = has_requester ? TOKEN_PRINCIPAL_TYPE : VIEW_EMPTY;
    out->token_requester_principal_name =
        has_requester ? token_principal_name(token->requester) : VIEW_EMPTY;
    out->issue_timestamp = token->issue_timestamp;
    out->expiry_timestamp = token->expiration_timestamp;
    out->max_timestamp = token->max_timestamp;
    out->token_id = token->token_id;
    out->hmac = token_secret(request, token->token_id);
    out->renewers = request_take(request, (size_t)token->renewers_count + 1, sizeof *out->renewers);
    out->renewers_count = token->renewers_count;
    for (int32_t i = 0; i < token->renewers_count; i++) {
        out->renewers[i].principal_type = TOKEN_PRINCIPAL_TYPE;
        out->renewers[i].principal_name = token_principal_name(token->renewers[i]);
    }
}

static void list_tokens(struct request *request,
                        struct describe_delegation_token_response *response)
{
    const struct describe_delegation_token_request *message = request->message;
    const struct record_table *tokens = request->home->metadata->cluster->security.tokens;
    struct view owners[OWNERS_MOST] = {{0}};
    struct view requester = token_requester(request);
    int64_t now_ms = clock_wall_ms();
    assert(message->owners_count <= OWNERS_MOST);
    for (int32_t i = 0; i < message->owners_count; i++) {
        owners[i] = token_principal(request, message->owners[i].principal_type,
                                    message->owners[i].principal_name);
    }
    response->tokens =
        request_take(request, record_table_count(tokens) + 1, sizeof *response->tokens);
    for (size_t i = 0; i < record_table_count(tokens); i++) {
        const struct delegation_token_record *token = record_table_at(tokens, i);
        if (token->expiration_timestamp >= now_ms && is_listed(request, token, owners, requester)) {
            describe(request, token, &response->tokens[response->tokens_count++]);
        }
    }
}

void describe_delegation_token_handle(struct request *request)
{
    const struct describe_delegation_token_request *message = request->message;
    struct describe_delegation_token_response response = {0};
    if (!token_requests_are_allowed(request)) {
        response.error_code = KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    } else if (token_secret(request, VIEW_EMPTY).data == NULL) {
        response.error_code = KAFKA_DELEGATION_TOKEN_AUTH_DISABLED;
    } else if (message->owners_count > OWNERS_MOST) {
        response.error_code = KAFKA_INVALID_REQUEST;
    } else {
        list_tokens(request, &response);
    }
    request_answer(request, request->home, &response);
}
