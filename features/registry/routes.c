/* The route table, and the parsing of URLs. */
#include "features/registry/routes.h"

#include <assert.h>
#include <strings.h>

#include "broker/version.h"

static const struct doc *get_root(struct query *query)
{
    return doc_object(query->task);
}

static const struct doc *get_types(struct query *query)
{
    return doc_parse(query->task, VIEW_LITERAL("[\"JSON\",\"PROTOBUF\",\"AVRO\"]"), 0);
}

static const struct doc *get_version(struct query *query)
{
    return doc_parse(query->task,
                     VIEW_LITERAL("{\"version\":\"" OTTLA_VERSION "\",\"commitId\":\"ottla\"}"), 0);
}

static const struct doc *get_deployment(struct query *query)
{
    return doc_parse(query->task, VIEW_LITERAL("{\"attributes\":[]}"), 0);
}

static const struct doc *get_cluster(struct query *query)
{
    struct task *task = query->task;
    struct doc *clusters = doc_object(task);
    struct doc *scope = doc_object(task);
    struct doc *result = doc_object(task);
    doc_set_text(task, clusters, "kafka-cluster", query->cluster_id);
    doc_set_text(task, clusters, "schema-registry-cluster", query->settings->group);
    doc_set(task, scope, "path", doc_array(task));
    doc_set(task, scope, "clusters", clusters);
    doc_set(task, result, "scope", scope);
    doc_set_text(task, result, "id", "");
    return result;
}

static const struct registry_route routes[] = {
    {"GET /schemas/ids/{id}", schemas_by_id, 0, ROUTE_IMMUTABLE},
    {"GET /schemas/ids/{id}/schema", schemas_text, 0, ROUTE_IMMUTABLE},
    {"GET /schemas/ids/{id}/subjects", schemas_subjects},
    {"GET /schemas/ids/{id}/versions", schemas_versions},
    {"GET /schemas/guids/{guid}", schemas_by_guid, 0, ROUTE_IMMUTABLE},
    {"GET /schemas/guids/{guid}/ids", schemas_ids_of_guid},
    {"GET /schemas/types", get_types, 0, ROUTE_STATIC},
    {"GET /schemas", schemas_list},
    {"GET /subjects", subjects_list},
    {"POST /subjects/{subject}", register_lookup, 0, ROUTE_ALIASED},
    {"DELETE /subjects/{subject}", subjects_delete, ACL_DELETE, ROUTE_ALIASED},
    {"GET /subjects/{subject}/metadata", subjects_by_metadata, ACL_DESCRIBE, ROUTE_ALIASED},
    {"GET /subjects/{subject}/versions", subjects_versions, ACL_DESCRIBE, ROUTE_ALIASED},
    {"POST /subjects/{subject}/versions", register_schema, ACL_WRITE, ROUTE_ALIASED},
    {"GET /subjects/{subject}/versions/{v}", subjects_version, 0, ROUTE_ALIASED},
    {"DELETE /subjects/{subject}/versions/{v}", subjects_delete_version, ACL_DELETE, ROUTE_ALIASED},
    {"GET /subjects/{subject}/versions/{v}/schema", subjects_text, 0, ROUTE_ALIASED},
    {"GET /subjects/{subject}/versions/{v}/referencedby", subjects_referrers, ACL_DESCRIBE,
     ROUTE_ALIASED},
    {"POST /subjects/{subject}/versions/{v}/tags", register_tags, ACL_WRITE, ROUTE_ALIASED},
    {"POST /compatibility/subjects/{subject}/versions", register_test, ACL_DESCRIBE, ROUTE_ALIASED},
    {"POST /compatibility/subjects/{subject}/versions/{v}", register_test, ACL_DESCRIBE,
     ROUTE_ALIASED},
    {"GET /config", settings_get_config, ACL_DESCRIBE},
    {"PUT /config", settings_put_config, ACL_ALTER_CONFIGS},
    {"DELETE /config", settings_delete_config, ACL_ALTER_CONFIGS},
    {"GET /config/{subject}", settings_get_config, ACL_DESCRIBE},
    {"PUT /config/{subject}", settings_put_config, ACL_ALTER_CONFIGS},
    {"DELETE /config/{subject}", settings_delete_config, ACL_ALTER_CONFIGS},
    {"GET /mode", settings_get_mode, ACL_DESCRIBE},
    {"PUT /mode", settings_put_mode, ACL_ALTER_CONFIGS},
    {"DELETE /mode", settings_delete_mode, ACL_ALTER_CONFIGS},
    {"GET /mode/{subject}", settings_get_mode, ACL_DESCRIBE},
    {"PUT /mode/{subject}", settings_put_mode, ACL_ALTER_CONFIGS},
    {"DELETE /mode/{subject}", settings_delete_mode, ACL_ALTER_CONFIGS},
    {"GET /contexts", contexts_list, ACL_DESCRIBE},
    {"DELETE /contexts/{context}", contexts_delete, ACL_ALTER_CONFIGS},
    {"GET /v1/metadata/id", get_cluster},
    {"GET /v1/metadata/deployment", get_deployment, 0, ROUTE_STATIC},
    {"GET /v1/metadata/version", get_version, 0, ROUTE_STATIC},
    {"GET /validations/topic/{subject}/{prefix}", validations_by_topic, 0, ROUTE_IMMUTABLE},
    {"GET /validations/record/{subject}/{prefix}", validations_by_record, 0, ROUTE_IMMUTABLE},
    {"GET /validations/topic-record/{subject}/{prefix}", validations_by_both, 0, ROUTE_IMMUTABLE},
    {"GET /external/subjects", external_subjects, 0, ROUTE_EXTERNAL},
    {"GET /external/subjects/{subject}/versions", external_versions, ACL_DESCRIBE, ROUTE_EXTERNAL},
    {"GET /external/subjects/{subject}/versions/{v}", external_version, ACL_DESCRIBE,
     ROUTE_EXTERNAL},
    {"GET /external/config/{subject}", external_config, ACL_DESCRIBE, ROUTE_EXTERNAL},
    {"GET ", get_root, 0, ROUTE_STATIC},
    {"POST ", get_root, 0, ROUTE_STATIC},
};

