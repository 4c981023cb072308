/* The settings of one mechanism on one listener, found as Kafka finds them. */
#ifndef OTTLA_BROKER_SECURITY_SASL_SETTINGS_H
#define OTTLA_BROKER_SECURITY_SASL_SETTINGS_H

#include "base/arena.h"
#include "broker/config/config.h"
#include "security/sasl.h"

struct listener_settings {
    struct sasl_settings settings;
    const struct config *config;
    struct view listener;
    enum sasl_mechanism mechanism;
    struct arena *arena;
};

/* `find` looks for listener.name.LISTENER.MECHANISM.KEY, listener.name.LISTENER.KEY and KEY.
 *
 * The login module comes from the first of: the mechanism's own sasl.jaas.config; the section
 * LISTENER.KafkaServer, or else KafkaServer, of the file that java.security.auth.login.config
 * names; any other sasl.jaas.config. False if one of them cannot be parsed.
 *
 * Everything lives in the arena, which must have no limit. */
MUST_USE bool listener_settings_init(struct listener_settings *made, const struct config *config,
                                     struct view listener, enum sasl_mechanism mechanism,
                                     struct arena *arena, struct security_failure *failure);

/* Whether the name that `find` gave is one for this mechanism alone. */
bool listener_settings_is_own(const struct listener_settings *settings, const char *name,
                              const char *key);

#endif
