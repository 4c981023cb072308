/* Dictionaries use open addressing. Each probe is a step, which bounds the cost of collisions. */
#include "schema/util/collections.h"

#include <assert.h>
#include <string.h>

struct dict_slot {
    struct view key;
    void *value;
};

void *vector_add(struct task *task, struct vector *vector, const void *item)
{
    assert(item != NULL);
    if (vector->count + 1 >= vector->capacity) {
        int capacity = vector->capacity > 0 ? 2 * vector->capacity : 4;
        void **items = task_take(task, (size_t)capacity, sizeof *items);
        if (vector->count > 0) {
            memcpy(items, vector->items, (size_t)vector->count * sizeof *items);
        }
        *vector = (struct vector){items, vector->count, capacity};
    }
    vector->items[vector->count + 1] = NULL;
    return vector->items[vector->count++] = (void *)(uintptr_t)item;
}

void vector_truncate(struct vector *vector, int count)
{
    assert(count >= 0 && count <= vector->count);
    if (count < vector->count) {
        vector->items[count] = NULL;
        vector->count = count;
    }
}

static void merge_sort(void **items, void **spare, int count,
                       int (*compare)(const void *a, const void *b))
{
    int half = count / 2;
    if (half == 0) {
        return;
    }
    merge_sort(items, spare, half, compare);
    merge_sort(items + half, spare, count - half, compare);
    memcpy(spare, items, (size_t)half * sizeof *items);
    for (int left = 0, right = half, to = 0; left < half; to++) {
        bool takes_left = right == count || compare(spare[left], items[right]) <= 0;
        items[to] = takes_left ? spare[left++] : items[right++];
    }
}

struct vector vector_sorted(struct task *task, struct vector vector,
                            int (*compare)(const void *a, const void *b))
{
    struct vector copy = {0};
    EACH_IN(void, item, vector) {
        vector_add(task, &copy, item);
    }
    assert(copy.count == vector.count);
    merge_sort(copy.items, task_take(task, (size_t)copy.count / 2, sizeof(void *)), copy.count,
               compare);
    return copy;
}

int order_by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

int order_by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static struct dict_slot *find_slot(struct task *task, const struct dict *dict, struct view key)
{
    uint32_t hash = 2166136261U; /* FNV-1a */
    assert(dict->count < dict->capacity);
    for (size_t i = 0; i < key.length; i++) {
        hash = (hash ^ key.data[i]) * 16777619U;
    }
    for (hash ^= hash >> 16;; hash++) {
        struct dict_slot *slot = &dict->slots[hash & (dict->capacity - 1)];
        task_step(task, 1 + key.length / 32);
        if (slot->value == NULL || view_equal(slot->key, key)) {
            return slot;
        }
    }
}

static struct dict_slot *make_slot(struct task *task, struct dict *dict, struct view key)
{
    if (2 * dict->count >= dict->capacity) {
        struct dict grown = {NULL, dict->count, dict->capacity > 0 ? 2 * dict->capacity : 4};
        grown.slots = task_take(task, grown.capacity, sizeof *grown.slots);
        for (uint32_t i = 0; i < dict->capacity; i++) {
            if (dict->slots[i].value != NULL) {
                *find_slot(task, &grown, dict->slots[i].key) = dict->slots[i];
            }
        }
        *dict = grown;
    }
    return find_slot(task, dict, key);
}

void *dict_get(struct task *task, const struct dict *dict, const char *key)
{
    assert(key != NULL);
    task_step(task, 1);
    return dict->count > 0 ? find_slot(task, dict, view_text(key))->value : NULL;
}

bool dict_add(struct task *task, struct dict *dict, const char *key, const void *value)
{
    assert(key != NULL && value != NULL);
    struct dict_slot *slot = make_slot(task, dict, view_text(key));
    if (slot->value != NULL) {
        return false;
    }
    *slot = (struct dict_slot){view_text(key), (void *)(uintptr_t)value};
    dict->count++;
    return true;
}

void *dict_of_pair(struct task *task, struct dict *dict, const void *a, const void *b, size_t size)
{
    uint8_t pair[2 * sizeof a];
    memcpy(pair, &a, sizeof a);
    memcpy(pair + sizeof a, &b, sizeof b);
    struct dict_slot *slot = make_slot(task, dict, (struct view){pair, sizeof pair});
    if (slot->value == NULL) {
        slot->key = (struct view){(const uint8_t *)task_copy(task, pair, sizeof pair), sizeof pair};
        slot->value = task_take(task, 1, size);
        dict->count++;
    }
    return slot->value;
}

bool same_text(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

int word_index(const char *const *words, const char *word)
{
    for (int i = 0; words[i] != NULL; i++) {
        if (same_text(words[i], word)) {
            return i;
        }
    }
    return -1;
}
