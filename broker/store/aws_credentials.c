/* Each source returns STATUS_NOT_FOUND if it is not set. No link-local address is contacted
 * unless a key or a variable asks for it. */
#include "broker/store/aws_credentials.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/list.h"
#include "base/log.h"
#include "base/view_split.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/config/value.h"
#include "broker/store/xml.h"
#include "io/clock.h"
#include "io/config_file.h"
#include "io/file.h"
#include "io/kept_files.h"

/* Credentials may also be revoked, so REFRESH_MS applies however late they expire. */
enum { REFRESH_MS = 3 * 60 * 1000, RETRY_MS = 5000, MIN_REFRESH_MS = 1000 };
enum { RESPONSE_BYTES = 65536, TIME_BYTES = 64 };

#define ECS_AGENT_URL "http://169.254.170.2"

struct lookup {
    struct aws_credential_cache *cache;
    struct arena arena;
    struct buffer response;
    struct aws_credentials found;
    struct store_error error;
};

const char *aws_variable(const char *name, const char *fallback)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : fallback;
}

/* A value that is too long becomes one that is_printable rejects. */
static void copy(char *to, size_t size, struct view value)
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

static enum status take(struct lookup *lookup, const char *key_id, const char *secret,
                        const char *token)
{
    struct aws_credentials *found = &lookup->found;
    copy(found->key_id, sizeof found->key_id, view_text(key_id));
    copy(found->secret, sizeof found->secret, view_text(secret));
    copy(found->token, sizeof found->token, view_text(token));
    return key_id != NULL || secret != NULL ? STATUS_OK : STATUS_NOT_FOUND;
}

/* An RFC 3339 time in milliseconds, without its fraction. 0 if it is null or malformed. */
static int64_t parse_expiration(const char *text)
{
    struct tm parts = {0};
    struct tm zone = {0};
    const char *rest = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) : NULL;
    if (rest == NULL || strptime(rest + strspn(rest, ".0123456789"), "%z", &zone) == NULL) {
        return 0;
    }
    return ((int64_t)timegm(&parts) - zone.tm_gmtoff) * 1000;
}

static enum status from_keys(struct lookup *lookup)
{
    const struct config *config = lookup->cache->config;
    return take(lookup, remote_key(config, CONFIG_OTTLA_REMOTE_S3_ACCESS_KEY_ID, &lookup->arena),
                remote_key(config, CONFIG_OTTLA_REMOTE_S3_SECRET_ACCESS_KEY, &lookup->arena),
                remote_key(config, CONFIG_OTTLA_REMOTE_S3_SESSION_TOKEN, &lookup->arena));
}

static enum status from_environment(struct lookup *lookup)
{
    return take(lookup, aws_variable("AWS_ACCESS_KEY_ID", NULL),
                aws_variable("AWS_SECRET_ACCESS_KEY", NULL),
                aws_variable("AWS_SESSION_TOKEN", NULL));
}

static enum status read_file(struct lookup *lookup, const char *path, struct view *text)
{
    struct view why = VIEW_EMPTY;
    if (config_file_read(kept_files_path(path), &lookup->arena, text, &why) != STATUS_OK) {
        return store_fail(&lookup->error, STATUS_IO, "%.*s", VIEW_PRINT(why));
    }
    *text = config_trim(*text);
    return STATUS_OK;
}

static enum status request(struct lookup *lookup, struct http_client_call call)
{
    assert(call.headers[1] == NULL);
    if (call.headers[0] != NULL && !is_printable(call.headers[0])) {
        return store_fail(&lookup->error, STATUS_INVALID, "the token has a control character");
    }
    call.max_bytes = RESPONSE_BYTES;
    call.response = &lookup->response;
    enum status status = aws_http_run(lookup->cache->http, &call, &lookup->error);
    if (status == STATUS_OK && call.status != 200) {
        status = aws_http_failure(&call, &lookup->error);
    }
    return status == STATUS_OK ? status : STATUS_IO;
}

