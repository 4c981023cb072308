/* Any client can send an unknown key id, so such tokens cause one fetch in DEMAND_INTERVAL_MS at
 * most, and logins wait only for its first DEMAND_WAIT_MS. */
#include "security/oauth/key_cache.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/threads.h"
#include "security/oauth/endpoint.h"
#include "security/oauth/jwks.h"
#include "security/openssl.h"
#include "security/setting.h"

enum {
    DEMAND_INTERVAL_MS = 10000,
    DEMAND_WAIT_MS = 1000,
    FILE_INTERVAL_MS = 5000,
    FAILURE_INTERVAL_MS = 60000,
};

struct key_cache {
    struct oauth_endpoint endpoint;
    int64_t refresh_ms;
    struct buffer document; /* of the current keys; only the fetching thread uses it */
    pthread_t thread;
    bool has_thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct jwks *keys;
    uint64_t demanded_ms; /* 0: never */
    uint64_t demands;
    uint64_t served_demands;
};

static bool fetch(struct key_cache *cache, struct security_failure *failure)
{
    struct buffer document = {0};
    bool is_fetched = oauth_endpoint_read(&cache->endpoint, NULL, &document, failure);
    if (!is_fetched || (cache->document.length > 0 &&
                        view_equal(buffer_view(&document), buffer_view(&cache->document)))) {
        buffer_free(&document);
        return is_fetched;
    }
    struct jwks *keys = jwks_parse(buffer_view(&document), failure);
    if (keys == NULL) {
        buffer_free(&document);
        return security_fail(failure, "%s: %s", cache->endpoint.key, failure->text);
    }
    buffer_free(&cache->document);
    cache->document = document;
    pthread_mutex_lock(&cache->lock);
    struct jwks *old = cache->keys;
    cache->keys = keys;
    pthread_mutex_unlock(&cache->lock);
    if (old != NULL) {
        log_info("security", "Loaded changed keys from %s.", cache->endpoint.key);
    }
    jwks_free(old);
    return true;
}

/* With the lock held. False at the deadline. */
static bool wait_until(struct key_cache *cache, uint64_t deadline_ms)
{
    const struct timespec until = {(time_t)(deadline_ms / 1000),
                                   (long)(deadline_ms % 1000) * 1000000};
    return pthread_cond_clockwait(&cache->changed, &cache->lock, CLOCK_MONOTONIC, &until) == 0;
}

static void *refresh(void *context)
{
    struct key_cache *cache = context;
    bool has_failed = false;
    pthread_mutex_lock(&cache->lock);
    while (!atomic_load(&cache->endpoint.is_cancelled)) {
        bool is_sooner = has_failed && cache->refresh_ms > FAILURE_INTERVAL_MS;
        uint64_t next_ms =
            clock_monotonic_ms() + (uint64_t)(is_sooner ? FAILURE_INTERVAL_MS : cache->refresh_ms);
        while (cache->served_demands == cache->demands &&
               !atomic_load(&cache->endpoint.is_cancelled) && wait_until(cache, next_ms)) {
        }
        uint64_t demands = cache->demands;
        struct security_failure failure = {0};
        pthread_mutex_unlock(&cache->lock);
        has_failed = !atomic_load(&cache->endpoint.is_cancelled) && !fetch(cache, &failure);
        if (has_failed && !atomic_load(&cache->endpoint.is_cancelled)) {
            problem_hold(PROBLEM_OAUTH_REFRESH, ABOUT(cache, VIEW_LITERAL("keys")),
                         "Cannot refresh the keys; keeping the previous ones. %s", failure.text);
        } else {
            problem_clear(PROBLEM_OAUTH_REFRESH, cache);
        }
        pthread_mutex_lock(&cache->lock);
        assert(demands >= cache->served_demands);
        cache->served_demands = demands;
        pthread_cond_broadcast(&cache->changed);
    }
    pthread_mutex_unlock(&cache->lock);
    return NULL;
}

/* The thread takes no signals. */
static bool start_thread(struct key_cache *cache, struct security_failure *failure)
{
    assert(cache->keys != NULL);
    if (cache->endpoint.path != NULL && cache->refresh_ms > FILE_INTERVAL_MS) {
        cache->refresh_ms = FILE_INTERVAL_MS;
    }
    cache->has_thread = thread_start(&cache->thread, 0, refresh, cache);
    return cache->has_thread ||
           security_fail(failure, "cannot start a thread: %s", strerror(errno));
}

struct key_cache *key_cache_open(struct sasl_setting url, const struct sasl_settings *settings,
                                 struct security_failure *failure)
{
    struct key_cache *cache = memory_new_zero(1, sizeof *cache);
    pthread_mutex_init(&cache->lock, NULL);
    pthread_cond_init(&cache->changed, NULL);
    cache->refresh_ms = 3600000;
    cache->endpoint.token_path =
        setting_copy(setting_of(settings, "ottla.oauth.jwks.token.file"), NULL);
    if (openssl_load(failure) &&
        setting_number(setting_of(settings, "sasl.oauthbearer.jwks.endpoint.refresh.ms"), 1,
                       &cache->refresh_ms, failure) &&
        oauth_endpoint_open(
            &cache->endpoint, url, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", settings, failure) &&
        fetch(cache, failure) && start_thread(cache, failure)) {
        return cache;
    }
    key_cache_free(cache);
    return NULL;
}

void key_cache_free(struct key_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    if (cache->has_thread) {
        pthread_mutex_lock(&cache->lock);
        atomic_store(&cache->endpoint.is_cancelled, true);
        pthread_cond_broadcast(&cache->changed);
        pthread_mutex_unlock(&cache->lock);
        pthread_join(cache->thread, NULL);
    }
    jwks_free(cache->keys);
    buffer_free(&cache->document);
    oauth_endpoint_free(&cache->endpoint);
    pthread_cond_destroy(&cache->changed);
    pthread_mutex_destroy(&cache->lock);
    problem_clear(PROBLEM_OAUTH_REFRESH, cache);
    free(cache);
}

/* With the lock held. Returns whether a fetch ended meanwhile. */
static bool demand_fetch(struct key_cache *cache)
{
    uint64_t now_ms = clock_monotonic_ms();
    if (cache->demands == 0 || now_ms >= cache->demanded_ms + DEMAND_INTERVAL_MS) {
        cache->demanded_ms = now_ms;
        cache->demands++;
        pthread_cond_broadcast(&cache->changed);
    }
    uint64_t demand = cache->demands;
    assert(demand > 0 && cache->served_demands <= demand);
    bool is_pending = cache->served_demands < demand;
    while (cache->served_demands < demand &&
           wait_until(cache, cache->demanded_ms + DEMAND_WAIT_MS)) {
    }
    return is_pending && cache->served_demands >= demand;
}

bool key_cache_verify(struct key_cache *cache, const struct jwt *jwt,
                      struct security_failure *failure)
{
    assert(cache->has_thread);
    pthread_mutex_lock(&cache->lock);
    enum jwks_verdict verdict = jwks_verify(cache->keys, jwt, failure);
    if (verdict == JWKS_UNKNOWN_KEY && demand_fetch(cache)) {
        verdict = jwks_verify(cache->keys, jwt, failure);
    }
    pthread_mutex_unlock(&cache->lock);
    return verdict == JWKS_VALID;
}
