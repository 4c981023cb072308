/* Entries are held by dropping the appends that a node receives, and rounds by replacing the task
 * that starts them. */
#include "tests/sim/cluster/late/lateness.h"

#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

enum { STEP_MS = 1000, RETRY_MS = 100 };

static void (*start_round)(struct shard_task *task);

bool lateness_holds(const struct sim_node *node)
{
    return world.now_ns < node->lateness.until_ns;
}

static bool takes_step(struct lateness *lateness)
{
    if (!lateness->trickles || world.now_ns < lateness->next_step_ns) {
        return false;
    }
    lateness->next_step_ns = world.now_ns + (uint64_t)STEP_MS * MS_NS;
    return true;
}

static void retry_round(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && node->broker != NULL) {
        node_enter_place(node->id);
        metadata_rounds_go(node->broker->metadata);
        node_leave_place(node->id);
    }
}

static void round_due(struct shard_task *task)
{
    const struct metadata_log *log = container_of(task, struct metadata_log, round);
    struct sim_node *node = node_current();
    if (!lateness_holds(node) || node->lateness.kind != LATE_ROUNDS || log->update != NULL ||
        list_is_empty(&log->updates) || takes_step(&node->lateness)) {
        start_round(task);
    } else {
        world_after((uint64_t)RETRY_MS * MS_NS, retry_round, node, node->life);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_metadata_rounds_init(struct metadata_log *log);
void __wrap_metadata_rounds_init(struct metadata_log *log);
void __real_replicas_raft_message(struct replicas *replicas, uint64_t group_id,
                                  const struct raft_message *message);
void __wrap_replicas_raft_message(struct replicas *replicas, uint64_t group_id,
                                  const struct raft_message *message);

void __wrap_metadata_rounds_init(struct metadata_log *log)
{
    __real_metadata_rounds_init(log);
    start_round = log->round.run;
    log->round.run = round_due;
}

void __wrap_replicas_raft_message(struct replicas *replicas, uint64_t group_id,
                                  const struct raft_message *message)
{
    struct lateness *lateness = &node_current()->lateness;
    const struct group *group = replicas_group(replicas, group_id);
    struct raft_message late = *message;
    if (group_id != METADATA_GROUP_ID || group == NULL || !lateness_holds(node_current()) ||
        lateness->kind == LATE_ROUNDS) {
        __real_replicas_raft_message(replicas, group_id, message);
        return;
    }
    uint64_t last = raft_last_index(group->raft);
    if (late.kind == RAFT_APPEND && late.index <= last && late.index + late.entry_count > last) {
        if (!takes_step(lateness)) {
            return;
        }
        late.entry_count = last + 1 - late.index;
    }
    __real_replicas_raft_message(replicas, group_id, &late);
    if (lateness->kind == LATE_UNAWARE) {
        replicas->lag.leader_commit = 0;
    }
}
/* NOLINTEND(bugprone-reserved-identifier) */

void lateness_begin(struct sim_node *node, enum lateness_kind kind, bool trickles, uint64_t ms)
{
    static const char *const parts[] = {"log", "log and commit index", "rounds"};
    world_say("node %d is late for %d ms: its metadata %s %s", node->id, (int)ms, parts[kind],
              trickles ? "trickle" : "stop");
    node->lateness = (struct lateness){kind, trickles, world.now_ns + ms * MS_NS, 0};
}

void lateness_end(struct sim_node *node)
{
    node->lateness.until_ns = 0;
}
