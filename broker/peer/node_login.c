/* SaslHandshake once, then SaslAuthenticate until the mechanism is done. */
#include "broker/peer/node_login.h"

#include <assert.h>

#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/sasl_authenticate.h"
#include "messages/sasl_handshake.h"
#include "protocol/codec.h"

enum { DECODED_BYTES = 64 * 1024 };

static void set_request(struct node_login *login, const struct message_type *type, int16_t api_key,
                        const void *message)
{
    login->api_key = api_key;
    login->request.length = 0;
    message_encode_valid(type, NODE_LOGIN_VERSION, message, &login->request);
}

void node_login_begin(struct node_login *login, const struct dial_security *dial, const char *host)
{
    const struct sasl_handshake_request request = {view_text(sasl_mechanism_name(dial->mechanism))};
    assert(dial->sasl != NULL && host != NULL);
    *login = (struct node_login){dial->sasl->begin(dial->sasl, host), dial->mechanism};
    set_request(login, &sasl_handshake_request_type, API_SASL_HANDSHAKE, &request);
}

static bool read_handshake(struct node_login *login, struct view body, struct arena *arena)
{
    struct sasl_handshake_response response;
    struct security_failure *failure = &login->exchange->failure;
    if (message_decode_whole(&sasl_handshake_response_type, NODE_LOGIN_VERSION, body, arena,
                             &response) != STATUS_OK) {
        return security_fail(failure, "its SaslHandshake response is malformed");
    }
    if (response.error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM) {
        return security_fail(failure, "%s is not among its sasl.enabled.mechanisms",
                             sasl_mechanism_name(login->mechanism));
    }
    return response.error_code == KAFKA_NONE ||
           security_fail(failure, "its listener does not use SASL");
}

static bool read_token(struct node_login *login, struct view body, struct arena *arena,
                       struct view *token)
{
    struct sasl_authenticate_response response;
    struct security_failure *failure = &login->exchange->failure;
    if (message_decode_whole(&sasl_authenticate_response_type, NODE_LOGIN_VERSION, body, arena,
                             &response) != STATUS_OK) {
        return security_fail(failure, "its SaslAuthenticate response is malformed");
    }
    *token = response.auth_bytes;
    return response.error_code == KAFKA_NONE ||
           security_fail(failure, "it rejected this node's %s login; its log has the reason",
                         sasl_mechanism_name(login->mechanism));
}

enum sasl_outcome node_login_step(struct node_login *login, struct view response)
{
    struct view input = VIEW_NULL;
    struct buffer output = {0};
    struct arena arena;
    assert(login->exchange != NULL);
    arena_init(&arena, DECODED_BYTES);
    bool is_read = login->api_key == API_SASL_HANDSHAKE
                       ? read_handshake(login, response, &arena)
                       : read_token(login, response, &arena, &input);
    enum sasl_outcome outcome =
        is_read ? login->exchange->step(login->exchange, input, &output) : SASL_FAILED;
    if (outcome == SASL_CONTINUE) {
        const struct sasl_authenticate_request request = {buffer_view(&output)};
        set_request(login, &sasl_authenticate_request_type, API_SASL_AUTHENTICATE, &request);
    }
    buffer_free(&output);
    arena_free(&arena);
    return outcome;
}

void node_login_end(struct node_login *login)
{
    sasl_exchange_free(login->exchange);
    buffer_free(&login->request);
}
