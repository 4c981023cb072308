/* A client of any Schema Registry. An error response fails the task with its HTTP status. */
#ifndef OTTLA_CLIENT_SCHEMAS_REMOTE_REGISTRY_H
#define OTTLA_CLIENT_SCHEMAS_REMOTE_REGISTRY_H

#include "client/util/props.h"
#include "schema/util/doc.h"
#include "security/http_tls.h"

struct http_client;
struct payload;
struct schema;

enum { REMOTE_NOT_FOUND = 404, REMOTE_UNREACHABLE = 503 };

struct remote_registry {
    struct strings urls; /* tried in order */
    const char *login;   /* USER:PASSWORD, or null */
    const char *token;   /* or null */
    struct http_tls tls;
    const char *error; /* of its settings, or null; every request fails with it */
    uint64_t end_ms;   /* no request lasts beyond this monotonic time; 0: no bound */
    struct http_client
        *kept; /* keeps the connections, with its own limits and `tls`; may be null */
    /* Makes each request in place of remote_call. May be null. */
    const struct doc *(*intercept)(struct task *task, void *context, const char *method,
                                   const char *path, const struct doc *body);
    void *context;
};

/* The first that is set of `url`, schema.registry.url, $OTTLA_SCHEMA_REGISTRY_URL and the
 * default. */
const char *remote_urls(struct props *props, const char *url, const char *default_url);

/* Takes schema.registry.url, unless `url` is given, and the properties of the login and of TLS. */
struct remote_registry remote_configure(struct arena *arena, struct props *props, const char *url,
                                        const char *default_url);

/* Lets the requests share their connections, until http_client_free(kept). */
void remote_keep_connections(struct remote_registry *registry, struct http_client *kept);

/* The text as a segment of a path, or as a parameter. */
const char *remote_quote(struct task *task, const char *text);

/* The response's JSON. `body` may be null. */
const struct doc *remote_call(struct task *task, const struct remote_registry *registry,
                              const char *method, const char *path, const struct doc *body);

/* A version of a subject: a number, or "latest". */
const struct doc *remote_version(struct task *task, const struct remote_registry *registry,
                                 const char *subject, const char *version);

/* The path of the payload's schema. `subject` chooses among contexts. */
const char *remote_path(struct task *task, const struct payload *payload, const char *subject);

/* The names of the subjects that have that schema. */
struct vector remote_subjects(struct task *task, const struct remote_registry *registry,
                              const struct payload *payload, const char *subject,
                              bool includes_deleted);

/* A scalar member of a response; fails if it is missing. */
const char *remote_member(struct task *task, const struct doc *response, const char *name);

/* Parses the schema of a response for that subject, and fetches its references. */
const struct schema *remote_parse(struct task *task, const struct remote_registry *registry,
                                  const char *subject, const struct doc *response);

#endif
