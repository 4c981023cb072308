/* DescribeBalance: the plan in effect, or a preview. */
#include <assert.h>

#include "features/balance/commands.h"

const char *balance_reason_name(enum move_reason reason)
{
    static const char *const names[MOVE_REASONS] = {
        [MOVE_DRAIN] = "drain",
        [MOVE_DEAD] = "dead broker",
        [MOVE_FACTOR] = "replication factor",
        [MOVE_RACKS] = "racks",
        [MOVE_DISK] = "full disk",
        [MOVE_LOAD + LOAD_BYTES] = "bytes",
        [MOVE_LOAD + LOAD_WRITES] = "writes",
        [MOVE_LOAD + LOAD_REPLICAS] = "replicas",
        [MOVE_LOAD + LOAD_LEADERS] = "leaders",
    };
    assert(reason < MOVE_REASONS);
    return names[reason];
}

/* Samples come from other nodes, so a sum may have any value. */
static int64_t whole(double value)
{
    return value <= 0 ? 0 : value >= 0x1p60 ? (int64_t)1 << 60 : (int64_t)value;
}

static const char *state_of(const struct plan_broker *broker)
{
    if (broker->eviction != MOVE_NONE) {
        return broker->eviction == MOVE_DRAIN ? "draining" : "dead";
    }
    return broker->is_down ? "down" : broker->is_cordoned ? "cordoned" : "up";
}

static void describe_brokers(const struct model *model, struct describe_balance_response *response)
{
    const struct plan *plan = &model->plan;
    struct describe_balance_response_broker *rows =
        model_take(model, plan->broker_count, sizeof *rows);
    for (int32_t b = 0; b < plan->broker_count; b++) {
        const struct model_broker *own = &model->brokers[b];
        int64_t percent = own->sample.disk_bytes > 0 && own->responds
                              ? whole(100 * own->sample.used_bytes / own->sample.disk_bytes)
                              : -1;
        rows[b] = (struct describe_balance_response_broker){
            .broker_id = plan->brokers[b].id,
            .rack = own->rack.length > 0 ? own->rack : VIEW_NULL,
            .state = view_text(state_of(&plan->brokers[b])),
            .replicas = own->replicas,
            .planned_replicas = whole(plan->brokers[b].load[LOAD_REPLICAS]),
            .disk_percent = (int32_t)(percent > 100 ? 100 : percent)};
    }
    for (int32_t g = 0; g < plan->group_count; g++) {
        const struct plan_group *group = &plan->groups[g];
        int32_t count;
        const int32_t *original = partition_group_original(model->groups[g].place, &count);
        for (int32_t i = 0; i < count; i++) {
            int32_t b = model_find_broker(model, original[i]);
            if (b >= 0) {
                rows[b].size_bytes = whole((double)rows[b].size_bytes + group->bytes);
                rows[b].bytes_per_second = whole((double)rows[b].bytes_per_second + group->writes);
            }
        }
        for (int32_t i = 0; i < group->target_count; i++) {
            int64_t *bytes = &rows[group->target[i]].planned_bytes;
            *bytes = whole((double)*bytes + group->bytes);
        }
    }
    response->brokers = rows;
    response->brokers_count = plan->broker_count;
}

static struct describe_balance_response_move describe_move(const struct model *model, int32_t index,
                                                           bool is_preview)
{
    const struct plan_group *group = &model->plan.groups[index];
    const struct model_group *own = &model->groups[index];
    bool is_running = group->reason == MOVE_NONE;
    bool is_waiting = !is_preview && !model_can_move(model, index);
    struct describe_balance_response_move move = {
        .topic = own->topic->name,
        .partitions = model_take(model, group->partitions, sizeof(int32_t)),
        .replicas = model_target(model, index),
        .replicas_count = group->target_count,
        .size_bytes = whole(group->bytes),
        .reason = view_text(balance_reason_name(is_running ? own->sample->reason : group->reason)),
        .state = view_text(is_waiting ? "waiting" : (is_running ? "running" : "planned"))};
    const int32_t *current = is_preview ? partition_group_target(own->place, &move.current_count)
                                        : partition_group_original(own->place, &move.current_count);
    move.current = (int32_t *)(uintptr_t)current; /* the codec only reads it */
    for (int32_t p = own->first_partition; move.partitions_count < group->partitions; p++) {
        if (topic_image_group(own->topic, p) == own->place) {
            move.partitions[move.partitions_count++] = p;
        }
    }
    return move;
}

