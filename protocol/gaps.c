/* A list is a sorted array. Lists are short and change seldom, so each change moves its tail. */
#include "protocol/gaps.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "protocol/codec.h"

enum { PREFIX_BYTES = 2, VERSION = 0, DECODE_LIMIT_BYTES = 16 * 1024 * 1024 };

const char *gap_cause_name(int cause)
{
    static const char *const names[GAP_CAUSES] = {
        "deleted",      "retention",      "disk_limit",     "delete_records", "reset",
        "client_reset", "expired_offset", "evicted_offset", "given_up",       "skipped"};
    assert(cause >= 0 && cause < GAP_CAUSES);
    return names[cause];
}

static bool decode(struct view bytes, int prefix, const struct message_type *type,
                   struct arena *arena, void *message)
{
    if (bytes.length < PREFIX_BYTES || load_be16(bytes.data) != prefix) {
        return false;
    }
    struct view body = view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES);
    return message_decode(type, VERSION, &body, arena, message) == STATUS_OK;
}

void gap_key_write(struct buffer *out, const struct gap_key *key)
{
    buffer_append_be16(out, (uint16_t)gap_key_type.id);
    message_encode_valid(&gap_key_type, VERSION, key, out);
}

bool gap_key_read(struct view bytes, struct gap_key *key)
{
    struct arena arena;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_read = decode(bytes, gap_key_type.id, &gap_key_type, &arena, key);
    arena_free(&arena);
    return is_read;
}

bool gaps_read(struct view bytes, struct gaps *gaps)
{
    struct arena arena;
    struct gap_account account = {0};
    assert(gaps->count == 0);
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_valid =
        bytes.length == 0 || decode(bytes, VERSION, &gap_account_type, &arena, &account);
    for (int32_t i = 0; is_valid && i < account.gaps_count; i++) {
        const struct GAP *gap = &account.gaps[i];
        is_valid = gap->first >= (i > 0 ? gap[-1].end : 0) && gap->end >= gap->first &&
                   gap->others >= 0 && gap_size(gap) >= 0 && gap->cause >= 0 &&
                   gap->cause < GAP_CAUSES && gap->actor.length <= GAP_ACTOR_BYTES;
    }
    if (is_valid && account.gaps_count > 0) {
        gaps->count = account.gaps_count;
        gaps->items = memory_resize(gaps->items, (size_t)gaps->count, sizeof *gaps->items);
        memcpy(gaps->items, account.gaps, (size_t)gaps->count * sizeof *gaps->items);
    }
    arena_free(&arena);
    return is_valid;
}

void gaps_write(struct buffer *out, const struct gaps *gaps)
{
    if (gaps->count > 0) {
        buffer_append_be16(out, VERSION);
        message_encode_valid(&gap_account_type, VERSION,
                             &(struct gap_account){gaps->items, gaps->count}, out);
    }
}

void gaps_free(struct gaps *gaps)
{
    memory_free(gaps->items);
    *gaps = (struct gaps){0};
}

static void insert(struct gaps *gaps, int32_t index, struct GAP gap)
{
    gaps->items = memory_resize(gaps->items, (size_t)gaps->count + 1, sizeof gap);
    memmove(&gaps->items[index + 1], &gaps->items[index],
            (size_t)(gaps->count++ - index) * sizeof gap);
    gaps->items[index] = gap;
}

static void erase(struct gaps *gaps, int32_t index)
{
    memmove(&gaps->items[index], &gaps->items[index + 1],
            (size_t)(--gaps->count - index) * sizeof *gaps->items);
}

/* Joins the gap at `index` and the next one. */
static void merge(struct gaps *gaps, int32_t index)
{
    struct GAP *gap = &gaps->items[index];
    gap->others += gap[1].first - gap->end + gap[1].others;
    gap->end = gap[1].end;
    gap->time_ms = max_i64(gap->time_ms, gap[1].time_ms);
    gap->actor = view_equal(gap->actor, gap[1].actor) ? gap->actor : VIEW_NULL;
    erase(gaps, index + 1);
}

