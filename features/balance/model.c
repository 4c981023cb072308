/* Builds the model, and chooses the scope of its plan. */
#include "features/balance/model.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "base/sorted.h"
#include "broker/metadata/leader_rank.h"
#include "broker/metadata/replication_factor.h"

void *model_take(const struct model *model, int32_t count, size_t size)
{
    assert(count >= 0);
    return arena_require(model->arena, (size_t)count + 1, size);
}

static int by_name(const void *left, const void *right)
{
    return view_compare((*(const struct topic_image *const *)left)->name,
                        (*(const struct topic_image *const *)right)->name);
}

int32_t model_find_broker(const struct model *model, int32_t id)
{
    const struct plan_broker *found = bsearch(
        &id, model->plan.brokers, (size_t)model->plan.broker_count, sizeof *found, compare_i32);
    return found != NULL ? (int32_t)(found - model->plan.brokers) : -1;
}

/* Unregistered brokers are rare, so each one may copy the list. */
static void add_broker_id(struct model *model, int32_t id)
{
    struct plan *plan = &model->plan;
    if (model_find_broker(model, id) < 0) {
        struct plan_broker *brokers = model_take(model, plan->broker_count + 1, sizeof *brokers);
        memcpy(brokers, plan->brokers, (size_t)plan->broker_count * sizeof *brokers);
        brokers[plan->broker_count++].id = id;
        qsort(brokers, (size_t)plan->broker_count, sizeof *brokers, compare_i32);
        plan->brokers = brokers;
    }
}

static bool is_fresh(const struct samples *samples, uint64_t round)
{
    return round > 0 && round >= samples->round;
}

static void fill_broker(struct model *model, struct samples *samples, int32_t index)
{
    const struct config *config = image_broker_config(model->image);
    struct plan_broker *broker = &model->plan.brokers[index];
    struct model_broker *own = &model->brokers[index];
    const struct register_broker_record *known = image_find_broker(model->image, broker->id);
    bool is_single_node =
        image_broker_count(model->image) == 0 && broker->id == config_int(config, CONFIG_NODE_ID);
    own->sample = *samples_broker(samples, broker->id, model->now_ms);
    own->rack = known != NULL && known->rack.length > 0 ? known->rack : VIEW_EMPTY;
    broker->is_down =
        known != NULL ? known->fenced || known->in_controlled_shutdown : !is_single_node;
    own->responds = !broker->is_down && is_fresh(samples, own->sample.round);
    broker->is_cordoned = known != NULL && image_broker_is_cordoned(model->image, known);
    broker->is_demoted = leader_is_demoted(model->image, broker->id);
    broker->disk_bytes = own->sample.disk_bytes;
    broker->foreign_bytes = own->sample.used_bytes - own->sample.replica_bytes;
    if (own->sample.limit_bytes > 0 &&
        own->sample.limit_bytes < broker->disk_bytes - broker->foreign_bytes) {
        broker->spare_bytes = broker->disk_bytes - broker->foreign_bytes - own->sample.limit_bytes;
        broker->disk_bytes = own->sample.limit_bytes;
        broker->foreign_bytes = 0;
    }
    broker->rack = known != NULL || is_single_node ? 0 : -1;
    while (broker->rack >= 0 && !view_equal(model->brokers[broker->rack].rack, own->rack)) {
        broker->rack++;
    }
    int64_t dead_ms = config_long(config, CONFIG_OTTLA_BALANCE_DEAD_BROKER_MS);
    assert(model->now_ms >= own->sample.up_ms);
    own->is_flapping = model->is_enabled && !broker->is_down && !broker->is_cordoned &&
                       dead_ms > 0 && own->sample.flaps.failures > 1 &&
                       flap_guard_holds(&own->sample.flaps, (uint64_t)dead_ms, model->now_ms);
    /* Lifting the cordon ends a drain. */
    if ((broker->is_cordoned || known == NULL) &&
        requests_get(model->image, REQUEST_DRAIN, requests_broker(broker->id).text) != 0) {
        broker->eviction = MOVE_DRAIN;
    } else if (model->is_enabled && broker->is_down && dead_ms >= 0 &&
               model->now_ms - own->sample.up_ms >= (uint64_t)dead_ms) {
        broker->eviction = MOVE_DEAD;
    }
}

static void fill_group(struct model *model, const struct samples *samples, int32_t index,
                       int32_t factor, int32_t wanted)
{
    struct plan_group *group = &model->plan.groups[index];
    struct model_group *own = &model->groups[index];
    int32_t *current = model_take(model, own->place->replica_count, sizeof *current);
    for (int32_t i = 0; i < own->place->replica_count; i++) {
        current[i] = model_find_broker(model, own->place->replicas[i]);
        assert(current[i] >= 0);
        model->brokers[current[i]].replicas += group->partitions;
    }
    own->sample = samples_group(samples, own->place->id);
    own->sample = own->sample != NULL ? own->sample : model_take(model, 1, sizeof *own->sample);
    own->is_led = is_fresh(samples, own->sample->round);
    partition_group_target(own->place, &group->current_count);
    group->current = current;
    group->factor = factor > 0 ? factor : group->current_count;
    group->wanted = factor > 0 ? 0 : wanted;
    int64_t max_count = max_i64(max_i64(group->factor, group->current_count), group->wanted);
    group->target = model_take(model, (int32_t)max_count, sizeof *group->target);
    group->bytes = own->sample->bytes;
    group->writes = own->sample->writes;
    group->is_pinned =
        partition_group_moves(own->place) || topic_image_settings(own->topic)->is_restoring;
    group->avoided = model->now_ms < own->sample->avoided_until_ms ? own->sample->avoided : 0;
}

