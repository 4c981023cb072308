/* Rounds: reads in the sense of Raft (§6.4), one at a time in a group, each for everything that was
 * asked before it began. What is asked meanwhile waits for the next one, as the answers of this one
 * may be older than the question. A round fails when leadership is lost, and a round for another
 * node also when it times out. */
#include "broker/replica/core/confirm.h"

#include <assert.h>

#include "base/list_each.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/in_sync.h"
#include "broker/replica/core/partition.h"
#include "raft/raft.h"

static void end(struct confirm *confirm, bool leads)
{
    list_remove(&confirm->link);
    confirm->done(confirm, leads);
}

/* The oldest one of a round that is not answered. */
static struct confirm *first_waiting(const struct group *group, uint64_t round)
{
    LIST_EACH(struct confirm, confirm, &group->confirms.waiting, link) {
        if (confirm->round == round && !confirm->is_answered) {
            return confirm;
        }
    }
    return NULL;
}

static bool is_under_way(const struct group *group)
{
    return group->confirms.round > group->confirms.ended;
}

static bool is_alike(const struct confirm *one, const struct confirm *other)
{
    return one->has_asker == other->has_asker && one->asker == other->asker;
}

/* Those who ask for another node, or for none, wait for the next round. */
static void leave_alike(struct group *group, uint64_t round, const struct confirm *first)
{
    LIST_EACH(struct confirm, confirm, &group->confirms.waiting, link) {
        confirm->round += confirm->round == round && !is_alike(confirm, first) ? 1 : 0;
    }
}

static void begin_round(struct group *group, const struct confirm *first)
{
    assert(first->round == group->confirms.round + 1);
    const struct raft_event event = {
        .kind = RAFT_EVENT_READ,
        .read = {++group->confirms.round, first->has_asker, first->asker}};
    leave_alike(group, event.read.context, first);
    if (group_step(group, &event) != RAFT_OK) {
        confirms_failed(group, event.read.context); /* it may have ended in the step */
    }
}

/* Unless one is under way, and if somebody waits for it. */
static void begin_next(struct group *group)
{
    const struct confirm *first = first_waiting(group, group->confirms.round + 1);
    if (!is_under_way(group) && first != NULL) {
        begin_round(group, first);
    }
}

/* Who leads and has not applied yet what it found may need the asker for that. */
static bool leads_for(const struct group *group, const struct confirm *confirm)
{
    return group->leads || (confirm->has_asker && raft_role(group->raft) == RAFT_LEADER);
}

void group_confirm(struct group *group, struct confirm *confirm)
{
    assert(confirm->done != NULL);
    if (!leads_for(group, confirm) || group_is_closed(group) || !group_is_replicated(group)) {
        confirm->done(confirm, leads_for(group, confirm) && !group_is_closed(group));
        return;
    }
    if (confirm->has_asker) {
        in_sync_note_absent(group, confirm->asker);
    }
    confirm->round = group->confirms.round + 1;
    confirm->is_answered = false;
    list_push_back(&group->confirms.waiting, &confirm->link);
    begin_next(group);
}

void confirms_ready(struct group *group, uint64_t round, uint64_t index)
{
    struct confirm *confirm;
    if (round <= group->confirms.ended) {
        return; /* leadership was lost meanwhile */
    }
    while ((confirm = first_waiting(group, round)) != NULL) {
        confirm->is_answered = true;
        confirm->index = index;
    }
    group->confirms.ended = round;
    begin_next(group);
    confirms_applied(group);
}

void confirms_failed(struct group *group, uint64_t round)
{
    struct confirm *confirm;
    if (round <= group->confirms.ended) {
        return;
    }
    group->confirms.ended = round;
    while ((confirm = first_waiting(group, round)) != NULL) {
        end(confirm, false); /* may ask again, which begins the next round */
    }
    begin_next(group);
}

/* The first one that is ready and whose index is applied. */
static struct confirm *next_ready(const struct group *group)
{
    LIST_EACH(struct confirm, confirm, &group->confirms.waiting, link) {
        if (confirm->is_answered && confirm->index <= group->applied_index) {
            return confirm;
        }
    }
    return NULL;
}

void confirms_applied(struct group *group)
{
    struct confirm *confirm;
    while ((confirm = next_ready(group)) != NULL) {
        end(confirm, leads_for(group, confirm));
    }
}

void confirms_end(struct group *group)
{
    struct list_link *at;
    group->confirms.ended = group->confirms.round;
    while ((at = list_first(&group->confirms.waiting)) != NULL) {
        end(container_of(at, struct confirm, link), false);
    }
}

void partition_confirm(const struct partition *partition, struct confirm *confirm)
{
    group_confirm(partition->group, confirm);
}
