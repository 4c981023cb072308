/* A memo is a set of 64-bit hashes in a buffer: the items that the previous round has seen. A round
 * fills a new buffer, which then replaces the memo. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_MEMO_H
#define OTTLA_FEATURES_MIRROR_COPY_MEMO_H

#include <stdbool.h>

#include "base/buffer.h"

/* Extends a hash, which may start as any number. */
uint64_t memo_hash(uint64_t hash, struct view bytes);
uint64_t memo_hash_number(uint64_t hash, int64_t number);

/* The hash of a key's value. Its upper half depends only on the key. */
uint64_t memo_pair(uint64_t key_hash, int64_t value);

/* After an incomplete round: adds the memo's pairs whose keys `next` lacks. */
void memo_keep_unseen(const struct buffer *memo, struct buffer *next);

/* Adds a hash to a round's buffer. */
void memo_add(struct buffer *next, uint64_t hash);

/* Makes `next` the memo, and leaves it empty. */
void memo_replace(struct buffer *memo, struct buffer *next);

/* Whether the memo has the hash. */
bool memo_has(const struct buffer *memo, uint64_t hash);

#endif