/* Ranks count from the first listed rack that has a broker. Null if there is none. */
static const int32_t *rank_racks(const struct model *model, struct view racks)
{
    int32_t unlisted = leader_rack_rank(racks, VIEW_NULL);
    int32_t min = unlisted;
    for (int32_t b = 0; b < model->plan.broker_count && min > 0; b++) {
        min = (int32_t)min_i64(min, leader_rack_rank(racks, model->brokers[b].rack));
    }
    if (min == unlisted) {
        return NULL;
    }
    int32_t *ranks = model_take(model, model->plan.broker_count, sizeof *ranks);
    for (int32_t b = 0; b < model->plan.broker_count; b++) {
        ranks[b] = leader_rack_rank(racks, model->brokers[b].rack) - min;
    }
    return ranks;
}

static void add_topic(struct model *model, const struct samples *samples,
                      const struct topic_image *topic, const int32_t *default_ranks)
{
    struct view racks = leader_racks(topic->overrides, topic->override_count, VIEW_NULL);
    const int32_t *ranks = racks.data != NULL ? rank_racks(model, racks) : default_ranks;
    int32_t first = model->plan.group_count;
    int32_t factor = requests_get(model->image, REQUEST_FACTOR, requests_topic(topic->id).text);
    int32_t wanted = (int32_t)min_i64(factor_wanted(model->image, topic), model->plan.broker_count);
    for (int32_t p = topic->partition_count - 1; p >= 0; p--) {
        assert(topic->slots[p] < topic->group_count);
        model->plan.groups[first + topic->slots[p]].partitions++;
        model->groups[first + topic->slots[p]].first_partition = p;
    }
    for (uint32_t g = 0; g < topic->group_count; g++) {
        int32_t index = model->plan.group_count++;
        model->groups[index].topic = topic;
        model->groups[index].place = &topic->groups[g];
        model->plan.groups[index].rack_ranks = ranks;
        fill_group(model, samples, index, factor, wanted);
    }
}

struct model model_build(const struct image *image, struct samples *samples, struct arena *arena,
                         uint64_t now_ms)
{
    const struct config *config = image_broker_config(image);
    struct model model = {image, arena, now_ms};
    struct plan *plan = &model.plan;
    model.is_enabled = config_bool(config, CONFIG_OTTLA_BALANCE_ENABLE);
    model.is_paused = requests_get(image, REQUEST_PAUSE, "") != 0;
    model.rebalance = (enum rebalance_state)requests_get(image, REQUEST_REBALANCE, "");
    plan->threshold_percent = config_int(config, CONFIG_OTTLA_BALANCE_THRESHOLD_PERCENT);
    plan->disk_percent = config_int(config, CONFIG_OTTLA_BALANCE_DISK_PERCENT);
    plan->min_bytes = (double)config_long(config, CONFIG_OTTLA_BALANCE_MIN_BYTES);
    plan->broker_count = image_broker_count(image);
    plan->brokers = model_take(&model, plan->broker_count, sizeof *plan->brokers);
    for (int32_t b = 0; b < plan->broker_count; b++) {
        plan->brokers[b].id = image_broker(image, b)->broker_id;
    }
    int32_t topic_count = (int32_t)image_topic_count(image);
    const struct topic_image **topics = model_take(&model, topic_count, sizeof(void *));
    int32_t group_count = 0;
    uint32_t cursor = 0;
    for (int32_t t = 0; t < topic_count; t++) {
        topics[t] = image_next_topic(image, &cursor);
        for (uint32_t g = 0; g < topics[t]->group_count; g++, group_count++) {
            for (int32_t i = 0; i < topics[t]->groups[g].replica_count; i++) {
                add_broker_id(&model, topics[t]->groups[g].replicas[i]);
            }
        }
    }
    qsort(topics, (size_t)topic_count, sizeof(void *), by_name);
    model.brokers = model_take(&model, plan->broker_count, sizeof *model.brokers);
    for (int32_t b = 0; b < plan->broker_count; b++) {
        fill_broker(&model, samples, b);
    }
    plan->groups = model_take(&model, group_count, sizeof *plan->groups);
    plan->moves = model_take(&model, group_count, sizeof *plan->moves);
    model.groups = model_take(&model, group_count, sizeof *model.groups);
    const int32_t *default_ranks = rank_racks(&model, leader_default_racks(image));
    for (int32_t t = 0; t < topic_count; t++) {
        add_topic(&model, samples, topics[t], default_ranks);
    }
    assert(plan->group_count == group_count);
    return model;
}

