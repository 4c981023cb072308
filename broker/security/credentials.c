/* One lock covers the tables; a lookup copies what it needs. The file is a sequence of metadata
 * records, each after its length, and ends with a CRC-32C of them. */
#include "broker/security/credentials.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/list.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "protocol/codec.h"
#include "protocol/crc32c.h"
#include "security/openssl.h"
#include "security/scram.h"

enum { SALT_BYTES = 32, FILE_MAX_BYTES = 16 * 1024 * 1024 };

struct credentials {
    struct scram_directory directory;
    const struct config *config;
    const atomic_bool *is_serving;
    pthread_mutex_t lock;
    struct security_image logged;
    _Atomic uint32_t generation; /* of `logged` */
    struct security_image bootstrap;
    bool has_file;
    struct buffer own_names; /* each with a final zero */
    int32_t own_count;
};

bool token_hmac(const struct config *config, struct view token_id, uint8_t hmac[TOKEN_HMAC_BYTES])
{
    struct view key = config_text(config, CONFIG_DELEGATION_TOKEN_SECRET_KEY);
    struct security_failure failure;
    return key.length > 0 && openssl_load(&failure) &&
           scram_hmac(SASL_SCRAM_SHA_512, key, token_id, hmac);
}

/* An unknown token costs the same work as a known one. */
static void find_token(const struct credentials *credentials, struct view id, struct arena *arena,
                       struct scram_secret *secret)
{
    const struct delegation_token_record key = {.token_id = id};
    const struct delegation_token_record *token =
        record_table_find(credentials->logged.tokens, &key);
    uint8_t hmac[TOKEN_HMAC_BYTES];
    if (!token_hmac(credentials->config, id, hmac) || token == NULL ||
        token->expiration_timestamp <= clock_wall_ms()) {
        return;
    }
    const uint8_t *colon = memchr(token->owner.data, ':', token->owner.length);
    size_t name_at = colon != NULL ? (size_t)(colon - token->owner.data) + 1 : 0;
    struct buffer password = {0};
    base64_encode((struct view){hmac, sizeof hmac}, &password);
    secret->is_known = true;
    secret->password = arena_copy(arena, buffer_view(&password));
    secret->owner =
        arena_copy(arena, view_slice(token->owner, name_at, token->owner.length - name_at));
    secret->expires_ms = token->expiration_timestamp;
    if (uuid_parse(id, &secret->token) != STATUS_OK) {
        secret->token = (struct uuid){0};
    }
    buffer_free(&password);
}

/* The model for unknown users. The search is short, so that their logins take no longer. */
static const struct user_scram_credential_record *find_model(const struct record_table *table,
                                                             int8_t mechanism)
{
    for (size_t i = 0; i < record_table_count(table) && i < 16; i++) {
        const struct user_scram_credential_record *record = record_table_at(table, i);
        if (record->mechanism == mechanism) {
            return record;
        }
    }
    return record_table_count(table) > 0 ? record_table_at(table, 0) : NULL;
}

static void find_user(const struct credentials *credentials, enum sasl_mechanism mechanism,
                      struct view name, struct arena *arena, struct scram_secret *secret)
{
    const struct user_scram_credential_record key = {.name = name, .mechanism = (int8_t)mechanism};
    const struct user_scram_credential_record *model =
        find_model(credentials->logged.credentials, key.mechanism);
    const struct user_scram_credential_record *found =
        atomic_load(credentials->is_serving)
            ? NULL
            : record_table_find(credentials->bootstrap.credentials, &key);
    found = found != NULL ? found : record_table_find(credentials->logged.credentials, &key);
    secret->is_known = found != NULL;
    found = found != NULL ? found : model;
    if (found != NULL) {
        secret->salt = arena_copy(arena, found->salt);
        secret->stored_key = arena_copy(arena, found->stored_key);
        secret->server_key = arena_copy(arena, found->server_key);
        secret->iterations = found->iterations;
    }
}

