/* Messages do not show a URL's password. */
#include "client/schemas/remote_registry.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "io/clock.h"
#include "schema/payload.h"
#include "security/http_client.h"

enum { CONNECT_MS = 5000, REQUEST_MS = 30000, RESPONSE_MAX_BYTES = 8 * 1024 * 1024 };

static const char *take_either(struct arena *arena, struct props *props, const char *key)
{
    const char *plain = props_take(props, key);
    const char *prefixed = props_take(props, text_format(arena, "schema.registry.%s", key));
    return prefixed != NULL ? prefixed : plain;
}

static void read_tls(struct arena *arena, struct props *props, struct remote_registry *registry)
{
    static const char bundle[] = "schema.registry.ssl.ca.location";
    struct tls_setting *settings = ARRAY_NEW(arena, props->count + 1, struct tls_setting);
    struct http_tls_keys keys = {"schema.registry.", settings,
                                 .bundle = {bundle, props_take(props, bundle)},
                                 .url_key = "schema.registry.url"};
    struct security_failure failure;
    EACH(url, registry->urls) {
        keys.has_https |= http_tls_is_https(*url);
    }
    EACH(prop, *props) {
        if (text_starts_with(prop->key, "schema.registry.ssl.") && !same_text(prop->key, bundle)) {
            settings[keys.count++] = (struct tls_setting){prop->key, text_trim(arena, prop->value)};
            prop->is_used = true;
        }
    }
    if (!http_tls_read(&keys, arena, &registry->tls, &failure)) {
        registry->error = text_format(arena, "%s", failure.text);
    }
}

const char *remote_urls(struct props *props, const char *url, const char *default_url)
{
    const char *choices[] = {default_url, getenv("OTTLA_SCHEMA_REGISTRY_URL"),
                             props_take(props, "schema.registry.url"), url};
    assert(default_url != NULL);
    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++) {
        url = choices[i] != NULL ? choices[i] : url;
    }
    return url;
}

struct remote_registry remote_configure(struct arena *arena, struct props *props, const char *url,
                                        const char *default_url)
{
    struct remote_registry registry = {text_split(arena, remote_urls(props, url, default_url), ','),
                                       take_either(arena, props, "basic.auth.user.info"),
                                       take_either(arena, props, "bearer.auth.token")};
    read_tls(arena, props, &registry);
    return registry;
}

void remote_keep_connections(struct remote_registry *registry, struct http_client *kept)
{
    *kept = (struct http_client){PTHREAD_MUTEX_INITIALIZER, .tls = registry->tls,
                                 .connect_ms = CONNECT_MS, .request_ms = REQUEST_MS};
    registry->kept = kept;
}

const char *remote_quote(struct task *task, const char *text)
{
    struct sink out = {task};
    for (const uint8_t *at = (const uint8_t *)text; *at != 0; at++) {
        if (isalnum(*at) || *at == '-') {
            sink_byte(&out, *at);
        } else {
            sink_byte(&out, '%');
            sink_byte(&out, (unsigned)"0123456789ABCDEF"[*at / 16]);
            sink_byte(&out, (unsigned)"0123456789ABCDEF"[*at % 16]);
        }
    }
    return sink_string(&out);
}

struct transfer {
    struct buffer content;
    const struct doc *response;
};

static void parse_response(struct task *task, void *context)
{
    struct transfer *transfer = context;
    transfer->response = doc_parse(task, buffer_view(&transfer->content), 0);
}

/* The URLs that are left share the time that is left. */
static long timeout_of(const struct remote_registry *registry, int index)
{
    assert(index < registry->urls.count);
    long share = (long)(registry->end_ms - clock_monotonic_ms()) / (registry->urls.count - index);
    return registry->end_ms == 0 ? REQUEST_MS : share > 0 ? share : 1;
}

const struct doc *remote_call(struct task *task, const struct remote_registry *registry,
                              const char *method, const char *path, const struct doc *body)
{
    struct security_failure failure = {"its URL is empty"};
    assert(*path == '/');
    if (registry->intercept != NULL) {
        return registry->intercept(task, registry->context, method, path, body);
    }
    if (registry->error != NULL) {
        task_fail(task, REMOTE_UNREACHABLE, "Cannot use the Schema Registry: %s", registry->error);
    }
    for (int i = 0; i < registry->urls.count && http_client_load(&failure); i++) {
        struct transfer transfer = {0};
        const char *url = registry->urls.items[i];
        bool has_slash = *url != 0 && url[strlen(url) - 1] == '/';
        struct http_client client = {PTHREAD_MUTEX_INITIALIZER, .tls = registry->tls,
                                     .connect_ms = CONNECT_MS,
                                     .request_ms = timeout_of(registry, i)};
        struct http_client_call call = {
            .method = method,
            .url = task_format(task, "%s%s", url, path + has_slash),
            .headers = {"Content-Type: application/json"},
            .body = view_text(body != NULL ? doc_print(task, body, 0) : NULL),
            .login = registry->login,
            .token = registry->token,
            .max_bytes = RESPONSE_MAX_BYTES,
            .response = &transfer.content};
        bool has_response =
            http_client_run(registry->kept != NULL ? registry->kept : &client, &call) == STATUS_OK;
        http_client_free(&client);
        bool is_json = has_response && task_try(task, parse_response, &transfer);
        buffer_free(&transfer.content);
        if (is_json && call.status == 200) {
            return transfer.response;
        }
        const char *message = doc_get_text(task, transfer.response, "message");
        if (message != NULL && call.status >= 400 && call.status < 500) {
            bool lacks_login =
                call.status == 401 && registry->login == NULL && registry->token == NULL;
            task_fail(task, (int)call.status, "%s%s", message,
                      lacks_login ? " Set basic.auth.user.info=USER:PASSWORD, or bearer.auth.token."
                                  : "");
        }
        security_fail(
            &failure, "%s: %s", strchr(url, '@') != NULL ? strrchr(url, '@') + 1 : url,
            !has_response ? call.error
            : message != NULL
                ? message
                : task_format(task, "HTTP status %ld without a registry's JSON", call.status));
    }
    task_fail(task, REMOTE_UNREACHABLE, "Cannot use the Schema Registry: %s%s", failure.text,
              strstr(failure.text, "certificate") != NULL
                  ? ". Its trust store is schema.registry.ssl.truststore.location."
                  : "");
}

