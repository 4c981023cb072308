/* The search through a provider's sources, and the schedule of its repetition. */
#include "broker/store/credentials.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "broker/config/value.h"
#include "io/clock.h"
#include "io/config_file.h"
#include "io/kept_files.h"
#include "io/problems.h"

/* Credentials may also be revoked, so REFRESH_MS applies however late they expire. */
enum { REFRESH_MS = 3 * 60 * 1000, RETRY_MS = 5000, MIN_REFRESH_MS = 1000 };
enum { RESPONSE_BYTES = 65536 };

const char *store_variable(const char *name, const char *fallback)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : fallback;
}

void credential_copy(char *to, size_t size, struct view value)
{
    value = value.length > 0 ? config_trim(value) : VIEW_EMPTY;
    value = value.length < size ? value : VIEW_LITERAL("\n");
    assert(value.length < size);
    memcpy(to, value.data, value.length);
    to[value.length] = '\0';
}

static bool is_printable(const char *text)
{
    while ((unsigned char)*text >= ' ') {
        text++;
    }
    return *text == '\0';
}

enum status credential_read_file(struct credential_lookup *lookup, const char *path,
                                 struct view *text)
{
    struct view why = VIEW_EMPTY;
    if (config_file_read(kept_files_path(path), &lookup->arena, text, &why) != STATUS_OK) {
        return store_fail(&lookup->error, STATUS_IO, "%.*s", VIEW_PRINT(why));
    }
    *text = config_trim(*text);
    return STATUS_OK;
}

enum status credential_request(struct credential_lookup *lookup, struct http_client_call call)
{
    assert(call.headers[1] == NULL);
    if (call.headers[0] != NULL && !is_printable(call.headers[0])) {
        return store_fail(&lookup->error, STATUS_INVALID, "the token has a control character");
    }
    call.max_bytes = RESPONSE_BYTES;
    call.response = &lookup->response;
    enum status status = store_http_run(lookup->cache->http, &call, &lookup->error);
    if (status == STATUS_OK && call.status != 200) {
        status = store_http_failure(&call, &lookup->error);
    }
    return status == STATUS_OK ? status : STATUS_IO;
}

bool credentials_are_printable(const struct store_credentials *found)
{
    return is_printable(found->key_id) && is_printable(found->secret) && is_printable(found->token);
}

static enum status search(struct credential_lookup *lookup)
{
    const struct credential_provider *provider = lookup->cache->provider;
    for (const struct credential_source *source = provider->sources; source->read != NULL;
         source++) {
        lookup->found = (struct store_credentials){.source = source->name};
        enum status status = source->read(lookup);
        const char *fault =
            status == STATUS_OK ? provider->fault_of(&lookup->found) : lookup->error.text;
        if (fault == NULL) {
            return STATUS_OK;
        }
        if (status != STATUS_NOT_FOUND) {
            return store_fail(&lookup->error, STATUS_IO, "no credentials from %s: %s", source->name,
                              fault);
        }
    }
    return store_fail(&lookup->error, STATUS_IO, "no credentials; set %s", provider->settings);
}

/* Half of the remaining lifetime, within bounds. Instance metadata keeps serving expired
 * credentials during an outage, in which AWS accepts them. */
static int64_t refresh_delay_ms(const struct store_credentials *current, int64_t max_ms)
{
    int64_t half_ms = (current->expires_ms - clock_wall_ms()) / 2;
    if (current->expires_ms == 0 || half_ms > max_ms) {
        return max_ms;
    }
    if (half_ms < 0) {
        return RETRY_MS;
    }
    return half_ms > MIN_REFRESH_MS ? half_ms : MIN_REFRESH_MS;
}

static uint64_t refresh(struct refresher *refresher)
{
    struct credential_cache *cache = container_of(refresher, struct credential_cache, refresher);
    struct credential_lookup lookup = {cache};
    pthread_mutex_unlock(&refresher->lock);
    arena_init(&lookup.arena, SIZE_MAX / 2);
    bool is_found = search(&lookup) == STATUS_OK;
    buffer_free(&lookup.response);
    arena_free(&lookup.arena);
    if (!is_found && cache->current.source != NULL && !atomic_load(refresher->is_cancelled)) {
        problem_hold(PROBLEM_STORE_CREDENTIALS, ABOUT(cache, view_text(cache->provider->name)),
                     "Cannot refresh the %s credentials; keeping the previous ones: %s.",
                     cache->provider->name, lookup.error.text);
    }
    pthread_mutex_lock(&refresher->lock);
    if (is_found) {
        cache->current = lookup.found;
        problem_clear(PROBLEM_STORE_CREDENTIALS, cache);
    }
    cache->failure = lookup.error;
    return (uint64_t)refresh_delay_ms(&cache->current, is_found ? REFRESH_MS : RETRY_MS);
}

void credentials_init(struct credential_cache *cache, atomic_bool *is_cancelled)
{
    refresher_init(&cache->refresher, refresh, is_cancelled);
}

enum status credentials_get(struct credential_cache *cache, struct store_credentials *credentials,
                            struct store_error *error)
{
    struct security_failure failure;
    pthread_mutex_lock(&cache->refresher.lock);
    bool has_tried = cache->refresher.fetches > 0 || refresher_wait(&cache->refresher, &failure);
    *credentials = cache->current;
    if (!has_tried) {
        store_fail(error, STATUS_IO, "no credentials: %s", failure.text);
    } else if (credentials->source == NULL) {
        *error = cache->failure;
    }
    pthread_mutex_unlock(&cache->refresher.lock);
    return credentials->source != NULL ? STATUS_OK : STATUS_IO;
}
