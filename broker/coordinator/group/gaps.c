/* The table of accounts, and the rules that turn a check into gaps.
 *
 * - A consumer may have fetched records before they were deleted, so an offset below the log
 *   start is no gap by itself while the group has members.
 * - A lost offset leaves a gap up to the log's end, which may be empty. The group's next commit
 *   moves its end to where the group started again.
 * - A reset is SeekGroup, an OffsetCommit with the tag isReset, or one without a generation and
 *   a leader epoch, from a client that has not fetched the partition. */
#include "broker/coordinator/group/gaps.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/added_partitions.h"
#include "broker/coordinator/group/answers.h"
#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"
#include "messages/steering.h"

enum {
    MAX_GAPS = 32, /* of an account */
    /* Of a coordinator. An offset may have gone for lack of memory, so it gets less room. */
    MAX_ACCOUNTS = 2048,
    MAX_ACCOUNTS_FOR_LOST_OFFSETS = 256,
    MAX_ACCOUNTS_FOR_PLACES = 128,
    RECORDS_PER_BATCH = 64,
    READING_MS =
        30000, /* a consumer without a membership runs if it has fetched within this time */
};

static const int64_t IDLE_MS = 7LL * 24 * 3600 * 1000;
static const int64_t UNUSED_MS = 90LL * 24 * 3600 * 1000;

struct gap_entry {
    UT_hash_handle hh;
    struct view key;   /* owned */
    struct view value; /* owned; null until its tombstone is emitted */
    struct list_link dirty;
};

/* ---- The table ------------------------------------------------------------------------------ */

static struct gap_entry *find(const struct gap_accounts *accounts, struct view key)
{
    struct gap_entry *entry;
    HASH_FIND(hh, accounts->entries, key.data, key.length, entry);
    return entry;
}

static struct gap_entry *entry_of(const struct coordinator *coordinator, const struct gap_key *key)
{
    if (coordinator->gaps.entries == NULL) {
        return NULL;
    }
    struct buffer bytes = {0};
    gap_key_write(&bytes, key);
    struct gap_entry *entry = find(&coordinator->gaps, buffer_view(&bytes));
    buffer_free(&bytes);
    return entry;
}

static void drop(struct gap_accounts *accounts, struct gap_entry *entry)
{
    assert(accounts->entries != NULL);
    assert((entry == accounts->entries) == (entry->hh.prev == NULL));
    HASH_DEL(accounts->entries, entry);
    list_unlink(&entry->dirty);
    coordinator_text_free(&entry->key);
    coordinator_text_free(&entry->value);
    state_free(entry);
}

static struct gap_entry *put(struct gap_accounts *accounts, struct view key, struct view value)
{
    struct gap_entry *old = find(accounts, key);
    struct gap_entry *entry = state_new(1, sizeof *entry);
    entry->key = coordinator_text_copy(key);
    entry->value = coordinator_text_copy(value.length > 0 ? value : VIEW_NULL);
    if (old != NULL) {
        drop(accounts, old);
    }
    HASH_ADD_KEYPTR(hh, accounts->entries, entry->key.data, entry->key.length, entry);
    return entry;
}

static void delete_entry(struct gap_accounts *accounts, struct gap_entry *entry)
{
    coordinator_text_free(&entry->value);
    list_push_back_once(&accounts->dirty, &entry->dirty);
}

static void store(struct gap_accounts *accounts, const struct gap_key *key, const struct gaps *gaps)
{
    struct buffer bytes = {0};
    gap_key_write(&bytes, key);
    size_t key_length = bytes.length;
    gaps_write(&bytes, gaps);
    struct gap_entry *entry =
        put(accounts, (struct view){bytes.data, key_length},
            (struct view){bytes.data + key_length, bytes.length - key_length});
    list_push_back(&accounts->dirty, &entry->dirty);
    buffer_free(&bytes);
    entry = accounts->entries;
    for (size_t n = HASH_COUNT(accounts->entries); n > MAX_ACCOUNTS; n--, entry = entry->hh.next) {
        delete_entry(accounts, entry);
    }
}

bool gaps_replay(struct coordinator *coordinator, struct view key, struct view value)
{
    struct gap_key fields;
    if (!gap_key_read(key, &fields)) {
        return false;
    }
    struct gap_entry *entry = put(&coordinator->gaps, key, value);
    if (entry->value.data == NULL) {
        drop(&coordinator->gaps, entry);
    }
    return true;
}

bool gaps_exist(const struct coordinator *coordinator, const struct gap_key *key)
{
    return entry_of(coordinator, key) != NULL;
}

void gaps_delete(struct coordinator *coordinator, const struct gap_key *key)
{
    struct gap_entry *entry = entry_of(coordinator, key);
    if (entry != NULL) {
        delete_entry(&coordinator->gaps, entry);
    }
}

