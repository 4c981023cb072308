/* One journal operation for each of Raft's append and save actions. The journal's thread ends an
 * operation by mailing it to the group's shard; a failure takes the group offline there. */
#include "broker/replica/group_journal.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/planted.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/recovery/group_loss.h"
#include "broker/replica/group_members.h"
#include "broker/replica/replicas.h"
#include "io/clock.h"
#include "storage/journal/journal.h"

struct group_write {
    struct journal_op op;
    struct list_link link;   /* in the group's held writes, then the shard's of this turn */
    struct list_link under_way; /* in the group's, oldest first; groups with peers only */
    uint64_t begun_ms;
    struct mail mail;
    struct group *group;
    struct shard_dir *dir;   /* whose journal takes it */
    enum status status;
    void (*done)(void *context, enum status status); /* may be null */
    void *context;
    struct raft_event after; /* fed to Raft when it is durable; kind 0: nothing */
    struct slice *references; /* for each record, of its placed batch; null: none is placed */
    struct journal_record records[];
};

static struct group_write *write_new(struct group *group, size_t record_count)
{
    struct group_write *write =
        memory_new_zero(1, sizeof *write + record_count * sizeof write->records[0]);
    write->group = group;
    write->dir = group->dir;
    write->op.records = write->records;
    write->op.record_count = record_count;
    group->io_pending++;
    return write;
}

static void write_free(struct group_write *write)
{
    for (size_t i = 0; i < write->op.record_count; i++) {
        if (write->records[i].payload.block != NULL && !planted(PLANT_WRITE_BORROWS)) {
            block_unref(write->records[i].payload.block);
        }
    }
    memory_free(write);
}

static void write_ended(struct shard *shard, struct mail *mail)
{
    (void)shard;
    struct group_write *write = container_of(mail, struct group_write, mail);
    struct group *group = write->group;
    if (list_contains(&write->under_way)) {
        list_remove(&write->under_way);
        group->shard->replicas->written_ms = clock_monotonic_ms();
    }
    if (write->status != STATUS_OK && write->dir == group->dir) {
        group_fail(group, write->status);
    } else if (write->after.kind != 0 && !group->closed) {
        group_step(group, &write->after);
    }
    if (write->done != NULL) {
        write->done(write->context, write->status);
    }
    write_free(write);
    group_io_done(group);
}

/* On the journal's thread. */
static void journal_done(struct journal_op *op, enum status status)
{
    struct group_write *write = container_of(op, struct group_write, op);
    write->status = status;
    write->mail.run = write_ended;
    shard_post_batched(write->group->shard, &write->mail);
}

/* At the end of the turn: all that the turn's requests want written leaves together, so that it
 * goes into one write of the journal and not the first alone into one, the rest into the next. */
