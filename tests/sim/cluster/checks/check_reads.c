/* A leader of three or more voters needs a response before it confirms its leadership, also to a
 * recovering replica. The linker wraps raft_step. */
#include "raft/raft.h"
#include "tests/sim/cluster/world.h"

static size_t voter_count(const struct raft *raft)
{
    size_t count;
    size_t voters = 0;
    const struct raft_member *members = raft_members(raft, &count);
    for (size_t i = 0; i < count; i++) {
        voters += (members[i].flags & RAFT_VOTER) != 0;
    }
    return voters;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum raft_result __real_raft_step(struct raft *raft, const struct raft_event *event,
                                  struct raft_actions *actions);
enum raft_result __wrap_raft_step(struct raft *raft, const struct raft_event *event,
                                  struct raft_actions *actions);

enum raft_result __wrap_raft_step(struct raft *raft, const struct raft_event *event,
                                  struct raft_actions *actions)
{
    size_t first = actions->count;
    enum raft_result result = __real_raft_step(raft, event, actions);
    if (event->kind != RAFT_EVENT_READ || voter_count(raft) < 3) {
        return result;
    }
    for (size_t i = first; i < actions->count; i++) {
        const struct raft_action *action = &actions->list[i];
        bool is_confirmed =
            action->kind == RAFT_ACTION_READ_READY && action->read.context == event->read.context;
        world_require(!is_confirmed, "node %d confirms its leadership without a response",
                      raft_id(raft));
    }
    return result;
}
/* NOLINTEND(bugprone-reserved-identifier) */
