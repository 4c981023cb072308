/* A three-level array of atomics. A table or page, once published, stays until the end. */
#include "broker/peer/directory.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/shard_map.h"

#define TABLE_GROUPS ((uint64_t)DIRECTORY_PAGE_GROUPS * DIRECTORY_TABLE_PAGES)

_Static_assert(TABLE_GROUPS * DIRECTORY_TABLES == PARTITION_GROUP_ID_END, "every id has an entry");

static uint64_t pack(int32_t leader, int32_t epoch)
{
    return (uint64_t)(uint32_t)leader << 32 | (uint32_t)epoch;
}

static struct group_leader unpack(uint64_t packed)
{
    return (struct group_leader){(int32_t)(packed >> 32), (int32_t)packed};
}

static struct directory_table *table_of(const struct directory *directory, uint64_t group_id)
{
    return group_id >= PARTITION_GROUP_ID_END
               ? NULL
               : atomic_load_explicit(&directory->tables[group_id / TABLE_GROUPS],
                                      memory_order_acquire);
}

static size_t page_number(uint64_t group_id)
{
    return group_id % TABLE_GROUPS / DIRECTORY_PAGE_GROUPS;
}

static struct directory_page *page_of(const struct directory *directory, uint64_t group_id)
{
    struct directory_table *table = table_of(directory, group_id);
    return table == NULL
               ? NULL
               : atomic_load_explicit(&table->pages[page_number(group_id)], memory_order_acquire);
}

static struct directory_table *add_table(struct directory *directory, uint64_t group_id)
{
    struct directory_table *found = table_of(directory, group_id);
    if (found != NULL) {
        return found;
    }
    struct directory_table *table = memory_new_zero(1, sizeof *table);
    if (atomic_compare_exchange_strong(&directory->tables[group_id / TABLE_GROUPS], &found,
                                       table)) {
        return table;
    }
    free(table); /* another thread was first */
    return found;
}

static void raise_to(_Atomic uint64_t *value, uint64_t min)
{
    uint64_t known = atomic_load(value);
    while (known < min && !atomic_compare_exchange_weak(value, &known, min)) {
    }
}

void directory_add(struct directory *directory, uint64_t group_id)
{
    assert(group_id < PARTITION_GROUP_ID_END);
    if (page_of(directory, group_id) != NULL) {
        return;
    }
    struct directory_page *page = memory_new_zero(1, sizeof *page);
    for (int i = 0; i < DIRECTORY_PAGE_GROUPS; i++) {
        atomic_init(&page->entries[i].leadership, pack(-1, -1));
        atomic_init(&page->entries[i].lag, 0);
        atomic_init(&page->last_led[i], pack(-1, -1));
    }
    /* First, so that a thread that sees the page also sees the new end. */
    raise_to(&directory->group_end, (group_id / DIRECTORY_PAGE_GROUPS + 1) * DIRECTORY_PAGE_GROUPS);
    struct directory_page *expected = NULL;
    struct directory_table *table = add_table(directory, group_id);
    if (!atomic_compare_exchange_strong(&table->pages[page_number(group_id)], &expected, page)) {
        free(page); /* another thread was first */
    }
}

/* The group must have a page. */
static _Atomic uint64_t *last_led(const struct directory *directory, uint64_t group_id)
{
    return &page_of(directory, group_id)->last_led[group_id % DIRECTORY_PAGE_GROUPS];
}

void directory_set(struct directory *directory, uint64_t group_id, int32_t leader, int32_t epoch)
{
    struct directory_page *page = page_of(directory, group_id);
    assert(page != NULL);
    struct directory_entry *entry = &page->entries[group_id % DIRECTORY_PAGE_GROUPS];
    atomic_store_explicit(&entry->leadership, pack(leader, epoch), memory_order_release);
    if (leader >= 0 && epoch > unpack(atomic_load(last_led(directory, group_id))).epoch) {
        atomic_store(last_led(directory, group_id), pack(-1, epoch));
    }
}

