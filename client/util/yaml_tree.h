/* YAML or JSON text as a tree with line numbers. Every scalar is text, so `no` and `010` stay what
 * they are. Aliases and merge keys are resolved. Pure. */
#ifndef OTTLA_CLIENT_UTIL_YAML_TREE_H
#define OTTLA_CLIENT_UTIL_YAML_TREE_H

#include "client/util/text.h"

enum {
    TREE_MAX_DEPTH = 32,
    TREE_MAX_MEMBERS = 1024, /* of a mapping; Redpanda has several hundred properties */
    TREE_MAX_ANCHORS = 1000,
    TREE_MAX_BYTES = 64 * 1024 * 1024, /* with all aliases expanded */
};

enum tree_kind { TREE_NULL, TREE_TEXT, TREE_LIST, TREE_MAPPING };

struct tree {
    enum tree_kind kind;
    int line;        /* of its key, if it has one */
    const char *key; /* in a mapping */
    const char *text;
    struct tree *items;
    int32_t count;
};

/* A lenient reading is that of Java's SnakeYAML: the last of two equal keys counts, and tags are
 * passed over. */
enum tree_reading { TREE_STRICT, TREE_LENIENT };

/* Parses UTF-8 text into a list of its documents. Returns "LINE: message", or null. */
MUST_USE const char *tree_parse(struct arena *arena, struct view text, enum tree_reading reading,
                                struct tree *documents);

/* The member of a mapping, or null. */
const struct tree *tree_member(const struct tree *mapping, const char *key);

#endif
