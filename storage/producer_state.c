/* Producers by id in a hash table, in order of their last activity in a list: expiry and the bound
 * take from its front. Each keeps its last five committed batches and, on a leader, the proposed
 * ones in order. Memory only. Snapshots are bytes in and out; a broken one is a status. */
#include "storage/producer_state.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/list_each.h"
#include "base/memory.h"
#include "protocol/crc32c.h"
#include "storage/producer_table.h"

enum { PROPOSED_MAX = UINT16_MAX - 1 };
enum { KEPT_BYTES = PRODUCER_BATCHES_KEPT * sizeof(struct kept_batch) + 16 };

_Static_assert(sizeof(struct producer) + 40 <= PRODUCER_ENTRY_BYTES, "the estimate covers it");

struct producer_state *producer_state_new(size_t entry_limit)
{
    assert(entry_limit > 0);
    struct producer_state *state = memory_new_zero(1, sizeof *state);
    list_init(&state->by_use);
    list_init(&state->open);
    list_init(&state->history);
    state->limit = entry_limit;
    return state;
}

void producer_state_set_pool(struct producer_state *state, struct producer_pool *pool)
{
    assert(state->by_id == NULL);
    state->pool = pool;
}

static struct producer *find(const struct producer_state *state, int64_t id)
{
    struct producer *producer;
    HASH_FIND(hh, state->by_id, &id, sizeof id, producer);
    return producer;
}

static int64_t first_offset_of(struct list_link *link)
{
    return container_of(link, struct producer, by_first_offset)->transaction_first_offset;
}

/* Transactions open in offset order, so the search ends at once, except while a snapshot loads. */
static void set_transaction(struct producer_state *state, struct producer *producer, int64_t first)
{
    if (producer->transaction_first_offset >= 0) {
        list_remove(&producer->by_first_offset);
        state->open_transactions--;
    }
    producer->transaction_first_offset = first;
    if (first < 0) {
        return;
    }
    struct list_link *before = state->open.head.previous;
    while (before != &state->open.head && first_offset_of(before) > first) {
        before = before->previous;
    }
    producer->by_first_offset = (struct list_link){.next = before->next, .previous = before};
    before->next->previous = &producer->by_first_offset;
    before->next = &producer->by_first_offset;
    state->open_transactions++;
}

void producer_state_release_history(struct producer_state *state, int64_t offset)
{
    struct list_link *link = list_first(&state->history);
    while (link != NULL && container_of(link, struct marker_undo, by_offset)->offset < offset) {
        struct marker_undo *undo = container_of(link, struct marker_undo, by_offset);
        link = list_next(&state->history, link);
        list_remove(&undo->by_offset);
        list_remove(&undo->of_producer);
        free(undo);
    }
}

/* The producer has just entered or left the table. */
static void count_in_pool(struct producer_state *state, const struct producer *producer, bool is_in)
{
    struct producer_pool *pool = state->pool;
    size_t bytes = PRODUCER_ENTRY_BYTES + (producer->kept != &producer->only_kept ? KEPT_BYTES : 0);
    if (pool == NULL) {
        return;
    }
    pool->count = is_in ? pool->count + 1 : pool->count - 1;
    pool->bytes = is_in ? pool->bytes + bytes : pool->bytes - bytes;
    if (state->by_id == NULL) {
        list_remove(&state->in_pool);
        pool->table_count--;
    } else if (!list_contains(&state->in_pool)) {
        list_push_back(&pool->tables, &state->in_pool);
        pool->table_count++;
    }
}

void remove_producer(struct producer_state *state, struct producer *producer)
{
    assert(list_is_empty(&producer->history));
    set_transaction(state, producer, -1);
    state->proposed_count -= producer->proposed_count;
    list_remove(&producer->by_use);
    HASH_DEL(state->by_id, producer);
    count_in_pool(state, producer, false);
    if (producer->kept != &producer->only_kept) {
        free(producer->kept);
    }
    memory_free(producer->proposed);
    free(producer);
}

static void remove_all(struct producer_state *state)
{
    struct producer *producer;
    struct producer *next;
    producer_state_release_history(state, INT64_MAX);
    HASH_ITER(hh, state->by_id, producer, next) {
        remove_producer(state, producer);
    }
    assert(state->proposed_count == 0 && state->open_transactions == 0);
}

void producer_state_free(struct producer_state *state)
{
    if (state != NULL) {
        remove_all(state);
        free(state);
    }
}

