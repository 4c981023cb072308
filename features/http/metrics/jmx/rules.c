/* The document is read to a fixed depth, so aliases cannot make it loop. As in the exporter, the
 * last of two equal keys counts. */
#include "features/http/metrics/jmx/rules.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

#include "base/log.h"
#include "base/memory.h"
#include "security/java/regex.h"

enum { TEXT_MAX_BYTES = 4096, PART_MAX_BYTES = 512, MAX_DEPTH = 32, MAX_ANCHORS = 1000 };

struct reader {
    yaml_document_t document;
    struct jmx_rules *rules;
    const char *path;
    const char *error; /* the first */
};

/* Null unless it is a short scalar other than YAML's null. */
static const char *text_of_node(const yaml_node_t *node)
{
    if (node == NULL || node->type != YAML_SCALAR_NODE ||
        node->data.scalar.length > TEXT_MAX_BYTES) {
        return NULL;
    }
    const char *text = (const char *)node->data.scalar.value;
    bool is_null = *text == 0 || strcmp(text, "~") == 0 || strcmp(text, "null") == 0;
    return is_null && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE ? NULL : text;
}

static int count_of(const yaml_node_t *node, yaml_node_type_t type)
{
    return node == NULL || node->type != type ? 0
           : type == YAML_MAPPING_NODE
               ? (int)(node->data.mapping.pairs.top - node->data.mapping.pairs.start)
               : (int)(node->data.sequence.items.top - node->data.sequence.items.start);
}

static const char *key_at(struct reader *reader, const yaml_node_t *mapping, int index)
{
    const char *key = text_of_node(
        yaml_document_get_node(&reader->document, mapping->data.mapping.pairs.start[index].key));
    return key != NULL ? key : "";
}

static const yaml_node_t *value_at(struct reader *reader, const yaml_node_t *node, int index)
{
    return yaml_document_get_node(&reader->document,
                                  node->type == YAML_MAPPING_NODE
                                      ? node->data.mapping.pairs.start[index].value
                                      : node->data.sequence.items.start[index]);
}

static const yaml_node_t *member(struct reader *reader, const yaml_node_t *mapping, const char *key)
{
    for (int i = count_of(mapping, YAML_MAPPING_NODE); i-- > 0;) {
        if (strcmp(key_at(reader, mapping, i), key) == 0) {
            return value_at(reader, mapping, i);
        }
    }
    return NULL;
}

static const char *member_text(struct reader *reader, const yaml_node_t *mapping, const char *key,
                               const char *otherwise)
{
    const char *text = text_of_node(member(reader, mapping, key));
    return text != NULL ? text : otherwise;
}

static bool member_flag(struct reader *reader, const yaml_node_t *mapping, const char *key)
{
    const char *text = member_text(reader, mapping, key, "");
    return strcasecmp(text, "true") == 0 || strcasecmp(text, "yes") == 0 ||
           strcasecmp(text, "on") == 0;
}

static const char *keep(struct reader *reader, const char *text)
{
    return text != NULL ? (const char *)arena_format(&reader->rules->arena, "%s", text).data : NULL;
}

static int list_length(struct reader *reader, const yaml_node_t *list)
{
    if (text_of_node(list) != NULL || count_of(list, YAML_MAPPING_NODE) > 0) {
        reader->error = "rules, object names and attributes must be lists";
    }
    return reader->error == NULL ? count_of(list, YAML_SEQUENCE_NODE) : 0;
}

/* Rules --------------------------------------------------------------------------------------- */

static bool add_field(struct buffer *fields, const char *text)
{
    if (text == NULL || strstr(text, JMX_FIELD) != NULL) {
        return false;
    }
    buffer_append(fields, JMX_FIELD, 1);
    buffer_append(fields, text, strlen(text));
    return fields->length < TEXT_MAX_BYTES;
}

