/* One write for each of Raft's append and save actions. The writes of a turn share journal
 * operations, which the journal's thread mails back; a failure takes their groups offline. */
#include "broker/replica/core/group_journal.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"
#include "base/planted.h"
#include "broker/replica/caching/held_batches.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/bypass/run_record.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/recovery/group_loss.h"
#include "broker/replica/startup.h"
#include "io/clock.h"
#include "storage/journal/journal.h"

enum { FIRST_QUEUED_RECORDS = 16 };
enum { ENTRY_STATE_BYTES = 256 }; /* an unsynced entry's structs, here and in Raft */

struct group_write {
    struct list_link link;   /* in the turn's writes, its operation's, then the group's held ones */
    struct list_link under_way; /* in the group's, oldest first; groups with peers only */
    uint64_t begun_ms;
    struct group *group;
    struct shard_dir *dir;   /* whose journal takes it */
    enum status status;
    void (*done)(void *context, enum status status); /* may be null */
    void *context;
    struct raft_event after; /* fed to Raft when it is durable; kind 0: nothing */
    size_t backlog_bytes;    /* as counted by the run queue */
    uint64_t cost;           /* likewise; 0: it was not queued */
    int64_t follower_bytes;  /* counted in memory/backlog.h */
    bool is_ordered;         /* it completes after the group's earlier runs */
    bool has_runs;
    bool is_background;      /* of cached entries that are acknowledged already */
    size_t count;
    size_t capacity;
    struct journal_record records[];
};

/* Consecutive writes of one turn. */
struct operation {
    struct journal_op op;
    struct mail mail;
    struct shard *shard;
    enum status status;
    struct list writes;
    struct journal_record records[]; /* the writes own the payloads */
};

static struct group_write *write_new(struct group *group, size_t record_count)
{
    struct group_write *write =
        memory_new_zero(1, sizeof *write + record_count * sizeof write->records[0]);
    write->group = group;
    write->dir = group->dir;
    write->count = record_count;
    write->capacity = record_count;
    group_io_begin(group);
    return write;
}

static void write_free(struct group_write *write)
{
    for (size_t i = 0; i < write->count; i++) {
        if (write->records[i].payload.block != NULL && !planted(PLANT_WRITE_BORROWS)) {
            block_unref(write->records[i].payload.block);
        }
    }
    memory_free(write);
}

static void end_queued(const struct group_write *write)
{
    struct group *group = write->group;
    bool is_durable = write->status == STATUS_OK && !group_is_closed(group);
    run_queue_complete(group, write->cost);
    group->placing.is_writing = group->placing.is_writing && !write->has_runs;
    if (is_durable && write->has_runs) {
        run_queue_seal(group);
    }
    if (is_durable && raft_commit_index(group->raft) > group->applied_index) {
        group_resume(group);
    }
}

static void end_ordered(const struct group_write *write)
{
    struct group *group = write->group;
    const struct journal_record *last = &write->records[write->count - 1];
    group->journal.awaited_writes -= write->is_background ? 0 : 1;
    if (group->cache == NULL || group_is_closed(group)) {
        return;
    }
    if (write->status == STATUS_OK) {
        held_batches_synced(group, last);
    }
    cache_queue_schedule(group->cache);
}

static void complete(struct group_write *write)
{
    struct group *group = write->group;
    if (list_contains(&write->under_way)) {
        list_remove(&write->under_way);
        group->dir->written_ms = clock_monotonic_ms();
    }
    if (write->status != STATUS_OK && write->dir == group->dir) {
        group_fail(group, write->status);
    } else if (write->is_ordered) {
        write->status = group->placing.failure;
    }
    run_queue_count(&write->dir->runs, -(int64_t)write->backlog_bytes);
    memory_usage_add(&write->dir->backlog, -write->follower_bytes);
    if (write->is_ordered) {
        end_ordered(write);
    }
    if (write->cost > 0) {
        end_queued(write);
    }
    if (write->status == STATUS_OK && write->after.kind != 0 && !group_is_closed(group)) {
        group_step(group, &write->after);
    }
    if (write->done != NULL) {
        write->done(write->context, write->status);
    }
    write_free(write);
    group_io_done(group);
}

