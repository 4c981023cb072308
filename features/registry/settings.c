/* /config and /mode. */
#include "features/registry/settings.h"

#include <assert.h>
#include <strings.h>

#include "features/registry/contracts.h"
#include "features/registry/routes.h"

#define LEVEL "compatibilityLevel"
#define LEGACY_CLIENTS "legacyJavaClients"

const char *const registry_levels[] = {"NONE",
                                       "BACKWARD",
                                       "BACKWARD_TRANSITIVE",
                                       "FORWARD",
                                       "FORWARD_TRANSITIVE",
                                       "FULL",
                                       "FULL_TRANSITIVE",
                                       NULL};
static const char *const modes[] = {"READWRITE", "READONLY", "READONLY_OVERRIDE",
                                    "IMPORT",    "FORWARD",  NULL};
static const char *const policies[] = {"STRICT", "LENIENT", NULL};

static const struct config_member {
    const char *name;
    enum doc_kind kind;
    const char *const *choices;
} members[] = {
    {"alias", DOC_STRING},
    {"aliasForDeks", DOC_STRING},
    {"normalize", DOC_BOOLEAN},
    {"validateFields", DOC_BOOLEAN},
    {"validateNewSchemas", DOC_BOOLEAN},
    {"validateRules", DOC_BOOLEAN},
    {LEVEL, DOC_STRING, registry_levels},
    {"compatibilityPolicy", DOC_STRING, policies},
    {"compatibilityGroup", DOC_STRING},
    {"defaultMetadata", DOC_OBJECT},
    {"overrideMetadata", DOC_OBJECT},
    {"defaultRuleSet", DOC_OBJECT},
    {"overrideRuleSet", DOC_OBJECT},
    {LEGACY_CLIENTS, DOC_BOOLEAN},
    {NULL},
};

static const struct doc *stored(const struct query *query, const char *name, enum setting setting)
{
    const struct subject *subject = catalog_subject(query->catalog, name);
    const char *text = subject != NULL ? subject->settings[setting] : NULL;
    return text != NULL ? doc_parse(query->task, view_text(text), 0) : NULL;
}

/* Without `inherits`, only the level is inherited. */
static const struct doc *merged_config(const struct query *query, bool inherits)
{
    struct task *task = query->task;
    const char *scopes[] = {NAME_GLOBAL_CONTEXT, name_context(task, query->subject),
                            query->subject};
    struct doc *config = doc_object(task);
    doc_set_text(task, config, LEVEL, query->settings->level);
    for (int i = 0; i < 3; i++) {
        const struct doc *own = stored(query, scopes[i], SETTING_CONFIG);
        for (const struct config_member *member = members; member->name != NULL; member++) {
            const struct doc *value = doc_get(task, own, member->name);
            if (doc_is(value, member->kind) &&
                ((inherits && !same_text(member->name, LEGACY_CLIENTS)) || i == 2 ||
                 member->choices == registry_levels)) {
                doc_set(task, config, member->name, value);
            }
        }
    }
    return config;
}

const struct doc *settings_config(const struct query *query)
{
    return merged_config(query, true);
}

static enum registry_mode effective_mode(const struct query *query)
{
    const char *scopes[] = {NAME_GLOBAL_CONTEXT, name_context(query->task, query->subject),
                            query->subject};
    const char *of_registry = doc_get_text(query->task, stored(query, "", SETTING_MODE), "mode");
    int mode = word_index(modes, of_registry) == MODE_READONLY_OVERRIDE ? MODE_READONLY_OVERRIDE
                                                                        : MODE_READWRITE;
    for (int i = 0; i < 3 && mode != MODE_READONLY_OVERRIDE; i++) {
        int own = word_index(
            modes, doc_get_text(query->task, stored(query, scopes[i], SETTING_MODE), "mode"));
        mode = own >= 0 ? own : mode;
    }
    return mode;
}

enum registry_mode settings_require_writable(const struct query *query)
{
    enum registry_mode mode = effective_mode(query);
    if (mode == MODE_READONLY || mode == MODE_READONLY_OVERRIDE) {
        task_fail(query->task, REGISTRY_NOT_PERMITTED, "%s%s is in read-only mode",
                  *query->subject != 0 ? "Subject " : "The registry", query->subject);
    }
    return mode;
}