static void find(struct scram_directory *directory, enum sasl_mechanism mechanism, struct view name,
                 bool is_token, struct arena *arena, struct scram_secret *secret)
{
    struct credentials *credentials = container_of(directory, struct credentials, directory);
    assert(!secret->is_known && name.length > 0);
    pthread_mutex_lock(&credentials->lock);
    if (is_token) {
        find_token(credentials, name, arena, secret);
    } else {
        find_user(credentials, mechanism, name, arena, secret);
    }
    pthread_mutex_unlock(&credentials->lock);
}

struct credentials *credentials_new(const struct config *config, const atomic_bool *is_serving)
{
    struct credentials *credentials = memory_new_zero(1, sizeof *credentials);
    assert(config != NULL && is_serving != NULL);
    credentials->directory.find = find;
    credentials->config = config;
    credentials->is_serving = is_serving;
    pthread_mutex_init(&credentials->lock, NULL);
    return credentials;
}

void credentials_free(struct credentials *credentials)
{
    security_image_free(&credentials->logged);
    security_image_free(&credentials->bootstrap);
    buffer_free(&credentials->own_names);
    pthread_mutex_destroy(&credentials->lock);
    free(credentials);
}

struct scram_directory *credentials_directory(struct credentials *credentials)
{
    return &credentials->directory;
}

void credentials_update(struct credentials *credentials, const struct security_image *image)
{
    pthread_mutex_lock(&credentials->lock);
    struct security_image before = credentials->logged;
    credentials->logged = security_image_share(image);
    atomic_fetch_add(&credentials->generation, 1);
    pthread_mutex_unlock(&credentials->lock);
    security_image_free(&before);
}

bool credentials_have_user(const struct security_image *image, struct view user)
{
    bool has_one = false;
    for (int mechanism = SASL_SCRAM_SHA_256; mechanism <= SASL_SCRAM_SHA_512; mechanism++) {
        const struct user_scram_credential_record key = {.name = user,
                                                         .mechanism = (int8_t)mechanism};
        has_one = has_one || record_table_find(image->credentials, &key) != NULL;
    }
    return has_one;
}

/* ExpireDelegationToken may have shortened the token's life. */
static bool has_token(const struct security_image *image, struct login_term *term)
{
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(term->token, id);
    const struct delegation_token_record key = {.token_id = view_text(id)};
    const struct delegation_token_record *token = record_table_find(image->tokens, &key);
    if (token != NULL && token->expiration_timestamp < term->end_ms) {
        term->end_ms = token->expiration_timestamp;
    }
    return token != NULL;
}

bool credentials_user_exists(struct credentials *credentials, struct view user)
{
    pthread_mutex_lock(&credentials->lock);
    bool exists = credentials_have_user(&credentials->logged, user);
    pthread_mutex_unlock(&credentials->lock);
    return exists;
}

bool credentials_has_password(struct credentials *credentials, enum sasl_mechanism mechanism,
                              struct view user, struct view password)
{
    struct scram_secret secret = {0};
    struct scram_keys keys;
    struct security_failure failure;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    find(&credentials->directory, mechanism, user, false, &arena, &secret);
    bool has =
        secret.is_known && openssl_load(&failure) &&
        scram_keys_of_password(mechanism, password, secret.salt, secret.iterations, &keys) &&
        view_equal(secret.stored_key, (struct view){keys.stored, scram_key_bytes(mechanism)});
    arena_free(&arena);
    return has;
}

bool credentials_hold(struct credentials *credentials, struct view user, struct login_term *term)
{
    bool is_stored = term->is_scram || !uuid_is_zero(term->token);
    if (is_stored && term->checked != atomic_load(&credentials->generation) &&
        atomic_load(credentials->is_serving)) {
        pthread_mutex_lock(&credentials->lock);
        bool exists = term->is_scram ? credentials_have_user(&credentials->logged, user)
                                     : has_token(&credentials->logged, term);
        term->checked = atomic_load(&credentials->generation);
        pthread_mutex_unlock(&credentials->lock);
        if (!exists) {
            *term = (struct login_term){.end_ms = 1};
        }
    }
    return term->end_ms == 0 || clock_wall_ms() < term->end_ms;
}