static struct gap_key key_of(const struct gap_entry *entry)
{
    struct gap_key key;
    bool is_read = gap_key_read(entry->key, &key);
    assert(is_read);
    (void)is_read;
    return key;
}

static bool is_unused(const struct coordinator *coordinator, const struct gap_entry *entry)
{
    const struct gap_key key = key_of(entry);
    struct coordinator_topic topic;
    struct gaps gaps = {0};
    bool is_old = gaps_read(entry->value, &gaps);
    for (int32_t i = 0; i < gaps.count; i++) {
        is_old &= gaps.items[i].time_ms < coordinator->now_ms - UNUSED_MS;
    }
    gaps_free(&gaps);
    return is_old && !(modern_topic_by_id(coordinator->modern, key.topic_id, &topic) &&
                       offset_store_find(offset_store_group(&coordinator->store, key.group_id),
                                         topic.name, key.partition, NULL));
}

void gaps_delete_unused(struct coordinator *coordinator, const struct uuid *topic_id)
{
    for (struct gap_entry *at = coordinator->gaps.entries; at != NULL; at = at->hh.next) {
        if (topic_id != NULL ? uuid_equal(key_of(at).topic_id, *topic_id)
                             : is_unused(coordinator, at)) {
            delete_entry(&coordinator->gaps, at);
        }
    }
}

/* Below format level 11 the accounts are only in memory, and stay dirty. */
void gaps_flush(struct coordinator *coordinator)
{
    struct gap_accounts *accounts = &coordinator->gaps;
    while (!list_is_empty(&accounts->dirty) &&
           coordinator->host.stores_gaps(coordinator->host.owner)) {
        struct batch *batch = coordinator_batch_new(BATCH_GAPS, VIEW_NULL);
        while (batch->count < RECORDS_PER_BATCH && !list_is_empty(&accounts->dirty)) {
            struct gap_entry *entry =
                container_of(list_pop_front(&accounts->dirty), struct gap_entry, dirty);
            coordinator_batch_put_record(batch, entry->key, entry->value);
            if (entry->value.data == NULL) {
                drop(accounts, entry);
            }
        }
        (void)coordinator_emit(coordinator, batch);
    }
    while (HASH_COUNT(accounts->entries) > MAX_ACCOUNTS) {
        drop(accounts, accounts->entries);
    }
}

void gaps_free_accounts(struct gap_accounts *accounts)
{
    while (accounts->entries != NULL) {
        drop(accounts, accounts->entries);
    }
}

static bool is_writing(const struct coordinator *coordinator)
{
    for (struct list_link *link = list_first(&coordinator->batches); link != NULL;
         link = list_next(&coordinator->batches, link)) {
        if (container_of(link, struct batch, link)->kind == BATCH_GAPS) {
            return true;
        }
    }
    return false;
}

void gaps_handle_describe(const struct request_context *request, const void *message)
{
    const struct describe_gaps_request *in = message;
    struct coordinator *coordinator = request->coordinator;
    const struct coordinator_host *host = &coordinator->host;
    struct arena *arena = request->context->arena;
    struct describe_gaps_response response = {0};
    int32_t count = (int32_t)HASH_COUNT(coordinator->gaps.entries);
    int32_t room;
    response.accounts =
        coordinator_answer_list(arena, (size_t)count, &describe_gaps_response_account_default,
                                sizeof *response.accounts, &room);
    response.error_code = room == count ? KAFKA_NONE : KAFKA_UNKNOWN_SERVER_ERROR;
    coordinator->in_host = true;
    for (const struct gap_entry *at = coordinator->gaps.entries; at != NULL && room == count;
         at = at->hh.next) {
        const struct gap_key key = key_of(at);
        struct coordinator_topic topic;
        if (at->value.data != NULL && view_equal(key.group_id, in->group_id) &&
            host->find_topic(host->owner, request->context->token, request->api, VIEW_NULL,
                             key.topic_id, &topic) == KAFKA_NONE) {
            response.accounts[response.accounts_count++] = (struct describe_gaps_response_account){
                topic.name, key.partition, coordinator_answer_text(arena, at->value)};
        }
    }
    response.is_checking =
        (host->checks_gaps != NULL && host->checks_gaps(host->owner, in->group_id, in->checks)) ||
        is_writing(coordinator);
    coordinator->in_host = false;
    coordinator_answer(coordinator, request->context->token, request->api, &response);
}

/* ---- The rules ------------------------------------------------------------------------------ */

struct judging {
    struct coordinator *coordinator;
    const struct gap_check *check;
    const struct describe_ages_response_age *age;
    struct consumer_group *group; /* null: it has expired */
    size_t member_count;
    int64_t *members; /* their reader ids */
    struct deletions deletions;
    struct gaps found;
};

