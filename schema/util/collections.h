/* Vectors and dictionaries of non-null pointers, in a task's memory. All zero is empty. */
#ifndef OTTLA_SCHEMA_UTIL_COLLECTIONS_H
#define OTTLA_SCHEMA_UTIL_COLLECTIONS_H

#include "schema/util/task.h"

struct vector {
    void **items; /* ends with a null pointer */
    int count;
    int capacity;
};

// NOLINTBEGIN(bugprone-macro-parentheses): `item` is declared here.
#define EACH_IN(type, item, vector)                        \
    for (type **item##_at = (void *)(vector).items, *item; \
         item##_at != NULL && (item = *item##_at) != NULL; item##_at++)
// NOLINTEND(bugprone-macro-parentheses)

/* Appends the item and returns it. */
void *vector_add(struct task *task, struct vector *vector, const void *item);
#define VECTOR_NEW(task, vector, type) ((type *)vector_add((task), (vector), TASK_NEW(task, type)))

/* Keeps the first `count` items. */
void vector_truncate(struct vector *vector, int count);

/* A copy in stable order. `compare` gets two items. */
struct vector vector_sorted(struct task *task, struct vector vector,
                            int (*compare)(const void *a, const void *b));

/* Orders for strings, and for structs whose first member is a string. */
int order_by_text(const void *a, const void *b);
int order_by_name(const void *a, const void *b);

struct dict {
    struct dict_slot *slots;
    uint32_t count;
    uint32_t capacity;
};

/* The key's value, or null. */
void *dict_get(struct task *task, const struct dict *dict, const char *key);

/* Adds the value under the borrowed key. False, and no change, if the key is present. */
bool dict_add(struct task *task, struct dict *dict, const char *key, const void *value);

/* `size` bytes that belong to a pair of addresses; zeroed at the first call. */
void *dict_of_pair(struct task *task, struct dict *dict, const void *a, const void *b, size_t size);

/* Whether the strings are equal; null equals only null. */
bool same_text(const char *a, const char *b);

/* The position of the word in a list that ends with null, or -1. The word may be null. */
int word_index(const char *const *words, const char *word);

#endif
