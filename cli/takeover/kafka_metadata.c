/* Records are validated here, because the broker trusts its own metadata log. */
#include "cli/takeover/kafka_metadata.h"

#include <assert.h>
#include <string.h>

#include "broker/config/describe.h"
#include "broker/quota/rules.h"
#include "broker/security/acl.h"
#include "protocol/codec.h"
#include "security/scram.h"
#include "client/admin/users.h"

enum { NO_LEADER_CHANGE = -2, SHA_256_BYTES = 32, SHA_512_BYTES = 64 };

static int compare_numbers(int32_t a, int32_t b)
{
    return (a > b) - (a < b);
}

static int compare_topics(const void *record, const void *other)
{
    const struct topic_record *a = record;
    const struct topic_record *b = other;
    return memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
}

static int compare_partitions(const void *record, const void *other)
{
    const struct partition_record *a = record;
    const struct partition_record *b = other;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : compare_numbers(a->partition_id, b->partition_id);
}

static int compare_configs(const void *record, const void *other)
{
    const struct config_record *a = record;
    const struct config_record *b = other;
    int order = a->resource_type - b->resource_type;
    order = order != 0 ? order : view_compare(a->resource_name, b->resource_name);
    return order != 0 ? order : view_compare(a->name, b->name);
}

static int compare_brokers(const void *record, const void *other)
{
    const struct register_broker_record *a = record;
    const struct register_broker_record *b = other;
    return compare_numbers(a->broker_id, b->broker_id);
}

static const struct record_order topic_order = {&topic_record_type, compare_topics};
static const struct record_order partition_order = {&partition_record_type, compare_partitions};
static const struct record_order config_order = {&config_record_type, compare_configs};
static const struct record_order broker_order = {&register_broker_record_type, compare_brokers};

const struct config_record *kafka_metadata_topic_config(const struct kafka_metadata *metadata,
                                                        struct view topic, size_t index)
{
    assert(topic.data != NULL);
    const struct config_record key = {CONFIG_RESOURCE_TOPIC, topic, VIEW_EMPTY};
    index += record_table_lower_bound(metadata->configs, &key);
    if (index >= record_table_count(metadata->configs)) {
        return NULL;
    }
    const struct config_record *config = record_table_at(metadata->configs, index);
    return config->resource_type == CONFIG_RESOURCE_TOPIC &&
                   view_equal(config->resource_name, topic)
               ? config
               : NULL;
}

static bool put_topic(struct kafka_metadata *metadata, const void *message)
{
    const struct topic_record *record = message;
    bool is_new =
        !uuid_is_zero(record->topic_id) && record_table_find(metadata->topics, record) == NULL;
    record_table_put(&metadata->topics, &topic_order, record);
    return is_new;
}

static bool remove_topic(struct kafka_metadata *metadata, const void *message)
{
    const struct remove_topic_record *record = message;
    const struct topic_record *topic =
        record_table_find(metadata->topics, &(struct topic_record){.topic_id = record->topic_id});
    if (topic == NULL) {
        return false;
    }
    const struct config_record *config;
    while ((config = kafka_metadata_topic_config(metadata, topic->name, 0)) != NULL) {
        record_table_remove(&metadata->configs, config);
    }
    struct partition_record key = {.topic_id = record->topic_id};
    for (; record_table_find(metadata->partitions, &key) != NULL; key.partition_id++) {
        record_table_remove(&metadata->partitions, &key);
    }
    record_table_remove(&metadata->topics, topic);
    return true;
}

static bool put_partition(struct kafka_metadata *metadata, const void *message)
{
    record_table_put(&metadata->partitions, &partition_order, message);
    return true;
}

static bool change_partition(struct kafka_metadata *metadata, const void *message)
{
    const struct partition_change_record *change = message;
    const struct partition_record key = {change->partition_id, change->topic_id};
    const struct partition_record *before = record_table_find(metadata->partitions, &key);
    if (before == NULL || before->leader_epoch == INT32_MAX) {
        return false;
    }
    struct partition_record after = *before;
    after.leader_epoch += change->leader != NO_LEADER_CHANGE;
    if (change->replicas_count >= 0) {
        after.replicas = change->replicas;
        after.replicas_count = change->replicas_count;
    }
    if (change->directories_count >= 0) {
        after.directories = change->directories;
        after.directories_count = change->directories_count;
    }
    return put_partition(metadata, &after);
}

static bool change_config(struct kafka_metadata *metadata, const void *message)
{
    const struct config_record *record = message;
    if (record->value.data == NULL) {
        record_table_remove(&metadata->configs, record);
    } else {
        record_table_put(&metadata->configs, &config_order, record);
    }
    return true;
}

static bool put_broker(struct kafka_metadata *metadata, const void *message)
{
    record_table_put(&metadata->brokers, &broker_order, message);
    return true;
}

static bool remove_broker(struct kafka_metadata *metadata, const void *message)
{
    const struct unregister_broker_record *record = message;
    record_table_remove(&metadata->brokers, &(struct register_broker_record){record->broker_id});
    return true;
}

