/* Moves are requested directly on the shard, and a directory fails through its log writer. */
#include "tests/sim/cluster/dirs.h"

#include <inttypes.h>
#include <string.h>

#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/dirs/dir_move.h"
#include "server/broker.h"
#include "server/storage_watch.h"
#include "io/file_watch.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/corruption/bit_flips.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

enum { MAX_PAUSE_MS = 600, FAILURE_ONCE_IN = 15, HANG_ONCE_IN = 15, MAX_HANG_MS = 20000 };

static bool is_disturbing;

bool dirs_are_several(void)
{
    return chosen(CHOICE_DIRS) > 1;
}

int dirs_index_of(const char *path)
{
    return strstr(path, "/second/") == path ? 1 : strstr(path, "/third/") == path ? 2 : 0;
}

bool dirs_has_offline(const struct sim_node *node)
{
    bool has_offline = false;
    for (int i = METADATA_DIR + 1; i < node->broker->dir_count; i++) {
        has_offline = has_offline || data_dir_is_offline(&node->broker->dirs[i]);
    }
    return has_offline;
}

bool dirs_need_restart(struct sim_node *node)
{
    if (!dirs_has_offline(node)) {
        return false;
    }
    bool is_due = !is_disturbing || world_chance(4);
    return storage_watch_secondaries(node->broker, is_due) || (is_due && !node->bad_disk);
}

bool dirs_is_hung(const struct sim_node *node, int dir)
{
    return (node->hung_dirs >> dir & 1) != 0;
}

/* In place of the real one. */
bool file_watch_is_stalled(const char *directory, [[maybe_unused]] bool syncs_are_progress)
{
    const struct sim_node *node = node_current();
    int dir = 0;
    while (dir < node->broker->dir_count && strcmp(node->broker->dirs[dir].path, directory) != 0) {
        dir++;
    }
    return dir < node->broker->dir_count && dirs_is_hung(node, dir);
}

static void end_hangs(struct sim_node *node)
{
    if (node->hung_dirs != 0) {
        world_say("node %d: its directories respond again", node->id);
        node->hung_dirs = 0;
        node->journal_has_work = true;
        node->writer_has_work = true;
        node_wake(node, 0);
    }
}

/* A hang that begins after the faults is meant to last. */
static void hang_expired(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && is_disturbing) {
        end_hangs(node);
    }
}

void dirs_hang(struct sim_node *node, int dir)
{
    world_say("node %d: %s hangs", node->id, node->broker->dirs[dir].path);
    node->hung_dirs |= 1U << dir;
}

static void hang(struct sim_node *node, int dir)
{
    dirs_hang(node, dir);
    world_after(world_random(MAX_HANG_MS) * MS_NS, hang_expired, node, node->life);
}

static void move_some(const struct sim_node *node)
{
    const struct broker *broker = node->broker;
    struct replicas *replicas =
        broker->shards[world_random((uint64_t)broker->shard_count)].replicas;
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->topic != NULL && world_chance(3)) {
            struct shard_dir *target = &replicas->dirs[world_random((uint64_t)replicas->dir_count)];
            int16_t error = dir_move_request(group, target);
            world_say("node %d is asked to move group %" PRIu64 " to %s: error %d", node->id,
                      group->id, target->data->path, error);
        }
    }
}

/* The replicas of a failed directory are rebuilt, which needs a good copy elsewhere. */
static bool may_fail(const struct sim_node *node)
{
    return node->has_flipped_bits || bit_flips_are_repaired();
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_disk_waits_hold(struct group_hold *hold, const struct group *group,
                            struct shard_dir *target);
void __wrap_disk_waits_hold(struct group_hold *hold, const struct group *group,
                            struct shard_dir *target);

/* A discard and the commit of a move are too short for a hang to meet them by chance. */
void __wrap_disk_waits_hold(struct group_hold *hold, const struct group *group,
                            struct shard_dir *target)
{
    bool is_discard = target == group->dir;
    __real_disk_waits_hold(hold, group, target);
    if (is_disturbing && world_chance(is_discard ? 2 : 2 * HANG_ONCE_IN) &&
        may_fail(node_current())) {
        hang(node_current(), hold->dirs[world_random(2)]->data->index);
    }
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void disturb(void *context, uint64_t tag)
{
    if (!is_disturbing) {
        return;
    }
    world_after(world_random(MAX_PAUSE_MS) * MS_NS, disturb, context, tag);
    struct sim_node *node = &cluster.nodes[world_random((uint64_t)cluster.count)];
    if (node->broker == NULL || node->is_paused || !atomic_load(&node->broker->serving)) {
        return;
    }
    node_enter_place(node->id);
    if (world_chance(FAILURE_ONCE_IN) && may_fail(node)) {
        const struct data_dir *dir = &node->broker->dirs[1 + world_random(2)];
        world_say("node %d: %s fails", node->id, dir->path);
        log_writer_fail(dir->writer, STATUS_IO);
    } else if (world_chance(HANG_ONCE_IN) && may_fail(node)) {
        hang(node, (int)world_random((uint64_t)node->broker->dir_count));
    } else {
        move_some(node);
    }
    node_leave_place(node->id);
    node_wake(node, 0);
}

void dirs_disturb(bool is_on)
{
    is_disturbing = is_on && dirs_are_several();
    disturb(NULL, 0);
    for (int i = 0; i < cluster.count && !is_on; i++) {
        end_hangs(&cluster.nodes[i]);
    }
}