void group_journal_release(struct group *group)
{
    struct list released;
    struct list_link *link;
    assert(group->placing.runs == 0);
    list_init(&released);
    list_append_all(&released, &group->placing.held);
    while ((link = list_pop_front(&released)) != NULL) {
        complete(container_of(link, struct group_write, link));
    }
}

/* Runs are written at the same time as their references, and either may end first. */
static void operation_ended(struct shard *shard, struct mail *mail)
{
    struct operation *operation = container_of(mail, struct operation, mail);
    struct list_link *link;
    assert(operation->shard == shard);
    while ((link = list_pop_front(&operation->writes)) != NULL) {
        struct group_write *write = container_of(link, struct group_write, link);
        struct placing *placing = &write->group->placing;
        write->status = operation->status;
        bool follows_runs = write->has_runs || (write->is_ordered && placing->is_cached);
        if ((follows_runs && placing->runs > 0) ||
            (write->is_ordered && !list_is_empty(&placing->held))) {
            list_push_back(&placing->held, link);
        } else {
            complete(write);
        }
    }
    memory_free(operation->op.layout);
    memory_free(operation);
}

/* On the journal's thread. */
static void journal_done(struct journal_op *op, enum status status)
{
    struct operation *operation = container_of(op, struct operation, op);
    operation->status = status;
    shard_post_batched(operation->shard, &operation->mail);
}

static size_t journal_bytes(const struct group_write *write)
{
    size_t bytes = write->count * JOURNAL_RECORD_OVERHEAD;
    for (size_t i = 0; i < write->count; i++) {
        bytes += write->records[i].payload.length;
    }
    return bytes;
}

/* Takes the first writes, as many as the journal lays out in one piece. */
static struct operation *operation_new(struct shard *shard, struct list *writes)
{
    size_t count = 0;
    size_t bytes = 0;
    struct list_link *link = list_first(writes);
    for (; link != NULL; link = list_next(writes, link)) {
        const struct group_write *write = container_of(link, struct group_write, link);
        bytes += journal_bytes(write);
        if (count > 0 && bytes > JOURNAL_OP_BYTES) {
            break;
        }
        count += write->count;
    }
    struct operation *operation =
        memory_new(sizeof *operation + count * sizeof(struct journal_record));
    *operation = (struct operation){
        .op = {.records = operation->records, .done = journal_done, .keeps_payloads = true,
               .is_background = true},
        .mail.run = operation_ended,
        .shard = shard};
    list_init(&operation->writes);
    while (operation->op.record_count < count) {
        struct group_write *write = container_of(list_pop_front(writes), struct group_write, link);
        memcpy(operation->records + operation->op.record_count, write->records,
               write->count * sizeof write->records[0]);
        operation->op.record_count += write->count;
        operation->op.is_background = operation->op.is_background && write->is_background;
        list_push_back(&operation->writes, &write->link);
        if (planted(PLANT_ACK_BEFORE_SYNC) && write->after.kind != 0 &&
            !group_is_closed(write->group)) {
            group_step(write->group, &write->after);
        }
    }
    return operation;
}

/* At the end of the turn: all that the turn's requests want written leaves together, so that it
 * goes into one write of the journal and not the first alone into one, the rest into the next. */
static void submit_writes(struct shard *shard, struct shard_dir *dir)
{
    struct list ops;
    list_init(&ops);
    run_queue_dispatch(dir);
    cache_queue_dispatch(dir);
    while (!list_is_empty(&dir->writes)) {
        struct operation *operation = operation_new(shard, &dir->writes);
        if (dir->journal != NULL) {
            journal_op_lay_out(&operation->op);
            list_push_back(&ops, &operation->op.link);
        } else {
            journal_done(&operation->op, STATUS_CLOSED); /* the process ends */
        }
    }
    if (!list_is_empty(&ops)) {
        journal_submit_all(dir->journal, &ops);
    }
}

