/* A greedy planner with ordered goals: racks, disks, a replica in the preferred rack, bytes with
 * writes, replica counts and leaders. An optional step improves one goal and worsens no earlier
 * one, so no sequence of steps is a cycle.
 *
 * Required moves come first. A running reassignment counts at its target, which changes only for
 * a drain, a dead broker or a replication factor.
 *
 * The measure of bytes and writes is the sum of the brokers' squared distances from a band
 * around the mean. The two share one measure, so that a busy partition can change places with an
 * idle one in two steps.
 *
 * Planning blocks shard 0. The planner therefore counts its work, and stops at a fixed budget
 * once it has found a move; the next step continues. */
#include "features/balance/planner.h"

#include <assert.h>
#include <float.h>
#include <string.h>

#include "base/ids.h"

enum {
    MAX_PASSES = 32,       /* bounds the time; the next plan continues */
    NEGLIGIBLE_SHARE = 32, /* below this part of the mean weight, a move is not worth its cost */
    SMALL_BYTES = 1 << 20, /* a smaller replica fits any disk */
    MIN_WRITES = 4 << 20,  /* like min_bytes, in bytes a second */
    HYSTERESIS = 4,
    MAX_WORK = 2000000, /* brokers considered; some tens of milliseconds */
    GROUP_WORK = 8,
    MIN_MOVES = 4,
    REQUIRED_PERCENT = 95, /* a required move may fill a disk so far */
    BYTES_OVER_WRITES = 4, /* their weights in the goal that they share */
};

/* The early passes keep a broker from both giving and taking, which would move more data. */
enum pass { PASS_UP_TO_MEAN, PASS_ACROSS_MEAN, PASS_ANY, PASSES };

struct planner {
    struct plan *plan;
    int64_t stride;
    int32_t open_racks;
    int32_t required_moves;
    double mean[LOAD_KINDS];  /* of the open brokers */
    double slack[LOAD_KINDS]; /* the tolerated difference between two brokers */
    double shed_percent;
    double cheap_bytes; /* even replica counts are not worth the copy of a larger group */
    int slacks_to_move;
};

static bool is_open(const struct plan_broker *broker)
{
    return !broker->is_down && !broker->is_cordoned && broker->eviction == MOVE_NONE;
}

static bool is_excluded(const struct plan *plan, const struct plan_broker *broker)
{
    return broker->eviction != MOVE_NONE ||
           (plan->leaves_cordoned && (broker->is_cordoned || broker->rack < 0));
}

static struct plan_broker *broker_at(const struct plan *plan, const struct plan_group *group,
                                     int32_t position)
{
    assert(position >= 0 && position < group->target_count);
    return &plan->brokers[group->target[position]];
}

static struct plan_group *group_at(const struct planner *planner, int32_t turn)
{
    return &planner->plan->groups[turn * planner->stride % planner->plan->group_count];
}

static double disk_weight(const struct plan_group *group)
{
    return group->bytes < SMALL_BYTES ? 0 : group->bytes;
}

static int32_t rack_rank(const struct plan_group *group, int32_t broker)
{
    return group->rack_ranks != NULL ? group->rack_ranks[broker] : 0;
}

/* Whether a replica that stays, other than that at the position, is in the preferred rack. */
static bool has_preferred_rack(const struct plan *plan, const struct plan_group *group,
                               int32_t position)
{
    bool is_found = group->rack_ranks == NULL;
    for (int32_t i = 0; i < group->target_count && !is_found; i++) {
        is_found = i != position && rack_rank(group, group->target[i]) == 0 &&
                   !is_excluded(plan, broker_at(plan, group, i));
    }
    return is_found;
}

static bool is_last_in_preferred_rack(const struct plan *plan, const struct plan_group *group,
                                      int32_t position)
{
    return rack_rank(group, group->target[position]) == 0 &&
           !has_preferred_rack(plan, group, position);
}

