/* The names are those of Confluent's tool. */
#include "cli/tools/records/schema_properties.h"

#include <assert.h>
#include <string.h>

enum schema_type schema_type_of_tool(const char *name)
{
    return strstr(name, "-protobuf-") != NULL ? SCHEMA_PROTOBUF
           : strstr(name, "-json-") != NULL   ? SCHEMA_JSON
                                              : SCHEMA_AVRO;
}

static const char *read_source(struct arena *arena, struct props *props, const char *part,
                               struct typed_source *source)
{
    const char *path = props_take(props, text_format(arena, "%s.schema.file", part));
    const char *strategy = props_take(props, text_format(arena, "%s.subject.name.strategy", part));
    bool uses_latest = false;
    assert(source->subject != NULL);
    source->id = props_take(props, text_format(arena, "%s.schema.id", part));
    source->text = props_take(props, text_format(arena, "%s.schema", part));
    source->references = props_take(props, text_format(arena, "%s.refs", part));
    source->message = props_take(props, text_format(arena, "%s.schema.full.name", part));
    source->registers = true;
    const char *error = path != NULL ? props_read_text(arena, path, &source->text) : NULL;
    error = error ? error : props_take_bool(arena, props, "auto.register", &source->registers);
    error =
        error ? error : props_take_bool(arena, props, "auto.register.schemas", &source->registers);
    error = error ? error : props_take_bool(arena, props, "use.latest.version", &uses_latest);
    source->text = uses_latest && !source->registers ? NULL : source->text;
    if (strategy != NULL && strstr(strategy, ".TopicNameStrategy") == NULL) {
        return text_format(
            arena,
            "Only TopicNameStrategy is available. Register the schema, and set %s.schema.id.",
            part);
    }
    if (error == NULL && source->id == NULL && source->text == NULL && !uses_latest) {
        return text_format(arena, "Set the property %s.schema, %s.schema.file or %s.schema.id.",
                           part, part, part);
    }
    return error;
}

const char *schema_properties_prepare(struct arena *arena, struct props *props, const char *topic,
                                      bool has_keys, struct typed_records *typed)
{
    static const char *const classes[] = {[SCHEMA_AVRO] = "KafkaAvroSerializer",
                                          [SCHEMA_JSON] = "KafkaJsonSchemaSerializer",
                                          [SCHEMA_PROTOBUF] = "KafkaProtobufSerializer"};
    const char *serializer = props_take(props, "key.serializer");
    bool has_text_keys = serializer != NULL && strstr(serializer, ".StringSerializer") != NULL;
    const char *error =
        serializer != NULL && !has_text_keys && strstr(serializer, classes[typed->type]) == NULL
            ? text_format(arena, "key.serializer must be StringSerializer or %s.",
                          classes[typed->type])
            : NULL;
    typed->is_avro_json = true;
    typed->registry = remote_configure(arena, props, NULL, SCHEMA_TOOLS_DEFAULT_URL);
    for (int i = has_keys && !has_text_keys ? 0 : 1; i < 2 && error == NULL; i++) {
        const char *part = i == 0 ? "key" : "value";
        typed->sides[i].source.subject = text_format(arena, "%s-%s", topic, part);
        error = read_source(arena, props, part, &typed->sides[i].source);
    }
    return error != NULL ? error : typed_records_prepare(typed);
}
