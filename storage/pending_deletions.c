/* A list of counted names under a mutex. It is short: only large topics are deleted in the
 * background. */
#include "storage/pending_deletions.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/memory.h"

struct pending_deletions {
    pthread_mutex_t lock;
    struct list entries;
};

struct entry {
    struct list_link link;
    char *topic;
    size_t count;
};

static struct entry *find(const struct pending_deletions *deletions, struct view topic)
{
    struct list_link *link = list_first(&deletions->entries);
    while (link != NULL && !view_is(topic, container_of(link, struct entry, link)->topic)) {
        link = list_next(&deletions->entries, link);
    }
    return link == NULL ? NULL : container_of(link, struct entry, link);
}

struct pending_deletions *pending_deletions_new(void)
{
    struct pending_deletions *deletions = memory_new_zero(1, sizeof *deletions);
    pthread_mutex_init(&deletions->lock, NULL);
    list_init(&deletions->entries);
    return deletions;
}

void pending_deletions_free(struct pending_deletions *deletions)
{
    assert(list_is_empty(&deletions->entries));
    pthread_mutex_destroy(&deletions->lock);
    free(deletions);
}

void pending_deletions_add(struct pending_deletions *deletions, struct view topic)
{
    pthread_mutex_lock(&deletions->lock);
    struct entry *entry = find(deletions, topic);
    if (entry == NULL) {
        entry = memory_new_zero(1, sizeof *entry);
        entry->topic = view_copy_text(topic);
        list_push_back(&deletions->entries, &entry->link);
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
        list_remove(&entry->link);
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
