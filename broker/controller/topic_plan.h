/* A topic that is to be created, checked and placed but not yet written. For the controller's own
 * files alone. */
#ifndef OTTLA_BROKER_CONTROLLER_TOPIC_PLAN_H
#define OTTLA_BROKER_CONTROLLER_TOPIC_PLAN_H

#include "broker/controller/command.h"
#include "broker/controller/placement.h"

/* What is asked for, whoever asks. */
struct topic_wish {
    const struct create_topics_request_creatable_topic *topic;
    uint32_t group_cap; /* 0: see placement_cap */
    bool is_internal;
    bool replaces; /* the caller has recorded the deletion of the topic with this name */
};

struct topic_plan {
    struct view name;
    struct uuid id;
    struct topic_override *overrides; /* sorted by key, each once */
    uint32_t override_count;
    int32_t partition_count;
    int32_t replication;
    struct partition_groups_record groups;
    int64_t inherited_producer_ids; /* as in TopicRecord */
    int16_t wanted_factor;          /* likewise */
    bool is_automatic;              /* likewise */
};

/* The default.replication.factor of this node, or else of the brokers; 0 if none has set it. */
int16_t topic_plan_default_factor(const struct command *command);

/* Checks the wish against the image and, when nothing is wrong, fills the plan and gives out its
 * group ids. A mistake is told in *refusal. STATUS_LIMIT when the arena is full. */
MUST_USE enum status topic_plan_make(struct command *command, const struct topic_wish *wish,
                                     struct topic_plan *plan, struct refusal *refusal);

/* Appends the plan's records. */
void topic_plan_record(struct command *command, const struct topic_plan *plan);

#endif