void group_journal_submit(struct shard_task *task)
{
    struct replicas *replicas = container_of(task, struct replicas, submit);
    for (int i = 0; i < replicas->dir_count; i++) {
        submit_writes(replicas->shard, &replicas->dirs[i]);
    }
}

static void enqueue(struct group_write *write)
{
    struct replicas *replicas = write->group->shard->replicas;
    assert(write->count > 0);
    list_push_back(&write->dir->writes, &write->link);
    shard_defer(write->group->shard, &replicas->submit);
}

/* A group's records keep their order, so its queued entries go first. */
static void submit(struct group_write *write)
{
    struct group *group = write->group;
    if (!write->is_background) {
        write_cache_drain(group);
        group->journal.awaited_writes++;
    }
    group_journal_dispatch(group, SIZE_MAX);
    if (group_is_replicated(group)) {
        write->begun_ms = write->cost > 0 ? write->begun_ms : clock_monotonic_ms();
        list_push_back(&group->journal.writes, &write->under_way);
    }
    write->is_ordered = true;
    enqueue(write);
}

void group_journal_dispatch(struct group *group, size_t min_run_bytes)
{
    struct placing *placing = &group->placing;
    struct group_write *write = placing->queued;
    if (write == NULL) {
        return;
    }
    if (min_run_bytes != SIZE_MAX && placing_is_possible(group)) {
        write->count = placing_begin(group, write->records, write->count, min_run_bytes);
        write->has_runs = placing->is_writing;
    }
    write->begun_ms = placing->first_queued_us / 1000;
    write->cost =
        run_queue_remove(group, write->has_runs ? placing->runs : 0, journal_bytes(write));
    placing->queued = NULL;
    placing->queued_bytes = 0;
    submit(write);
}

void group_journal_seal(struct group *group)
{
    assert((!group->placing.is_writing || group->placing.is_cached) && !group_is_closed(group));
    struct group_write *write = write_new(group, 1);
    write->records[0] =
        (struct journal_record){.kind = JOURNAL_ENTRY, .tag = RUN_TAG_UNSEALED, .group = group->id};
    enqueue(write);
}

/* Joins an append to the group's queued entries. */
static void queue(struct group_write *write)
{
    struct group *group = write->group;
    struct placing *placing = &group->placing;
    struct group_write *queued = placing->queued;
    if (queued != NULL && (queued->after.persisted.term != write->after.persisted.term ||
                           queued->after.persisted.index + 1 != write->records[0].index)) {
        group_journal_dispatch(group, SIZE_MAX);
        queued = NULL;
    }
    placing->queued_bytes += journal_bytes(write);
    if (queued == NULL) {
        placing->queued = write;
        placing->queued_from = write->records[0].index;
    } else {
        size_t count = queued->count + write->count;
        if (count > queued->capacity) {
            queued->capacity = count < FIRST_QUEUED_RECORDS ? FIRST_QUEUED_RECORDS : 2 * count;
            queued = memory_resize(queued, 1,
                                   sizeof *queued + queued->capacity * sizeof queued->records[0]);
        }
        memcpy(queued->records + queued->count, write->records,
               write->count * sizeof write->records[0]);
        queued->count = count;
        queued->after = write->after;
        queued->backlog_bytes += write->backlog_bytes;
        queued->follower_bytes += write->follower_bytes;
        placing->queued = queued;
        memory_free(write);
        group_io_done(group);
    }
    run_queue_add(group);
}

void group_journal_set_turn(struct group *group, uint32_t turn)
{
    group->journal.turn = turn;
}

