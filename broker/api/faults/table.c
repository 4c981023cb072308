/* A slot's fault is written only while the slot is free, and ids are not reused. So one
 * compare-and-swap both validates a fault and counts its hit. */
#include "broker/api/faults/table.h"

#include <assert.h>

_Static_assert(ATOMIC_LLONG_LOCK_FREE == 2, "the states are shared between processes");

bool fault_table_add(struct fault_table *table, const struct fault *fault,
                     struct fault_entry *entry)
{
    assert(fault->count > 0 || fault->count == FAULT_FOREVER);
    for (int slot = 0; slot < FAULTS_MAX && table->last_id < UINT32_MAX; slot++) {
        if (atomic_load(&table->states[slot]) == 0) {
            *entry = (struct fault_entry){.id = ++table->last_id, .slot = slot};
            table->faults[slot] = *fault;
            atomic_store(&table->states[slot], (uint64_t)entry->id << 32);
            return true;
        }
    }
    return false;
}

void fault_table_remove(struct fault_table *table, struct fault_entry *entry)
{
    entry->hits = (uint32_t)atomic_exchange(&table->states[entry->slot], 0);
}

int fault_table_list(struct fault_table *table, struct fault_entry entries[FAULTS_MAX])
{
    int count = 0;
    for (int slot = 0; slot < FAULTS_MAX; slot++) {
        uint64_t state = atomic_load(&table->states[slot]);
        if (state == 0) {
            continue;
        }
        const struct fault_entry entry = {(uint32_t)(state >> 32), (uint32_t)state, slot};
        int at = count++;
        for (; at > 0 && entries[at - 1].id > entry.id; at--) {
            entries[at] = entries[at - 1];
        }
        entries[at] = entry;
    }
    return count;
}

bool fault_table_hit(struct fault_table *table, struct fault_entry entry, int32_t count)
{
    uint32_t max_hits = count == FAULT_FOREVER ? UINT32_MAX : (uint32_t)count;
    uint64_t state = atomic_load(&table->states[entry.slot]);
    while (state >> 32 == entry.id && (uint32_t)state < max_hits) {
        if (atomic_compare_exchange_weak(&table->states[entry.slot], &state, state + 1)) {
            return true;
        }
    }
    return false;
}
