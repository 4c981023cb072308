/* Converts the keys and values of the tools between JSON and a schema's encoding. Index 0 is for
 * keys, and 1 for values. Errors are returned as a message, or null; like all results, they are
 * valid until the next call. */
#ifndef OTTLA_CLI_RECORDS_TYPED_RECORDS_H
#define OTTLA_CLI_RECORDS_TYPED_RECORDS_H

#include "client/schemas/remote_registry.h"
#include "client/records/consumer.h"
#include "client/records/producer.h"
#include "schema/schema.h"

/* Where a producer's schema comes from: the id, else the text, else the subject's latest. */
struct typed_source {
    const char *subject;
    const char *id;
    const char *text;
    const char *references; /* of that, as JSON */
    bool registers;         /* it; otherwise it is looked up */
    const char *message;    /* see payload_encode */
};

struct typed_records {
    struct remote_registry registry;
    bool is_avro_json;     /* Avro's own JSON encoding; see schema/avro/data.h */
    enum schema_type type; /* of the sources' texts */
    bool decodes[2];
    const char *id_separator; /* if not null, it and the schema id follow the decoded data */
    const char *null_text;    /* replaces null data; may be null */
    bool requires_id;         /* otherwise data without a known id stays as it is */
    struct typed_side {
        struct typed_source source;
        const struct schema *schema; /* null: not converted */
        int32_t id;
    } sides[2]; /* of a producer */
    struct task schemas;
    struct dict by_path;
    struct task record;
};

/* typed_records_free releases it. */
void typed_records_init(struct typed_records *typed);
void typed_records_free(struct typed_records *typed);

/* Fetches or registers the schemas of the sides whose source has a subject. */
const char *typed_records_prepare(struct typed_records *typed);

/* Replaces JSON with its encoding; this is the `convert` of struct produce_lines. */
const char *typed_records_encode(void *typed, struct producer_record *record);

/* The reverse. After an error the record is unchanged. */
const char *typed_records_decode(struct typed_records *typed, struct consumed *consumed);

/* Whether that error was the registry's, and not one of the record. */
bool typed_records_lacks_registry(const struct typed_records *typed);

#endif
