/* The queue is a lock-free stack: any shard pushes, and the set's user takes all at once. */
#include "broker/request/watch_set.h"

#include <assert.h>

#include "base/memory.h"
#include "broker/net/clients/client_memory.h"
#include "broker/net/shard.h"
#include "io/clock.h"

/* A watch can have both: it was armed again before the queue was emptied. */
enum { ARMED = 1, QUEUED = 2 };
enum { PERIOD_MS = 500 };
enum { OVERHEAD_BYTES = 32 }; /* of an allocation and its bucket */

/* The end of the set on one shard. */
struct ending {
    struct mail mail;
    struct watch_set *set;
    struct standing_watch *first;
    bool is_needed; /* the shard has had a watch */
};

struct watch_set {
    struct broker *broker;
    struct standing_watch *watches; /* hash by key */
    struct standing_watch *last_held;
    size_t watch_bytes;
    size_t counted_bytes;
    uint64_t phase_ms;
    struct standing_watch *_Atomic queue;
    atomic_bool is_waiting; /* whoever clears it ends the wait */
    struct shard *waiter;
    struct shard_task *task;
    early_read_fn *read_early;
    struct shard *early_shard;
    struct shard_task early_task;
    struct standing_watch *early; /* it is in the queue */
    struct mail wake;
    atomic_int open_endings;
    struct ending endings[]; /* one for each shard */
};

static size_t own_bytes(const struct broker *broker)
{
    return sizeof(struct watch_set) + (size_t)broker->shard_count * sizeof(struct ending);
}

static struct shard *shard_of(const struct standing_watch *watch)
{
    return broker_shard_of(watch->set->broker, watch->key.group_id);
}

struct watch_set *watch_set_take(struct watch_set **place, struct shard *here, size_t watch_bytes)
{
    assert(watch_bytes >= sizeof(struct standing_watch));
    struct watch_set *set = *place;
    *place = NULL;
    if (set == NULL) {
        set = memory_new_zero(1, own_bytes(here->broker));
        set->broker = here->broker;
        set->watch_bytes = watch_bytes;
        set->phase_ms = clock_monotonic_ns() / 1000 % PERIOD_MS;
    }
    return set;
}

/* Each set has its own phase, so that readers do not all visit their partitions at once. */
uint64_t watch_set_period(const struct watch_set *set, uint64_t now_ms)
{
    return 1 + (now_ms + set->phase_ms) / PERIOD_MS;
}

static void close_ending(struct watch_set *set)
{
    if (atomic_fetch_sub(&set->open_endings, 1) == 1) {
        memory_free(set);
    }
}

static void end_on_shard(struct shard *shard, struct mail *mail)
{
    (void)shard;
    struct ending *ending = container_of(mail, struct ending, mail);
    while (ending->first != NULL) {
        struct standing_watch *watch = ending->first;
        ending->first = watch->hh.next;
        if (watch->link != NULL && list_contains(watch->link)) {
            list_remove(watch->link);
        }
        memory_free(watch);
    }
    close_ending(ending->set);
}

/* A shard without watches may still be inside standing_watch_fire, so it gets a message too. */
void watch_set_end(struct watch_set *set, struct shard *here)
{
    if (set == NULL) {
        return;
    }
    assert(!atomic_load(&set->is_waiting));
    client_memory_add(here, CLIENT_SESSIONS, -(int64_t)set->counted_bytes);
    struct standing_watch *next = set->watches;
    HASH_CLEAR(hh, set->watches);
    while (next != NULL) {
        struct standing_watch *watch = next;
        struct ending *ending = &set->endings[shard_of(watch)->number];
        next = watch->hh.next;
        watch->hh.next = ending->first;
        ending->first = watch;
    }
    atomic_store(&set->open_endings, 1);
    for (int i = 0; i < set->broker->shard_count; i++) {
        struct ending *ending = &set->endings[i];
        if (ending->is_needed) {
            atomic_fetch_add(&set->open_endings, 1);
            ending->set = set;
            ending->mail.run = end_on_shard;
            shard_post_batched(&set->broker->shards[i], &ending->mail);
        }
    }
    close_ending(set);
}

static void count_memory(struct watch_set *set, struct shard *here)
{
    size_t bytes =
        own_bytes(set->broker) + HASH_COUNT(set->watches) * (set->watch_bytes + OVERHEAD_BYTES);
    if (bytes != set->counted_bytes) {
        client_memory_add(here, CLIENT_SESSIONS, (int64_t)bytes - (int64_t)set->counted_bytes);
        set->counted_bytes = bytes;
    }
}

bool watch_set_return(struct watch_set *set, struct watch_set **place, struct shard *here)
{
    count_memory(set, here);
    if (*place != NULL || client_memory_is_tight(here, CLIENT_SESSIONS)) {
        return false;
    }
    *place = set;
    return true;
}

