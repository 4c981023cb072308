/* Three steps: the name and a nonce, the proof, and the check of the server's signature. */
#include "security/scram_client.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/list.h"
#include "base/memory.h"
#include "security/jaas.h"
#include "security/openssl.h"
#include "security/scram.h"

struct scram_client {
    struct sasl_provider provider;
    enum sasl_mechanism mechanism;
    char *name;
    char *password;
    bool is_token;
};

struct login {
    struct sasl_exchange exchange;
    const struct scram_client *client;
    struct buffer nonce;
    struct buffer transcript; /* AuthMessage of the RFC */
    struct buffer expected;   /* the server's final attribute */
};

struct challenge {
    struct view nonce;
    struct view salt;
    int32_t iterations;
};

static enum sasl_outcome check_signature(struct sasl_exchange *exchange, struct view input,
                                         struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    struct view signature;
    assert(login->expected.length > 0 && output->length == 0);
    if (!scram_take_attribute(&input, 'v', &signature) ||
        !view_equal(signature, buffer_view(&login->expected))) {
        security_fail(&exchange->failure, "the server did not prove that it knows the password");
        return SASL_FAILED;
    }
    return SASL_DONE;
}

static bool parse_challenge(struct view input, struct arena *arena, struct challenge *challenge)
{
    struct view salt;
    struct view count;
    if (!scram_take_attribute(&input, 'r', &challenge->nonce) ||
        !scram_take_attribute(&input, 's', &salt) || !scram_take_attribute(&input, 'i', &count) ||
        !base64_decode(arena, salt, &challenge->salt) || count.length > 9) {
        return false;
    }
    challenge->iterations = 0;
    for (size_t i = 0; i < count.length; i++) {
        if (count.data[i] < '0' || count.data[i] > '9') {
            return false;
        }
        challenge->iterations = challenge->iterations * 10 + (count.data[i] - '0');
    }
    return true;
}

static bool is_acceptable(struct login *login, const struct challenge *challenge)
{
    const struct buffer *nonce = &login->nonce;
    if (challenge->nonce.length <= nonce->length ||
        memcmp(challenge->nonce.data, nonce->data, nonce->length) != 0) {
        return security_fail(&login->exchange.failure, "the server changed the nonce");
    }
    return (challenge->iterations >= SCRAM_MIN_ITERATIONS &&
            challenge->iterations <= SCRAM_MAX_ITERATIONS) ||
           security_fail(&login->exchange.failure,
                         "the server asks for %d iterations, not %d to %d", challenge->iterations,
                         SCRAM_MIN_ITERATIONS, SCRAM_MAX_ITERATIONS);
}

static bool write_proof(struct login *login, const struct challenge *challenge,
                        struct buffer *output)
{
    enum sasl_mechanism mechanism = login->client->mechanism;
    size_t length = scram_key_bytes(mechanism);
    struct scram_keys keys;
    uint8_t signature[SCRAM_KEY_MAX_BYTES];
    assert(output->length == 0);
    buffer_append_text(output, "c=biws,r=");
    buffer_append(output, challenge->nonce.data, challenge->nonce.length);
    buffer_append(&login->transcript, output->data, output->length);
    struct view transcript = buffer_view(&login->transcript);
    if (!scram_keys_of_password(mechanism, view_text(login->client->password), challenge->salt,
                                challenge->iterations, &keys) ||
        !scram_mask(mechanism, keys.stored, transcript, keys.client) ||
        !scram_hmac(mechanism, (struct view){keys.server, length}, transcript, signature)) {
        return security_fail(&login->exchange.failure, "%s", openssl_reason());
    }
    buffer_append_text(output, ",p=");
    base64_encode((struct view){keys.client, length}, output);
    base64_encode((struct view){signature, length}, &login->expected);
    return true;
}

static enum sasl_outcome prove(struct sasl_exchange *exchange, struct view input,
                               struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    struct challenge challenge;
    struct arena arena;
    arena_init(&arena, (size_t)2 * SCRAM_SALT_MAX_BYTES);
    bool is_parsed = parse_challenge(input, &arena, &challenge);
    if (is_parsed) {
        buffer_append(&login->transcript, input.data, input.length);
        buffer_append_text(&login->transcript, ",");
    } else {
        security_fail(&exchange->failure, "the server's challenge is malformed");
    }
    bool is_written =
        is_parsed && is_acceptable(login, &challenge) && write_proof(login, &challenge, output);
    arena_free(&arena);
    exchange->step = check_signature;
    exchange->may_block = false;
    return is_written ? SASL_CONTINUE : SASL_FAILED;
}

static enum sasl_outcome introduce(struct sasl_exchange *exchange, struct view input,
                                   struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    struct buffer *bare = &login->transcript;
    assert(input.data == NULL && bare->length == 0);
    buffer_append_text(bare, "n=");
    for (const char *at = login->client->name; *at != '\0'; at++) {
        const char letter[] = {*at, '\0'};
        buffer_append_text(bare, *at == ',' ? "=2C" : *at == '=' ? "=3D" : letter);
    }
    scram_append_nonce(&login->nonce);
    buffer_append_text(bare, ",r=");
    buffer_append(bare, login->nonce.data, login->nonce.length);
    buffer_append_text(bare, login->client->is_token ? ",tokenauth=true" : "");
    buffer_append_text(output, "n,,");
    buffer_append(output, bare->data, bare->length);
    buffer_append_text(bare, ",");
    exchange->step = prove;
    exchange->may_block = true;
    return SASL_CONTINUE;
}

static void release(struct sasl_exchange *exchange)
{
    struct login *login = container_of(exchange, struct login, exchange);
    buffer_free(&login->nonce);
    buffer_free(&login->transcript);
    buffer_free(&login->expected);
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    login->client = container_of(provider, struct scram_client, provider);
    login->exchange.step = introduce;
    login->exchange.release = release;
    (void)host;
    return &login->exchange;
}

static void client_free(struct sasl_provider *provider)
{
    struct scram_client *client = container_of(provider, struct scram_client, provider);
    free(client->name);
    free(client->password);
    free(client);
}

struct sasl_provider *scram_client_open(enum sasl_mechanism mechanism,
                                        const struct sasl_settings *settings,
                                        struct security_failure *failure)
{
    const char *name;
    const char *password;
    const char *is_token = jaas_option(settings->jaas, "tokenauth");
    assert(scram_is_mechanism((int)mechanism));
    if (!jaas_user(settings, "ScramLoginModule", &name, &password, failure) ||
        !openssl_load(failure)) {
        return NULL;
    }
    struct scram_client *client = memory_new(sizeof *client);
    *client =
        (struct scram_client){.provider = {begin, client_free},
                              .mechanism = mechanism,
                              .name = view_copy_text(view_text(name)),
                              .password = view_copy_text(view_text(password)),
                              .is_token = is_token != NULL && strcasecmp(is_token, "true") == 0};
    return &client->provider;
}
