/* The grammar and the results are those of Kafka's KerberosShortNamer. */
#include "security/kerberos/rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/view_split.h"
#include "security/java/regex.h"
#include "security/setting.h"

enum { MAX_COMPONENTS = 2 };

struct rule {
    char *format; /* null: DEFAULT */
    int component_count;
    struct java_regex *filter;  /* null: all */
    struct java_regex *pattern; /* null: no substitution */
    char *replacement;
    bool replaces_all;
    char letter_case; /* 'L', 'U' or 0 */
};

struct kerberos_rules {
    char *default_realm;
    int count;
    struct rule items[];
};

/* A rule that cannot be decided ends the search: a later one might give another identity. */
enum result { RULE_APPLIES, RULE_SKIPPED, RULE_UNDECIDED };

static bool take_prefix(struct view *text, const char *prefix)
{
    size_t length = strlen(prefix);
    if (text->length < length || memcmp(text->data, prefix, length) != 0) {
        return false;
    }
    *text = view_slice(*text, length, text->length - length);
    return true;
}

/* Takes one digit or more. A large number is read as INT16_MAX. */
static bool take_number(struct view *text, int *number)
{
    size_t length = 0;
    *number = 0;
    for (; length < text->length && isdigit(text->data[length]); length++) {
        int next = *number * 10 + (text->data[length] - '0');
        *number = next < INT16_MAX ? next : INT16_MAX;
    }
    *text = view_slice(*text, length, text->length - length);
    return length > 0;
}

static bool compile(struct view text, struct java_regex **regex, struct security_failure *failure)
{
    assert(*regex == NULL);
    return text.data == NULL || (*regex = java_regex_new(text, failure)) != NULL ||
           security_fail(failure, "a pattern is invalid: %s", failure->text);
}

/* parts[0] is the realm, and the components follow. False if a '$' names none of them. */
static bool format_name(const struct rule *rule, const struct view *parts, struct buffer *name)
{
    assert(rule->component_count <= MAX_COMPONENTS);
    struct view rest = view_text(rule->format);
    for (struct view before; view_take_until(&rest, '$', &before);) {
        int index;
        if (!take_number(&rest, &index) || index > rule->component_count) {
            return false;
        }
        buffer_append(name, before.data, before.length);
        buffer_append(name, parts[index].data, parts[index].length);
    }
    buffer_append(name, rest.data, rest.length);
    return true;
}

static bool read_rule(struct view text, struct rule *rule, struct security_failure *failure)
{
    struct view count;
    struct view format;
    struct view filter = VIEW_NULL;
    struct view pattern = VIEW_NULL;
    struct view replacement = VIEW_NULL;
    if (view_is(text, "DEFAULT")) {
        return true;
    }
    bool is_valid = take_prefix(&text, "RULE:[") && view_take_until(&text, ':', &count) &&
                    take_number(&count, &rule->component_count) && count.length == 0 &&
                    view_take_until(&text, ']', &format) &&
                    (!take_prefix(&text, "(") || view_take_until(&text, ')', &filter)) &&
                    (!take_prefix(&text, "s/") || (view_take_until(&text, '/', &pattern) &&
                                                   view_take_until(&text, '/', &replacement)));
    rule->replaces_all = pattern.data != NULL && take_prefix(&text, "g");
    take_prefix(&text, "/");
    if (take_prefix(&text, "L") || take_prefix(&text, "U")) {
        rule->letter_case = (char)text.data[-1];
    }
    if (!is_valid || text.length > 0) {
        return security_fail(
            failure, "it must be DEFAULT or RULE:[COUNT:FORMAT](FILTER)s/PATTERN/REPLACEMENT/");
    }
    rule->format = view_copy_text(format);
    rule->replacement = view_copy_text(replacement);
    return compile(filter, &rule->filter, failure) && compile(pattern, &rule->pattern, failure);
}

struct kerberos_rules *kerberos_rules_new(struct view text, const char *default_realm,
                                          struct security_failure *failure)
{
    size_t capacity = text.length / strlen("DEFAULT") + 1;
    struct kerberos_rules *rules =
        memory_new_zero(1, sizeof *rules + capacity * sizeof *rules->items);
    struct view item;
    rules->default_realm = view_copy_text(view_text(default_realm));
    while (setting_take_item(&text, ',', &item)) {
        if (rules->count < KERBEROS_RULES_MAX
                ? !read_rule(item, &rules->items[rules->count++], failure)
                : !security_fail(failure, "more rules follow than the limit allows")) {
            security_fail(failure, "rule %d: %s", rules->count, failure->text);
            kerberos_rules_free(rules);
            return NULL;
        }
    }
    return rules;
}