/* The order of leader_rank.h. */
static bool outranks(const struct plan *plan, const struct plan_group *group, int32_t a, int32_t b)
{
    if (plan->brokers[a].is_demoted != plan->brokers[b].is_demoted) {
        return plan->brokers[b].is_demoted;
    }
    return rack_rank(group, a) < rack_rank(group, b);
}

/* The position of the preferred leader in a list that is as long as the target. */
static int32_t leader_in(const struct plan *plan, const struct plan_group *group,
                         const int32_t *replicas)
{
    int32_t leader = 0;
    for (int32_t i = 1; i < group->target_count; i++) {
        leader = outranks(plan, group, replicas[i], replicas[leader]) ? i : leader;
    }
    return leader;
}

/* Adds the group to the loads of its brokers, or with -1 subtracts it. */
static void count_group(const struct plan *plan, const struct plan_group *group, int sign)
{
    int32_t leader = leader_in(plan, group, group->target);
    for (int32_t i = 0; i < group->target_count; i++) {
        struct plan_broker *broker = broker_at(plan, group, i);
        broker->used_bytes += sign * disk_weight(group);
        for (int kind = 0; kind < (i == leader ? LOAD_KINDS : LOAD_LEADERS); kind++) {
            broker->load[kind] += sign * group->weight[kind];
        }
    }
}

/* A group keeps the reason, and the place in the order, of its first step. */
static void note_step(struct plan *plan, struct plan_group *group, enum move_reason reason)
{
    if (group->reason == MOVE_NONE && reason != MOVE_NONE) {
        assert(plan->move_count < plan->group_count);
        plan->moves[plan->move_count++] = (int32_t)(group - plan->groups);
        group->reason = reason;
    }
}

/* Puts the broker at the position, which may be the end of the list. If the group has the broker
 * already, the two change places. */
static void put(struct plan *plan, struct plan_group *group, int32_t position, int32_t broker,
                enum move_reason reason)
{
    assert(position <= group->target_count && is_open(&plan->brokers[broker]));
    count_group(plan, group, -1);
    for (int32_t i = 0; i < group->target_count; i++) {
        group->target[i] = group->target[i] == broker ? group->target[position] : group->target[i];
    }
    group->target[position] = broker;
    group->target_count += position == group->target_count;
    note_step(plan, group, reason);
    count_group(plan, group, 1);
}

/* The replicas that stay in the broker's rack, without the one at the position. */
static int32_t rack_uses(const struct plan *plan, const struct plan_group *group, int32_t position,
                         const struct plan_broker *broker)
{
    int32_t uses = 0;
    for (int32_t i = 0; i < group->target_count; i++) {
        const struct plan_broker *other = broker_at(plan, group, i);
        uses += i != position && other->rack == broker->rack && !is_excluded(plan, other);
    }
    return uses;
}

bool plan_has_rack_majority(const struct plan *plan, const struct plan_group *group)
{
    for (int32_t i = 0; i < group->target_count && group->target_count > 1; i++) {
        const struct plan_broker *broker = broker_at(plan, group, i);
        if (broker->rack >= 0 && 2 * rack_uses(plan, group, -1, broker) > group->target_count) {
            return true;
        }
    }
    return false;
}

/* Only a required move may exceed the limit of a broker's logs, since that deletes records. */
static bool fits(const struct plan_broker *broker, const struct plan_group *group, int percent)
{
    double disk_bytes =
        broker->disk_bytes + (percent >= REQUIRED_PERCENT ? broker->spare_bytes : 0);
    return broker->disk_bytes <= 0 || disk_weight(group) <= 0 ||
           (broker->used_bytes + group->bytes) * 100 <= disk_bytes * percent;
}

static int fill_percent(const struct plan *plan)
{
    assert(plan->disk_percent > PLAN_DISK_MARGIN_PERCENT);
    return plan->disk_percent - PLAN_DISK_MARGIN_PERCENT;
}

/* The broker's load in the kinds to which the group adds most. */
static double cost_of(const struct planner *planner, const struct plan_group *group,
                      const struct plan_broker *broker)
{
    double cost = 0;
    for (int kind = 0; kind < LOAD_LEADERS; kind++) {
        double scale = planner->mean[kind] + planner->slack[kind] + 1;
        cost += group->weight[kind] * broker->load[kind] / (scale * scale);
    }
    return cost;
}

