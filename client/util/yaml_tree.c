/* Builds the tree from libyaml's events, so that each bound holds before its memory is spent. An
 * alias shares its anchor's items, and is charged as a copy of them. */
#include "client/util/yaml_tree.h"

#include <assert.h>
#include <string.h>
#include <yaml.h>

struct anchor {
    const char *name;
    struct tree node;
    size_t bytes;
};

struct parser {
    yaml_parser_t yaml;
    yaml_event_t event;
    struct arena *arena;
    struct view text;
    bool is_strict;
    struct anchor anchors[TREE_MAX_ANCHORS];
    int anchor_count;
    size_t bytes;
    const char *error;
};

static bool fail(struct parser *parser, size_t line, const char *message)
{
    parser->error = text_format(parser->arena, "%zu: %s", line, message);
    return false;
}

static bool fail_syntax(struct parser *parser)
{
    const yaml_parser_t *yaml = &parser->yaml;
    const char *message = yaml->problem != NULL ? yaml->problem : "out of memory";
    size_t line = 0;
    bool has_tab = false;
    bool by_offset = yaml->error == YAML_READER_ERROR;
    for (size_t i = 0; i < parser->text.length && (!by_offset || i < yaml->problem_offset); i++) {
        has_tab |= !by_offset && line == yaml->problem_mark.line && parser->text.data[i] == '\t';
        line += parser->text.data[i] == '\n';
    }
    if (yaml->context != NULL && yaml->context_mark.line != yaml->problem_mark.line) {
        message = text_format(parser->arena, "%s %s from line %zu", message, yaml->context,
                              yaml->context_mark.line + 1);
    }
    return fail(parser, (by_offset ? line : yaml->problem_mark.line) + 1,
                text_format(parser->arena, "invalid YAML: %s%s", message,
                            has_tab ? "; indent with spaces, not tabs" : ""));
}

static bool advance(struct parser *parser)
{
    yaml_event_delete(&parser->event);
    return yaml_parser_parse(&parser->yaml, &parser->event) != 0 || fail_syntax(parser);
}

const struct tree *tree_member(const struct tree *mapping, const char *key)
{
    assert(mapping->kind == TREE_MAPPING || mapping->count == 0);
    EACH(member, *mapping) {
        if (strcmp(member->key, key) == 0) {
            return member;
        }
    }
    return NULL;
}

static bool add_member(struct parser *parser, struct tree *mapping, struct tree member)
{
    *ARRAY_PUSH(parser->arena, *mapping) = member;
    return mapping->count <= TREE_MAX_MEMBERS ||
           fail(parser, member.line,
                text_format(parser->arena, "a mapping has at most %d members", TREE_MAX_MEMBERS));
}

static bool merge(struct parser *parser, struct tree *mapping, const struct tree *value)
{
    const struct tree *sources = value->kind == TREE_LIST ? value->items : value;
    EACH_OF(source, sources, value->kind == TREE_LIST ? value->count : 1) {
        if (source->kind != TREE_MAPPING) {
            return fail(parser, value->line, "\"<<\" takes a mapping, or a list of them");
        }
        EACH(member, *source) {
            if (tree_member(mapping, member->key) == NULL &&
                !add_member(parser, mapping, *member)) {
                return false;
            }
        }
    }
    return true;
}

static bool read_node(struct parser *parser, int depth, struct tree *node);

static bool read_mapping(struct parser *parser, int depth, struct tree *node)
{
    struct tree merged = {0};
    node->kind = TREE_MAPPING;
    while (advance(parser) && parser->event.type != YAML_MAPPING_END_EVENT) {
        struct tree key;
        struct tree value;
        if (!read_node(parser, depth + 1, &key) || !advance(parser) ||
            !read_node(parser, depth + 1, &value)) {
            return false;
        }
        if (key.kind != TREE_TEXT) {
            return fail(parser, key.line, "a key must be text");
        }
        bool is_merge = strcmp(key.text, "<<") == 0;
        const struct tree *earlier = tree_member(node, key.text);
        if (parser->is_strict && (is_merge ? merged.key != NULL : earlier != NULL)) {
            return fail(parser, key.line,
                        text_format(parser->arena, "\"%.100s\" is given twice", key.text));
        }
        value.key = key.text;
        value.line = key.line;
        if (is_merge) {
            merged = value;
        } else if (earlier != NULL) {
            node->items[earlier - node->items] = value;
        } else if (!add_member(parser, node, value)) {
            return false;
        }
    }
    return parser->error == NULL && (merged.key == NULL || merge(parser, node, &merged));
}

