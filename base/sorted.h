/* Sorted arrays: sorting, binary search and the order of integers. */
#ifndef OTTLA_BASE_SORTED_H
#define OTTLA_BASE_SORTED_H

#include <stdint.h>
#include <stdlib.h>

/* Binary search: the first index in [0, count) for which `is_before` is false, or else `count`.
 * `is_before` is an expression in `index`, and is true for a prefix of the indexes. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `index` is declared here */
#define LOWER_BOUND(index, count, is_before)                                                \
    ({                                                                                      \
        __typeof__((count) + 0) index##_low = 0;                                            \
        __typeof__(index##_low) index##_high = (count);                                     \
        while (index##_low < index##_high) {                                                \
            __typeof__(index##_low) index = index##_low + (index##_high - index##_low) / 2; \
            if (is_before) {                                                                \
                index##_low = index + 1;                                                    \
            } else {                                                                        \
                index##_high = index;                                                       \
            }                                                                               \
        }                                                                                   \
        index##_low;                                                                        \
    })
/* NOLINTEND(bugprone-macro-parentheses) */

/* qsort that accepts null for an empty array. */
static inline void sort_items(void *items, size_t count, size_t size,
                              int (*compare)(const void *, const void *))
{
    if (count > 1) {
        qsort(items, count, size, compare);
    }
}

/* Ascending order of int32_t, and of structs that start with one. */
static inline int compare_i32(const void *left, const void *right)
{
    int32_t a = *(const int32_t *)left;
    int32_t b = *(const int32_t *)right;
    return (a > b) - (a < b);
}

/* Ascending order of uint64_t, and of structs that start with one. */
static inline int compare_u64(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

#endif
