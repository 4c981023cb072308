/* The syntax of ottla.leader.racks and ottla.leader.demoted.brokers. */
#ifndef OTTLA_BROKER_CONFIG_LEADER_KEYS_H
#define OTTLA_BROKER_CONFIG_LEADER_KEYS_H

#include "broker/config/value.h"

enum { LEADER_LIST_MAX_BYTES = 2048 };

/* Whether it is one of these keys, of brokers or of topics. */
bool leader_is_key(enum config_key key);

/* Validates the parsed list. Returns the error text that follows the key name, or null. */
const char *leader_key_fault(enum config_key key, struct view list);

#endif
