/* The planner's input, built from the metadata image, the requests and the samples. A model lives
 * in an arena without a limit, and is valid until the image or the samples change. */
#ifndef OTTLA_FEATURES_BALANCE_MODEL_H
#define OTTLA_FEATURES_BALANCE_MODEL_H

#include "features/balance/requests.h"
#include "features/balance/samples.h"
#include "broker/controller/controller.h"

struct model_broker {
    struct view rack;
    struct broker_sample sample;
    bool is_flapping; /* up and not cordoned, but self-balancing avoids it */
    bool responds;
    int64_t replicas; /* partitions, with both sides of running reassignments */
};

struct model_group {
    const struct topic_image *topic;
    const struct partition_group *place;
    struct group_sample *sample;
    int32_t first_partition;
    bool is_led;
};

struct model {
    const struct image *image;
    struct arena *arena;
    uint64_t now_ms;
    struct plan plan;
    struct model_broker *brokers; /* parallel to the plan's, sorted by id */
    struct model_group *groups;   /* likewise, sorted by topic name */
    bool is_enabled;
    bool is_paused;
    enum rebalance_state rebalance;
};

/* Includes unregistered brokers that have replicas. Makes no plan yet. */
struct model model_build(const struct image *image, struct samples *samples, struct arena *arena,
                         uint64_t now_ms);

/* Zeroed elements in the model's arena. */
void *model_take(const struct model *model, int32_t count, size_t size)
    __attribute__((returns_nonnull));

/* The index of the broker; -1 if the model lacks it. */
int32_t model_find_broker(const struct model *model, int32_t id);

/* The broker ids of a group's planned target. */
int32_t *model_target(const struct model *model, int32_t group);

/* Makes the plan in effect, and sets `rebalance` if self-balancing starts one. */
void model_plan(struct model *model);

/* Plans the drain of these brokers, or says why it is impossible. */
MUST_USE struct refusal model_plan_drain(struct model *model, const int32_t *ids, int32_t count);

/* The error of a planned group with missing replicas. */
MUST_USE struct refusal model_shortage(const struct model *model, int32_t group);

/* The index of a broker without which no optional move starts; or -1. */
int32_t model_awaited_broker(const struct model *model);

/* Whether a reassignment to the planned target can finish: it needs a leader and all members. */
bool model_can_move(const struct model *model, int32_t group);

/* The topic's replication factor; 0 while its partitions differ or move. */
int32_t model_settled_factor(const struct topic_image *topic);

#endif
