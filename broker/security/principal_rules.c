/* Patterns are PCRE2's, which has the syntax of Java's. */
#include "broker/security/principal_rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/memory.h"

enum { MATCH_LIMIT = 100000, MOST_GROUPS = 100 };

struct rule {
    pcre2_code *pattern; /* null: DEFAULT */
    uint32_t group_count;
    char *replacement;
    char letter_case; /* 'L', 'U' or 0 */
};

struct principal_rules {
    struct rule items[PRINCIPAL_RULES_MAX];
    int count;
};

static void skip(struct view *text, size_t length)
{
    *text = view_slice(*text, length, text->length - length);
}

static bool take_word(struct view *text, const char *word)
{
    bool is_there = text->length >= strlen(word) && memcmp(text->data, word, strlen(word)) == 0;
    skip(text, is_there ? strlen(word) : 0);
    return is_there;
}

static void skip_spaces(struct view *text)
{
    while (text->length > 0 && isspace(text->data[0])) {
        skip(text, 1);
    }
}

/* The text up to a slash that no backslash escapes; null if there is none. */
static struct view take_part(struct view *text)
{
    for (size_t at = 0; at < text->length; at += text->data[at] == '\\' ? 2 : 1) {
        if (text->data[at] == '/') {
            struct view part = view_slice(*text, 0, at);
            skip(text, at + 1);
            return part;
        }
    }
    return VIEW_NULL;
}

static bool read_rule(struct view *text, struct rule *rule, struct security_failure *failure)
{
    assert(rule->pattern == NULL && rule->replacement == NULL);
    if (take_word(text, "DEFAULT")) {
        return true;
    }
    struct view pattern = take_word(text, "RULE:") ? take_part(text) : VIEW_NULL;
    struct view replacement = pattern.data != NULL ? take_part(text) : VIEW_NULL;
    if (replacement.data == NULL) {
        return security_fail(failure, "it must be DEFAULT or RULE:PATTERN/REPLACEMENT/[LU]");
    }
    rule->replacement = view_copy_text(replacement);
    if (take_word(text, "L") || take_word(text, "U")) {
        rule->letter_case = (char)text->data[-1];
    }
    int error;
    PCRE2_SIZE offset;
    PCRE2_UCHAR reason[128] = "";
    rule->pattern =
        pcre2_compile(pattern.data, pattern.length,
                      PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF | PCRE2_MATCH_INVALID_UTF,
                      &error, &offset, NULL);
    if (rule->pattern == NULL) {
        pcre2_get_error_message(error, reason, sizeof reason);
        return security_fail(failure, "its pattern is invalid: %s", (const char *)reason);
    }
    pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &rule->group_count);
    return rule->group_count < MOST_GROUPS ||
           security_fail(failure, "its pattern has 100 groups or more");
}

struct principal_rules *principal_rules_new(struct view text, struct security_failure *failure)
{
    assert(text.data != NULL);
    struct principal_rules *rules = memory_new_zero(1, sizeof *rules);
    bool is_valid = true;
    skip_spaces(&text);
    while (is_valid && text.length > 0) {
        is_valid = rules->count < PRINCIPAL_RULES_MAX
                       ? read_rule(&text, &rules->items[rules->count++], failure)
                       : security_fail(failure, "more rules follow than the limit allows");
        skip_spaces(&text);
        is_valid = is_valid && (text.length == 0 || take_word(&text, ",") ||
                                security_fail(failure, "a comma must follow it"));
        skip_spaces(&text);
    }
    if (!is_valid) {
        security_fail(failure, "rule %d: %s", rules->count, failure->text);
        principal_rules_free(rules);
        return NULL;
    }
    return rules;
}

/* As in Java, a group number takes digits as long as the pattern has such a group. */
static void expand(const struct rule *rule, struct view subject, const PCRE2_SIZE *groups,
                   struct buffer *name)
{
    assert(rule->replacement != NULL && name->length == 0);
    for (const char *at = rule->replacement; *at != '\0' && name->length <= PRINCIPAL_MAX_BYTES;
         at++) {
        if (*at != '$' || !isdigit((uint8_t)at[1]) || (uint32_t)(at[1] - '0') > rule->group_count) {
            at += *at == '\\' && at[1] != '\0';
            buffer_append(name, at, 1);
            continue;
        }
        size_t group = (size_t)(*++at - '0');
        while (isdigit((uint8_t)at[1]) && group * 10 + (size_t)(at[1] - '0') <= rule->group_count) {
            group = group * 10 + (size_t)(*++at - '0');
        }
        assert(group <= rule->group_count);
        if (groups[2 * group] != PCRE2_UNSET && groups[2 * group + 1] > groups[2 * group]) {
            buffer_append(name, subject.data + groups[2 * group],
                          groups[2 * group + 1] - groups[2 * group]);
        }
    }
    for (size_t i = 0; i < name->length && rule->letter_case != 0; i++) {
        name->data[i] =
            (uint8_t)(rule->letter_case == 'L' ? tolower(name->data[i]) : toupper(name->data[i]));
    }
}

/* PCRE2's result: above 0 for a match. */
static int apply_rule(const struct rule *rule, struct view subject, struct buffer *name)
{
    if (rule->pattern == NULL) {
        buffer_append(name, subject.data, subject.length);
        return 1;
    }
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    int result = PCRE2_ERROR_NOMEMORY;
    if (data != NULL && context != NULL) {
        pcre2_set_match_limit(context, MATCH_LIMIT);
        result = pcre2_match(rule->pattern, subject.data, subject.length, 0, 0, data, context);
    }
    if (result > 0) {
        expand(rule, subject, pcre2_get_ovector_pointer(data), name);
    }
    pcre2_match_context_free(context);
    pcre2_match_data_free(data);
    return result;
}

/* A rule that cannot be decided ends the search: a later one might give another identity. */
bool principal_rules_apply(const struct principal_rules *rules, struct view subject,
                           struct buffer *name)
{
    assert(name->length == 0 && subject.data != NULL);
    int result = PCRE2_ERROR_NOMATCH;
    for (int i = 0; i < rules->count && result == PCRE2_ERROR_NOMATCH; i++) {
        result = apply_rule(&rules->items[i], subject, name);
    }
    return result > 0 && name->length <= PRINCIPAL_MAX_BYTES;
}

void principal_rules_free(struct principal_rules *rules)
{
    for (int i = 0; rules != NULL && i < rules->count; i++) {
        pcre2_code_free(rules->items[i].pattern);
        free(rules->items[i].replacement);
    }
    free(rules);
}