static bool is_from_later_client(const struct query *query)
{
    static const char *const parameters[] = {"normalize", "subject",         "format",
                                             "findTags",  "defaultToGlobal", NULL};
    bool is_later = strstr(query->route, "/guids/") != NULL ||
                    strstr(query->route, "/tags") != NULL ||
                    strstr(query->route, "/metadata") != NULL;
    for (int i = 0; parameters[i] != NULL && !is_later; i++) {
        is_later = query_text(query, parameters[i]) != NULL;
    }
    return is_later;
}

/* Some requests of clients up to 8.1.0 look the same, and those of 8.x may need the GUID. So the
 * users of a registry from release 0.3.0 keep all members. */
bool settings_is_legacy(const struct query *query)
{
    if (!query->call->is_plain_java || is_from_later_client(query)) {
        return false;
    }
    const struct doc *setting =
        doc_get(query->task, stored(query, "", SETTING_CONFIG), LEGACY_CLIENTS);
    return setting != NULL ? doc_is_true(setting) : !query->catalog->is_from_0_3;
}

const char *settings_resolve_alias(const struct query *query, const char *name)
{
    const char *alias = doc_get_text(query->task, stored(query, name, SETTING_CONFIG), "alias");
    return alias != NULL && *alias != 0 && *name_local(name) != 0
               ? name_qualify(query->task, name_context(query->task, name), alias)
               : name;
}

void settings_check_name(const struct query *query, bool may_be_context)
{
    const char *name = query->subject;
    if (!name_is_valid(name) ||
        (*name_local(name) == 0 ? !may_be_context : text_starts_with(name, NAME_GLOBAL_CONTEXT))) {
        task_fail(query->task, REGISTRY_INVALID_SUBJECT,
                  "'%.200s' is not a valid subject: it is empty, reserved, longer than 1024 bytes, "
                  "or has control characters.",
                  name);
    }
}

static bool lacks(const struct query *query, enum setting setting)
{
    return *query->subject != 0 && stored(query, query->subject, setting) == NULL;
}

static int choose(struct task *task, const char *const *choices, const struct doc *value, int code,
                  const char *what)
{
    struct sink valid = {task};
    for (int i = 0; choices[i] != NULL; i++) {
        if (doc_is(value, DOC_STRING) && strcasecmp(choices[i], value->text) == 0) {
            return i;
        }
        sink_format(&valid, "%s%s", i > 0 ? ", " : "", choices[i]);
    }
    task_fail(task, code, "Invalid %s. Valid values are %s", what, sink_string(&valid));
}

static void remove_setting(struct query *query, enum setting setting)
{
    if (lacks(query, setting)) {
        task_fail(query->task, REGISTRY_NO_SUBJECT, "Subject '%s' not found.", query->subject);
    }
    if (stored(query, query->subject, setting) != NULL) {
        records_set(&query->changes, query->subject, setting, NULL);
    }
}

const struct doc *settings_get_config(struct query *query)
{
    bool inherits = query_flag(query, "defaultToGlobal");
    if (!inherits && lacks(query, SETTING_CONFIG)) {
        task_fail(query->task, REGISTRY_NO_CONFIG,
                  "Subject '%s' does not have subject-level compatibility configured",
                  query->subject);
    }
    const struct doc *config = merged_config(query, inherits);
    static const char *const since_8[] = {"aliasForDeks", "validateNewSchemas",
                                          "compatibilityPolicy", LEGACY_CLIENTS, NULL};
    for (int i = 0; since_8[i] != NULL && settings_is_legacy(query); i++) {
        config = doc_without(query->task, config, since_8[i]);
    }
    return config;
}

static const struct doc *checked_value(struct task *task, const struct config_member *member,
                                       const struct doc *value)
{
    if (member->choices != NULL) {
        return doc_string(
            task, member->choices[choose(task, member->choices, value, REGISTRY_INVALID_LEVEL,
                                         member->choices == policies ? "compatibility policy"
                                                                     : "compatibility level")]);
    }
    if (member->kind == DOC_BOOLEAN &&
        (same_text(value->text, "true") || same_text(value->text, "false"))) {
        return doc_new(task, DOC_BOOLEAN, value->text);
    }
    if (value->kind != member->kind) {
        task_fail(task, HTTP_BADREQUEST, "\"%s\" has a value of the wrong type", member->name);
    }
    if (strstr(member->name, "RuleSet") != NULL) {
        contracts_check_rules(task, value);
    }
    return value;
}

