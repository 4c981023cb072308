/* Tables have two spaces between columns, numbers on the right, and no trailing spaces. */
#include "cli/shortcuts/report.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define BYTES_SUFFIX "_bytes"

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

const char *report_duration(struct arena *arena, int64_t ms)
{
    static const int64_t steps[] = {60, 60, 24};
    int64_t amount = ms > 0 ? ms / 1000 : 0;
    size_t unit = 0;
    for (; unit < sizeof steps / sizeof *steps && amount >= 2 * steps[unit]; unit++) {
        amount /= steps[unit];
    }
    return text_format(arena, "%" PRId64 "%c", amount, "smhd"[unit]);
}

json_t *report_time(int64_t time_ms)
{
    const time_t seconds = time_ms / 1000;
    struct tm parts;
    char text[sizeof "2026-01-31T08:30:00Z"];
    bool is_valid = time_ms >= 0 && gmtime_r(&seconds, &parts) != NULL &&
                    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts) > 0;
    return is_valid ? json_string(text) : json_null();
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
        return text_printable(arena, (struct view){text, json_string_length(value)});
    }
    struct strings parts = {0};
    for (size_t i = 0; i < json_array_size(value); i++) {
        strings_add(arena, &parts, cell_of(arena, key, json_array_get(value, i)));
    }
    return parts.count > 0 ? strings_join(arena, parts, ",") : "-";
}

struct table_column {
    const char *key;
    struct strings cells; /* the title first */
    int width;
    bool is_numeric;
};

static void add_cell(struct arena *arena, struct table_column *column, const char *cell)
{
    int width = text_width(cell);
    column->width = width > column->width ? width : column->width;
    strings_add(arena, &column->cells, cell);
}

/* The first row decides the columns. */
static void add_cells(struct arena *arena, struct report_rows *rows, json_t *row)
{
    if (rows->row_count++ == 0) {
        for (void *at = json_object_iter(row); at != NULL; at = json_object_iter_next(row, at)) {
            struct table_column *column = ARRAY_PUSH(arena, rows->columns);
            column->key = text_mutable(arena, json_object_iter_key(at));
            add_cell(arena, column, label_of(arena, column->key, true));
        }
    }
    EACH(column, rows->columns) {
        const json_t *value = json_object_get(row, column->key);
        add_cell(arena, column, cell_of(arena, column->key, value));
        column->is_numeric |= json_is_integer(value);
    }
}

static void print_spaces(int count)
{
    for (int i = 0; i < count; i++) {
        putchar_unlocked(' ');
    }
}

static void print_cells(const struct report_rows *rows)
{
    for (int32_t row = 0; row <= rows->row_count; row++) {
        int gap = 0;
        EACH(column, rows->columns) {
            const char *cell = column->cells.items[row];
            int padding = column->width - text_width(cell);
            print_spaces(gap + (column->is_numeric ? padding : 0));
            fputs_unlocked(cell, stdout);
            gap = 2 + (column->is_numeric ? 0 : padding);
        }
        putchar('\n');
    }
}

static void print_table(struct arena *arena, json_t *array)
{
    struct report_rows rows = {0};
    for (size_t i = 0; i < json_array_size(array); i++) {
        add_cells(arena, &rows, json_array_get(array, i));
    }
    print_cells(&rows);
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

static int write_out(const char *bytes, size_t length, void *context)
{
    (void)context;
    return fwrite_unlocked(bytes, 1, length, stdout) == length ? 0 : -1;
}

void report_add_row(const struct command *command, struct report_rows *rows, json_t *row)
{
    if (options_has(command->options, "json")) {
        fputs(rows->row_count++ == 0 ? "[\n  " : ",\n  ", stdout);
        json_dump_callback(row, write_out, NULL, 0);
    } else {
        add_cells(command->arena, rows, row);
    }
    json_decref(row);
}

void report_end_rows(const struct command *command, const struct report_rows *rows,
                     const char *if_empty)
{
    if (options_has(command->options, "json")) {
        puts(rows->row_count == 0 ? "[]" : "\n]");
    } else if (rows->row_count == 0) {
        puts(if_empty);
    } else {
        print_cells(rows);
    }
}

/* The first column of a list has the names. */
static void print_names(struct arena *arena, json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        void *first = json_object_iter(json_array_get(rows, i));
        puts(cell_of(arena, json_object_iter_key(first), json_object_iter_value(first)));
    }
}

int report_print(const struct command *command, json_t *report, const char *if_empty)
{
    assert(json_is_object(report) || json_is_array(report));
    if (options_define(command->options, "names") && options_has(command->options, "names")) {
        print_names(command->arena, report);
    } else if (options_has(command->options, "json")) {
        json_dump_callback(report, write_out, NULL, JSON_INDENT(2));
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
    puts(text_printable(command->arena, view_text(sentence)));
    json_decref(report);
    return 0;
}
