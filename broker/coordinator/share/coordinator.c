/* The share coordinator's table of states, its operations, and the order of its responses. */
#include "broker/coordinator/share/coordinator.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/share/gaps.h"
#include "protocol/records.h"

struct entry {
    UT_hash_handle hh;
    struct view key; /* of its records; owned */
    struct uuid topic_id;
    int32_t partition;
    struct share_snapshot_value value;
    size_t batch_bytes; /* as counted */
    struct view gaps;   /* encoded, and owned; they have a record of their own */
    bool has_new_gaps;  /* that record is to be appended */
    bool is_deleted;    /* until its tombstone is appended; in a load, until its state is read */
    struct list_link dirty;
};

struct share_coordinator {
    struct share_host host;
    struct entry *entries;
    struct entry *next_sampled;
    struct entry *next_rewound;
    struct list dirty;     /* entries with a change that is not appended */
    struct list unflushed; /* operations that wait for the next flush */
    struct list waiting;   /* operations that wait for a commit, in order */
    uint64_t appended_id;
    uint64_t committed_id;
    struct buffer scratch;
};

struct share_coordinator *share_coordinator_new(const struct share_host *host)
{
    struct share_coordinator *coordinator = state_new(1, sizeof *coordinator);
    coordinator->host = *host;
    list_init(&coordinator->dirty);
    list_init(&coordinator->unflushed);
    list_init(&coordinator->waiting);
    return coordinator;
}

static struct entry *find(const struct share_coordinator *coordinator, struct view key)
{
    struct entry *entry;
    HASH_FIND(hh, coordinator->entries, key.data, key.length, entry);
    return entry;
}

static struct entry *add(struct share_coordinator *coordinator, struct view key,
                         struct uuid topic_id, int32_t partition)
{
    assert(find(coordinator, key) == NULL);
    struct entry *entry = state_new(1, sizeof *entry);
    entry->key = coordinator_text_copy(key);
    entry->topic_id = topic_id;
    entry->partition = partition;
    entry->value.snapshot_epoch = -1;
    entry->value.start_offset = -1;
    HASH_ADD_KEYPTR(hh, coordinator->entries, entry->key.data, entry->key.length, entry);
    return entry;
}

static void drop(struct share_coordinator *coordinator, struct entry *entry)
{
    assert(coordinator->entries != NULL);
    assert((entry == coordinator->entries) == (entry->hh.prev == NULL));
    if (coordinator->next_sampled == entry) {
        coordinator->next_sampled = entry->hh.next;
    }
    if (coordinator->next_rewound == entry) {
        coordinator->next_rewound = entry->hh.next;
    }
    HASH_DEL(coordinator->entries, entry);
    coordinator_text_free(&entry->key);
    coordinator_text_free(&entry->gaps);
    memory_free(entry->value.state_batches);
    state_recount(STATE_GROUPS, &entry->batch_bytes, 0);
    state_free(entry);
}

void share_coordinator_free(struct share_coordinator *coordinator)
{
    struct list_link *link;
    list_append_all(&coordinator->waiting, &coordinator->unflushed);
    while ((link = list_pop_front(&coordinator->waiting)) != NULL) {
        struct share_operation *operation = container_of(link, struct share_operation, link);
        operation->error = KAFKA_NOT_COORDINATOR;
        coordinator->host.respond(coordinator->host.owner, operation);
    }
    struct entry *entry;
    struct entry *next;
    HASH_ITER(hh, coordinator->entries, entry, next) {
        drop(coordinator, entry);
    }
    buffer_free(&coordinator->scratch);
    state_free(coordinator);
}

static void count_batches(struct entry *entry)
{
    state_recount(STATE_GROUPS, &entry->batch_bytes,
                  (size_t)entry->value.state_batches_count * sizeof *entry->value.state_batches);
}

