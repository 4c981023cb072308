/* HTTP Basic authentication of the registry-only process: Confluent's authentication.* keys, and
 * the password file of Jetty's PropertyFileLoginModule. */
#ifndef OTTLA_CLI_REGISTRY_LOGIN_H
#define OTTLA_CLI_REGISTRY_LOGIN_H

#include "client/util/props.h"

struct registry_login {
    struct registry_user *items; /* none: no login is needed */
    int32_t count;
    struct strings open_paths;
};

/* Takes the keys and reads the files. Returns an error message, or null. */
MUST_USE const char *registry_login_read(struct arena *arena, struct props *props,
                                         struct registry_login *login);

/* The `admit` of struct http_standalone, whose context is the login. */
int registry_login_admit(const void *context, const char *path, const char *authorization);

#endif
