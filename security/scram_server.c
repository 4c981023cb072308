/* Two steps: the challenge, and the check of the proof. The keys of a user are stored, so only a
 * delegation token needs the slow key derivation. */
#include "security/scram_server.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/list.h"
#include "base/memory.h"
#include "io/random.h"
#include "security/openssl.h"
#include "security/scram.h"

/* The limit bounds what a connection that has not authenticated can make the server keep. */
enum { FIRST_MESSAGE_MAX_BYTES = 2048, DEFAULT_SALT_BYTES = 26 };

struct scram_server {
    struct sasl_provider provider;
    enum sasl_mechanism mechanism;
    struct scram_directory *directory;
    uint8_t random_key[SCRAM_KEY_MAX_BYTES];
};

struct login {
    struct sasl_exchange exchange;
    const struct scram_server *server;
    struct arena arena;
    struct scram_secret secret;
    struct view nonce;        /* the client's and the server's part */
    struct buffer transcript; /* AuthMessage of the RFC */
};

/* The client key that the proof yields must hash to the stored key. */
static bool is_proven(struct login *login, struct view proof, struct buffer *output)
{
    enum sasl_mechanism mechanism = login->server->mechanism;
    const struct scram_secret *secret = &login->secret;
    size_t length = scram_key_bytes(mechanism);
    struct view transcript = buffer_view(&login->transcript);
    struct scram_keys keys = {0};
    uint8_t found[SCRAM_KEY_MAX_BYTES];
    uint8_t signature[SCRAM_KEY_MAX_BYTES];
    assert(proof.length == length);
    if (login->exchange.is_delegated) {
        struct view password = secret->is_known ? secret->password : VIEW_LITERAL("unknown");
        if (!scram_keys_of_password(mechanism, password, secret->salt, secret->iterations, &keys)) {
            return false;
        }
    } else if (secret->stored_key.length == length && secret->server_key.length == length) {
        memcpy(keys.stored, secret->stored_key.data, length);
        memcpy(keys.server, secret->server_key.data, length);
    }
    memcpy(keys.client, proof.data, length);
    if (!scram_mask(mechanism, keys.stored, transcript, keys.client) ||
        !scram_hash(mechanism, (struct view){keys.client, length}, found) ||
        !scram_hmac(mechanism, (struct view){keys.server, length}, transcript, signature) ||
        openssl.CRYPTO_memcmp(found, keys.stored, length) != 0 || !secret->is_known) {
        return false;
    }
    buffer_append_text(output, "v=");
    base64_encode((struct view){signature, length}, output);
    return true;
}

static bool parse_final(struct login *login, struct view input, struct view *proof)
{
    struct view rest = input;
    struct view value;
    /* Before version 2.6.1, librdkafka sends its own part of the nonce twice. */
    if (input.length > (size_t)3 * FIRST_MESSAGE_MAX_BYTES ||
        !scram_take_attribute(&rest, 'c', &value) || !scram_take_attribute(&rest, 'r', &value) ||
        !view_ends_with(value, login->nonce)) {
        return false;
    }
    size_t signed_length = input.length - rest.length - 1;
    while (!scram_take_attribute(&rest, 'p', &value)) {
        if (!scram_take_field(&rest, &value)) {
            return false;
        }
        signed_length = input.length - rest.length - 1;
    }
    buffer_append(&login->transcript, input.data, signed_length);
    return rest.length == 0 && base64_decode(&login->arena, value, proof) &&
           proof->length == scram_key_bytes(login->server->mechanism);
}

static enum sasl_outcome verify(struct sasl_exchange *exchange, struct view input,
                                struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    const struct scram_secret *secret = &login->secret;
    struct view proof;
    assert(exchange->user != NULL && output->length == 0);
    if (!parse_final(login, input, &proof)) {
        security_fail(&exchange->failure, "the final message is malformed or has another nonce");
        return SASL_FAILED;
    }
    if (!is_proven(login, proof, output)) {
        security_fail(&exchange->failure, secret->is_known ? "the password is wrong"
                                          : exchange->is_delegated
                                              ? "the delegation token is unknown or has expired"
                                              : "the user has no credential for this mechanism");
        return SASL_FAILED;
    }
    exchange->term =
        (struct login_term){secret->expires_ms, secret->token, !exchange->is_delegated};
    if (exchange->is_delegated) {
        free(exchange->user);
        exchange->user = view_copy_text(secret->owner);
    }
    return SASL_DONE;
}

static bool is_base36(struct view salt)
{
    bool is_text = true;
    for (size_t i = 0; i < salt.length; i++) {
        is_text &= isdigit(salt.data[i]) || islower(salt.data[i]);
    }
    return is_text;
}

/* A salt that is the same for a name each time, and on each node if there is a credential to
 * derive it from. Java's tools make salts of base-36 digits. It is made for known users too, so
 * that both take the same time. */