/* A zero byte becomes DOC_NUL, which no valid name has. */
static const char *decode(struct task *task, const char *text, size_t length, bool is_query)
{
    char *result = task_copy(task, text, length);
    char *to = result;
    size_t size;
    char *decoded = evhttp_uridecode(result, is_query, &size);
    assert(decoded != NULL);
    for (size_t i = 0; i < size; i++) {
        to = decoded[i] == 0 ? mempcpy(to, DOC_NUL, 2) : mempcpy(to, &decoded[i], 1);
    }
    assert(to <= result + length);
    *to = 0;
    free(decoded);
    return result;
}

static void read_parameters(struct query *query)
{
    struct task *task = query->task;
    for (const char *at = query->call->query; *at != 0; at += *at == '&') {
        size_t length = strcspn(at, "&");
        size_t name = strcspn(at, "&=");
        size_t skipped = name + (name < length);
        *VECTOR_NEW(task, &query->parameters, struct doc_member) = (struct doc_member){
            decode(task, at, name, true),
            doc_string(task, decode(task, at + skipped, length - skipped, true))};
        at += length;
    }
}

/* The segments after an optional /contexts/NAME. */
static struct vector read_path(struct query *query)
{
    struct task *task = query->task;
    struct vector segments = {0};
    for (const char *at = query->call->path; *(at += strspn(at, "/")) != 0;
         at += strcspn(at, "/")) {
        vector_add(task, &segments, decode(task, at, strcspn(at, "/"), false));
    }
    query->context = "";
    if (segments.count >= 2 && same_text(segments.items[0], "contexts")) {
        const char *name = segments.items[1];
        name += *name == ':';
        query->context = name_context(
            task, name_qualify(task, "", task_format(task, ":.%s", name + (*name == '.'))));
        segments =
            segments.count > 2 ? (struct vector){segments.items + 2, segments.count - 2} : segments;
    }
    return segments;
}

