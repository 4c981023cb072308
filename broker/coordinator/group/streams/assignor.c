/* The sticky task assignor. Active tasks are spread evenly; a task stays with its member if it can,
 * else goes to one that has a standby of it. Each standby of a stateful task is in another process
 * than the task's other copies. */
#include <assert.h>
#include <string.h>

#include "broker/coordinator/group/streams/streams.h"

struct planner {
    struct arena arena;
    const struct topology *topology;
    struct modern_member **members;
    int32_t member_count;
    struct assignment *targets;
    int32_t *loads;
    int32_t *first_task; /* of each subtopology */
    int32_t task_count;
    int32_t copies;   /* of a stateful task, the active one included */
    int32_t *holders; /* `copies` members for each task, the active one first; -1: none */
    int32_t each;     /* the even share of the tasks that are being placed */
    int32_t extra;    /* how many more members may have one more */
};

static int32_t *holders_of(const struct planner *planner, int32_t subtopology, int32_t partition)
{
    assert(partition < planner->topology->task_counts[subtopology]);
    return &planner->holders[(size_t)(planner->first_task[subtopology] + partition) *
                             (size_t)planner->copies];
}

static int32_t copies_of(const struct planner *planner, int32_t subtopology)
{
    const struct SUBTOPOLOGY *at = &planner->topology->value.subtopologies[subtopology];
    return at->state_changelog_topics_count > 0 ? planner->copies : 1;
}

/* The free place among the task's copies of the role, or -1 if the member cannot take one. */
static int32_t place_for(const struct planner *planner, struct uuid topic, int32_t partition,
                         int32_t member)
{
    assert(member < planner->member_count && task_role(topic) != ROLE_WARMUP);
    int32_t subtopology = task_subtopology(topic);
    const int32_t *holders = holders_of(planner, subtopology, partition);
    if (task_role(topic) == ROLE_ACTIVE) {
        return holders[0] < 0 ? 0 : -1;
    }
    for (int32_t i = 0; i < copies_of(planner, subtopology); i++) {
        if (holders[i] < 0) {
            return i;
        }
        if (planner->members[holders[i]]->process == planner->members[member]->process) {
            break;
        }
    }
    return -1;
}

static void give(struct planner *planner, struct uuid topic, int32_t partition, int32_t member)
{
    int32_t place = place_for(planner, topic, partition, member);
    assert(place >= 0);
    holders_of(planner, task_subtopology(topic), partition)[place] = member;
    planner->extra -= planner->loads[member] == planner->each;
    planner->loads[member]++;
    assigned_add(&planner->targets[member], topic, partition, 0);
}

/* Gives members the tasks that they had in the role `had`, one each in turn, up to their share. */
static void keep(struct planner *planner, enum task_role had, enum task_role role)
{
    size_t *cursors = arena_take_unbounded(&planner->arena, planner->member_count, sizeof *cursors);
    for (bool has_more = true; has_more;) {
        has_more = false;
        for (int32_t m = 0; m < planner->member_count; m++) {
            const struct assignment *last = &planner->members[m]->target;
            bool has_room = planner->loads[m] < planner->each + (planner->extra > 0);
            bool has_taken = false;
            while (has_room && !has_taken && cursors[m] < last->count) {
                const struct assigned *item = &last->items[cursors[m]++];
                struct uuid topic = task_with_role(item->topic, role);
                has_taken =
                    task_role(item->topic) == had && item->partition >= 0 &&
                    item->partition < planner->topology->task_counts[task_subtopology(topic)] &&
                    place_for(planner, topic, item->partition, m) >= 0;
                if (has_taken) {
                    give(planner, topic, item->partition, m);
                }
            }
            has_more |= has_taken;
        }
    }
}

static bool give_to_lightest(struct planner *planner, struct uuid topic, int32_t partition)
{
    int32_t best = -1;
    for (int32_t m = 0; m < planner->member_count; m++) {
        if ((best < 0 || planner->loads[m] < planner->loads[best]) &&
            place_for(planner, topic, partition, m) >= 0) {
            best = m;
        }
    }
    if (best >= 0) {
        give(planner, topic, partition, best);
    }
    return best >= 0;
}

static void place_all(struct planner *planner, enum task_role role, int64_t total)
{
    assert(total >= planner->task_count);
    planner->each = (int32_t)(total / planner->member_count);
    planner->extra = (int32_t)(total % planner->member_count);
    for (int32_t m = 0; m < planner->member_count; m++) {
        planner->extra -= planner->loads[m] > planner->each;
    }
    keep(planner, role, role);
    keep(planner, role == ROLE_ACTIVE ? ROLE_STANDBY : ROLE_ACTIVE, role);
    for (int32_t s = 0; s < planner->topology->value.subtopologies_count; s++) {
        int32_t last = role == ROLE_ACTIVE ? 0 : copies_of(planner, s) - 1;
        for (int32_t p = 0; p < planner->topology->task_counts[s]; p++) {
            bool has_taker = true;
            while (has_taker && holders_of(planner, s, p)[last] < 0) {
                has_taker = give_to_lightest(planner, task_topic(s, role), p);
            }
        }
    }
}

static void plan(struct planner *planner, int64_t standby_replicas)
{
    assert(standby_replicas >= 0 && planner->task_count == 0);
    int32_t subtopologies = planner->topology->value.subtopologies_count;
    int64_t copies =
        standby_replicas < planner->member_count ? standby_replicas + 1 : planner->member_count;
    int64_t total = 0;
    planner->copies = (int32_t)copies;
    planner->first_task = arena_take_unbounded(&planner->arena, subtopologies, sizeof(int32_t));
    for (int32_t s = 0; s < subtopologies; s++) {
        planner->first_task[s] = planner->task_count;
        planner->task_count += planner->topology->task_counts[s];
        total += (int64_t)planner->topology->task_counts[s] * copies_of(planner, s);
    }
    int64_t places = planner->task_count * copies;
    planner->holders = arena_take_unbounded(&planner->arena, places, sizeof(int32_t));
    memset(planner->holders, 0xff, (size_t)places * sizeof(int32_t));
    place_all(planner, ROLE_ACTIVE, planner->task_count);
    if (total > planner->task_count) {
        place_all(planner, ROLE_STANDBY, total);
    }
}

void streams_assign(struct modern_group *group)
{
    int64_t count = (int64_t)modern_member_count(group);
    struct planner planner = {.topology = &group->streams->topology};
    arena_init_unbounded(&planner.arena);
    planner.members = arena_take_unbounded(&planner.arena, count, sizeof(struct modern_member *));
    planner.targets = arena_take_unbounded(&planner.arena, count, sizeof *planner.targets);
    planner.loads = arena_take_unbounded(&planner.arena, count, sizeof *planner.loads);
    for (struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        planner.members[planner.member_count++] = at;
    }
    assert(planner.member_count > 0 && planner.topology->is_configured);
    if (planner.topology->status == STREAMS_READY) {
        plan(&planner, group->streams->standby_replicas);
    }
    for (int32_t m = 0; m < planner.member_count; m++) {
        modern_set_target(planner.members[m], &planner.targets[m]);
    }
    arena_free(&planner.arena);
}
