/* One run of a request against the catalog. A handler returns the response and collects records; it
 * changes nothing itself, so it can run again after a conflict. An error fails the task with one of
 * Confluent's error codes. */
#ifndef OTTLA_FEATURES_REGISTRY_QUERY_H
#define OTTLA_FEATURES_REGISTRY_QUERY_H

#include <event2/http.h>

#include "features/registry/names.h"
#include "features/registry/records.h"
#include "features/registry/registry.h"

/* The HTTP status is the first three digits. */
enum registry_error {
    REGISTRY_NOT_ACCEPTABLE = 406,
    REGISTRY_UNSUPPORTED_MEDIA = 415,
    REGISTRY_UNPROCESSABLE = 422,
    REGISTRY_BUSY = 503,
    REGISTRY_DENIED = 40301,
    REGISTRY_NO_SUBJECT = 40401,
    REGISTRY_NO_VERSION,
    REGISTRY_NO_SCHEMA,
    REGISTRY_SUBJECT_DELETED,
    REGISTRY_SUBJECT_LIVE,
    REGISTRY_VERSION_DELETED,
    REGISTRY_VERSION_LIVE,
    REGISTRY_NO_CONFIG,
    REGISTRY_NO_MODE,
    REGISTRY_INVALID_SCHEMA = 42201,
    REGISTRY_INVALID_VERSION,
    REGISTRY_INVALID_LEVEL,
    REGISTRY_INVALID_MODE,
    REGISTRY_NOT_PERMITTED,
    REGISTRY_REFERENCED,
    REGISTRY_ID_MISMATCH,
    REGISTRY_INVALID_SUBJECT,
    REGISTRY_TOO_LARGE,
    REGISTRY_INVALID_RULES,
    REGISTRY_CONTEXT_NOT_EMPTY,
    REGISTRY_STORE_ERROR = 50001,
    REGISTRY_TIMEOUT,
};

struct query;

/* Makes the document of one item of a list. The query's task lasts only for that item. */
typedef const struct doc *query_renderer(const struct query *query, const void *item);

struct query {
    struct task *task;
    const struct http_api_call *call;
    const struct registry_settings *settings;
    const struct catalog *catalog;
    const char *cluster_id;
    const char *route;        /* for the audit log */
    const char *context;      /* the prefix that the path gives */
    const char *subject;      /* qualified; the context if the path has none */
    const char *argument;     /* the path's version, id, GUID or context; null: none */
    struct vector parameters; /* struct doc_member of strings */
    const struct doc *body;
    struct changes changes;
    query_renderer *render; /* for the items of the handler's array; null: they are documents */
    struct readable_imports *imports; /* a cache; may be null */
};

/* The first value of a parameter, or null. */
const char *query_text(const struct query *query, const char *name);

/* All its values. */
struct vector query_values(const struct query *query, const char *name);

/* Whether the parameter is "true", in any case. */
bool query_flag(const struct query *query, const char *name);

/* The items that `offset` and `limit` select, at most `max`. */
struct vector query_page(const struct query *query, struct vector items, int32_t max);

/* That page of documents as an array. */
const struct doc *query_list(const struct query *query, struct vector docs);

/* Appends the text of a handler's result. A list is rendered one item at a time, and fails beyond
 * the call's max_memory_bytes. */
void query_print(const struct query *query, const struct doc *result, struct buffer *out);

/* Whether `deleted` and `deletedOnly` select an item. */
bool query_selects(const struct query *query, bool is_deleted);

/* The subjects that match `subjectPrefix` and that the caller may see, sorted. Some may have
 * only settings. */
struct vector query_subjects(const struct query *query, const char *default_prefix);

/* The subjects of that name in other contexts, if the path's names no context and has no
 * versions. They have the same ACLs. */
struct vector query_namesakes(const struct query *query);

/* The path's subject, version number and version; these fail if there is none. */
const struct subject *query_subject(const struct query *query, bool includes_deleted);
int32_t query_version_number(const struct query *query);
const struct version *query_version(const struct query *query, bool includes_deleted);

/* That version, or null. */
const struct version *query_find_version(const struct query *query, bool includes_deleted);

/* Whether the caller may read the subject. Not audited. */
bool query_may_see(const struct query *query, const char *subject);

/* Fails unless the ACLs allow the operation on the subject or context. */
void query_authorize(const struct query *query, enum acl_operation operation, const char *subject);

#endif
