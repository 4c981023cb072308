/* A person's sign-in on disk: a file with the current token, which any Kafka client can read, and
 * FILE.refresh beside it. Both have mode 0600. Processes that share them refresh one at a time,
 * because a provider may accept each refresh token only once. */
#ifndef OTTLA_SECURITY_OAUTH_SAVED_LOGIN_H
#define OTTLA_SECURITY_OAUTH_SAVED_LOGIN_H

#include "security/oauth/oidc.h"

#define SAVED_LOGIN_KEYS "ottla.login."

/* The provider's client of the keys above. Null without an issuer, or with a failure's text. */
struct oidc *saved_login_open(const struct sasl_settings *settings,
                              struct security_failure *failure);

/* Stores the result of a sign-in, as oidc_redeem returns it. */
MUST_USE bool saved_login_store(const char *path, const json_t *tokens,
                                struct security_failure *failure);

/* Gets a new token if the stored one has less than a fifth of its life left. It blocks, and fails
 * only if no valid token is left. */
MUST_USE bool saved_login_refresh(const struct oidc *oidc, const char *path,
                                  const atomic_bool *is_cancelled,
                                  struct security_failure *failure);

/* Removes the files. True if there are none. */
MUST_USE bool saved_login_remove(const char *path);

#endif