static bool is_of_group(const struct judging *judging, int64_t reader)
{
    for (size_t i = 0; i < judging->member_count; i++) {
        if (judging->members[i] == reader) {
            return true;
        }
    }
    return reader == judging->check->reader ||
           (judging->group != NULL && reader == judging->group->assigned_reader);
}

/* Of the group's consumers, the one that has fetched last; null: none is known. */
static const struct describe_ages_response_reader *last_reader(const struct judging *judging)
{
    const struct describe_ages_response_reader *last = NULL;
    for (int32_t i = 0; i < judging->age->readers_count; i++) {
        const struct describe_ages_response_reader *at = &judging->age->readers[i];
        if (is_of_group(judging, at->id) && (last == NULL || at->fetched_ms < last->fetched_ms)) {
            last = at;
        }
    }
    return last;
}

/* The group has passed over [first, end). What is below `start` was deleted before that. */
static void add_passed(struct judging *judging, int64_t first, int64_t start, int64_t end,
                       enum gap_cause cause)
{
    int64_t now_ms = judging->coordinator->now_ms;
    gaps_add_deleted(&judging->found, &judging->deletions, first, min_i64(start, end), now_ms);
    gaps_add(&judging->found,
             (struct GAP){max_i64(first, start), end, now_ms, (int8_t)cause,
                          .actor = cause == GAP_RESET ? judging->check->actor : VIEW_NULL});
}

/* An admin tool's commit looks like that of a consumer without a membership. It counts as a reset
 * if the group has had members, and the client has not fetched from the partition. */
static bool is_reset(const struct judging *judging)
{
    const struct gap_check *check = judging->check;
    if (check->event != GAP_EVENT_OUTSIDER) {
        return check->event == GAP_EVENT_RESET;
    }
    for (int32_t i = 0; i < judging->age->readers_count; i++) {
        if (judging->age->readers[i].id == check->reader) {
            return false;
        }
    }
    return coordinator_has_had_members(judging->coordinator, check->key.group_id);
}

/* Another group's consumer may have the same reader id, but its loss lies below this group's
 * offset. */
static void add_rejected_fetches(struct judging *judging)
{
    const struct describe_ages_response_age *age = judging->age;
    for (int32_t i = 0; i < age->readers_count; i++) {
        const struct describe_ages_response_reader *reader = &age->readers[i];
        if (reader->lost_ms != INT64_MAX && reader->lost_offset >= judging->check->previous &&
            is_of_group(judging, reader->id)) {
            int64_t end = max_i64(reader->lost_end, reader->resumed_offset);
            add_passed(judging, reader->lost_offset,
                       end > age->log_start_offset ? reader->lost_end : end, end, GAP_CLIENT_RESET);
        }
    }
}

/* The group's next record is deleted. A consumer that runs may have fetched it before. */
static void add_overrun(struct judging *judging, int64_t committed)
{
    const struct describe_ages_response_reader *reader = last_reader(judging);
    int64_t start = judging->age->log_start_offset;
    bool reads_alone = reader != NULL && reader->fetched_ms < READING_MS &&
                       judging->group != NULL && reader->id == judging->group->assigned_reader;
    if (judging->member_count == 0 && !reads_alone) {
        add_passed(judging, committed, start, start, GAP_DELETED);
    } else if (reader != NULL && reader->first_offset >= 0) {
        add_passed(judging, max_i64(committed, reader->position), start, start, GAP_DELETED);
    }
}

/* The first commit after the offset was lost. The gap ends where the group has started again. */
static bool end_lost_offset(struct judging *judging, struct gaps *account, bool is_by_reset)
{
    const struct describe_ages_response_reader *reader = last_reader(judging);
    int64_t resumed = judging->check->offset;
    const struct GAP *lost = NULL;
    for (int32_t i = 0; i < account->count; i++) {
        lost = GAPS_OF_LOST_OFFSETS >> account->items[i].cause & 1 ? &account->items[i] : lost;
    }
    if (lost == NULL || (!is_by_reset && (reader == NULL || reader->first_offset < 0))) {
        return false;
    }
    resumed = is_by_reset ? resumed : min_i64(resumed, reader->first_offset);
    if (resumed > lost->first) {
        add_passed(judging, lost->first, judging->age->log_start_offset, resumed,
                   (enum gap_cause)lost->cause);
    }
    return gaps_remove(account, GAPS_OF_LOST_OFFSETS, lost->first, INT64_MAX);
}

