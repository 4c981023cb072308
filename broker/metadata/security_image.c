/* The order of each table, and the effect of each record on them. */
#include "broker/metadata/security_image.h"

#include <assert.h>
#include <string.h>

#include "messages/metadata_records.h"

static int compare_acls(const void *record, const void *other)
{
    const struct access_control_entry_record *a = record;
    const struct access_control_entry_record *b = other;
    int order = a->resource_type - b->resource_type;
    order = order != 0 ? order : a->pattern_type - b->pattern_type;
    order = order != 0 ? order : view_compare(a->resource_name, b->resource_name);
    order = order != 0 ? order : view_compare(a->principal, b->principal);
    order = order != 0 ? order : view_compare(a->host, b->host);
    order = order != 0 ? order : a->operation - b->operation;
    return order != 0 ? order : a->permission_type - b->permission_type;
}

static int compare_acl_ids(const void *record, const void *other)
{
    const struct access_control_entry_record *a = record;
    const struct access_control_entry_record *b = other;
    return memcmp(&a->id, &b->id, sizeof a->id);
}

static int compare_credentials(const void *record, const void *other)
{
    const struct user_scram_credential_record *a = record;
    const struct user_scram_credential_record *b = other;
    int order = view_compare(a->name, b->name);
    return order != 0 ? order : a->mechanism - b->mechanism;
}

static int compare_tokens(const void *record, const void *other)
{
    const struct delegation_token_record *a = record;
    const struct delegation_token_record *b = other;
    return view_compare(a->token_id, b->token_id);
}

/* The default entity, whose name is null, comes before all named ones. */
static int compare_entity_parts(const struct client_quota_record_entity_data *a,
                                const struct client_quota_record_entity_data *b)
{
    int order = view_compare(a->entity_type, b->entity_type);
    if (order != 0 || a->entity_name.data == NULL || b->entity_name.data == NULL) {
        return order != 0 ? order : (a->entity_name.data != NULL) - (b->entity_name.data != NULL);
    }
    return view_compare(a->entity_name, b->entity_name);
}

static int compare_quotas(const void *record, const void *other)
{
    const struct client_quota_record *a = record;
    const struct client_quota_record *b = other;
    int order = a->entity_count - b->entity_count;
    for (int32_t i = 0; i < a->entity_count && order == 0; i++) {
        order = compare_entity_parts(&a->entity[i], &b->entity[i]);
    }
    return order != 0 ? order : view_compare(a->key, b->key);
}

static const struct record_order acl_order = {&access_control_entry_record_type, compare_acls};
static const struct record_order acl_id_order = {&access_control_entry_record_type,
                                                 compare_acl_ids};
static const struct record_order credential_order = {&user_scram_credential_record_type,
                                                     compare_credentials};
static const struct record_order token_order = {&delegation_token_record_type, compare_tokens};
static const struct record_order quota_order = {&client_quota_record_type, compare_quotas};

static void remove_acl_by_id(struct security_image *image, struct uuid id)
{
    const struct access_control_entry_record key = {.id = id};
    const void *acl = record_table_find(image->acls_by_id, &key);
    if (acl != NULL) {
        record_table_remove(&image->acls, acl);
        record_table_remove(&image->acls_by_id, &key);
    }
}

static void put_acl(struct security_image *image, const void *message)
{
    const struct access_control_entry_record *record = message;
    const struct access_control_entry_record *same = record_table_find(image->acls, record);
    if (same != NULL) {
        remove_acl_by_id(image, same->id);
    }
    remove_acl_by_id(image, record->id);
    record_table_put(&image->acls, &acl_order, record);
    record_table_put(&image->acls_by_id, &acl_id_order, record);
    assert(record_table_count(image->acls) == record_table_count(image->acls_by_id));
}

static void remove_acl(struct security_image *image, const void *message)
{
    const struct remove_access_control_entry_record *record = message;
    remove_acl_by_id(image, record->id);
}

static void put_credential(struct security_image *image, const void *message)
{
    record_table_put(&image->credentials, &credential_order, message);
}

static void remove_credential(struct security_image *image, const void *message)
{
    const struct remove_user_scram_credential_record *record = message;
    const struct user_scram_credential_record key = {.name = record->name,
                                                     .mechanism = record->mechanism};
    record_table_remove(&image->credentials, &key);
}

static void put_token(struct security_image *image, const void *message)
{
    record_table_put(&image->tokens, &token_order, message);
}

static void remove_token(struct security_image *image, const void *message)
{
    const struct remove_delegation_token_record *record = message;
    const struct delegation_token_record key = {.token_id = record->token_id};
    record_table_remove(&image->tokens, &key);
}

static void change_quota(struct security_image *image, const void *message)
{
    const struct client_quota_record *record = message;
    if (record->remove) {
        record_table_remove(&image->quotas, record);
    } else {
        record_table_put(&image->quotas, &quota_order, record);
    }
}

static const struct handler {
    const struct message_type *type;
    void (*apply)(struct security_image *image, const void *message);
} handlers[] = {
    {&access_control_entry_record_type, put_acl},
    {&remove_access_control_entry_record_type, remove_acl},
    {&user_scram_credential_record_type, put_credential},
    {&remove_user_scram_credential_record_type, remove_credential},
    {&delegation_token_record_type, put_token},
    {&remove_delegation_token_record_type, remove_token},
    {&client_quota_record_type, change_quota},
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

const struct message_type *security_record_type(int16_t id)
{
    const struct handler *handler = find_handler(id);
    return handler != NULL ? handler->type : NULL;
}

void security_image_apply(struct security_image *image, const struct message_type *type,
                          const void *record)
{
    const struct handler *handler = find_handler(type->id);
    assert(handler != NULL && handler->type == type);
    handler->apply(image, record);
}

struct security_image security_image_share(const struct security_image *image)
{
    return (struct security_image){.acls = record_table_ref(image->acls),
                                   .acls_by_id = record_table_ref(image->acls_by_id),
                                   .credentials = record_table_ref(image->credentials),
                                   .tokens = record_table_ref(image->tokens),
                                   .quotas = record_table_ref(image->quotas)};
}

void security_image_free(struct security_image *image)
{
    record_table_unref(image->acls);
    record_table_unref(image->acls_by_id);
    record_table_unref(image->credentials);
    record_table_unref(image->tokens);
    record_table_unref(image->quotas);
    *image = (struct security_image){0};
}

void security_image_snapshot(const struct security_image *image, struct record_list *records)
{
    record_table_snapshot(image->acls, records);
    record_table_snapshot(image->credentials, records);
    record_table_snapshot(image->tokens, records);
    record_table_snapshot(image->quotas, records);
}
