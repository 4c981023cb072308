/* The system properties (-DNAME=value) that Kafka's JVM would get from the environment: through
 * Kafka's scripts, from the JVM's own variables, and from the argument files that these name. */
#ifndef OTTLA_IO_JAVA_OPTIONS_H
#define OTTLA_IO_JAVA_OPTIONS_H

#include "base/arena.h"
#include "base/view.h"

#define JAVA_AGENT "-javaagent:" /* stands for each such option; the value is JAR[=ARGUMENT] */
#define JAVA_JAAS_FILE "java.security.auth.login.config"
#define JAVA_KERBEROS_FILE "java.security.krb5.conf"
#define JAVA_TRUST_STORE "javax.net.ssl.trustStore"
#define JAVA_TRUST_STORE_PASSWORD "javax.net.ssl.trustStorePassword"

/* A list in which the strongest comes first; null is the empty list. */
struct java_property {
    const char *name;
    const char *value;    /* null: `name` is an argument file that cannot be read */
    const char *variable; /* where it comes from */
    const struct java_property *next;
};

/* Reads the variables, given as in environ or null. Only a broker's script passes on EXTRA_ARGS.
 * Properties that do not fit into the arena are left out. */
const struct java_property *java_options_read(char *const *environment, bool is_broker,
                                              struct arena *arena);

/* The effective property of that name, or null. */
const struct java_property *java_options_find(const struct java_property *properties,
                                              const char *name);

/* Its value, or null if it is not set or empty. */
const char *java_options_value(const struct java_property *properties, const char *name);

/* The text with each ${NAME} replaced by that property; user.home, user.name, user.dir and
 * file.separator are predefined. An undefined reference stays. Null if the arena is full. */
const char *java_options_expand(const struct java_property *properties, const char *text,
                                struct arena *arena);

/* The file that a property names as a path or file: URL, or null. */
const char *java_options_path(const struct java_property *properties, const char *name,
                              struct arena *arena);

/* The file of JAVA_JAAS_FILE, or else ~/.java.login.config if that exists, or null. */
const char *java_options_jaas_file(const struct java_property *properties, struct arena *arena);

#endif
