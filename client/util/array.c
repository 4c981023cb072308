/* Arena-backed arrays. The capacity of a growing array is the next power of two of its count. */
#include "client/util/array.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/sorted.h"
#include "client/util/text.h"

void array_arena_init(struct arena *arena)
{
    arena_init(arena, SIZE_MAX / 2);
}

void *array_new(struct arena *arena, int32_t count, size_t size)
{
    assert(count >= 0);
    return arena_require(arena, (size_t)count, size);
}

void *array_grow(struct arena *arena, void *items, int32_t count, size_t size)
{
    assert(count >= 0 && count <= INT32_MAX / 2);
    assert(count == 0 || items != NULL);
    if (count == 0) {
        return array_new(arena, 1, size);
    }
    if ((count & (count - 1)) == 0) {
        return memcpy(array_new(arena, 2 * count, size), items, (size_t)count * size);
    }
    memset((char *)items + (size_t)count * size, 0, size);
    return items;
}

void array_sort(void *items, int32_t count, size_t size, int (*compare)(const void *, const void *))
{
    if (count > 1) {
        assert(items != NULL);
        qsort(items, (size_t)count, size, compare);
    }
}

int32_t array_sort_unique(void *items, int32_t count, size_t size,
                          int (*compare)(const void *, const void *))
{
    char *bytes = items;
    int32_t kept = 0;
    array_sort(items, count, size, compare);
    for (int32_t i = 0; i < count; i++) {
        if (kept == 0 || compare(bytes + (kept - 1) * size, bytes + i * size) != 0) {
            memmove(bytes + kept++ * size, bytes + i * size, size);
        }
    }
    return kept;
}

int array_compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void *array_find_name(const void *items, int32_t count, size_t size, const char *name)
{
    assert(name != NULL);
    /* The parentheses avoid the macro of glibc 2.43, whose result would be const. */
    return count > 0 ? (bsearch)(&name, items, (size_t)count, size, array_compare_names) : NULL;
}

void strings_add(struct arena *arena, struct strings *strings, const char *text)
{
    assert(text != NULL);
    *ARRAY_PUSH(arena, *strings) = text;
}

bool strings_contain(struct strings strings, const char *text)
{
    EACH(item, strings) {
        if (strcmp(*item, text) == 0) {
            return true;
        }
    }
    return false;
}

void strings_sort_unique(struct strings *strings)
{
    ARRAY_SORT_UNIQUE(*strings, array_compare_names);
}

const char *strings_join(struct arena *arena, struct strings strings, const char *separator)
{
    assert(separator != NULL);
    struct buffer joined = {0};
    EACH(item, strings) {
        if (item != strings.items) {
            buffer_append(&joined, separator, strlen(separator));
        }
        buffer_append(&joined, *item, strlen(*item));
    }
    return (const char *)buffer_move_to_arena(&joined, arena).data;
}

void ints_add(struct arena *arena, struct ints *ints, int32_t value)
{
    *ARRAY_PUSH(arena, *ints) = value;
}

bool ints_contain(struct ints ints, int32_t value)
{
    return ids_contain(ints.items, ints.count, value);
}

void ints_sort_unique(struct ints *ints)
{
    ARRAY_SORT_UNIQUE(*ints, compare_i32);
}

const char *ints_join(struct arena *arena, struct ints ints, const char *separator)
{
    struct strings numbers = {0};
    EACH(item, ints) {
        strings_add(arena, &numbers, text_number(arena, *item));
    }
    return strings_join(arena, numbers, separator);
}
