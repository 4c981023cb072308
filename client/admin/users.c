/* Quota and SCRAM requests. */
#include "client/admin/users.h"

#include <assert.h>
#include <string.h>

#include "io/random.h"
#include "messages/alter_client_quotas.h"
#include "messages/alter_user_scram_credentials.h"
#include "messages/describe_client_quotas.h"
#include "messages/describe_user_scram_credentials.h"
#include "security/openssl.h"

enum { MATCH_EXACT = 0, MATCH_DEFAULT = 1, MATCH_ANY = 2, SALT_BYTES = 24 };

/* The default entity is null on the wire. */
static struct view entity_name(const char *name)
{
    return name != NULL && name[0] != '\0' ? view_text(name) : VIEW_NULL;
}

bool admin_describe_quotas(struct client *client, struct arena *arena, struct quota_entity filter,
                           struct quotas *quotas)
{
    assert(filter.count > 0);
    struct describe_client_quotas_request request = {.strict = true};
    struct describe_client_quotas_response response;
    EACH(part, filter) {
        int8_t match = part->name == NULL      ? MATCH_ANY
                       : part->name[0] == '\0' ? MATCH_DEFAULT
                                               : MATCH_EXACT;
        *ADMIN_PUSH(arena, request.components) =
            (struct describe_client_quotas_request_component_data){view_text(part->type), match,
                                                                   entity_name(part->name)};
    }
    if (!client_request(client, TO_ANY, API_DESCRIBE_CLIENT_QUOTAS, &request, arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    *quotas = (struct quotas){0};
    EACH_FIELD(entry, response.entries) {
        struct quota *quota = ARRAY_PUSH(arena, *quotas);
        EACH_FIELD(part, entry->entity) {
            *ARRAY_PUSH(arena, quota->entity) = (struct quota_component){
                text_of(arena, part->entity_type), text_of(arena, part->entity_name)};
        }
        EACH_FIELD(value, entry->values) {
            *ARRAY_PUSH(arena, quota->values) =
                (struct quota_value){text_of(arena, value->key), value->value};
        }
        ARRAY_SORT(quota->values, array_compare_names);
    }
    return true;
}

bool admin_alter_quotas(struct client *client, struct arena *arena, const struct quota *change)
{
    struct alter_client_quotas_request_entry_data entry = {0};
    const struct alter_client_quotas_request request = {&entry, 1};
    struct alter_client_quotas_response response;
    EACH(part, change->entity) {
        assert(part->name != NULL);
        *ADMIN_PUSH(arena, entry.entity) = (struct alter_client_quotas_request_entity_data){
            view_text(part->type), entity_name(part->name)};
    }
    EACH(value, change->values) {
        *ADMIN_PUSH(arena, entry.ops) = (struct alter_client_quotas_request_op_data){
            view_text(value->key), value->value, value->is_removed};
    }
    if (!client_request(client, TO_CONTROLLER, API_ALTER_CLIENT_QUOTAS, &request, arena,
                        &response)) {
        return false;
    }
    return client_check_results(client, response.entries_count, 1) &&
           client_check(client, response.entries->error_code, response.entries->error_message);
}

const char *admin_scram_name(enum scram_mechanism mechanism)
{
    return mechanism == SCRAM_SHA_256   ? "SCRAM-SHA-256"
           : mechanism == SCRAM_SHA_512 ? "SCRAM-SHA-512"
                                        : "UNKNOWN";
}

enum scram_mechanism admin_scram_mechanism(const char *name)
{
    assert(name != NULL);
    return strcmp(name, admin_scram_name(SCRAM_SHA_256)) == 0   ? SCRAM_SHA_256
           : strcmp(name, admin_scram_name(SCRAM_SHA_512)) == 0 ? SCRAM_SHA_512
                                                                : SCRAM_UNKNOWN;
}

bool admin_describe_scram(struct client *client, struct arena *arena, const char *user,
                          struct scram_users *users)
{
    struct describe_user_scram_credentials_request_user_name name = {view_text(user)};
    const struct describe_user_scram_credentials_request request = {&name, user != NULL ? 1 : -1};
    struct describe_user_scram_credentials_response response;
    if (!client_request(client, TO_ANY, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    *users = (struct scram_users){0};
    EACH_FIELD(result, response.results) {
        struct scram_user found = {text_of(arena, result->user),
                                   failure_of(arena, result->error_code, result->error_message)};
        EACH_FIELD(info, result->credential_infos) {
            *ARRAY_PUSH(arena, found.credentials) =
                (struct scram_credential){(enum scram_mechanism)info->mechanism, info->iterations};
        }
        if (result->error_code != KAFKA_RESOURCE_NOT_FOUND) {
            *ARRAY_PUSH(arena, *users) = found;
        }
    }
    ARRAY_SORT(*users, array_compare_names);
    return true;
}

/* Hi() of RFC 5802. */
static bool salt_password(struct client *client, struct arena *arena,
                          const struct scram_credential *credential, struct view salt,
                          struct view *salted)
{
    assert(credential->mechanism != SCRAM_UNKNOWN && credential->iterations > 0);
    struct security_failure failure;
    if (!openssl_load(&failure)) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "SCRAM: %s",
                           failure.text);
    }
    enum sasl_mechanism mechanism = (enum sasl_mechanism)credential->mechanism;
    uint8_t *key = ARRAY_NEW(arena, SCRAM_KEY_MAX_BYTES, uint8_t);
    *salted = (struct view){key, scram_key_bytes(mechanism)};
    return scram_salt_password(mechanism, view_text(credential->password), salt,
                               credential->iterations, key) ||
           failure_set(client_last_failure(client), FAILURE_ARGUMENT, "PBKDF2 failed: %s",
                       openssl_reason());
}

bool admin_scram_request(struct client *client, struct arena *arena, const char *user,
                         struct scram_credentials changes,
                         struct alter_user_scram_credentials_request *request)
{
    assert(user != NULL);
    *request = (struct alter_user_scram_credentials_request){0};
    EACH(change, changes) {
        if (change->password == NULL) {
            *ADMIN_PUSH(arena, request->deletions) =
                (struct alter_user_scram_credentials_request_scram_credential_deletion){
                    view_text(user), (int8_t)change->mechanism};
            continue;
        }
        uint8_t *salt = ARRAY_NEW(arena, SALT_BYTES, uint8_t);
        random_fill(salt, SALT_BYTES);
        struct alter_user_scram_credentials_request_scram_credential_upsertion upsertion = {
            view_text(user), (int8_t)change->mechanism, change->iterations, {salt, SALT_BYTES}};
        if (!salt_password(client, arena, change, upsertion.salt, &upsertion.salted_password)) {
            return false;
        }
        *ADMIN_PUSH(arena, request->upsertions) = upsertion;
    }
    return true;
}

bool admin_alter_scram(struct client *client, struct arena *arena, const char *user,
                       struct scram_credentials changes)
{
    struct alter_user_scram_credentials_request request;
    struct alter_user_scram_credentials_response response;
    if (!admin_scram_request(client, arena, user, changes, &request) ||
        !client_request(client, TO_CONTROLLER, API_ALTER_USER_SCRAM_CREDENTIALS, &request, arena,
                        &response)) {
        return false;
    }
    EACH_FIELD(result, response.results) {
        if (!client_check(client, result->error_code, result->error_message)) {
            return false;
        }
    }
    bool has_changes = request.deletions_count + request.upsertions_count > 0;
    return client_check_results(client, response.results_count, has_changes ? 1 : 0);
}

bool admin_replace_scram(struct client *client, struct arena *arena, const char *user,
                         struct scram_credential kept, bool must_exist)
{
    struct scram_users users;
    if (!admin_describe_scram(client, arena, user, &users)) {
        return false;
    }
    if (users.count == 1 && users.items[0].failure.code != KAFKA_NONE &&
        users.items[0].failure.code != KAFKA_RESOURCE_NOT_FOUND) {
        return client_check(client, users.items[0].failure.code, VIEW_NULL);
    }
    struct scram_credentials stored =
        users.count == 1 ? users.items[0].credentials : (struct scram_credentials){0};
    if (must_exist && stored.count == 0) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "There is no user %s.",
                           user);
    }
    bool is_done = kept.password == NULL ||
                   admin_alter_scram(client, arena, user, (struct scram_credentials){&kept, 1});
    EACH(old, stored) {
        is_done =
            is_done && (old->mechanism == kept.mechanism ||
                        admin_alter_scram(client, arena, user, (struct scram_credentials){old, 1}));
    }
    return is_done;
}