static enum status from_web_identity(struct lookup *lookup)
{
    struct arena *arena = &lookup->arena;
    struct aws_credentials *found = &lookup->found;
    const char *path = aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL);
    struct view token;
    enum status status = path == NULL ? STATUS_NOT_FOUND : read_file(lookup, path, &token);
    if (status != STATUS_OK) {
        return status;
    }
    const char *url = ARENA_TEXT(arena, "https://sts.%s.amazonaws.com/", lookup->cache->region);
    struct view form = arena_format(
        arena,
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s"
        "&WebIdentityToken=%s",
        aws_http_encode(arena, view_text(aws_variable("AWS_ROLE_ARN", ""))),
        aws_http_encode(arena, view_text(aws_variable("AWS_ROLE_SESSION_NAME", "ottla"))),
        aws_http_encode(arena, token));
    url = aws_variable("AWS_ENDPOINT_URL_STS", aws_variable("AWS_ENDPOINT_URL", url));
    status = request(lookup, (struct http_client_call){"POST", url, .body = form});
    struct view xml = buffer_view(&lookup->response);
    xml_find(xml, "/Credentials/AccessKeyId", found->key_id, sizeof found->key_id);
    xml_find(xml, "/Credentials/SecretAccessKey", found->secret, sizeof found->secret);
    xml_find(xml, "/Credentials/SessionToken", found->token, sizeof found->token);
    char expiration[TIME_BYTES] = "";
    xml_find(xml, "/Credentials/Expiration", expiration, sizeof expiration);
    found->expires_ms = parse_expiration(expiration);
    return status;
}

/* Takes the text before the separator, or all of it, off the front. */
static struct view take_until(struct view *text, char separator)
{
    return config_trim(view_take_field(text, separator));
}

bool aws_credentials_parse(struct view text, const char *profile,
                           struct aws_credentials *credentials)
{
    bool is_inside = false;
    assert(credentials->key_id[0] == '\0');
    while (text.length > 0) {
        struct view line = take_until(&text, '\n');
        if (line.length > 0 && line.data[0] == '[') {
            take_until(&line, '[');
            is_inside = view_is(take_until(&line, ']'), profile);
        }
        struct view name = is_inside && line.length > 0 ? take_until(&line, '=') : VIEW_EMPTY;
        if (view_is(name, "aws_access_key_id")) {
            copy(credentials->key_id, sizeof credentials->key_id, line);
        } else if (view_is(name, "aws_secret_access_key")) {
            copy(credentials->secret, sizeof credentials->secret, line);
        } else if (view_is(name, "aws_session_token")) {
            copy(credentials->token, sizeof credentials->token, line);
        }
    }
    return credentials->key_id[0] != '\0';
}

static enum status from_file(struct lookup *lookup)
{
    const char *usual = ARENA_TEXT(&lookup->arena, "%s/.aws/credentials", aws_variable("HOME", ""));
    const char *path = aws_variable("AWS_SHARED_CREDENTIALS_FILE", usual);
    const char *profile = aws_variable("AWS_PROFILE", "default");
    struct view text;
    enum status status = path == usual && config_file_is_absent(path)
                             ? STATUS_NOT_FOUND
                             : read_file(lookup, path, &text);
    if (status == STATUS_OK && !aws_credentials_parse(text, profile, &lookup->found)) {
        return store_fail(&lookup->error, STATUS_INVALID, "%s has no aws_access_key_id in [%s]",
                          path, profile);
    }
    return status;
}

static enum status request_json(struct lookup *lookup, const char *url, const char *header)
{
    enum status status = request(lookup, (struct http_client_call){"GET", url, {header}});
    struct view body = buffer_view(&lookup->response);
    json_t *json = json_loadb((const char *)body.data, body.length, 0, NULL);
    take(lookup, json_string_value(json_object_get(json, "AccessKeyId")),
         json_string_value(json_object_get(json, "SecretAccessKey")),
         json_string_value(json_object_get(json, "Token")));
    lookup->found.expires_ms =
        parse_expiration(json_string_value(json_object_get(json, "Expiration")));
    json_decref(json);
    return status;
}

static const char *header_of(struct lookup *lookup, const char *name, struct view value)
{
    return ARENA_TEXT(&lookup->arena, "%s: %.*s", name, (int)value.length,
                      (const char *)value.data);
}

static enum status request_container(struct lookup *lookup, const char *url)
{
    const char *path = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    struct view token = view_text(aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", ""));
    enum status status = path != NULL ? read_file(lookup, path, &token) : STATUS_OK;
    return status == STATUS_OK
               ? request_json(lookup, url, header_of(lookup, "Authorization", token))
               : status;
}

static enum status from_container(struct lookup *lookup)
{
    const char *url = aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL);
    return url != NULL ? request_container(lookup, url) : STATUS_NOT_FOUND;
}

