/* The settings of topics, brokers and groups. */
#include "client/admin/configs.h"

#include <assert.h>
#include <string.h>

#include "client/admin/change_losses.h"
#include "client/util/units.h"
#include "client/admin/guards.h"
#include "features/http_api/handlers.h"
#include "client/util/text.h"

struct props api_settings(struct exchange *exchange, json_t *object, struct strings *deleted)
{
    struct props settings = {0};
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        const json_t *value = json_object_iter_value(at);
        if (json_is_null(value) && deleted != NULL) {
            strings_add(exchange->arena, deleted, key);
            continue;
        }
        const char *text = json_is_integer(value)
                               ? text_number(exchange->arena, json_integer_value(value))
                           : json_is_boolean(value) ? (json_is_true(value) ? "true" : "false")
                                                    : api_string(exchange, value, key);
        *ARRAY_PUSH(exchange->arena, settings) = (struct prop){
            key, units_resolve(exchange->arena, key, text)}; /* the keys are distinct */
    }
    return settings;
}

json_t *api_note_ignored(struct exchange *exchange, int resource_type, struct props settings,
                         json_t *result)
{
    json_t *ignored = json_array();
    assert(json_is_object(result));
    EACH(setting, settings) {
        const char *status = exchange->call->describe_setting(resource_type, setting->key).status;
        if (status != NULL && strcmp(status, "ignored") == 0) {
            json_array_append_new(ignored, json_of_string(setting->key));
        }
    }
    if (json_array_size(ignored) > 0) {
        json_object_set(result, "ignored", ignored);
    }
    json_decref(ignored);
    return result;
}

/* The resource's name in the protocol, or null. */
static const char *resource_of(struct exchange *exchange, enum admin_resource type)
{
    struct cluster_info cluster;
    int32_t id;
    if (type != ADMIN_BROKER) {
        return exchange->name;
    }
    if (strcmp(exchange->name, "default") == 0) {
        return "";
    }
    if (!client_cluster(exchange->client, exchange->arena, &cluster)) {
        return NULL;
    }
    if (!text_to_int32(exchange->name, &id) || client_find_node(cluster.nodes, id) == NULL) {
        api_fail(exchange, KAFKA_RESOURCE_NOT_FOUND, "Broker %s is not available.", exchange->name);
        return NULL;
    }
    return text_number(exchange->arena, id);
}

/* The setting that applies without the entry. It may have another name and unit. */
static json_t *inherited_of(const struct admin_config *entry, struct setting_info info)
{
    struct admin_config found = {entry->name, info.default_value};
    EACH(synonym, entry->synonyms) {
        if (synonym->source != entry->source && synonym->value != NULL) {
            found = *synonym;
            break;
        }
    }
    return json_pack("{soso}", "name", json_of_string(found.name), "value",
                     json_of_string(found.value));
}

static json_t *get(struct exchange *exchange, enum admin_resource type)
{
    const char *name = api_ready(exchange) ? resource_of(exchange, type) : NULL;
    struct resource_configs configs;
    if (name == NULL ||
        !admin_describe_configs(exchange->client, exchange->arena, type, (struct strings){&name, 1},
                                true, &configs) ||
        !api_check(exchange, configs.items->failure)) {
        return NULL;
    }
    assert(configs.count == 1);
    json_t *items = json_array();
    EACH(entry, configs.items->entries) {
        struct setting_info info = exchange->call->describe_setting(type, entry->name);
        json_t *item = json_pack(
            "{sososssbsbsososo}", "name", json_of_string(entry->name), "value",
            json_of_string(entry->value), "source", admin_config_source_name(entry->source),
            "sensitive", entry->is_sensitive, "read_only", entry->is_read_only, "status",
            json_of_string(info.status), "description", json_of_string(info.description), "allowed",
            json_of_string(info.allowed));
        if (entry->source != ADMIN_SOURCE_DEFAULT && !entry->is_sensitive) {
            json_object_set_new(item, "inherited", inherited_of(entry, info));
        }
        json_array_append_new(items, item);
    }
    return json_pack("{so}", "items", items);
}

bool api_accept_change(struct exchange *exchange, const struct planned_change *change,
                       struct loss_consent consent, json_t **result)
{
    struct losses losses = {exchange->arena};
    *result = NULL;
    if ((consent.is_dry_run || !consent.accepts_loss) &&
        !admin_change_losses(exchange->client, change, consent.is_dry_run, &losses)) {
        return false;
    }
    if (consent.is_dry_run || losses.count > 0) {
        *result = json_pack("{so}", "losses", json_of_texts(losses.items, losses.count));
    }
    if (!consent.is_dry_run && losses.count > 0) {
        const char *message = text_format(
            exchange->arena, "%.*s%s Nothing is changed without \"accept_loss\".",
            VIEW_PRINT(losses.items[0]), losses.count > 1 ? " \"losses\" lists more." : "");
        exchange->call->status = HTTP_CONFLICT;
        json_object_set_new(
            *result, "error",
            json_pack("{ssso}", "code", "LOSS_NOT_ACCEPTED", "message", json_of_string(message)));
    }
    return *result == NULL;
}

struct loss_consent api_read_consent(struct exchange *exchange)
{
    bool is_dry_run = api_flag(exchange, exchange->body, "dry_run");
    return (struct loss_consent){is_dry_run, api_flag(exchange, exchange->body, "accept_loss")};
}

static json_t *change(struct exchange *exchange, enum admin_resource type)
{
    struct strings deleted = {0};
    struct props set = api_settings(
        exchange, api_member(exchange, exchange->body, "configs", JSON_OBJECT, true), &deleted);
    const struct loss_consent consent = api_read_consent(exchange);
    const char *name = api_ready(exchange) ? resource_of(exchange, type) : NULL;
    json_t *result = NULL;
    if (name == NULL ||
        (type == ADMIN_TOPIC &&
         !guards_check(exchange->client, exchange->arena, name,
                       guards_config_change(name, set, deleted), CONSENT_NONE)) ||
        !api_accept_change(exchange, &(struct planned_change){type, name, set, deleted}, consent,
                           &result)) {
        return result;
    }
    bool is_done = admin_alter_config(exchange->client, exchange->arena, type, name, set, deleted);
    return is_done ? api_note_ignored(exchange, type, set, json_object()) : NULL;
}

json_t *api_get_topic_configs(struct exchange *exchange)
{
    return get(exchange, ADMIN_TOPIC);
}

json_t *api_change_topic_configs(struct exchange *exchange)
{
    return change(exchange, ADMIN_TOPIC);
}

json_t *api_get_broker_configs(struct exchange *exchange)
{
    return get(exchange, ADMIN_BROKER);
}

json_t *api_change_broker_configs(struct exchange *exchange)
{
    return change(exchange, ADMIN_BROKER);
}

json_t *api_get_group_configs(struct exchange *exchange)
{
    return get(exchange, ADMIN_GROUP);
}

json_t *api_change_group_configs(struct exchange *exchange)
{
    return change(exchange, ADMIN_GROUP);
}