uint64_t group_journal_oldest_ms(const struct group *group)
{
    struct list_link *link = list_first(&group->journal.writes);
    return link == NULL ? UINT64_MAX : container_of(link, struct group_write, under_way)->begun_ms;
}

/* Entries first..last of the window. */
static void fill(struct group_write *write, enum journal_kind kind, uint64_t first, uint64_t last)
{
    const struct group *group = write->group;
    assert(last + 1 - first <= write->count);
    for (uint64_t index = first; index <= last; index++) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        write->records[index - first] = (struct journal_record){
            .kind = kind,
            .entry_kind = entry->kind,
            .group = group->id,
            .term = entry->term,
            .index = entry->index,
            .payload = entry->payload,
        };
        if (entry->payload.block != NULL && !planted(PLANT_WRITE_BORROWS)) {
            block_ref(entry->payload.block); /* Raft may drop the entry within this turn */
        }
    }
}

void group_journal_append(struct group *group, uint64_t first, uint64_t last, uint64_t term)
{
    assert(first <= last);
    if (write_cache_append(group, first, last, term)) {
        return;
    }
    write_cache_drain(group);
    struct group_write *write = write_new(group, last - first + 1);
    fill(write, JOURNAL_ENTRY, first, last);
    write->after.kind = RAFT_EVENT_PERSISTED;
    write->after.persisted.term = term;
    write->after.persisted.index = last;
    size_t max_bytes = 0;
    for (size_t i = 0; i < write->count; i++) {
        size_t bytes = write->records[i].payload.length;
        write->backlog_bytes += bytes >= group->dir->runs.min_batch_bytes ? bytes : 0;
        max_bytes = bytes > max_bytes ? bytes : max_bytes;
    }
    run_queue_count(&group->dir->runs, (int64_t)write->backlog_bytes);
    if (raft_role(group->raft) != RAFT_LEADER) {
        write->follower_bytes = (int64_t)(journal_bytes(write) + write->count * ENTRY_STATE_BYTES);
        memory_usage_add(&group->dir->backlog, write->follower_bytes);
    }
    if (run_queue_takes(group, max_bytes)) {
        queue(write);
    } else {
        submit(write);
    }
}

void group_journal_write_entries(struct group *group, const struct group_entries *entries)
{
    struct group_write *write = write_new(group, entries->count);
    for (size_t i = 0; i < entries->count; i++) {
        write->records[i] = entries->records[i];
        if (!planted(PLANT_WRITE_BORROWS)) {
            block_ref(write->records[i].payload.block);
        }
    }
    write->after = entries->after;
    write->is_background = entries->is_background;
    write->done = entries->done;
    write->context = entries->context;
    submit(write);
}

static void copied(void *context, enum status status)
{
    struct group *group = context;
    assert(group->journal.is_copying);
    group->journal.is_copying = false;
    if (status == STATUS_OK && !group_is_closed(group)) { /* a failure has failed the group */
        placing_drop(group, 0);
        placing_release(group, UINT64_MAX); /* a recovered log is ahead of the applied index */
    }
}

void group_journal_copy(struct group *group)
{
    uint64_t first = group->applied_index + 1;
    uint64_t last = raft_last_index(group->raft);
    assert(first <= last && !group->journal.is_copying);
    if (planted(PLANT_COPY_LACKS_LAST)) {
        last--;
    }
    size_t count = last + 1 - first;
    struct group_write *write = write_new(group, count + 1);
    fill(write, JOURNAL_COPY, first, last);
    write->records[count] = (struct journal_record){.kind = JOURNAL_COPIED, .group = group->id};
    write->done = copied;
    write->context = group;
    group->journal.is_copying = true;
    submit(write);
}

