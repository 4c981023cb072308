/* System properties in the options of a Java virtual machine, as KAFKA_OPTS has them. */
#ifndef OTTLA_BASE_JAVA_OPTIONS_H
#define OTTLA_BASE_JAVA_OPTIONS_H

#include "base/view.h"

#define JAVA_JAAS_FILE "java.security.auth.login.config"
#define JAVA_KERBEROS_FILE "java.security.krb5.conf"

/* The path in the last -DNAME=PATH, without quotes and "file:"; the null view if there is none. */
struct view java_options_path(struct view options, const char *name);

#endif