static enum status from_task_role(struct lookup *lookup)
{
    const char *path = aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
    const char *agent = aws_variable("AWS_CONTAINER_SERVICE_ENDPOINT", ECS_AGENT_URL);
    if (path == NULL) {
        return STATUS_NOT_FOUND;
    }
    return path[0] == '/'
               ? request_container(lookup, ARENA_TEXT(&lookup->arena, "%s%s", agent, path))
               : store_fail(&lookup->error, STATUS_INVALID,
                            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with a slash");
}

/* IMDSv2: a session token, the name of the role, and then its credentials. */
static enum status from_instance(struct lookup *lookup)
{
    struct arena *arena = &lookup->arena;
    const char *base =
        remote_key(lookup->cache->config, CONFIG_OTTLA_REMOTE_S3_METADATA_URL, arena);
    if (base == NULL) {
        return STATUS_NOT_FOUND;
    }
    const struct http_client_call login = {"PUT",
                                           ARENA_TEXT(arena, "%s/latest/api/token", base),
                                           {"X-aws-ec2-metadata-token-ttl-seconds: 300"},
                                           VIEW_EMPTY};
    enum status status = request(lookup, login);
    const char *header =
        header_of(lookup, "X-aws-ec2-metadata-token", buffer_view(&lookup->response));
    const char *roles = ARENA_TEXT(arena, "%s/latest/meta-data/iam/security-credentials/", base);
    status = status == STATUS_OK
                 ? request(lookup, (struct http_client_call){"GET", roles, {header}})
                 : status;
    struct view role = config_trim(buffer_view(&lookup->response));
    return status == STATUS_OK
               ? request_json(lookup, ARENA_TEXT(arena, "%s%.*s", roles, VIEW_PRINT(role)), header)
               : status;
}

static enum status search(struct lookup *lookup)
{
    static const struct {
        enum status (*read)(struct lookup *lookup);
        const char *name;
    } sources[] = {
        {from_keys, "the configuration"},
        {from_environment, "the environment"},
        {from_web_identity, "web identity"},
        {from_file, "the credentials file"},
        {from_container, "the container's endpoint"},
        {from_instance, "instance metadata"},
        {from_task_role, "the ECS task role"},
    };
    struct aws_credentials *found = &lookup->found;
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        *found = (struct aws_credentials){.source = sources[i].name};
        enum status status = sources[i].read(lookup);
        if (status == STATUS_OK && found->key_id[0] != '\0' && found->secret[0] != '\0' &&
            is_printable(found->key_id) && is_printable(found->secret) &&
            is_printable(found->token)) {
            return STATUS_OK;
        }
        if (status != STATUS_NOT_FOUND) {
            return store_fail(
                &lookup->error, STATUS_IO, "no credentials from %s: %s", found->source,
                status == STATUS_OK ? "the key id or the secret is missing or malformed"
                                    : lookup->error.text);
        }
    }
    return store_fail(&lookup->error, STATUS_IO,
                      "no credentials; set ottla.remote.s3.access.key.id and "
                      "ottla.remote.s3.secret.access.key, or AWS's environment variables");
}

/* Half of the remaining lifetime, within bounds. Instance metadata keeps serving expired
 * credentials during an outage, in which AWS accepts them. */
static int64_t refresh_delay_ms(const struct aws_credentials *current, int64_t max_ms)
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
    struct aws_credential_cache *cache =
        container_of(refresher, struct aws_credential_cache, refresher);
    struct lookup lookup = {cache};
    pthread_mutex_unlock(&refresher->lock);
    arena_init(&lookup.arena, SIZE_MAX / 2);
    bool is_found = search(&lookup) == STATUS_OK;
    buffer_free(&lookup.response);
    arena_free(&lookup.arena);
    if (!is_found && cache->current.source != NULL && !atomic_load(refresher->is_cancelled) &&
        strcmp(lookup.error.text, cache->failure.text) != 0) {
        log_warn("remote", "Cannot refresh the S3 credentials; keeping the previous ones: %s.",
                 lookup.error.text);
    }
    pthread_mutex_lock(&refresher->lock);
    if (is_found) {
        cache->current = lookup.found;
    }
    cache->failure = lookup.error;
    return (uint64_t)refresh_delay_ms(&cache->current, is_found ? REFRESH_MS : RETRY_MS);
}

void aws_credentials_init(struct aws_credential_cache *cache, const struct config *config,
                          struct http_client *http, atomic_bool *is_cancelled)
{
    *cache = (struct aws_credential_cache){.config = config, .http = http};
    refresher_init(&cache->refresher, refresh, is_cancelled);
}

bool aws_credentials_may_use_https(const struct config *config)
{
    return aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL) != NULL ||
           http_tls_is_https(getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) ||
           http_tls_is_https(getenv("AWS_CONTAINER_SERVICE_ENDPOINT")) ||
           http_tls_is_https(config_string(config, CONFIG_OTTLA_REMOTE_S3_METADATA_URL));
}

enum status aws_credentials_get(struct aws_credential_cache *cache,
                                struct aws_credentials *credentials, struct store_error *error)
{
    struct security_failure failure;
    assert(cache->config != NULL && cache->region != NULL);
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