int32_t *model_target(const struct model *model, int32_t group)
{
    const struct plan_group *planned = &model->plan.groups[group];
    int32_t *ids = model_take(model, planned->target_count, sizeof *ids);
    assert(planned->target_count > 0);
    for (int32_t i = 0; i < planned->target_count; i++) {
        ids[i] = model->plan.brokers[planned->target[i]].id;
    }
    return ids;
}

int32_t model_awaited_broker(const struct model *model)
{
    for (int32_t b = 0; b < model->plan.broker_count; b++) {
        const struct plan_broker *broker = &model->plan.brokers[b];
        if (!model->brokers[b].responds && broker->eviction == MOVE_NONE &&
            (!broker->is_down || model->brokers[b].replicas > 0)) {
            return b;
        }
    }
    return -1;
}

bool model_can_move(const struct model *model, int32_t group)
{
    const struct plan_group *planned = &model->plan.groups[group];
    bool can_move = model->groups[group].is_led &&
                    !topic_image_settings(model->groups[group].topic)->is_restoring;
    for (int32_t i = 0; i < planned->target_count && can_move; i++) {
        can_move = model->brokers[planned->target[i]].responds;
    }
    return can_move;
}

int32_t model_settled_factor(const struct topic_image *topic)
{
    int32_t factor = 0;
    for (uint32_t g = 0; g < topic->group_count; g++) {
        const struct partition_group *group = &topic->groups[g];
        if (partition_group_moves(group) || (g > 0 && group->replica_count != factor)) {
            return 0;
        }
        factor = group->replica_count;
    }
    return factor;
}

static bool cordon_flapping(struct model *model, bool is_cordoned)
{
    bool has_any = false;
    for (int32_t b = 0; b < model->plan.broker_count; b++) {
        if (model->brokers[b].is_flapping) {
            model->plan.brokers[b].is_cordoned = is_cordoned;
            has_any = true;
        }
    }
    return has_any;
}

/* Flapping brokers get replicas only in a manual rebalance, or if no other broker can take them. */
static void make_plan(struct model *model, enum plan_scope scope)
{
    bool is_manual = model->rebalance > REBALANCE_NONE && model->rebalance != REBALANCE_AUTOMATIC;
    bool avoids = cordon_flapping(model, !is_manual) && !is_manual;
    plan_make(&model->plan, scope);
    cordon_flapping(model, false);
    for (int32_t g = 0; g < model->plan.group_count && avoids; g++) {
        if (model->plan.groups[g].missing > 0) {
            plan_make(&model->plan, PLAN_REQUIRED);
            return;
        }
    }
}

void model_plan(struct model *model)
{
    if (model->rebalance == REBALANCE_AUTOMATIC && !model->is_enabled) {
        model->rebalance = REBALANCE_NONE;
    }
    /* Without a broker the loads are skewed, and its return would undo the moves. */
    bool is_whole = model_awaited_broker(model) < 0;
    if (model->rebalance <= REBALANCE_NONE && model->is_enabled && is_whole) {
        make_plan(model, PLAN_TRIGGER);
        for (int32_t g = 0; g < model->plan.group_count; g++) {
            if (model->plan.groups[g].reason >= MOVE_RACKS) {
                model->rebalance = REBALANCE_AUTOMATIC;
            }
        }
    }
    make_plan(model,
              model->rebalance > REBALANCE_NONE && is_whole ? PLAN_REBALANCE : PLAN_REQUIRED);
}

struct refusal model_shortage(const struct model *model, int32_t group)
{
    const struct plan_group *planned = &model->plan.groups[group];
    assert(planned->missing > 0);
    return (struct refusal){
        KAFKA_INVALID_REPLICATION_FACTOR,
        arena_format(model->arena,
                     "Too few brokers: %.*s-%d needs %d for its replicas, and only %d can hold it. "
                     "Fenced, cordoned and full brokers take no replicas. Add a broker, or lower "
                     "the replication factor.",
                     VIEW_PRINT(model->groups[group].topic->name),
                     model->groups[group].first_partition, planned->factor,
                     planned->factor - planned->missing)};
}

struct refusal model_plan_drain(struct model *model, const int32_t *ids, int32_t count)
{
    bool *is_named = model_take(model, model->plan.broker_count, sizeof *is_named);
    for (int32_t i = 0; i < count; i++) {
        int32_t index = model_find_broker(model, ids[i]);
        if (index < 0) {
            return (struct refusal){
                KAFKA_BROKER_ID_NOT_REGISTERED,
                arena_format(model->arena, "Broker %d is not registered.", ids[i])};
        }
        model->plan.brokers[index].eviction = MOVE_DRAIN;
        is_named[index] = true;
    }
    plan_make(&model->plan, PLAN_REQUIRED);
    for (int32_t g = 0; g < model->plan.group_count; g++) {
        const struct plan_group *group = &model->plan.groups[g];
        for (int32_t i = 0; i < group->current_count && group->missing > 0; i++) {
            if (is_named[group->current[i]]) {
                return model_shortage(model, g);
            }
        }
    }
    return (struct refusal){0};
}
