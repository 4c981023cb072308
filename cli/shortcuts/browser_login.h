/* A sign-in in a browser on this machine, which returns to a port on loopback (RFC 8252). */
#ifndef OTTLA_CLI_SHORTCUTS_BROWSER_LOGIN_H
#define OTTLA_CLI_SHORTCUTS_BROWSER_LOGIN_H

#include "security/oauth/oidc.h"

/* Prints the URL and opens it, and waits up to five minutes. Port 0 takes a free one. Returns the
 * tokens as oidc_redeem does. */
json_t *browser_login(const struct oidc *oidc, uint16_t port, struct oidc_call *call);

#endif
