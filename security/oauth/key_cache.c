/* Any client can send an unknown key id, so such tokens cause one fetch in DEMAND_INTERVAL_MS at
 * most, and logins wait only for its first DEMAND_WAIT_MS. */
#include "security/oauth/key_cache.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "security/oauth/endpoint.h"
#include "security/oauth/jwks.h"
#include "security/openssl.h"
#include "security/refresher.h"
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
    struct buffer document;     /* of the current keys; only the fetching thread uses it */
    struct refresher refresher; /* its lock guards the rest */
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
    pthread_mutex_lock(&cache->refresher.lock);
    struct jwks *old = cache->keys;
    cache->keys = keys;
    pthread_mutex_unlock(&cache->refresher.lock);
    if (old != NULL) {
        log_info("security", "Loaded changed keys from %s.", cache->endpoint.key);
    }
    jwks_free(old);
    return true;
}

/* A demand that arrives during a fetch gets the next one, because its key may be newer. */
static uint64_t refresh(struct refresher *refresher)
{
    struct key_cache *cache = container_of(refresher, struct key_cache, refresher);
    uint64_t demands = cache->demands;
    struct security_failure failure = {0};
    pthread_mutex_unlock(&refresher->lock);
    bool has_failed = !fetch(cache, &failure) && !atomic_load(&cache->endpoint.is_cancelled);
    if (has_failed) {
        problem_hold(PROBLEM_OAUTH_REFRESH, ABOUT(cache, VIEW_LITERAL("keys")),
                     "Cannot refresh the keys; keeping the previous ones. %s", failure.text);
    } else {
        problem_clear(PROBLEM_OAUTH_REFRESH, cache);
    }
    pthread_mutex_lock(&refresher->lock);
    cache->served_demands = demands;
    bool is_sooner = has_failed && cache->refresh_ms > FAILURE_INTERVAL_MS;
    return demands < cache->demands
               ? 0
               : (uint64_t)(is_sooner ? FAILURE_INTERVAL_MS : cache->refresh_ms);
}

static bool start_refreshing(struct key_cache *cache, struct security_failure *failure)
{
    assert(cache->keys != NULL);
    if (cache->endpoint.path != NULL && cache->refresh_ms > FILE_INTERVAL_MS) {
        cache->refresh_ms = FILE_INTERVAL_MS;
    }
    pthread_mutex_lock(&cache->refresher.lock);
    bool has_started = refresher_schedule(&cache->refresher, (uint64_t)cache->refresh_ms, failure);
    pthread_mutex_unlock(&cache->refresher.lock);
    return has_started;
}

struct key_cache *key_cache_open(struct sasl_setting url, const struct sasl_settings *settings,
                                 struct security_failure *failure)
{
    struct key_cache *cache = memory_new_zero(1, sizeof *cache);
    refresher_init(&cache->refresher, refresh, &cache->endpoint.is_cancelled);
    cache->refresh_ms = 3600000;
    cache->endpoint.token_path =
        setting_copy(setting_of(settings, "ottla.oauth.jwks.token.file"), NULL);
    if (openssl_load(failure) &&
        setting_number(setting_of(settings, "sasl.oauthbearer.jwks.endpoint.refresh.ms"), 1,
                       &cache->refresh_ms, failure) &&
        oauth_endpoint_open(
            &cache->endpoint, url, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", settings, failure) &&
        fetch(cache, failure) && start_refreshing(cache, failure)) {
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
    refresher_free(&cache->refresher);
    jwks_free(cache->keys);
    buffer_free(&cache->document);
    oauth_endpoint_free(&cache->endpoint);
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
        refresher_schedule(&cache->refresher, 0,
                           &(struct security_failure){0}); /* it has its thread */
    }
    uint64_t demand = cache->demands;
    assert(demand > 0 && cache->served_demands <= demand);
    bool is_pending = cache->served_demands < demand;
    while (cache->served_demands < demand &&
           refresher_wait_until(&cache->refresher, cache->demanded_ms + DEMAND_WAIT_MS)) {
    }
    return is_pending && cache->served_demands >= demand;
}

bool key_cache_verify(struct key_cache *cache, const struct jwt *jwt,
                      struct security_failure *failure)
{
    assert(cache->refresher.has_thread);
    pthread_mutex_lock(&cache->refresher.lock);
    enum jwks_verdict verdict = jwks_verify(cache->keys, jwt, failure);
    if (verdict == JWKS_UNKNOWN_KEY && demand_fetch(cache)) {
        verdict = jwks_verify(cache->keys, jwt, failure);
    }
    pthread_mutex_unlock(&cache->refresher.lock);
    return verdict == JWKS_VALID;
}
