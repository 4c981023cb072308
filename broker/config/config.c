/* Loading and reading of the configuration. Owns one arena in which every text lives.
 *
 * Happy path: start from the defaults, let file, environment and overrides write over the raw texts
 * in this order, then parse every value once. So a wrong value that a stronger source replaces does
 * no harm, and the first wrong one that counts stops the load with a line for the operator. */
#include "broker/config/config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/config_file.h"
#include "broker/config/cordon.h"
#include "broker/config/environment.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "base/properties.h"
#include "broker/config/value.h"
#include "broker/config/syntax/variable_text.h"
#include "io/java_options.h"
#include "security/java/providers.h"

enum {
    ARENA_LIMIT_BYTES = 16 << 20,
    EXTRA_LIMIT = 1024,
    VALUE_MAX_BYTES = INT16_MAX, /* the longest string of the Kafka protocol */
};

struct extra {
    struct view name;
    struct view value;
};

struct config {
    struct arena arena;
    struct config_value values[BROKER_CONFIG_COUNT];
    uint8_t origins[BROKER_CONFIG_COUNT];
    struct extra extras[EXTRA_LIMIT];
    int extra_count;
    struct config_variable *variables;
    const struct java_property *java_properties;
    bool has_file;
};

_Static_assert(BROKER_CONFIG_FIRST == 0, "broker keys index the values directly");

/* Copies into the arena with a final zero, so that texts can be C strings. */
static struct view keep(struct config *config, struct view text)
{
    return arena_copy(&config->arena, text);
}

static struct extra *find_extra(struct config *config, struct view name)
{
    for (int i = 0; i < config->extra_count; i++) {
        if (view_equal(config->extras[i].name, name)) {
            return &config->extras[i];
        }
    }
    return NULL;
}

static enum status set_extra(struct config *config, struct view name, struct view value)
{
    struct extra *extra = find_extra(config, name);
    if (extra == NULL && config->extra_count == EXTRA_LIMIT) {
        return STATUS_LIMIT;
    }
    if (extra == NULL) {
        extra = &config->extras[config->extra_count++];
        extra->name = keep(config, name);
    }
    extra->value = keep(config, value);
    return extra->name.data == NULL || extra->value.data == NULL ? STATUS_LIMIT : STATUS_OK;
}

/* `KAFKA_X=` with nothing behind it means "not set" wherever nothing cannot be a value. */
static bool means_unset(enum config_key key, struct view value, enum config_origin origin)
{
    uint8_t type = config_keys[key].type;
    bool can_be_empty = type == CONFIG_TYPE_STRING || type == CONFIG_TYPE_LIST;
    return origin == CONFIG_ORIGIN_ENVIRONMENT && !can_be_empty && config_trim(value).length == 0;
}

static void forget_variable(struct config *config, struct view name)
{
    for (struct config_variable **at = &config->variables; *at != NULL; at = &(*at)->next) {
        if (view_equal((*at)->name, name)) {
            *at = (*at)->next;
            return;
        }
    }
}

static enum status set_raw(struct config *config, struct view name, struct view value,
                           enum config_origin origin)
{
    enum config_key key = CONFIG_KEY_COUNT;
    forget_variable(config, name);
    if (!config_key_find(CONFIG_SCOPE_BROKER, name, &key)) {
        return set_extra(config, name, value);
    }
    if (means_unset(key, value, origin)) {
        return STATUS_OK;
    }
    config->values[key].text = keep(config, value);
    config->origins[key] = (uint8_t)origin;
    return config->values[key].text.data == NULL ? STATUS_LIMIT : STATUS_OK;
}

static void set_defaults(struct config *config)
{
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        config->values[i].text = view_text(config_keys[i].default_text);
        config->origins[i] = CONFIG_ORIGIN_DEFAULT;
    }
}

