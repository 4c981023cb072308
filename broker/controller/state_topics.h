/* The rule for topics that hold a coordinator's state: every key stays in its partition, with its
 * latest record. Each command that changes a topic asks here, whoever has sent it. */
#ifndef OTTLA_BROKER_CONTROLLER_STATE_TOPICS_H
#define OTTLA_BROKER_CONTROLLER_STATE_TOPICS_H

#include "broker/controller/command.h"

/* Rejects more partitions, also for the consumption archive and the Schema Registry's topic. */
struct refusal state_topic_check_growth(const struct command *command, struct view name);

/* Rejects a value that would end compaction, also for the Schema Registry's topic while that is
 * protected. A null value stands for the override's removal. */
struct refusal state_topic_check_config(const struct command *command, struct view name,
                                        struct topic_override override);

/* Whether DeleteTopics is rejected, whatever the cluster's default of deletion protection is. */
bool state_topic_is_protected(const struct topic_image *topic);

#endif
