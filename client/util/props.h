/* Key-value properties from files and from the command line. A property remembers whether it was
 * read, so that the remaining ones can be reported. */
#ifndef OTTLA_CLIENT_UTIL_PROPS_H
#define OTTLA_CLIENT_UTIL_PROPS_H

#include "client/util/text.h"

struct prop {
    const char *key;
    const char *value;
    bool is_used;
    bool is_resolved; /* by props_resolve */
};

/* In the order of first insertion; keys are unique. */
struct props {
    struct prop *items;
    int32_t count;
};

/* Adds or replaces a property. The strings are not copied. */
void props_set(struct arena *arena, struct props *props, const char *key, const char *value);

/* Sets one property for each "key=value"; a string without '=' has the empty value. */
void props_set_pairs(struct arena *arena, struct props *props, struct strings pairs);

/* Sets the properties of "k1=v1,k2=[a,b]". Brackets protect commas and equals signs, and are
 * dropped. False when an item is not one key and one value, or the brackets are unbalanced. */
MUST_USE bool props_parse_list(struct arena *arena, const char *list, struct props *props);

/* Sets the key x.y for each variable PREFIX + X_Y. Two underscores give one, and three a dash. */
void props_set_variables(struct arena *arena, struct props *props, const char *prefix);

/* The properties with one of the prefixes, without it. Null ends the list; a later one wins. */
struct props props_below(struct arena *arena, const struct props *props,
                         const char *const *prefixes);

/* Marks the origins of those that have been used since. */
void props_mark_below(struct arena *arena, struct props *props, const char *const *prefixes,
                      struct props below);

/* The value, or null. Marks the property as used. */
const char *props_take(struct props *props, const char *key);

/* Reads a number if the key is set. Returns an error message, or null. */
MUST_USE const char *props_take_int(struct arena *arena, struct props *props, const char *key,
                                    int32_t min, int32_t *number);

/* Reads true or false, in any case, if the key is set. Returns an error message, or null. */
MUST_USE const char *props_take_bool(struct arena *arena, struct props *props, const char *key,
                                     bool *flag);

/* Adds the properties of a Java properties file. Returns an error message, or null. */
MUST_USE const char *props_load(struct arena *arena, const char *path, struct props *props);

/* Replaces the references to the providers that config.providers declares. As in Kafka, a value
 * that cannot be resolved stays; it gets a warning on stderr. No value is resolved twice. */
void props_resolve(struct arena *arena, struct props *props);

/* Reads a text file of at most 1 MiB in any Unicode encoding. Returns an error message, or null. */
MUST_USE const char *props_read_text(struct arena *arena, const char *path, const char **text);

/* Writes one warning line to stderr with the keys that were not used, if there are any. */
void props_warn_unused(struct arena *arena, const struct props *props);

#endif