/* Paths and the cluster id must match what is on disk byte for byte. */
static bool is_verbatim(struct view name)
{
    static const enum config_key keys[] = {CONFIG_LOG_DIR, CONFIG_LOG_DIRS,
                                           CONFIG_CORDONED_LOG_DIRS, CONFIG_CLUSTER_ID,
                                           CONFIG_OTTLA_JOURNAL_DIRS};
    bool found = false;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        found |= view_is(name, config_keys[keys[i]].name);
    }
    return found;
}

static enum status load_text(struct config *config, const char *path, struct view text, char *why)
{
    struct properties_reader reader;
    properties_init(&reader, text);
    for (;;) {
        struct view key = VIEW_NULL;
        struct view value = VIEW_NULL;
        enum status status = properties_next(&reader, &config->arena, &key, &value);
        if (status == STATUS_NOT_FOUND) {
            return STATUS_OK;
        }
        if (status == STATUS_OK) {
            value = is_verbatim(key) ? value : config_file_utf8(value, &config->arena);
            status = set_raw(config, key, value, CONFIG_ORIGIN_FILE);
        }
        if (status != STATUS_OK) {
            snprintf(why, CONFIG_WHY_BYTES, "%s:%d: %s", path, reader.line,
                     status == STATUS_INVALID ? "\\u needs four hexadecimal digits"
                                              : "too many names or too much text");
            return status;
        }
    }
}

static enum status load_file(struct config *config, const char *path, char *why)
{
    struct view text = VIEW_NULL;
    struct view reason = VIEW_NULL;
    enum status status = config_file_read(path, &config->arena, &text, &reason);
    if (status != STATUS_OK) {
        snprintf(why, CONFIG_WHY_BYTES, "%.*s", VIEW_PRINT(reason));
        return status;
    }
    return load_text(config, path, text, why);
}

static int compare_variables(const void *a, const void *b)
{
    return environment_compare(*(char *const *)a, *(char *const *)b);
}

static enum status set_variable(struct config *config, struct view name, struct view literal)
{
    struct variable_text text;
    enum status status = variable_text_read(name, literal, &config->arena, &text);
    status = status == STATUS_OK ? set_raw(config, name, text.value, CONFIG_ORIGIN_ENVIRONMENT)
                                 : status;
    if (status != STATUS_OK || !text.is_unescaped) {
        return status;
    }
    struct config_variable *variable = arena_take(&config->arena, 1, sizeof *variable);
    if (variable == NULL) {
        return STATUS_LIMIT;
    }
    *variable = (struct config_variable){name, text.drops_backslash, config->variables};
    config->variables = variable;
    return STATUS_OK;
}

/* Variables are applied weakest first, so their order in the environment does not matter. */
static enum status load_environment(struct config *config, char *const *environment, char *why)
{
    size_t count = 0;
    while (environment[count] != NULL) {
        count++;
    }
    char **sorted = memory_new_zero(count + 1, sizeof *sorted);
    memcpy(sorted, environment, count * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, compare_variables);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status != STATUS_LIMIT; i++) {
        struct view key = VIEW_NULL;
        struct view value = VIEW_NULL;
        status = environment_key(sorted[i], &config->arena, &key, &value);
        if (status == STATUS_OK) {
            status = set_variable(config, key, value);
        }
    }
    free(sorted);
    if (status == STATUS_LIMIT) {
        snprintf(why, CONFIG_WHY_BYTES, "too many or too long KAFKA_ environment variables");
        return status;
    }
    return STATUS_OK;
}

static enum status load_override(struct config *config, const char *text, char *why)
{
    const char *equals = strchr(text, '=');
    if (equals == NULL || equals == text) {
        snprintf(why, CONFIG_WHY_BYTES, "--override %s: must be key=value", text);
        return STATUS_INVALID;
    }
    struct view name = config_trim((struct view){(const uint8_t *)text, (size_t)(equals - text)});
    enum status status = set_raw(config, name, view_text(equals + 1), CONFIG_ORIGIN_OVERRIDE);
    if (status != STATUS_OK) {
        snprintf(why, CONFIG_WHY_BYTES, "too many or too long overrides");
    }
    return status;
}

