/* Formats the audit log's lines. Every line stays below PIPE_BUF, so that it does not mix with
 * other output on standard error. */
#include "broker/security/audit.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/min_max.h"
#include "base/utf8.h"
#include "broker/security/audit_output.h"

enum { TEXT_BYTES = 512 };

/* The code of a character that a terminal or a log reader may take for a line break or a command:
 * C0, DEL, C1, U+2028 and U+2029. Otherwise -1. */
static int control_code(const uint8_t *bytes, size_t length)
{
    assert(length >= 1 && length <= 4);
    if (length == 1) {
        return bytes[0] < ' ' || bytes[0] == 0x7f ? bytes[0] : -1;
    }
    if (length == 2) {
        return bytes[0] == 0xc2 && bytes[1] < 0xa0 ? bytes[1] : -1;
    }
    bool is_separator = bytes[0] == 0xe2 && bytes[1] == 0x80 && (bytes[2] | 1) == 0xa9;
    return is_separator ? 0x2028 + (bytes[2] & 1) : -1;
}

static void append_character(struct buffer *line, const uint8_t *bytes, size_t length)
{
    int code = control_code(bytes, length);
    if (code >= 0) {
        char escape[16];
        (void)snprintf(escape, sizeof escape, "\\u%04x", (unsigned)code);
        buffer_append_text(line, escape);
        return;
    }
    if (bytes[0] == '"' || bytes[0] == '\\') {
        buffer_append_text(line, "\\");
    }
    buffer_append(line, bytes, length);
}

void audit_quote(struct buffer *line, struct view text)
{
    if (text.data == NULL) {
        buffer_append_text(line, "null");
        return;
    }
    size_t end = line->length + TEXT_BYTES;
    size_t at = 0;
    buffer_append_text(line, "\"");
    while (at < text.length && line->length < end) {
        size_t length = utf8_character_length(text.data + at, text.length - at);
        if (length > 0) {
            append_character(line, text.data + at, length);
        } else {
            buffer_append_text(line, UTF8_REPLACEMENT);
        }
        at += length > 0 ? length : 1;
    }
    assert(at <= text.length);
    buffer_append_text(line, at < text.length ? "...\"" : "\"");
}

static void add_field(struct buffer *fields, const char *key, struct view value)
{
    assert(strpbrk(key, "\"\\") == NULL);
    buffer_append_text(fields, ",\"");
    buffer_append_text(fields, key);
    buffer_append_text(fields, "\":");
    audit_quote(fields, value);
}

static void add_request(struct buffer *fields, const struct principal *principal, const char *api)
{
    assert(principal->user.data != NULL && api != NULL);
    add_field(fields, "user", principal->user);
    if (principal->is_delegated) {
        buffer_append_text(fields, ",\"token\":true");
    }
    add_field(fields, "address", principal->address);
    add_field(fields, "api", view_text(api));
}

static void submit(enum audit_event event, struct buffer *fields)
{
    audit_output_put(event, buffer_view(fields));
    buffer_free(fields);
}

void audit_login(const struct audit_login *login)
{
    enum audit_event event = login->failure == NULL ? AUDIT_LOGIN : AUDIT_LOGIN_FAILED;
    if (!audit_output_admit(event)) {
        return;
    }
    struct buffer fields = {0};
    add_field(&fields, "user", login->user);
    add_field(&fields, "address", view_text(login->address));
    add_field(&fields, "listener", login->listener);
    add_field(&fields, "mechanism", view_text(login->mechanism));
    if (login->failure != NULL) {
        add_field(&fields, "reason", view_text(login->failure));
    }
    submit(event, &fields);
}

void audit_denial(const struct principal *principal, const char *api, enum acl_operation operation,
                  enum acl_resource resource, struct view name)
{
    if (!audit_output_admit(AUDIT_DENIED)) {
        return;
    }
    struct buffer fields = {0};
    add_request(&fields, principal, api);
    add_field(&fields, "operation", view_text(acl_operation_name(operation)));
    add_field(&fields, "resource_type", view_text(acl_resource_name(resource)));
    add_field(&fields, "resource", name);
    submit(AUDIT_DENIED, &fields);
}

void audit_change_fields(const struct audit_change *change, struct buffer *fields)
{
    enum { CLIENT_ID_BYTES = 100 };
    struct view client_id = change->client_id;
    assert(change->details.length > 0 && change->details.length <= AUDIT_DETAILS_BYTES);
    add_request(fields, change->principal, change->api);
    add_field(fields, "result", view_text(change->result));
    buffer_append_text(fields, ",\"request\":");
    buffer_append(fields, change->details.data, change->details.length);
    if (client_id.data != NULL) {
        client_id.length = min_u64(client_id.length, CLIENT_ID_BYTES);
        add_field(fields, "client_id", client_id);
    }
}

void audit_change(const struct audit_change *change)
{
    if (audit_output_admit(AUDIT_CHANGE)) {
        struct buffer fields = {0};
        audit_change_fields(change, &fields);
        submit(AUDIT_CHANGE, &fields);
    }
}
