/* Counts the memory that coordinators keep between requests, so that no kind of state is missed.
 *
 * The counts belong to the thread. The runtime takes them after each event, and adds them to the
 * node's account. A source file that includes this header also counts its hash tables, so every
 * file that changes one of those tables must include it. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_STATE_MEMORY_H
#define OTTLA_BROKER_COORDINATOR_COMMON_STATE_MEMORY_H

#include <stddef.h>
#include <stdint.h>
#include <uthash.h>

enum state_kind { STATE_GROUPS, STATE_TRANSACTIONS, STATE_KINDS };

/* Like memory_new_zero, memory_resize and free, for STATE_GROUPS. */
void *state_new(size_t count, size_t size) __attribute__((malloc, returns_nonnull));
void *state_resize(void *old, size_t count, size_t size) __attribute__((returns_nonnull));
void state_free(void *memory);

/* Changes the count of other memory from `*counted` to `bytes`, and stores that. */
void state_recount(enum state_kind kind, size_t *counted, size_t bytes);

/* The change of the count since the last call. */
int64_t state_take_change(enum state_kind kind);

#undef uthash_malloc
#undef uthash_free
#define uthash_malloc(size) state_new(1, size)
#define uthash_free(memory, size) state_free(memory)

/* Most tables are those of one group, with one or two entries. */
#undef HASH_INITIAL_NUM_BUCKETS
#undef HASH_INITIAL_NUM_BUCKETS_LOG2
#define HASH_INITIAL_NUM_BUCKETS 2U
#define HASH_INITIAL_NUM_BUCKETS_LOG2 1U

#endif
