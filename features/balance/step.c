/* One step of the balancer: it plans again from the current state, and removes fulfilled
 * requests. */
#include "base/log.h"
#include "broker/config/value.h"
#include "features/balance/commands.h"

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

bool balance_step(struct model *model, struct samples *samples, struct move_queue *queue,
                  struct record_list *records)
{
    move_queue_clear(queue);
    model_plan(model);
    finish_drains(model, records);
    finish_factors(model->image, records);
    if (model->is_paused) {
        return false;
    }
    move_queue_fill(queue, model);
    move_queue_advance(queue, model->image, samples, model->now_ms, records);
    if (model->rebalance > REBALANCE_NONE && is_balanced(model)) {
        log_info("balance", "The rebalance has finished.");
        model->rebalance = REBALANCE_NONE;
    }
    requests_set(model->image, REQUEST_REBALANCE, "", model->rebalance, records);
    return queue->running_count > 0;
}
