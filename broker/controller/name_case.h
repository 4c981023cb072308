/* Rejects a topic name that differs from another only in case, if the controller's own node could
 * not keep both. Both functions do nothing unless the controller has `ignores_case`. */
#ifndef OTTLA_BROKER_CONTROLLER_NAME_CASE_H
#define OTTLA_BROKER_CONTROLLER_NAME_CASE_H

#include "broker/controller/command.h"

/* Compares a new name with those of the image, of the command and of the broker's own topics. */
struct refusal name_case_check(const struct command *command, struct view name);

/* Adds a borrowed name to those of the command. STATUS_LIMIT: the arena is full. */
MUST_USE enum status name_case_add(struct command *command, struct view name);

#endif
