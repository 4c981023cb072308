/* kafka-configs for users, clients and IP addresses: quotas and SCRAM credentials. */
#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "client/admin/users.h"
#include "cli/container/early_users.h"
#include "client/zookeeper/relay.h"
#include "cli/tools/configs/entities.h"

#define CLIENT_QUOTAS \
    "producer_byte_rate,consumer_byte_rate,request_percentage,controller_mutation_rate"
#define IP_QUOTAS "connection_creation_rate"

static bool is_only(const struct entities *entities, const char *type)
{
    return entities->count == 1 && strcmp(entities->types[0]->name, type) == 0;
}

static struct quota_entity entity_of(struct arena *arena, const struct entities *entities)
{
    assert(entities->names.count <= entities->count);
    struct quota_entity entity = {0};
    for (int32_t i = 0; i < entities->count; i++) {
        assert(entities->types[i]->quota_type != NULL);
        *ARRAY_PUSH(arena, entity) =
            (struct quota_component){entities->types[i]->quota_type,
                                     i < entities->names.count ? entities->names.items[i] : NULL};
    }
    return entity;
}

static const char *quota_line(struct arena *arena, const struct quota *quota)
{
    static const char *const types[] = {"user", "client-id", "ip"};
    struct strings parts = {0};
    struct strings values = {0};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        const char *noun = i == 0 ? "user-principal" : types[i];
        EACH(part, quota->entity) {
            if (strcmp(part->type, types[i]) == 0) {
                strings_add(arena, &parts,
                            part->name[0] == '\0'
                                ? text_format(arena, "the default %s", noun)
                                : text_format(arena, "%s '%s'", noun, part->name));
            }
        }
    }
    EACH(value, quota->values) {
        strings_add(arena, &values,
                    text_format(arena, "%s=%s", value->key, text_java_double(arena, value->value)));
    }
    return text_format(arena, "Quota configs for %s are %s", strings_join(arena, parts, ", "),
                       strings_join(arena, values, ", "));
}

static bool describe_scram(struct command *command, const char *name)
{
    struct scram_users users;
    if (!admin_describe_scram(command->client, command->arena, name, &users)) {
        return false;
    }
    EACH(user, users) {
        if (user->failure.code != KAFKA_NONE) {
            printf("Error retrieving SCRAM credential configs for user-principal '%s': %s\n",
                   user->name, failure_text(command->arena, user->failure));
            continue;
        }
        printf("SCRAM credential configs for user-principal '%s' are ", user->name);
        EACH(credential, user->credentials) {
            printf("%s%s=iterations=%d", credential == user->credentials.items ? "" : ", ",
                   admin_scram_name(credential->mechanism), credential->iterations);
        }
        putchar('\n');
    }
    return true;
}

bool configs_describe_quotas(struct command *command, const struct entities *entities)
{
    struct arena *arena = command->arena;
    struct quotas quotas;
    struct strings lines = {0};
    if (!admin_describe_quotas(command->client, arena, entity_of(arena, entities), &quotas)) {
        return false;
    }
    EACH(quota, quotas) {
        strings_add(arena, &lines, quota_line(arena, quota));
    }
    strings_sort_unique(&lines);
    EACH(line, lines) {
        puts(*line);
    }
    return !is_only(entities, "users") || strings_contain(entities->names, "") ||
           describe_scram(command, entities->names.count > 0 ? entities->names.items[0] : NULL);
}

/* "[iterations=N,]password=TEXT". The error does not repeat the value, which holds a password. */
static bool parse_credential(struct command *command, const struct prop *prop,
                             struct scram_credential *credential)
{
    assert(admin_scram_mechanism(prop->key) != SCRAM_UNKNOWN);
    const char *rest = prop->value;
    const char *first = "iterations=-1";
    *credential = (struct scram_credential){admin_scram_mechanism(prop->key)};
    if ((text_starts_with(rest, "iterations=") &&
         !text_cut(command->arena, rest, ',', &first, &rest)) ||
        !text_to_int32(first + strlen("iterations="), &credential->iterations) ||
        !text_starts_with(rest, "password=") || strcmp(rest, "password=") == 0) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "Invalid credential property %s: expected "
                           "[iterations=N,password=TEXT] or [password=TEXT]",
                           prop->key);
    }
    credential->password = rest + strlen("password=");
    if (credential->iterations == -1) {
        credential->iterations = SCRAM_MIN_ITERATIONS;
    }
    return (credential->iterations >= SCRAM_MIN_ITERATIONS &&
            credential->iterations <= SCRAM_MAX_ITERATIONS) ||
           failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                       "Iterations %d is outside the range %d to %d required for %s",
                       credential->iterations, SCRAM_MIN_ITERATIONS, SCRAM_MAX_ITERATIONS,
                       prop->key);
}

