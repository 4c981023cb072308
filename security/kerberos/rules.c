/* Patterns are PCRE2's, which has the syntax of Java's. */
#include "security/kerberos/rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/memory.h"
#include "security/setting.h"

enum { MATCH_LIMIT = 100000, MAX_COMPONENTS = 2 };

struct rule {
    char *format; /* null: DEFAULT */
    int component_count;
    pcre2_code *filter;  /* null: all */
    pcre2_code *pattern; /* null: no substitution */
    char *replacement;
    bool replaces_all;
    int (*change_case)(int letter); /* may be null */
};

struct kerberos_rules {
    char *default_realm;
    struct rule items[KERBEROS_RULES_MAX];
    int count;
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

/* Takes the text before the character, and the character. */
static bool take_until(struct view *text, char end, struct view *part)
{
    const uint8_t *mark = text->length > 0 ? memchr(text->data, end, text->length) : NULL;
    if (mark != NULL) {
        *part = view_slice(*text, 0, (size_t)(mark - text->data));
        *text = view_slice(*text, part->length + 1, text->length - part->length - 1);
    }
    return mark != NULL;
}

static bool compile(struct view text, uint32_t options, pcre2_code **code,
                    struct security_failure *failure)
{
    int error = 0;
    PCRE2_SIZE offset;
    PCRE2_UCHAR reason[128] = "";
    if (text.data == NULL) {
        return true;
    }
    assert(*code == NULL);
    *code = pcre2_compile(text.data, text.length, options | PCRE2_UTF, &error, &offset, NULL);
    pcre2_get_error_message(error, reason, sizeof reason);
    return *code != NULL || security_fail(failure, "a pattern is invalid: %s", (char *)reason);
}

static bool check_format(const struct rule *rule, struct security_failure *failure)
{
    for (const char *at = strchr(rule->format, '$'); at != NULL; at = strchr(at + 1, '$')) {
        if (at[1] < '0' || at[1] > '0' + rule->component_count || isdigit((uint8_t)at[2])) {
            return security_fail(failure, "its format may use only $0 to $%d",
                                 rule->component_count);
        }
    }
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
    bool is_valid = take_prefix(&text, "RULE:[") && take_until(&text, ':', &count) &&
                    count.length == 1 && isdigit(count.data[0]) &&
                    take_until(&text, ']', &format) &&
                    (!take_prefix(&text, "(") || take_until(&text, ')', &filter)) &&
                    (!take_prefix(&text, "s/") ||
                     (take_until(&text, '/', &pattern) && take_until(&text, '/', &replacement)));
    rule->replaces_all = pattern.data != NULL && take_prefix(&text, "g");
    take_prefix(&text, "/");
    rule->change_case = take_prefix(&text, "L")   ? tolower
                        : take_prefix(&text, "U") ? toupper
                                                  : NULL;
    if (!is_valid || text.length > 0) {
        return security_fail(
            failure, "it must be DEFAULT or RULE:[COUNT:FORMAT](FILTER)s/PATTERN/REPLACEMENT/");
    }
    rule->component_count = count.data[0] - '0';
    rule->format = view_copy_text(format);
    rule->replacement = view_copy_text(replacement);
    return check_format(rule, failure) &&
           compile(filter, PCRE2_ANCHORED | PCRE2_ENDANCHORED, &rule->filter, failure) &&
           compile(pattern, 0, &rule->pattern, failure);
}

struct kerberos_rules *kerberos_rules_new(struct view text, const char *default_realm,
                                          struct security_failure *failure)
{
    struct kerberos_rules *rules = memory_new_zero(1, sizeof *rules);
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

static enum result filter_and_replace(const struct rule *rule, struct buffer *name)
{
    struct view base = buffer_view(name);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    int code = data != NULL && context != NULL ? pcre2_set_match_limit(context, MATCH_LIMIT)
                                               : PCRE2_ERROR_NOMEMORY;
    if (code >= 0 && rule->filter != NULL) {
        code = pcre2_match(rule->filter, base.data, base.length, 0, 0, data, context);
    }
    if (code >= 0 && rule->pattern != NULL) {
        uint8_t replaced[SASL_USER_MAX_BYTES + 1];
        PCRE2_SIZE length = sizeof replaced;
        uint32_t options = PCRE2_SUBSTITUTE_EXTENDED | PCRE2_SUBSTITUTE_UNSET_EMPTY |
                           (rule->replaces_all ? PCRE2_SUBSTITUTE_GLOBAL : 0);
        code = pcre2_substitute(rule->pattern, base.data, base.length, 0, options, NULL, context,
                                (PCRE2_SPTR)rule->replacement, PCRE2_ZERO_TERMINATED, replaced,
                                &length);
        name->length = 0;
        buffer_append(name, replaced, code >= 0 ? length : 0);
    }
    pcre2_match_context_free(context);
    pcre2_match_data_free(data);
    return code >= 0 ? RULE_APPLIES : code == PCRE2_ERROR_NOMATCH ? RULE_SKIPPED : RULE_UNDECIDED;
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
    for (const char *at = rule->format; *at != '\0'; at++) {
        assert(*at != '$' || (at[1] >= '0' && at[1] <= '0' + count));
        struct view piece = *at == '$' ? parts[*++at - '0'] : (struct view){(const uint8_t *)at, 1};
        buffer_append(name, piece.data, piece.length);
        if (name->length > SASL_USER_MAX_BYTES) {
            return RULE_UNDECIDED;
        }
    }
    enum result result = filter_and_replace(rule, name);
    for (size_t i = 0; i < name->length && rule->change_case != NULL; i++) {
        name->data[i] = (uint8_t)rule->change_case(name->data[i]);
    }
    return result;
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
    if (!take_until(&parts[0], '@', &parts[2]) ||
        memchr(principal.data, '\\', principal.length) != NULL) {
        return NULL;
    }
    int count = take_until(&parts[2], '/', &parts[1]) ? 2 : 1;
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
        pcre2_code_free(rules->items[i].filter);
        pcre2_code_free(rules->items[i].pattern);
        free(rules->items[i].format);
        free(rules->items[i].replacement);
    }
    free(rules->default_realm);
    free(rules);
}
