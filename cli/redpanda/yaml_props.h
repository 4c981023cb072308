/* YAML as flat properties: the value of `a: {b: [x]}` has the key a.b[0]. */
#ifndef OTTLA_CLI_REDPANDA_YAML_PROPS_H
#define OTTLA_CLI_REDPANDA_YAML_PROPS_H

#include "client/util/props.h"

/* Sets a property for each scalar of the text, below the key `root`, which may be empty. Returns an
 * error message, or null. */
MUST_USE const char *yaml_props_add(struct arena *arena, const char *root, const char *text,
                                    struct props *props);

/* The reverse, without a root. Returns an error message, or null. */
MUST_USE const char *yaml_props_format(struct arena *arena, struct props props, const char **text);

#endif
