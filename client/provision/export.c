/* Builds a libyaml document, whose emitter does the quoting. */
#include "client/provision/export.h"

#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/guards.h"
#include "client/admin/topics.h"
#include "client/provision/manifest.h"
#include "client/schemas/remote_registry.h"

enum { ROOT = 1, NAMES_PER_REQUEST = 100 };

struct exporter {
    struct client *client;
    struct arena *arena;
    struct registry_access registry;
    struct strings *warnings;
    yaml_document_t document;
    const char *invalid; /* a text that is not UTF-8 */
    int groups;          /* 0 until the first one */
    int schemas;
    struct strings subjects;
    const char *subject;
};

/* Nodes are libyaml's indexes. */
static int scalar(struct exporter *out, const char *text)
{
    bool reads_as_null = text[0] == '\0' || same_text(text, "null") || same_text(text, "~");
    yaml_scalar_style_t style = reads_as_null                ? YAML_DOUBLE_QUOTED_SCALAR_STYLE
                                : strchr(text, '\n') != NULL ? YAML_LITERAL_SCALAR_STYLE
                                                             : YAML_ANY_SCALAR_STYLE;
    int node = yaml_document_add_scalar(&out->document, NULL,
                                        (yaml_char_t *)text_mutable(out->arena, text), -1, style);
    out->invalid = node != 0 ? out->invalid : text_mutable(out->arena, text);
    return node != 0 ? node : ROOT;
}

static int set(struct exporter *out, int mapping, const char *key, int value)
{
    yaml_document_append_mapping_pair(&out->document, mapping, scalar(out, key), value);
    return value;
}

/* A null text or the default one is left out. */
static void set_text(struct exporter *out, int mapping, const char *key, const char *text,
                     const char *default_text)
{
    if (text != NULL && !same_text(text, default_text)) {
        set(out, mapping, key, scalar(out, text));
    }
}

static int set_list(struct exporter *out, int mapping, const char *key)
{
    return set(out, mapping, key,
               yaml_document_add_sequence(&out->document, NULL, YAML_BLOCK_SEQUENCE_STYLE));
}

static int add_entry(struct exporter *out, int list, yaml_mapping_style_t style)
{
    int entry = yaml_document_add_mapping(&out->document, NULL, style);
    yaml_document_append_sequence_item(&out->document, list, entry);
    return entry;
}

/* Throttles and the source of a restore belong to a running operation. */
static bool is_exported(const struct admin_config *setting)
{
    return (setting->source == ADMIN_SOURCE_TOPIC || setting->source == ADMIN_SOURCE_GROUP) &&
           setting->value != NULL &&
           !text_ends_with(setting->name, ".replication.throttled.replicas") &&
           !text_starts_with(setting->name, "ottla.restore.");
}

static bool has_settings(const struct resource_config *resource)
{
    EACH(setting, resource->entries) {
        if (is_exported(setting)) {
            return true;
        }
    }
    return false;
}

static void add_settings(struct exporter *out, int entry, const struct resource_config *resource)
{
    if (!has_settings(resource)) {
        return;
    }
    int config = set(out, entry, "config",
                     yaml_document_add_mapping(&out->document, NULL, YAML_BLOCK_MAPPING_STYLE));
    EACH(setting, resource->entries) {
        set_text(out, config, setting->name, is_exported(setting) ? setting->value : NULL, NULL);
    }
}

static bool add_topic(struct exporter *out, int list, const struct topic_info *topic,
                      const struct resource_config *config)
{
    const char *name = topic->name;
    if (!client_check(out->client, topic->error_code, VIEW_NULL) ||
        !client_check_failure(out->client, config->failure)) {
        struct last_failure *failure = client_last_failure(out->client);
        return failure_set(failure, failure->code, "Topic %s: %s", name, failure->message);
    }
    int entry = add_entry(out, list, YAML_BLOCK_MAPPING_STYLE);
    set_text(out, entry, "name", name, NULL);
    set_text(out, entry, "partitions", text_number(out->arena, topic->partitions.count), NULL);
    set_text(out, entry, "replicationFactor",
             text_number(out->arena, admin_replication_factor(topic)), NULL);
    add_settings(out, entry, config);
    return true;
}

static bool add_topics(struct exporter *out)
{
    struct topic_infos topics;
    struct internal_topics internal;
    if (!client_fetch_topics(out->client, NULL, out->arena, &topics) ||
        !guards_read_internal(out->client, out->arena, &internal)) {
        return false;
    }
    int list = set_list(out, ROOT, "topics");
    struct strings names = {0};
    EACH(topic, topics) {
        if (!guards_is_internal(internal, topic->name)) {
            strings_add(out->arena, &names, topic->name);
        }
    }
    bool is_done = true;
    for (int32_t at = 0; is_done && at < names.count; at += NAMES_PER_REQUEST) {
        struct strings some = {names.items + at,
                               (int32_t)min_i64(names.count - at, NAMES_PER_REQUEST)};
        struct resource_configs configs;
        struct arena scratch;
        array_arena_init(&scratch);
        is_done = admin_describe_configs(out->client, &scratch, ADMIN_TOPIC, some, false, &configs);
        EACH(name, some) {
            is_done = is_done &&
                      add_topic(out, list, ARRAY_FIND(topics, *name), ARRAY_FIND(configs, *name));
        }
        arena_free(&scratch);
    }
    return is_done;
}

