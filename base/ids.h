/* Short unsorted arrays of ids, such as the replicas of a partition. */
#ifndef OTTLA_BASE_IDS_H
#define OTTLA_BASE_IDS_H

#include <stdbool.h>
#include <stdint.h>

/* Linear search. */
static inline bool ids_contain(const int32_t *ids, int32_t count, int32_t id)
{
    for (int32_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

#endif