/* The producer's entry, made when there is none, moved to the end of the list of use. */
static struct producer *use(struct producer_state *state, int64_t id)
{
    assert(id >= 0);
    struct producer *producer = find(state, id);
    if (producer != NULL) {
        list_remove(&producer->by_use);
    } else {
        producer_table_make_room(state);
        producer = memory_new_zero(1, sizeof *producer);
        producer->id = id;
        producer->epoch = -1;
        producer->coordinator_epoch = -1;
        producer->transaction_first_offset = -1;
        producer->last_timestamp_ms = -1;
        producer->kept = &producer->only_kept;
        list_init(&producer->history);
        HASH_ADD(hh, state->by_id, id, sizeof producer->id, producer);
        count_in_pool(state, producer, true);
    }
    producer->used_ms = state->pool != NULL ? state->pool->now_ms : 0;
    list_push_back(&state->by_use, &producer->by_use);
    return producer;
}

/* Sequence `count` records behind; 2147483647 is followed by 0. */
static int32_t sequence_add(int32_t sequence, int32_t count)
{
    return (int32_t)(((int64_t)sequence + count) & INT32_MAX);
}

bool sequence_is_later(int32_t sequence, int32_t than)
{
    uint32_t ahead = ((uint32_t)sequence - (uint32_t)than) & INT32_MAX;
    return ahead != 0 && ahead < (uint32_t)INT32_MAX / 2;
}

static struct kept_batch kept_of(const struct producer_batch *batch)
{
    assert(batch->record_count > 0 && batch->base_sequence >= 0);
    return (struct kept_batch){
        .base_sequence = batch->base_sequence,
        .last_sequence = sequence_add(batch->base_sequence, batch->record_count - 1),
        .epoch = batch->epoch, .base_offset = batch->base_offset,
        .last_offset = batch->last_offset, .timestamp_ms = batch->timestamp_ms};
}

/* The same batch among those given, or null. */
static const struct kept_batch *find_same(const struct kept_batch *kept, size_t count,
    const struct kept_batch *wanted)
{
    for (size_t i = 0; i < count; i++) {
        if (kept[i].epoch == wanted->epoch && kept[i].last_sequence == wanted->last_sequence
            && kept[i].base_sequence == wanted->base_sequence) {
            return &kept[i];
        }
    }
    return NULL;
}

static struct producer_answer verdict(enum producer_verdict verdict, const struct kept_batch *same)
{
    return (struct producer_answer){verdict, same == NULL ? -1 : same->base_offset,
        same == NULL ? -1 : same->timestamp_ms, -1, -1, false, false};
}

static struct producer_answer accept_first(const struct producer_batch *batch)
{
    struct producer_answer answer = verdict(PRODUCER_ACCEPT, NULL);
    answer.is_unverified = sequence_is_later(batch->base_sequence, 0);
    return answer;
}

/* Behind the last batch of its epoch, or too far behind it. */
static struct producer_answer follows(const struct kept_batch *last, int32_t base_sequence)
{
    int32_t expected = sequence_add(last->last_sequence, 1);
    struct producer_answer answer =
        verdict(expected == base_sequence ? PRODUCER_ACCEPT : PRODUCER_OUT_OF_ORDER, NULL);
    if (sequence_is_later(base_sequence, expected)) {
        answer.missing_sequence = expected;
        answer.last_offset = last->last_offset;
    }
    return answer;
}

/* The batch that the next one must follow: the last proposed, else the last committed. */
static const struct kept_batch *last_batch(const struct producer *producer)
{
    if (producer->proposed_count > 0) {
        return &producer->proposed[producer->proposed_count - 1];
    }
    return producer->kept_count == 0 ? NULL : &producer->kept[producer->kept_count - 1];
}

struct producer_answer producer_state_check(const struct producer_state *state,
    const struct producer_batch *batch)
{
    struct producer *producer = find(state, batch->producer_id);
    if (producer == NULL) {
        struct producer_answer answer = accept_first(batch);
        answer.is_new = true;
        return answer;
    }
    struct kept_batch wanted = kept_of(batch);
    const struct kept_batch *last = last_batch(producer);
    int16_t epoch = last != NULL && last->epoch > producer->epoch ? last->epoch : producer->epoch;
    if (batch->epoch < epoch) {
        return verdict(PRODUCER_FENCED, NULL);
    }
    const struct kept_batch *same = find_same(producer->proposed, producer->proposed_count,
        &wanted);
    if (same != NULL) {
        return verdict(PRODUCER_DUPLICATE_PROPOSED, same);
    }
    same = find_same(producer->kept, producer->kept_count, &wanted);
    if (same != NULL) {
        return verdict(PRODUCER_DUPLICATE, same);
    }
    if (batch->epoch == epoch && last != NULL && last->epoch == epoch) {
        return follows(last, batch->base_sequence);
    }
    /* A new epoch starts at 0; or only a marker is known of this one. */
    bool begins = batch->base_sequence == 0 || epoch < 0;
    return begins ? accept_first(batch) : verdict(PRODUCER_OUT_OF_ORDER, NULL);
}