static double bytes_to_copy(const struct model *model, int32_t index)
{
    const struct plan_group *group = &model->plan.groups[index];
    const struct model_group *own = &model->groups[index];
    double bytes = partition_group_moves(own->place) ? -own->sample->copied_bytes : 0;
    for (int32_t i = 0; i < group->target_count; i++) {
        int32_t id = model->plan.brokers[group->target[i]].id;
        bytes += partition_group_was_on(own->place, id) ? 0 : group->bytes;
    }
    return bytes > 0 ? bytes : 0;
}

static void describe_moves(const struct model *model,
                           const struct describe_balance_request *request,
                           struct describe_balance_response *response)
{
    double bytes = 0;
    response->moves = model_take(model, model->plan.group_count, sizeof *response->moves);
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        if (model->plan.groups[g].reason == MOVE_NONE &&
            (request->is_preview || !partition_group_is_balancing(model->groups[g].place))) {
            continue;
        }
        if (response->partitions_left < request->max_partitions) {
            response->moves[response->moves_count++] = describe_move(model, g, request->is_preview);
        }
        response->partitions_left += model->plan.groups[g].partitions;
        bytes += bytes_to_copy(model, g);
    }
    response->bytes_left = whole(bytes);
}

static void describe_warnings(const struct model *model, struct describe_balance_response *response)
{
    response->warnings = model_take(model, BALANCE_MAX_WARNINGS, sizeof(struct view));
    balance_warnings(model, response->warnings);
    for (int i = 0; i < BALANCE_MAX_WARNINGS; i++) {
        if (response->warnings[i].data != NULL) {
            response->warnings[response->warnings_count++] = response->warnings[i];
        }
    }
}

static struct refusal plan_preview(struct model *model,
                                   const struct describe_balance_request *request)
{
    assert(request->is_preview);
    model->plan.leaves_cordoned = request->is_for_client;
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        model->plan.groups[g].avoided = 0;
        if (request->is_for_client) {
            model->plan.groups[g].wanted = 0;
        }
    }
    if (request->drain_count > 0) {
        return model_plan_drain(model, request->drain, request->drain_count);
    }
    plan_make(&model->plan, PLAN_REBALANCE);
    return (struct refusal){0};
}

void balance_describe(struct model *model, const struct describe_balance_request *request,
                      struct describe_balance_response *response)
{
    struct refusal refusal = {0};
    bool is_cancelled = model->rebalance == REBALANCE_CANCELLED;
    if (request->is_preview) {
        refusal = plan_preview(model, request);
    } else {
        model_plan(model);
    }
    *response = (struct describe_balance_response){
        .error_code = (int16_t)refusal.error,
        .error_message = refusal.why,
        .is_enabled = model->is_enabled,
        .is_paused = model->is_paused,
        .is_rebalancing = model->rebalance > REBALANCE_NONE,
        .is_cancelled = is_cancelled,
        .max_bytes_per_second = config_long(image_broker_config(model->image),
                                            CONFIG_OTTLA_BALANCE_MAX_BYTES_PER_SECOND)};
    const struct topic_image *topic =
        request->topic.length > 0 ? image_topic(model->image, request->topic) : NULL;
    if (topic != NULL) {
        response->replication_factor = model_settled_factor(topic);
        response->pending_factor =
            requests_get(model->image, REQUEST_FACTOR, requests_topic(topic->id).text);
    }
    if (refusal.error == KAFKA_NONE) {
        describe_brokers(model, response);
        describe_moves(model, request, response);
        describe_warnings(model, response);
    }
}