void directory_forget_own_term(struct directory *directory, uint64_t group_id)
{
    const struct group_leader known = directory_get(directory, group_id);
    if (known.leader < 0 && known.epoch >= 0) {
        const struct group_leader led = unpack(atomic_load(last_led(directory, group_id)));
        directory_set(directory, group_id, led.leader, led.epoch);
    }
}

void directory_set_lag(struct directory *directory, uint64_t group_id, uint64_t lag)
{
    struct directory_page *page = page_of(directory, group_id);
    assert(page != NULL);
    struct directory_entry *entry = &page->entries[group_id % DIRECTORY_PAGE_GROUPS];
    atomic_store_explicit(&entry->lag, lag, memory_order_relaxed);
}

int32_t directory_announced_leader(const struct directory *directory, uint64_t group_id)
{
    const struct group_leader known = directory_get(directory, group_id);
    bool is_announced = known.leader >= 0 && atomic_load(last_led(directory, group_id)) ==
                                                 pack(known.leader, known.epoch);
    return is_announced ? known.leader : -1;
}

void directory_set_told(struct directory *directory, uint64_t group_id, int32_t leader,
                        int32_t epoch, uint64_t lag)
{
    assert(leader >= 0 && epoch >= 0);
    directory_add(directory, group_id);
    raise_to(&directory->max_announced_id, group_id);
    if (epoch >= unpack(atomic_load(last_led(directory, group_id))).epoch) {
        directory_set_lag(directory, group_id, lag);
        atomic_store(last_led(directory, group_id), pack(leader, epoch));
    }
    if (epoch >= directory_get(directory, group_id).epoch) {
        directory_set(directory, group_id, leader, epoch);
    }
}

void directory_set_ended(struct directory *directory, uint64_t group_id, int32_t leader,
                         int32_t epoch)
{
    struct group_leader known = directory_get(directory, group_id);
    assert(leader >= 0);
    if (known.leader == leader && known.epoch == epoch) {
        directory_set(directory, group_id, -1, epoch);
    }
    if (known.epoch < 0) {
        return;
    }
    const struct group_leader led = unpack(atomic_load(last_led(directory, group_id)));
    if (led.leader == leader && led.epoch <= epoch) {
        atomic_store(last_led(directory, group_id), pack(-1, led.epoch));
    }
}

struct group_leader directory_get(const struct directory *directory, uint64_t group_id)
{
    struct directory_page *page = page_of(directory, group_id);
    if (page == NULL) {
        return (struct group_leader){-1, -1};
    }
    struct directory_entry *entry = &page->entries[group_id % DIRECTORY_PAGE_GROUPS];
    return unpack(atomic_load_explicit(&entry->leadership, memory_order_acquire));
}

uint64_t directory_next_led(const struct directory *directory, uint64_t from, unsigned shard,
                            unsigned shard_count, int32_t leader)
{
    uint64_t end = atomic_load(&directory->group_end);
    assert(leader >= 0 && shard < shard_count);
    uint64_t group = shard_map_next(from, shard, shard_count);
    while (group < end) {
        uint64_t skipped = 1;
        if (table_of(directory, group) == NULL) {
            skipped = TABLE_GROUPS - group % TABLE_GROUPS;
        } else if (page_of(directory, group) == NULL) {
            skipped = DIRECTORY_PAGE_GROUPS - group % DIRECTORY_PAGE_GROUPS;
        } else if (directory_get(directory, group).leader == leader) {
            return group;
        }
        group = shard_map_next(group + skipped, shard, shard_count);
    }
    return DIRECTORY_NO_GROUP;
}

uint64_t directory_lag(const struct directory *directory, uint64_t group_id)
{
    struct directory_page *page = page_of(directory, group_id);
    return page == NULL ? 0
                        : atomic_load_explicit(
                              &page->entries[group_id % DIRECTORY_PAGE_GROUPS].lag,
                              memory_order_relaxed);
}

void directory_free(struct directory *directory)
{
    for (int i = 0; i < DIRECTORY_TABLES; i++) {
        struct directory_table *table = atomic_load(&directory->tables[i]);
        for (int k = 0; table != NULL && k < DIRECTORY_TABLE_PAGES; k++) {
            free(atomic_load(&table->pages[k]));
        }
        free(table);
    }
}