struct producer_position producer_state_position(const struct producer_state *state,
    int64_t producer_id)
{
    const struct producer *producer = find(state, producer_id);
    if (producer == NULL) {
        return (struct producer_position){-1, -1};
    }
    const struct kept_batch *last = last_batch(producer);
    return last != NULL && last->epoch >= producer->epoch
        ? (struct producer_position){last->epoch, last->last_sequence}
        : (struct producer_position){producer->epoch, -1};
}

void producer_state_propose(struct producer_state *state, const struct producer_batch *batch)
{
    struct producer *producer = use(state, batch->producer_id);
    assert(producer->proposed_count < PROPOSED_MAX);
    if (producer->proposed_count == producer->proposed_capacity) {
        uint16_t more = (uint16_t)(producer->proposed_capacity == 0
                ? PRODUCER_BATCHES_KEPT : producer->proposed_capacity * 2 + 1);
        more = more < producer->proposed_capacity ? PROPOSED_MAX : more;
        producer->proposed = memory_resize(producer->proposed, more, sizeof *producer->proposed);
        producer->proposed_capacity = more;
    }
    const struct kept_batch *last = last_batch(producer);
    assert(last == NULL || last->base_offset < batch->base_offset);
    producer->proposed[producer->proposed_count++] = kept_of(batch);
    state->proposed_count++;
}

/* A producer that has nothing but dropped proposals was never there. */
static void forget_if_empty(struct producer_state *state, struct producer *producer)
{
    if (producer->kept_count == 0 && producer->epoch < 0 && !is_busy(producer)) {
        remove_producer(state, producer);
    }
}

void producer_state_drop_proposed(struct producer_state *state, int64_t offset)
{
    struct producer *producer;
    struct producer *next;
    if (state->proposed_count == 0) {
        return;
    }
    HASH_ITER(hh, state->by_id, producer, next) {
        while (producer->proposed_count > 0
            && producer->proposed[producer->proposed_count - 1].base_offset >= offset) {
            producer->proposed_count--;
            state->proposed_count--;
        }
        forget_if_empty(state, producer);
    }
}

/* Ends proposals that lie at or below a committed batch. */
static void drop_proposed_until(struct producer_state *state, struct producer *producer,
    int64_t last_offset)
{
    uint16_t done = 0;
    while (done < producer->proposed_count && producer->proposed[done].last_offset <= last_offset) {
        done++;
    }
    if (done > 0) {
        producer->proposed_count = (uint16_t)(producer->proposed_count - done);
        state->proposed_count -= done;
        memmove(producer->proposed, producer->proposed + done,
            producer->proposed_count * sizeof *producer->proposed);
    }
    if (producer->proposed_count == 0) {
        memory_free(producer->proposed);
        producer->proposed = NULL;
        producer->proposed_capacity = 0;
    }
}

/* Most short-lived producers write one batch to a partition, so the room for more comes later. */
static void reserve_kept(struct producer_state *state, struct producer *producer)
{
    if (producer->kept_count > 0 && producer->kept == &producer->only_kept) {
        producer->kept = memory_new(PRODUCER_BATCHES_KEPT * sizeof *producer->kept);
        producer->kept[0] = producer->only_kept;
        if (state->pool != NULL) {
            state->pool->bytes += KEPT_BYTES;
        }
    }
}

static void keep(struct producer_state *state, struct producer *producer,
    const struct kept_batch *batch)
{
    reserve_kept(state, producer);
    if (producer->kept_count == PRODUCER_BATCHES_KEPT) {
        producer->kept_count--;
        memmove(producer->kept, producer->kept + 1, producer->kept_count * sizeof *batch);
    }
    producer->kept[producer->kept_count++] = *batch;
}

