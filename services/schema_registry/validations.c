/* Broker-side validation: /validations/STRATEGY/TOPIC-value/PREFIX, with the record's prefix in
 * hexadecimal. Only the node itself may ask. */

#include <assert.h>

#include "schema/avro/avro.h"
#include "schema/json/json_schema.h"
#include "schema/payload.h"
#include "schema/protobuf/protobuf.h"
#include "schema/util/scanner.h"
#include "services/schema_registry/resolve.h"
#include "services/schema_registry/routes.h"

static const struct entry *entry_of_prefix(const struct query *query)
{
    const struct context *context = catalog_context(query->catalog, "");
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
    const struct entry *entry = payload.has_guid ? catalog_entry_of_guid(context, payload.guid)
                                                 : catalog_entry(context, payload.id);
    if (entry == NULL) {
        task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema not found");
    }
    return entry;
}

static struct vector record_names(const struct query *query, const struct entry *entry)
{
    const struct schema *schema = resolve_entry(query->task, query->catalog, entry);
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
    const struct entry *entry = entry_of_prefix(query);
    struct vector names = prefix != NULL ? record_names(query, entry) : (struct vector){0};
    if (prefix == NULL) {
        vector_add(query->task, &names, query->subject);
    }
    EACH_IN(const char, name, names) {
        const char *subject = task_format(query->task, "%s%s", prefix != NULL ? prefix : "", name);
        EACH_IN(const struct version, version,
                catalog_versions(catalog_subject(query->catalog, subject))) {
            if (version->entry == entry && !version->is_deleted) {
                return doc_object(query->task);
            }
        }
    }
    task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema not found");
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
