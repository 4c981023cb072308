/* A greedy planner. Each step of a rebalance lowers the sum of the squared loads, so it ends. */
#include "client/admin/plans/balance.h"

#include <assert.h>
#include <string.h>

enum load_kind { LOAD_REPLICAS, LOAD_LEADERS, LOAD_KINDS };
enum { MAX_PASSES = 64 }; /* bounds the time */

struct site {
    int32_t id;
    int32_t rack;     /* the index of the first site in that rack */
    bool is_open;     /* it takes new replicas */
    bool is_excluded; /* no new replica list may name it */
    bool is_drained;
    int64_t load[LOAD_KINDS];
};

/* A partition group. */
struct unit {
    const struct placed_group *group;
    int64_t weight;
    struct ints sites; /* indexes; the first is the preferred leader */
};

struct planner {
    struct arena *arena;
    struct {
        struct site *items;
        int32_t count;
    } sites;
    struct {
        struct unit *items;
        int32_t count;
    } units;
};

/* A pass takes load from sites above one level, and gives it to sites below another. */
struct pass {
    enum load_kind kind;
    int64_t from_above;
    int64_t to_below;
};

static int32_t find_site(const struct planner *planner, int32_t id)
{
    EACH(site, planner->sites) {
        if (site->id == id) {
            return (int32_t)(site - planner->sites.items);
        }
    }
    return -1;
}

static struct site *site_at(const struct planner *planner, const struct unit *unit,
                            int32_t position)
{
    assert(position >= 0 && position < unit->sites.count);
    return &planner->sites.items[unit->sites.items[position]];
}

/* Adds the unit to the loads of its sites, or with -1 subtracts it. */
static void count_unit(const struct planner *planner, const struct unit *unit, int sign)
{
    site_at(planner, unit, 0)->load[LOAD_LEADERS] += sign * unit->weight;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        site_at(planner, unit, i)->load[LOAD_REPLICAS] += sign * unit->weight;
    }
}

/* Puts the site at the position; if the unit has it already, the two change places. */
static void put_site(const struct planner *planner, struct unit *unit, int32_t position,
                     const struct site *site)
{
    int32_t index = (int32_t)(site - planner->sites.items);
    count_unit(planner, unit, -1);
    EACH(other, unit->sites) {
        *other = *other == index ? unit->sites.items[position] : *other;
    }
    unit->sites.items[position] = index;
    count_unit(planner, unit, 1);
}

