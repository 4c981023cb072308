/* Finds the records that a share partition waits for, for DescribeAges. */
#include <string.h>

#include "base/min_max.h"
#include "broker/api/extensions/queue_waits.h"
#include "features/queues/api/handlers.h"
#include "features/queues/leader.h"

static_assert((int)QUEUE_WAIT_KEY_BYTES == (int)SHARE_KEY_SHOWN_BYTES, "one length");

static const char *state_of(const struct share_run *run)
{
    if (run->state == SHARE_AVAILABLE) {
        return run->due_ms != 0 ? "backoff" : "available";
    }
    return run->state == SHARE_ACQUIRED ? "locked" : "dead-letter";
}

/* Without an order: the oldest open record, those that were delivered again, and then the
 * others. */
static int32_t list_open(const struct share_partition *machine, struct queue_waits *waits)
{
    int32_t count = 0;
    for (int pass = 0; pass < 2; pass++) {
        bool is_oldest = true;
        for (size_t i = 0; i + 1 < machine->run_count && count < QUEUE_MAX_WAITS; i++) {
            const struct share_run *run = &machine->runs[i];
            if (run->deliveries == 0 ||
                (run->state != SHARE_AVAILABLE && run->state != SHARE_ACQUIRED &&
                 run->state != SHARE_ARCHIVING)) {
                continue;
            }
            for (int64_t offset = run->first; offset <= run->last && count < QUEUE_MAX_WAITS;
                 offset++) {
                bool is_urgent = is_oldest || run->deliveries > 1;
                is_oldest = false;
                if (is_urgent == (pass == 0)) {
                    waits->items[count++] = (struct describe_ages_response_wait){
                        offset, view_text(state_of(run)), run->deliveries};
                } else if (pass == 0) {
                    break;
                }
            }
        }
    }
    return count;
}

void share_describe_waits(struct shard *shard, struct partition *partition,
                          struct queue_waits *waits)
{
    const struct share_leader *leader = share_leader_find(shard, waits->group, partition, false);
    if (leader == NULL) {
        return;
    }
    waits->out->waits = waits->items;
    if (leader->machine.window == NULL) {
        waits->out->waits_count = list_open(&leader->machine, waits);
        return;
    }
    const struct share_entry *found[QUEUE_MAX_WAITS];
    waits->out->is_full = share_partition_is_full(&leader->machine);
    waits->out->waits_count =
        (int32_t)share_window_blockers(leader->machine.window, found, QUEUE_MAX_WAITS);
    for (int32_t i = 0; i < waits->out->waits_count; i++) {
        const struct share_entry *entry = found[i];
        const struct share_run *run = share_partition_run(&leader->machine, entry->offset);
        struct describe_ages_response_wait *out = &waits->items[i];
        *out = (struct describe_ages_response_wait){entry->offset, view_text(state_of(run)),
                                                    run->deliveries, entry->behind};
        out->is_at_limit = share_partition_is_at_limit(&leader->machine, run);
        if (waits->may_read && entry->hash >= SHARE_MIN_HASH) {
            memcpy(waits->keys[i], entry->key, sizeof entry->key);
            out->key = (struct view){waits->keys[i], min_u64(entry->key_length, sizeof entry->key)};
            out->is_key_cut = entry->key_length > sizeof entry->key;
        }
    }
}
