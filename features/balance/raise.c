/* Finds the topics whose replication factor is to be raised, and reports those that must wait. */
#include "features/balance/commands.h"
#include "broker/metadata/replication_factor.h"
#include "io/problems.h"

static int32_t count_open_brokers(const struct image *image)
{
    int32_t count = 0;
    for (int i = 0; i < image_broker_count(image); i++) {
        const struct register_broker_record *broker = image_broker(image, i);
        count += !broker->fenced && !broker->in_controlled_shutdown &&
                 !image_broker_is_cordoned(image, broker);
    }
    return count;
}

bool balance_has_raise(const struct image *image)
{
    int32_t brokers = count_open_brokers(image);
    const struct topic_image *topic;
    for (uint32_t cursor = 0; brokers > 1 && (topic = image_next_topic(image, &cursor)) != NULL;) {
        int32_t wanted = factor_wanted(image, topic);
        for (uint32_t g = 0; g < topic->group_count && wanted > 0; g++) {
            int32_t count;
            partition_group_target(&topic->groups[g], &count);
            if (count < wanted && count < brokers) {
                return true;
            }
        }
    }
    return false;
}

void balance_report_raise(const struct model *model, const void *owner)
{
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        const struct plan_group *group = &model->plan.groups[g];
        struct view name = model->groups[g].topic->name;
        if (group->full_broker >= 0) {
            const struct plan_broker *broker = &model->plan.brokers[group->full_broker];
            problem_hold(PROBLEM_REPLICAS_RAISE, ABOUT(owner, VIEW_LITERAL("raise"), name),
                         "%.*s-%d has %d of %d replicas, and cannot get more replicas: its %.0f "
                         "MiB would take broker %d above %d %% of its %s.",
                         VIEW_PRINT(name), model->groups[g].first_partition, group->target_count,
                         group->wanted, group->bytes / (1024 * 1024), broker->id,
                         model->plan.disk_percent - PLAN_DISK_MARGIN_PERCENT,
                         broker->spare_bytes > 0 ? "disk limit" : "disk");
            return;
        }
    }
    problem_clear(PROBLEM_REPLICAS_RAISE, owner);
}