/* An absent member keeps its value, and null removes it. */
const struct doc *settings_put_config(struct query *query)
{
    struct task *task = query->task;
    const struct doc *old = stored(query, query->subject, SETTING_CONFIG);
    struct doc *config = doc_object(task);
    struct doc *echo = doc_object(task);
    assert(query->body != NULL);
    settings_check_name(query, true);
    if (*query->subject != 0 && doc_get_present(task, query->body, LEGACY_CLIENTS) != NULL) {
        task_fail(task, HTTP_BADREQUEST, "Only /config takes \"" LEGACY_CLIENTS "\"");
    }
    for (const struct config_member *member = members; member->name != NULL; member++) {
        const char *name = member->choices == registry_levels ? "compatibility" : member->name;
        const struct doc *value = doc_get(task, query->body, name);
        if (value == NULL) {
            doc_set(task, config, member->name, doc_get_present(task, old, member->name));
        } else if (value->kind != DOC_NULL) {
            doc_set(task, config, member->name, checked_value(task, member, value));
            doc_set(task, echo, name,
                    member->choices != NULL ? value : doc_get(task, config, member->name));
        }
    }
    settings_require_writable(query);
    records_set(&query->changes, query->subject, SETTING_CONFIG, config);
    return echo;
}

const struct doc *settings_delete_config(struct query *query)
{
    remove_setting(query, SETTING_CONFIG);
    settings_require_writable(query);
    return merged_config(query, false);
}

static const struct doc *mode_doc(struct task *task, enum registry_mode mode)
{
    struct doc *result = doc_object(task);
    assert(mode <= MODE_FORWARD);
    doc_set_text(task, result, "mode", modes[mode]);
    return result;
}

const struct doc *settings_get_mode(struct query *query)
{
    enum registry_mode mode = effective_mode(query);
    if (!query_flag(query, "defaultToGlobal") && lacks(query, SETTING_MODE) &&
        mode != MODE_READONLY_OVERRIDE) {
        task_fail(query->task, REGISTRY_NO_MODE,
                  "Subject '%s' does not have subject-level mode configured", query->subject);
    }
    return mode_doc(query->task, mode);
}

static void require_mutable_mode(const struct query *query)
{
    if (!query->settings->is_mode_mutable) {
        task_fail(query->task, REGISTRY_NOT_PERMITTED,
                  "Mode changes are not allowed: mode.mutability is false");
    }
}

/* Soft-deleted versions are removed, so that their ids are free for the import. */
static void prepare_import(struct query *query)
{
    const char *scope = query->subject;
    EACH_HASHED(const struct subject, subject, query->catalog->subjects) {
        bool is_inside = *name_local(scope) == 0 ? name_matches(subject->name, scope)
                                                 : same_text(subject->name, scope);
        EACH_IN(const struct version, version, catalog_versions(is_inside ? subject : NULL)) {
            if (!version->is_deleted) {
                task_fail(
                    query->task, REGISTRY_NOT_PERMITTED,
                    "Cannot import into a scope with existing subjects; force=true allows it");
            }
            records_remove_version(&query->changes, version);
        }
    }
}

const struct doc *settings_put_mode(struct query *query)
{
    struct task *task = query->task;
    settings_check_name(query, true);
    if (doc_get_present(task, query->body, "mode") == NULL) {
        require_mutable_mode(query);
        records_set(&query->changes, query->subject, SETTING_MODE, NULL);
        return doc_object(task);
    }
    enum registry_mode mode =
        choose(task, modes, doc_get(task, query->body, "mode"), REGISTRY_INVALID_MODE, "mode");
    require_mutable_mode(query);
    if (mode >= MODE_IMPORT) { /* chosen ids concern every subject of the context */
        query_authorize(query, ACL_ALTER_CONFIGS, "");
    }
    if (mode == MODE_IMPORT && effective_mode(query) != MODE_IMPORT &&
        !query_flag(query, "force")) {
        prepare_import(query);
    }
    records_set(&query->changes, query->subject, SETTING_MODE, mode_doc(task, mode));
    struct doc *echo = doc_object(task);
    doc_set(task, echo, "mode", doc_get(task, query->body, "mode"));
    return echo;
}

const struct doc *settings_delete_mode(struct query *query)
{
    require_mutable_mode(query);
    bool is_recursive = query_flag(query, "recursive") && *name_local(query->subject) == 0;
    EACH_HASHED(const struct subject, subject, is_recursive ? query->catalog->subjects : NULL) {
        if (subject->settings[SETTING_MODE] != NULL &&
            name_matches(subject->name, query->subject)) {
            records_set(&query->changes, subject->name, SETTING_MODE, NULL);
        }
    }
    if (query->changes.records.count == 0) {
        remove_setting(query, SETTING_MODE);
    }
    return mode_doc(query->task, effective_mode(query));
}