/* Term, vote, how much of a loss has been made up for, and the turn. */
static struct journal_record hard_state(struct group *group, uint64_t term, int32_t voted_for)
{
    struct journal_record record = {
        .kind = JOURNAL_VOTE, .group = group->id, .term = term, .voted_for = voted_for};
    if (group->checkpoint.marked_index > 0 || group->checkpoint.is_from_catch_up) {
        record.entry_kind = JOURNAL_VOTE_CHECKPOINTED;
    }
    group_loss_fill(group, &record);
    write_cache_fill_vote(group, &record);
    record.tag |= group->journal.turn << BOOT_TURN_SHIFT;
    return record;
}

void group_journal_save_loss(struct group *group, bool anew,
                             void (*done)(void *context, enum status status), void *context)
{
    struct group_write *write = write_new(group, 1);
    write->records[0] = hard_state(group, raft_term(group->raft), raft_voted_for(group->raft));
    write->records[0].kind = anew ? JOURNAL_ANEW : JOURNAL_VOTE;
    write->done = done;
    write->context = context;
    submit(write);
}

void group_journal_return(struct group *group, const struct journal_record *records, size_t count,
                          void (*done)(void *context, enum status status), void *context)
{
    struct group_write *write = write_new(group, count + 2);
    uint64_t term = raft_term(group->raft);
    int32_t voted_for = raft_voted_for(group->raft);
    write->records[0] = hard_state(group, term, voted_for);
    write->records[0].kind = JOURNAL_ANEW;
    for (size_t i = 0; i < count; i++) {
        write->records[i + 1] = records[i];
        if (records[i].payload.block != NULL && !planted(PLANT_WRITE_BORROWS)) {
            block_ref(records[i].payload.block);
        }
    }
    group->journal.turn++;
    write->records[count + 1] = hard_state(group, term, voted_for);
    write->done = done;
    write->context = context;
    submit(write);
}

void group_journal_save(struct group *group, uint64_t term, int32_t voted_for)
{
    struct group_write *write = write_new(group, 1);
    write->records[0] = hard_state(group, term, voted_for);
    write->after.kind = RAFT_EVENT_SAVED;
    write->after.saved.term = term;
    write->after.saved.voted_for = voted_for;
    if (planted(PLANT_VOTE_NOT_SAVED)) {
        write->records[0].voted_for = RAFT_NO_NODE;
        write->records[0].term = 0;
    }
    submit(write);
}

static void places_truncated(void *context, enum status status)
{
    struct group *group = context;
    assert(group->placing.truncations > 0);
    if (status == STATUS_OK && --group->placing.truncations == 0 && !group_is_closed(group)) {
        placing_drop(group, group->placing.truncated_from);
        group_resume(group);
    }
}

static struct group_write *truncation_new(struct group *group, uint64_t index)
{
    struct group_write *write = write_new(group, 1);
    write->records[0] =
        (struct journal_record){.kind = JOURNAL_TRUNCATE, .group = group->id, .index = index};
    return write;
}

void group_journal_truncate_places(struct group *group, uint64_t index)
{
    struct group_write *write = truncation_new(group, index);
    struct placing *placing = &group->placing;
    bool is_lowest = placing->truncations++ == 0 || index < placing->truncated_from;
    placing->truncated_from = is_lowest ? index : placing->truncated_from;
    write->done = places_truncated;
    write->context = group;
    submit(write);
}

void group_journal_truncate(struct group *group, uint64_t index)
{
    if (placing_exists(group, index)) {
        group_journal_truncate_places(group, index);
    } else {
        submit(truncation_new(group, index));
    }
}

void group_journal_forget(struct group *carrier, struct shard_dir *dir, const uint64_t *ids,
                          size_t count, void (*done)(void *context, enum status status),
                          void *context)
{
    struct group_write *write = write_new(carrier, count);
    assert(count > 0);
    write->dir = dir;
    write->done = done;
    write->context = context;
    for (size_t i = 0; i < count; i++) {
        write->records[i] = (struct journal_record){.kind = JOURNAL_FORGET, .group = ids[i]};
    }
    enqueue(write); /* not held: one of those groups may come back and write */
}
