/* The reader properties of kafka-avro-console-producer. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_AVRO_PROPERTIES_H
#define OTTLA_CLI_TOOLS_RECORDS_AVRO_PROPERTIES_H

#include "cli/records/typed_records.h"

#define AVRO_TOOLS_DEFAULT_URL "http://localhost:8081"

/* Takes the properties, and prepares the schemas. Returns an error message, or null. */
const char *avro_properties_prepare(struct arena *arena, struct props *props, const char *topic,
                                    bool has_keys, struct typed_records *typed);

#endif
