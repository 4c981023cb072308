/* The refresh token is written first: it has replaced the old one at the provider. */
#include "security/oauth/saved_login.h"

#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>

#include "io/clock.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "security/setting.h"

enum { LOCK_WAIT_MS = 45000, LOCK_STEP_MS = 20, LIFE_PARTS = 5 };

struct sibling {
    char path[FILE_PATH_MAX];
};

static struct sibling sibling_of(const char *path, const char *suffix)
{
    struct sibling sibling;
    (void)snprintf(sibling.path, sizeof sibling.path, "%s%s", path, suffix);
    return sibling;
}

struct oidc *saved_login_open(const struct sasl_settings *settings,
                              struct security_failure *failure)
{
    struct sasl_setting issuer = setting_of(settings, SAVED_LOGIN_KEYS "issuer");
    failure->text[0] = '\0';
    return issuer.value != NULL ? oidc_open(issuer, SAVED_LOGIN_KEYS, settings, failure) : NULL;
}

static bool write_secret(const char *path, const char *text, struct security_failure *failure)
{
    mode_t mask = umask(S_IRWXG | S_IRWXO);
    enum status status = file_replace(path, view_text(text), true);
    umask(mask);
    return status == STATUS_OK ||
           security_fail(failure, "cannot write %s: %s", path, status_text(status));
}

/* Without a new refresh token, the one that is stored stays. */
static bool store(const char *path, const json_t *tokens, struct security_failure *failure)
{
    const char *refresh = json_string_value(json_object_get(tokens, "refresh_token"));
    return (refresh == NULL || write_secret(sibling_of(path, ".refresh").path, refresh, failure)) &&
           write_secret(path, json_string_value(json_object_get(tokens, "token")), failure);
}

static bool lock(const char *path, struct file **file, struct security_failure *failure)
{
    uint64_t end_ms = clock_monotonic_ms() + LOCK_WAIT_MS;
    enum status status;
    while ((status = file_lock(sibling_of(path, ".lock").path, file)) == STATUS_BUSY &&
           clock_monotonic_ms() < end_ms) {
        poll(NULL, 0, LOCK_STEP_MS);
    }
    return status == STATUS_OK ||
           security_fail(failure, "cannot lock %s.lock: %s", path, status_text(status));
}

bool saved_login_store(const char *path, const json_t *tokens, struct security_failure *failure)
{
    struct file *file;
    if (!lock(path, &file, failure)) {
        return false;
    }
    /* The last person's refresh token must not replace this one's token. */
    bool is_stored = write_secret(sibling_of(path, ".refresh").path, "", failure) &&
                     store(path, tokens, failure);
    file_unref(file);
    return is_stored;
}

enum token_age { TOKEN_FRESH, TOKEN_OLD, TOKEN_EXPIRED };

static enum token_age age_of(const char *path)
{
    struct security_failure ignored;
    struct buffer text = {0};
    struct jwt jwt;
    int64_t now_ms = clock_wall_ms();
    int64_t issued_ms = now_ms;
    int64_t end_ms = 0;
    if (file_read_whole(path, JWT_MAX_BYTES, &text) == STATUS_OK) {
        if (jwt_parse(buffer_view(&text), &jwt, &ignored) && jwt_time(&jwt, "exp", &end_ms)) {
            jwt_time(&jwt, "iat", &issued_ms);
        }
        jwt_free(&jwt);
    }
    buffer_free(&text);
    if (end_ms <= now_ms) {
        return TOKEN_EXPIRED;
    }
    return end_ms - now_ms < (end_ms - issued_ms) / LIFE_PARTS ? TOKEN_OLD : TOKEN_FRESH;
}

static bool fetch(const struct oidc *oidc, const char *path, struct oidc_call *call)
{
    struct buffer refresh = {0};
    enum status status =
        file_read_whole(sibling_of(path, ".refresh").path, JWT_MAX_BYTES, &refresh);
    json_t *tokens = NULL;
    if (status == STATUS_OK && refresh.length > 0) {
        buffer_append(&refresh, "", 1);
        tokens = oidc_refresh(oidc, (const char *)refresh.data, call);
    } else {
        security_fail(&call->failure, "there is no refresh token");
    }
    bool is_stored = tokens != NULL && store(path, tokens, &call->failure);
    json_decref(tokens);
    buffer_free(&refresh);
    return is_stored;
}

bool saved_login_refresh(const struct oidc *oidc, const char *path, const atomic_bool *is_cancelled,
                         struct security_failure *failure)
{
    struct oidc_call call = {is_cancelled};
    struct file *file;
    bool is_fresh = age_of(path) == TOKEN_FRESH;
    if (!is_fresh && lock(path, &file, &call.failure)) {
        is_fresh = age_of(path) == TOKEN_FRESH || fetch(oidc, path, &call);
        file_unref(file);
    }
    return is_fresh || age_of(path) == TOKEN_OLD ||
           security_fail(failure, "the sign-in has expired; run `ottla login` again (%s)",
                         call.failure.text);
}

bool saved_login_remove(const char *path)
{
    static const char *const suffixes[] = {".refresh", "", ".lock"};
    bool is_removed = true;
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        enum status status = file_remove(sibling_of(path, suffixes[i]).path);
        is_removed = is_removed && (status == STATUS_OK || status == STATUS_NOT_FOUND);
    }
    return is_removed;
}