static bool match(struct query *query, const char *pattern, struct vector segments)
{
    query->subject = query->context;
    query->argument = NULL;
    EACH_IN(const char, segment, segments) {
        if (*pattern++ != '/') {
            return false;
        }
        struct view part = {(const uint8_t *)pattern, strcspn(pattern, "/")};
        if (view_is(part, "{subject}")) {
            query->subject = name_qualify(query->task, query->context, segment);
        } else if (*pattern == '{') {
            query->argument = segment;
        } else if (!view_is(part, segment)) {
            return false;
        }
        pattern += part.length;
    }
    return *pattern == 0;
}

static void parse_body(struct task *task, void *context)
{
    struct query *query = context;
    query->body = doc_parse(task, query->call->body, 0);
}

static void read_body(struct query *query)
{
    struct task *task = query->task;
    const char *type = query->call->body_type;
    if (*type != 0 && strcasestr(type, "json") == NULL &&
        strcasestr(type, "octet-stream") == NULL) {
        task_fail(task, REGISTRY_UNSUPPORTED_MEDIA,
                  "HTTP 415 Unsupported Media Type: send Content-Type: application/json");
    }
    if (query->call->body.length == 0) {
        task_fail(task, REGISTRY_UNPROCESSABLE, "The request needs a body");
    }
    if (!task_try(task, parse_body, query)) {
        task_fail(task, HTTP_BADREQUEST, "%s",
                  task_format(task, "The body is not JSON: %s", task->message));
    }
    if (query->body->kind != DOC_OBJECT) {
        task_fail(task, HTTP_BADREQUEST, "The body must be a JSON object");
    }
}

const char *registry_response_type(const char *accept)
{
    static const char *const ranges[][2] = {
        {HTTP_REGISTRY_TYPE, HTTP_REGISTRY_TYPE},
        {"application/vnd.schemaregistry+json", "application/vnd.schemaregistry+json"},
        {"application/json", "application/json"},
        {"application/*", HTTP_REGISTRY_TYPE},
        {"*/*", HTTP_REGISTRY_TYPE},
    };
    const char *chosen = NULL;
    double best = 0;
    accept = accept != NULL && *accept != 0 ? accept : "*/*";
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
        const char *at = strcasestr(accept, ranges[i][0]);
        const char *weight = at != NULL ? memmem(at, strcspn(at, ","), "q=", 2) : NULL;
        double quality = weight != NULL ? strtod(weight + 2, NULL) : at != NULL;
        if (quality > best) {
            best = quality;
            chosen = ranges[i][1];
        }
    }
    return chosen;
}

const struct registry_route *registry_route(struct query *query)
{
    struct vector segments = read_path(query);
    bool has_path = false;
    read_parameters(query);
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        const char *pattern = routes[i].pattern;
        struct view method = {(const uint8_t *)pattern, strcspn(pattern, " ")};
        bool matches = match(query, pattern + method.length + 1, segments);
        has_path |= matches;
        if (matches && view_is(method, query->call->method)) {
            query->route = pattern;
            if (registry_response_type(query->call->accepted_type) == NULL) {
                task_fail(query->task, REGISTRY_NOT_ACCEPTABLE, "HTTP 406 Not Acceptable");
            }
            if (*pattern == 'P' && segments.count > 0) {
                read_body(query);
            }
            return &routes[i];
        }
    }
    task_fail(query->task, has_path ? HTTP_BADMETHOD : HTTP_NOTFOUND,
              has_path ? "HTTP 405 Method Not Allowed" : "HTTP 404 Not Found");
}
