/* The parts of a configuration that only the environment gives: Java's system properties, and the
 * variables with backslashes (variable_text.h). They live as long as it does. */
#ifndef OTTLA_BROKER_CONFIG_PROCESS_SETTINGS_H
#define OTTLA_BROKER_CONFIG_PROCESS_SETTINGS_H

#include "base/view.h"
#include "io/java_options.h"

struct config;

/* An effective value that comes from a variable with backslashes. */
struct config_variable {
    struct view name; /* of the key */
    bool drops_backslash;
    struct config_variable *next;
};

/* All of them, as a list. */
const struct config_variable *config_variables(const struct config *config);

/* The -D options that Kafka's JVM would get. */
const struct java_property *config_java_properties(const struct config *config);

#endif