struct record_table *credentials_acls(struct credentials *credentials)
{
    pthread_mutex_lock(&credentials->lock);
    struct record_table *acls = record_table_ref(credentials->logged.acls);
    pthread_mutex_unlock(&credentials->lock);
    return acls;
}

bool credential_set_keys(struct user_scram_credential_record *record, struct view salted_password,
                         struct arena *arena)
{
    enum sasl_mechanism mechanism = (enum sasl_mechanism)record->mechanism;
    struct scram_keys keys;
    if (!scram_derive_keys(mechanism, salted_password, &keys)) {
        return false;
    }
    record->stored_key = arena_copy(arena, (struct view){keys.stored, scram_key_bytes(mechanism)});
    record->server_key = arena_copy(arena, (struct view){keys.server, scram_key_bytes(mechanism)});
    assert(record->stored_key.data != NULL && record->server_key.data != NULL);
    return true;
}

bool credential_set_password(struct user_scram_credential_record *record, struct view password,
                             struct arena *arena)
{
    enum sasl_mechanism mechanism = (enum sasl_mechanism)record->mechanism;
    uint8_t salted[SCRAM_KEY_MAX_BYTES];
    assert(record->iterations >= SCRAM_MIN_ITERATIONS && password.length > 0);
    if (record->salt.length == 0) {
        uint8_t salt[SALT_BYTES];
        random_fill(salt, sizeof salt);
        record->salt = arena_copy(arena, (struct view){salt, sizeof salt});
    }
    return scram_salt_password(mechanism, password, record->salt, record->iterations, salted) &&
           credential_set_keys(record, (struct view){salted, scram_key_bytes(mechanism)}, arena);
}

static void add_bootstrap(struct credentials *credentials,
                          const struct user_scram_credential_record *record)
{
    pthread_mutex_lock(&credentials->lock);
    security_image_apply(&credentials->bootstrap, &user_scram_credential_record_type, record);
    pthread_mutex_unlock(&credentials->lock);
}

bool credentials_have_own(struct credentials *credentials)
{
    pthread_mutex_lock(&credentials->lock);
    bool has = credentials->own_count > 0;
    pthread_mutex_unlock(&credentials->lock);
    return has;
}

struct view *credentials_own_names(struct credentials *credentials, struct arena *arena,
                                   int32_t *count)
{
    pthread_mutex_lock(&credentials->lock);
    const char *name = (const char *)credentials->own_names.data;
    struct view *names = arena_require(arena, (size_t)credentials->own_count + 1, sizeof *names);
    for (*count = 0; *count < credentials->own_count; name += strlen(name) + 1) {
        names[(*count)++] = arena_copy(arena, view_text(name));
    }
    pthread_mutex_unlock(&credentials->lock);
    return names;
}

void credentials_add_own(struct credentials *credentials, enum sasl_mechanism mechanism,
                         const char *name, const char *password)
{
    struct user_scram_credential_record record = {.name = view_text(name),
                                                  .mechanism = (int8_t)mechanism,
                                                  .iterations = SCRAM_MIN_ITERATIONS};
    struct arena arena;
    pthread_mutex_lock(&credentials->lock);
    buffer_append(&credentials->own_names, name, strlen(name) + 1);
    credentials->own_count++;
    pthread_mutex_unlock(&credentials->lock);
    arena_init(&arena, SIZE_MAX / 2);
    if (record.name.length <= SASL_USER_MAX_BYTES &&
        credential_set_password(&record, view_text(password), &arena)) {
        add_bootstrap(credentials, &record);
    }
    arena_free(&arena);
}

