/* The parts of a configuration that only the environment gives: Java's system properties, and the
 * second reading of variables with backslashes (variable_text.h). They live as long as it does. */
#ifndef OTTLA_BROKER_CONFIG_PROCESS_SETTINGS_H
#define OTTLA_BROKER_CONFIG_PROCESS_SETTINGS_H

#include "base/view.h"
#include "io/java_options.h"

struct config;

/* An effective value that comes from a variable with backslashes. */
struct config_variable {
    struct view name;     /* of the key */
    struct view fallback; /* null: the value itself is read as in a properties file */
    struct config_variable *next;
};

/* All of them, as a list. */
const struct config_variable *config_variables(const struct config *config);

/* The trimmed value of that name as Kafka's images read it, if the literal one is in use and
 * differs; otherwise the null view. */
struct view config_fallback(const struct config *config, struct view name);

/* The -D options that Kafka's JVM would get. */
const struct java_property *config_java_properties(const struct config *config);

#endif
