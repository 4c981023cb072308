/* MurmurHash2 is part of the protocol in practice: producers must agree on a key's partition. */
#include "protocol/partitioner.h"

#include <assert.h>

static uint32_t little_endian(const uint8_t *bytes, size_t count)
{
    assert(count <= sizeof(uint32_t));
    uint32_t word = 0;
    for (size_t i = 0; i < count; i++) {
        word |= (uint32_t)bytes[i] << (8 * i);
    }
    return word;
}

int32_t partition_of_key(struct view key, int32_t partition_count)
{
    const uint32_t seed = 0x9747b28c;
    const uint32_t multiplier = 0x5bd1e995;
    assert(key.data != NULL && partition_count > 0);
    uint32_t hash = seed ^ (uint32_t)key.length;
    size_t tail = key.length % 4;
    for (size_t at = 0; at < key.length - tail; at += 4) {
        uint32_t word = little_endian(key.data + at, 4) * multiplier;
        hash = (hash * multiplier) ^ ((word ^ (word >> 24)) * multiplier);
    }
    if (tail > 0) {
        hash = (hash ^ little_endian(key.data + key.length - tail, tail)) * multiplier;
    }
    hash = (hash ^ (hash >> 13)) * multiplier;
    return (int32_t)((hash ^ (hash >> 15)) & INT32_MAX) % partition_count;
}