static bool is_same_rack(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static void add_unit(struct planner *planner, const struct placed_group *group)
{
    struct unit unit = {group, group->partitions.count};
    assert(group->partitions.count > 0 && group->replicas.count > 0);
    EACH(id, group->replicas) {
        if (find_site(planner, *id) < 0) {
            *ARRAY_PUSH(planner->arena, planner->sites) =
                (struct site){*id, .rack = -1, .is_excluded = true};
        }
        ints_add(planner->arena, &unit.sites, find_site(planner, *id));
    }
    count_unit(planner, &unit, 1);
    *ARRAY_PUSH(planner->arena, planner->units) = unit;
}

/* A step near the golden section of the count that visits every index. In this order the first
 * moves are spread over all topics, and no topic ends up on one broker. */
static int64_t scattering_step(int32_t count)
{
    for (int64_t step = (int64_t)count * 618 / 1000 + 1;; step++) {
        int64_t divisor = step;
        for (int64_t rest = count; rest != 0;) {
            int64_t next = divisor % rest;
            divisor = rest;
            rest = next;
        }
        if (divisor == 1) {
            return step;
        }
    }
}

static struct planner start(struct arena *arena, const struct cluster_placement *placement)
{
    struct planner planner = {arena};
    EACH(broker, placement->brokers) {
        int32_t rack = 0;
        while (!is_same_rack(placement->brokers.items[rack].rack, broker->rack)) {
            rack++;
        }
        *ARRAY_PUSH(arena, planner.sites) = (struct site){
            broker->id, rack, !broker->is_fenced && !broker->is_cordoned, broker->is_cordoned};
    }
    int32_t count = placement->groups.count;
    int64_t step = scattering_step(count);
    for (int32_t i = 0; i < count; i++) {
        add_unit(&planner, &placement->groups.items[i * step % count]);
    }
    return planner;
}

static bool is_changed(const struct planner *planner, const struct unit *unit)
{
    for (int32_t i = 0; i < unit->sites.count; i++) {
        if (site_at(planner, unit, i)->id != unit->group->replicas.items[i]) {
            return true;
        }
    }
    return false;
}

static struct planned_moves finish(const struct planner *planner)
{
    struct planned_moves moves = {0};
    EACH(unit, planner->units) {
        struct ints replicas = {0};
        if (!is_changed(planner, unit)) {
            continue;
        }
        for (int32_t i = 0; i < unit->sites.count; i++) {
            ints_add(planner->arena, &replicas, site_at(planner, unit, i)->id);
        }
        EACH(partition, unit->group->partitions) {
            *ARRAY_PUSH(planner->arena, moves) = (struct planned_move){
                {unit->group->topic, *partition}, unit->group->replicas, replicas};
        }
    }
    ARRAY_SORT(moves, admin_compare_partitions);
    return moves;
}

/* The replicas that stay in the rack, without the one at the position. */
static int32_t rack_uses(const struct planner *planner, const struct unit *unit, int32_t position,
                         int32_t rack)
{
    int32_t uses = 0;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        const struct site *site = site_at(planner, unit, i);
        uses += i != position && site->rack == rack && !site->is_excluded;
    }
    return uses;
}

/* The least loaded open site outside the unit whose rack has at most `max_uses`; or null. */
static const struct site *lightest_outside(const struct planner *planner, const struct unit *unit,
                                           int32_t position, int32_t max_uses)
{
    const struct site *best = NULL;
    EACH(site, planner->sites) {
        if (site->is_open &&
            (best == NULL || site->load[LOAD_REPLICAS] < best->load[LOAD_REPLICAS]) &&
            !ints_contain(unit->sites, (int32_t)(site - planner->sites.items)) &&
            rack_uses(planner, unit, position, site->rack) <= max_uses) {
            best = site;
        }
    }
    return best;
}

/* The unit's open site with the fewest preferred leaders; or null. */
static const struct site *lightest_leader(const struct planner *planner, const struct unit *unit)
{
    const struct site *best = NULL;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        const struct site *site = site_at(planner, unit, i);
        if (site->is_open &&
            (best == NULL || site->load[LOAD_LEADERS] < best->load[LOAD_LEADERS])) {
            best = site;
        }
    }
    return best;
}

/* ---- Drain ---------------------------------------------------------------------------------- */

static bool is_on_drained(const struct planner *planner, const struct unit *unit)
{
    bool found = false;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        found = found || site_at(planner, unit, i)->is_drained;
    }
    return found;
}

/* Returns the number of replicas for which no site is left. */
static int32_t drain_unit(const struct planner *planner, struct unit *unit)
{
    bool loses_leader = site_at(planner, unit, 0)->is_excluded;
    int32_t missing = 0;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        if (!site_at(planner, unit, i)->is_excluded) {
            continue;
        }
        const struct site *to = NULL;
        for (int32_t uses = 0; to == NULL && uses < unit->sites.count; uses++) {
            to = lightest_outside(planner, unit, i, uses);
        }
        if (to != NULL) {
            put_site(planner, unit, i, to);
        } else {
            missing++;
        }
    }
    if (loses_leader && missing == 0) {
        count_unit(planner, unit, -1);
        const struct site *leader = lightest_leader(planner, unit);
        count_unit(planner, unit, 1);
        assert(leader != NULL);
        put_site(planner, unit, 0, leader);
    }
    return missing;
}

