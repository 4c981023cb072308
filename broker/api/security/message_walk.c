/* The recursion is as deep as the schemas nest, whatever the input. */
#include "broker/api/security/message_walk.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/uuid.h"
#include "broker/config/describe.h"
#include "broker/config/value.h"
#include "broker/security/audit.h"

/* One more member, and the brackets and marks of all open levels, fit into the rest. */
enum { PRINT_UNTIL_BYTES = AUDIT_DETAILS_BYTES - 720 };

struct array {
    const char *elements;
    int32_t count;
};

static const uint8_t sizes[FIELD_STRUCT] = {
    [FIELD_BOOL] = 1,
    [FIELD_INT8] = 1,
    [FIELD_INT16] = 2,
    [FIELD_UINT16] = 2,
    [FIELD_INT32] = 4,
    [FIELD_UINT32] = 4,
    [FIELD_INT64] = 8,
    [FIELD_FLOAT64] = 8,
    [FIELD_UUID] = UUID_BYTES,
    [FIELD_STRING] = sizeof(struct view),
    [FIELD_BYTES] = sizeof(struct view),
    [FIELD_RECORDS] = sizeof(struct message_records),
};

bool walk_has(struct walked at, const struct message_field *field)
{
    return at.version >= field->first_version && at.version <= field->last_version;
}

static const void *address_of(struct walked at, const struct message_field *field)
{
    assert(at.data != NULL && field->offset < at.type->size_bytes);
    return (const char *)at.data + field->offset;
}

const void *walk_find(struct walked at, const char *name, enum field_kind kind)
{
    for (int i = 0; i < at.type->field_count; i++) {
        const struct message_field *field = &at.type->fields[i];
        if (field->kind == kind && (field->flags & FIELD_ARRAY) == 0 &&
            strcmp(field->name, name) == 0) {
            return address_of(at, field);
        }
    }
    return NULL;
}

const struct message_field *walk_array(struct walked at, const char *name)
{
    const struct message_field *field = at.type->fields;
    while (strcmp(field->name, name) != 0) {
        field++;
        assert(field < at.type->fields + at.type->field_count);
    }
    return field;
}

static struct array array_of(struct walked at, const struct message_field *field)
{
    struct array array = {0};
    const char *address = address_of(at, field);
    assert((field->flags & FIELD_ARRAY) != 0);
    memcpy((void *)&array.elements, address, sizeof array.elements);
    memcpy(&array.count, address + sizeof array.elements, sizeof array.count);
    return array;
}

int32_t walk_count(struct walked at, const struct message_field *field)
{
    int32_t count = (field->flags & FIELD_ARRAY) != 0 ? array_of(at, field).count : 0;
    return count > 0 ? count : 0;
}

struct walked walk_element(struct walked at, const struct message_field *field, int32_t index)
{
    struct array array = array_of(at, field);
    assert(index >= 0 && index < array.count);
    assert((field->kind == FIELD_STRUCT) == (field->structure != NULL));
    size_t size = field->kind == FIELD_STRUCT ? field->structure->size_bytes : sizes[field->kind];
    return (struct walked){field->structure, array.elements + (size_t)index * size, at.version};
}

struct walked walk_slice(struct walked at, const struct message_field *field, int32_t first,
                         int32_t count, void *memory)
{
    assert(count > 0 && count <= walk_count(at, field) - first);
    const void *elements = walk_element(at, field, first).data;
    char *address = (char *)memory + field->offset;
    memcpy(memory, at.data, at.type->size_bytes);
    memcpy(address, (const void *)&elements, sizeof elements);
    memcpy(address + sizeof elements, &count, sizeof count);
    return (struct walked){at.type, memory, at.version};
}

static void separate(struct buffer *json)
{
    assert(json->length > 0);
    uint8_t last = json->data[json->length - 1];
    buffer_append_text(json, last == '{' || last == '[' ? "" : ",");
}

static void print_key(struct buffer *json, const char *name)
{
    separate(json);
    audit_quote(json, view_text(name));
    buffer_append_text(json, ":");
}

static int64_t integer_at(enum field_kind kind, const void *value)
{
    switch (kind) {
    case FIELD_INT8:
        return *(const int8_t *)value;
    case FIELD_INT16:
        return *(const int16_t *)value;
    case FIELD_UINT16:
        return *(const uint16_t *)value;
    case FIELD_INT32:
        return *(const int32_t *)value;
    case FIELD_UINT32:
        return *(const uint32_t *)value;
    default:
        assert(kind == FIELD_INT64);
        return *(const int64_t *)value;
    }
}

/* NOLINTBEGIN(misc-no-recursion) */
static void print_value(struct walked value, enum field_kind kind, struct buffer *json)
{
    char text[32] = "null";
    if (kind == FIELD_STRUCT) {
        buffer_append_text(json, "{");
        walk_print(value, true, json);
        buffer_append_text(json, "}");
    } else if (kind == FIELD_STRING) {
        audit_quote(json, *(const struct view *)value.data);
    } else if (kind == FIELD_UUID) {
        uuid_text(*(const struct uuid *)value.data, text);
        audit_quote(json, view_text(text));
    } else if (kind == FIELD_BOOL) {
        buffer_append_text(json, *(const bool *)value.data ? "true" : "false");
    } else if (kind == FIELD_FLOAT64) {
        if (isfinite(*(const double *)value.data)) {
            (void)snprintf(text, sizeof text, "%.17g", *(const double *)value.data);
        }
        buffer_append_text(json, text);
    } else {
        (void)snprintf(text, sizeof text, "%" PRId64, integer_at(kind, value.data));
        buffer_append_text(json, text);
    }
}

