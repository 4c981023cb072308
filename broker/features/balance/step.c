/* One step of the balancer. No plan is stored: each step plans again from the current state, and
 * starts a few reassignments, so that a pause or a change of the cluster takes effect soon. */
#include <assert.h>

#include "base/log.h"
#include "broker/features/balance/commands.h"
#include "broker/config/value.h"
#include "broker/metadata/partition_label.h"

enum {
    MAX_STARTS = 256, /* in a step */
    /* A broker receives this many replicas at a time, or more that are small. */
    MAX_INCOMING = 4,
    MAX_SMALL_INCOMING = 64,
    SMALL_INCOMING_BYTES = 32 << 20,
    NO_RETURN_MS = 60 * 60 * 1000,
};

struct incoming {
    int32_t count;
    double bytes;
};

struct step {
    struct model *model;
    struct record_list *records;
    struct incoming *incoming; /* for each broker */
    int32_t started;
    int32_t running;
};

/* Null if the broker at this position of the target has the data already. */
static struct incoming *incoming_at(const struct step *step, int32_t group, int32_t position)
{
    const struct model *model = step->model;
    assert(position < model->plan.groups[group].target_count);
    int32_t broker = model->plan.groups[group].target[position];
    return partition_group_was_on(model->groups[group].place, model->plan.brokers[broker].id)
               ? NULL
               : &step->incoming[broker];
}

static bool has_slots(const struct step *step, int32_t index)
{
    const struct plan_group *group = &step->model->plan.groups[index];
    for (int32_t i = 0; i < group->target_count; i++) {
        const struct incoming *to = incoming_at(step, index, i);
        if (to != NULL && to->count >= MAX_INCOMING &&
            (to->count >= MAX_SMALL_INCOMING || to->bytes + group->bytes > SMALL_INCOMING_BYTES)) {
            return false;
        }
    }
    return step->started < MAX_STARTS;
}

static void take_slots(struct step *step, int32_t index)
{
    const struct plan_group *group = &step->model->plan.groups[index];
    step->running++;
    for (int32_t i = 0; i < group->target_count; i++) {
        struct incoming *to = incoming_at(step, index, i);
        if (to != NULL) {
            to->count++;
            to->bytes += group->bytes;
        }
    }
}

static struct view list_text(struct arena *arena, const int32_t *ids, int32_t count)
{
    struct view text = VIEW_EMPTY;
    for (int32_t i = 0; i < count; i++) {
        text = arena_format(arena, "%.*s%s%d", VIEW_PRINT(text), i > 0 ? "," : "", ids[i]);
    }
    return text;
}

static void start(struct step *step, int32_t index)
{
    const struct model *model = step->model;
    const struct plan_group *group = &model->plan.groups[index];
    const struct model_group *own = &model->groups[index];
    const int32_t *target = model_target(model, index);
    assert(!model->is_paused && group->reason != MOVE_NONE);
    enum status status = controller_balance_move(own->topic, own->place, target,
                                                 group->target_count, model->arena, step->records);
    assert(status == STATUS_OK);
    (void)status;
    struct view from = list_text(model->arena, own->place->replicas, group->current_count);
    struct view to = list_text(model->arena, target, group->target_count);
    log_info("balance", "Reassigning %s from brokers %.*s to %.*s; reason: %s.",
             partition_label(own->topic, own->place->id).text, VIEW_PRINT(from), VIEW_PRINT(to),
             balance_reason_name(group->reason));
    own->sample->reason = group->reason;
    own->sample->avoided = group->avoided;
    own->sample->avoided_until_ms = model->now_ms + NO_RETURN_MS;
    for (int32_t i = 0; i < group->current_count && group->reason >= MOVE_RACKS; i++) {
        if (!plan_list_has(group->target, group->target_count, group->current[i])) {
            own->sample->avoided |= plan_broker_bit(own->place->replicas[i]);
        }
    }
    step->started++;
    take_slots(step, index);
}

static void start_in_order(struct step *step, bool is_for_leaders)
{
    const struct plan *plan = &step->model->plan;
    for (int32_t m = 0; m < plan->move_count; m++) {
        int32_t g = plan->moves[m];
        if ((plan->groups[g].reason == MOVE_LOAD + LOAD_LEADERS) != is_for_leaders ||
            !model_can_move(step->model, g)) {
            continue;
        }
        if (has_slots(step, g)) {
            start(step, g);
        } else if (plan->groups[g].reason >= MOVE_RACKS) {
            return; /* later moves may depend on this one */
        }
    }
}

static void start_moves(struct step *step)
{
    const struct model *model = step->model;
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        /* A reassignment that waits for a broker takes no slot. */
        if (partition_group_is_balancing(model->groups[g].place) &&
            model->plan.groups[g].reason == MOVE_NONE && model_can_move(model, g)) {
            take_slots(step, g);
        }
    }
    start_in_order(step, false);
    if (step->running == 0) { /* the best leaders depend on the final replicas */
        start_in_order(step, true);
    }
}

static void finish_drains(const struct model *model, struct record_list *records)
{
    struct request_subject subject;
    for (size_t cursor = 0; requests_next(model->image, REQUEST_DRAIN, &cursor, &subject);) {
        int64_t id = -1;
        int32_t b = config_number_parse(view_text(subject.text), &id)
                        ? model_find_broker(model, (int32_t)id)
                        : -1;
        bool is_empty = b < 0 || model->brokers[b].replicas == 0;
        if (is_empty || model->plan.brokers[b].eviction != MOVE_DRAIN) {
            log_info("balance", "The drain of broker %s has %s.", subject.text,
                     is_empty ? "finished" : "ended, because its cordon was lifted");
            requests_set(model->image, REQUEST_DRAIN, subject.text, 0, records);
        }
    }
}

static void finish_factors(const struct image *image, struct record_list *records)
{
    struct request_subject subject;
    for (size_t cursor = 0; requests_next(image, REQUEST_FACTOR, &cursor, &subject);) {
        struct uuid id;
        const struct topic_image *topic = uuid_parse(view_text(subject.text), &id) == STATUS_OK
                                              ? image_topic_by_id(image, id)
                                              : NULL;
        if (topic == NULL ||
            model_settled_factor(topic) == requests_get(image, REQUEST_FACTOR, subject.text)) {
            requests_set(image, REQUEST_FACTOR, subject.text, 0, records);
        }
    }
}

static bool is_balanced(const struct model *model)
{
    bool is_done = model_awaited_broker(model) < 0;
    for (int32_t g = 0; g < model->plan.group_count && is_done; g++) {
        enum move_reason reason = model->plan.groups[g].reason;
        is_done = !partition_group_is_balancing(model->groups[g].place) &&
                  (reason == MOVE_NONE || (reason < MOVE_RACKS && !model_can_move(model, g)));
    }
    return is_done;
}

bool balance_step(struct model *model, struct record_list *records)
{
    struct step step = {model, records,
                        model_take(model, model->plan.broker_count, sizeof *step.incoming)};
    model_plan(model);
    finish_drains(model, records);
    finish_factors(model->image, records);
    if (model->is_paused) {
        return false;
    }
    start_moves(&step);
    if (model->rebalance > REBALANCE_NONE && is_balanced(model)) {
        assert(step.started == 0);
        log_info("balance", "The rebalance has finished.");
        model->rebalance = REBALANCE_NONE;
    }
    requests_set(model->image, REQUEST_REBALANCE, "", model->rebalance, records);
    return step.running > 0;
}
