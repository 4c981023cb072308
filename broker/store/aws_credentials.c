/* No link-local address is contacted unless a key or a variable asks for it. */
#include "broker/store/aws_credentials.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/moment.h"
#include "base/view_split.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/config/value.h"
#include "broker/store/xml.h"
#include "io/config_file.h"

enum { TIME_BYTES = 64 };

#define ECS_AGENT_URL "http://169.254.170.2"

static enum status take(struct credential_lookup *lookup, const char *key_id, const char *secret,
                        const char *token)
{
    struct store_credentials *found = &lookup->found;
    credential_copy(found->key_id, sizeof found->key_id, view_text(key_id));
    credential_copy(found->secret, sizeof found->secret, view_text(secret));
    credential_copy(found->token, sizeof found->token, view_text(token));
    return key_id != NULL || secret != NULL ? STATUS_OK : STATUS_NOT_FOUND;
}

/* 0 if the time is null or malformed. */
static int64_t parse_expiration(const char *text)
{
    int64_t at_ms;
    return text != NULL && moment_parse_time(text, &at_ms) ? at_ms : 0;
}

static enum status from_keys(struct credential_lookup *lookup)
{
    const struct config *config = lookup->cache->config;
    return take(lookup, remote_key(config, CONFIG_OTTLA_REMOTE_S3_ACCESS_KEY_ID, &lookup->arena),
                remote_key(config, CONFIG_OTTLA_REMOTE_S3_SECRET_ACCESS_KEY, &lookup->arena),
                remote_key(config, CONFIG_OTTLA_REMOTE_S3_SESSION_TOKEN, &lookup->arena));
}

static enum status from_environment(struct credential_lookup *lookup)
{
    return take(lookup, store_variable("AWS_ACCESS_KEY_ID", NULL),
                store_variable("AWS_SECRET_ACCESS_KEY", NULL),
                store_variable("AWS_SESSION_TOKEN", NULL));
}

static enum status from_web_identity(struct credential_lookup *lookup)
{
    struct arena *arena = &lookup->arena;
    struct store_credentials *found = &lookup->found;
    const char *path = store_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL);
    struct view token;
    enum status status =
        path == NULL ? STATUS_NOT_FOUND : credential_read_file(lookup, path, &token);
    if (status != STATUS_OK) {
        return status;
    }
    const char *url = ARENA_TEXT(arena, "https://sts.%s.amazonaws.com/", lookup->cache->region);
    struct view form = arena_format(
        arena,
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s"
        "&WebIdentityToken=%s",
        store_http_encode(arena, view_text(store_variable("AWS_ROLE_ARN", ""))),
        store_http_encode(arena, view_text(store_variable("AWS_ROLE_SESSION_NAME", "ottla"))),
        store_http_encode(arena, token));
    url = store_variable("AWS_ENDPOINT_URL_STS", store_variable("AWS_ENDPOINT_URL", url));
    status = credential_request(lookup, (struct http_client_call){"POST", url, .body = form});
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
                           struct store_credentials *credentials)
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
            credential_copy(credentials->key_id, sizeof credentials->key_id, line);
        } else if (view_is(name, "aws_secret_access_key")) {
            credential_copy(credentials->secret, sizeof credentials->secret, line);
        } else if (view_is(name, "aws_session_token")) {
            credential_copy(credentials->token, sizeof credentials->token, line);
        }
    }
    return credentials->key_id[0] != '\0';
}

static enum status from_file(struct credential_lookup *lookup)
{
    const char *usual =
        ARENA_TEXT(&lookup->arena, "%s/.aws/credentials", store_variable("HOME", ""));
    const char *path = store_variable("AWS_SHARED_CREDENTIALS_FILE", usual);
    const char *profile = store_variable("AWS_PROFILE", "default");
    struct view text;
    enum status status = path == usual && config_file_is_absent(path)
                             ? STATUS_NOT_FOUND
                             : credential_read_file(lookup, path, &text);
    if (status == STATUS_OK && !aws_credentials_parse(text, profile, &lookup->found)) {
        return store_fail(&lookup->error, STATUS_INVALID, "%s has no aws_access_key_id in [%s]",
                          path, profile);
    }
    return status;
}

static enum status request_json(struct credential_lookup *lookup, const char *url,
                                const char *header)
{
    enum status status =
        credential_request(lookup, (struct http_client_call){"GET", url, {header}});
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

static const char *header_of(struct credential_lookup *lookup, const char *name, struct view value)
{
    return ARENA_TEXT(&lookup->arena, "%s: %.*s", name, (int)value.length,
                      (const char *)value.data);
}

static enum status request_container(struct credential_lookup *lookup, const char *url)
{
    const char *path = store_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    struct view token = view_text(store_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", ""));
    enum status status = path != NULL ? credential_read_file(lookup, path, &token) : STATUS_OK;
    return status == STATUS_OK
               ? request_json(lookup, url, header_of(lookup, "Authorization", token))
               : status;
}

static enum status from_container(struct credential_lookup *lookup)
{
    const char *url = store_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL);
    return url != NULL ? request_container(lookup, url) : STATUS_NOT_FOUND;
}

static enum status from_task_role(struct credential_lookup *lookup)
{
    const char *path = store_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
    const char *agent = store_variable("AWS_CONTAINER_SERVICE_ENDPOINT", ECS_AGENT_URL);
    if (path == NULL) {
        return STATUS_NOT_FOUND;
    }
    return path[0] == '/'
               ? request_container(lookup, ARENA_TEXT(&lookup->arena, "%s%s", agent, path))
               : store_fail(&lookup->error, STATUS_INVALID,
                            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with a slash");
}

/* IMDSv2: a session token, the name of the role, and then its credentials. */
static enum status from_instance(struct credential_lookup *lookup)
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
    enum status status = credential_request(lookup, login);
    const char *header =
        header_of(lookup, "X-aws-ec2-metadata-token", buffer_view(&lookup->response));
    const char *roles = ARENA_TEXT(arena, "%s/latest/meta-data/iam/security-credentials/", base);
    status = status == STATUS_OK
                 ? credential_request(lookup, (struct http_client_call){"GET", roles, {header}})
                 : status;
    struct view role = config_trim(buffer_view(&lookup->response));
    return status == STATUS_OK
               ? request_json(lookup, ARENA_TEXT(arena, "%s%.*s", roles, VIEW_PRINT(role)), header)
               : status;
}

static const char *fault_of(const struct store_credentials *found)
{
    return found->key_id[0] != '\0' && found->secret[0] != '\0' && credentials_are_printable(found)
               ? NULL
               : "the key id or the secret is missing or malformed";
}

static const struct credential_source sources[] = {
    {from_keys, "the configuration"},
    {from_environment, "the environment"},
    {from_web_identity, "web identity"},
    {from_file, "the credentials file"},
    {from_container, "the container's endpoint"},
    {from_instance, "instance metadata"},
    {from_task_role, "the ECS task role"},
    {0},
};

const struct credential_provider aws_credentials = {
    "S3", sources, fault_of,
    "ottla.remote.s3.access.key.id and ottla.remote.s3.secret.access.key, or AWS's environment "
    "variables"};

bool aws_credentials_may_use_https(const struct config *config)
{
    return store_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL) != NULL ||
           http_tls_is_https(getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) ||
           http_tls_is_https(getenv("AWS_CONTAINER_SERVICE_ENDPOINT")) ||
           http_tls_is_https(config_string(config, CONFIG_OTTLA_REMOTE_S3_METADATA_URL));
}
