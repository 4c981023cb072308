/* A server keeps and compares digests of the passwords, so that the time of a comparison depends
 * neither on the password nor on whether the user exists. */
#include "security/plain.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "base/view_split.h"
#include "security/jaas.h"
#include "security/openssl.h"

#define USER_PREFIX "user_"
enum { DIGEST_BYTES = 32 };

struct plain_user {
    char *name;
    uint8_t digest[DIGEST_BYTES];
};

struct plain {
    struct sasl_provider provider;
    struct plain_user *users; /* of a server */
    size_t user_count;
    struct buffer message; /* of a client */
};

struct plain_exchange {
    struct sasl_exchange exchange;
    const struct plain *plain;
};

static const struct plain *plain_of(const struct sasl_exchange *exchange)
{
    return ((const struct plain_exchange *)exchange)->plain;
}

static bool digest_of(struct view password, uint8_t digest[DIGEST_BYTES])
{
    return openssl.EVP_Digest(password.data, password.length, digest, NULL, openssl.EVP_sha256(),
                              NULL) == 1;
}

static bool verify(struct sasl_exchange *exchange, struct view password)
{
    static const struct plain_user unknown;
    const struct plain *plain = plain_of(exchange);
    const struct plain_user *user = &unknown;
    struct view acts_as;
    struct view name;
    uint8_t digest[DIGEST_BYTES];
    if (!view_take_until(&password, 0, &acts_as) || !view_take_until(&password, 0, &name) ||
        name.length == 0 || name.length > SASL_USER_MAX_BYTES || password.length == 0) {
        return security_fail(&exchange->failure, "the message is not a user name and a password");
    }
    assert(exchange->user == NULL);
    exchange->user = view_copy_text(name);
    for (size_t i = plain->user_count; i > 0; i--) {
        user = view_is(name, plain->users[i - 1].name) ? &plain->users[i - 1] : user;
    }
    if (!digest_of(password, digest) ||
        openssl.CRYPTO_memcmp(digest, user->digest, DIGEST_BYTES) != 0 || user == &unknown) {
        return security_fail(&exchange->failure,
                             user == &unknown ? "the user is unknown" : "the password is wrong");
    }
    return acts_as.length == 0 || view_equal(acts_as, name) ||
           security_fail(&exchange->failure, "the authorization id is not the user name");
}

static enum sasl_outcome server_step(struct sasl_exchange *exchange, struct view input,
                                     struct buffer *output)
{
    assert(output->length == 0);
    return verify(exchange, input) ? SASL_DONE : SASL_FAILED;
}

static enum sasl_outcome client_step(struct sasl_exchange *exchange, struct view input,
                                     struct buffer *output)
{
    const struct buffer *message = &plain_of(exchange)->message;
    assert(output->length == 0);
    if (input.data != NULL) {
        return SASL_DONE;
    }
    buffer_append(output, message->data, message->length);
    return SASL_CONTINUE;
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct plain_exchange *own = memory_new_zero(1, sizeof *own);
    own->plain = container_of(provider, struct plain, provider);
    own->exchange.step = own->plain->message.length > 0 ? client_step : server_step;
    (void)host;
    return &own->exchange;
}

static void plain_free(struct sasl_provider *provider)
{
    struct plain *plain = container_of(provider, struct plain, provider);
    for (size_t i = 0; i < plain->user_count; i++) {
        free(plain->users[i].name);
    }
    free(plain->users);
    buffer_free(&plain->message);
    free(plain);
}

static struct plain *plain_new(void)
{
    struct plain *plain = memory_new_zero(1, sizeof *plain);
    plain->provider = (struct sasl_provider){begin, plain_free};
    return plain;
}

/* The first user of a name counts. As in Kafka, that is the last option of the first module. */
static void add_users(struct plain *plain, const struct jaas_entry *modules, struct buffer *users)
{
    assert(users->length == plain->user_count * sizeof(struct plain_user));
    for (const struct jaas_entry *module = jaas_find(modules, SASL_PLAIN); module != NULL;
         module = jaas_find(module->next, SASL_PLAIN)) {
        for (size_t i = module->option_count; i > 0; i--) {
            const struct jaas_option *option = &module->options[i - 1];
            struct plain_user user = {0};
            if (strncmp(option->name, USER_PREFIX, strlen(USER_PREFIX)) == 0 &&
                digest_of(view_text(option->value), user.digest)) {
                user.name = view_copy_text(view_text(option->name + strlen(USER_PREFIX)));
                buffer_append(users, &user, sizeof user);
                plain->user_count++;
            }
        }
    }
}

struct sasl_provider *plain_server_open(const struct sasl_settings *settings,
                                        struct security_failure *failure)
{
    const struct jaas_entry *modules = settings->modules ? settings->modules : settings->jaas;
    if (modules == NULL) {
        security_fail(failure,
                      "%s has no PlainLoginModule, whose options user_NAME=\"PASSWORD\" "
                      "are the users of PLAIN",
                      settings->jaas_source);
        return NULL;
    }
    if (!openssl_load(failure)) {
        return NULL;
    }
    struct plain *plain = plain_new();
    struct buffer users = {0};
    add_users(plain, modules, &users);
    plain->users = memcpy(memory_new(users.length + 1), buffer_view(&users).data, users.length);
    buffer_free(&users);
    return &plain->provider;
}

struct sasl_provider *plain_client_open(const struct sasl_settings *settings,
                                        struct security_failure *failure)
{
    const char *name;
    const char *password;
    if (!jaas_user(settings, "PlainLoginModule", &name, &password, failure)) {
        return NULL;
    }
    struct plain *plain = plain_new();
    buffer_append(&plain->message, "", 1);
    buffer_append(&plain->message, name, strlen(name) + 1);
    buffer_append(&plain->message, password, strlen(password));
    return &plain->provider;
}
