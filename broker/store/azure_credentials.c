/* The instance metadata service is contacted only if a key has its URL. */
#include "broker/store/azure_credentials.h"

#include <jansson.h>
#include <string.h>

#include "base/base64.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/config/value.h"
#include "io/clock.h"

#define RESOURCE "https%3A%2F%2Fstorage.azure.com%2F"
#define ASSERTION_TYPE "urn%3Aietf%3Aparams%3Aoauth%3Aclient-assertion-type%3Ajwt-bearer"

static const char *setting(struct credential_lookup *lookup, enum config_key key)
{
    return remote_key(lookup->cache->config, key, &lookup->arena);
}

static enum status take(struct credential_lookup *lookup, const char *key, const char *sas)
{
    struct store_credentials *found = &lookup->found;
    if (key != NULL) {
        credential_copy(found->secret, sizeof found->secret, view_text(key));
    } else if (sas != NULL) {
        credential_copy(found->token, sizeof found->token, view_text(sas + (sas[0] == '?')));
    }
    return key != NULL || sas != NULL ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status from_keys(struct credential_lookup *lookup)
{
    return take(lookup, setting(lookup, CONFIG_OTTLA_REMOTE_AZURE_ACCOUNT_KEY),
                setting(lookup, CONFIG_OTTLA_REMOTE_AZURE_SAS_TOKEN));
}

static enum status from_environment(struct credential_lookup *lookup)
{
    return take(lookup, store_variable("AZURE_STORAGE_KEY", NULL),
                store_variable("AZURE_STORAGE_SAS_TOKEN", NULL));
}

/* A further parameter of a query or form; empty without a client id. */
static const char *client_parameter(struct credential_lookup *lookup)
{
    const char *id = setting(lookup, CONFIG_OTTLA_REMOTE_AZURE_CLIENT_ID);
    id = id != NULL ? id : store_variable("AZURE_CLIENT_ID", NULL);
    return id == NULL ? ""
                      : ARENA_TEXT(&lookup->arena, "&client_id=%s",
                                   store_http_encode(&lookup->arena, view_text(id)));
}

/* Instance metadata has the lifetime as a string. Of an error only the number is reported, because
 * its text may quote the assertion. */
static enum status request_token(struct credential_lookup *lookup, struct http_client_call call)
{
    struct store_credentials *found = &lookup->found;
    enum status status = credential_request(lookup, call);
    json_t *json =
        json_loadb((const char *)lookup->response.data, lookup->response.length, 0, NULL);
    json_t *lifetime = json_object_get(json, "expires_in");
    json_int_t code = json_integer_value(json_array_get(json_object_get(json, "error_codes"), 0));
    int64_t seconds = json_integer_value(lifetime);
    if (json_is_string(lifetime)) {
        config_number_parse(view_text(json_string_value(lifetime)), &seconds);
    }
    credential_copy(found->token, sizeof found->token,
                    view_text(json_string_value(json_object_get(json, "access_token"))));
    found->is_bearer = true;
    found->expires_ms = seconds > 0 && seconds < INT32_MAX ? clock_wall_ms() + seconds * 1000 : 0;
    json_decref(json);
    if (status != STATUS_OK && code != 0) {
        store_fail(&lookup->error, status, "%s, AADSTS%lld", lookup->error.text, (long long)code);
    }
    return status;
}

static const char *url_below(struct arena *arena, const char *base, const char *path)
{
    return ARENA_TEXT(arena, "%s%s%s", base, base[strlen(base) - 1] == '/' ? "" : "/", path);
}

static enum status from_workload(struct credential_lookup *lookup)
{
    struct arena *arena = &lookup->arena;
    const char *path = store_variable("AZURE_FEDERATED_TOKEN_FILE", NULL);
    const char *tenant = store_variable("AZURE_TENANT_ID", NULL);
    const char *client = client_parameter(lookup);
    struct view assertion;
    enum status status =
        path == NULL ? STATUS_NOT_FOUND : credential_read_file(lookup, path, &assertion);
    if (status != STATUS_OK) {
        return status;
    }
    if (tenant == NULL || client[0] == '\0') {
        return store_fail(&lookup->error, STATUS_INVALID,
                          "it needs AZURE_TENANT_ID and AZURE_CLIENT_ID");
    }
    const char *host = store_variable("AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com");
    const char *url = url_below(arena, host, ARENA_TEXT(arena, "%s/oauth2/v2.0/token", tenant));
    struct view form =
        arena_format(arena,
                     "grant_type=client_credentials&scope=%s.default%s"
                     "&client_assertion_type=%s&client_assertion=%s",
                     RESOURCE, client, ASSERTION_TYPE, store_http_encode(arena, assertion));
    return request_token(lookup, (struct http_client_call){"POST", url, .body = form});
}

static enum status from_instance(struct credential_lookup *lookup)
{
    const char *base = setting(lookup, CONFIG_OTTLA_REMOTE_AZURE_METADATA_URL);
    if (base == NULL) {
        return STATUS_NOT_FOUND;
    }
    const char *path = ARENA_TEXT(
        &lookup->arena, "metadata/identity/oauth2/token?api-version=2018-02-01&resource=%s%s",
        RESOURCE, client_parameter(lookup));
    const char *url = url_below(&lookup->arena, base, path);
    return request_token(lookup, (struct http_client_call){"GET", url, {"Metadata: true"}});
}

static const char *fault_of(const struct store_credentials *found)
{
    if (found->secret[0] != '\0') {
        struct arena arena;
        struct view key;
        arena_init(&arena, SIZE_MAX / 2);
        bool is_key = base64_decode(&arena, view_text(found->secret), &key) && key.length > 0;
        arena_free(&arena);
        return is_key ? NULL : "the account key is not base64";
    }
    if (found->token[0] == '\0' || !credentials_are_printable(found)) {
        return "the token is missing, malformed or too long";
    }
    bool is_query = strstr(found->token, "sig=") != NULL && strpbrk(found->token, " ?#") == NULL;
    return found->is_bearer || is_query ? NULL : "a SAS token is the query of a URL, with sig=";
}

static const struct credential_source sources[] = {
    {from_keys, "the configuration"},
    {from_instance, "the managed identity"},
    {from_environment, "the environment"},
    {from_workload, "the workload identity"},
    {0},
};

const struct credential_provider azure_credentials = {
    "Azure", sources, fault_of,
    "ottla.remote.azure.account.key, .sas.token or .metadata.url, or use a workload identity"};
