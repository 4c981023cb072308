/* From the start offset on, an offset without a state batch has never been delivered. */
#include "broker/coordinator/share/gaps.h"

#include "base/min_max.h"

static bool is_complete(const struct SHARE_STATE_BATCH *batch)
{
    return batch->delivery_state == SHARE_ACKNOWLEDGED || batch->delivery_state == SHARE_ARCHIVED;
}

void share_gaps_of_reset(const struct share_snapshot_value *value, int64_t start, struct view actor,
                         int64_t now_ms, struct gaps *found)
{
    struct GAP gap = {value->start_offset, start, now_ms, GAP_RESET, .actor = actor};
    if (value->start_offset < 0) {
        return;
    }
    for (int32_t i = 0; i < value->state_batches_count; i++) {
        const struct SHARE_STATE_BATCH *batch = &value->state_batches[i];
        if (is_complete(batch)) {
            gap.end = min_i64(start, batch->first_offset);
            gaps_add(found, gap);
            gap.first = batch->last_offset + 1;
        }
    }
    gap.end = start;
    gaps_add(found, gap);
}

/* Appends the parts of the batch that lie in none of the gaps. `*next` moves past earlier ones. */
static void add_rest(struct buffer *out, struct SHARE_STATE_BATCH batch,
                     const struct gaps *replayed, int32_t *next)
{
    while (batch.first_offset <= batch.last_offset) {
        while (*next < replayed->count && replayed->items[*next].end <= batch.first_offset) {
            (*next)++;
        }
        const struct GAP *gap = *next < replayed->count ? &replayed->items[*next] : NULL;
        struct SHARE_STATE_BATCH part = batch;
        part.last_offset = min_i64(batch.last_offset, gap != NULL ? gap->first - 1 : INT64_MAX);
        if (part.first_offset <= part.last_offset) {
            buffer_append(out, &part, sizeof part);
        }
        batch.first_offset = gap != NULL ? gap->end : batch.last_offset + 1;
    }
}

bool share_gaps_replay(struct share_snapshot_value *value, struct gaps *account, int64_t first,
                       int64_t end)
{
    struct gaps replayed = {0};
    for (int32_t i = 0; i < account->count; i++) {
        const struct GAP *gap = &account->items[i];
        if (gap->cause == GAP_GIVEN_UP) {
            gaps_add(&replayed, (struct GAP){max_i64(gap->first, first), min_i64(gap->end, end)});
        }
    }
    if (replayed.count == 0 || value->start_offset < 0 ||
        value->state_batches_count + replayed.count >= SHARE_STATE_MAX_BATCHES) {
        gaps_free(&replayed);
        return false;
    }
    struct buffer batches = {0};
    int32_t next = 0;
    int64_t start = min_i64(value->start_offset, replayed.items[0].first);
    add_rest(&batches, (struct SHARE_STATE_BATCH){start, value->start_offset - 1, SHARE_ARCHIVED},
             &replayed, &next);
    for (int32_t i = 0; i < value->state_batches_count; i++) {
        add_rest(&batches, value->state_batches[i], &replayed, &next);
    }
    const struct SHARE_STATE_BATCH *kept = (void *)batches.data;
    value->state_batches_count = 0;
    value->start_offset = start;
    (void)share_batches_merge(value, start, kept, (int32_t)(batches.length / sizeof *kept));
    buffer_free(&batches);
    gaps_free(&replayed);
    return gaps_remove(account, 1U << GAP_GIVEN_UP, first, end);
}
