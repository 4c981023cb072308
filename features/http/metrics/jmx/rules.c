/* Rules that are invalid are skipped, and an invalid list makes the whole file invalid. */
#include "features/http/metrics/jmx/rules.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "base/memory.h"
#include "client/util/yaml_tree.h"
#include "security/java/regex.h"

enum { TEXT_MAX_BYTES = 4096, PART_MAX_BYTES = 512 };

struct reader {
    struct jmx_rules *rules;
    const char *path;
    const char *error; /* the first */
};

/* Null unless it is a short text. */
static const char *text_of_node(const struct tree *node)
{
    return node != NULL && node->kind == TREE_TEXT && strlen(node->text) <= TEXT_MAX_BYTES
               ? node->text
               : NULL;
}

static int count_of(const struct tree *node, enum tree_kind kind)
{
    return node != NULL && node->kind == kind ? node->count : 0;
}

static const struct tree *member(const struct tree *mapping, const char *key)
{
    return count_of(mapping, TREE_MAPPING) > 0 ? tree_member(mapping, key) : NULL;
}

static const char *member_text(const struct tree *mapping, const char *key, const char *otherwise)
{
    const char *text = text_of_node(member(mapping, key));
    return text != NULL ? text : otherwise;
}

static bool member_flag(const struct tree *mapping, const char *key)
{
    const char *text = member_text(mapping, key, "");
    return strcasecmp(text, "true") == 0 || strcasecmp(text, "yes") == 0 ||
           strcasecmp(text, "on") == 0;
}

static const char *keep(struct reader *reader, const char *text)
{
    return text != NULL ? (const char *)arena_format(&reader->rules->arena, "%s", text).data : NULL;
}