static const char *read_replacement(struct reader *reader, const yaml_node_t *node)
{
    const yaml_node_t *labels = member(reader, node, "labels");
    struct buffer fields = {0};
    bool is_valid = count_of(labels, YAML_MAPPING_NODE) <= JMX_MAX_LABELS &&
                    add_field(&fields, member_text(reader, node, "name", "")) &&
                    add_field(&fields, member_text(reader, node, "value", ""));
    for (int i = 0; is_valid && i < count_of(labels, YAML_MAPPING_NODE); i++) {
        is_valid = add_field(&fields, key_at(reader, labels, i)) &&
                   add_field(&fields, text_of_node(value_at(reader, labels, i)));
    }
    buffer_append(&fields, "", 1);
    const char *replacement = is_valid ? keep(reader, (const char *)fields.data) : NULL;
    buffer_free(&fields);
    return replacement;
}

/* A null node is the default rule. */
static void add_rule(struct reader *reader, const yaml_node_t *node)
{
    struct jmx_rules *rules = reader->rules;
    struct security_failure failure;
    const char *pattern = member_text(reader, node, "pattern", NULL);
    const char *type = member_text(reader, node, "type", "");
    const char *help = member_text(reader, node, "help", "");
    char *end;
    const struct jmx_rule rule = {
        java_regex_new(arena_format(&rules->arena, "^.*(?:%s).*$", pattern != NULL ? pattern : ""),
                       &failure),
        read_replacement(reader, node),
        *help != 0 && strpbrk(help, "$\\\r\n") == NULL ? keep(reader, help) : NULL,
        strtod(member_text(reader, node, "valueFactor", "1"), &end),
        strcmp(type, "COUNTER") == 0 ? METRIC_COUNTER
        : strcmp(type, "GAUGE") == 0 ? METRIC_GAUGE
                                     : METRIC_UNTYPED,
        member(reader, node, "name") != NULL,
        member_flag(reader, node, "attrNameSnakeCase")};
    const char *problem =
        node != NULL && node->type != YAML_MAPPING_NODE ? "it is not a mapping"
        : rule.pattern == NULL                          ? failure.text
        : pattern == NULL && (rule.has_name || member(reader, node, "pattern") != NULL)
            ? "it needs a pattern of at most 4096 bytes"
        : rule.replacement == NULL ? "it may have 32 labels, which are text, and 4096 bytes"
        : !java_regex_takes(rule.pattern, rule.replacement) ? "a $ names no group of the pattern"
        : *end != 0                                         ? "valueFactor is not a number"
                                                            : NULL;
    if (problem == NULL) {
        rules->items[rules->count++] = rule;
        return;
    }
    log_warn("jmx", "Skipping the rule in line %zu of %s: %s.",
             node != NULL ? node->start_mark.line + 1 : 0, reader->path, problem);
    java_regex_free(rule.pattern);
}

/* Filters ------------------------------------------------------------------------------------- */

/* The list has object names, or attributes of `object_name`. */
static void add_filters(struct reader *reader, const yaml_node_t *list, const char *object_name,
                        bool excludes)
{
    struct jmx_rules *rules = reader->rules;
    for (int i = 0; i < list_length(reader, list); i++) {
        const char *item = keep(reader, text_of_node(value_at(reader, list, i)));
        const char *name = object_name != NULL ? keep(reader, object_name) : item;
        if (item == NULL || strchr(name, ':') == NULL) {
            reader->error = "an object name must look like DOMAIN:KEY=VALUE";
        } else if (rules->filter_count == JMX_MAX_FILTERS) {
            reader->error = "it has more than 1000 object names and attributes";
        } else {
            rules->filters[rules->filter_count++] =
                (struct jmx_filter){name, object_name != NULL ? item : NULL, excludes};
        }
    }
}

