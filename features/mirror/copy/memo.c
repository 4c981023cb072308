/* A memo is a sorted array. */
#include "features/mirror/copy/memo.h"

#include <assert.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/sorted.h"

uint64_t memo_hash(uint64_t hash, struct view bytes)
{
    return XXH64(bytes.data != NULL ? bytes.data : (const uint8_t *)"", bytes.length, hash);
}

uint64_t memo_hash_number(uint64_t hash, int64_t number)
{
    return XXH64(&number, sizeof number, hash);
}

uint64_t memo_pair(uint64_t key_hash, int64_t value)
{
    return key_hash ^ (memo_hash_number(key_hash, value) >> 32);
}

static int compare_keys(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left >> 32;
    uint64_t b = *(const uint64_t *)right >> 32;
    return compare_u64(&a, &b);
}

void memo_keep_unseen(const struct buffer *memo, struct buffer *next)
{
    const uint64_t *pairs = (const void *)memo->data;
    size_t seen = next->length / sizeof *pairs;
    sort_items(next->data, seen, sizeof *pairs, compare_keys);
    for (size_t i = 0; i < memo->length / sizeof *pairs; i++) {
        if (seen == 0 ||
            bsearch(&pairs[i], next->data, seen, sizeof *pairs, compare_keys) == NULL) {
            memo_add(next, pairs[i]);
        }
    }
}

void memo_add(struct buffer *next, uint64_t hash)
{
    buffer_append(next, &hash, sizeof hash);
}

void memo_replace(struct buffer *memo, struct buffer *next)
{
    assert(memo != next && next->length % sizeof(uint64_t) == 0);
    buffer_free(memo);
    *memo = *next;
    *next = (struct buffer){0};
    sort_items(memo->data, memo->length / sizeof(uint64_t), sizeof(uint64_t), compare_u64);
}

bool memo_has(const struct buffer *memo, uint64_t hash)
{
    return memo->length > 0 &&
           bsearch(&hash, memo->data, memo->length / sizeof hash, sizeof hash, compare_u64) != NULL;
}
