/* Java's login configuration: the value of sasl.jaas.config, or a section of a JAAS file. */
#ifndef OTTLA_SECURITY_JAAS_H
#define OTTLA_SECURITY_JAAS_H

#include <stddef.h>

#include "base/arena.h"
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

/* The first entry of the section (null: of any) whose module is Kafka's or Java's for the
 * mechanism; null if there is none. */
const struct jaas_entry *jaas_find(const struct jaas_entry *entries, const char *section,
                                   enum sasl_mechanism mechanism);

/* The option's last value. Null if it is not set, or if the entry is null. */
const char *jaas_option(const struct jaas_entry *entry, const char *name);

/* A client's username and password. The failure names the module if they are missing. */
MUST_USE bool jaas_user(const struct sasl_settings *settings, const char *module, const char **name,
                        const char **password, struct security_failure *failure);

#endif