const struct doc *remote_version(struct task *task, const struct remote_registry *registry,
                                 const char *subject, const char *version)
{
    return remote_call(task, registry, "GET",
                       task_format(task, "/subjects/%s/versions/%s%s", remote_quote(task, subject),
                                   remote_quote(task, version),
                                   isdigit((uint8_t)*version) ? "?deleted=true" : ""),
                       NULL);
}

const char *remote_member(struct task *task, const struct doc *response, const char *name)
{
    const struct doc *value = doc_get(task, response, name);
    if (value == NULL || value->text == NULL) {
        task_fail(task, REMOTE_UNREACHABLE, "The Schema Registry's response has no \"%s\"", name);
    }
    return value->text;
}

const char *remote_path(struct task *task, const struct payload *payload, const char *subject)
{
    return payload->has_guid
               ? task_format(task, "/schemas/guids/%s", guid_text(task, payload->guid))
               : task_format(task, "/schemas/ids/%d?subject=%s", payload->id,
                             remote_quote(task, subject));
}

struct vector remote_subjects(struct task *task, const struct remote_registry *registry,
                              const struct payload *payload, const char *subject,
                              bool includes_deleted)
{
    const char *id = task_format(task, "%d", payload->id);
    struct vector names = {0};
    if (payload->has_guid) { /* the default context comes first */
        struct vector ids = doc_items(
            remote_call(task, registry, "GET",
                        task_format(task, "%s/ids", remote_path(task, payload, subject)), NULL),
            DOC_ARRAY);
        const struct doc *first = ids.count > 0 ? ids.items[0] : NULL;
        id = remote_quote(task, remote_member(task, first, "id"));
        subject = task_format(task, ":%s:", remote_member(task, first, "context"));
    }
    const char *path =
        task_format(task, "/schemas/ids/%s/versions?subject=%s%s", id, remote_quote(task, subject),
                    includes_deleted ? "&deleted=true" : "");
    EACH_IN(const struct doc, pair,
            doc_items(remote_call(task, registry, "GET", path, NULL), DOC_ARRAY)) {
        vector_add(task, &names, remote_member(task, pair, "subject"));
    }
    return names;
}

struct closure {
    const struct remote_registry *registry;
    struct dict seen;
    struct vector imports;
};

static void add_references(struct task *task, struct closure *closure, const char *parent,
                           const struct doc *response)
{
    int context = text_starts_with(parent, ":.") ? (int)strcspn(parent + 1, ":") + 2 : 0;
    EACH_IN(const struct doc, reference,
            doc_items(doc_get(task, response, "references"), DOC_ARRAY)) {
        const char *name = remote_member(task, reference, "name");
        const char *subject = remote_member(task, reference, "subject");
        if (!dict_add(task, &closure->seen, name, reference)) {
            continue;
        }
        if (closure->seen.count > SCHEMA_MAX_REFERENCES) {
            task_fail(task, TASK_LIMIT, "The schema has more than %d references",
                      SCHEMA_MAX_REFERENCES);
        }
        subject = task_format(task, "%.*s%s", text_starts_with(subject, ":.") ? 0 : context, parent,
                              subject);
        const struct doc *inner = remote_version(task, closure->registry, subject,
                                                 remote_member(task, reference, "version"));
        add_references(task, closure, subject, inner);
        *VECTOR_NEW(task, &closure->imports, struct schema_import) =
            (struct schema_import){name, remote_member(task, inner, "schema")};
    }
}

const struct schema *remote_parse(struct task *task, const struct remote_registry *registry,
                                  const char *subject, const struct doc *response)
{
    const char *name = doc_get_text(task, response, "schemaType");
    int type = name != NULL ? word_index(schema_type_names, name) : SCHEMA_AVRO;
    struct closure closure = {registry};
    if (type < 0) {
        task_reject(task, "The schema is not Avro, Protobuf or JSON Schema");
    }
    const char *stated = doc_get_text(task, response, "subject");
    add_references(task, &closure, stated != NULL ? stated : subject, response);
    assert(closure.imports.count == (int)closure.seen.count);
    return schema_parse(
        task, type,
        &(struct schema_source){remote_member(task, response, "schema"), closure.imports});
}