/* The best new broker for the position, by rack, disk and load; -1 if there is none whose rack has
 * at most `max_uses` and whose disk stays within `max_percent`. */
static int32_t choose_broker(const struct planner *planner, const struct plan_group *group,
                             int32_t position, int32_t max_uses, int max_percent)
{
    const struct plan *plan = planner->plan;
    int32_t best = -1;
    int32_t best_rank = INT32_MAX;
    double best_cost = 0;
    bool needs_rack = !has_preferred_rack(plan, group, position);
    planner->plan->work += plan->broker_count;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        const struct plan_broker *broker = &plan->brokers[b];
        if (!is_open(broker) || ids_contain(group->target, group->target_count, b) ||
            !fits(broker, group, max_percent)) {
            continue;
        }
        int32_t uses = rack_uses(plan, group, position, broker);
        int32_t rank = 4 * uses + 2 * !fits(broker, group, fill_percent(plan)) +
                       (needs_rack && rack_rank(group, b) > 0);
        double cost = cost_of(planner, group, broker);
        if (uses <= max_uses && (rank < best_rank || (rank == best_rank && cost < best_cost))) {
            best = b;
            best_rank = rank;
            best_cost = cost;
        }
    }
    return best;
}

/* ---- Required moves ------------------------------------------------------------------------- */

static void drop_replica(const struct planner *planner, struct plan_group *group)
{
    const struct plan *plan = planner->plan;
    int32_t worst = 0;
    int32_t worst_rank = -1;
    double worst_cost = 0;
    assert(group->target_count > 1);
    for (int32_t i = 0; i < group->target_count; i++) {
        const struct plan_broker *broker = broker_at(plan, group, i);
        int32_t unfit = 2 * is_excluded(plan, broker) + broker->is_down;
        int32_t rank = 4 * (unfit * group->target_count + rack_uses(plan, group, i, broker)) +
                       2 * !is_last_in_preferred_rack(plan, group, i) + (i > 0);
        double cost = cost_of(planner, group, broker);
        if (rank > worst_rank || (rank == worst_rank && cost > worst_cost)) {
            worst = i;
            worst_rank = rank;
            worst_cost = cost;
        }
    }
    count_group(plan, group, -1);
    group->target[worst] = group->target[--group->target_count];
    count_group(plan, group, 1);
}

static void plan_required(const struct planner *planner, struct plan_group *group)
{
    const struct plan *plan = planner->plan;
    note_step(planner->plan, group,
              group->factor != group->current_count ? MOVE_FACTOR : MOVE_NONE);
    for (int32_t i = 0; i < group->target_count; i++) {
        note_step(planner->plan, group, broker_at(plan, group, i)->eviction);
    }
    while (group->target_count > group->factor) {
        drop_replica(planner, group);
    }
    for (int32_t i = 0; i < group->factor && group->reason != MOVE_NONE; i++) {
        int32_t position = i < group->target_count ? i : group->target_count;
        if (i < group->target_count && !is_excluded(plan, broker_at(plan, group, i))) {
            continue;
        }
        int32_t to = choose_broker(planner, group, position, INT32_MAX,
                                   plan->disk_percent > REQUIRED_PERCENT ? plan->disk_percent
                                                                         : REQUIRED_PERCENT);
        if (to >= 0) {
            put(planner->plan, group, position, to, group->reason);
        } else {
            group->missing++;
        }
    }
}

/* The brokers that came first lead all partitions, so the raise also chooses the leader. */
static void spread_leader(struct plan *plan, struct plan_group *group)
{
    int32_t best = 0;
    double best_load = broker_at(plan, group, 0)->load[LOAD_LEADERS] - group->partitions;
    for (int32_t i = 1; i < group->target_count; i++) {
        const struct plan_broker *broker = broker_at(plan, group, i);
        if (is_open(broker) && broker->load[LOAD_LEADERS] < best_load) {
            best = i;
            best_load = broker->load[LOAD_LEADERS];
        }
    }
    if (best > 0) {
        put(plan, group, 0, group->target[best], MOVE_FACTOR);
    }
}

