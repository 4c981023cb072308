/* Each round counts the records behind a candidate offset. With too few, the candidate moves back
 * four times as far; with too many, one more round skips the surplus. No record is kept. */
#include "cli/records/last_records.h"

#include <assert.h>

#include "client/admin/offsets.h"
#include "client/admin/topics.h"

enum { GROWTH = 4 };

struct tail {
    struct topic_partition key;
    int64_t log_start;
    int64_t log_end;
    int64_t start;   /* the candidate */
    int64_t counted; /* in this round */
    int64_t surplus; /* of the round before */
    bool is_found;
    int64_t latest_offset; /* of the counted records */
    int64_t latest_ms;
};

struct tails {
    struct tail *items;
    int32_t count;
    int32_t searching;
    struct record_filter filter; /* zero: all records count */
};

static int64_t start_of(const void *context, const char *topic, int32_t partition)
{
    const struct tails *tails = context;
    const struct topic_partition key = {topic, partition};
    const struct tail *tail = ADMIN_FIND(*tails, key);
    return tail == NULL ? -1 : tail->is_found && tails->searching > 0 ? tail->log_end : tail->start;
}

static void count_record(const struct tails *tails, const struct consumed *one)
{
    const struct topic_partition key = {one->topic, one->partition};
    struct tail *tail = ADMIN_FIND(*tails, key);
    if (tail == NULL || one->record.offset >= tail->log_end ||
        (tails->filter.selects != NULL && !tails->filter.selects(tails->filter.context, one))) {
        return;
    }
    tail->latest_offset = one->record.offset;
    tail->latest_ms = one->record.timestamp;
    if (tail->counted++ == tail->surplus && tail->surplus > 0) {
        tail->start = one->record.offset;
    }
}

static bool count_records(struct client *client, const struct consumer_settings *settings,
                          struct subscription subscription, const struct tails *tails)
{
    assert(subscription.context == tails && tails->searching > 0);
    subscription.stops_at_end = true;
    struct consumer *consumer = consumer_new(client, settings, &subscription);
    enum status status = STATUS_NOT_FOUND;
    bool is_at_end = false;
    while (status == STATUS_NOT_FOUND && !is_at_end && consumer_poll(consumer, UINT64_MAX)) {
        struct consumed one;
        while ((status = consumer_next(consumer, &one)) == STATUS_OK) {
            count_record(tails, &one);
        }
        is_at_end = status == STATUS_NOT_FOUND && consumer_is_at_end(consumer);
    }
    return consumer_close(consumer, false) && is_at_end;
}

static void plan_next_round(struct tail *tail, int32_t wanted)
{
    assert(!tail->is_found && tail->start <= tail->log_end);
    int64_t span = tail->log_end - tail->start;
    if (tail->surplus > 0 || tail->counted == wanted ||
        (tail->counted < wanted && tail->start == tail->log_start)) {
        tail->is_found = true;
    } else if (tail->counted > wanted) {
        tail->surplus = tail->counted - wanted;
    } else {
        assert(span > 0);
        tail->start = span < (tail->log_end - tail->log_start) / GROWTH
                          ? tail->log_end - span * GROWTH
                          : tail->log_start;
    }
    tail->counted = 0;
}

static bool list_tails(struct client *client, struct arena *arena,
                       const struct subscription *subscription, int32_t wanted, struct tails *tails)
{
    struct topic_infos topics;
    struct topic_partitions chosen = {0};
    struct partition_offsets starts;
    struct partition_offsets ends;
    if (!admin_describe_topics(client, arena, subscription->topics, &topics)) {
        return false;
    }
    struct topic_partitions all = admin_partitions_of(arena, topics);
    EACH(key, all) {
        if (subscription->partition < 0 || key->partition == subscription->partition) {
            *ARRAY_PUSH(arena, chosen) = *key;
        }
    }
    admin_sort_unique(&chosen);
    if (!admin_require_offsets(client, arena, chosen, ADMIN_EARLIEST, &starts) ||
        !admin_require_offsets(client, arena, chosen, ADMIN_LATEST, &ends)) {
        return false;
    }
    assert(starts.count == chosen.count && ends.count == chosen.count);
    for (int32_t i = 0; i < chosen.count; i++) {
        int64_t first = starts.items[i].offset > 0 ? starts.items[i].offset : 0;
        int64_t end = ends.items[i].offset > first ? ends.items[i].offset : first;
        bool is_short = end - first <= wanted;
        bool is_found = is_short && tails->filter.selects == NULL;
        *ARRAY_PUSH(arena, *tails) = (struct tail){
            chosen.items[i],    first, end, is_short ? first : end - wanted, .is_found = is_found,
            .latest_offset = -1};
        tails->searching += !is_found;
    }
    return true;
}

static bool search(struct client *client, struct arena *arena,
                   const struct consumer_settings *settings, int32_t count,
                   struct subscription *subscription, struct tails *tails)
{
    assert(count >= 0 && settings->group_id == NULL);
    subscription->start_of = start_of;
    subscription->context = tails;
    if (!list_tails(client, arena, subscription, count, tails)) {
        return false;
    }
    while (tails->searching > 0) {
        if (!count_records(client, settings, *subscription, tails)) {
            return false;
        }
        EACH(tail, *tails) {
            if (!tail->is_found) {
                plan_next_round(tail, count);
                tails->searching -= tail->is_found;
            }
        }
    }
    return true;
}

bool last_records_seek(struct client *client, struct arena *arena,
                       const struct consumer_settings *settings, int32_t count,
                       struct subscription *subscription)
{
    return search(client, arena, settings, count, subscription, ARRAY_NEW(arena, 1, struct tails));
}

bool last_records_seek_latest(struct client *client, struct arena *arena,
                              const struct consumer_settings *settings, struct record_filter filter,
                              struct subscription *subscription)
{
    struct tails *tails = ARRAY_NEW(arena, 1, struct tails);
    struct tail *latest = NULL;
    tails->filter = filter;
    if (!search(client, arena, settings, 1, subscription, tails)) {
        return false;
    }
    EACH(tail, *tails) {
        tail->start = tail->log_end;
        if (tail->latest_offset >= 0 && (latest == NULL || tail->latest_ms > latest->latest_ms)) {
            latest = tail;
        }
    }
    if (latest != NULL) {
        latest->start = latest->latest_offset;
    }
    return true;
}