static struct view provider_setting(const void *config, const char *name)
{
    return config_extra(config, name);
}

/* Version 0.1.0 took a reference in log.dirs for a directory name. Resolving it now would start an
 * empty broker beside that data. */
static enum status check_literal_directories(struct config *config, struct view text,
                                             struct view *why)
{
    struct view *paths = NULL;
    uint32_t count = 0;
    enum status status = config_list_split(text, &config->arena, &paths, &count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct view file =
            arena_format(&config->arena, "%.*s/meta.properties", VIEW_PRINT(paths[i]));
        if (file.data != NULL && strstr((const char *)file.data, "${") != NULL &&
            !config_file_is_absent((const char *)file.data)) {
            *why = arena_format(&config->arena, "a directory literally named %.*s holds data; move "
                                "it to the path that the reference stands for",
                                VIEW_PRINT(paths[i]));
            status = STATUS_INVALID;
        }
    }
    return status;
}

/* A reference that cannot be resolved is an error, except in an ignored key, a key that only
 * some listeners use, or an unknown name: a password may look like one, or come from a provider
 * that only Kafka has. */
static enum status resolve_references(struct config *config, char *const *environment, char *why)
{
    const struct providers providers = {
        provider_setting, config, config_text(config, CONFIG_CONFIG_PROVIDERS), environment};
    struct view resolved = VIEW_NULL;
    struct view reason = VIEW_NULL;
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        struct view text = config->values[i].text;
        if (config->origins[i] == CONFIG_ORIGIN_DEFAULT) {
            continue;
        }
        enum status status =
            providers_resolve(&providers, text, &config->arena, &resolved, &reason);
        bool is_directory = i == CONFIG_LOG_DIRS || i == CONFIG_LOG_DIR;
        if (status == STATUS_OK && is_directory && resolved.data != text.data) {
            status = check_literal_directories(config, text, &reason);
        }
        if (status == STATUS_OK) {
            config->values[i].text = resolved;
        } else if (config_keys[i].status != CONFIG_STATUS_IGNORED &&
                   !listener_key_is_used((enum config_key)i)) {
            snprintf(why, CONFIG_WHY_BYTES, "%s: %.*s", config_keys[i].name, VIEW_PRINT(reason));
            return status;
        }
    }
    for (int i = 0; i < config->extra_count; i++) {
        struct view *value = &config->extras[i].value;
        if (providers_resolve(&providers, *value, &config->arena, &resolved, &reason) ==
            STATUS_OK) {
            *value = resolved;
        } else if (view_is(config->extras[i].name, "advertised.host.name")) {
            snprintf(why, CONFIG_WHY_BYTES, "advertised.host.name: %.*s", VIEW_PRINT(reason));
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

/* KAFKA_OPTS is also the name "opts", which any source may set and which may have references. */
static enum status read_java_options(struct config *config, char *const *environment, char *why)
{
    assert(config->java_properties == NULL);
    struct view options = config_extra(config, "opts");
    size_t count = 0;
    while (environment != NULL && environment[count] != NULL) {
        count++;
    }
    char **all = arena_take(&config->arena, count + 2, sizeof *all);
    size_t size = sizeof "KAFKA_OPTS=" + options.length;
    char *first = arena_take(&config->arena, size, 1);
    if (all == NULL || first == NULL) {
        snprintf(why, CONFIG_WHY_BYTES, "too many or too long environment variables");
        return STATUS_LIMIT;
    }
    snprintf(first, size, "KAFKA_OPTS=%s", options.length > 0 ? (const char *)options.data : "");
    all[0] = first;
    for (size_t i = 0; i < count; i++) {
        all[i + 1] = environment[i];
    }
    config->java_properties = java_options_read(all, true, &config->arena);
    return STATUS_OK;
}

/* broker.id is the old name of node.id; what is set in one is valid for both. */
static enum status join_ids(struct config *config, char *why)
{
    bool node = config->origins[CONFIG_NODE_ID] != CONFIG_ORIGIN_DEFAULT;
    bool broker = config->origins[CONFIG_BROKER_ID] != CONFIG_ORIGIN_DEFAULT;
    struct view node_id = config_trim(config->values[CONFIG_NODE_ID].text);
    struct view broker_id = config_trim(config->values[CONFIG_BROKER_ID].text);
    broker = broker && !view_is(broker_id, "-1"); /* Kafka's default, which means "not set" */
    if (node && broker && !view_equal(node_id, broker_id)) {
        snprintf(why, CONFIG_WHY_BYTES, "node.id %.*s and broker.id %.*s must be the same",
                 VIEW_PRINT(node_id), VIEW_PRINT(broker_id));
        return STATUS_INVALID;
    }
    if (broker && broker_id.length > 0 && broker_id.data[0] == '-') {
        snprintf(why, CONFIG_WHY_BYTES, "broker.id %.*s must not be negative",
                 VIEW_PRINT(broker_id));
        return STATUS_INVALID;
    }
    enum config_key from = broker && !node ? CONFIG_BROKER_ID : CONFIG_NODE_ID;
    enum config_key to = broker && !node ? CONFIG_NODE_ID : CONFIG_BROKER_ID;
    config->values[to].text = config->values[from].text;
    config->origins[to] = config->origins[from];
    return STATUS_OK;
}

/* Texts that were trimmed inside a longer one get a final zero of their own. */
static enum status close_text(struct config *config, struct config_value *value)
{
    if (value->text.data == NULL || value->text.data[value->text.length] == '\0') {
        return STATUS_OK;
    }
    value->text = keep(config, value->text);
    return value->text.data == NULL ? STATUS_LIMIT : STATUS_OK;
}

/* Values are sent to clients as protocol strings and used as C strings. Passwords are neither. */
static enum status check_text(struct config *config, enum config_key key, struct view *why)
{
    struct view text = config->values[key].text;
    if (text.length == 0 || config_keys[key].type == CONFIG_TYPE_PASSWORD ||
        (text.length <= VALUE_MAX_BYTES && memchr(text.data, '\0', text.length) == NULL)) {
        return STATUS_OK;
    }
    *why = arena_format(&config->arena, "Invalid value for configuration %s: must have at most %d "
                        "bytes and no NUL character", config_keys[key].name, VALUE_MAX_BYTES);
    return STATUS_INVALID;
}

/* A stray comma in a list of directories names no directory. */
static void drop_empty_items(struct config_value *value)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < value->item_count; i++) {
        if (value->items[i].length > 0) {
            value->items[kept++] = value->items[i];
        }
    }
    value->item_count = kept;
}

