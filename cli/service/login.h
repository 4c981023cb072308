/* HTTP Basic authentication of a service's own process: Confluent's authentication.* keys, and
 * the password file of Jetty's PropertyFileLoginModule. */
#ifndef OTTLA_CLI_SERVICE_LOGIN_H
#define OTTLA_CLI_SERVICE_LOGIN_H

#include "client/util/props.h"

struct service_login {
    struct service_user *items; /* none: no login is needed */
    int32_t count;
    struct strings open_paths;
};

/* Takes the keys and reads the files. Returns an error message, or null. */
MUST_USE const char *service_login_read(struct arena *arena, struct props *props,
                                        const char *options_variable, struct service_login *login);

/* The `admit` of struct http_standalone, whose context is the login. */
int service_login_admit(const void *context, const char *path, const char *authorization,
                        struct view *name);

#endif