static void print_array(struct walked at, const struct message_field *field, struct buffer *json)
{
    int32_t count = array_of(at, field).count;
    buffer_append_text(json, count < 0 ? "null" : "[");
    for (int32_t i = 0; i < count; i++) {
        separate(json);
        if (json->length > PRINT_UNTIL_BYTES) {
            buffer_append_text(json, "\"...\"");
            break;
        }
        print_value(walk_element(at, field, i), field->kind, json);
    }
    buffer_append_text(json, count < 0 ? "" : "]");
}

/* Only the values of known keys that are no passwords are public. A broker's incarnation lets it
 * act for any user. */
static bool is_secret(struct walked at, const struct message_field *field)
{
    if (view_starts_with(view_text(field->name), VIEW_LITERAL("incarnation"))) {
        return true;
    }
    if (field->kind != FIELD_STRING || strcmp(field->name, "value") != 0) {
        return false;
    }
    const struct view *name = walk_find(at, "name", FIELD_STRING);
    enum config_key key = CONFIG_KEY_COUNT;
    for (int scope = CONFIG_SCOPE_BROKER; name != NULL && scope <= CONFIG_SCOPE_QUOTA; scope++) {
        if (config_key_find((enum config_scope)scope, *name, &key)) {
            return config_keys[key].type == CONFIG_TYPE_PASSWORD;
        }
    }
    return name == NULL || !view_is(*name, ROOT_LOGGER);
}

/* The name for a number of an ACL or an ACL filter; null for any other field or number. */
static const char *acl_term(struct walked at, const struct message_field *field)
{
    static const char *const patterns[ACL_PATTERN_END] = {
        [ACL_MATCH] = "Match", [ACL_LITERAL] = "Literal", [ACL_PREFIXED] = "Prefixed"};
    static const char *const permissions[ACL_PERMISSION_END] = {[ACL_DENY] = "Deny",
                                                                [ACL_ALLOW] = "Allow"};
    if (field->kind != FIELD_INT8 || walk_find(at, "permissionType", FIELD_INT8) == NULL) {
        return NULL;
    }
    int64_t code = integer_at(FIELD_INT8, address_of(at, field));
    if (code <= ACL_ANY) {
        return code == ACL_ANY ? "Any" : NULL;
    }
    if (strcmp(field->name, "operation") == 0) {
        return code < ACL_OPERATION_END ? acl_operation_name((enum acl_operation)code) : NULL;
    }
    if (strcmp(field->name, "permissionType") == 0) {
        return code < ACL_PERMISSION_END ? permissions[code] : NULL;
    }
    if (strstr(field->name, "resourceType") != NULL) {
        return code < ACL_RESOURCE_END ? acl_resource_name((enum acl_resource)code) : NULL;
    }
    assert(strstr(field->name, "atternType") != NULL);
    return code < ACL_PATTERN_END ? patterns[code] : NULL;
}

static bool is_printed(const struct message_field *field)
{
    return field->kind != FIELD_BYTES && field->kind != FIELD_RECORDS &&
           (field->flags & FIELD_POINTER) == 0 && strncmp(field->name, "error", 5) != 0 &&
           strcmp(field->name, "timeoutMs") != 0 && strcmp(field->name, "validateOnly") != 0;
}

/* A tagged number with its default value is not on the wire. Most are Ottla's own. */
static bool is_absent(struct walked at, const struct message_field *field)
{
    const char *unset = (const char *)at.type->defaults + field->offset;
    return field->tag >= 0 && field->kind <= FIELD_INT64 && (field->flags & FIELD_ARRAY) == 0 &&
           memcmp(address_of(at, field), unset, sizes[field->kind]) == 0;
}

static void mark_truncated(struct buffer *json)
{
    const char *mark = "\"truncated\":true";
    size_t length = strlen(mark);
    if (json->length < length || memcmp(json->data + json->length - length, mark, length) != 0) {
        separate(json);
        buffer_append_text(json, mark);
    }
}

void walk_print(struct walked at, bool with_arrays, struct buffer *json)
{
    for (int i = 0; i < at.type->field_count; i++) {
        const struct message_field *field = &at.type->fields[i];
        bool is_array = (field->flags & FIELD_ARRAY) != 0;
        if (!walk_has(at, field) || !is_printed(field) || is_absent(at, field) ||
            (is_array && !with_arrays)) {
            continue;
        }
        if (json->length > PRINT_UNTIL_BYTES) {
            mark_truncated(json);
            return;
        }
        print_key(json, field->name);
        if (is_array) {
            print_array(at, field, json);
        } else if (acl_term(at, field) != NULL) {
            audit_quote(json, view_text(acl_term(at, field)));
        } else if (is_secret(at, field)) {
            buffer_append_text(json, "\"[hidden]\"");
        } else {
            print_value((struct walked){field->structure, address_of(at, field), at.version},
                        field->kind, json);
        }
    }
}
/* NOLINTEND(misc-no-recursion) */

void walk_print_element(struct walked element, const struct message_field *field,
                        struct buffer *json)
{
    if (field->kind == FIELD_STRUCT) {
        walk_print(element, true, json);
    } else if (is_printed(field) && json->length <= PRINT_UNTIL_BYTES) {
        print_key(json, field->name);
        print_value(element, field->kind, json);
    }
}
