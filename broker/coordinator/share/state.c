/* Encodes ShareSnapshot records and merges state batches. */
#include "broker/coordinator/share/state.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/codec.h"

/* The type in front of a key and the version in front of a value are both 0. */
enum { PREFIX = 0, PREFIX_BYTES = 2, DECODE_LIMIT_BYTES = 16 * 1024 * 1024 };

static void write_message(struct buffer *out, const struct message_type *type, const void *message)
{
    buffer_append_be16(out, PREFIX);
    message_encode_valid(type, PREFIX, message, out);
}

static bool read_message(struct view bytes, const struct message_type *type, struct arena *arena,
                         void *message)
{
    if (bytes.length < PREFIX_BYTES || load_be16(bytes.data) != PREFIX) {
        return false;
    }
    struct view body = view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES);
    return message_decode(type, PREFIX, &body, arena, message) == STATUS_OK;
}

void share_key_write(struct buffer *out, struct view group, struct uuid topic_id, int32_t partition)
{
    assert(group.data != NULL && group.length <= INT16_MAX);
    const struct share_snapshot_key key = {group, topic_id, partition};
    write_message(out, &share_snapshot_key_type, &key);
}

bool share_key_read(struct view bytes, struct share_snapshot_key *key)
{
    struct arena arena;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_read = read_message(bytes, &share_snapshot_key_type, &arena, key);
    arena_free(&arena);
    return is_read;
}

void share_value_write(struct buffer *out, const struct share_snapshot_value *value)
{
    write_message(out, &share_snapshot_value_type, value);
}

bool share_value_read(struct view bytes, struct share_snapshot_value *value)
{
    struct arena arena;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_read = read_message(bytes, &share_snapshot_value_type, &arena, value) &&
                   share_batches_are_valid(value->state_batches, value->state_batches_count);
    if (is_read) {
        const struct SHARE_STATE_BATCH *batches = value->state_batches;
        int32_t count = value->state_batches_count;
        value->state_batches = NULL;
        value->state_batches_count = 0;
        is_read = share_batches_merge(value, value->start_offset, batches, count);
    }
    arena_free(&arena);
    return is_read;
}

bool share_batches_are_valid(const struct SHARE_STATE_BATCH *batches, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct SHARE_STATE_BATCH *batch = &batches[i];
        if (batch->first_offset < 0 || batch->last_offset < batch->first_offset ||
            batch->last_offset == INT64_MAX || batch->delivery_count < 0 ||
            batch->delivery_state < SHARE_AVAILABLE || batch->delivery_state > SHARE_ARCHIVED) {
            return false;
        }
    }
    return true;
}

/* Sorted batches that do not overlap. */
struct sorted {
    struct SHARE_STATE_BATCH *batches;
    int32_t count;
};

static int32_t rank_of(const struct SHARE_STATE_BATCH *batch)
{
    int32_t rank = batch->delivery_count * (SHARE_ARCHIVED + 1) + batch->delivery_state;
    return 2 * rank + batch->is_locked;
}

static void append_range(struct sorted *out, const struct SHARE_STATE_BATCH *like, int64_t first,
                         int64_t last)
{
    assert(first <= last && (out->count == 0 || out->batches[out->count - 1].last_offset < first));
    struct SHARE_STATE_BATCH *tail = out->count > 0 ? &out->batches[out->count - 1] : NULL;
    if (tail != NULL && tail->last_offset + 1 == first && rank_of(tail) == rank_of(like)) {
        tail->last_offset = last;
    } else {
        out->batches[out->count++] = (struct SHARE_STATE_BATCH){
            first, last, like->delivery_state, like->delivery_count, like->is_locked};
    }
}

/* Frees neither input. */
static struct sorted merge_two(struct sorted left, struct sorted right, int64_t offset)
{
    size_t capacity = 2 * ((size_t)left.count + (size_t)right.count);
    struct sorted out = {memory_new(capacity * sizeof *out.batches), 0};
    const struct sorted sides[2] = {left, right};
    int32_t next[2] = {0, 0};
    while (next[0] < left.count || next[1] < right.count) {
        const struct SHARE_STATE_BATCH *winner = NULL;
        int64_t end = INT64_MAX; /* of the range from `offset` in which no batch begins or ends */
        for (int side = 0; side < 2; side++) {
            while (next[side] < sides[side].count &&
                   sides[side].batches[next[side]].last_offset < offset) {
                next[side]++;
            }
            if (next[side] == sides[side].count) {
                continue;
            }
            const struct SHARE_STATE_BATCH *batch = &sides[side].batches[next[side]];
            bool covers = batch->first_offset <= offset;
            int64_t edge = covers ? batch->last_offset + 1 : batch->first_offset;
            end = edge < end ? edge : end;
            if (covers && (winner == NULL || rank_of(batch) > rank_of(winner))) {
                winner = batch;
            }
        }
        if (winner != NULL) {
            append_range(&out, winner, offset, end - 1);
        }
        offset = end;
    }
    return out;
}

/* A bottom-up merge sort of the batches, which starts from their ascending stretches. */
bool share_batches_merge(struct share_snapshot_value *value, int64_t start_offset,
                         const struct SHARE_STATE_BATCH *batches, int32_t count)
{
    assert(count >= 0 && value->state_batches_count <= SHARE_STATE_MAX_BATCHES);
    enum { LEVELS = 32 };
    struct sorted levels[LEVELS] = {0};
    for (int32_t from = 0, to = 1; from < count; from = to++) {
        while (to < count && batches[to].first_offset > batches[to - 1].last_offset) {
            to++;
        }
        struct sorted carry = {memory_new((size_t)(to - from) * sizeof *batches), to - from};
        memcpy(carry.batches, batches + from, (size_t)carry.count * sizeof *batches);
        int level = 0;
        for (; levels[level].batches != NULL; level++) {
            struct sorted merged = merge_two(levels[level], carry, start_offset);
            memory_free(levels[level].batches);
            memory_free(carry.batches);
            levels[level] = (struct sorted){0};
            carry = merged;
        }
        levels[level] = carry;
    }
    struct sorted result = {value->state_batches, value->state_batches_count};
    for (int level = 0; level < LEVELS; level++) {
        if (level == 0 || levels[level].batches != NULL) {
            struct sorted merged = merge_two(result, levels[level], start_offset);
            memory_free(level > 0 ? result.batches : NULL);
            memory_free(levels[level].batches);
            result = merged;
        }
    }
    if (result.count > SHARE_STATE_MAX_BATCHES) {
        memory_free(result.batches);
        return false;
    }
    memory_free(value->state_batches);
    value->state_batches = result.batches;
    value->state_batches_count = result.count;
    return true;
}
