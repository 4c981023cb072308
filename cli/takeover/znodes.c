/* Each znode has a JSON document, which becomes the records that KRaft would have for it. */
#include "cli/takeover/znodes.h"

#include <assert.h>
#include <event2/http.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "broker/config/describe.h"
#include "broker/quota/rules.h"
#include "broker/security/acl.h"
#include "io/random.h"
#include "client/admin/users.h"
#include "storage/log_dir.h"

#define DEFAULT_ENTITY "<default>"

struct reader {
    const struct znode_source *source;
    struct arena *arena;
    struct kafka_metadata *metadata;
    bool has_failed; /* and has logged the cause; nothing more is read */
};

/* `path` is the znode that `is_valid` is about. */
static void expect(struct reader *reader, const char *path, bool is_valid)
{
    if (!is_valid && !reader->has_failed) {
        log_error(TAKEOVER_LOG, "The ZooKeeper node %s is missing or has unknown content.", path);
        reader->has_failed = true;
    }
}

static void apply(struct reader *reader, const char *path, const struct message_type *type,
                  const void *record)
{
    expect(reader, path,
           !reader->has_failed && kafka_metadata_apply(reader->metadata, type, record));
}

static const char *child(const struct reader *reader, const char *path, const char *name)
{
    assert(path[0] == '/');
    return text_format(reader->arena, "%s/%s", path, name);
}

static struct strings list(struct reader *reader, const char *path)
{
    struct strings names = {0};
    reader->has_failed = reader->has_failed || !reader->source->list(reader->source->context, path,
                                                                     reader->arena, &names);
    return reader->has_failed ? (struct strings){0} : names;
}

/* A new reference; null for a missing or empty znode. */
static json_t *get(struct reader *reader, const char *path)
{
    struct view data = VIEW_NULL;
    reader->has_failed = reader->has_failed ||
                         !reader->source->get(reader->source->context, path, reader->arena, &data);
    if (reader->has_failed || data.length == 0) {
        return NULL;
    }
    json_t *document = json_loadb((const char *)data.data, data.length, 0, NULL);
    expect(reader, path, json_is_object(document));
    return document;
}

static const char *string_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

/* -1 unless it is a number from 0 to INT32_MAX. */
static int32_t int_of(const json_t *value)
{
    json_int_t number = json_is_integer(value) ? json_integer_value(value) : -1;
    return number >= 0 && number <= INT32_MAX ? (int32_t)number : -1;
}

/* Principals and client ids are URL-encoded. Null stays null. */
static struct view decoded(const struct reader *reader, const char *name)
{
    char *plain = name != NULL ? evhttp_uridecode(name, 1, NULL) : NULL;
    struct view copy = arena_copy(reader->arena, view_text(plain));
    free(plain);
    return copy;
}

static void read_configs(struct reader *reader, const char *path, int8_t type, const char *resource)
{
    json_t *document = get(reader, path);
    json_t *configs = json_object_get(document, "config");
    const char *key;
    json_t *value;
    expect(reader, path, document == NULL || json_is_object(configs));
    json_object_foreach(configs, key, value)
    {
        expect(reader, path, json_is_string(value));
        apply(reader, path, &config_record_type,
              &(struct config_record){type, view_text(resource), view_text(key),
                                      view_text(json_string_value(value))});
    }
    json_decref(document);
}

static void read_partition(struct reader *reader, const char *path, struct uuid topic_id,
                           const char *number, const json_t *replicas)
{
    struct partition_record partition = partition_record_default;
    partition.topic_id = topic_id;
    expect(reader, path, text_to_int32(number, &partition.partition_id));
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        *ARRAY_PUSH_TO(reader->arena, partition.replicas, partition.replicas_count) =
            int_of(json_array_get(replicas, i));
    }
    json_t *state = get(reader, text_format(reader->arena, "%s/partitions/%s/state", path, number));
    partition.leader_epoch = int_of(json_object_get(state, "leader_epoch"));
    json_decref(state);
    apply(reader, path, &partition_record_type, &partition);
}

/* Topics have ids from Kafka 2.8 on. */
static void read_topic(struct reader *reader, const char *name)
{
    const char *path = child(reader, "/brokers/topics", name);
    json_t *document = get(reader, path);
    json_t *partitions = json_object_get(document, "partitions");
    const char *id = string_at(document, "topic_id");
    struct topic_record topic = {view_text(name), random_uuid()};
    const char *number;
    json_t *replicas;
    expect(reader, path, json_is_object(partitions));
    expect(reader, path, id == NULL || uuid_parse(view_text(id), &topic.topic_id) == STATUS_OK);
    apply(reader, path, &topic_record_type, &topic);
    json_object_foreach(partitions, number, replicas)
    {
        read_partition(reader, path, topic.topic_id, number, replicas);
    }
    json_decref(document);
    read_configs(reader, child(reader, "/config/topics", name), CONFIG_RESOURCE_TOPIC, name);
}

