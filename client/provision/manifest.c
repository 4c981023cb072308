/* Reads a file's tree into a manifest. An error is sticky, and the readers go on with harmless
 * values, so that a caller checks once. */
#include "client/provision/manifest.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/admin/guards.h"
#include "client/provision/manifest_schemas.h"
#include "client/util/yaml_tree.h"
#include "client/records/record_json.h"
#include "client/util/text.h"
#include "client/util/units.h"
#include "protocol/crc32c.h"

enum { FIRST_NAMED = BINDING_ANY + 1, NAME_MAX_BYTES = 4096 };

struct reader {
    struct manifest *manifest;
    struct arena *arena;
    const char *path;
};

#define FAIL(reader, node, ...) \
    manifest_fail((reader)->manifest, place_of(reader, node), __VA_ARGS__)

void manifest_fail(struct manifest *manifest, const char *place, const char *format, ...)
{
    char message[FAILURE_MESSAGE_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(message, sizeof message, format, list);
    va_end(list);
    if (manifest->error == NULL) {
        manifest->error = text_format(manifest->arena, "%s: %s", place, message);
    }
}

static const char *place_of(const struct reader *reader, const struct tree *node)
{
    return reader->manifest->error != NULL
               ? ""
               : text_format(reader->arena, "%s:%d", reader->path, node->line);
}

/* Members ------------------------------------------------------------------------------------- */

static bool has_room(struct reader *reader, const struct tree *node, int32_t added)
{
    bool fits = manifest_size(reader->manifest) + added <= MANIFEST_MAX_ITEMS;
    if (!fits) {
        FAIL(reader, node, "there are more than %d topics, groups, users, ACLs and schemas",
             MANIFEST_MAX_ITEMS);
    }
    return fits;
}

/* As in a compose file, a member named x-... is free, as a place for anchors. */
static bool expect(struct reader *reader, const struct tree *node, const char *noun,
                   const char *members)
{
    const struct manifest *manifest = reader->manifest;
    if (node->kind != TREE_MAPPING) {
        FAIL(reader, node, "%s must be a mapping with these members: %s", noun, members);
        return false;
    }
    EACH(member, *node) {
        if (!text_is_listed(members, member->key) && !text_starts_with(member->key, "x-")) {
            FAIL(reader, member, "unknown member \"%.100s\"; %s has: %s", member->key, noun,
                 members);
        }
    }
    return has_room(reader, node, 0) && manifest->error == NULL;
}

/* A missing member is null, on the line of its mapping. */
static struct tree member_of(const struct tree *node, const char *key)
{
    const struct tree *member = tree_member(node, key);
    return member != NULL ? *member : (struct tree){TREE_NULL, node->line, key};
}

/* A single value stands for a list of one. */
static struct tree list_of(struct reader *reader, const struct tree *node, const char *key)
{
    struct tree member = member_of(node, key);
    struct tree list = {TREE_LIST, member.line, key};
    if (member.kind == TREE_TEXT) {
        *ARRAY_PUSH(reader->arena, list) = member;
    } else if (member.kind == TREE_MAPPING) {
        FAIL(reader, &member, "\"%s\" must be a list; begin each entry with \"- \"", key);
    }
    return member.kind == TREE_LIST ? member : list;
}

static const char *text_in(struct reader *reader, const struct tree *value, const char *key)
{
    if (value->kind != TREE_TEXT || strlen(value->text) > INT16_MAX) {
        FAIL(reader, value,
             value->kind == TREE_NULL   ? "\"%.100s\" needs a value"
             : value->kind == TREE_TEXT ? "\"%.100s\" has more than 32767 bytes"
                                        : "\"%.100s\" must be text",
             key);
        return "";
    }
    return value->text;
}

static bool has(const struct tree *node, const char *key)
{
    return member_of(node, key).kind != TREE_NULL;
}

/* A null `otherwise` makes it required. Text that was pasted from a document would otherwise become
 * another name. */
static const char *name_of(struct reader *reader, const struct tree *node, const char *key,
                           const char *otherwise)
{
    static const char *const pasted[] = {"\u00a0", "\u200b", "\ufeff",
                                         "\u201c", "\u201e", "\u2018"};
    struct tree member = member_of(node, key);
    if (member.kind == TREE_NULL && otherwise != NULL) {
        return otherwise;
    }
    const char *text = text_in(reader, &member, key);
    if (text[0] == '\0' || strlen(text) > NAME_MAX_BYTES) {
        FAIL(reader, &member, "\"%s\" must have 1 to %d bytes", key, NAME_MAX_BYTES);
    }
    EACH_OF(character, pasted, (int)(sizeof pasted / sizeof *pasted)) {
        if (text_starts_with(text, *character) || text_ends_with(text, *character)) {
            FAIL(reader, &member, "\"%s\" has a typographic quote or an invisible space; retype it",
                 key);
        }
    }
    return text;
}

/* Helm prints large integers as 8.64e+07. */
static const char *without_exponent(struct arena *arena, const char *text)
{
    char *end;
    double number = strtod(text, &end);
    bool is_integer = strstr(text, "e+") != NULL && *end == '\0' && number > -0x1p53 &&
                      number < 0x1p53 && number == (double)(int64_t)number;
    return is_integer ? text_number(arena, (int64_t)number) : text;
}

/* -1 if it is not given. */
static int32_t count_of(struct reader *reader, const struct tree *node, const char *key, int max)
{
    struct tree member = member_of(node, key);
    int64_t count = -1;
    if (member.kind != TREE_NULL &&
        (!text_to_int64(text_in(reader, &member, key), -1, max, &count) || count == 0)) {
        FAIL(reader, &member, "\"%s\" must be a whole number from 1 to %d", key, max);
    }
    return (int32_t)count;
}

const char *manifest_word(struct arena *arena, const char *const *names, int number)
{
    const char *name = binding_name(names, number);
    char *word = text_mutable(arena, name);
    char *end = word;
    for (const char *at = name; *at != '\0'; at++) {
        if (names != binding_operations) {
            *end++ = (char)(*at == '_' ? '-' : tolower(*at));
        } else if (*at != '_') {
            *end++ = (char)(at == name || at[-1] == '_' ? *at : tolower(*at));
        }
    }
    *end = '\0';
    return word;
}

static bool is_spelling(const char *text, const char *name)
{
    for (;; text++, name++) {
        text += strspn(text, "-_");
        name += strspn(name, "-_");
        if (*name == '\0' || toupper((unsigned char)*text) != *name) {
            return *text == *name;
        }
    }
}

/* The value's index among the names from `first` on. Case, dashes and underscores do not count. */
static int8_t choice_in(struct reader *reader, const struct tree *value, const char *key,
                        const char *const *names, int8_t first)
{
    const char *text = text_in(reader, value, key);
    struct strings choices = {0};
    for (int8_t i = first; names[i] != NULL; i++) {
        if (is_spelling(text, names[i])) {
            return i;
        }
    }
    for (int8_t i = first; names[i] != NULL && reader->manifest->error == NULL; i++) {
        strings_add(reader->arena, &choices,
                    first >= FIRST_NAMED ? manifest_word(reader->arena, names, i) : names[i]);
    }
    FAIL(reader, value, "\"%s\" cannot be \"%.100s\"; choose from: %s", key, text,
         strings_join(reader->arena, choices, ", "));
    return first;
}

/* An `otherwise` of -1 makes it required. */
static int8_t choice_of(struct reader *reader, const struct tree *node, const char *key,
                        const char *const *names, int8_t first, int8_t otherwise)
{
    struct tree member = member_of(node, key);
    return member.kind == TREE_NULL && otherwise >= 0
               ? otherwise
               : choice_in(reader, &member, key, names, first);
}

static const char *path_of(struct reader *reader, const struct tree *node, const char *key)
{
    const char *name = name_of(reader, node, key, NULL);
    const char *slash = strrchr(reader->path, '/');
    int kept = name[0] == '/' || slash == NULL ? 0 : (int)(slash + 1 - reader->path);
    return text_format(reader->arena, "%.*s%s", kept, reader->path, name);
}

/* The content of the file that the member names. */
static const char *file_of(struct reader *reader, const struct tree *node, const char *key,
                           size_t max_bytes)
{
    struct manifest *manifest = reader->manifest;
    struct tree member = member_of(node, key);
    const char *path = path_of(reader, node, key);
    struct view text = VIEW_EMPTY;
    const char *error = manifest->error == NULL ? manifest->read(manifest, path, &text) : NULL;
    if (error != NULL) {
        FAIL(reader, &member, "%s: %s", path, error);
    } else if (text.length > max_bytes) {
        FAIL(reader, &member, "%s has more than %zu bytes", path, max_bytes);
    }
    return manifest->error == NULL ? text_of(reader->arena, text) : "";
}

/* Topics -------------------------------------------------------------------------------------- */

static void read_config(struct reader *reader, struct tree config, struct manifest_topic *topic)
{
    struct arena *arena = reader->arena;
    if (config.kind != TREE_MAPPING && config.kind != TREE_NULL) {
        FAIL(reader, &config, "\"config\" must be a mapping, as in {retention.ms: 3d}");
        return;
    }
    EACH(setting, config) {
        struct tree value = *setting;
        if (setting->kind == TREE_LIST) {
            struct strings items = {0};
            EACH(item, *setting) {
                strings_add(arena, &items, text_in(reader, item, setting->key));
            }
            value = (struct tree){TREE_TEXT, value.line, .text = strings_join(arena, items, ",")};
        }
        const char *text = without_exponent(arena, text_in(reader, &value, setting->key));
        props_set(arena, &topic->config, setting->key, units_resolve(arena, setting->key, text));
        strings_add(arena, &topic->config_places, place_of(reader, setting));
    }
}

static void read_records(struct reader *reader, const struct tree *node,
                         struct manifest_topic *topic)
{
    const char *at = file_of(reader, node, "records", MANIFEST_MAX_SEED_BYTES);
    const char *policy = props_take(&topic->config, "cleanup.policy");
    topic->records_checksum = crc32c(view_text(at));
    for (int line = 1; *at != '\0'; line++) {
        struct view text = {(const uint8_t *)at, strcspn(at, "\r\n")};
        bool is_blank = strspn(at, " \t") == text.length;
        at += text.length;
        at += text_starts_with(at, "\r\n") ? 2 : *at != '\0';
        if (is_blank) {
            continue;
        }
        struct producer_record *record = ARRAY_PUSH(reader->arena, topic->records);
        record->timestamp_ms = -1;
        const char *error = record_json_parse(reader->arena, text, record);
        if (error == NULL && record->key.data == NULL && policy != NULL &&
            strstr(policy, "compact") != NULL) {
            error = "A record of a compacted topic needs a key";
        }
        if (error != NULL) {
            manifest_fail(
                reader->manifest,
                text_format(reader->arena, "%s:%d", path_of(reader, node, "records"), line), "%s",
                error);
            return;
        }
    }
}

static void read_topic(struct reader *reader, const struct tree *node)
{
    if (!expect(reader, node, "a topic", "name, partitions, replicationFactor, config, records")) {
        return;
    }
    struct manifest_topic *topic = ARRAY_PUSH(reader->arena, reader->manifest->topics);
    topic->name = name_of(reader, node, "name", NULL);
    topic->place = place_of(reader, node);
    topic->partitions = count_of(reader, node, "partitions", INT32_MAX);
    topic->replication_factor = (int16_t)count_of(reader, node, "replicationFactor", INT16_MAX);
    read_config(reader, member_of(node, "config"), topic);
    if (has(node, "records")) {
        read_records(reader, node, topic);
    }
}

static void read_group(struct reader *reader, const struct tree *node)
{
    if (expect(reader, node, "a group", "name, config")) {
        struct manifest_topic *group = ARRAY_PUSH(reader->arena, reader->manifest->groups);
        group->name = name_of(reader, node, "name", NULL);
        group->place = place_of(reader, node);
        read_config(reader, member_of(node, "config"), group);
    }
}

/* Users --------------------------------------------------------------------------------------- */

static void read_acl(struct reader *reader, const struct tree *node, const char *principal)
{
    if (!expect(reader, node, "an ACL", "resource, name, pattern, operations, host, permission")) {
        return;
    }
    struct binding acl = {
        choice_of(reader, node, "resource", binding_resource_types, FIRST_NAMED, -1)};
    bool is_cluster = acl.resource_type == BINDING_CLUSTER;
    acl.name = name_of(reader, node, "name", is_cluster ? "kafka-cluster" : NULL);
    acl.pattern_type =
        choice_of(reader, node, "pattern", binding_pattern_types, BINDING_LITERAL, BINDING_LITERAL);
    acl.principal = principal;
    acl.host = name_of(reader, node, "host", "*");
    acl.permission =
        choice_of(reader, node, "permission", binding_permissions, FIRST_NAMED, BINDING_ALLOW);
    struct tree operations = list_of(reader, node, "operations");
    const char *place = place_of(reader, node);
    if (operations.count == 0) {
        FAIL(reader, node, "an ACL needs \"operations\", as in [Read, Write]");
    }
    if (is_cluster && strcmp(acl.name, "kafka-cluster") != 0) {
        FAIL(reader, node, "the cluster has no \"name\"");
    }
    const char *fault = guards_acl_fault(reader->arena, &acl);
    if (fault != NULL) {
        FAIL(reader, node, "%s", fault);
    }
    if (!has_room(reader, node, operations.count)) {
        return;
    }
    EACH(operation, operations) {
        acl.operation = choice_in(reader, operation, "operations", binding_operations, FIRST_NAMED);
        *ARRAY_PUSH(reader->arena, reader->manifest->acls) = (struct manifest_acl){acl, place};
    }
}

static const char *password_of(struct reader *reader, const struct tree *node)
{
    if (has(node, "passwordEnv")) {
        const char *variable = name_of(reader, node, "passwordEnv", NULL);
        const char *value = getenv(variable);
        if (has(node, "passwordFile")) {
            FAIL(reader, node, "a user has \"passwordFile\" or \"passwordEnv\", not both");
        } else if (value == NULL || value[0] == '\0') {
            /* Its name is not shown, because it may be a password in the wrong place. */
            FAIL(reader, node,
                 "the environment variable of \"passwordEnv\" is not set, or is empty");
        }
        return text_of(reader->arena, view_text(value));
    }
    const char *text = file_of(reader, node, "passwordFile", NAME_MAX_BYTES);
    size_t length = strcspn(text, "\r\n");
    if (length == 0 || text[length + strspn(text + length, "\r\n")] != '\0') {
        FAIL(reader, node, "%s must have the password as its only line",
             path_of(reader, node, "passwordFile"));
    }
    return text_of(reader->arena, (struct view){(const uint8_t *)text, length});
}

static void read_user(struct reader *reader, const struct tree *node)
{
    static const char *const names[] = {"", "SCRAM-SHA-256", "SCRAM-SHA-512", NULL};
    if (!expect(reader, node, "a user",
                "name, passwordFile, passwordEnv, mechanisms, principalType, acls")) {
        return;
    }
    struct manifest_user user = {name_of(reader, node, "name", NULL), place_of(reader, node)};
    struct tree mechanisms = list_of(reader, node, "mechanisms");
    user.has_mechanism[SCRAM_SHA_256] = user.has_mechanism[SCRAM_SHA_512] = mechanisms.count == 0;
    EACH(mechanism, mechanisms) {
        user.has_mechanism[choice_in(reader, mechanism, "mechanisms", names, SCRAM_SHA_256)] = true;
    }
    if (tree_member(node, "passwordFile") != NULL || tree_member(node, "passwordEnv") != NULL) {
        user.password = password_of(reader, node);
        *ARRAY_PUSH(reader->arena, reader->manifest->users) = user;
    } else if (mechanisms.count > 0) {
        FAIL(reader, &mechanisms, "\"mechanisms\" needs \"passwordFile\" or \"passwordEnv\"");
    }
    if (text_starts_with(user.name, "User:") && !has(node, "principalType")) {
        FAIL(reader, node, "write a user's name without \"User:\"");
    }
    const char *principal = text_format(reader->arena, "%s:%s",
                                        name_of(reader, node, "principalType", "User"), user.name);
    struct tree acls = list_of(reader, node, "acls");
    EACH(acl, acls) {
        read_acl(reader, acl, principal);
    }
}

/* Schemas ------------------------------------------------------------------------------------- */

static void read_schema(struct reader *reader, const struct tree *node)
{
    static const char *const levels[] = {"NONE",
                                         "BACKWARD",
                                         "BACKWARD_TRANSITIVE",
                                         "FORWARD",
                                         "FORWARD_TRANSITIVE",
                                         "FULL",
                                         "FULL_TRANSITIVE",
                                         NULL};
    if (!expect(reader, node, "a schema",
                "subject, file, schema, type, compatibility, references")) {
        return;
    }
    struct manifest_schema schema = {name_of(reader, node, "subject", NULL), place_of(reader, node),
                                     .position = reader->manifest->schemas.count};
    struct tree text = member_of(node, "schema");
    if (text.kind != (has(node, "file") ? TREE_NULL : TREE_TEXT)) {
        FAIL(reader, &text, "a schema needs either \"file\", or its text in quotes as \"schema\"");
    }
    schema.text = has(node, "file") ? file_of(reader, node, "file", SCHEMA_MAX_BYTES) : text.text;
    bool is_proto = text_ends_with(name_of(reader, node, "file", ""), ".proto");
    schema.type = choice_of(reader, node, "type", schema_type_names, 0,
                            is_proto ? SCHEMA_PROTOBUF : SCHEMA_AVRO);
    if (has(node, "compatibility")) {
        schema.compatibility = levels[choice_of(reader, node, "compatibility", levels, 0, -1)];
    }
    struct tree references = list_of(reader, node, "references");
    EACH(reference, references) {
        if (expect(reader, reference, "a reference", "name, subject, version")) {
            *ARRAY_PUSH(reader->arena, schema.references) =
                (struct manifest_reference){name_of(reader, reference, "name", NULL),
                                            name_of(reader, reference, "subject", NULL),
                                            count_of(reader, reference, "version", INT32_MAX)};
        }
    }
    *ARRAY_PUSH(reader->arena, reader->manifest->schemas) = schema;
}

/* Files --------------------------------------------------------------------------------------- */

static void read_each(struct reader *reader, const struct tree *document, const char *key,
                      void (*read)(struct reader *reader, const struct tree *node))
{
    struct tree list = list_of(reader, document, key);
    EACH(node, list) {
        read(reader, node);
    }
}

void manifest_parse(struct manifest *manifest, const char *path, struct view text)
{
    struct reader reader = {manifest, manifest->arena, path};
    struct tree documents = {0};
    const char *error =
        manifest->error == NULL ? tree_parse(reader.arena, text, TREE_STRICT, &documents) : NULL;
    if (error != NULL) {
        manifest->error = text_format(reader.arena, "%s:%s", path, error);
        return;
    }
    EACH(document, documents) {
        if (document->kind != TREE_NULL &&
            expect(&reader, document, "the file", "topics, users, schemas, groups")) {
            read_each(&reader, document, "topics", read_topic);
            read_each(&reader, document, "groups", read_group);
            read_each(&reader, document, "users", read_user);
            read_each(&reader, document, "schemas", read_schema);
        }
    }
}

static void sort_distinct(struct manifest *manifest, const char *noun, struct manifest_topic *items,
                          int32_t count)
{
    array_sort(items, count, sizeof *items, array_compare_names);
    EACH_OF(item, items, count) {
        if (item != items && strcmp(item[-1].name, item->name) == 0) {
            manifest_fail(manifest, item->place, "%s %s is also declared at %s", noun, item->name,
                          item[-1].place);
        }
    }
}

bool manifest_finish(struct manifest *manifest)
{
    if (manifest->error != NULL) {
        return false;
    }
    sort_distinct(manifest, "topic", manifest->topics.items, manifest->topics.count);
    sort_distinct(manifest, "group", manifest->groups.items, manifest->groups.count);
    ARRAY_SORT(manifest->users, array_compare_names);
    ARRAY_SORT(manifest->acls, binding_compare);
    EACH(user, manifest->users) {
        if (user != manifest->users.items && strcmp(user[-1].name, user->name) == 0) {
            manifest_fail(manifest, user->place, "user %s also has a password at %s", user->name,
                          user[-1].place);
        }
    }
    manifest_check_schemas(manifest);
    return manifest->error == NULL;
}