static void read_filters(struct reader *reader, const yaml_node_t *root, bool excludes)
{
    const yaml_node_t *names =
        member(reader, root, excludes ? "excludeObjectNames" : "includeObjectNames");
    const yaml_node_t *old =
        member(reader, root, excludes ? "blacklistObjectNames" : "whitelistObjectNames");
    const yaml_node_t *attributes = member(
        reader, root, excludes ? "excludeObjectNameAttributes" : "includeObjectNameAttributes");
    add_filters(reader, names != NULL ? names : old, NULL, excludes);
    for (int i = 0; i < count_of(attributes, YAML_MAPPING_NODE); i++) {
        add_filters(reader, value_at(reader, attributes, i), key_at(reader, attributes, i),
                    excludes);
    }
}

/* Compares both up to the separator. */
static bool part_matches(const char *pattern, const char *name, const char *separator)
{
    char parts[2][PART_MAX_BYTES];
    snprintf(parts[0], sizeof parts[0], "%.*s", (int)strcspn(pattern, separator), pattern);
    snprintf(parts[1], sizeof parts[1], "%.*s", (int)strcspn(name, separator), name);
    return fnmatch(parts[0], parts[1], FNM_NOESCAPE) == 0;
}

/* As ObjectName.apply: the order of the keys does not matter, and "*" stands for any further
 * ones. */
static bool name_matches(const char *pattern, const char *name)
{
    int unmatched = 0;
    bool is_open = false;
    bool matches = part_matches(pattern, name, ":");
    for (const char *at = strchr(name, ':'); at != NULL; at = strchr(at + 1, ',')) {
        unmatched++;
    }
    for (const char *wanted = strchr(pattern, ':'); matches && wanted != NULL;
         wanted = strchr(wanted + 1, ',')) {
        matches = false;
        for (const char *at = strchr(name, ':'); !matches && at != NULL; at = strchr(at + 1, ',')) {
            matches = part_matches(wanted + 1, at + 1, ",");
        }
        is_open |= wanted[1] == '*';
        unmatched--;
    }
    return matches && (is_open || unmatched == 0);
}

bool jmx_rules_include(const struct jmx_rules *rules, const char *object_name,
                       const char *attribute)
{
    bool has_list[2] = {false, false}; /* of MBeans, and of this one's attributes */
    bool is_listed[2] = {false, false};
    for (int i = 0; i < rules->filter_count; i++) {
        const struct jmx_filter *filter = &rules->filters[i];
        bool has_attribute = filter->attribute != NULL;
        bool is_bean =
            (attribute != NULL || !has_attribute) && name_matches(filter->object_name, object_name);
        bool matches = is_bean && (!has_attribute || strcmp(filter->attribute, attribute) == 0);
        if (filter->excludes && matches) {
            return false;
        }
        has_list[has_attribute] |= !filter->excludes && (is_bean || !has_attribute);
        is_listed[has_attribute] |= matches;
    }
    return has_list[0] == is_listed[0] && has_list[1] == is_listed[1];
}

/* The file ------------------------------------------------------------------------------------ */

static void log_unused(struct reader *reader, const yaml_node_t *root)
{
    static const char used[] =
        " rules lowercaseOutputName lowercaseOutputLabelNames "
        "includeObjectNames whitelistObjectNames includeObjectNameAttributes "
        "excludeObjectNames blacklistObjectNames excludeObjectNameAttributes ";
    struct buffer keys = {0};
    for (int i = 0; i < count_of(root, YAML_MAPPING_NODE) && keys.length < PART_MAX_BYTES; i++) {
        char word[PART_MAX_BYTES];
        snprintf(word, sizeof word, " %.100s ", key_at(reader, root, i));
        buffer_append(&keys, word, strstr(used, word) == NULL ? strlen(word) - 1 : 0);
    }
    if (keys.length > 0) {
        log_info("jmx", "These keys of %s have no effect:%.*s", reader->path,
                 VIEW_PRINT(buffer_view(&keys)));
    }
    buffer_free(&keys);
}