static void read_brokers(struct reader *reader)
{
    const struct strings ids = list(reader, "/brokers/ids");
    EACH(id, ids) {
        struct register_broker_record broker = register_broker_record_default;
        expect(reader, "/brokers/ids", text_to_int32(*id, &broker.broker_id));
        apply(reader, "/brokers/ids", &register_broker_record_type, &broker);
    }
    const struct strings names = list(reader, "/config/brokers");
    EACH(name, names) {
        read_configs(reader, child(reader, "/config/brokers", *name), CONFIG_RESOURCE_BROKER,
                     strcmp(*name, DEFAULT_ENTITY) == 0 ? "" : *name);
    }
    const char *path = "/latest_producer_id_block";
    json_t *block = get(reader, path);
    const char *end = string_at(block, "block_end");
    int64_t last = -1;
    expect(reader, path,
           block == NULL || (end != NULL && text_to_int64(end, 0, INT64_MAX - 1, &last)));
    apply(reader, path, &producer_ids_record_type,
          &(struct producer_ids_record){.next_producer_id = last + 1});
    json_decref(block);
}

/* The text is salt=BASE64,stored_key=BASE64,server_key=BASE64,iterations=N. */
static void read_credential(struct reader *reader, const char *path,
                            struct user_scram_credential_record user, const char *text)
{
    const struct strings fields = text_split(reader->arena, text, ',');
    EACH(field, fields) {
        const char *key = "";
        const char *value = "";
        expect(reader, path, text_cut(reader->arena, *field, '=', &key, &value));
        struct view *bytes = strcmp(key, "salt") == 0         ? &user.salt
                             : strcmp(key, "stored_key") == 0 ? &user.stored_key
                             : strcmp(key, "server_key") == 0 ? &user.server_key
                                                              : NULL;
        expect(reader, path,
               bytes != NULL ? base64_decode(reader->arena, view_text(value), bytes)
                             : text_to_int32(value, &user.iterations));
    }
    apply(reader, path, &user_scram_credential_record_type, &user);
}

static void read_entity(struct reader *reader, const char *path, struct client_quota_record quota)
{
    assert(quota.entity_count == 1 || quota.entity_count == 2);
    json_t *document = get(reader, path);
    json_t *configs = json_object_get(document, "config");
    const char *key;
    json_t *value;
    json_object_foreach(configs, key, value)
    {
        const char *text = json_is_string(value) ? json_string_value(value) : "";
        bool is_256 = strcmp(key, "SCRAM-SHA-256") == 0;
        if (is_256 || strcmp(key, "SCRAM-SHA-512") == 0) {
            const struct user_scram_credential_record user = {
                quota.entity[0].entity_name, is_256 ? SCRAM_SHA_256 : SCRAM_SHA_512};
            read_credential(reader, path, user, text);
        } else {
            char *end;
            quota.key = view_text(key);
            quota.value = strtod(text, &end);
            expect(reader, path, end != text && *end == '\0');
            apply(reader, path, &client_quota_record_type, &quota);
        }
    }
    json_decref(document);
}

static struct client_quota_record_entity_data entity_of(const struct reader *reader,
                                                        const char *type, const char *name)
{
    return (struct client_quota_record_entity_data){
        view_text(type), strcmp(name, DEFAULT_ENTITY) == 0 ? VIEW_NULL : decoded(reader, name)};
}

static void read_entities(struct reader *reader, const char *root, const char *type)
{
    const struct strings names = list(reader, root);
    EACH(name, names) {
        struct client_quota_record_entity_data parts[2] = {entity_of(reader, type, *name)};
        const char *path = child(reader, root, *name);
        read_entity(reader, path, (struct client_quota_record){.entity = parts, .entity_count = 1});
        path = child(reader, path, "clients");
        const struct strings clients = list(reader, path);
        EACH(client, clients) {
            parts[1] = entity_of(reader, QUOTA_CLIENT_ID, *client);
            read_entity(reader, child(reader, path, *client),
                        (struct client_quota_record){.entity = parts, .entity_count = 2});
        }
    }
}

