/* Walks the document's nodes. An alias repeats its node, so the walk is bounded by a count. */
#include "cli/redpanda/yaml_props.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/buffer.h"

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

/* Returns the node with the value at the rest of the key, such as ".b[0]". It takes `node`, which
 * may be null, and returns null for an invalid key. A single item counts as a list's first. */
static json_t *put(struct arena *arena, json_t *node, const char *key, const char *value, int depth)
{
    if (key[0] == '\0' || depth == DEPTH_MAX) {
        json_decref(node);
        return key[0] == '\0' ? json_string(value) : NULL;
    }
    size_t length = strcspn(key + 1, key[0] == '[' ? "]" : ".[");
    const char *name = text_format(arena, "%.*s", (int)length, key + 1);
    const char *rest = key + 1 + length;
    int64_t index = 0;
    int failed = -1;
    if (key[0] == '[' && !json_is_array(node)) {
        json_t *list = json_is_object(node) ? json_pack("[O]", node) : json_array();
        json_decref(node);
        node = list;
    } else if (key[0] == '.' && json_is_array(node)) {
        return put(arena, node, text_format(arena, "[0]%s", key), value, depth);
    } else if (key[0] == '.' && !json_is_object(node)) {
        json_decref(node);
        node = json_object();
    }
    if (key[0] == '.' && length > 0) {
        json_t *child = json_incref(json_object_get(node, name));
        failed = json_object_set_new(node, name, put(arena, child, rest, value, depth + 1));
    } else if (rest[0] == ']' && text_to_int64(name, 0, (int64_t)json_array_size(node), &index)) {
        if ((size_t)index == json_array_size(node)) {
            json_array_append_new(node, json_null());
        }
        json_t *child = json_incref(json_array_get(node, (size_t)index));
        failed =
            json_array_set_new(node, (size_t)index, put(arena, child, rest + 1, value, depth + 1));
    }
    if (failed != 0) {
        json_decref(node);
    }
    return failed == 0 ? node : NULL;
}

/* A word stays without quotes, as scripts expect. JSON's strings are YAML's too. */
static void write_scalar(const json_t *scalar, struct buffer *text)
{
    const char *value = json_string_value(scalar);
    size_t plain =
        strspn(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-");
    char *quoted = json_dumps(scalar, JSON_ENCODE_ANY);
    buffer_append_text(text, value[plain] == '\0' && strcmp(value, "-") != 0 ? value : quoted);
    free(quoted);
}

static void write_node(struct arena *arena, json_t *node, int indent, struct buffer *text)
{
    if (json_is_string(node)) {
        buffer_append_text(text, json_string_length(node) > 0 ? " " : "");
        write_scalar(node, text);
    }
    for (size_t i = 0; i < json_array_size(node); i++) {
        buffer_append_text(text, text_format(arena, "\n%*s-", indent, ""));
        write_node(arena, json_array_get(node, i), indent + 2, text);
    }
    for (void *at = json_object_iter(node); at != NULL; at = json_object_iter_next(node, at)) {
        json_t *name = json_string(json_object_iter_key(at));
        buffer_append_text(text, text_format(arena, "\n%*s", indent, ""));
        write_scalar(name, text);
        buffer_append_text(text, ":");
        json_decref(name);
        write_node(arena, json_object_iter_value(at), indent + 2, text);
    }
}

const char *yaml_props_format(struct arena *arena, struct props props, const char **text)
{
    json_t *root = json_object();
    struct buffer lines = {0};
    EACH(prop, props) {
        if (prop->key[0] != '\0') {
            root = put(arena, root, text_format(arena, ".%s", prop->key), prop->value, 0);
        }
        if (root == NULL) {
            return text_format(arena, "the key %s is invalid, or leaves a gap in a list",
                               prop->key);
        }
    }
    write_node(arena, root, 0, &lines);
    *text = text_format(arena, "%s\n", text_trim(arena, text_of(arena, buffer_view(&lines))));
    buffer_free(&lines);
    json_decref(root);
    return NULL;
}