/* Nobody has asked for a raise, so it fills a disk no further than an optional move. */
static void plan_raise(const struct planner *planner, struct plan_group *group)
{
    struct plan *plan = planner->plan;
    bool can_move = !group->is_pinned && group->reason == MOVE_NONE;
    for (int32_t i = 0; i < group->target_count; i++) {
        can_move = can_move && !broker_at(plan, group, i)->is_down;
    }
    while (can_move && group->target_count < group->wanted) {
        int32_t end = group->target_count;
        int32_t to = choose_broker(planner, group, end, INT32_MAX, fill_percent(plan));
        if (to < 0) {
            group->full_broker = choose_broker(planner, group, end, INT32_MAX, INT32_MAX);
            break;
        }
        put(plan, group, end, to, MOVE_FACTOR);
    }
    if (can_move && group->reason != MOVE_NONE) {
        spread_leader(plan, group);
    }
}

/* ---- Optional moves ------------------------------------------------------------------------- */

/* A plan without an optional move would end the rebalance, so the first ones have no budget. */
static bool is_over_budget(const struct planner *planner)
{
    return planner->plan->work > MAX_WORK &&
           planner->plan->move_count >= planner->required_moves + MIN_MOVES;
}

static bool is_movable(const struct plan *plan, const struct plan_group *group)
{
    bool is_free = !group->is_pinned;
    for (int32_t i = 0; i < group->target_count && is_free; i++) {
        is_free = is_open(broker_at(plan, group, i));
    }
    return is_free;
}

/* Whether another open rack has fewer than `uses` of a movable group's replicas. This saves the
 * search through all brokers. */
static bool has_emptier_rack(const struct planner *planner, const struct plan_group *group,
                             int32_t position, int32_t uses)
{
    const struct plan *plan = planner->plan;
    int32_t racks = 0;
    for (int32_t i = 0; i < group->target_count; i++) {
        const struct plan_broker *broker = broker_at(plan, group, i);
        int32_t first = 0;
        while (broker_at(plan, group, first)->rack != broker->rack) {
            first++;
        }
        racks += first == i;
        if (broker->rack != broker_at(plan, group, position)->rack &&
            rack_uses(plan, group, -1, broker) < uses) {
            return true;
        }
    }
    assert(racks <= planner->open_racks);
    return uses > 0 && racks < planner->open_racks;
}

/* Moves replicas out of a rack whose loss would cost the majority, off full disks, and into the
 * preferred rack. */
static bool repair(const struct planner *planner, struct plan_group *group)
{
    const struct plan *plan = planner->plan;
    bool has_moved = false;
    for (int32_t i = is_movable(plan, group) ? group->target_count - 1 : -1; i >= 0; i--) {
        const struct plan_broker *from = broker_at(plan, group, i);
        int32_t uses = rack_uses(plan, group, i, from);
        enum move_reason reason = MOVE_RACKS;
        int32_t to = -1;
        if (2 * (uses + 1) >= group->target_count && has_emptier_rack(planner, group, i, uses)) {
            to = choose_broker(planner, group, i, uses - 1, fill_percent(plan));
        }
        if (to < 0 && disk_weight(group) > 0 && from->disk_bytes > 0 &&
            from->used_bytes * 100 > from->disk_bytes * planner->shed_percent) {
            reason = MOVE_DISK;
            to = choose_broker(planner, group, i, uses, fill_percent(plan));
        }
        if (to < 0 && !has_preferred_rack(plan, group, -1)) {
            reason = MOVE_RACKS;
            to = choose_broker(planner, group, i, uses, fill_percent(plan));
            to = to >= 0 && rack_rank(group, to) == 0 ? to : -1;
        }
        if (to >= 0) {
            put(planner->plan, group, i, to, reason);
            has_moved = true;
        }
    }
    return has_moved;
}