static bool put_producer_ids(struct kafka_metadata *metadata, const void *message)
{
    const struct producer_ids_record *record = message;
    metadata->next_producer_id = record->next_producer_id;
    return record->next_producer_id >= 0 && record->next_producer_id <= INT64_MAX / 2;
}

static bool put_acl(struct kafka_metadata *metadata, const void *message)
{
    const struct access_control_entry_record *acl = message;
    security_image_apply(&metadata->security, &access_control_entry_record_type, acl);
    return acl->resource_type >= ACL_TOPIC && acl->resource_type < ACL_RESOURCE_END &&
           acl->pattern_type >= ACL_LITERAL && acl->pattern_type < ACL_PATTERN_END &&
           acl->operation >= ACL_ALL && acl->operation < ACL_OPERATION_END &&
           acl->permission_type >= ACL_DENY && acl->permission_type < ACL_PERMISSION_END;
}

static bool put_credential(struct kafka_metadata *metadata, const void *message)
{
    const struct user_scram_credential_record *user = message;
    size_t key_bytes = user->mechanism == SCRAM_SHA_256 ? SHA_256_BYTES : SHA_512_BYTES;
    security_image_apply(&metadata->security, &user_scram_credential_record_type, user);
    return (user->mechanism == SCRAM_SHA_256 || user->mechanism == SCRAM_SHA_512) &&
           user->stored_key.length == key_bytes && user->server_key.length == key_bytes &&
           user->iterations >= SCRAM_MIN_ITERATIONS;
}

/* Kafka lists the two parts of an entity in any order; the image needs the client id first. */
static bool change_quota(struct kafka_metadata *metadata, const void *message)
{
    struct client_quota_record quota = *(const struct client_quota_record *)message;
    struct client_quota_record_entity_data parts[2];
    if (quota.entity_count == 2 && view_is(quota.entity[0].entity_type, QUOTA_USER)) {
        parts[0] = quota.entity[1];
        parts[1] = quota.entity[0];
        quota.entity = parts;
    }
    security_image_apply(&metadata->security, &client_quota_record_type, &quota);
    return quota.entity_count >= 1 && quota.entity_count <= 2 &&
           (quota.remove || (quota_type_of(quota.key) != QUOTA_TYPES && quota.value >= 0));
}

/* Records without a function describe nodes and features, which Ottla has its own of. */
static const struct handler {
    const struct message_type *type;
    bool (*apply)(struct kafka_metadata *metadata, const void *message);
} handlers[] = {
    {&no_op_record_type},
    {&topic_record_type, put_topic},
    {&remove_topic_record_type, remove_topic},
    {&partition_record_type, put_partition},
    {&partition_change_record_type, change_partition},
    {&config_record_type, change_config},
    {&register_broker_record_type, put_broker},
    {&unregister_broker_record_type, remove_broker},
    {&producer_ids_record_type, put_producer_ids},
    {&access_control_entry_record_type, put_acl},
    {&user_scram_credential_record_type, put_credential},
    {&client_quota_record_type, change_quota},
    {&fence_broker_record_type},
    {&unfence_broker_record_type},
    {&broker_registration_change_record_type},
    {&feature_level_record_type},
    {&zk_migration_state_record_type},
    {&register_controller_record_type},
    {&unregister_controller_record_type},
    {&clear_elr_record_type},
};

static const struct handler *find_handler(int16_t id)
{
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        if (handlers[i].type->id == id) {
            return &handlers[i];
        }
    }
    return NULL;
}

const struct message_type *kafka_metadata_type(int16_t id)
{
    const struct handler *handler = find_handler(id);
    return handler != NULL ? handler->type : security_record_type(id);
}

bool kafka_metadata_apply(struct kafka_metadata *metadata, const struct message_type *type,
                          const void *record)
{
    assert(kafka_metadata_type(type->id) == type);
    const struct handler *handler = find_handler(type->id);
    if (handler != NULL && handler->apply == NULL) {
        return true;
    }
    struct buffer bytes = {0};
    bool is_encodable = message_encode_to(type, type->last_version, record, &bytes) == STATUS_OK;
    buffer_free(&bytes);
    if (is_encodable && handler == NULL) {
        security_image_apply(&metadata->security, type, record);
    }
    return is_encodable && (handler == NULL || handler->apply(metadata, record));
}

struct kafka_metadata kafka_metadata_share(const struct kafka_metadata *metadata)
{
    return (struct kafka_metadata){
        record_table_ref(metadata->topics),        record_table_ref(metadata->partitions),
        record_table_ref(metadata->configs),       record_table_ref(metadata->brokers),
        security_image_share(&metadata->security), metadata->next_producer_id};
}

void kafka_metadata_free(struct kafka_metadata *metadata)
{
    record_table_unref(metadata->topics);
    record_table_unref(metadata->partitions);
    record_table_unref(metadata->configs);
    record_table_unref(metadata->brokers);
    security_image_free(&metadata->security);
    *metadata = (struct kafka_metadata){0};
}
