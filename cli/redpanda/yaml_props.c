/* Walks the document's nodes. An alias repeats its node, so the walk is bounded by a count. */
#include "cli/redpanda/yaml_props.h"

#include <string.h>
#include <yaml.h>

enum { DEPTH_MAX = 16, NODES_MAX = 10000, KEY_MAX_BYTES = 1024 };

struct walk {
    yaml_document_t document;
    struct arena *arena;
    struct props *props;
    int node_count;
};

static const char *scalar_of(struct walk *walk, const yaml_node_t *node)
{
    return text_of(walk->arena, (struct view){node->data.scalar.value, node->data.scalar.length});
}

static bool add_node(struct walk *walk, const char *key, int index, int depth)
{
    const yaml_node_t *node = yaml_document_get_node(&walk->document, index);
    bool is_good =
        depth < DEPTH_MAX && ++walk->node_count < NODES_MAX && strlen(key) < KEY_MAX_BYTES;
    if (node == NULL || !is_good) {
        return is_good;
    }
    if (node->type == YAML_SCALAR_NODE) {
        props_set(walk->arena, walk->props, key, scalar_of(walk, node));
    } else if (node->type == YAML_SEQUENCE_NODE) {
        const yaml_node_item_t *items = node->data.sequence.items.start;
        if (items == node->data.sequence.items.top) {
            props_set(walk->arena, walk->props, key, "");
        }
        for (int i = 0; items + i < node->data.sequence.items.top && is_good; i++) {
            is_good =
                add_node(walk, text_format(walk->arena, "%s[%d]", key, i), items[i], depth + 1);
        }
    } else if (node->type == YAML_MAPPING_NODE) {
        const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
        if (pair == node->data.mapping.pairs.top) {
            props_set(walk->arena, walk->props, key, "");
        }
        for (; pair < node->data.mapping.pairs.top && is_good; pair++) {
            const yaml_node_t *name = yaml_document_get_node(&walk->document, pair->key);
            is_good = name != NULL && name->type == YAML_SCALAR_NODE &&
                      add_node(walk,
                               text_format(walk->arena, "%s%s%s", key, key[0] != '\0' ? "." : "",
                                           scalar_of(walk, name)),
                               pair->value, depth + 1);
        }
    }
    return is_good;
}

const char *yaml_props_add(struct arena *arena, const char *root, const char *text,
                           struct props *props)
{
    struct walk walk = {.arena = arena, .props = props};
    yaml_parser_t parser;
    if (yaml_parser_initialize(&parser) == 0) {
        return "out of memory";
    }
    const char *error = NULL;
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    if (yaml_parser_load(&parser, &walk.document) == 0) {
        error = text_format(arena, "line %zu is not YAML: %s", parser.problem_mark.line + 1,
                            parser.problem != NULL ? parser.problem : "out of memory");
    } else {
        if (!add_node(&walk, root, 1, 0)) {
            error = text_format(arena, "it has over %d levels or %d values, or an invalid key",
                                DEPTH_MAX, NODES_MAX);
        }
        yaml_document_delete(&walk.document);
    }
    yaml_parser_delete(&parser);
    return error;
}