static bool read_list(struct parser *parser, int depth, struct tree *node)
{
    node->kind = TREE_LIST;
    while (advance(parser) && parser->event.type != YAML_SEQUENCE_END_EVENT) {
        if (!read_node(parser, depth + 1, ARRAY_PUSH(parser->arena, *node))) {
            return false;
        }
    }
    return parser->error == NULL;
}

static bool read_scalar(struct parser *parser, struct tree *node)
{
    struct view value = {parser->event.data.scalar.value, parser->event.data.scalar.length};
    bool is_null = parser->event.data.scalar.plain_implicit &&
                   (value.length == 0 || view_is(value, "~") || view_is(value, "null"));
    node->kind = is_null ? TREE_NULL : TREE_TEXT;
    node->text = text_of(parser->arena, value);
    parser->bytes += value.length;
    return strlen(node->text) == value.length || fail(parser, node->line, "a text has a zero byte");
}

static bool read_alias(struct parser *parser, struct tree *node)
{
    const char *name = (const char *)parser->event.data.alias.anchor;
    for (int i = parser->anchor_count - 1; i >= 0; i--) {
        if (strcmp(parser->anchors[i].name, name) == 0) {
            int line = node->line;
            *node = parser->anchors[i].node;
            node->line = line;
            parser->bytes += parser->anchors[i].bytes;
            return true;
        }
    }
    return fail(
        parser, node->line,
        text_format(parser->arena, "the alias *%.100s has no complete anchor before it", name));
}

/* From the node's first event to its last. */
static bool read_node(struct parser *parser, int depth, struct tree *node)
{
    struct arena *arena = parser->arena;
    yaml_event_type_t type = parser->event.type;
    /* Scalars, lists and mappings all begin with these two fields. */
    const char *anchor = (const char *)parser->event.data.scalar.anchor;
    const char *tag = (const char *)parser->event.data.scalar.tag;
    size_t bytes_before = parser->bytes;
    anchor = type != YAML_ALIAS_EVENT ? text_or_null(arena, view_text(anchor)) : NULL;
    *node = (struct tree){.line = (int)parser->event.start_mark.line + 1};
    if (depth > TREE_MAX_DEPTH) {
        return fail(parser, node->line,
                    text_format(arena, "the nesting is deeper than %d levels", TREE_MAX_DEPTH));
    }
    if (parser->is_strict && type != YAML_ALIAS_EVENT && tag != NULL &&
        strcmp(tag, YAML_STR_TAG) != 0) {
        return fail(parser, node->line, text_format(arena, "the tag %.100s is not supported", tag));
    }
    if (!(type == YAML_ALIAS_EVENT            ? read_alias(parser, node)
          : type == YAML_SCALAR_EVENT         ? read_scalar(parser, node)
          : type == YAML_SEQUENCE_START_EVENT ? read_list(parser, depth, node)
                                              : read_mapping(parser, depth, node))) {
        return false;
    }
    parser->bytes += sizeof *node;
    if (parser->bytes > TREE_MAX_BYTES) {
        return fail(parser, node->line,
                    text_format(arena, "the values, with their aliases expanded, exceed %d MiB",
                                TREE_MAX_BYTES >> 20));
    }
    if (anchor != NULL && parser->anchor_count == TREE_MAX_ANCHORS) {
        return fail(parser, node->line,
                    text_format(arena, "a file has at most %d anchors", TREE_MAX_ANCHORS));
    }
    if (anchor != NULL) {
        parser->anchors[parser->anchor_count++] =
            (struct anchor){anchor, *node, parser->bytes - bytes_before};
    }
    return true;
}

const char *tree_parse(struct arena *arena, struct view text, enum tree_reading reading,
                       struct tree *documents)
{
    struct parser parser = {.arena = arena, .text = text, .is_strict = reading == TREE_STRICT};
    assert(text.data != NULL);
    *documents = (struct tree){TREE_LIST};
    if (yaml_parser_initialize(&parser.yaml) == 0) {
        return "1: out of memory";
    }
    yaml_parser_set_input_string(&parser.yaml, text.data, text.length);
    while (advance(&parser) && parser.event.type != YAML_STREAM_END_EVENT) {
        if (parser.event.type == YAML_DOCUMENT_START_EVENT &&
            !(advance(&parser) && read_node(&parser, 1, ARRAY_PUSH(arena, *documents)))) {
            break;
        }
    }
    yaml_event_delete(&parser.event);
    yaml_parser_delete(&parser.yaml);
    return parser.error;
}
