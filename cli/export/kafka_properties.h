/* The server.properties with which Kafka starts on an exported node. */
#ifndef OTTLA_CLI_EXPORT_KAFKA_PROPERTIES_H
#define OTTLA_CLI_EXPORT_KAFKA_PROPERTIES_H

#include "cli/export/plan.h"

/* All but log.dirs. The keys that it leaves out or changes go to the plan's review. */
bool kafka_properties_make(struct plan *plan, struct props *props);

/* The file's content. */
const char *kafka_properties_text(struct arena *arena, struct props props);

#endif
