/* The entries are written whole, also those whose batches were placed in the old directory. */
#include "broker/replica/jobs/dirs/raft_handover.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"

struct handover {
    struct journal_op op;
    struct mail mail;
    struct shard *shard;
    struct shard_dir *dir;
    const struct journal_boot *state;
    enum status status;
    void (*done)(void *context, enum status status);
    void *context;
    struct journal_record records[];
};

struct journal_boot *raft_handover_capture(const struct group *group)
{
    const struct raft *raft = group->raft;
    assert(claims_is_held(&group->claims, CLAIM_FROZEN) && group->recovery.loss == NULL);
    assert(group->checkpoint.marked_index == group->applied_index);
    if (raft_bytes_behind(raft, group->applied_index) >
        journal_max_payload_bytes(group->dir->journal)) {
        return NULL;
    }
    const struct journal_record vote = {.group = group->id,
                                        .tag = group->journal.turn << BOOT_TURN_SHIFT};
    return boot_capture(raft, vote, group->applied_index);
}

static void ended(struct shard *shard, struct mail *mail)
{
    struct handover *handover = container_of(mail, struct handover, mail);
    assert(shard == handover->shard);
    if (handover->status == STATUS_OK && handover->dir->journal != NULL) {
        journal_mark(handover->dir->journal, handover->state->group, handover->state->mark);
    }
    handover->done(handover->context, handover->status);
    free(handover);
}

/* On the journal's thread. */
static void written(struct journal_op *op, enum status status)
{
    struct handover *handover = container_of(op, struct handover, op);
    handover->status = status;
    handover->mail.run = ended;
    shard_post(handover->shard, &handover->mail);
}

void raft_handover_write(struct shard *shard, struct shard_dir *dir,
                         const struct journal_boot *state,
                         void (*done)(void *context, enum status status), void *context)
{
    assert(dir->journal != NULL && state != NULL);
    size_t count = state->count + 2;
    struct handover *handover =
        memory_new_zero(1, sizeof *handover + count * sizeof(struct journal_record));
    *handover = (struct handover){
        .shard = shard, .dir = dir, .state = state, .done = done, .context = context};
    handover->op =
        (struct journal_op){.records = handover->records, .record_count = count, .done = written};
    handover->records[0] = (struct journal_record){.kind = JOURNAL_FORGET, .group = state->group};
    /* No earlier corrupt frame of this journal concerns the replica. */
    handover->records[1] = (struct journal_record){.kind = JOURNAL_ANEW,
                                                   .group = state->group,
                                                   .term = state->vote_term,
                                                   .voted_for = state->voted_for,
                                                   .tag = state->turn << BOOT_TURN_SHIFT};
    for (size_t i = 0; i < state->count; i++) {
        handover->records[i + 2] = state->records[i];
    }
    struct list ops;
    list_init(&ops);
    list_push_back(&ops, &handover->op.link);
    journal_submit_all(dir->journal, &ops);
}
