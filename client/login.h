/* SASL for the tools: the client properties, the login on a channel, and its renewal (KIP-368). */
#ifndef OTTLA_CLIENT_LOGIN_H
#define OTTLA_CLIENT_LOGIN_H

#include "client/channel.h"

/* The client properties as a mechanism reads them. */
struct login_settings {
    struct sasl_settings settings;
    struct arena *arena;
    struct props *props;
};

/* With the login module of OAUTHBEARER. Returns an error message, or null. */
MUST_USE const char *login_settings_read(struct arena *arena, struct props *props,
                                         struct login_settings *settings);

/* Sets the configuration's mechanism and provider from the sasl.* properties. Without
 * sasl.jaas.config, the login module is in the KafkaClient section of the JAAS file that the Java
 * options name. Returns an error message, or null. */
MUST_USE const char *login_read_config(struct arena *arena, struct props *props,
                                       struct client_config *config);

/* Authenticates an open channel that has no request in flight. A failure closes it. */
MUST_USE bool login_run(struct channel *channel, uint64_t deadline);

/* Whether the session is about to expire. channel_send renews it once no request is in flight. */
bool login_is_due(const struct channel *channel);

#endif