/* After a compaction, the gaps may precede their state. */
static void replay_gaps(struct share_coordinator *coordinator, const struct gap_key *key,
                        struct view value)
{
    coordinator->scratch.length = 0;
    share_key_write(&coordinator->scratch, key->group_id, key->topic_id, key->partition);
    struct entry *entry = find(coordinator, buffer_view(&coordinator->scratch));
    if (entry == NULL) {
        entry = add(coordinator, buffer_view(&coordinator->scratch), key->topic_id, key->partition);
        entry->is_deleted = true;
    }
    coordinator_text_free(&entry->gaps);
    entry->gaps = coordinator_text_copy(value);
    if (entry->is_deleted && value.data == NULL) {
        drop(coordinator, entry);
    }
}

void share_coordinator_replay(struct share_coordinator *coordinator, struct view key,
                              struct view value)
{
    assert(coordinator->appended_id == 0 && list_is_empty(&coordinator->dirty));
    struct share_snapshot_key fields;
    struct share_snapshot_value state;
    struct gap_key gap_key;
    if (!share_key_read(key, &fields)) {
        if (gap_key_read(key, &gap_key)) {
            replay_gaps(coordinator, &gap_key, value);
        }
        return;
    }
    struct entry *entry = find(coordinator, key);
    if (value.data == NULL && entry != NULL) {
        drop(coordinator, entry);
    } else if (value.data != NULL && share_value_read(value, &state)) {
        entry = entry != NULL ? entry : add(coordinator, key, fields.topic_id, fields.partition);
        memory_free(entry->value.state_batches);
        entry->value = state;
        entry->is_deleted = false;
        count_batches(entry);
    }
}

static void mark_dirty(struct share_coordinator *coordinator, struct entry *entry)
{
    count_batches(entry);
    list_push_back_once(&coordinator->dirty, &entry->dirty);
}

static void stamp(struct share_coordinator *coordinator, struct entry *entry, int64_t now_ms)
{
    assert(!entry->is_deleted);
    int32_t epoch = entry->value.snapshot_epoch;
    entry->value.snapshot_epoch = epoch < INT32_MAX ? epoch + 1 : 0;
    entry->value.create_timestamp = now_ms;
    entry->value.write_timestamp = now_ms;
    mark_dirty(coordinator, entry);
}

static void fail(struct share_operation *operation, enum kafka_error error, const char *message)
{
    operation->error = (int16_t)error;
    operation->message = view_text(message);
}

/* The checks have Kafka's order. `entry` is null if there is no state. */
static void check(const struct share_coordinator *coordinator, const struct entry *entry,
                  struct share_operation *operation)
{
    bool writes = operation->api == API_WRITE_SHARE_GROUP_STATE;
    bool is_from_leader = writes || operation->api == API_READ_SHARE_GROUP_STATE;
    bool has_epoch = writes || operation->api == API_INITIALIZE_SHARE_GROUP_STATE;
    const struct share_snapshot_value *value = entry != NULL ? &entry->value : NULL;
    if (operation->partition < 0) {
        fail(operation, KAFKA_INVALID_REQUEST, "The partition is negative.");
    } else if (is_from_leader && operation->leader_epoch < 0) {
        fail(operation, KAFKA_INVALID_REQUEST, "The leader epoch is negative.");
    } else if (has_epoch && operation->state_epoch < 0) {
        fail(operation, KAFKA_INVALID_REQUEST, "The state epoch is negative.");
    } else if (is_from_leader && value == NULL) {
        fail(operation, KAFKA_INVALID_REQUEST, "The share partition is not initialized.");
    } else if (is_from_leader && (operation->leader_epoch < value->leader_epoch ||
                                  operation->leader_epoch < value->lost_tail_epoch)) {
        fail(operation, KAFKA_FENCED_LEADER_EPOCH, "A newer leader has read the state.");
    } else if ((has_epoch && value != NULL && operation->state_epoch < value->state_epoch) ||
               (writes && operation->is_strict &&
                (operation->state_epoch != value->state_epoch ||
                 operation->leader_epoch != value->leader_epoch))) {
        fail(operation, KAFKA_FENCED_STATE_EPOCH, "The state was initialized again.");
    } else if (!coordinator->host.has_partition(coordinator->host.owner, operation->topic_id,
                                                operation->partition)) {
        fail(operation, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "The partition does not exist.");
    }
}

