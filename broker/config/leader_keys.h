/* The syntax of ottla.leader.racks and ottla.leader.demoted.brokers. */
#ifndef OTTLA_BROKER_CONFIG_LEADER_KEYS_H
#define OTTLA_BROKER_CONFIG_LEADER_KEYS_H

#include "broker/config/value.h"

enum { LEADER_LIST_MAX_BYTES = 2048 };

/* Whether it is one of these keys, of brokers or of topics. */
bool leader_is_key(enum config_key key);

/* What is wrong with the parsed list, as the rest of a sentence about the key; or null. */
const char *leader_key_fault(enum config_key key, struct view list);

#endif
