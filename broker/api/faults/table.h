/* The injected faults of `ottla dev`, in memory that its processes share.
 *
 * The supervisor adds and removes faults, and the nodes count hits. There is no lock, because a
 * node may be frozen or killed at any instruction. */
#ifndef OTTLA_BROKER_API_FAULTS_TABLE_H
#define OTTLA_BROKER_API_FAULTS_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { FAULTS_MAX = 256, FAULT_NAME_BYTES = 256, FAULT_ANY = -1, FAULT_FOREVER = -1 };

/* Relative to the request's work. */
enum fault_time { FAULT_NEVER, FAULT_BEFORE, FAULT_AFTER };

struct fault {
    /* Selectors. FAULT_ANY and an empty name match every request. */
    int16_t api_key;
    int32_t node;
    int32_t partition;
    char topic[FAULT_NAME_BYTES];
    char group[FAULT_NAME_BYTES];
    char transactional_id[FAULT_NAME_BYTES];
    char client_id[FAULT_NAME_BYTES];

    /* Actions. An error excludes a disconnect. */
    int16_t error;
    enum fault_time disconnect;
    int32_t delay_ms;

    int32_t count; /* of requests, or FAULT_FOREVER */
};

/* All zero is empty. */
struct fault_table {
    _Atomic uint64_t states[FAULTS_MAX]; /* the id in the high half, and the hits; 0: free */
    uint32_t last_id;
    struct fault faults[FAULTS_MAX];
};

struct fault_entry {
    uint32_t id;
    uint32_t hits;
    int slot;
};

/* For the supervisor. Adding fails if the table is full. Removing sets the final hits. */
bool fault_table_add(struct fault_table *table, const struct fault *fault,
                     struct fault_entry *entry);
void fault_table_remove(struct fault_table *table, struct fault_entry *entry);

/* Lists the faults, the oldest first, and returns their number. */
int fault_table_list(struct fault_table *table, struct fault_entry entries[FAULTS_MAX]);

/* Counts a hit. False if the fault is used up or was removed. True also proves that a copy of the
 * fault which was made since the listing is intact. */
bool fault_table_hit(struct fault_table *table, struct fault_entry entry, int32_t count);

#endif
