/* The part of a broker's dynamic configuration that names its listeners' TLS stores. The broker
 * itself validates the stores, before it forwards the request. */
#ifndef OTTLA_BROKER_CONTROLLER_STORE_CHANGE_H
#define OTTLA_BROKER_CONTROLLER_STORE_CHANGE_H

#include "broker/controller/command.h"
#include "broker/controller/topic_change.h"

/* Whether the name is one that the next two functions handle; they skip all other wishes. */
bool store_change_has_key(struct view name);

/* Checks the wishes for the broker with that id (empty: all). */
struct refusal store_change_check(const struct command *command, struct view broker,
                                  const struct config_wish *wishes, int32_t count, bool replaces);

/* Records checked wishes; with `replaces`, the settings that they do not name are removed. */
void store_change_record(const struct command *command, struct view broker,
                         const struct config_wish *wishes, int32_t count, bool replaces);

#endif