static bool invent_salt(struct login *login, struct view name, struct view *salt)
{
    static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    const struct scram_secret *model = &login->secret;
    struct view key = model->server_key.length > 0
                          ? model->server_key
                          : (struct view){login->server->random_key, SCRAM_KEY_MAX_BYTES};
    size_t length = model->salt.length > 0 ? model->salt.length : DEFAULT_SALT_BYTES;
    length = length < SCRAM_KEY_MAX_BYTES ? length : SCRAM_KEY_MAX_BYTES;
    uint8_t *bytes = arena_require(&login->arena, 1, SCRAM_KEY_MAX_BYTES);
    /* The prefix keeps the result apart from every signature that the key makes. */
    struct view input = arena_format(&login->arena, "salt,%.*s", (int)name.length, name.data);
    if (!scram_hmac(SASL_SCRAM_SHA_512, key, input, bytes)) {
        return false;
    }
    for (size_t i = 0; i < length && is_base36(model->salt); i++) {
        bytes[i] = (uint8_t)digits[bytes[i] % (sizeof digits - 1)];
    }
    *salt = (struct view){bytes, length};
    return true;
}

static bool unescape_name(struct view text, struct arena *arena, struct view *name)
{
    uint8_t *bytes = arena_take(arena, text.length + 1, 1);
    size_t length = 0;
    assert(bytes != NULL);
    for (size_t i = 0; i < text.length; i++) {
        struct view code = view_slice(text, i, text.length - i < 3 ? text.length - i : 3);
        bool is_comma = view_is(code, "=2C");
        if (text.data[i] == 0 || (text.data[i] == '=' && !is_comma && !view_is(code, "=3D"))) {
            return false;
        }
        bytes[length++] = is_comma ? ',' : text.data[i];
        i += text.data[i] == '=' ? 2 : 0;
    }
    *name = (struct view){bytes, length};
    return length > 0;
}

/* Leaves the message without its GS2 header in the transcript. */
static bool parse_first(struct login *login, struct view input, struct view *name,
                        struct view *nonce)
{
    struct view binding;
    struct view acts_as;
    struct view escaped;
    struct view extension;
    if (input.length > FIRST_MESSAGE_MAX_BYTES || !scram_take_field(&input, &binding) ||
        !(view_is(binding, "n") || view_is(binding, "y")) || !scram_take_field(&input, &acts_as)) {
        return false;
    }
    buffer_append(&login->transcript, input.data, input.length);
    if (!scram_take_attribute(&input, 'n', &escaped) || !scram_take_attribute(&input, 'r', nonce) ||
        nonce->length == 0 || !unescape_name(escaped, &login->arena, name)) {
        return false;
    }
    while (scram_take_field(&input, &extension)) {
        login->exchange.is_delegated |= view_is(extension, "tokenauth=true");
    }
    struct view other;
    return acts_as.length == 0 ||
           (scram_take_attribute(&acts_as, 'a', &other) && view_equal(other, escaped));
}

static enum sasl_outcome challenge(struct sasl_exchange *exchange, struct view input,
                                   struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    const struct scram_server *server = login->server;
    struct scram_secret *secret = &login->secret;
    struct view name;
    struct view nonce;
    struct view invented;
    assert(exchange->user == NULL && output->length == 0);
    if (!parse_first(login, input, &name, &nonce)) {
        security_fail(&exchange->failure, "the first message is malformed or too long, or its "
                                          "authorization id is not the user name");
        return SASL_FAILED;
    }
    exchange->user = view_copy_text(name);
    server->directory->find(server->directory, server->mechanism, name, exchange->is_delegated,
                            &login->arena, secret);
    if (!invent_salt(login, name, &invented)) {
        security_fail(&exchange->failure, "%s", openssl_reason());
        return SASL_FAILED;
    }
    secret->salt = secret->is_known && !exchange->is_delegated ? secret->salt : invented;
    secret->iterations = secret->iterations > 0 ? secret->iterations : SCRAM_MIN_ITERATIONS;
    buffer_append_text(output, "r=");
    buffer_append(output, nonce.data, nonce.length);
    scram_append_nonce(output);
    login->nonce =
        arena_copy(&login->arena, view_slice(buffer_view(output), 2, output->length - 2));
    buffer_append_text(output, ",s=");
    base64_encode(secret->salt, output);
    buffer_append_text(output,
                       (const char *)arena_format(&login->arena, ",i=%d", secret->iterations).data);
    buffer_append_text(&login->transcript, ",");
    buffer_append(&login->transcript, output->data, output->length);
    buffer_append_text(&login->transcript, ",");
    exchange->step = verify;
    exchange->may_block = exchange->is_delegated;
    return SASL_CONTINUE;
}

static void release(struct sasl_exchange *exchange)
{
    struct login *login = container_of(exchange, struct login, exchange);
    arena_free(&login->arena);
    buffer_free(&login->transcript);
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    assert(host == NULL);
    login->server = container_of(provider, struct scram_server, provider);
    login->exchange.step = challenge;
    login->exchange.release = release;
    arena_init(&login->arena, SIZE_MAX / 2);
    return &login->exchange;
}

static void server_free(struct sasl_provider *provider)
{
    free(container_of(provider, struct scram_server, provider));
}

struct sasl_provider *scram_server_open(enum sasl_mechanism mechanism,
                                        struct scram_directory *directory,
                                        struct security_failure *failure)
{
    assert(scram_is_mechanism((int)mechanism) && directory->find != NULL);
    if (!openssl_load(failure)) {
        return NULL;
    }
    struct scram_server *server = memory_new(sizeof *server);
    *server = (struct scram_server){
        .provider = {begin, server_free}, .mechanism = mechanism, .directory = directory};
    random_fill(server->random_key, sizeof server->random_key);
    return &server->provider;
}
