/* Keeps the settings, and swaps the setup under a lock when they or the stores change. */
#include "security/tls_context.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/memory.h"
#include "security/tls_setup.h"

/* Tells whether a file was written or replaced. */
struct stamp {
    ino_t inode;
    off_t size;
    struct timespec changed;
};

struct tls_context {
    struct tls_values settings;
    bool is_server;
    bool verifies_host;
    struct stamp stamps[2]; /* of the key store and the trust store */
    pthread_mutex_t lock;
    struct tls_setup *current;
};

const char *tls_key_name(enum tls_key key)
{
    static const char *const names[TLS_KEY_COUNT] = {
        [TLS_KEYSTORE_LOCATION] = "ssl.keystore.location",
        [TLS_KEYSTORE_PASSWORD] = "ssl.keystore.password",
        [TLS_KEYSTORE_KEY] = "ssl.keystore.key",
        [TLS_KEYSTORE_CERTIFICATE_CHAIN] = "ssl.keystore.certificate.chain",
        [TLS_KEY_PASSWORD] = "ssl.key.password",
        [TLS_TRUSTSTORE_LOCATION] = "ssl.truststore.location",
        [TLS_TRUSTSTORE_PASSWORD] = "ssl.truststore.password",
        [TLS_TRUSTSTORE_CERTIFICATES] = "ssl.truststore.certificates",
        [TLS_ENABLED_PROTOCOLS] = "ssl.enabled.protocols",
        [TLS_PROTOCOL] = "ssl.protocol",
        [TLS_KEYMANAGER_ALGORITHM] = "ssl.keymanager.algorithm",
        [TLS_ALLOW_WEAK] = "ottla.ssl.allow.weak.certificates",
        [TLS_CIPHER_SUITES] = "ssl.cipher.suites",
        [TLS_CLIENT_AUTH] = "ssl.client.auth",
        [TLS_ENDPOINT_IDENTIFICATION_ALGORITHM] = "ssl.endpoint.identification.algorithm",
    };
    assert(key < TLS_KEY_COUNT);
    return names[key];
}

static bool is_set(struct tls_setting setting)
{
    return setting.value != NULL && setting.value[0] != '\0';
}

/* Notes the files' stamps; returns whether one differs from the last. */
static bool restamp(struct tls_context *context)
{
    const char *paths[] = {context->settings.values[TLS_KEYSTORE_LOCATION],
                           context->settings.values[TLS_TRUSTSTORE_LOCATION]};
    bool has_changed = false;
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat status;
        struct stamp now = {0};
        const struct stamp *last = &context->stamps[i];
        if (paths[i] != NULL && stat(paths[i], &status) == 0) {
            now = (struct stamp){status.st_ino, status.st_size, status.st_ctim};
        }
        has_changed |= now.inode != last->inode || now.size != last->size ||
                       now.changed.tv_sec != last->changed.tv_sec ||
                       now.changed.tv_nsec != last->changed.tv_nsec;
        context->stamps[i] = now;
    }
    return has_changed;
}

static bool read_host_check(struct tls_context *context, const struct tls_setting *setting,
                            struct security_failure *failure)
{
    context->verifies_host = setting->value == NULL || setting->value[0] != '\0';
    return context->is_server || setting->value == NULL || setting->value[0] == '\0' ||
           strcasecmp(setting->value, "https") == 0 ||
           security_fail(failure, "%s: %s must be https or empty", setting->name, setting->value);
}

static void free_settings(struct tls_context *context)
{
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        free(context->settings.names[i]);
        free(context->settings.values[i]);
    }
}

/* Returns whether a value has changed. */
static bool copy_settings(struct tls_context *context,
                          const struct tls_setting settings[TLS_KEY_COUNT])
{
    struct tls_values copy;
    bool has_changed = false;
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        assert(settings[i].name != NULL);
        copy.names[i] = memory_copy_text(settings[i].name);
        copy.values[i] = is_set(settings[i]) ? memory_copy_text(settings[i].value) : NULL;
        has_changed |=
            !view_equal(view_text(copy.values[i]), view_text(context->settings.values[i]));
    }
    free_settings(context);
    context->settings = copy;
    return has_changed;
}

struct tls_context *tls_context_new(const struct tls_setting settings[TLS_KEY_COUNT],
                                    bool is_server, struct security_failure *failure)
{
    if (!openssl_load(failure)) {
        return NULL;
    }
    struct tls_context *context = memory_new_zero(1, sizeof *context);
    context->is_server = is_server;
    pthread_mutex_init(&context->lock, NULL);
    copy_settings(context, settings);
    restamp(context);
    if (read_host_check(context, &settings[TLS_ENDPOINT_IDENTIFICATION_ALGORITHM], failure)) {
        context->current = tls_setup_new(&context->settings, context->is_server, failure);
    }
    if (context->current == NULL) {
        tls_context_free(context);
        return NULL;
    }
    return context;
}

void tls_context_free(struct tls_context *context)
{
    if (context == NULL) {
        return;
    }
    free_settings(context);
    tls_setup_unref(context->current);
    pthread_mutex_destroy(&context->lock);
    free(context);
}

enum tls_reload tls_context_reload(struct tls_context *context, const struct tls_setting *settings,
                                   struct security_failure *failure)
{
    assert(context->current != NULL);
    bool has_changed = settings != NULL && copy_settings(context, settings);
    if (!restamp(context) && !has_changed) {
        return TLS_UNCHANGED;
    }
    struct tls_setup *fresh = tls_setup_new(&context->settings, context->is_server, failure);
    if (fresh == NULL) {
        return TLS_RELOAD_FAILED;
    }
    pthread_mutex_lock(&context->lock);
    struct tls_setup *old = context->current;
    context->current = fresh;
    pthread_mutex_unlock(&context->lock);
    tls_setup_unref(old);
    return TLS_RELOADED;
}

const char *tls_context_next_warning(const struct tls_context *context, const char *previous)
{
    struct view all = buffer_view(&context->current->warnings);
    const char *first = (const char *)all.data;
    const char *next = previous != NULL ? previous + strlen(previous) + 1 : first;
    assert(next >= first && next <= first + all.length);
    return next < first + all.length ? next : NULL;
}

bool tls_context_has_expired(const struct tls_context *context)
{
    return context->current->has_expired;
}

int64_t tls_context_end_ms(struct tls_context *context)
{
    struct tls_setup *setup = tls_context_setup(context);
    assert(setup->is_server);
    int64_t end_ms = setup->end_ms;
    tls_setup_unref(setup);
    return end_ms;
}

struct tls_setup *tls_context_setup(struct tls_context *context)
{
    pthread_mutex_lock(&context->lock);
    struct tls_setup *setup = context->current;
    assert(setup != NULL);
    atomic_fetch_add(&setup->references, 1);
    pthread_mutex_unlock(&context->lock);
    return setup;
}

bool tls_context_is_server(const struct tls_context *context)
{
    return context->is_server;
}

bool tls_context_verifies_host(const struct tls_context *context)
{
    return context->verifies_host;
}
