/* The warnings of a plan. Each names one example, so their size is bounded. */
#include <assert.h>

#include "features/balance/commands.h"

/* "orders-3 and 7 more partitions" */
static struct view name_partitions(const struct model *model, int32_t group, int64_t count)
{
    const struct model_group *own = &model->groups[group];
    struct view name =
        arena_format(model->arena, "%.*s-%d", VIEW_PRINT(own->topic->name), own->first_partition);
    assert(count > 0);
    return count == 1 ? name
                      : arena_format(model->arena, "%.*s and %lld more partition%s",
                                     VIEW_PRINT(name), (long long)count - 1, count > 2 ? "s" : "");
}

static bool has_several_racks(const struct plan *plan)
{
    int32_t rack = -1;
    for (int32_t b = 0; b < plan->broker_count; b++) {
        if (rack >= 0 && plan->brokers[b].rack >= 0 && plan->brokers[b].rack != rack) {
            return true;
        }
        rack = rack < 0 ? plan->brokers[b].rack : rack;
    }
    return false;
}

static struct view warn_of_racks(const struct model *model)
{
    const struct plan *plan = &model->plan;
    int64_t count = 0;
    int32_t example = 0;
    for (int32_t g = has_several_racks(plan) ? plan->group_count - 1 : -1; g >= 0; g--) {
        if (plan_has_rack_majority(plan, &plan->groups[g])) {
            count += plan->groups[g].partitions;
            example = g;
        }
    }
    if (count == 0) {
        return VIEW_NULL;
    }
    struct view names = name_partitions(model, example, count);
    return arena_format(model->arena,
                        "The plan leaves a majority of the replicas of %.*s in one rack, whose "
                        "failure would take them offline. A rebalance spreads them if brokers in "
                        "three racks can take replicas.",
                        VIEW_PRINT(names));
}

static struct view warn_of_shortage(const struct model *model)
{
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        if (model->plan.groups[g].missing > 0) {
            return model_shortage(model, g).why;
        }
    }
    return VIEW_NULL;
}

static struct view warn_of_disks(const struct model *model)
{
    int percent = model->plan.disk_percent - PLAN_DISK_MARGIN_PERCENT;
    for (int32_t b = 0; b < model->plan.broker_count; b++) {
        const struct plan_broker *broker = &model->plan.brokers[b];
        if (broker->spare_bytes > 0 && broker->used_bytes > broker->disk_bytes &&
            broker->used_bytes > model->brokers[b].sample.replica_bytes + broker->disk_bytes / 20) {
            return arena_format(model->arena,
                                "The plan takes broker %d over its disk limit, which then deletes "
                                "about %.0f MiB of the oldest records there. To keep them, raise "
                                "ottla.retention.disk.bytes or .percent first.",
                                broker->id,
                                (broker->used_bytes - broker->disk_bytes) / (1024 * 1024));
        }
        if (!broker->is_down && broker->disk_bytes > 0 && broker->spare_bytes == 0 &&
            broker->used_bytes * 100 > broker->disk_bytes * percent) {
            return arena_format(model->arena,
                                "The disk of broker %d stays more than %d %% full, so a rebalance "
                                "moves no data to it. Free space, or raise "
                                "ottla.balance.disk.percent.",
                                broker->id, percent);
        }
    }
    return VIEW_NULL;
}

static struct view warn_of_absence(const struct model *model)
{
    int32_t b = model_awaited_broker(model);
    return b < 0 ? VIEW_NULL
                 : arena_format(model->arena,
                                "Broker %d does not respond. Rebalancing, and the moves that need "
                                "this broker, wait until it returns or is drained.",
                                model->plan.brokers[b].id);
}

/* A partition group is also without a leader for a moment during an election; that is no news. */
static struct view warn_of_offline(const struct model *model)
{
    int64_t count = 0;
    int32_t example = 0;
    for (int32_t g = model->plan.group_count - 1; g >= 0; g--) {
        const struct model_group *own = &model->groups[g];
        bool has_down_broker = false;
        for (int32_t i = 0; i < own->place->replica_count && !own->is_led; i++) {
            int32_t b = model_find_broker(model, own->place->replicas[i]);
            assert(b >= 0);
            has_down_broker |= model->plan.brokers[b].is_down;
        }
        if (has_down_broker &&
            (model->plan.groups[g].reason != MOVE_NONE || partition_group_moves(own->place))) {
            count += model->plan.groups[g].partitions;
            example = g;
        }
    }
    if (count == 0) {
        return VIEW_NULL;
    }
    struct view names = name_partitions(model, example, count);
    return arena_format(
        model->arena, "%.*s cannot move without a leader, which needs a majority of the replicas.",
        VIEW_PRINT(names));
}

static struct view warn_of_flapping(const struct model *model)
{
    for (int32_t b = 0; b < model->plan.broker_count; b++) {
        if (model->brokers[b].is_flapping) {
            return arena_format(model->arena,
                                "Broker %d has failed repeatedly. Self-balancing avoids it until "
                                "it has stayed up; a manual rebalance does not.",
                                model->plan.brokers[b].id);
        }
    }
    return VIEW_NULL;
}

void balance_warnings(const struct model *model, struct view warnings[BALANCE_MAX_WARNINGS])
{
    warnings[0] = warn_of_racks(model);
    warnings[1] = warn_of_shortage(model);
    warnings[2] = warn_of_disks(model);
    warnings[3] = warn_of_absence(model);
    warnings[4] = warn_of_offline(model);
    warnings[5] = warn_of_flapping(model);
}
