/* The formats of keys and values in the REST Proxy's JSON, and their schemas. */
#ifndef OTTLA_FEATURES_REST_PROXY_FORMATS_H
#define OTTLA_FEATURES_REST_PROXY_FORMATS_H

#include "protocol/records.h"
#include "features/rest_proxy/exchange.h"

/* Those from FORMAT_AVRO on have a schema. FORMAT_ANY is that of the schema. */
enum rest_format {
    FORMAT_BINARY,
    FORMAT_JSON,
    FORMAT_STRING,
    FORMAT_AVRO,
    FORMAT_PROTOBUF,
    FORMAT_JSONSCHEMA,
    FORMAT_ANY
};

enum rest_side { SIDE_KEY, SIDE_VALUE, SIDE_COUNT };

extern const char *const rest_format_names[];
extern const char *const rest_side_names[];

/* How a request names a schema. With none of the text, the id and the version, it is the latest. */
struct schema_choice {
    enum rest_format format;
    enum rest_side side;
    const char *text;     /* null: not given */
    int32_t id;           /* -1: not given */
    int32_t version;      /* likewise */
    const char *subject;  /* null: by the strategy */
    const char *strategy; /* null: TOPIC_NAME */
};

struct rest_schema {
    const struct schema *parsed;
    enum rest_format format;
    const char *subject;
    const char *text;
    int32_t id;      /* -1: not registered yet */
    int32_t version; /* -1: not looked up */
};

/* The format of that name, in any case. Fails with `code` for another. */
enum rest_format rest_format_named(struct task *task, const char *name, int code);

/* Whether a Content-Type or Accept header names the format. */
bool rest_format_is_in(struct task *task, enum rest_format format, const char *header);

/* The schema for the topic of the path. It is parsed once in a request, and not yet registered. */
struct rest_schema *rest_schema_choose(struct rest_exchange *exchange, struct schema_choice choice);

/* The stored form; null stays null. With a schema, rest_schema_stamp must follow. */
struct view rest_encode(struct task *task, enum rest_format format,
                        const struct rest_schema *schema, const struct doc *value);

/* Registers the schema if necessary, and puts its id into the result of rest_encode. This is a
 * step of its own so that a bad record registers nothing. `schema` may be null. */
void rest_schema_stamp(struct rest_exchange *exchange, struct rest_schema *schema,
                       struct view data);

/* Appends the key or the value of a consumed record to the response. */
void rest_put_decoded(struct rest_exchange *exchange, enum rest_format format, const char *topic,
                      enum rest_side side, const struct record *record);

#endif
