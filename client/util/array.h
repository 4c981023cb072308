/* Arrays in an arena without a limit, for the results of a command-line tool. An array is any
 * struct with the members `items` and `count`; all zero is the empty array. */
#ifndef OTTLA_CLIENT_UTIL_ARRAY_H
#define OTTLA_CLIENT_UTIL_ARRAY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct strings {
    const char **items;
    int32_t count;
};

struct ints {
    int32_t *items;
    int32_t count;
};

/* Starts an arena without a limit. Every arena parameter in cli/ needs one of these: the size of
 * the input (command line, files, response frames) bounds the allocations. */
void array_arena_init(struct arena *arena);

/* `count` zeroed elements. */
void *array_new(struct arena *arena, int32_t count, size_t size) __attribute__((returns_nonnull));
#define ARRAY_NEW(arena, count, type) ((type *)array_new((arena), (count), sizeof(type)))

/* The items with room for one more, which is zeroed; use ARRAY_PUSH. */
void *array_grow(struct arena *arena, void *items, int32_t count, size_t size)
    __attribute__((returns_nonnull));

/* Appends a zeroed element and returns its address. The array must have been built by this macro
 * alone, because its capacity follows from its count. Earlier elements may move. */
#define ARRAY_PUSH_TO(arena, items, count)                                          \
    ((items) = array_grow((arena), (items), (count), sizeof(__typeof__(*(items)))), \
     &(items)[(count)++])
#define ARRAY_PUSH(arena, array) ARRAY_PUSH_TO(arena, (array).items, (array).count)

/* qsort that accepts an empty array. */
void array_sort(void *items, int32_t count, size_t size,
                int (*compare)(const void *, const void *));
#define ARRAY_SORT(array, compare) \
    array_sort((array).items, (array).count, sizeof *(array).items, (compare))

/* Sorts, keeps one of each run of equal elements, and returns their number. */
int32_t array_sort_unique(void *items, int32_t count, size_t size,
                          int (*compare)(const void *, const void *));
#define ARRAY_SORT_UNIQUE(array, compare) \
    ((array).count =                      \
         array_sort_unique((array).items, (array).count, sizeof *(array).items, (compare)))

/* Loops over pointers to the elements; a count of -1 (a null array on the wire) is empty. */
// NOLINTBEGIN(bugprone-macro-parentheses): `item` is declared here.
#define EACH_OF(item, items, count) \
    for (__typeof__(*(items)) *item = (items); item != NULL && item - (items) < (count); item++)
// NOLINTEND(bugprone-macro-parentheses)
#define EACH(item, array) EACH_OF(item, (array).items, (array).count)
/* The same for the array field of a protocol message. */
#define EACH_FIELD(item, field) EACH_OF(item, field, field##_count)

/* Orders strings, and structs whose first member is a string. */
int array_compare_names(const void *a, const void *b);

/* The element of an array sorted by array_compare_names; null when there is none. */
void *array_find_name(const void *items, int32_t count, size_t size, const char *name);
#define ARRAY_FIND(array, name) \
    array_find_name((array).items, (array).count, sizeof *(array).items, (name))

/* Appends the string without copying it. */
void strings_add(struct arena *arena, struct strings *strings, const char *text);

/* Linear search. */
bool strings_contain(struct strings strings, const char *text);

/* Sorts and removes duplicates. */
void strings_sort_unique(struct strings *strings);

/* The strings with the separator between them. */
const char *strings_join(struct arena *arena, struct strings strings, const char *separator);

/* The same operations for integers. */
void ints_add(struct arena *arena, struct ints *ints, int32_t value);
bool ints_contain(struct ints ints, int32_t value);
void ints_sort_unique(struct ints *ints);
const char *ints_join(struct arena *arena, struct ints ints, const char *separator);

/* Borrows the int32 array of a protocol message; null becomes empty. */
#define INTS_OF(field) ((struct ints){(field), field##_count > 0 ? field##_count : 0})

#endif
