/* Replica lists are short, so both functions search linearly. */
#include "broker/metadata/replica_list.h"

#include <assert.h>
#include <stddef.h>

#include "base/ids.h"

bool replica_list_is_valid(const int32_t *replicas, int32_t count)
{
    bool is_valid = count >= 1 && count <= REPLICA_LIST_MAX;
    for (int32_t i = 0; i < count && is_valid; i++) {
        is_valid = replicas[i] >= 0 && !ids_contain(replicas, i, replicas[i]);
    }
    return is_valid;
}

int32_t replica_list_remove_repeats(int32_t *replicas, int32_t count)
{
    if (count < 1 || count > REPLICA_LIST_MAX) {
        return count;
    }
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (!ids_contain(replicas, kept, replicas[i])) {
            replicas[kept++] = replicas[i];
        }
    }
    assert(kept >= 1);
    return kept;
}