static struct gap_key gap_key_of(const struct entry *entry)
{
    struct share_snapshot_key key;
    bool is_read = share_key_read(entry->key, &key);
    assert(is_read);
    (void)is_read;
    return (struct gap_key){key.group_id, key.topic_id, key.partition};
}

/* Takes the account. Its actors may be views of the entry's former bytes. */
static void set_gaps(struct entry *entry, struct gaps *account)
{
    struct buffer bytes = {0};
    gaps_limit(account, SHARE_MAX_GAPS);
    gaps_write(&bytes, account);
    gaps_free(account);
    if (!view_equal(buffer_view(&bytes), entry->gaps.length > 0 ? entry->gaps : VIEW_EMPTY)) {
        coordinator_text_free(&entry->gaps);
        entry->gaps = coordinator_text_copy(bytes.length > 0 ? buffer_view(&bytes) : VIEW_NULL);
        entry->has_new_gaps = true;
    }
    buffer_free(&bytes);
}

/* Takes the new gaps. A repeated write adds nothing. */
static void add_gaps(const struct share_coordinator *coordinator, struct entry *entry,
                     struct gaps *found)
{
    const struct share_host *host = &coordinator->host;
    struct gaps account = {0};
    if (found->count > 0 && host->gap_found != NULL && gaps_read(entry->gaps, &account)) {
        const struct gap_key key = gap_key_of(entry);
        for (struct GAP *gap = found->items; gap < found->items + found->count; gap++) {
            gap->others = 0;
            int64_t added = gaps_add(&account, *gap);
            if (added > 0) {
                host->gap_found(host->owner, &key, gap, added);
            }
        }
        set_gaps(entry, &account);
    }
    gaps_free(found);
}

static void remove_gaps(struct entry *entry, unsigned causes, int64_t first)
{
    struct gaps account = {0};
    if (entry->gaps.length > 0 && gaps_read(entry->gaps, &account)) {
        gaps_remove(&account, causes, first, INT64_MAX);
        set_gaps(entry, &account);
    }
}

static void initialize(const struct share_coordinator *coordinator, struct entry *entry,
                       const struct share_operation *operation, int64_t now_ms)
{
    struct share_snapshot_value *value = &entry->value;
    if (entry->is_deleted) {
        memset(&value->outcomes, 0, sizeof value->outcomes);
        remove_gaps(entry, GAPS_ALL, 0);
    } else if (operation->start_offset >= 0) {
        struct gaps found = {0};
        share_gaps_of_reset(value, operation->start_offset, operation->actor, now_ms, &found);
        remove_gaps(entry, GAPS_ALL & ~GAPS_OF_DELETIONS, operation->start_offset);
        add_gaps(coordinator, entry, &found);
    }
    entry->is_deleted = false;
    value->state_epoch = operation->state_epoch;
    value->leader_epoch = 0;
    value->start_offset = operation->start_offset;
    value->delivery_complete_count = operation->start_offset == -1 ? -1 : 0;
    value->state_batches_count = 0;
}

/* A leader writes the counts that it has read plus its own, so a late write has lower ones. */
static void merge_outcomes(struct share_snapshot_value *value, const struct share_outcomes *written)
{
    struct share_outcomes merged;
    SHARE_OUTCOMES_COPY(merged, value->outcomes);
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        merged.counts[i] = max_i64(merged.counts[i], written->counts[i]);
    }
    SHARE_OUTCOMES_COPY(value->outcomes, merged);
}

