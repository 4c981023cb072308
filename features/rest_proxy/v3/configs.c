/* The settings of a topic, of a broker, and of all brokers in v3. */
#include "client/admin/configs.h"

#include <strings.h>

#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v3/resources.h"

struct owner {
    struct v3_place place;
    enum admin_resource resource;
    const char *name; /* in the protocol */
    const char *kind;
    const char *type; /* see v3_below */
    int32_t broker;
};

static struct owner owner_of(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    const char *topic = exchange->parts[PART_TOPIC];
    if (topic != NULL) {
        return (struct owner){v3_below(cluster, "topic", topic), ADMIN_TOPIC, topic,
                              "KafkaTopicConfig", "config"};
    }
    if (exchange->parts[PART_BROKER] != NULL) {
        int32_t id = v3_broker(cluster)->id;
        return (struct owner){v3_numbered(cluster, "broker", id),
                              ADMIN_BROKER,
                              text_number(exchange->arena, id),
                              "KafkaBrokerConfig",
                              "config",
                              id};
    }
    return (struct owner){cluster, ADMIN_BROKER, "", "KafkaClusterConfig", "broker-config"};
}

static void put_config(const struct owner *owner, const struct admin_config *entry)
{
    struct rest_exchange *exchange = owner->place.exchange;
    v3_begin(v3_below(owner->place, owner->type, entry->name), owner->kind);
    if (owner->resource == ADMIN_TOPIC) {
        rest_put(exchange, ",'topic_name':%s", owner->name);
    } else if (*owner->name != 0) {
        rest_put(exchange, ",'broker_id':%d", owner->broker);
    } else {
        rest_put(exchange, ",'config_type':'BROKER'");
    }
    rest_put(exchange, ",'name':%s,'value':%s,'is_default':%i,'is_read_only':%i,'is_sensitive':%i",
             entry->name, entry->value, entry->source == ADMIN_SOURCE_DEFAULT, entry->is_read_only,
             entry->is_sensitive);
    rest_put(exchange, ",'source':%s,'synonyms':[", admin_config_source_name(entry->source));
    EACH(synonym, entry->synonyms) {
        rest_put(exchange, ",{'name':%s,'value':%s,'source':%s}", synonym->name, synonym->value,
                 admin_config_source_name(synonym->source));
    }
    rest_put(exchange, "]}");
}

void v3_configs(struct rest_exchange *exchange)
{
    struct owner owner = owner_of(exchange);
    const char *key = exchange->parts[PART_NAME];
    struct resource_configs configs;
    rest_check(exchange, admin_describe_configs(exchange->client, exchange->arena, owner.resource,
                                                (struct strings){&owner.name, 1}, true, &configs));
    struct failure failure = configs.items->failure;
    rest_check(exchange, client_check(exchange->client, failure.code, view_text(failure.message)));
    if (key != NULL) {
        const struct admin_config *entry = ARRAY_FIND(configs.items->entries, key);
        if (entry == NULL) {
            task_fail(exchange->task, REST_NOT_FOUND, "There is no setting %s.", key);
        }
        put_config(&owner, entry);
        return;
    }
    v3_begin_list(owner.place, owner.kind, task_format(exchange->task, "/%ss", owner.type));
    EACH(entry, configs.items->entries) {
        put_config(&owner, entry);
    }
    rest_put(exchange, "]}");
}

static void alter(struct rest_exchange *exchange, struct props set, struct strings deleted,
                  bool validates_only)
{
    struct owner owner = owner_of(exchange);
    if (owner.resource == ADMIN_TOPIC) {
        enum guarded_change change = guards_config_change(owner.name, set, deleted);
        rest_check(exchange, guards_check(exchange->client, exchange->arena, owner.name, change,
                                          CONSENT_BY_NAME));
    }
    rest_check(exchange, validates_only
                             ? admin_validate_config(exchange->client, exchange->arena,
                                                     owner.resource, owner.name, set)
                             : admin_alter_config(exchange->client, exchange->arena, owner.resource,
                                                  owner.name, set, deleted));
}

void v3_set_config(struct rest_exchange *exchange)
{
    struct prop setting = {exchange->parts[PART_NAME],
                           rest_text(exchange->task, rest_body(exchange, "value"), "value", true)};
    alter(exchange, (struct props){&setting, 1}, (struct strings){0}, false);
}

void v3_delete_config(struct rest_exchange *exchange)
{
    alter(exchange, (struct props){0}, (struct strings){&exchange->parts[PART_NAME], 1}, false);
}

void v3_alter_configs(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    const struct doc *body = rest_body(exchange, "data, validate_only");
    struct props set = {0};
    struct strings deleted = {0};
    EACH_IN(const struct doc, item, rest_items(task, body, "data", true)) {
        rest_object(task, item, "name, value, operation");
        const char *name = rest_text(task, item, "name", true);
        const char *operation = rest_text(task, item, "operation", false);
        if (operation == NULL || strcasecmp(operation, "SET") == 0) {
            *ARRAY_PUSH(exchange->arena, set) =
                (struct prop){name, rest_text(task, item, "value", true)};
        } else if (strcasecmp(operation, "DELETE") == 0) {
            strings_add(exchange->arena, &deleted, name);
        } else {
            task_reject(task, "\"operation\" must be SET or DELETE.");
        }
    }
    alter(exchange, set, deleted, rest_flag(task, body, "validate_only", false));
}