/* Whether the gap at `index` and the next one can be joined without a loss. */
static bool is_continued(const struct gaps *gaps, int32_t index)
{
    if (index < 0 || index + 1 >= gaps->count) {
        return false;
    }
    const struct GAP *gap = &gaps->items[index];
    return gap->end == gap[1].first && gap->cause == gap[1].cause &&
           gap->others + gap[1].others == 0 && view_equal(gap->actor, gap[1].actor);
}

/* The first gap that ends above the offset. New gaps are mostly the last ones. */
static int32_t index_of(const struct gaps *gaps, int64_t offset)
{
    int32_t index = gaps->count;
    while (index > 0 && gaps->items[index - 1].end > offset) {
        index--;
    }
    return index;
}

int64_t gaps_add(struct gaps *gaps, struct GAP gap)
{
    assert(gap.first >= 0 && gap.others == 0);
    int64_t added = 0;
    gap.actor.length = min_u64(gap.actor.length, GAP_ACTOR_BYTES);
    bool marks_place = gap.first == gap.end && (GAPS_OF_LOST_OFFSETS >> gap.cause & 1) != 0;
    while (gap.first < gap.end || marks_place) {
        int32_t index = index_of(gaps, gap.first);
        const struct GAP *next = index < gaps->count ? &gaps->items[index] : NULL;
        marks_place = false;
        if (next != NULL && next->first <= gap.first) {
            gap.first = next->end;
            continue;
        }
        struct GAP part = gap;
        part.end = next != NULL ? min_i64(gap.end, next->first) : gap.end;
        gap.first = part.end;
        added += gap_size(&part);
        insert(gaps, index, part);
        for (int32_t at = index; at >= index - 1; at--) {
            if (is_continued(gaps, at)) {
                merge(gaps, at);
            }
        }
    }
    return added;
}

void gaps_add_deleted(struct gaps *gaps, const struct deletions *deletions, int64_t first,
                      int64_t end, int64_t now_ms)
{
    if (end - first == 1 && deletions->has_markers) {
        return;
    }
    for (int32_t i = 0; i < deletions->count; i++) {
        const struct deletion *deletion = &deletions->items[i];
        bool is_known = deletion->cause >= 0 && deletion->cause < GAP_RESET;
        gaps_add(gaps, (struct GAP){first, min_i64(end, deletion->end), now_ms,
                                    (int8_t)(is_known ? deletion->cause : GAP_DELETED)});
        first = max_i64(first, deletion->end);
    }
}

/* It is not known where a merged gap has its other offsets, so a part keeps as many as it can. */
static struct GAP part_of(struct GAP gap, int64_t first, int64_t end)
{
    gap.first = first;
    gap.end = end;
    gap.others = min_i64(gap.others, end - first - 1);
    return gap;
}

bool gaps_remove(struct gaps *gaps, unsigned causes, int64_t first, int64_t end)
{
    bool has_changed = false;
    for (int32_t i = gaps->count - 1; i >= 0; i--) {
        const struct GAP gap = gaps->items[i];
        bool is_outside = gap.first >= end || (gap.end <= first && gap.first < first);
        if (is_outside || (causes >> gap.cause & 1) == 0) {
            continue;
        }
        has_changed = true;
        erase(gaps, i);
        if (gap.end > end) {
            insert(gaps, i, part_of(gap, end, gap.end));
        }
        if (gap.first < first) {
            insert(gaps, i, part_of(gap, gap.first, first));
        }
    }
    return has_changed;
}

void gaps_limit(struct gaps *gaps, int32_t max_count)
{
    while (gaps->count > max_count) {
        int32_t at = 0;
        while (at + 1 < gaps->count && gaps->items[at].cause != gaps->items[at + 1].cause) {
            at++;
        }
        if (at + 1 < gaps->count) {
            merge(gaps, at);
        } else {
            erase(gaps, 0);
        }
    }
}