static void write_state(struct share_snapshot_value *value, struct share_operation *operation)
{
    int64_t start = operation->start_offset > value->start_offset ? operation->start_offset
                                                                  : value->start_offset;
    if (operation->batch_count > SHARE_STATE_MAX_BATCHES ||
        !share_batches_are_valid(operation->batches, operation->batch_count) ||
        !share_batches_merge(value, start, operation->batches, operation->batch_count)) {
        fail(operation, KAFKA_INVALID_REQUEST, "The state batches are invalid or too many.");
        return;
    }
    if (start > value->start_offset ||
        (start == operation->start_offset &&
         operation->delivery_complete_count > value->delivery_complete_count)) {
        value->delivery_complete_count = operation->delivery_complete_count;
    }
    value->start_offset = start;
    merge_outcomes(value, &operation->outcomes);
}

static void read_state(const struct entry *entry, struct share_operation *operation)
{
    static const struct share_snapshot_value none = {.start_offset = -1,
                                                     .delivery_complete_count = -1};
    const struct share_snapshot_value *value = entry != NULL ? &entry->value : &none;
    operation->state_epoch = value->state_epoch;
    operation->leader_epoch = value->leader_epoch;
    operation->start_offset = value->start_offset;
    operation->delivery_complete_count = value->delivery_complete_count;
    SHARE_OUTCOMES_COPY(operation->outcomes, value->outcomes);
    operation->batch_count = 0;
    operation->gaps = VIEW_NULL;
    if (operation->includes_gaps && entry != NULL && entry->gaps.length > 0) {
        uint8_t *copy = arena_take(operation->arena, entry->gaps.length, 1);
        if (copy == NULL) {
            fail(operation, KAFKA_INVALID_REQUEST, "The gaps are too many; read fewer partitions.");
            return;
        }
        operation->gaps =
            (struct view){memcpy(copy, entry->gaps.data, entry->gaps.length), entry->gaps.length};
    }
    if (operation->api == API_READ_SHARE_GROUP_STATE && value->state_batches_count > 0) {
        size_t count = (size_t)value->state_batches_count;
        operation->batches = arena_take(operation->arena, count, sizeof *operation->batches);
        if (operation->batches == NULL) {
            fail(operation, KAFKA_INVALID_REQUEST,
                 "The state is too large; read fewer partitions.");
            return;
        }
        memcpy(operation->batches, value->state_batches, count * sizeof *operation->batches);
        operation->batch_count = value->state_batches_count;
    }
}

/* Drops the state from `end` on. Leader epoch 0 fences a share partition that has loaded it. */
static void truncate_state(struct share_snapshot_value *value, int64_t end)
{
    int32_t kept = 0;
    int64_t complete = 0;
    for (; kept < value->state_batches_count && value->state_batches[kept].first_offset < end;
         kept++) {
        struct SHARE_STATE_BATCH *batch = &value->state_batches[kept];
        batch->last_offset = batch->last_offset < end ? batch->last_offset : end - 1;
        if (batch->delivery_state == SHARE_ACKNOWLEDGED ||
            batch->delivery_state == SHARE_ARCHIVED) {
            complete += batch->last_offset - batch->first_offset + 1;
        }
    }
    value->state_batches_count = kept;
    value->start_offset = value->start_offset < end ? value->start_offset : end;
    value->delivery_complete_count = complete < INT32_MAX ? (int32_t)complete : INT32_MAX;
    value->leader_epoch = 0;
}

static struct lost_tail lost_tail_of(const struct share_coordinator *coordinator,
                                     const struct entry *entry)
{
    const struct share_host *host = &coordinator->host;
    if (host->lost_tail == NULL) {
        return (struct lost_tail){0, INT64_MAX};
    }
    return host->lost_tail(host->owner, entry->topic_id, entry->partition,
                           entry->value.lost_tail_epoch);
}

