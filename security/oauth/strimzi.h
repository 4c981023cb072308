/* The options of Strimzi's token validator, read as Kafka's keys. */
#ifndef OTTLA_SECURITY_OAUTH_STRIMZI_H
#define OTTLA_SECURITY_OAUTH_STRIMZI_H

#include "base/arena.h"
#include "security/sasl.h"

#define STRIMZI_HANDLER "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler"

struct strimzi_settings {
    struct sasl_settings settings;
    const struct sasl_settings *given;
    bool needs_bearer_type;
    char groups_delimiter;
};

/* Fails for an option that Ottla does not apply. `given` and the arena must outlive the result. */
MUST_USE bool strimzi_settings_init(struct strimzi_settings *made,
                                    const struct sasl_settings *given, struct arena *arena,
                                    struct security_failure *failure);

#endif