static bool add_group(struct exporter *out, const struct resource_config *group)
{
    if (group->failure.code == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        strings_add(out->arena, out->warnings,
                    text_format(out->arena, "Group %s is left out: it needs DescribeConfigs.",
                                group->name));
        return true;
    }
    if (has_settings(group)) {
        out->groups = out->groups != 0 ? out->groups : set_list(out, ROOT, "groups");
        int entry = add_entry(out, out->groups, YAML_BLOCK_MAPPING_STYLE);
        set_text(out, entry, "name", group->name, NULL);
        add_settings(out, entry, group);
    }
    return group->failure.code == KAFKA_NONE ||
           failure_set(client_last_failure(out->client), group->failure.code, "Group %s: %s",
                       group->name, group->failure.message);
}

/* Kafka before 4.1 cannot list the groups' settings. */
static bool add_groups(struct exporter *out)
{
    struct strings names;
    if (!admin_list_config_resources(out->client, out->arena, ADMIN_GROUP, &names)) {
        struct failure failure = client_failure(out->client);
        strings_add(out->arena, out->warnings,
                    text_format(out->arena, "Group settings are left out: %s", failure.message));
        return failure.code == KAFKA_UNSUPPORTED_VERSION ||
               failure.code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    }
    bool is_done = true;
    for (int32_t at = 0; is_done && at < names.count; at += NAMES_PER_REQUEST) {
        struct strings some = {names.items + at,
                               (int32_t)min_i64(names.count - at, NAMES_PER_REQUEST)};
        struct resource_configs groups = {0};
        struct arena scratch;
        array_arena_init(&scratch);
        is_done = admin_describe_configs(out->client, &scratch, ADMIN_GROUP, some, false, &groups);
        EACH(group, groups) {
            /* The empty id of an old consumer can have no settings. */
            is_done = is_done && (group->name[0] == '\0' || add_group(out, group));
        }
        arena_free(&scratch);
    }
    return is_done;
}

/* Orders the entries of a file, each of which has several operations. */
static int compare_entries(const struct binding *a, const struct binding *b)
{
    int order = strcmp(a->principal, b->principal);
    order = order != 0 ? order : binding_compare_resources(a, b);
    order = order != 0 ? order : strcmp(a->host, b->host);
    return order != 0 ? order : a->permission - b->permission;
}

static int compare_acls(const void *a, const void *b)
{
    int order = compare_entries(a, b);
    return order != 0 ? order : binding_compare(a, b);
}

/* Adds the user, and takes its ACLs off the front of the sorted ones. */
static void add_user(struct exporter *out, int users, const char *principal, struct bindings *acls)
{
    struct arena *arena = out->arena;
    const char *type;
    const char *name;
    int user = add_entry(out, users, YAML_BLOCK_MAPPING_STYLE);
    int list = 0;
    int operations = 0;
    if (!text_cut(arena, principal, ':', &type, &name)) {
        out->invalid = type = name = principal;
    }
    set_text(out, user, "name", name, NULL);
    set_text(out, user, "principalType", type, text_starts_with(name, "User:") ? NULL : "User");
    for (; acls->count > 0 && same_text(acls->items->principal, principal); acls->count--) {
        const struct binding *acl = acls->items++;
        if (list == 0 || compare_entries(acl - 1, acl) != 0) {
            const char *resource = manifest_word(arena, binding_resource_types, acl->resource_type);
            list = list != 0 ? list : set_list(out, user, "acls");
            int entry = add_entry(out, list, YAML_FLOW_MAPPING_STYLE);
            set_text(out, entry, "resource", resource, NULL);
            set_text(out, entry, "name", same_text(resource, "cluster") ? NULL : acl->name, NULL);
            set_text(out, entry, "pattern",
                     manifest_word(arena, binding_pattern_types, acl->pattern_type), "literal");
            operations = set_list(out, entry, "operations");
            set_text(out, entry, "host", acl->host, "*");
            set_text(out, entry, "permission",
                     manifest_word(arena, binding_permissions, acl->permission), "allow");
        }
        yaml_document_append_sequence_item(
            &out->document, operations,
            scalar(out, manifest_word(arena, binding_operations, acl->operation)));
    }
}