void kerberos_rules_warn(const struct kerberos_rules *rules, const char *key)
{
    const struct view parts[1 + MAX_COMPONENTS] = {VIEW_EMPTY, VIEW_EMPTY, VIEW_EMPTY};
    for (int i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->items[i];
        struct buffer name = {0};
        if (rule->format != NULL && rule->component_count <= MAX_COMPONENTS &&
            (!format_name(rule, parts, &name) ||
             (rule->pattern != NULL && !java_regex_takes(rule->pattern, rule->replacement)))) {
            log_warn("security",
                     "%s: rule %d rejects the principals that it applies to, because a '$' in it "
                     "names no component or group.",
                     key, i + 1);
        }
        buffer_free(&name);
    }
}

static enum result filter_and_replace(const struct rule *rule, struct buffer *name)
{
    assert(rule->format != NULL);
    enum java_match match =
        rule->filter != NULL ? java_regex_matches(rule->filter, buffer_view(name)) : JAVA_MATCH;
    if (match != JAVA_MATCH) {
        return match == JAVA_NO_MATCH ? RULE_SKIPPED : RULE_UNDECIDED;
    }
    bool is_done = true;
    if (rule->pattern != NULL) {
        struct buffer base = *name;
        *name = (struct buffer){0};
        is_done = java_regex_replace(rule->pattern, buffer_view(&base), rule->replacement,
                                     rule->replaces_all, name);
        buffer_free(&base);
    }
    is_done =
        is_done && (rule->letter_case == 0 || java_change_case(name, rule->letter_case == 'U'));
    return is_done ? RULE_APPLIES : RULE_UNDECIDED;
}

/* parts[0] is the realm, and `count` components follow. */
static enum result apply_rule(const struct rule *rule, const char *default_realm,
                              const struct view *parts, int count, struct buffer *name)
{
    assert(count >= 1 && count <= MAX_COMPONENTS);
    name->length = 0;
    if (rule->format == NULL) {
        buffer_append(name, parts[1].data, parts[1].length);
        return view_is(parts[0], default_realm) ? RULE_APPLIES : RULE_SKIPPED;
    }
    if (rule->component_count != count) {
        return RULE_SKIPPED;
    }
    return format_name(rule, parts, name) ? filter_and_replace(rule, name) : RULE_UNDECIDED;
}

static bool is_simple(struct view name)
{
    for (size_t i = 0; i < name.length; i++) {
        if (strchr("/@", name.data[i]) != NULL) { /* which also finds a zero byte */
            return false;
        }
    }
    return name.length > 0 && name.length <= SASL_USER_MAX_BYTES;
}

/* As in Kafka, a principal has one or two components. One with an escaped character is rejected,
 * since its parts could pass for those of another. */
char *kerberos_rules_apply(const struct kerberos_rules *rules, struct view principal)
{
    struct view parts[1 + MAX_COMPONENTS] = {principal};
    if (!view_take_until(&parts[0], '@', &parts[2]) ||
        memchr(principal.data, '\\', principal.length) != NULL) {
        return NULL;
    }
    int count = view_take_until(&parts[2], '/', &parts[1]) ? 2 : 1;
    parts[1] = count == 2 ? parts[1] : parts[2];
    if (!is_simple(parts[0]) || !is_simple(parts[1]) || !is_simple(parts[2])) {
        return NULL;
    }
    struct buffer name = {0};
    enum result result = RULE_SKIPPED;
    for (int i = 0; i < rules->count && result == RULE_SKIPPED; i++) {
        result = apply_rule(&rules->items[i], rules->default_realm, parts, count, &name);
    }
    bool is_mapped = result == RULE_APPLIES && is_simple(buffer_view(&name));
    char *user = is_mapped ? view_copy_text(buffer_view(&name)) : NULL;
    buffer_free(&name);
    return user;
}

void kerberos_rules_free(struct kerberos_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (int i = 0; i < rules->count; i++) {
        java_regex_free(rules->items[i].filter);
        java_regex_free(rules->items[i].pattern);
        free(rules->items[i].format);
        free(rules->items[i].replacement);
    }
    free(rules->default_realm);
    free(rules);
}
