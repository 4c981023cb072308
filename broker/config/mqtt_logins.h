/* MQTT's access rules bind no Kafka or HTTP client. So a device's login must be useless there. */
#ifndef OTTLA_BROKER_CONFIG_MQTT_LOGINS_H
#define OTTLA_BROKER_CONFIG_MQTT_LOGINS_H

#include "broker/config/config.h"

/* Null, or why access rules would not hold on a node with this configuration.
 * `has_login_elsewhere` says that a listener of another broker has a login. */
const char *mqtt_logins_objection(const struct config *config, bool has_login_elsewhere);

/* False, with an error in the log, if the node has MQTT listeners and such rules. */
bool mqtt_logins_check(const struct config *config);

#endif
