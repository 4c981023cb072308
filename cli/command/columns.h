/* Tables in the layout of Kafka's tools: cells padded to their column's width. */
#ifndef OTTLA_CLI_COMMAND_COLUMNS_H
#define OTTLA_CLI_COMMAND_COLUMNS_H

#include "client/util/text.h"

struct column {
    const char *title; /* null: the column and its cells are left out */
    int width;
    bool grows; /* to its widest cell */
};

struct columns {
    struct arena *arena;
    struct column *items;
    int32_t count;
    const char *separator; /* between cells; null: a space */
    struct strings cells;
};

/* A table over an array of columns, whose widths it changes. */
#define COLUMNS_OF(arena, array) \
    ((struct columns){(arena), (array), (int32_t)(sizeof(array) / sizeof((array)[0]))})

/* Appends a row with one cell for each column. */
void columns_add(struct columns *table, const char *const *cells, size_t count);
#define COLUMNS_ADD(table, ...)                              \
    columns_add((table), (const char *const[]){__VA_ARGS__}, \
                sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *))

/* Prints the titles and the rows on stdout. */
void columns_print(const struct columns *table);

#endif
