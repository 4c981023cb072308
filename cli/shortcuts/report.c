/* Tables have two spaces between columns, numbers on the right, and no trailing spaces. */
#include "cli/shortcuts/report.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/buffer.h"
#include "base/utf8.h"

#define BYTES_SUFFIX "_bytes"

const char *report_printable(struct arena *arena, struct view text)
{
    struct buffer out = {0};
    for (size_t at = 0; at < text.length;) {
        const uint8_t *start = text.data + at;
        size_t length = utf8_character_length(start, text.length - at);
        bool is_control = start[0] < ' ' || start[0] == 0x7f ||
                          (length == 2 && start[0] == 0xc2 && start[1] < 0xa0);
        if (length == 0 || is_control) {
            char escape[sizeof "\\xff"];
            snprintf(escape, sizeof escape, "\\x%02x", start[0]);
            buffer_append(&out, escape, strlen(escape));
            at++;
        } else {
            buffer_append(&out, start, length);
            at += length;
        }
    }
    const char *printable = text_of(arena, buffer_view(&out));
    buffer_free(&out);
    return printable;
}

const char *report_bytes(struct arena *arena, int64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    if (bytes < 1024) {
        return text_format(arena, "%" PRId64 " B", bytes);
    }
    size_t unit = 0;
    double amount = (double)bytes / 1024;
    for (; amount >= 1024; unit++) {
        amount /= 1024;
    }
    assert(unit < sizeof units / sizeof units[0]);
    return text_format(arena, "%.1f %s", amount, units[unit]);
}

/* The length of the key without BYTES_SUFFIX. */
static size_t name_length(const char *key)
{
    size_t length = strlen(key);
    size_t suffix = strlen(BYTES_SUFFIX);
    return length > suffix && strcmp(key + length - suffix, BYTES_SUFFIX) == 0 ? length - suffix
                                                                               : length;
}

/* "under_replicated" becomes "UNDER-REPLICATED" as a title, and "Under replicated" otherwise. */
static const char *label_of(struct arena *arena, const char *key, bool is_title)
{
    size_t length = name_length(key);
    char *label = ARRAY_NEW(arena, (int32_t)length + 1, char);
    for (size_t i = 0; i < length; i++) {
        label[i] = (char)(is_title || i == 0 ? toupper((unsigned char)key[i]) : key[i]);
        if (key[i] == '_') {
            label[i] = is_title ? '-' : ' ';
        }
    }
    return label;
}

static const char *cell_of(struct arena *arena, const char *key, const json_t *value)
{
    assert(!json_is_object(value));
    if (json_is_integer(value)) {
        return key[name_length(key)] != '\0' ? report_bytes(arena, json_integer_value(value))
                                             : text_number(arena, json_integer_value(value));
    }
    if (json_is_boolean(value)) {
        return json_is_true(value) ? "yes" : "no";
    }
    if (json_string_length(value) > 0) {
        const uint8_t *text = (const uint8_t *)json_string_value(value);
        return report_printable(arena, (struct view){text, json_string_length(value)});
    }
    struct strings parts = {0};
    for (size_t i = 0; i < json_array_size(value); i++) {
        strings_add(arena, &parts, cell_of(arena, key, json_array_get(value, i)));
    }
    return parts.count > 0 ? strings_join(arena, parts, ",") : "-";
}

struct table_column {
    struct strings cells; /* the title first */
    int width;
    bool is_numeric;
};

static void print_table(struct arena *arena, json_t *rows)
{
    json_t *first = json_array_get(rows, 0);
    assert(json_is_object(first));
    int32_t count = 0;
    struct table_column *columns = NULL;
    for (void *at = json_object_iter(first); at != NULL; at = json_object_iter_next(first, at)) {
        const char *key = json_object_iter_key(at);
        struct table_column *column = ARRAY_PUSH_TO(arena, columns, count);
        strings_add(arena, &column->cells, label_of(arena, key, true));
        for (size_t row = 0; row < json_array_size(rows); row++) {
            const json_t *value = json_object_get(json_array_get(rows, row), key);
            strings_add(arena, &column->cells, cell_of(arena, key, value));
            column->is_numeric |= json_is_integer(value);
        }
        EACH(cell, column->cells) {
            column->width = text_width(*cell) > column->width ? text_width(*cell) : column->width;
        }
    }
    for (size_t row = 0; row <= json_array_size(rows); row++) {
        for (int32_t i = 0; i < count; i++) {
            const char *cell = columns[i].cells.items[row];
            int padding = columns[i].width - text_width(cell);
            bool is_last = i == count - 1;
            printf("%*s%s%*s%s", columns[i].is_numeric ? padding : 0, "", cell,
                   columns[i].is_numeric || is_last ? 0 : padding, "", is_last ? "\n" : "  ");
        }
    }
}

static bool is_table(const json_t *value)
{
    return json_is_object(json_array_get(value, 0));
}

static void print_fields(struct arena *arena, json_t *object)
{
    int width = 0;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        int length = (int)name_length(json_object_iter_key(at));
        width = length > width && !is_table(json_object_iter_value(at)) ? length : width;
    }
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        if (!is_table(json_object_iter_value(at))) {
            printf("%-*s  %s\n", width, label_of(arena, key, false),
                   cell_of(arena, key, json_object_iter_value(at)));
        }
    }
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        if (is_table(json_object_iter_value(at))) {
            putchar('\n');
            print_table(arena, json_object_iter_value(at));
        }
    }
}

int report_print(const struct command *command, json_t *report, const char *if_empty)
{
    assert(json_is_object(report) || json_is_array(report));
    if (options_has(command->options, "json")) {
        json_dumpf(report, stdout, JSON_INDENT(2));
        putchar('\n');
    } else if (json_is_object(report)) {
        print_fields(command->arena, report);
    } else if (is_table(report)) {
        print_table(command->arena, report);
    } else {
        puts(if_empty);
    }
    json_decref(report);
    return 0;
}

int report_done(const struct command *command, json_t *report, const char *sentence)
{
    if (options_has(command->options, "json")) {
        return report_print(command, report, "");
    }
    puts(report_printable(command->arena, view_text(sentence)));
    json_decref(report);
    return 0;
}