static void submit_writes(struct shard_dir *dir)
{
    struct list_link *link;
    struct list ops;
    list_init(&ops);
    while ((link = list_pop_front(&dir->writes)) != NULL) {
        struct group_write *write = container_of(link, struct group_write, link);
        if (planted(PLANT_ACK_BEFORE_SYNC) && write->after.kind != 0 && !write->group->closed) {
            group_step(write->group, &write->after);
        }
        if (dir->journal != NULL) {
            list_push_back(&ops, &write->op.link);
        } else {
            journal_done(&write->op, STATUS_CLOSED); /* the process ends */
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
        submit_writes(&replicas->dirs[i]);
    }
}

static void enqueue(struct group_write *write)
{
    struct replicas *replicas = write->group->shard->replicas;
    assert(write->references == NULL);
    write->op.done = journal_done;
    list_push_back(&write->dir->writes, &write->link);
    shard_defer(write->group->shard, &replicas->submit);
}

/* A reference reaches the journal after its batch is durable, and a group's records keep their
 * order. */
static void submit(struct group_write *write)
{
    struct group *group = write->group;
    if (group_is_replicated(group)) {
        write->begun_ms = clock_monotonic_ms();
        list_push_back(&group->writes, &write->under_way);
    }
    if (write->references != NULL || !list_is_empty(&group->placing.held)) {
        list_push_back(&group->placing.held, &write->link);
    } else {
        enqueue(write);
    }
}

static bool waits_for_places(const struct group_write *write)
{
    for (size_t i = 0; write->references != NULL && i < write->op.record_count; i++) {
        if (write->references[i].block != NULL &&
            placing_is_writing(write->group, slice_view(write->references[i]),
                               write->records[i].index)) {
            return true;
        }
    }
    return false;
}

static void take_references(struct group_write *write, bool are_used)
{
    for (size_t i = 0; write->references != NULL && i < write->op.record_count; i++) {
        struct slice unused = write->references[i];
        if (unused.block != NULL && are_used) {
            unused = write->records[i].payload;
            write->records[i].payload = write->references[i];
            write->records[i].tag = PLACED_TAG;
        }
        block_unref(unused.block);
    }
    free(write->references);
    write->references = NULL;
}

void group_journal_release(struct group *group, bool trusts_places)
{
    struct list_link *link;
    while ((link = list_first(&group->placing.held)) != NULL) {
        struct group_write *write = container_of(link, struct group_write, link);
        if (trusts_places && waits_for_places(write)) {
            return;
        }
        list_remove(link);
        take_references(write, trusts_places);
        enqueue(write);
    }
}

static void place_large_batches(struct group_write *write)
{
    struct group *group = write->group;
    for (size_t i = 0; i < write->op.record_count; i++) {
        if (write->records[i].payload.length < group->shard->replicas->placed_from_bytes) {
            continue;
        }
        struct slice reference =
            placing_begin(group, raft_entry_at(group->raft, write->records[i].index));
        if (reference.block != NULL && write->references == NULL) {
            write->references = memory_new_zero(write->op.record_count, sizeof reference);
        }
        if (reference.block != NULL) {
            write->references[i] = reference;
        }
    }
}

uint64_t group_journal_oldest_ms(const struct group *group)
{
    struct list_link *link = list_first(&group->writes);
    return link == NULL ? UINT64_MAX : container_of(link, struct group_write, under_way)->begun_ms;
}

/* Entries first..last of the window. */
static void fill(struct group_write *write, enum journal_kind kind, uint64_t first, uint64_t last)
{
    const struct group *group = write->group;
    assert(last + 1 - first <= write->op.record_count);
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
    struct group_write *write = write_new(group, last - first + 1);
    fill(write, JOURNAL_ENTRY, first, last);
    place_large_batches(write);
    write->after.kind = RAFT_EVENT_PERSISTED;
    write->after.persisted.term = term;
    write->after.persisted.index = last;
    submit(write);
}

static void copied(void *context, enum status status)
{
    struct group *group = context;
    assert(group->copying);
    group->copying = false;
    if (status == STATUS_OK && !group->closed) { /* a failure has taken the group offline */
        placing_drop(group, 0);
        placing_release(group, UINT64_MAX); /* a recovered log is ahead of the applied index */
    }
}

void group_journal_copy(struct group *group)
{
    uint64_t first = group->applied_index + 1;
    uint64_t last = raft_last_index(group->raft);
    assert(first <= last && !group->copying);
    if (planted(PLANT_COPY_LACKS_LAST)) {
        last--;
    }
    size_t count = last + 1 - first;
    struct group_write *write = write_new(group, count + 1);
    fill(write, JOURNAL_COPY, first, last);
    write->records[count] = (struct journal_record){.kind = JOURNAL_COPIED, .group = group->id};
    write->done = copied;
    write->context = group;
    group->copying = true;
    submit(write);
}

/* Term, vote, how much of a loss has been made up for, and the turn. */
static struct journal_record hard_state(struct group *group, uint64_t term, int32_t voted_for)
{
    struct journal_record record = {
        .kind = JOURNAL_VOTE, .group = group->id, .term = term, .voted_for = voted_for};
    group_loss_fill(group, &record);
    record.tag |= group->turn << BOOT_TURN_SHIFT;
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
    group->turn++;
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
    if (status == STATUS_OK && --group->placing.truncations == 0 && !group->closed) {
        placing_drop(group, group->placing.truncated_from);
        group_resume(group);
    }
}

void group_journal_truncate(struct group *group, uint64_t index)
{
    struct group_write *write = write_new(group, 1);
    write->records[0] =
        (struct journal_record){.kind = JOURNAL_TRUNCATE, .group = group->id, .index = index};
    if (placing_exists(group, index)) {
        struct placing *placing = &group->placing;
        bool is_lowest = placing->truncations++ == 0 || index < placing->truncated_from;
        placing->truncated_from = is_lowest ? index : placing->truncated_from;
        write->done = places_truncated;
        write->context = group;
    }
    submit(write);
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
