/* Expires producers, and evicts them from large tables and full pools. Each table lists its
 * producers by their last use, so a step costs the same at any size. */
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "storage/producer_table.h"

enum { EVICTION_STEPS = 16, EXPIRY_STEPS = 16384 }; /* in one table at a time */

static bool is_idle(const struct producer_state *state, const struct producer *producer)
{
    return state->pool != NULL && state->pool->now_ms - producer->used_ms >= PRODUCER_IDLE_MS;
}

/* One step of eviction, at the least recently used producer. False if there is none to take. */
static bool evict_oldest(struct producer_state *state, bool is_urgent)
{
    struct producer_pool *pool = state->pool;
    struct list_link *link = list_first(&state->by_use);
    if (link == NULL) {
        return false;
    }
    struct producer *producer = container_of(link, struct producer, by_use);
    if (!is_idle(state, producer) && !is_urgent) {
        return false;
    }
    if (is_busy(producer)) {
        list_remove(link);
        list_push_back(&state->by_use, link);
        return true;
    }
    if (pool != NULL) {
        (*(is_idle(state, producer) ? &pool->idle_evictions : &pool->early_evictions))++;
    }
    remove_producer(state, producer);
    return true;
}

void producer_table_make_room(struct producer_state *state)
{
    for (int step = 0; step < EVICTION_STEPS; step++) {
        size_t count = HASH_COUNT(state->by_id);
        bool is_urgent = count >= state->limit;
        if ((!is_urgent && count < PRODUCER_TABLE_IDLE_MAX) || !evict_oldest(state, is_urgent)) {
            return;
        }
    }
}

/* The tables below half of the mean size are spared; together they have less than half of all. */
void producer_pool_trim(struct producer_pool *pool, size_t max_bytes, bool is_urgent,
                        size_t max_steps)
{
    size_t steps = 0;
    size_t fruitless = 0; /* tables in a row */
    while (pool->bytes > max_bytes && steps++ < max_steps && fruitless < pool->table_count) {
        struct list_link *link = list_pop_front(&pool->tables);
        struct producer_state *state = container_of(link, struct producer_state, in_pool);
        size_t before = pool->count;
        list_push_back(&pool->tables, link);
        for (int i = 0; i < EVICTION_STEPS && pool->bytes > max_bytes &&
                        2 * pool->table_count * HASH_COUNT(state->by_id) >= pool->count &&
                        evict_oldest(state, is_urgent);
             i++) {
            steps++;
        }
        fruitless = pool->count == before ? fruitless + 1 : 0;
    }
}

static int64_t last_offset_of(const void *element)
{
    const struct producer *producer = *(const struct producer *const *)element;
    return producer->kept_count == 0 ? -1 : producer->kept[producer->kept_count - 1].last_offset;
}

size_t producer_state_expire(struct producer_state *state, int64_t expire_ms, int64_t recent_offset)
{
    size_t count = 0;
    struct list_link *link = state->pool != NULL ? list_first(&state->by_use) : NULL;
    for (int step = 0; link != NULL && step < EXPIRY_STEPS; step++) {
        struct producer *producer = container_of(link, struct producer, by_use);
        link = list_next(&state->by_use, link);
        int64_t now_ms = state->pool->now_ms;
        bool is_estimate = state->is_recovered && now_ms - state->recovered_ms < expire_ms;
        if (now_ms - producer->used_ms < expire_ms ||
            (is_estimate && last_offset_of(&producer) >= recent_offset)) {
            break;
        }
        if (!is_busy(producer)) {
            remove_producer(state, producer);
            count++;
        }
    }
    return count;
}

/* The batches before an idle producer's last one are old too. But its idleness may be an estimate,
 * so that never passes the last batch of an active one. */
struct producer_horizon producer_state_horizon(const struct producer_state *state, int64_t end)
{
    struct producer_horizon horizon = {end, end, end};
    int64_t idle_end = 0;
    int64_t min_last = end; /* of active producers */
    for (const struct producer *each = state->by_id; each != NULL; each = each->hh.next) {
        if (each->kept_count == 0) {
            continue;
        }
        horizon.known_from = min_i64(horizon.known_from, last_offset_of(&each));
        horizon.kept_from = min_i64(horizon.kept_from, each->kept[0].base_offset);
        if (is_idle(state, each)) {
            idle_end = max_i64(idle_end, last_offset_of(&each) + 1);
        } else {
            horizon.active_from = min_i64(horizon.active_from, each->kept[0].base_offset);
            min_last = min_i64(min_last, each->kept[each->kept_count - 1].base_offset);
        }
    }
    horizon.active_from = max_i64(horizon.active_from, min_i64(idle_end, min_last));
    return horizon;
}

/* It becomes the first in the order of eviction, which stops at an active producer. */
void producer_state_set_idle(struct producer_state *state, int64_t producer_id, bool forgets)
{
    struct producer *producer;
    HASH_FIND(hh, state->by_id, &producer_id, sizeof producer_id, producer);
    if (producer == NULL || state->pool == NULL) {
        return;
    }
    if (forgets && !is_busy(producer)) {
        remove_producer(state, producer);
        return;
    }
    producer->used_ms = state->pool->now_ms - PRODUCER_IDLE_MS;
    list_remove(&producer->by_use);
    producer->by_use =
        (struct list_link){.next = state->by_use.head.next, .previous = &state->by_use.head};
    state->by_use.head.next->previous = &producer->by_use;
    state->by_use.head.next = &producer->by_use;
}

void producer_state_forget_below(struct producer_state *state, int64_t offset)
{
    struct producer *producer;
    struct producer *next;
    HASH_ITER(hh, state->by_id, producer, next) {
        if (producer->kept_count > 0 && last_offset_of(&producer) < offset && !is_busy(producer)) {
            remove_producer(state, producer);
        }
    }
}

static int compare_last_offsets(const void *a, const void *b)
{
    return (last_offset_of(a) > last_offset_of(b)) - (last_offset_of(a) < last_offset_of(b));
}

void producer_state_recovered(struct producer_state *state, int64_t wall_ms)
{
    size_t count = 0;
    state->is_recovered = state->pool != NULL;
    state->recovered_ms = state->is_recovered ? state->pool->now_ms : 0;
    struct producer **sorted = memory_new(HASH_COUNT(state->by_id) * sizeof(struct producer *));
    for (struct producer *each = state->by_id; each != NULL; each = each->hh.next) {
        sorted[count++] = each;
        if (each->last_timestamp_ms >= 0 && each->last_timestamp_ms < wall_ms) {
            each->used_ms -= wall_ms - each->last_timestamp_ms;
        }
    }
    qsort(sorted, count, sizeof(struct producer *), compare_last_offsets);
    for (size_t i = 0; i < count; i++) {
        list_remove(&sorted[i]->by_use);
        list_push_back(&state->by_use, &sorted[i]->by_use);
    }
    free(sorted);
}