static enum status parse_all(struct config *config, char *why)
{
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        struct view reason = VIEW_LITERAL("too much text");
        enum status status = config_value_parse((enum config_key)i, config->values[i].text,
                                                &config->arena, &config->values[i], &reason);
        if (status == STATUS_OK) {
            status = close_text(config, &config->values[i]);
        }
        if (status == STATUS_OK) {
            status = check_text(config, (enum config_key)i, &reason);
        }
        if (status != STATUS_OK) {
            snprintf(why, CONFIG_WHY_BYTES, "%.*s", VIEW_PRINT(reason));
            return status;
        }
    }
    drop_empty_items(&config->values[CONFIG_LOG_DIRS]);
    drop_empty_items(&config->values[CONFIG_LOG_DIR]);
    drop_empty_items(&config->values[CONFIG_OTTLA_JOURNAL_DIRS]);
    return STATUS_OK;
}

static enum status check_cordon(struct config *config, char *why)
{
    struct view reason = VIEW_NULL;
    enum status status = cordon_check(config, config_text(config, CONFIG_CORDONED_LOG_DIRS),
                                      &config->arena, &reason);
    if (status == STATUS_INVALID) {
        snprintf(why, CONFIG_WHY_BYTES, "%.*s", VIEW_PRINT(reason));
    }
    return status;
}