struct failure admin_plan_drain(struct arena *arena, const struct cluster_placement *placement,
                                struct ints brokers, struct planned_moves *moves)
{
    struct planner planner = start(arena, placement);
    *moves = (struct planned_moves){0};
    EACH(id, brokers) {
        int32_t index = find_site(&planner, *id);
        if (index < 0) {
            return (struct failure){KAFKA_BROKER_ID_NOT_REGISTERED,
                                    text_format(arena, "Broker %d is not registered.", *id)};
        }
        struct site *site = &planner.sites.items[index];
        site->is_open = false;
        site->is_excluded = site->is_drained = true;
    }
    EACH(unit, planner.units) {
        int32_t missing = is_on_drained(&planner, unit) ? drain_unit(&planner, unit) : 0;
        if (missing > 0) {
            return (struct failure){
                KAFKA_INVALID_REPLICATION_FACTOR,
                text_format(arena,
                            "Too few brokers remain: %s-%d has replication factor %d, and only %d "
                            "can hold it. Fenced and cordoned brokers take no replicas. Add a "
                            "broker, or lower the replication factor.",
                            unit->group->topic, unit->group->partitions.items[0], unit->sites.count,
                            unit->sites.count - missing)};
        }
    }
    *moves = finish(&planner);
    return (struct failure){0};
}

/* ---- Rebalance ------------------------------------------------------------------------------ */

static bool is_movable(const struct planner *planner, const struct unit *unit)
{
    bool all_open = true;
    for (int32_t i = 0; i < unit->sites.count; i++) {
        all_open = all_open && site_at(planner, unit, i)->is_open;
    }
    return all_open;
}

/* Moves the replica, or the leadership, at the position if that evens out the load. */
static bool improve(const struct planner *planner, struct unit *unit, int32_t position,
                    struct pass pass)
{
    const struct site *from = site_at(planner, unit, position);
    if (from->load[pass.kind] <= pass.from_above) {
        return false;
    }
    const struct site *to = pass.kind == LOAD_LEADERS
                                ? lightest_leader(planner, unit)
                                : lightest_outside(planner, unit, position,
                                                   rack_uses(planner, unit, position, from->rack));
    if (to == NULL || to->load[pass.kind] >= pass.to_below ||
        to->load[pass.kind] + unit->weight >= from->load[pass.kind]) {
        return false;
    }
    put_site(planner, unit, position, to);
    return true;
}

/* One step for each unit at most, so that old and new brokers come to share partitions. */
static bool run_pass(const struct planner *planner, struct pass pass)
{
    bool has_improved = false;
    EACH(unit, planner->units) {
        int32_t positions = pass.kind == LOAD_LEADERS ? 1 : unit->sites.count;
        int32_t i = is_movable(planner, unit) ? 0 : positions;
        while (i < positions && !improve(planner, unit, i, pass)) {
            i++;
        }
        has_improved |= i < positions;
    }
    return has_improved;
}

/* The first passes move only across the mean, so that no broker both gives and takes. */
static void even_out(const struct planner *planner, enum load_kind kind)
{
    int64_t sum = 0;
    int64_t open = 0;
    EACH(site, planner->sites) {
        sum += site->is_open ? site->load[kind] : 0;
        open += site->is_open;
    }
    if (open == 0) {
        return;
    }
    int64_t low = sum / open;
    int64_t high = (sum + open - 1) / open;
    const struct pass passes[] = {
        {kind, high, low}, {kind, high, high}, {kind, low, low}, {kind, 0, INT64_MAX}};
    for (size_t p = 0; p < sizeof passes / sizeof *passes; p++) {
        int count = 0;
        while (count < MAX_PASSES && run_pass(planner, passes[p])) {
            count++;
        }
    }
}

struct planned_moves admin_plan_rebalance(struct arena *arena,
                                          const struct cluster_placement *placement)
{
    struct planner planner = start(arena, placement);
    even_out(&planner, LOAD_REPLICAS);
    even_out(&planner, LOAD_LEADERS);
    return finish(&planner);
}