static void path_of(const char *directory, char path[FILE_PATH_MAX])
{
    (void)snprintf(path, FILE_PATH_MAX, "%s/" CREDENTIALS_FILE, directory);
}

enum status credentials_file_write(const char *directory, const struct record_list *records)
{
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    assert(records->count > 0);
    for (size_t i = 0; i < records->count; i++) {
        struct view record = record_list_get(records, i);
        buffer_append_be32(&content, (uint32_t)record.length);
        buffer_append(&content, record.data, record.length);
    }
    buffer_append_be32(&content, crc32c(buffer_view(&content)));
    path_of(directory, path);
    enum status status = file_replace(path, buffer_view(&content), true);
    buffer_free(&content);
    return status;
}

static bool read_record(struct credentials *credentials, struct view bytes)
{
    const struct message_type *type = &user_scram_credential_record_type;
    struct user_scram_credential_record record;
    struct arena arena;
    struct view body;
    int16_t id;
    int16_t version;
    arena_init(&arena, FILE_MAX_BYTES);
    bool is_valid = metadata_record_open(bytes, &id, &version, &body) == STATUS_OK &&
                    id == type->id && message_has_version(type, version) &&
                    message_decode_whole(type, version, body, &arena, &record) == STATUS_OK &&
                    scram_is_mechanism(record.mechanism);
    if (is_valid) {
        add_bootstrap(credentials, &record);
    }
    arena_free(&arena);
    return is_valid;
}

static bool read_records(struct credentials *credentials, struct view content)
{
    size_t end = content.length - 4;
    if (content.length < 4 ||
        crc32c(view_slice(content, 0, end)) != load_be32(content.data + end)) {
        return false;
    }
    for (size_t at = 0; at < end;) {
        size_t length = load_be32(content.data + at);
        if (length + 4 > end - at ||
            !read_record(credentials, view_slice(content, at + 4, length))) {
            return false;
        }
        at += 4 + length;
    }
    return true;
}

enum status credentials_file_read(struct credentials *credentials, const char *directory)
{
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    path_of(directory, path);
    enum status status = file_read_whole(path, FILE_MAX_BYTES, &content);
    if (status == STATUS_OK && !read_records(credentials, buffer_view(&content))) {
        status = STATUS_CORRUPT;
    }
    buffer_free(&content);
    credentials->has_file = status == STATUS_OK;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    log_error("security",
              "Cannot read the users of --add-scram from %s: %s. Format the directory again, or "
              "remove the file to start without them.",
              path, status_text(status));
    return status;
}

void credentials_bootstrap_records(struct credentials *credentials, struct record_list *records)
{
    pthread_mutex_lock(&credentials->lock);
    record_table_snapshot(credentials->bootstrap.credentials, records);
    pthread_mutex_unlock(&credentials->lock);
}

void credentials_end_bootstrap(struct credentials *credentials, const char *directory)
{
    char path[FILE_PATH_MAX];
    pthread_mutex_lock(&credentials->lock);
    const struct record_table *table = credentials->bootstrap.credentials;
    for (size_t i = 0; i < record_table_count(table); i++) {
        const struct user_scram_credential_record *record = record_table_at(table, i);
        if (record_table_find(credentials->logged.credentials, record) == NULL) {
            log_warn("security",
                     "The cluster has no %s credential for %.*s, a user of --add-scram or of this "
                     "node's own login. Only the first controller of a new cluster creates those; "
                     "create it with kafka-configs.",
                     sasl_mechanism_name((enum sasl_mechanism)record->mechanism),
                     VIEW_PRINT(record->name));
        }
    }
    pthread_mutex_unlock(&credentials->lock);
    path_of(directory, path);
    if (credentials->has_file && file_remove(path) != STATUS_OK) {
        log_warn("security", "Cannot remove %s, which is no longer needed. Remove it.", path);
    }
}
