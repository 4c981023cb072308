/* The reader properties of the console producers for Avro, Protobuf and JSON Schema. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_SCHEMA_PROPERTIES_H
#define OTTLA_CLI_TOOLS_RECORDS_SCHEMA_PROPERTIES_H

#include "cli/records/typed_records.h"

#define SCHEMA_TOOLS_DEFAULT_URL "http://localhost:8081"

/* The type that a name such as kafka-protobuf-console-consumer stands for. */
enum schema_type schema_type_of_tool(const char *name);

/* Takes the properties, and prepares the schemas. Returns an error message, or null. */
const char *schema_properties_prepare(struct arena *arena, struct props *props, const char *topic,
                                      bool has_keys, struct typed_records *typed);

#endif