void producer_state_update(struct producer_state *state, const struct producer_batch *batch)
{
    struct producer *producer = use(state, batch->producer_id);
    if (batch->epoch != producer->epoch) {
        producer->kept_count = 0;
        producer->epoch = batch->epoch;
    }
    if (batch->base_sequence >= 0) {
        struct kept_batch kept = kept_of(batch);
        keep(state, producer, &kept);
    }
    producer->last_timestamp_ms = batch->timestamp_ms;
    if (batch->is_transactional && producer->transaction_first_offset < 0) {
        set_transaction(state, producer, batch->base_offset);
    }
    drop_proposed_until(state, producer, batch->last_offset);
}

void producer_state_end_transaction(struct producer_state *state, int64_t producer_id,
    int16_t epoch, int32_t coordinator_epoch, int64_t offset, int64_t timestamp_ms)
{
    struct producer *producer = use(state, producer_id);
    struct marker_undo *undo = memory_new(sizeof *undo);
    *undo = (struct marker_undo){.producer = producer, .offset = offset,
        .transaction_first_offset = producer->transaction_first_offset,
        .coordinator_epoch = producer->coordinator_epoch, .epoch = producer->epoch};
    list_push_back(&state->history, &undo->by_offset);
    list_push_back(&producer->history, &undo->of_producer);
    if (epoch != producer->epoch) {
        producer->kept_count = 0;
        producer->epoch = epoch;
    }
    set_transaction(state, producer, -1);
    producer->coordinator_epoch = coordinator_epoch;
    producer->last_timestamp_ms = timestamp_ms;
    drop_proposed_until(state, producer, offset);
}

int64_t producer_state_first_open_id(const struct producer_state *state)
{
    struct list_link *first = list_first(&state->open);
    return first == NULL ? -1 : container_of(first, struct producer, by_first_offset)->id;
}

int64_t producer_state_first_open_offset(const struct producer_state *state)
{
    struct list_link *first = list_first(&state->open);
    assert((first == NULL) == (state->open_transactions == 0));
    return first == NULL ? -1 : first_offset_of(first);
}

size_t producer_state_open_count(const struct producer_state *state)
{
    return state->open_transactions;
}

size_t producer_state_count(const struct producer_state *state)
{
    return HASH_COUNT(state->by_id);
}

/* How many of the kept batches lie below the offset; they are the oldest ones. */
static uint16_t kept_below(const struct producer *producer, int64_t offset)
{
    uint16_t count = producer->kept_count;
    while (count > 0 && producer->kept[count - 1].last_offset >= offset) {
        count--;
    }
    return count;
}

void producer_state_forget_from(struct producer_state *state, int64_t offset)
{
    for (struct producer *each = state->by_id; each != NULL; each = each->hh.next) {
        each->kept_count = kept_below(each, offset);
        if (each->transaction_first_offset >= offset) {
            set_transaction(state, each, -1);
        }
    }
}

/* Takes back the markers, and the start of a transaction, at or above the offset. */
static void undo_from(const struct producer *producer, int64_t offset, struct producer_info *info)
{
    if (offset == INT64_MAX) {
        return; /* each append asks for the present state, and the history may be long */
    }
    LIST_EACH(const struct marker_undo, undo, &producer->history, of_producer) {
        if (undo->offset >= offset) {
            info->epoch = undo->epoch;
            info->coordinator_epoch = undo->coordinator_epoch;
            info->transaction_first_offset = undo->transaction_first_offset;
            break;
        }
    }
    if (info->transaction_first_offset >= offset) {
        info->transaction_first_offset = -1;
    }
}

static struct producer_info info_of(const struct producer *producer, int64_t below)
{
    uint16_t count = kept_below(producer, below);
    const struct kept_batch *last = count == 0 ? NULL : &producer->kept[count - 1];
    struct producer_info info = {
        .producer_id = producer->id, .epoch = producer->epoch,
        .last_sequence = last == NULL ? -1 : last->last_sequence,
        .last_offset = last == NULL ? -1 : last->last_offset,
        .offset_delta = last == NULL ? 0 : (int32_t)(last->last_offset - last->base_offset),
        .timestamp_ms = producer->last_timestamp_ms,
        .coordinator_epoch = producer->coordinator_epoch,
        .transaction_first_offset = producer->transaction_first_offset};
    if (last != NULL && count < producer->kept_count) {
        info.timestamp_ms = last->timestamp_ms; /* the response to a duplicate returns it */
    }
    undo_from(producer, below, &info);
    return info;
}

bool producer_state_find(const struct producer_state *state, int64_t producer_id,
    struct producer_info *info)
{
    const struct producer *producer = find(state, producer_id);
    if (producer == NULL || producer->epoch < 0) {
        return false;
    }
    *info = info_of(producer, INT64_MAX);
    return true;
}

