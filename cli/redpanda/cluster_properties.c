/* A value in a node's files or flags changes the cluster's. A missing one changes nothing. */
#include "cli/redpanda/cluster_properties.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "client/redpanda/properties.h"
#include "io/config_file.h"
#include "io/file_whole.h"

#define FILE_NAME "/.redpanda"
#define PREFIX "redpanda."

enum { VERSION = 1 };

const char *cluster_properties_format(struct arena *arena, const struct cluster_properties *all)
{
    json_t *values = json_object();
    EACH(value, all->values) {
        json_object_set_new(values, value->key, json_string(value->value));
    }
    json_t *document =
        json_pack("{sisIsoso*ss*}", "version", VERSION, "generation", (json_int_t)all->generation,
                  "properties", values, "first_user", json_string(all->users.first_user),
                  "node_password", all->users.node_password);
    char *dumped = json_dumps(document, JSON_COMPACT | JSON_SORT_KEYS);
    const char *text = text_of(arena, view_text(dumped));
    free(dumped);
    json_decref(document);
    return text;
}

bool cluster_properties_parse(struct arena *arena, struct view text, struct cluster_properties *all)
{
    json_t *document = json_loadb((const char *)text.data, text.length, 0, NULL);
    json_t *values = NULL;
    json_int_t generation = 0;
    int version = 0;
    const char *user = NULL;
    const char *password = NULL;
    bool is_valid =
        json_unpack(document, "{sisIsos?ss?s}", "version", &version, "generation", &generation,
                    "properties", &values, "first_user", &user, "node_password", &password) == 0 &&
        version == VERSION && generation > 0 && generation < INT64_MAX && json_is_object(values);
    *all = (struct cluster_properties){.generation = generation};
    all->users.first_user = text_or_null(arena, view_text(user));
    all->users.node_password = text_or_null(arena, view_text(password));
    for (void *at = json_object_iter(values); at != NULL; at = json_object_iter_next(values, at)) {
        const char *value = json_string_value(json_object_iter_value(at));
        is_valid &= value != NULL;
        props_set(arena, &all->values, text_of(arena, view_text(json_object_iter_key(at))),
                  text_of(arena, view_text(value)));
    }
    json_decref(document);
    return is_valid;
}

const char *cluster_properties_load(struct arena *arena, const char *directory,
                                    struct cluster_properties *all)
{
    const char *path = text_format(arena, "%s" FILE_NAME, directory);
    const char *text = NULL;
    if (config_file_is_absent(path)) {
        return NULL;
    }
    const char *error = props_read_text(arena, path, &text);
    if (error == NULL && !cluster_properties_parse(arena, view_text(text), all)) {
        return text_format(arena, "%s is corrupt or of a later release; copy that of another node",
                           path);
    }
    return error;
}

const char *cluster_properties_save(struct arena *arena, const char *directory, const char *text)
{
    const char *path = text_format(arena, "%s" FILE_NAME, directory);
    const char *stored = NULL;
    if (props_read_text(arena, path, &stored) == NULL && strcmp(stored, text) == 0) {
        return NULL;
    }
    enum status status = file_replace(path, view_text(text), true);
    return status != STATUS_OK
               ? text_format(arena, "cannot write %s: %s", path, status_text(status))
               : NULL;
}

void cluster_properties_merge(struct arena *arena, struct cluster_properties *all,
                              const struct cluster_properties *other)
{
    bool is_newer = other->generation > all->generation;
    EACH(value, other->values) {
        if (is_newer || props_take(&all->values, value->key) == NULL) {
            props_set(arena, &all->values, value->key, value->value);
        }
    }
    if (all->users.first_user == NULL) {
        all->users.first_user = other->users.first_user;
    }
    all->generation = is_newer ? other->generation : all->generation;
}

/* Removes a value or the items of a list from the settings. An empty one stands for the default. */
static const char *take_value(struct arena *arena, struct props *settings, const char *name)
{
    const char *key = text_format(arena, PREFIX "%s", name);
    struct strings items = {0};
    EACH(setting, *settings) {
        if (!text_starts_with(setting->key, key) ||
            strchr("[", setting->key[strlen(key)]) == NULL) {
            continue;
        }
        const char *value = redpanda_value_of(name, setting->value);
        if (strcmp(setting->key, key) == 0) {
            items = (struct strings){0};
        }
        if (value[0] != '\0') {
            strings_add(arena, &items, value);
        }
        *setting = (struct prop){"", "", true};
    }
    return strings_join(arena, items, "\n");
}

static struct props take_own(struct arena *arena, struct props *settings)
{
    struct props own = {0};
    EACH(setting, *settings) {
        const char *name =
            text_starts_with(setting->key, PREFIX) ? setting->key + strlen(PREFIX) : "";
        name = text_format(arena, "%.*s", (int)strcspn(name, "["), name);
        if (redpanda_is_cluster_property(name)) {
            props_set(arena, &own, name, take_value(arena, settings, name));
        }
    }
    return own;
}

/* The same text for values with the same effect. */
static const char *effect_of(struct arena *arena, const char *name, const char *value)
{
    struct strings items = text_split(arena, value != NULL ? value : "", '\n');
    strings_sort_unique(&items);
    const char *text = strings_join(arena, items, "\n");
    if (strcasecmp(text, "false") == 0) {
        return text_is_listed("enable_sasl, admin_api_require_auth", name) ? "" : "false";
    }
    return strcasecmp(text, "true") == 0 ? "true" : text;
}

const char *cluster_properties_apply(struct arena *arena, struct cluster_properties *all,
                                     bool joins, struct props *settings)
{
    struct props own = take_own(arena, settings);
    struct strings changed = {0};
    struct strings rejected = {0};
    EACH(value, own) {
        const char *known = props_take(&all->values, value->key);
        if (all->generation > 0 && strcmp(effect_of(arena, value->key, known),
                                          effect_of(arena, value->key, value->value)) != 0) {
            bool is_rejected = joins && redpanda_is_decisive(value->key);
            strings_add(arena, is_rejected ? &rejected : &changed, value->key);
        }
        props_set(arena, &all->values, value->key, value->value);
    }
    if (rejected.count > 0) {
        return text_format(arena,
                           "the cluster has other values of %s. Remove them from this new node, "
                           "or first restart the other nodes with them",
                           strings_join(arena, rejected, ", "));
    }
    if (changed.count > 0) {
        log_info("redpanda", "This node's settings change the cluster properties %s.",
                 strings_join(arena, changed, ", "));
    }
    all->generation += all->generation == 0 || changed.count > 0;
    EACH(value, all->values) {
        props_set(arena, settings, text_format(arena, PREFIX "%s", value->key), value->value);
    }
    return NULL;
}
