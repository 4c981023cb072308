/* Column widths count characters, not bytes. */
#include "cli/command/columns.h"

#include <assert.h>
#include <stdio.h>

void columns_add(struct columns *table, const char *const *cells, size_t count)
{
    assert(count == (size_t)table->count);
    for (size_t i = 0; i < count; i++) {
        struct column *column = &table->items[i];
        strings_add(table->arena, &table->cells, cells[i]);
        if (column->grows && text_width(cells[i]) > column->width) {
            column->width = text_width(cells[i]);
        }
    }
}

/* Prints the titles when `cells` is null. */
static void print_row(const struct columns *table, const char *const *cells)
{
    assert(cells == NULL || table->cells.count > 0);
    const char *separator = "";
    for (int32_t i = 0; i < table->count; i++) {
        const struct column *column = &table->items[i];
        if (column->title != NULL) {
            const char *cell = cells != NULL ? cells[i] : column->title;
            int padding = column->width - text_width(cell);
            printf("%s%s%*s", separator, cell, padding > 0 ? padding : 0, "");
            separator = table->separator != NULL ? table->separator : " ";
        }
    }
    putchar('\n');
}

void columns_print(const struct columns *table)
{
    assert(table->count > 0 && table->cells.count % table->count == 0);
    print_row(table, NULL);
    for (int32_t at = 0; at < table->cells.count; at += table->count) {
        print_row(table, &table->cells.items[at]);
    }
}
