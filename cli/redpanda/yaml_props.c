/* Walks the tree of the provisioning files' reader. An alias repeats its node, so the walk is
 * bounded by a count. */
#include "cli/redpanda/yaml_props.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "client/util/yaml_tree.h"

enum { NODES_MAX = 10000, KEY_MAX_BYTES = 1024 };

struct walk {
    struct arena *arena;
    struct props *props;
    int node_count;
};

static bool add_node(struct walk *walk, const char *key, const struct tree *node)
{
    bool is_good = ++walk->node_count < NODES_MAX && strlen(key) < KEY_MAX_BYTES;
    if (is_good && node->count == 0) {
        props_set(walk->arena, walk->props, key, node->text != NULL ? node->text : "");
    }
    for (int i = 0; i < node->count && is_good; i++) {
        const struct tree *item = &node->items[i];
        const char *below =
            node->kind == TREE_LIST
                ? text_format(walk->arena, "%s[%d]", key, i)
                : text_format(walk->arena, "%s%s%s", key, key[0] != '\0' ? "." : "", item->key);
        is_good = add_node(walk, below, item);
    }
    return is_good;
}

const char *yaml_props_add(struct arena *arena, const char *root, const char *text,
                           struct props *props)
{
    struct walk walk = {arena, props};
    struct tree documents;
    const char *error = tree_parse(arena, view_text(text), TREE_STRICT, &documents);
    if (error != NULL) {
        return text_format(arena, "line %s", error);
    }
    EACH(document, documents) {
        if (!add_node(&walk, root, document)) {
            return text_format(arena, "it has over %d values, or a key of over %d bytes", NODES_MAX,
                               KEY_MAX_BYTES);
        }
    }
    return NULL;
}

/* Returns the node with the value at the rest of the key, such as ".b[0]". It takes `node`, which
 * may be null, and returns null for an invalid key. A single item counts as a list's first. */
static json_t *put(struct arena *arena, json_t *node, const char *key, const char *value, int depth)
{
    if (key[0] == '\0' || depth == TREE_MAX_DEPTH) {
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
