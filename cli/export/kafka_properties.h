/* The server.properties with which Kafka starts on an exported node. */
#ifndef OTTLA_CLI_EXPORT_KAFKA_PROPERTIES_H
#define OTTLA_CLI_EXPORT_KAFKA_PROPERTIES_H

#include "cli/export/plan.h"

struct kafka_properties {
    struct props props;
    struct strings java_options; /* that Kafka needs with them */
};

/* All but log.dirs. The keys that it leaves out or changes go to the plan's review. */
bool kafka_properties_make(struct plan *plan, struct kafka_properties *made);

/* The file's content. */
const char *kafka_properties_text(struct arena *arena, struct kafka_properties properties);

#endif
