/* The audit log: logins, denials and admin changes, one JSON object a line
 * (docs/reference/authorization.md). Text from clients is escaped and cut, so it cannot forge a
 * line or a field. Never pass a secret. The log is process-wide. The calls are safe from every
 * thread, never wait for the output, and do nothing while the log is off. */
#ifndef OTTLA_BROKER_SECURITY_AUDIT_H
#define OTTLA_BROKER_SECURITY_AUDIT_H

#include <stdbool.h>

#include "base/buffer.h"
#include "broker/security/acl.h"

enum { AUDIT_DETAILS_BYTES = 2048 };

struct audit_login {
    struct view listener;
    const char *address;
    const char *mechanism; /* "SSL" for a client certificate; null: none was chosen */
    struct view user;      /* on a failure the name that was claimed; null: not known */
    const char *failure;   /* the reason; null: the login succeeded */
};

/* A login or re-authentication has succeeded or failed. */
void audit_login(const struct audit_login *login);

/* The authorizer has denied an operation of a request of that API. */
void audit_denial(const struct principal *principal, const char *api, enum acl_operation operation,
                  enum acl_resource resource, struct view name);

struct audit_change {
    const struct principal *principal;
    const char *api;
    struct view details;   /* JSON of at most AUDIT_DETAILS_BYTES, with strings from audit_quote */
    const char *result;    /* the name of an error code */
    struct view client_id; /* null: none */
};

/* An admin request has ended. The API table makes this call for every API that changes state, so a
 * handler need not. */
void audit_change(const struct audit_change *change);

/* Appends the JSON members of that line, each after a comma. It works while the log is off. */
void audit_change_fields(const struct audit_change *change, struct buffer *fields);

/* Appends the text as a JSON string, or null. A long text is cut and ends in "...". */
void audit_quote(struct buffer *line, struct view text);

#endif