/* The squared distance from the tolerated band around the mean, in widths of that band. */
static double excess(const struct planner *planner, int kind, double load)
{
    double mean = planner->mean[kind];
    double distance = ((load > mean ? load - mean : mean - load) - planner->slack[kind] / 2) /
                      (planner->slack[kind] + 1);
    return distance > 0 ? distance * distance : 0;
}

static bool serves_the_goals(const struct planner *planner, const struct plan_group *group,
                             int32_t position, const struct plan_broker *to, int kind)
{
    const struct plan *plan = planner->plan;
    const struct plan_broker *from = broker_at(plan, group, position);
    assert(kind < LOAD_LEADERS && from != to);
    double change = 0;
    for (int k = LOAD_BYTES; k <= LOAD_WRITES; k++) {
        double before = excess(planner, k, from->load[k]) + excess(planner, k, to->load[k]);
        double after = excess(planner, k, from->load[k] - group->weight[k]) +
                       excess(planner, k, to->load[k] + group->weight[k]);
        change += (after - before) * (k == LOAD_BYTES ? BYTES_OVER_WRITES : 1);
    }
    if (kind == LOAD_REPLICAS ? change > 0 || group->bytes > planner->cheap_bytes : change >= 0) {
        return false;
    }
    if (to->rack != from->rack && is_last_in_preferred_rack(plan, group, position)) {
        return false;
    }
    return (group->avoided & plan_broker_bit(to->id)) == 0 && fits(to, group, fill_percent(plan)) &&
           rack_uses(plan, group, position, to) <= rack_uses(plan, group, position, from);
}

/* The weight is at most two thirds of the gap, so a small change of sizes cannot undo the step. */
static bool is_worthwhile(const struct planner *planner, int kind, enum pass pass, double from,
                          double to, double weight)
{
    double mean = planner->mean[kind];
    double slack = planner->slack[kind];
    return from - to > slack * planner->slacks_to_move && 3 * weight <= 2 * (from - to) &&
           (pass == PASS_ANY || (from > mean && to < mean)) &&
           (pass != PASS_UP_TO_MEAN ||
            (from - weight >= mean - slack / 2 && to + weight <= mean + slack / 2));
}

/* Moves one replica, or the leadership, across the widest gap. */
static bool improve(const struct planner *planner, struct plan_group *group, int kind,
                    enum pass pass, double min_load)
{
    const struct plan *plan = planner->plan;
    bool is_leader = kind == LOAD_LEADERS;
    int32_t position = -1;
    int32_t best = -1;
    double best_gap = 0;
    int32_t first = is_leader ? leader_in(plan, group, group->target) : 0;
    for (int32_t i = first; i < (is_leader ? first + 1 : group->target_count); i++) {
        const struct plan_broker *own = broker_at(plan, group, i);
        double from = own->load[kind];
        if (!is_worthwhile(planner, kind, pass, from, min_load, group->weight[kind])) {
            continue;
        }
        if (!is_leader &&
            !is_worthwhile(planner, kind, pass, from, own->rack_min, group->weight[kind]) &&
            !has_emptier_rack(planner, group, i, rack_uses(plan, group, i, own) + 1)) {
            continue;
        }
        planner->plan->work += is_leader ? group->target_count : plan->broker_count;
        for (int32_t c = 0; c < (is_leader ? group->target_count : plan->broker_count); c++) {
            int32_t b = is_leader ? group->target[c] : c;
            const struct plan_broker *to = &plan->brokers[b];
            if (from - to->load[kind] > best_gap && is_open(to) &&
                is_worthwhile(planner, kind, pass, from, to->load[kind], group->weight[kind]) &&
                (is_leader ? !outranks(plan, group, group->target[i], b)
                           : (!ids_contain(group->target, group->target_count, b) &&
                              serves_the_goals(planner, group, i, to, kind)))) {
                position = i;
                best = b;
                best_gap = from - to->load[kind];
            }
        }
    }
    if (best >= 0) {
        put(planner->plan, group, position, best, (enum move_reason)(MOVE_LOAD + kind));
    }
    return best >= 0;
}