static void read_root(struct reader *reader, const yaml_node_t *root)
{
    struct jmx_rules *rules = reader->rules;
    const yaml_node_t *list = member(reader, root, "rules");
    const yaml_node_t *server = member(reader, root, "httpServer");
    if (text_of_node(root) != NULL || count_of(root, YAML_SEQUENCE_NODE) > 0 ||
        list_length(reader, list) > JMX_MAX_RULES) {
        reader->error = "it must be a mapping with at most 1000 rules";
    }
    rules->lowers_names = member_flag(reader, root, "lowercaseOutputName");
    rules->lowers_labels = member_flag(reader, root, "lowercaseOutputLabelNames");
    rules->needs_login = member(reader, server, "authentication") != NULL ||
                         member_flag(reader, member(reader, server, "ssl"), "mutualTLS");
    rules->needs_tls = member(reader, server, "ssl") != NULL;
    read_filters(reader, root, false);
    read_filters(reader, root, true);
    for (int i = 0; i < list_length(reader, list); i++) {
        add_rule(reader, value_at(reader, list, i));
    }
    if (list == NULL || list->type != YAML_SEQUENCE_NODE) {
        add_rule(reader, NULL);
    }
    log_unused(reader, root);
}

static void open_parser(yaml_parser_t *parser, struct view text)
{
    if (yaml_parser_initialize(parser) == 0) {
        abort(); /* out of memory */
    }
    yaml_parser_set_input_string(parser, text.data, text.length);
}

/* libyaml's time is quadratic in both. Syntax errors are left to the loader. */
static bool exceeds_depth_or_anchors(struct view text)
{
    yaml_parser_t parser;
    yaml_token_t token;
    int depth = 0;
    int anchors = 0;
    yaml_token_type_t type = YAML_STREAM_START_TOKEN;
    open_parser(&parser, text);
    while (type != YAML_STREAM_END_TOKEN && depth <= MAX_DEPTH && anchors <= MAX_ANCHORS &&
           yaml_parser_scan(&parser, &token) != 0) {
        type = token.type;
        depth += type == YAML_FLOW_SEQUENCE_START_TOKEN || type == YAML_FLOW_MAPPING_START_TOKEN;
        depth -= depth > 0 &&
                 (type == YAML_FLOW_SEQUENCE_END_TOKEN || type == YAML_FLOW_MAPPING_END_TOKEN);
        anchors += type == YAML_ANCHOR_TOKEN;
        yaml_token_delete(&token);
    }
    yaml_parser_delete(&parser);
    return depth > MAX_DEPTH || anchors > MAX_ANCHORS;
}

struct jmx_rules *jmx_rules_parse(const char *path, struct view text)
{
    struct reader reader = {.rules = memory_new_zero(1, sizeof *reader.rules), .path = path};
    yaml_parser_t parser;
    arena_init(&reader.rules->arena, SIZE_MAX / 2);
    open_parser(&parser, text);
    if (exceeds_depth_or_anchors(text)) {
        reader.error = "it has more than 32 levels of brackets, or 1000 anchors";
    } else if (yaml_parser_load(&parser, &reader.document) != 0) {
        read_root(&reader, yaml_document_get_root_node(&reader.document));
        yaml_document_delete(&reader.document);
    } else {
        reader.error = (const char *)arena_format(&reader.rules->arena, "line %zu is not YAML: %s",
                                                  parser.problem_mark.line + 1,
                                                  parser.problem != NULL ? parser.problem : "")
                           .data;
    }
    yaml_parser_delete(&parser);
    if (reader.error == NULL) {
        return reader.rules;
    }
    log_warn("jmx", "Cannot use the JMX exporter's file %s: %s.", path, reader.error);
    jmx_rules_free(reader.rules);
    return NULL;
}

void jmx_rules_free(struct jmx_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (int i = 0; i < rules->count; i++) {
        java_regex_free(rules->items[i].pattern);
    }
    arena_free(&rules->arena);
    free(rules);
}