/* The state carries the latest lost tail that it was checked against, so it is moved once. */
static void check_lost_tails(struct share_coordinator *coordinator, struct entry *entry,
                             struct lost_tail tail, int64_t now_ms)
{
    struct share_snapshot_value *value = &entry->value;
    if (entry->is_deleted || tail.epoch <= value->lost_tail_epoch) {
        return;
    }
    int32_t count = value->state_batches_count;
    int64_t end = count > 0 ? value->state_batches[count - 1].last_offset + 1 : -1;
    end = end > value->start_offset ? end : value->start_offset;
    struct share_snapshot_key key;
    if (end > tail.end_offset && share_key_read(entry->key, &key)) {
        truncate_state(value, tail.end_offset);
        remove_gaps(entry, GAPS_ALL, tail.end_offset);
        coordinator->host.rewound(coordinator->host.owner, &key, end, tail.end_offset);
    }
    value->lost_tail_epoch = tail.epoch;
    stamp(coordinator, entry, now_ms);
}

void share_coordinator_tails_changed(struct share_coordinator *coordinator)
{
    coordinator->next_rewound = coordinator->entries;
}

bool share_coordinator_is_rewinding(const struct share_coordinator *coordinator)
{
    return coordinator->next_rewound != NULL;
}

void share_coordinator_rewind(void *self, int64_t now_ms)
{
    struct share_coordinator *coordinator = self;
    enum { STATES_PER_STEP = 1024 };
    for (int i = 0; i < STATES_PER_STEP && coordinator->next_rewound != NULL; i++) {
        check_lost_tails(coordinator, coordinator->next_rewound,
                         lost_tail_of(coordinator, coordinator->next_rewound), now_ms);
        coordinator->next_rewound = coordinator->next_rewound->hh.next;
    }
}

/* The leader loads the state again, as after a lost tail. */
static void replay_records(struct share_coordinator *coordinator, struct entry *entry,
                           const struct share_operation *operation, int64_t now_ms)
{
    struct gaps account = {0};
    if (gaps_read(entry->gaps, &account) &&
        share_gaps_replay(&entry->value, &account, operation->replay_first,
                          operation->replay_end)) {
        truncate_state(&entry->value, INT64_MAX);
        set_gaps(entry, &account);
        stamp(coordinator, entry, now_ms);
    }
    gaps_free(&account);
}

static void run(struct share_coordinator *coordinator, struct share_operation *operation,
                int64_t now_ms)
{
    coordinator->scratch.length = 0;
    share_key_write(&coordinator->scratch, operation->group, operation->topic_id,
                    operation->partition);
    struct view key = buffer_view(&coordinator->scratch);
    struct entry *known = find(coordinator, key);
    struct entry *entry = known != NULL && !known->is_deleted ? known : NULL;
    if (entry != NULL) {
        check_lost_tails(coordinator, entry, lost_tail_of(coordinator, entry), now_ms);
        for (int32_t i = 0; i < operation->tail_count && i <= LOST_TAILS_PER_PARTITION; i++) {
            const struct lost_tail tail = operation->tails[i];
            if (tail.end_offset >= 0 && tail.epoch <= operation->leader_epoch) {
                check_lost_tails(coordinator, entry, tail, now_ms);
            }
        }
    }
    check(coordinator, entry, operation);
    if (operation->error != KAFKA_NONE) {
        return;
    }
    if (operation->api == API_INITIALIZE_SHARE_GROUP_STATE) {
        entry = known != NULL ? known
                              : add(coordinator, key, operation->topic_id, operation->partition);
        initialize(coordinator, entry, operation, now_ms);
        entry->value.lost_tail_epoch = lost_tail_of(coordinator, entry).epoch;
        stamp(coordinator, entry, now_ms);
    } else if (operation->api == API_READ_SHARE_GROUP_STATE_SUMMARY) {
        if (entry != NULL && operation->replay_first < operation->replay_end) {
            replay_records(coordinator, entry, operation, now_ms);
        }
        read_state(entry, operation);
    } else if (entry == NULL) {
        assert(operation->api == API_DELETE_SHARE_GROUP_STATE);
    } else if (operation->api == API_DELETE_SHARE_GROUP_STATE) {
        entry->is_deleted = true;
        mark_dirty(coordinator, entry);
    } else if (operation->api == API_WRITE_SHARE_GROUP_STATE) {
        write_state(&entry->value, operation);
        struct gaps found = {0};
        if (operation->error == KAFKA_NONE) {
            if (gaps_read(operation->gaps, &found)) {
                add_gaps(coordinator, entry, &found);
            }
            stamp(coordinator, entry, now_ms);
        }
    } else {
        if (operation->leader_epoch > entry->value.leader_epoch) {
            entry->value.leader_epoch = operation->leader_epoch;
            stamp(coordinator, entry, now_ms);
        }
        read_state(entry, operation);
    }
}