static bool add_users(struct exporter *out)
{
    const struct binding all = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                NULL,        BINDING_ANY, BINDING_ANY};
    struct bindings acls = {0};
    struct scram_users users;
    struct strings principals = {0};
    if (!admin_describe_scram(out->client, out->arena, NULL, &users) ||
        (!admin_describe_acls(out->client, out->arena, &all, &acls) &&
         client_failure(out->client).code != KAFKA_SECURITY_DISABLED)) {
        return false;
    }
    EACH(user, users) {
        strings_add(out->arena, &principals, text_format(out->arena, "User:%s", user->name));
    }
    EACH(acl, acls) {
        strings_add(out->arena, &principals, acl->principal);
    }
    strings_sort_unique(&principals);
    ARRAY_SORT(acls, compare_acls);
    int list = set_list(out, ROOT, "users");
    EACH(principal, principals) {
        add_user(out, list, *principal, &acls);
    }
    return true;
}

static const struct doc *get(struct task *task, const struct exporter *out, const char *path)
{
    return out->registry.call(task, out->registry.context, "GET", path, NULL);
}

static void list_subjects(struct task *task, void *context)
{
    struct exporter *out = context;
    EACH_IN(const struct doc, name, doc_items(get(task, out, "/subjects"), DOC_ARRAY)) {
        strings_add(out->arena, &out->subjects, text_of(out->arena, view_text(name->text)));
    }
}

static void add_subject(struct task *task, void *context)
{
    static const char *const keys[] = {"name", "subject", "version"};
    struct exporter *out = context;
    const char *quoted = remote_quote(task, out->subject);
    const char *path = task_format(task, "/subjects/%s/versions", quoted);
    const char *level = doc_get_text(
        task, registry_find(task, out->registry, task_format(task, "/config/%s", quoted), NULL),
        "compatibilityLevel");
    EACH_IN(const struct doc, number, doc_items(get(task, out, path), DOC_ARRAY)) {
        const struct doc *version =
            get(task, out,
                task_format(task, "%s/%s", path, remote_quote(task, doc_print(task, number, 0))));
        int entry = add_entry(out, out->schemas, YAML_BLOCK_MAPPING_STYLE);
        int references = 0;
        set_text(out, entry, "subject", out->subject, NULL);
        set_text(out, entry, "type", doc_get_text(task, version, "schemaType"), "AVRO");
        set_text(out, entry, "compatibility", level, NULL);
        set_text(out, entry, "schema", remote_member(task, version, "schema"), NULL);
        EACH_IN(const struct doc, reference,
                doc_items(doc_get(task, version, "references"), DOC_ARRAY)) {
            references = references != 0 ? references : set_list(out, entry, "references");
            int item = add_entry(out, references, YAML_FLOW_MAPPING_STYLE);
            EACH_OF(key, keys, 3) {
                set_text(out, item, *key, remote_member(task, reference, *key), NULL);
            }
        }
        level = NULL;
    }
}

static bool run_task(struct exporter *out, void (*run)(struct task *task, void *context))
{
    struct task task;
    task_init(&task);
    bool is_done = task_try(&task, run, out) || failure_set(client_last_failure(out->client),
                                                            FAILURE_ARGUMENT, "%s", task.message);
    task_free(&task);
    return is_done;
}

static bool add_schemas(struct exporter *out)
{
    bool is_done = run_task(out, list_subjects);
    out->schemas = set_list(out, ROOT, "schemas");
    for (int32_t i = 0; i < out->subjects.count && is_done; i++) {
        out->subject = out->subjects.items[i];
        is_done = run_task(out, add_subject);
    }
    return is_done;
}

static int write_text(void *text, unsigned char *bytes, size_t length)
{
    buffer_append(text, bytes, length);
    return 1;
}

bool export_cluster(struct client *client, struct arena *arena, struct registry_access registry,
                    struct buffer *text, struct strings *warnings)
{
    struct exporter out = {client, arena, registry, warnings};
    struct last_failure *failure = client_last_failure(client);
    yaml_emitter_t emitter;
    if (yaml_emitter_initialize(&emitter) == 0 ||
        yaml_document_initialize(&out.document, NULL, NULL, NULL, 1, 1) == 0) {
        abort(); /* out of memory */
    }
    yaml_document_add_mapping(&out.document, NULL, YAML_BLOCK_MAPPING_STYLE);
    yaml_emitter_set_output(&emitter, write_text, text);
    yaml_emitter_set_unicode(&emitter, 1);
    yaml_emitter_set_width(&emitter, -1);
    bool is_done =
        add_topics(&out) && add_groups(&out) && add_users(&out) &&
        (registry.call == NULL || add_schemas(&out)) &&
        (out.invalid == NULL ||
         failure_set(failure, FAILURE_ARGUMENT, "A file cannot hold the name %s.", out.invalid));
    if (is_done) { /* the emitter frees the document */
        is_done = yaml_emitter_dump(&emitter, &out.document) != 0 ||
                  failure_set(failure, FAILURE_ARGUMENT, "Cannot write YAML.");
    } else {
        yaml_document_delete(&out.document);
    }
    yaml_emitter_delete(&emitter);
    return is_done;
}
