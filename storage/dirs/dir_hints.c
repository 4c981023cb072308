/* A bounded hash table from a topic name and a partition to the index of a directory. */
#include "storage/dirs/dir_hints.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"

struct hint_key {
    int32_t partition;
    char topic[252]; /* longer than any valid name, so a truncated one matches no topic */
};

_Static_assert(sizeof(struct hint_key) == 256, "hashed as bytes, so without padding");

struct dir_hint {
    UT_hash_handle hh;
    struct hint_key key;
    int dir;
};

static struct hint_key key_of(struct view topic, int32_t partition)
{
    struct hint_key key = {.partition = partition};
    if (topic.length > 0) {
        memcpy(key.topic, topic.data,
               topic.length < sizeof key.topic ? topic.length : sizeof key.topic);
    }
    return key;
}

static struct dir_hint *find(const struct dir_hints *hints, struct hint_key key)
{
    struct dir_hint *hint = NULL;
    HASH_FIND(hh, hints->by_name, &key, sizeof key, hint);
    return hint;
}

static void drop(struct dir_hints *hints, struct dir_hint *hint)
{
    assert(hints->by_name != NULL && (hint == hints->by_name) == (hint->hh.prev == NULL));
    HASH_DEL(hints->by_name, hint);
    free(hint);
}

void dir_hints_init(struct dir_hints *hints)
{
    hints->by_name = NULL;
    pthread_mutex_init(&hints->lock, NULL);
}

void dir_hints_free(struct dir_hints *hints)
{
    while (hints->by_name != NULL) {
        drop(hints, hints->by_name);
    }
    pthread_mutex_destroy(&hints->lock);
}

bool dir_hints_are_empty(struct dir_hints *hints)
{
    pthread_mutex_lock(&hints->lock);
    bool are_empty = hints->by_name == NULL;
    pthread_mutex_unlock(&hints->lock);
    return are_empty;
}

void dir_hints_put(struct dir_hints *hints, struct view topic, int32_t partition, int dir)
{
    struct dir_hint *hint = memory_new_zero(1, sizeof *hint);
    hint->key = key_of(topic, partition);
    hint->dir = dir;
    pthread_mutex_lock(&hints->lock);
    struct dir_hint *old = find(hints, hint->key);
    if (old != NULL || HASH_COUNT(hints->by_name) == DIR_HINTS_MAX) {
        drop(hints, old != NULL ? old : hints->by_name);
    }
    HASH_ADD(hh, hints->by_name, key, sizeof hint->key, hint);
    pthread_mutex_unlock(&hints->lock);
}

bool dir_hints_take(struct dir_hints *hints, struct view topic, int32_t partition, int *dir)
{
    pthread_mutex_lock(&hints->lock);
    struct dir_hint *hint = find(hints, key_of(topic, partition));
    bool is_found = hint != NULL;
    if (is_found) {
        *dir = hint->dir;
        drop(hints, hint);
    }
    pthread_mutex_unlock(&hints->lock);
    return is_found;
}