static int compare_ids(const void *a, const void *b)
{
    const struct producer *left = *(const struct producer *const *)a;
    const struct producer *right = *(const struct producer *const *)b;
    return left->id < right->id ? -1 : left->id > right->id;
}

static void each_below(const struct producer_state *state, int64_t below,
    void (*each)(void *context, const struct producer_info *info), void *context)
{
    size_t count = 0;
    struct producer **sorted = memory_new(producer_state_count(state) * sizeof *sorted);
    struct producer *producer;
    struct producer *next;
    HASH_ITER(hh, state->by_id, producer, next) {
        struct producer_info info = info_of(producer, below);
        bool is_later = producer->kept_count > 0 && kept_below(producer, below) == 0
            && info.transaction_first_offset < 0 && info.coordinator_epoch < 0;
        if (info.epoch >= 0 && !is_later) { /* epoch -1: proposals only */
            sorted[count++] = producer;
        }
    }
    qsort(sorted, count, sizeof *sorted, compare_ids);
    for (size_t i = 0; i < count; i++) {
        struct producer_info info = info_of(sorted[i], below);
        each(context, &info);
    }
    free(sorted);
}

void producer_state_each(const struct producer_state *state,
    void (*each)(void *context, const struct producer_info *info), void *context)
{
    each_below(state, INT64_MAX, each, context);
}

void producer_state_put(struct producer_state *state, const struct producer_info *info)
{
    struct producer *producer = use(state, info->producer_id);
    producer->epoch = info->epoch;
    producer->kept_count = 0;
    producer->coordinator_epoch = info->coordinator_epoch;
    producer->last_timestamp_ms = info->timestamp_ms;
    set_transaction(state, producer, info->transaction_first_offset);
    if (info->last_sequence >= 0) {
        struct kept_batch kept = {
            .base_sequence = sequence_add(info->last_sequence, -info->offset_delta),
            .last_sequence = info->last_sequence, .epoch = info->epoch,
            .base_offset = info->last_offset - info->offset_delta,
            .last_offset = info->last_offset, .timestamp_ms = info->timestamp_ms};
        keep(state, producer, &kept);
    }
}

/* Snapshots: int16 version 1, uint32 CRC-32C of what follows it, int32 count, entries as Kafka has
 * them: a producer with its last batch. Behind them, where Kafka's reader has stopped, and under
 * the same CRC: the batches before the last one, so that a restart does not make a batch that is
 * sent again look like a gap. They stand in the order of the entries, oldest first. */
enum {
    SNAPSHOT_VERSION = 1,
    SNAPSHOT_PREFIX_BYTES = 6,
    SNAPSHOT_ENTRY_BYTES = 46,
    SNAPSHOT_EARLIER_BYTES = 42
};

static void save_entry(void *context, const struct producer_info *info)
{
    struct buffer *out = context;
    buffer_append_be64(out, (uint64_t)info->producer_id);
    buffer_append_be16(out, (uint16_t)info->epoch);
    buffer_append_be32(out, (uint32_t)info->last_sequence);
    buffer_append_be64(out, (uint64_t)info->last_offset);
    buffer_append_be32(out, (uint32_t)info->offset_delta);
    buffer_append_be64(out, (uint64_t)info->timestamp_ms);
    buffer_append_be32(out, (uint32_t)info->coordinator_epoch);
    buffer_append_be64(out, (uint64_t)info->transaction_first_offset);
}

static void save_earlier(const struct producer *producer, int64_t below, struct buffer *out)
{
    uint16_t count = kept_below(producer, below);
    for (uint16_t i = 0; i + 1 < count; i++) {
        const struct kept_batch *kept = &producer->kept[i];
        buffer_append_be64(out, (uint64_t)producer->id);
        buffer_append_be16(out, (uint16_t)kept->epoch);
        buffer_append_be32(out, (uint32_t)kept->base_sequence);
        buffer_append_be32(out, (uint32_t)kept->last_sequence);
        buffer_append_be64(out, (uint64_t)kept->base_offset);
        buffer_append_be64(out, (uint64_t)kept->last_offset);
        buffer_append_be64(out, (uint64_t)kept->timestamp_ms);
    }
}