static double rack_min(const struct plan *plan, const struct plan_broker *broker, int kind)
{
    double min = DBL_MAX;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        const struct plan_broker *other = &plan->brokers[b];
        if (other->rack == broker->rack && is_open(other) && other->load[kind] < min) {
            min = other->load[kind];
        }
    }
    return min;
}

/* One step for each group at most, so that old and new brokers come to share partitions. */
static bool run_pass(const struct planner *planner, int kind, enum pass pass)
{
    const struct plan *plan = planner->plan;
    double min = DBL_MAX;
    double max = 0;
    bool has_moved = false;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        double load = plan->brokers[b].load[kind];
        min = is_open(&plan->brokers[b]) && load < min ? load : min;
        max = is_open(&plan->brokers[b]) && load > max ? load : max;
        plan->brokers[b].rack_min = rack_min(plan, &plan->brokers[b], kind);
    }
    if (max - min <= planner->slack[kind] * planner->slacks_to_move) {
        return false;
    }
    for (int32_t turn = 0; turn < plan->group_count && !is_over_budget(planner); turn++) {
        planner->plan->work += GROUP_WORK;
        struct plan_group *group = group_at(planner, turn);
        has_moved |= group->weight[kind] > 0 && is_movable(plan, group) &&
                     improve(planner, group, kind, pass, min);
    }
    return has_moved;
}

static bool even_out(const struct planner *planner, int kind)
{
    bool has_moved = false;
    for (enum pass pass = 0; pass < PASSES; pass++) {
        for (int i = 0; i < MAX_PASSES && run_pass(planner, kind, pass); i++) {
            has_moved = true;
        }
    }
    return has_moved;
}

static void plan_optional(const struct planner *planner)
{
    bool has_moved = true;
    for (int i = 0; i < MAX_PASSES && has_moved; i++) {
        has_moved = false;
        for (int32_t turn = 0; turn < planner->plan->group_count && !is_over_budget(planner);
             turn++) {
            planner->plan->work += GROUP_WORK;
            has_moved |= repair(planner, group_at(planner, turn));
        }
        for (int kind = 0; kind < LOAD_LEADERS; kind++) {
            has_moved |= even_out(planner, kind);
        }
    }
    even_out(planner, LOAD_LEADERS);
}

/* ---- A whole plan --------------------------------------------------------------------------- */

/* A stride near the golden section of the count that visits every index. In this order the first
 * moves are spread over all topics, and no topic ends up on one broker. */
static int64_t scattering_stride(int32_t count)
{
    for (int64_t stride = (int64_t)count * 618 / 1000 + 1;; stride++) {
        int64_t divisor = stride;
        for (int64_t rest = count; rest != 0;) {
            int64_t next = divisor % rest;
            divisor = rest;
            rest = next;
        }
        if (divisor == 1) {
            return stride;
        }
    }
}

/* Returns the size below which a group is negligible. */
static double reset(const struct plan *plan)
{
    double min_bytes = 0;
    double min_writes = 0;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        memset(plan->brokers[b].load, 0, sizeof plan->brokers[b].load);
        plan->brokers[b].used_bytes = plan->brokers[b].foreign_bytes;
    }
    for (int32_t g = 0; g < plan->group_count; g++) {
        min_bytes += plan->groups[g].bytes / plan->group_count / NEGLIGIBLE_SHARE;
        min_writes += plan->groups[g].writes / plan->group_count / NEGLIGIBLE_SHARE;
    }
    for (int32_t g = 0; g < plan->group_count; g++) {
        struct plan_group *group = &plan->groups[g];
        assert(group->current_count > 0 && group->factor > 0);
        assert(group->bytes >= 0 && group->writes >= 0);
        memcpy(group->target, group->current, (size_t)group->current_count * sizeof(int32_t));
        group->target_count = group->current_count;
        group->missing = 0;
        group->full_broker = -1;
        group->reason = MOVE_NONE;
        group->weight[LOAD_BYTES] = group->bytes < min_bytes ? 0 : group->bytes;
        group->weight[LOAD_WRITES] = group->writes < min_writes ? 0 : group->writes;
        group->weight[LOAD_REPLICAS] = group->weight[LOAD_LEADERS] = group->partitions;
        count_group(plan, group, 1);
    }
    return min_bytes;
}