/* Finds the new gaps, and removes those that the group has returned to. Returns whether it has. */
static bool apply_rules(struct judging *judging, struct gaps *account, int64_t committed)
{
    const struct gap_check *check = judging->check;
    int64_t start = judging->age->log_start_offset;
    int64_t end = judging->age->log_end_offset;
    if (check->event == GAP_EVENT_EXPIRY || check->event == GAP_EVENT_EVICTION) {
        add_passed(judging, check->previous, start, max_i64(end, check->previous),
                   check->event == GAP_EVENT_EXPIRY ? GAP_EXPIRED_OFFSET : GAP_EVICTED_OFFSET);
        return false;
    }
    bool is_by_reset = is_reset(judging);
    bool has_removed = false;
    if (check->event != GAP_EVENT_NONE && judging->group != NULL) {
        bool is_assigned = check->event != GAP_EVENT_COMMIT && !is_by_reset;
        judging->group->assigned_reader = is_assigned ? check->reader : 0;
    }
    if (check->previous < 0) {
        has_removed = end_lost_offset(judging, account, is_by_reset);
    } else if (is_by_reset && check->offset > check->previous) {
        add_passed(judging, check->previous, start, min_i64(check->offset, end), GAP_RESET);
    } else if (check->previous < start) {
        add_rejected_fetches(judging);
    }
    if (check->offset < check->previous) {
        has_removed = gaps_remove(account, GAPS_ALL, max_i64(check->offset, start), INT64_MAX);
    }
    if (committed >= 0 && committed < start) {
        add_overrun(judging, committed);
    }
    return has_removed;
}

static bool has_room(const struct judging *judging)
{
    const struct gap_check *check = judging->check;
    size_t count = HASH_COUNT(judging->coordinator->gaps.entries);
    if (check->event != GAP_EVENT_EXPIRY && check->event != GAP_EVENT_EVICTION) {
        return true;
    }
    return count < (check->previous < judging->age->log_end_offset ? MAX_ACCOUNTS_FOR_LOST_OFFSETS
                                                                   : MAX_ACCOUNTS_FOR_PLACES);
}

/* In an added partition the group is at 0, as of its first other offset. */
static bool find_offset(const struct coordinator *coordinator, const struct stored_group *stored,
                        const struct gap_check *check, struct coordinator_offset *found)
{
    const struct stored_topic *topic =
        stored != NULL ? offset_store_topic(stored, check->topic) : NULL;
    int32_t partition = check->key.partition;
    if (topic != NULL &&
        added_partitions_next(coordinator, stored->id, topic, partition) == partition) {
        *found = offset_store_value(topic, 0);
        found->offset = 0;
        return true;
    }
    return offset_store_find(stored, check->topic, partition, found);
}

void gaps_judge(struct coordinator *coordinator, const struct gap_check *check,
                const struct describe_ages_response_age *age, int64_t now_ms)
{
    assert(coordinator->active && !coordinator->in_host && age->deletions_count <= DELETIONS_MAX);
    coordinator->now_ms = max_i64(coordinator->now_ms, now_ms);
    struct judging judging = {
        coordinator, check, age, coordinator_group(coordinator, check->key.group_id),
        .deletions = {.count = age->deletions_count, .has_markers = age->has_markers}};
    for (int32_t i = 0; i < age->deletions_count; i++) {
        judging.deletions.items[i] =
            (struct deletion){age->deletions[i].end, age->deletions[i].cause};
    }
    const struct stored_group *stored =
        coordinator_stored_group(coordinator, check->key.group_id, &judging.member_count);
    struct coordinator_offset current = {.offset = -1, .commit_timestamp_ms = INT64_MIN};
    bool is_dropped = check->event == GAP_EVENT_EXPIRY || check->event == GAP_EVENT_EVICTION;
    if (!find_offset(coordinator, stored, check, &current) && !is_dropped) {
        return;
    }
    /* As a rule the group is within its log, and its members do not matter. */
    if (check->previous >= age->log_start_offset && current.offset >= age->log_start_offset) {
        judging.member_count = 0;
    } else if (judging.member_count > 0) {
        judging.members = memory_new_zero(judging.member_count, sizeof *judging.members);
        coordinator_group_readers(coordinator, check->key.group_id, judging.members);
    }
    const struct gap_entry *entry = entry_of(coordinator, &check->key);
    struct gaps account = {0};
    bool is_readable = entry == NULL || gaps_read(entry->value, &account);
    bool has_changed = is_readable && apply_rules(&judging, &account, current.offset);
    for (int32_t i = 0; i < judging.found.count; i++) {
        const struct GAP *gap = &judging.found.items[i];
        int64_t added = gaps_add(&account, *gap);
        has_changed |= added > 0 || is_dropped;
        if (added > 0) {
            bool is_idle = current.commit_timestamp_ms < coordinator->now_ms - IDLE_MS &&
                           judging.member_count == 0;
            coordinator->host.gap_found(coordinator->host.owner, &check->key, gap, added, is_idle);
        }
    }
    if (has_changed && (entry != NULL || has_room(&judging))) {
        gaps_limit(&account, MAX_GAPS);
        store(&coordinator->gaps, &check->key, &account);
    }
    gaps_free(&account);
    gaps_free(&judging.found);
    memory_free(judging.members);
}
