/* A hash of counted names under a mutex. */
#include "storage/pending_deletions.h"

#include <assert.h>
#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/memory.h"

struct pending_deletions {
    pthread_mutex_t lock;
    struct entry *entries;
};

struct entry {
    UT_hash_handle hh;
    char *topic;
    size_t count;
};

static char *lower_case_copy(struct view topic)
{
    char *key = view_copy_text(topic);
    for (size_t i = 0; i < topic.length; i++) {
        key[i] = (char)tolower(topic.data[i]);
    }
    return key;
}

static struct entry *find(const struct pending_deletions *deletions, struct view topic)
{
    struct entry *entry = NULL;
    char *key = lower_case_copy(topic);
    HASH_FIND(hh, deletions->entries, key, topic.length, entry);
    free(key);
    return entry;
}

struct pending_deletions *pending_deletions_new(void)
{
    struct pending_deletions *deletions = memory_new_zero(1, sizeof *deletions);
    pthread_mutex_init(&deletions->lock, NULL);
    return deletions;
}

void pending_deletions_free(struct pending_deletions *deletions)
{
    assert(deletions->entries == NULL);
    pthread_mutex_destroy(&deletions->lock);
    free(deletions);
}

void pending_deletions_add(struct pending_deletions *deletions, struct view topic)
{
    pthread_mutex_lock(&deletions->lock);
    struct entry *entry = find(deletions, topic);
    if (entry == NULL) {
        entry = memory_new_zero(1, sizeof *entry);
        entry->topic = lower_case_copy(topic);
        HASH_ADD_KEYPTR(hh, deletions->entries, entry->topic, topic.length, entry);
    }
    entry->count++;
    pthread_mutex_unlock(&deletions->lock);
}

void pending_deletions_remove(struct pending_deletions *deletions, struct view topic)
{
    pthread_mutex_lock(&deletions->lock);
    struct entry *entry = find(deletions, topic);
    assert(entry != NULL && entry->count > 0);
    if (--entry->count == 0) {
        HASH_DELETE(hh, deletions->entries, entry);
        free(entry->topic);
        free(entry);
    }
    pthread_mutex_unlock(&deletions->lock);
}

bool pending_deletions_contain(struct pending_deletions *deletions, struct view topic)
{
    pthread_mutex_lock(&deletions->lock);
    bool is_found = find(deletions, topic) != NULL;
    pthread_mutex_unlock(&deletions->lock);
    return is_found;
}