void producer_state_save(const struct producer_state *state, int64_t below, struct buffer *out)
{
    size_t start = out->length;
    buffer_append_be16(out, SNAPSHOT_VERSION);
    buffer_append_be32(out, 0);
    size_t count_at = out->length;
    buffer_append_be32(out, 0);
    each_below(state, below, save_entry, out);
    size_t entries = out->length - count_at - 4;
    assert(entries % SNAPSHOT_ENTRY_BYTES == 0);
    store_be32(out->data + count_at, (uint32_t)(entries / SNAPSHOT_ENTRY_BYTES));
    for (const struct producer *each = state->by_id; each != NULL; each = each->hh.next) {
        save_earlier(each, below, out);
    }
    struct view checked = {out->data + count_at, out->length - count_at};
    store_be32(out->data + start + 2, crc32c(checked));
}

static struct producer_info load_entry(const uint8_t *at)
{
    return (struct producer_info){
        .producer_id = (int64_t)load_be64(at), .epoch = (int16_t)load_be16(at + 8),
        .last_sequence = (int32_t)load_be32(at + 10), .last_offset = (int64_t)load_be64(at + 14),
        .offset_delta = (int32_t)load_be32(at + 22), .timestamp_ms = (int64_t)load_be64(at + 26),
        .coordinator_epoch = (int32_t)load_be32(at + 34),
        .transaction_first_offset = (int64_t)load_be64(at + 38)};
}

/* Whether an entry can be what it says. */
static bool entry_is_sane(const struct producer_info *info)
{
    return info->producer_id >= 0 && info->epoch >= 0 && info->last_sequence >= -1
        && info->offset_delta >= 0 && info->transaction_first_offset >= -1;
}

/* Puts the batch before the last one of its producer; false when it cannot stand there. */
static bool load_earlier(struct producer_state *state, const uint8_t *at)
{
    struct producer *producer = find(state, (int64_t)load_be64(at));
    if (producer == NULL || producer->kept_count == 0 ||
        producer->kept_count == PRODUCER_BATCHES_KEPT) {
        return false;
    }
    struct kept_batch kept = {.epoch = (int16_t)load_be16(at + 8),
                              .base_sequence = (int32_t)load_be32(at + 10),
                              .last_sequence = (int32_t)load_be32(at + 14),
                              .base_offset = (int64_t)load_be64(at + 18),
                              .last_offset = (int64_t)load_be64(at + 26),
                              .timestamp_ms = (int64_t)load_be64(at + 34)};
    reserve_kept(state, producer);
    struct kept_batch *last = &producer->kept[producer->kept_count - 1];
    if (kept.last_offset >= last->base_offset || kept.base_offset > kept.last_offset) {
        return false;
    }
    last[1] = last[0];
    last[0] = kept;
    producer->kept_count++;
    return true;
}

static bool load_all_earlier(struct producer_state *state, struct view bytes)
{
    for (size_t at = 0; at < bytes.length; at += SNAPSHOT_EARLIER_BYTES) {
        if (!load_earlier(state, bytes.data + at)) {
            return false;
        }
    }
    return true;
}

/* Whether the bytes behind the count can hold that many entries and then earlier batches. */
static bool sizes_fit(size_t length, size_t count)
{
    return count <= length / SNAPSHOT_ENTRY_BYTES &&
           (length - count * SNAPSHOT_ENTRY_BYTES) % SNAPSHOT_EARLIER_BYTES == 0;
}

enum status producer_state_load(struct producer_state *state, struct view snapshot)
{
    remove_all(state);
    if (snapshot.length < SNAPSHOT_PREFIX_BYTES + 4) {
        return STATUS_CORRUPT;
    }
    if (load_be16(snapshot.data) != SNAPSHOT_VERSION) {
        return STATUS_UNSUPPORTED;
    }
    struct view checked = view_slice(snapshot, SNAPSHOT_PREFIX_BYTES,
        snapshot.length - SNAPSHOT_PREFIX_BYTES);
    size_t count = load_be32(checked.data);
    if (crc32c(checked) != load_be32(snapshot.data + 2)
        || !sizes_fit(checked.length - 4, count)) {
        return STATUS_CORRUPT;
    }
    for (size_t i = 0; i < count; i++) {
        struct producer_info info = load_entry(checked.data + 4 + i * SNAPSHOT_ENTRY_BYTES);
        if (!entry_is_sane(&info)) {
            remove_all(state);
            return STATUS_CORRUPT;
        }
        producer_state_put(state, &info);
    }
    size_t earlier_at = 4 + count * SNAPSHOT_ENTRY_BYTES;
    if (!load_all_earlier(state, view_slice(checked, earlier_at, checked.length - earlier_at))) {
        remove_all(state);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}
