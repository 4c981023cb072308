/* Lists in order of index: two wait for the commit, one for the own disk, and one, after the
 * commit, for more copies than that needs. Who is told may propose again: one leaves the list
 * before being told. */
#include "broker/replica/core/proposals.h"

#include <assert.h>

#include "base/list_each.h"
#include "base/planted.h"
#include "broker/replica/core/in_sync.h"
#include "io/clock.h"
#include "raft/raft.h"

void proposals_init(struct group *group)
{
    list_init(&group->proposals.synced);
    list_init(&group->proposals.pending);
    list_init(&group->proposals.durable_waits);
    list_init(&group->proposals.copy_waits);
    group->proposals.deadline_ms = UINT64_MAX;
}

/* The deadline counts in groups with peers only. */
static void note_deadline(struct group *group, const struct proposal *proposal)
{
    if (proposal->deadline_ms != 0 && proposal->deadline_ms < group->proposals.deadline_ms &&
        group_is_replicated(group)) {
        group->proposals.deadline_ms = proposal->deadline_ms;
    }
}

void proposals_add(struct group *group, struct proposal *proposal, uint64_t index)
{
    assert(index > group->applied_index && proposal->done != NULL);
    if (planted(PLANT_ACK_BEFORE_COMMIT)) {
        proposal->when_durable = true;
    }
    proposal->index = index;
    proposal->added_ns = clock_monotonic_ns();
    proposal->synced_ns = 0;
    proposal->term = raft_term(group->raft);
    bool is_durable_enough = proposal->when_durable && group_is_replicated(group);
    list_push_back(is_durable_enough ? &group->proposals.durable_waits : &group->proposals.pending,
                   &proposal->link);
    note_deadline(group, proposal);
}

/* Any voter's copy counts, of the old set and of the new one while they change. */
static bool has_copies(const struct group *group, const struct proposal *proposal)
{
    size_t count;
    int32_t voters = 0;
    int32_t copies = 0;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        struct raft_peer_info peer = {0};
        if ((members[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) == 0) {
            continue;
        }
        if (members[i].id == raft_id(group->raft)) {
            peer.match_index = raft_durable_index(group->raft);
        } else {
            raft_peer_info(group->raft, members[i].id, &peer);
        }
        voters++;
        copies += peer.match_index >= proposal->index ? 1 : 0;
    }
    return copies >= proposal->copies || copies == voters;
}

/* In order, so that it is enough to look at the first one. */
static void complete_copied(struct group *group)
{
    struct list_link *link;
    while ((link = list_first(&group->proposals.copy_waits)) != NULL) {
        struct proposal *proposal = container_of(link, struct proposal, link);
        assert(proposal->index <= group->applied_index || planted(PLANT_ACK_BEFORE_COMMIT));
        bool is_copied = has_copies(group, proposal);
        if (!is_copied && in_sync_has(group, proposal->copies)) {
            break;
        }
        list_remove(link);
        proposal->done(proposal, is_copied ? STATUS_OK : STATUS_BUSY);
    }
}

void proposals_add_applied(struct group *group, struct proposal *proposal)
{
    assert(proposal->done != NULL);
    proposal->index = group->applied_index;
    proposal->term = raft_term(group->raft);
    if (proposal->copies == 0) {
        proposal->done(proposal, STATUS_OK);
        return;
    }
    list_push_back(&group->proposals.copy_waits, &proposal->link);
    note_deadline(group, proposal);
    complete_copied(group);
}

static void complete(struct group *group, struct list *proposals, uint64_t index)
{
    struct list_link *link;
    while ((link = list_first(proposals)) != NULL) {
        struct proposal *proposal = container_of(link, struct proposal, link);
        if (proposal->index > index) {
            break;
        }
        list_remove(link);
        if (proposal->when_durable && proposal->synced_ns == 0 &&
            proposal->index <= raft_durable_index(group->raft)) {
            proposal->synced_ns = clock_monotonic_ns();
        }
        if (proposal->copies > 0) {
            list_push_back(&group->proposals.copy_waits, link);
        } else {
            proposal->done(proposal, STATUS_OK);
        }
    }
}

/* Moves the proposals up to the index, so that a long list is not walked at each sync. */
static void take_synced(struct list *from, uint64_t index, struct list *synced)
{
    uint64_t now_ns = 0;
    for (struct list_link *link; (link = list_first(from)) != NULL;) {
        struct proposal *proposal = container_of(link, struct proposal, link);
        if (proposal->index > index) {
            break;
        }
        now_ns = now_ns != 0 ? now_ns : clock_monotonic_ns();
        proposal->synced_ns = now_ns;
        list_remove(link);
        list_push_back(synced, link);
    }
}

void proposals_complete(struct group *group)
{
    uint64_t durable = raft_durable_index(group->raft);
    take_synced(&group->proposals.pending, durable, &group->proposals.synced);
    if (!list_is_empty(&group->proposals.durable_waits)) {
        complete(group, &group->proposals.durable_waits,
                 durable > group->applied_index ? durable : group->applied_index);
    }
    complete(group, &group->proposals.synced, group->applied_index);
    complete(group, &group->proposals.pending, group->applied_index);
    if (!list_is_empty(&group->proposals.copy_waits)) {
        complete_copied(group);
    }
}

static void take_expired(struct group *group, struct list *from, uint64_t now_ms,
                         struct list *expired)
{
    LIST_EACH(struct proposal, proposal, from, link) {
        if (proposal->deadline_ms == 0) {
            continue;
        }
        if (proposal->deadline_ms <= now_ms) {
            list_remove(&proposal->link);
            list_push_back(expired, &proposal->link);
        } else if (proposal->deadline_ms < group->proposals.deadline_ms) {
            group->proposals.deadline_ms = proposal->deadline_ms;
        }
    }
}

static void end_all(struct list *proposals, enum status status)
{
    LIST_DRAIN(struct proposal, proposal, proposals, link) {
        proposal->done(proposal, status);
    }
}

void proposals_expire(struct group *group, uint64_t now_ms)
{
    struct list expired;
    if (now_ms < group->proposals.deadline_ms) {
        return;
    }
    list_init(&expired);
    group->proposals.deadline_ms = UINT64_MAX;
    take_expired(group, &group->proposals.synced, now_ms, &expired);
    take_expired(group, &group->proposals.pending, now_ms, &expired);
    take_expired(group, &group->proposals.durable_waits, now_ms, &expired);
    take_expired(group, &group->proposals.copy_waits, now_ms, &expired);
    end_all(&expired, STATUS_TIMEOUT);
}

void proposals_fail(struct group *group, enum status status)
{
    assert(status != STATUS_OK);
    group->proposals.deadline_ms = UINT64_MAX;
    end_all(&group->proposals.copy_waits, status);
    end_all(&group->proposals.durable_waits, status);
    end_all(&group->proposals.synced, status);
    end_all(&group->proposals.pending, status);
}