/* Only partitions that exist have a watch, so no client chooses the keys. */
static unsigned hash_of(struct standing_key key)
{
    return (unsigned)(((key.group_id << 8) + (uint64_t)key.partition) * 0x9e3779b97f4a7c15U >> 32);
}

/* Clients list their partitions in the same order each time, which saves most lookups. */
struct standing_watch *watch_set_hold(struct watch_set *set, uint64_t group_id, int32_t partition)
{
    const struct standing_key key = {group_id, partition};
    struct standing_watch *watch = set->last_held != NULL ? set->last_held->hh.next : NULL;
    if (watch == NULL || watch->key.group_id != group_id || watch->key.partition != partition) {
        HASH_FIND_BYHASHVALUE(hh, set->watches, &key, sizeof key, hash_of(key), watch);
    }
    if (watch == NULL) {
        watch = memory_new_zero(1, set->watch_bytes);
        watch->key = key;
        watch->set = set;
        set->endings[shard_of(watch)->number].is_needed = true;
        HASH_ADD_BYHASHVALUE(hh, set->watches, key, sizeof key, hash_of(key), watch);
    }
    set->last_held = watch;
    watch->holds++;
    return watch;
}

static void free_if_unused(struct standing_watch *watch)
{
    if (watch->holds == 0 && atomic_load(&watch->state) == 0) {
        watch->set->last_held = NULL;
        HASH_DEL(watch->set->watches, watch);
        memory_free(watch);
    }
}

void standing_watch_release(struct standing_watch *watch)
{
    if (watch != NULL && --watch->holds == 0) {
        watch->owner = NULL;
        free_if_unused(watch);
    }
}

void watch_set_collect(struct watch_set *set, void (*fired)(void *context, void *owner),
                       void *context)
{
    struct standing_watch *next = atomic_exchange(&set->queue, NULL);
    while (next != NULL) {
        struct standing_watch *watch = next;
        next = watch->next; /* before it can be queued again */
        bool is_armed = (atomic_fetch_and(&watch->state, ~(unsigned)QUEUED) & ARMED) != 0;
        if ((!is_armed || watch == set->early) && watch->owner != NULL) {
            fired(context, watch->owner);
        }
        free_if_unused(watch);
    }
    set->early = NULL;
}

/* The queue is read after the flag is set, and a shard reads the flag after it has pushed. So one
 * of the two sees the other. */
void watch_set_wait(struct watch_set *set, struct shard *here, struct shard_task *task,
                    early_read_fn *read_early)
{
    count_memory(set, here);
    set->read_early = read_early;
    set->waiter = here;
    set->task = task;
    atomic_store(&set->is_waiting, true);
    if (atomic_load(&set->queue) != NULL && watch_set_interrupt(set)) {
        shard_defer(here, task);
    }
}

bool watch_set_interrupt(struct watch_set *set)
{
    return atomic_exchange(&set->is_waiting, false);
}

bool standing_watch_is_armed(const struct standing_watch *watch)
{
    return (atomic_load(&watch->state) & ARMED) != 0;
}

void standing_watch_arm(struct standing_watch *watch, struct list_link *link)
{
    list_unlink(link);
    watch->link = link;
    atomic_fetch_or(&watch->state, ARMED);
}

static void woken(struct shard *shard, struct mail *mail)
{
    shard_defer(shard, container_of(mail, struct watch_set, wake)->task);
}

static void wake_other_shard(struct shard_task *task)
{
    struct watch_set *set = container_of(task, struct watch_set, early_task);
    struct standing_watch *watch = set->read_early != NULL ? atomic_load(&set->queue) : NULL;
    while (watch != NULL && (shard_of(watch) != set->early_shard || watch->holds == 0)) {
        watch = watch->next;
    }
    if (watch != NULL && !standing_watch_is_armed(watch)) {
        set->early = watch;
        set->read_early(set->task, watch);
    }
    set->wake.run = woken;
    shard_post_batched(set->waiter, &set->wake);
}

/* Once the watch is in the queue, the set's user may free it. */
void standing_watch_fire(struct standing_watch *watch)
{
    struct watch_set *set = watch->set;
    struct shard *here = shard_of(watch);
    if ((atomic_exchange(&watch->state, QUEUED) & QUEUED) == 0) {
        struct standing_watch *first = atomic_load(&set->queue);
        do {
            watch->next = first;
        } while (!atomic_compare_exchange_weak(&set->queue, &first, watch));
    }
    if (!watch_set_interrupt(set)) {
        return;
    }
    if (set->waiter == here) {
        shard_defer(here, set->task);
    } else {
        set->early_shard = here;
        set->early_task.run = wake_other_shard;
        shard_defer(here, &set->early_task);
    }
}
