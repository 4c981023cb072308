/* Broker-side validation: /validations/STRATEGY/TOPIC-value/PREFIX, with the record's prefix in
 * hexadecimal. Only the node itself may ask. */

#include <assert.h>

#include "io/clock.h"
#include "schema/avro/avro.h"
#include "schema/json/json_schema.h"
#include "schema/payload.h"
#include "schema/protobuf/protobuf.h"
#include "schema/util/scanner.h"
#include "features/registry/resolve.h"
#include "features/registry/routes.h"

struct registration {
    struct vector subjects;      /* the names of those in which it is live */
    const struct schema *schema; /* only if that was asked for */
};

static struct payload read_prefix(const struct query *query)
{
    struct scanner in = {query->task, query->argument, query->argument};
    struct sink bytes = {query->task};
    struct payload payload;
    if (!query->call->is_from_node) {
        task_fail(query->task, HTTP_NOTFOUND, "HTTP 404 Not Found");
    }
    while (*in.at != 0) {
        sink_byte(&bytes, scanner_digits(&in, 16, 2, 2));
    }
    bool has_id = payload_split(VIEW_NULL, sink_view(&bytes), &payload);
    assert(has_id);
    return payload;
}

static struct registration find_here(const struct query *query, struct payload payload, bool parses)
{
    const struct context *context = catalog_context(query->catalog, "");
    const struct entry *entry = payload.has_guid ? catalog_entry_of_guid(context, payload.guid)
                                                 : catalog_entry(context, payload.id);
    struct vector subjects = {0};
    if (entry == NULL) {
        task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema not found");
    }
    EACH_IN(const struct version, version, catalog_uses(query->task, entry, false)) {
        vector_add(query->task, &subjects, version->subject->name);
    }
    return (struct registration){subjects,
                                 parses ? resolve_entry(query->task, query->catalog, entry) : NULL};
}

static struct registration find_remotely(const struct query *query, struct payload payload,
                                         bool parses)
{
    struct task *task = query->task;
    struct remote_registry remote = query->settings->remote;
    remote.end_ms = clock_monotonic_ms() + REGISTRY_REMOTE_MS;
    struct registration found = {remote_subjects(task, &remote, &payload, "", false)};
    if (parses) {
        found.schema =
            remote_parse(task, &remote, "",
                         remote_call(task, &remote, "GET", remote_path(task, &payload, ""), NULL));
    }
    return found;
}

static struct vector record_names(const struct query *query, const struct schema *schema)
{
    struct vector names = {0};
    if (schema->type == SCHEMA_PROTOBUF) {
        EACH_IN(const struct proto_decl, decl, schema->protobuf->all) {
            if (decl->kind == DECL_MESSAGE) {
                vector_add(query->task, &names, decl->full);
            }
        }
        return names;
    }
    const char *name = schema->type == SCHEMA_AVRO
                           ? schema->avro->name.full
                           : doc_get_text(query->task, schema->json->doc, "title");
    if (name != NULL) {
        vector_add(query->task, &names, name);
    }
    return names;
}

/* With a prefix, the subject is that and a record name. */
static const struct doc *validate(const struct query *query, const char *prefix)
{
    struct task *task = query->task;
    const struct registration found = (query->settings->remote.urls.count > 0
                                           ? find_remotely
                                           : find_here)(query, read_prefix(query), prefix != NULL);
    struct dict wanted = {0};
    if (prefix == NULL) {
        dict_add(task, &wanted, query->subject, query);
    } else {
        EACH_IN(const char, name, record_names(query, found.schema)) {
            dict_add(task, &wanted, task_format(task, "%s%s", prefix, name), name);
        }
    }
    EACH_IN(const char, subject, found.subjects) {
        if (dict_get(task, &wanted, subject) != NULL) {
            return doc_object(task);
        }
    }
    task_fail(task, REGISTRY_NO_SCHEMA, "Schema not found");
}

const struct doc *validations_by_topic(struct query *query)
{
    return validate(query, NULL);
}

const struct doc *validations_by_record(struct query *query)
{
    return validate(query, "");
}

const struct doc *validations_by_both(struct query *query)
{
    return validate(query,
                    task_format(query->task, "%.*s-", VIEW_PRINT(name_topic(query->subject))));
}