static int list_length(struct reader *reader, const struct tree *list)
{
    if (text_of_node(list) != NULL || count_of(list, TREE_MAPPING) > 0) {
        reader->error = "rules, object names and attributes must be lists";
    }
    return reader->error == NULL ? count_of(list, TREE_LIST) : 0;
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

static const char *read_replacement(struct reader *reader, const struct tree *node)
{
    const struct tree *labels = member(node, "labels");
    struct buffer fields = {0};
    bool is_valid = count_of(labels, TREE_MAPPING) <= JMX_MAX_LABELS &&
                    add_field(&fields, member_text(node, "name", "")) &&
                    add_field(&fields, member_text(node, "value", ""));
    for (int i = 0; is_valid && i < count_of(labels, TREE_MAPPING); i++) {
        is_valid = add_field(&fields, labels->items[i].key) &&
                   add_field(&fields, text_of_node(&labels->items[i]));
    }
    buffer_append(&fields, "", 1);
    const char *replacement = is_valid ? keep(reader, (const char *)fields.data) : NULL;
    buffer_free(&fields);
    return replacement;
}

/* A null node is the default rule. */
static void add_rule(struct reader *reader, const struct tree *node)
{
    struct jmx_rules *rules = reader->rules;
    struct security_failure failure;
    const char *pattern = member_text(node, "pattern", NULL);
    const char *type = member_text(node, "type", "");
    const char *help = member_text(node, "help", "");
    char *end;
    const struct jmx_rule rule = {
        java_regex_new(arena_format(&rules->arena, "^.*(?:%s).*$", pattern != NULL ? pattern : ""),
                       &failure),
        read_replacement(reader, node),
        *help != 0 && strpbrk(help, "$\\\r\n") == NULL ? keep(reader, help) : NULL,
        strtod(member_text(node, "valueFactor", "1"), &end),
        strcmp(type, "COUNTER") == 0 ? METRIC_COUNTER
        : strcmp(type, "GAUGE") == 0 ? METRIC_GAUGE
                                     : METRIC_UNTYPED,
        member(node, "name") != NULL,
        member_flag(node, "attrNameSnakeCase")};
    const char *problem =
        node != NULL && node->kind != TREE_MAPPING ? "it is not a mapping"
        : rule.pattern == NULL                     ? failure.text
        : pattern == NULL && (rule.has_name || member(node, "pattern") != NULL)
            ? "it needs a pattern of at most 4096 bytes"
        : rule.replacement == NULL ? "it may have 32 labels, which are text, and 4096 bytes"
        : !java_regex_takes(rule.pattern, rule.replacement) ? "a $ names no group of the pattern"
        : *end != 0                                         ? "valueFactor is not a number"
                                                            : NULL;
    if (problem == NULL) {
        rules->items[rules->count++] = rule;
        return;
    }
    log_warn("jmx", "Skipping the rule in line %d of %s: %s.", node != NULL ? node->line : 0,
             reader->path, problem);
    java_regex_free(rule.pattern);
}

/* Filters ------------------------------------------------------------------------------------- */

/* The list has object names, or attributes of `object_name`. */
static void add_filters(struct reader *reader, const struct tree *list, const char *object_name,
                        bool excludes)
{
    struct jmx_rules *rules = reader->rules;
    for (int i = 0; i < list_length(reader, list); i++) {
        const char *item = keep(reader, text_of_node(&list->items[i]));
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

static void read_filters(struct reader *reader, const struct tree *root, bool excludes)
{
    const struct tree *names = member(root, excludes ? "excludeObjectNames" : "includeObjectNames");
    const struct tree *old =
        member(root, excludes ? "blacklistObjectNames" : "whitelistObjectNames");
    const struct tree *attributes =
        member(root, excludes ? "excludeObjectNameAttributes" : "includeObjectNameAttributes");
    add_filters(reader, names != NULL ? names : old, NULL, excludes);
    for (int i = 0; i < count_of(attributes, TREE_MAPPING); i++) {
        add_filters(reader, &attributes->items[i], attributes->items[i].key, excludes);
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

static void log_unused(struct reader *reader, const struct tree *root)
{
    static const char used[] =
        " rules lowercaseOutputName lowercaseOutputLabelNames "
        "includeObjectNames whitelistObjectNames includeObjectNameAttributes "
        "excludeObjectNames blacklistObjectNames excludeObjectNameAttributes ";
    struct buffer keys = {0};
    for (int i = 0; i < count_of(root, TREE_MAPPING) && keys.length < PART_MAX_BYTES; i++) {
        char word[PART_MAX_BYTES];
        snprintf(word, sizeof word, " %.100s ", root->items[i].key);
        buffer_append(&keys, word, strstr(used, word) == NULL ? strlen(word) - 1 : 0);
    }
    if (keys.length > 0) {
        log_info("jmx", "These keys of %s have no effect:%.*s", reader->path,
                 VIEW_PRINT(buffer_view(&keys)));
    }
    buffer_free(&keys);
}

static void read_root(struct reader *reader, const struct tree *root)
{
    struct jmx_rules *rules = reader->rules;
    const struct tree *list = member(root, "rules");
    const struct tree *server = member(root, "httpServer");
    if (text_of_node(root) != NULL || count_of(root, TREE_LIST) > 0 ||
        list_length(reader, list) > JMX_MAX_RULES) {
        reader->error = "it must be a mapping with at most 1000 rules";
    }
    rules->lowers_names = member_flag(root, "lowercaseOutputName");
    rules->lowers_labels = member_flag(root, "lowercaseOutputLabelNames");
    rules->needs_login =
        member(server, "authentication") != NULL || member_flag(member(server, "ssl"), "mutualTLS");
    rules->needs_tls = member(server, "ssl") != NULL;
    read_filters(reader, root, false);
    read_filters(reader, root, true);
    for (int i = 0; i < list_length(reader, list); i++) {
        add_rule(reader, &list->items[i]);
    }
    if (list == NULL || list->kind != TREE_LIST) {
        add_rule(reader, NULL);
    }
    log_unused(reader, root);
}

struct jmx_rules *jmx_rules_parse(const char *path, struct view text)
{
    struct reader reader = {.rules = memory_new_zero(1, sizeof *reader.rules), .path = path};
    struct arena scratch;
    struct tree documents;
    arena_init(&reader.rules->arena, SIZE_MAX / 2);
    array_arena_init(&scratch);
    const char *error =
        tree_parse(&scratch, text.data != NULL ? text : VIEW_EMPTY, TREE_LENIENT, &documents);
    if (error != NULL) {
        reader.error = text_format(&scratch, "line %s", error);
    } else {
        read_root(&reader, documents.count > 0 ? documents.items : NULL);
    }
    if (reader.error != NULL) {
        log_warn("jmx", "Cannot use the JMX exporter's file %s: %s.", path, reader.error);
        jmx_rules_free(reader.rules);
        reader.rules = NULL;
    }
    arena_free(&scratch);
    return reader.rules;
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
