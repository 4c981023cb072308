/* Kafka's config providers (KIP-297, KIP-421): references of the form ${provider:[path:]key} in
 * the values of a broker's startup configuration and of a tool's properties.
 *
 *   ${env:NAME}          an environment variable (EnvVarConfigProvider)
 *   ${file:PATH:KEY}     a key of a properties file (FileConfigProvider)
 *   ${dir:PATH:NAME}     the content of a file in a directory (DirectoryConfigProvider)
 *
 * config.providers.ALIAS.class gives a provider another name, and the parameters allowlist.pattern
 * (KIP-887) and allowed.paths (KIP-993) restrict it. While config.providers is empty the three
 * names above need no declaration; otherwise only the aliases that it lists can be used. */
#ifndef OTTLA_SECURITY_JAVA_PROVIDERS_H
#define OTTLA_SECURITY_JAVA_PROVIDERS_H

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

struct providers {
    /* The value of config.providers.ALIAS.class or of a parameter; the null view when not set. */
    struct view (*setting)(const void *context, const char *name);
    const void *context;
    struct view aliases;      /* config.providers */
    char *const *environment; /* as in environ; may be null */
    bool keeps_undeclared;    /* as in Kafka, a reference to an unlisted alias is plain text */
};

/* `text` ends with a zero. Gives it with every reference replaced, in the arena; itself when it
 * has none. Replacements are not searched again. On failure *why is a message that quotes the
 * reference: STATUS_INVALID or STATUS_IO when it cannot be resolved, STATUS_LIMIT when the result
 * is above 1 MiB or the arena is full. */
MUST_USE enum status providers_resolve(const struct providers *providers, struct view text,
                                       struct arena *arena, struct view *resolved,
                                       struct view *why);

#endif
