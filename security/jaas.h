/* Java's login configuration: the value of sasl.jaas.config, or a section of a JAAS file. */
#ifndef OTTLA_SECURITY_JAAS_H
#define OTTLA_SECURITY_JAAS_H

#include <stddef.h>

#include "base/arena.h"
#include "io/java_options.h"
#include "security/sasl.h"

enum { JAAS_MAX_BYTES = 1024 * 1024 };

struct jaas_option {
    const char *name;
    const char *value;
};

/* One login module with its options. */
struct jaas_entry {
    const char *section; /* null in sasl.jaas.config */
    const char *module;  /* its class name */
    const struct jaas_option *options;
    size_t option_count;
    const struct jaas_entry *next;
};

/* Parses "MODULE FLAG name=value ...;" once or more, or the sections of a file, into the arena,
 * which must have no limit. A failure names the line and never quotes the text, which has
 * passwords. */
MUST_USE bool jaas_parse_value(struct view text, struct arena *arena,
                               const struct jaas_entry **entries, struct security_failure *failure);
MUST_USE bool jaas_parse_file(struct view text, struct arena *arena,
                              const struct jaas_entry **entries, struct security_failure *failure);

/* A copy of the entries of one section of a file, in which ${NAME} in a value is replaced by that
 * system property. Null if there are none. */
const struct jaas_entry *jaas_section(const struct jaas_entry *entries, const char *section,
                                      const struct java_property *properties, struct arena *arena);

/* Whether the entry's module is Kafka's or Java's for the mechanism. */
bool jaas_is_for(const struct jaas_entry *entry, enum sasl_mechanism mechanism);

/* The first such entry, or null. */
const struct jaas_entry *jaas_find(const struct jaas_entry *entries, enum sasl_mechanism mechanism);

/* The option's last value. Null if it is not set, or if the entry is null. */
const char *jaas_option(const struct jaas_entry *entry, const char *name);

/* The option of the first entry that has it, or null. */
const char *jaas_any_option(const struct jaas_entry *entries, const char *name);

/* A client's username and password: from the mechanism's module, or else from any module of PLAIN
 * or SCRAM. The failure names the module if they are missing. */
MUST_USE bool jaas_user(const struct sasl_settings *settings, const char *module, const char **name,
                        const char **password, struct security_failure *failure);

#endif