static enum status check_journal_dirs(const struct config *config, uint32_t data_count, char *why)
{
    enum { MAX_PATH_BYTES = 3500 };
    uint32_t count;
    const struct view *paths = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &count);
    if (count > 1 && count != data_count) {
        snprintf(why, CONFIG_WHY_BYTES, "ottla.journal.dirs names %u directories and log.dirs %u; "
                 "name one for all, or one for each", count, data_count);
        return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (paths[i].length > MAX_PATH_BYTES || memchr(paths[i].data, '\n', paths[i].length)) {
            snprintf(why, CONFIG_WHY_BYTES, "a path in ottla.journal.dirs has a line break, or "
                     "more than %d bytes", MAX_PATH_BYTES);
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

static enum status load_all(struct config *config, const struct config_sources *sources, char *why)
{
    set_defaults(config);
    enum status status = STATUS_OK;
    if (sources->file_path != NULL) {
        status = load_file(config, sources->file_path, why);
    }
    if (status == STATUS_OK && sources->environment != NULL) {
        status = load_environment(config, sources->environment, why);
    }
    for (int i = 0; status == STATUS_OK && i < sources->override_count; i++) {
        status = load_override(config, sources->overrides[i], why);
    }
    if (status == STATUS_OK) {
        status = resolve_references(config, sources->environment, why);
    }
    if (status == STATUS_OK) {
        status = read_java_options(config, sources->environment, why);
    }
    if (status == STATUS_OK) {
        status = join_ids(config, why);
    }
    if (status == STATUS_OK) {
        status = parse_all(config, why);
    }
    uint32_t directories = 0;
    if (status == STATUS_OK) {
        config_data_directories(config, &directories);
        status = directories > 0 ? STATUS_OK : STATUS_INVALID;
        snprintf(why, CONFIG_WHY_BYTES, "log.dirs and log.dir name no directory");
    }
    status = status == STATUS_OK ? check_journal_dirs(config, directories, why) : status;
    return status == STATUS_OK ? check_cordon(config, why) : status;
}

enum status config_load(const struct config_sources *sources, struct config **config,
                        char why[CONFIG_WHY_BYTES])
{
    assert(sources != NULL && config != NULL && why != NULL);
    struct config *fresh = memory_new_zero(1, sizeof *fresh);
    arena_init(&fresh->arena, ARENA_LIMIT_BYTES);
    why[0] = '\0';
    fresh->has_file = sources->file_path != NULL;
    enum status status = load_all(fresh, sources, why);
    if (status != STATUS_OK) {
        assert(why[0] != '\0');
        config_free(fresh);
        fresh = NULL;
    }
    *config = fresh;
    return status;
}

bool config_is_bare(const struct config *config)
{
    return !config->has_file &&
           memchr(config->origins, CONFIG_ORIGIN_ENVIRONMENT, sizeof config->origins) == NULL;
}

static void put_setting(struct config *config, const struct config_setting *setting)
{
    enum config_key key = setting->key;
    struct config_value value = {0};
    struct view why = VIEW_LITERAL("too much text");
    assert(key < BROKER_CONFIG_COUNT && setting->origin >= CONFIG_ORIGIN_ALL_BROKERS);
    if (config->origins[key] > setting->origin) {
        return;
    }
    enum status status =
        config_value_parse(key, keep(config, setting->value), &config->arena, &value, &why);
    if (status == STATUS_OK) {
        status = close_text(config, &value);
    }
    if (status != STATUS_OK) {
        log_warn("config", "Ignoring an invalid dynamic configuration: %.*s.", VIEW_PRINT(why));
        return;
    }
    config->values[key] = value;
    config->origins[key] = (uint8_t)setting->origin;
}

struct config *config_with(const struct config *base, const struct config_setting *settings,
                           size_t count)
{
    assert(base != NULL && (settings != NULL || count == 0));
    struct config *copy = memory_new(sizeof *copy);
    *copy = *base;
    arena_init(&copy->arena, ARENA_LIMIT_BYTES);
    for (size_t i = 0; i < count; i++) {
        put_setting(copy, &settings[i]);
    }
    return copy;
}

void config_free(struct config *config)
{
    if (config != NULL) {
        arena_free(&config->arena);
        free(config);
    }
}

static const struct config_value *value_of(const struct config *config, enum config_key key)
{
    assert(config != NULL);
    assert(key < BROKER_CONFIG_COUNT);
    return &config->values[key];
}

bool config_bool(const struct config *config, enum config_key key)
{
    assert(config_keys[key].type == CONFIG_TYPE_BOOLEAN);
    assert(config_has(config, key));
    return value_of(config, key)->truth;
}

int64_t config_long(const struct config *config, enum config_key key)
{
    uint8_t type = config_keys[key].type;
    assert(type == CONFIG_TYPE_INT || type == CONFIG_TYPE_SHORT || type == CONFIG_TYPE_LONG);
    assert(config_has(config, key));
    return value_of(config, key)->number;
}

int32_t config_int(const struct config *config, enum config_key key)
{
    assert(config_keys[key].type != CONFIG_TYPE_LONG);
    return (int32_t)config_long(config, key);
}

double config_double(const struct config *config, enum config_key key)
{
    assert(config_keys[key].type == CONFIG_TYPE_DOUBLE);
    assert(config_has(config, key));
    return value_of(config, key)->real;
}

const struct view *config_list(const struct config *config, enum config_key key, uint32_t *count)
{
    assert(config_keys[key].type == CONFIG_TYPE_LIST);
    assert(count != NULL);
    *count = value_of(config, key)->item_count;
    return value_of(config, key)->items;
}

struct view config_text(const struct config *config, enum config_key key)
{
    struct view text = value_of(config, key)->text;
    assert(text.data == NULL || text.data[text.length] == '\0');
    return text;
}

const char *config_string(const struct config *config, enum config_key key)
{
    return (const char *)config_text(config, key).data;
}

bool config_has(const struct config *config, enum config_key key)
{
    return value_of(config, key)->text.data != NULL;
}

enum config_origin config_origin(const struct config *config, enum config_key key)
{
    assert(key < BROKER_CONFIG_COUNT);
    return (enum config_origin)config->origins[key];
}

struct view config_extra(const struct config *config, const char *name)
{
    for (int i = 0; i < config->extra_count; i++) {
        if (view_is(config->extras[i].name, name)) {
            return config->extras[i].value;
        }
    }
    return VIEW_NULL;
}

bool config_extra_at(const struct config *config, int index, struct view *name, struct view *value)
{
    assert(index >= 0 && name != NULL && value != NULL);
    if (index >= config->extra_count) {
        return false;
    }
    *name = config->extras[index].name;
    *value = config->extras[index].value;
    return true;
}

const struct view *config_data_directories(const struct config *config, uint32_t *count)
{
    const struct view *list = config_list(config, CONFIG_LOG_DIRS, count);
    if (*count == 0) {
        list = config_list(config, CONFIG_LOG_DIR, count);
    }
    return list;
}

bool config_has_role(const struct config *config, const char *role)
{
    uint32_t count = 0;
    const struct view *roles = config_list(config, CONFIG_PROCESS_ROLES, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (view_is(roles[i], role)) {
            return true;
        }
    }
    return false;
}

bool config_is_controller_only(const struct config *config)
{
    return config_has_role(config, "controller") && !config_has_role(config, "broker");
}

const struct config_variable *config_variables(const struct config *config)
{
    return config->variables;
}

const struct java_property *config_java_properties(const struct config *config)
{
    return config->java_properties;
}