void share_coordinator_request(struct share_coordinator *coordinator,
                               struct share_operation *operation, int64_t now_ms)
{
    assert(operation->error == KAFKA_NONE);
    if (operation->api == API_PEER_REWIND) {
        operation->has_more = share_coordinator_is_rewinding(coordinator);
    } else {
        assert(operation->group.data != NULL);
        run(coordinator, operation, now_ms);
    }
    operation->batch_id = coordinator->appended_id;
    if (!list_is_empty(&coordinator->dirty)) {
        list_push_back(&coordinator->unflushed, &operation->link);
    } else if (coordinator->committed_id < coordinator->appended_id) {
        list_push_back(&coordinator->waiting, &operation->link);
    } else {
        coordinator->host.respond(coordinator->host.owner, operation);
    }
}

/* Ends a record whose key and value were appended to `bytes` from `key_at` and `value_at` on. */
static void add_lengths(struct buffer *list, const struct buffer *bytes, size_t key_at,
                        size_t value_at)
{
    const struct coordinator_record lengths = {.key.length = value_at - key_at,
                                               .value.length = bytes->length - value_at};
    buffer_append(list, &lengths, sizeof lengths);
}

/* A state and its gaps change in one batch. Returns whether the gaps have a record. */
static bool encode_entry(struct share_coordinator *coordinator, const struct entry *entry,
                         struct buffer *list)
{
    struct buffer *bytes = &coordinator->scratch;
    size_t key_at = bytes->length;
    buffer_append(bytes, entry->key.data, entry->key.length);
    if (!entry->is_deleted) {
        share_value_write(bytes, &entry->value);
    }
    add_lengths(list, bytes, key_at, key_at + entry->key.length);
    if (!(entry->has_new_gaps || (entry->is_deleted && entry->gaps.length > 0)) ||
        !coordinator->host.stores_gaps(coordinator->host.owner)) {
        return false;
    }
    const struct gap_key key = gap_key_of(entry);
    key_at = bytes->length;
    gap_key_write(bytes, &key);
    size_t value_at = bytes->length;
    if (!entry->is_deleted && entry->gaps.length > 0) {
        buffer_append(bytes, entry->gaps.data, entry->gaps.length);
    }
    add_lengths(list, bytes, key_at, value_at);
    return true;
}