static int32_t count_open_racks(const struct plan *plan)
{
    int32_t count = 0;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        bool is_first = is_open(&plan->brokers[b]);
        for (int32_t other = 0; other < b && is_first; other++) {
            is_first = !is_open(&plan->brokers[other]) ||
                       plan->brokers[other].rack != plan->brokers[b].rack;
        }
        count += is_first;
    }
    return count;
}

static void set_levels(struct planner *planner, enum plan_scope scope)
{
    const struct plan *plan = planner->plan;
    const double floors[LOAD_KINDS] = {[LOAD_BYTES] = plan->min_bytes, [LOAD_WRITES] = MIN_WRITES};
    bool is_trigger = scope == PLAN_TRIGGER;
    planner->slacks_to_move = is_trigger ? HYSTERESIS : 1;
    planner->shed_percent = plan->disk_percent - (is_trigger ? 0 : PLAN_DISK_MARGIN_PERCENT / 2.0);
    for (int kind = 0; kind < LOAD_KINDS; kind++) {
        double sum = 0;
        int32_t count = 0;
        for (int32_t b = 0; b < plan->broker_count; b++) {
            sum += is_open(&plan->brokers[b]) ? plan->brokers[b].load[kind] : 0;
            count += is_open(&plan->brokers[b]);
        }
        planner->mean[kind] = count > 0 ? sum / count : 0;
        double slack = planner->mean[kind] * plan->threshold_percent / 100;
        planner->slack[kind] = (slack > floors[kind] ? slack : floors[kind]) / HYSTERESIS;
    }
}

/* Later steps may have undone the one that gave the reason. */
static enum move_reason final_reason(const struct plan *plan, const struct plan_group *group)
{
    bool has_same_members = group->target_count == group->current_count;
    for (int32_t i = 0; i < group->target_count && has_same_members; i++) {
        has_same_members = ids_contain(group->current, group->current_count, group->target[i]);
    }
    if (!has_same_members) {
        assert(group->reason != MOVE_NONE);
        return group->reason;
    }
    bool has_same_leader = group->target[leader_in(plan, group, group->target)] ==
                           group->current[leader_in(plan, group, group->current)];
    return has_same_leader ? MOVE_NONE : MOVE_LOAD + LOAD_LEADERS;
}

void plan_make(struct plan *plan, enum plan_scope scope)
{
    struct planner planner = {plan, scattering_stride(plan->group_count)};
    assert(plan->threshold_percent > 0 && plan->min_bytes >= 0);
    plan->move_count = 0;
    plan->work = 0;
    planner.cheap_bytes =
        (reset(plan) + plan->min_bytes / HYSTERESIS) / (scope == PLAN_TRIGGER ? 2 : 1);
    set_levels(&planner, scope);
    for (int32_t turn = 0; turn < plan->group_count; turn++) {
        plan_required(&planner, group_at(&planner, turn));
    }
    for (int32_t turn = 0; turn < plan->group_count; turn++) {
        plan_raise(&planner, group_at(&planner, turn));
    }
    if (scope != PLAN_REQUIRED) {
        set_levels(&planner, scope);
        planner.required_moves = plan->move_count;
        planner.open_racks = count_open_racks(plan);
        plan_optional(&planner);
    }
    int32_t kept = 0;
    for (int32_t m = 0; m < plan->move_count; m++) {
        struct plan_group *group = &plan->groups[plan->moves[m]];
        group->reason = final_reason(plan, group);
        if (group->reason == MOVE_NONE) {
            memcpy(group->target, group->current, (size_t)group->current_count * sizeof(int32_t));
        } else {
            plan->moves[kept++] = plan->moves[m];
        }
    }
    plan->move_count = kept;
}
