/* A field is %LETTER, with an optional {MODIFIER}. */
#include "cli/redpanda/rpk_format.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/util/json.h"

/* Returns the position after the literal text, or null for an unknown escape. */
static const char *parse_text(const char *at, uint8_t *bytes, size_t *length)
{
    static const char escapes[] = "nrt\\";
    while (*at != 0 && (*at != '%' || (at[1] != 0 && strchr("%{}", at[1]) != NULL))) {
        const char *escape = at[1] != 0 ? strchr(escapes, at[1]) : NULL;
        if (*at != '\\') {
            at += *at == '%';
            bytes[(*length)++] = (uint8_t)*at++;
        } else if (escape != NULL) {
            bytes[(*length)++] = (uint8_t)"\n\r\t\\"[escape - escapes];
            at += 2;
        } else if (at[1] == 'x' && isxdigit((uint8_t)at[2]) && isxdigit((uint8_t)at[3])) {
            bytes[(*length)++] = (uint8_t)strtol((char[]){at[2], at[3], 0}, NULL, 16);
            at += 4;
        } else {
            return NULL;
        }
    }
    return at;
}

/* Returns the position after the field, or null if it is not supported. */
static const char *parse_modifier(struct arena *arena, const char *at, struct rpk_field *field)
{
    static const char *const encodings[] = {"ascii", "hex", "base64", "json"};
    const char *end = at + 1;
    if (*at != '{') {
        return field->letter != 'h' ? at : NULL;
    }
    for (int depth = 1; depth > 0; end++) {
        if (*end == 0) {
            return NULL;
        }
        depth += end[-1] == '%' ? 0 : (*end == '{') - (*end == '}');
    }
    const char *inner = text_format(arena, "%.*s", (int)(end - at - 2), at + 1);
    if (field->letter == 'h') {
        return rpk_format_parse(arena, inner, "kKvV", &field->header) == NULL ? end : NULL;
    }
    for (int i = 0; i <= (strchr("tkv", field->letter) != NULL ? RPK_JSON : RPK_PLAIN); i++) {
        if (strcmp(inner, encodings[i]) == 0) {
            field->encoding = i;
            return end;
        }
    }
    return NULL;
}

const char *rpk_format_parse(struct arena *arena, const char *text, const char *letters,
                             struct rpk_format *format)
{
    uint8_t *bytes = (uint8_t *)text_mutable(arena, text);
    *format = (struct rpk_format){0};
    for (const char *at = text; *at != 0;) {
        struct rpk_field *field = ARRAY_PUSH(arena, *format);
        const char *next = parse_text(at, bytes, &field->text.length);
        field->text.data = bytes;
        bytes += field->text.length;
        if (next == at) {
            field->letter = at[1];
            next = at[1] != 0 && strchr(letters, at[1]) != NULL
                       ? parse_modifier(arena, at + 2, field)
                       : NULL;
        }
        if (next == NULL) {
            return text_format(
                arena, "the format is not supported from '%s' on; its fields are %% and one of %s",
                at, letters);
        }
        at = next;
    }
    return NULL;
}

static void write_bytes(FILE *out, const struct rpk_field *field, struct view bytes)
{
    if (isupper((uint8_t)field->letter)) {
        fprintf(out, "%zu", bytes.length);
    } else if (field->encoding == RPK_HEX) {
        for (size_t i = 0; i < bytes.length; i++) {
            fprintf(out, "%02x", bytes.data[i]);
        }
    } else if (bytes.length > 0 && field->encoding == RPK_BASE64) {
        json_t *text = json_of_bytes(bytes);
        fputs(json_string_value(text), out);
        json_decref(text);
    } else if (bytes.length > 0) {
        fwrite(bytes.data, 1, bytes.length, out);
    }
}

static void write_headers(FILE *out, struct rpk_format format, const struct record *record)
{
    struct view rest = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        EACH(field, format) {
            write_bytes(out, field,
                        field->letter == 0              ? field->text
                        : tolower(field->letter) == 'k' ? header.key
                                                        : header.value);
        }
    }
}

void rpk_format_write(FILE *out, struct rpk_format format, const struct consumed *consumed,
                      int64_t number)
{
    static const char number_letters[] = "podHiexy";
    static const char text_letters[] = "tkv";
    const struct record *record = &consumed->record;
    const struct batch_header *batch = consumed->batch;
    const int64_t numbers[] = {
        consumed->partition, record->offset,     record->timestamp,    record->header_count, number,
        batch->leader_epoch, batch->producer_id, batch->producer_epoch};
    EACH(field, format) {
        const struct view texts[] = {view_text(consumed->topic), record->key, record->value,
                                     field->text};
        const char *text = strchr(text_letters, tolower(field->letter));
        if (text != NULL) {
            write_bytes(out, field, texts[text - text_letters]);
        } else if (field->letter == 'h') {
            write_headers(out, field->header, record);
        } else {
            fprintf(out, "%" PRId64,
                    numbers[strchr(number_letters, field->letter) - number_letters]);
        }
    }
}

static const char *read_field(const struct rpk_field *field, struct view part,
                              struct producer_record *record)
{
    if (field->letter == 'p') {
        char digits[16];
        return snprintf(digits, sizeof digits, "%.*s", VIEW_PRINT(part)) < (int)sizeof digits &&
                       text_to_int32(digits, &record->partition) && record->partition >= 0
                   ? NULL
                   : "The partition is not a number";
    }
    *(field->letter == 'k' ? &record->key : &record->value) = part;
    if (field->encoding != RPK_JSON) {
        return field->encoding == RPK_PLAIN ? NULL : "Input in hex or base64 is not supported";
    }
    json_t *value = json_loadb((const char *)part.data, part.length,
                               JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
    const char *error = value == NULL ? "There is not one whole JSON value" : NULL;
    json_decref(value);
    return error;
}

const char *rpk_format_read(struct rpk_format format, struct view line,
                            struct producer_record *record)
{
    static const char mismatch[] = "The input does not match the format";
    for (int32_t i = 0; i < format.count; i++) {
        const struct rpk_field *field = &format.items[i];
        size_t length = field->letter == 0 ? field->text.length : line.length;
        if (field->letter != 0 && i + 1 < format.count) {
            const uint8_t *end =
                memmem(line.data, line.length, field[1].text.data, field[1].text.length);
            if (end == NULL || field[1].letter != 0) {
                return mismatch;
            }
            length = (size_t)(end - line.data);
        }
        const char *error = field->letter != 0
                                ? read_field(field, view_slice(line, 0, length), record)
                            : view_starts_with(line, field->text) ? NULL
                                                                  : mismatch;
        if (error != NULL) {
            return error;
        }
        line = view_slice(line, length, line.length - length);
    }
    return line.length == 0 ? NULL : mismatch;
}