static bool has_word(const json_t *object, const char *key, const char *word)
{
    return string_at(object, key) != NULL && strcasecmp(string_at(object, key), word) == 0;
}

static void read_resource(struct reader *reader, const char *path,
                          struct access_control_entry_record acl)
{
    assert(acl.resource_name.data != NULL);
    json_t *document = get(reader, path);
    const json_t *entries = json_object_get(document, "acls");
    expect(reader, path, document == NULL || json_is_array(entries));
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        acl.id = random_uuid();
        acl.principal = view_text(string_at(entry, "principal"));
        acl.host = view_text(string_at(entry, "host"));
        acl.permission_type = has_word(entry, "permissionType", "Allow")  ? ACL_ALLOW
                              : has_word(entry, "permissionType", "Deny") ? ACL_DENY
                                                                          : 0;
        acl.operation = ACL_ALL;
        while (
            acl.operation < ACL_OPERATION_END &&
            !has_word(entry, "operation", acl_operation_name((enum acl_operation)acl.operation))) {
            acl.operation++;
        }
        apply(reader, path, &access_control_entry_record_type, &acl);
    }
    json_decref(document);
}

static void read_acls(struct reader *reader, const char *root, int8_t pattern)
{
    assert(pattern == ACL_LITERAL || pattern == ACL_PREFIXED);
    for (int type = ACL_TOPIC; type < ACL_RESOURCE_END; type++) {
        const char *path = child(reader, root, acl_resource_name((enum acl_resource)type));
        const struct strings names = list(reader, path);
        EACH(name, names) {
            const struct access_control_entry_record acl = {.resource_type = (int8_t)type,
                                                            .resource_name = view_text(*name),
                                                            .pattern_type = pattern};
            read_resource(reader, child(reader, path, *name), acl);
        }
    }
}

static void read_token(struct reader *reader, const char *path)
{
    json_t *document = get(reader, path);
    const json_t *renewers = json_object_get(document, "renewers");
    struct delegation_token_record token = {
        .owner = decoded(reader, string_at(document, "owner")),
        .requester = decoded(reader, string_at(document, "tokenRequester")),
        .issue_timestamp = json_integer_value(json_object_get(document, "issueTimestamp")),
        .max_timestamp = json_integer_value(json_object_get(document, "maxTimestamp")),
        .expiration_timestamp = json_integer_value(json_object_get(document, "expiryTimestamp")),
        .token_id = view_text(string_at(document, "tokenId")),
    };
    token.requester = token.requester.data != NULL ? token.requester : token.owner;
    for (size_t i = 0; i < json_array_size(renewers); i++) {
        *ARRAY_PUSH_TO(reader->arena, token.renewers, token.renewers_count) =
            decoded(reader, json_string_value(json_array_get(renewers, i)));
    }
    apply(reader, path, &delegation_token_record_type, &token);
    json_decref(document);
}

bool znodes_read(const struct znode_source *source, bool deletes_topics, struct arena *arena,
                 struct kafka_metadata *metadata, const char **cluster_id)
{
    struct reader reader = {source, arena, metadata};
    assert(metadata->topics == NULL);
    json_t *cluster = get(&reader, "/cluster/id");
    struct view id = view_text(string_at(cluster, "id"));
    expect(&reader, "/cluster/id",
           cluster == NULL || (id.length > 0 && id.length <= LOG_DIR_CLUSTER_ID_MAX));
    *cluster_id = text_or_null(arena, id);
    json_decref(cluster);
    if (*cluster_id == NULL) {
        return !reader.has_failed;
    }
    const struct strings deleted = list(&reader, "/admin/delete_topics");
    const struct strings topics = list(&reader, "/brokers/topics");
    EACH(topic, topics) {
        if (!deletes_topics || !strings_contain(deleted, *topic)) {
            read_topic(&reader, *topic);
        }
    }
    read_brokers(&reader);
    read_entities(&reader, "/config/users", QUOTA_USER);
    read_entities(&reader, "/config/clients", QUOTA_CLIENT_ID);
    read_entities(&reader, "/config/ips", QUOTA_IP);
    read_acls(&reader, "/kafka-acl", ACL_LITERAL);
    read_acls(&reader, "/kafka-acl-extended/prefixed", ACL_PREFIXED);
    const struct strings tokens = list(&reader, "/delegation_token/tokens");
    EACH(token, tokens) {
        read_token(&reader, child(&reader, "/delegation_token/tokens", *token));
    }
    return !reader.has_failed;
}