/* With ZooKeeper, users could be created before the broker. */
static bool add_early(struct command *command, const char *user, struct scram_credentials changes)
{
    EACH(change, changes) {
        assert(change->password != NULL);
        if (!early_users_add(text_format(
                command->arena, "%s=[name=\"%s\",iterations=%d,password=\"%s\"]",
                admin_scram_name(change->mechanism), user, change->iterations, change->password))) {
            return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                               "Cannot store the user in /dev/shm: %s", strerror(errno));
        }
    }
    command_error("This container's broker has not started. It will create the user if its volume "
                  "is new.");
    return true;
}

/* An init container must be able to finish before the brokers start. */
static bool queue_scram(struct command *command, const char *user, struct scram_credentials changes)
{
    struct alter_user_scram_credentials_request request;
    return admin_scram_request(command->client, command->arena, user, changes, &request) &&
           relay_queue_users(command->relay, &request, client_last_failure(command->client));
}

static bool alter_scram(struct command *command, const struct entities *entities)
{
    assert(is_only(entities, "users"));
    struct scram_credentials changes = {0};
    const char *user = entities->names.items[0];
    if (user[0] == '\0') {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "The use of --entity-default or --user-defaults is not allowed with "
                           "User SCRAM Credentials.");
    }
    EACH(key, entities->deleted) {
        ARRAY_PUSH(command->arena, changes)->mechanism = admin_scram_mechanism(*key);
    }
    EACH(prop, entities->added) {
        if (!parse_credential(command, prop, ARRAY_PUSH(command->arena, changes))) {
            return false;
        }
    }
    bool is_early = command->needs_no_broker && entities->deleted.count == 0;
    if (is_early && !add_early(command, user, changes)) {
        return false;
    }
    if (is_early && command->relay == NULL) {
        return true;
    }
    /* A request may name a user only once, and scripts often set both mechanisms. */
    EACH(change, changes) {
        struct scram_credentials one = {change, 1};
        if (command->relay != NULL
                ? !queue_scram(command, user, one)
                : !admin_alter_scram(command->client, command->arena, user, one)) {
            return false;
        }
    }
    return true;
}

static bool alter_values(struct command *command, const struct entities *entities)
{
    struct arena *arena = command->arena;
    struct last_failure *failure = client_last_failure(command->client);
    struct quota change = {entity_of(arena, entities)};
    struct quotas current;
    if (!admin_describe_quotas(command->client, arena, change.entity, &current)) {
        return false;
    }
    EACH(prop, entities->added) {
        char *end;
        double value = strtod(prop->value, &end);
        if (end == prop->value || *end != '\0' || !isfinite(value)) {
            return failure_set(failure, FAILURE_ARGUMENT,
                               "Cannot parse quota configuration value for %s: %s", prop->key,
                               prop->value);
        }
        *ARRAY_PUSH(arena, change.values) = (struct quota_value){prop->key, value};
    }
    EACH(key, entities->deleted) {
        if (current.count == 0 || ARRAY_FIND(current.items->values, *key) == NULL) {
            return failure_set(failure, FAILURE_ARGUMENT, "Invalid config(s): %s", *key);
        }
        *ARRAY_PUSH(arena, change.values) = (struct quota_value){*key, .is_removed = true};
    }
    return admin_alter_quotas(command->client, arena, &change);
}

bool configs_alter_quotas(struct command *command, const struct entities *entities)
{
    assert(entities->names.count == entities->count);
    struct arena *arena = command->arena;
    const char *valid = is_only(entities, "ips") ? IP_QUOTAS : CLIENT_QUOTAS;
    struct strings quota_keys = text_split(arena, valid, ',');
    struct strings keys = {0};
    EACH(prop, entities->added) {
        strings_add(arena, &keys, prop->key);
    }
    EACH(key, entities->deleted) {
        strings_add(arena, &keys, *key);
    }
    int32_t scram_count = 0;
    EACH(key, keys) {
        if (is_only(entities, "users") && admin_scram_mechanism(*key) != SCRAM_UNKNOWN) {
            scram_count++;
        } else if (!strings_contain(quota_keys, *key)) {
            return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                               "Unexpected config names: %s. The keys of this entity are %s%s.",
                               *key, strings_join(arena, quota_keys, ", "),
                               is_only(entities, "users") ? ", SCRAM-SHA-256, SCRAM-SHA-512" : "");
        }
    }
    if (scram_count > 0 && scram_count < keys.count) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "Cannot alter both quota and SCRAM credential configs simultaneously.");
    }
    return scram_count > 0 ? alter_scram(command, entities) : alter_values(command, entities);
}
