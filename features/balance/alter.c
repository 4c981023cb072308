/* AlterBalance. Every action is idempotent, so a client may repeat it. */
#include <assert.h>

#include "features/balance/commands.h"
#include "broker/config/describe.h"
#include "broker/metadata/move_record.h"
#include "broker/metadata/replica_list.h"

static void record_cordon(int32_t id, struct view value, struct record_list *records)
{
    const struct request_subject subject = requests_broker(id);
    const struct config_record record = {CONFIG_RESOURCE_BROKER, view_text(subject.text),
                                         view_text(config_keys[CONFIG_CORDONED_LOG_DIRS].name),
                                         value};
    assert(id >= 0);
    record_list_add(records, &config_record_type, 0, &record);
}

static struct refusal drain(struct model *model, const struct alter_balance_request *request,
                            struct record_list *records)
{
    struct refusal refusal = model_plan_drain(model, request->brokers, request->brokers_count);
    for (int32_t i = 0; i < request->brokers_count && refusal.error == KAFKA_NONE; i++) {
        int32_t id = request->brokers[i];
        if (image_find_broker(model->image, id) != NULL) {
            record_cordon(id, VIEW_LITERAL("*"), records);
        }
        requests_set(model->image, REQUEST_DRAIN, requests_broker(id).text, 1, records);
    }
    return refusal;
}

/* A dynamic cordon outlives the registration, so that of an unregistered broker can be lifted. */
static struct refusal uncordon(const struct model *model,
                               const struct alter_balance_request *request,
                               struct record_list *records)
{
    for (int32_t i = 0; i < request->brokers_count; i++) {
        int32_t id = request->brokers[i];
        struct view cordon =
            image_config(model->image, CONFIG_RESOURCE_BROKER, view_text(requests_broker(id).text),
                         view_text(config_keys[CONFIG_CORDONED_LOG_DIRS].name));
        if (cordon.data == NULL && model_find_broker(model, id) < 0) {
            return (struct refusal){KAFKA_BROKER_ID_NOT_REGISTERED,
                                    arena_format(model->arena, "Broker %d is not registered.", id)};
        }
    }
    for (int32_t i = 0; i < request->brokers_count; i++) {
        int32_t id = request->brokers[i];
        const struct register_broker_record *known = image_find_broker(model->image, id);
        bool is_static = known != NULL && known->cordoned_log_dirs_count > 0;
        record_cordon(id, is_static ? VIEW_EMPTY : VIEW_NULL, records);
        requests_set(model->image, REQUEST_DRAIN, requests_broker(id).text, 0, records);
    }
    return (struct refusal){0};
}

static struct refusal replicate(struct model *model, const struct alter_balance_request *request,
                                struct record_list *records)
{
    const struct topic_image *topic =
        request->topic.length > 0 ? image_topic(model->image, request->topic) : NULL;
    int32_t factor = request->replication_factor;
    if (topic == NULL) {
        return (struct refusal){KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                VIEW_LITERAL("The topic does not exist.")};
    }
    if (factor < 1 || factor > model->plan.broker_count || factor > REPLICA_LIST_MAX) {
        return (struct refusal){
            KAFKA_INVALID_REPLICATION_FACTOR,
            arena_format(model->arena,
                         "The replication factor must be from 1 to the number of brokers, %d.",
                         model->plan.broker_count)};
    }
    int32_t min_isr = topic_image_settings(topic)->min_insync_replicas;
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        struct plan_group *group = &model->plan.groups[g];
        if (model->groups[g].topic != topic) {
            continue;
        }
        if (factor < min_isr && factor < group->current_count) {
            return (struct refusal){
                KAFKA_INVALID_REPLICATION_FACTOR,
                arena_format(model->arena,
                             "The topic has min.insync.replicas=%d. Lower that first.", min_isr)};
        }
        group->factor = factor;
        group->wanted = 0;
        group->target = model_take(model, factor + group->current_count, sizeof *group->target);
    }
    plan_make(&model->plan, PLAN_REQUIRED);
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        if (model->groups[g].topic == topic && model->plan.groups[g].missing > 0) {
            return model_shortage(model, g);
        }
    }
    choice_record_add(records, topic, &topic->groups[0]);
    requests_set(model->image, REQUEST_FACTOR, requests_topic(topic->id).text, factor, records);
    return (struct refusal){0};
}

static void remove_all(const struct image *image, const char *name, struct record_list *records)
{
    struct request_subject subject;
    for (size_t cursor = 0; requests_next(image, name, &cursor, &subject);) {
        requests_set(image, name, subject.text, 0, records);
    }
}

struct refusal balance_alter(struct model *model, const struct alter_balance_request *request,
                             struct record_list *records)
{
    struct view action = request->action;
    assert(records->count == 0);
    if (view_is(action, "drain") || view_is(action, "uncordon")) {
        if (!replica_list_is_valid(request->brokers, request->brokers_count)) {
            return (struct refusal){KAFKA_INVALID_REQUEST,
                                    VIEW_LITERAL("Name 1 to 1024 broker ids, each of them once.")};
        }
        return view_is(action, "drain") ? drain(model, request, records)
                                        : uncordon(model, request, records);
    }
    if (view_is(action, "replicate")) {
        return replicate(model, request, records);
    }
    if (view_is(action, "pause") || view_is(action, "resume")) {
        requests_set(model->image, REQUEST_PAUSE, "", view_is(action, "pause"), records);
    } else if (view_is(action, "rebalance")) {
        requests_set(model->image, REQUEST_REBALANCE, "", REBALANCE_MANUAL, records);
        for (int32_t g = 0; g < model->plan.group_count; g++) {
            model->groups[g].sample->avoided = 0;
        }
    } else if (view_is(action, "cancel")) {
        remove_all(model->image, REQUEST_DRAIN, records);
        remove_all(model->image, REQUEST_FACTOR, records);
        if (model->rebalance > REBALANCE_NONE) {
            requests_set(model->image, REQUEST_REBALANCE, "", REBALANCE_CANCELLED, records);
        }
    } else {
        return (struct refusal){KAFKA_INVALID_REQUEST, VIEW_LITERAL("The action is unknown.")};
    }
    return (struct refusal){0};
}
