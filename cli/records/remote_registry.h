/* A client of any Schema Registry. An error response fails the task with its HTTP status. */
#ifndef OTTLA_CLI_RECORDS_REMOTE_REGISTRY_H
#define OTTLA_CLI_RECORDS_REMOTE_REGISTRY_H

#include "client/util/props.h"
#include "schema/schema.h"
#include "schema/util/doc.h"

enum { REMOTE_NOT_FOUND = 404, REMOTE_UNREACHABLE = 503 };

struct remote_registry {
    struct strings urls; /* tried in order */
    const char *login;   /* USER:PASSWORD, or null */
    const char *token;   /* or null */
    const char *trusted; /* a PEM file; null: the system's certificates */
};

/* Takes schema.registry.url, unless `url` is given, and the properties of the login. */
struct remote_registry remote_configure(struct arena *arena, struct props *props, const char *url,
                                        const char *default_url);

/* The text as a segment of a path, or as a parameter. */
const char *remote_quote(struct task *task, const char *text);

/* The response's JSON. `body` may be null. */
const struct doc *remote_call(struct task *task, const struct remote_registry *registry,
                              const char *method, const char *path, const struct doc *body);

/* A version of a subject: a number, or "latest". */
const struct doc *remote_version(struct task *task, const struct remote_registry *registry,
                                 const char *subject, const char *version);

/* A scalar member of a response; fails if it is missing. */
const char *remote_member(struct task *task, const struct doc *response, const char *name);

/* Parses the schema of a response for that subject, and fetches its references. */
const struct schema *remote_parse(struct task *task, const struct remote_registry *registry,
                                  const char *subject, const struct doc *response);

#endif