/* Appends one batch with as many dirty entries as fit, and at least one. */
static void append_batch(struct share_coordinator *coordinator)
{
    assert(!list_is_empty(&coordinator->dirty));
    size_t limit = coordinator->host.max_batch_bytes(coordinator->host.owner);
    struct buffer *bytes = &coordinator->scratch;
    struct buffer list = {0};
    struct list_link *link;
    bytes->length = 0;
    while ((link = list_first(&coordinator->dirty)) != NULL) {
        struct entry *entry = container_of(link, struct entry, dirty);
        size_t listed = list.length;
        bool has_stored_gaps = encode_entry(coordinator, entry, &list);
        size_t overhead =
            list.length / sizeof(struct coordinator_record) * COORDINATOR_RECORD_OVERHEAD_BYTES;
        if (BATCH_HEADER_BYTES + bytes->length + overhead > limit && listed > 0) {
            list.length = listed;
            break;
        }
        entry->has_new_gaps &= !has_stored_gaps;
        list_remove(link);
        if (entry->is_deleted) {
            drop(coordinator, entry);
        }
    }
    struct coordinator_record *records = (void *)list.data;
    size_t count = list.length / sizeof *records;
    const uint8_t *at = bytes->data;
    for (size_t i = 0; i < count; i++) {
        records[i].key.data = at;
        at += records[i].key.length;
        records[i].value.data = records[i].value.length > 0 ? at : NULL;
        at += records[i].value.length;
    }
    const struct coordinator_batch batch = {.id = ++coordinator->appended_id,
                                            .records = records,
                                            .count = count,
                                            .producer_id = -1,
                                            .producer_epoch = -1};
    coordinator->host.append(coordinator->host.owner, &batch);
    buffer_free(&list);
}

void share_coordinator_flush(void *self)
{
    struct share_coordinator *coordinator = self;
    enum { KEPT_SCRATCH_BYTES = 16 * 1024 };
    while (!list_is_empty(&coordinator->dirty)) {
        append_batch(coordinator);
    }
    struct list_link *link;
    while ((link = list_pop_front(&coordinator->unflushed)) != NULL) {
        container_of(link, struct share_operation, link)->batch_id = coordinator->appended_id;
        list_push_back(&coordinator->waiting, link);
    }
    if (coordinator->scratch.capacity > KEPT_SCRATCH_BYTES) {
        buffer_free(&coordinator->scratch);
    }
}

void share_coordinator_committed(struct share_coordinator *coordinator, uint64_t batch_id)
{
    assert(batch_id > coordinator->committed_id && batch_id <= coordinator->appended_id);
    coordinator->committed_id = batch_id;
    struct list_link *link;
    while ((link = list_first(&coordinator->waiting)) != NULL) {
        struct share_operation *operation = container_of(link, struct share_operation, link);
        if (operation->batch_id > batch_id) {
            break;
        }
        list_remove(link);
        coordinator->host.respond(coordinator->host.owner, operation);
    }
}

bool share_coordinator_next(struct share_coordinator *coordinator, bool is_first,
                            struct share_sample *sample)
{
    const struct entry *entry = is_first ? coordinator->entries : coordinator->next_sampled;
    if (entry == NULL) {
        return false;
    }
    coordinator->next_sampled = entry->hh.next;
    sample->start_offset = entry->is_deleted ? -1 : entry->value.start_offset;
    SHARE_OUTCOMES_COPY(sample->outcomes, entry->value.outcomes);
    return share_key_read(entry->key, &sample->key);
}

static bool is_orphan(const struct share_coordinator *coordinator, const struct entry *entry)
{
    return !coordinator->host.has_partition(coordinator->host.owner, entry->topic_id,
                                            entry->partition);
}

bool share_coordinator_has_orphans(const struct share_coordinator *coordinator)
{
    const struct entry *entry = coordinator->entries;
    while (entry != NULL && !is_orphan(coordinator, entry)) {
        entry = entry->hh.next;
    }
    return entry != NULL;
}

void share_coordinator_delete_topic(struct share_coordinator *coordinator, const struct uuid *id)
{
    for (struct entry *entry = coordinator->entries; entry != NULL; entry = entry->hh.next) {
        if (id != NULL ? uuid_equal(*id, entry->topic_id) : is_orphan(coordinator, entry)) {
            entry->is_deleted = true;
            mark_dirty(coordinator, entry);
        }
    }
}

void *share_coordinator_owner(const struct share_coordinator *self)
{
    return self->host.owner;
}
