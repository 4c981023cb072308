/* The grammar and the results are those of Kafka's SslPrincipalMapper. */
#include "broker/security/principal_rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "security/java/regex.h"

_Static_assert((int)PRINCIPAL_MAX_BYTES == (int)JAVA_REGEX_RESULT_MAX_BYTES, "one bound");

struct rule {
    struct java_regex *pattern; /* null: DEFAULT */
    char *replacement;
    char letter_case; /* 'L', 'U' or 0 */
};

struct principal_rules {
    int count;
    struct rule items[];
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

/* Kafka escapes a '$' before a number that no group has. It inserts each backslash at the position
 * in the original text, which this repeats so that the names are the same. */
static char *escape_unknown_groups(struct view text, uint32_t group_count)
{
    char *result = memory_new_zero(2 * text.length + 1, 1);
    size_t length = text.length;
    memcpy(result, text.data, length);
    for (size_t at = 0; at + 1 < text.length && group_count > 0; at++) {
        uint8_t digit = text.data[at + 1];
        if (text.data[at] == '$' && isdigit(digit) && (uint32_t)(digit - '0') > group_count) {
            memmove(result + at + 1, result + at, length++ - at);
            result[at] = '\\';
        }
    }
    assert(length <= 2 * text.length);
    return result;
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
    if (take_word(text, "L") || take_word(text, "U")) {
        rule->letter_case = (char)text->data[-1];
    }
    rule->pattern = java_regex_new(pattern, failure);
    if (rule->pattern == NULL) {
        return security_fail(failure, "its pattern is invalid: %s", failure->text);
    }
    rule->replacement = escape_unknown_groups(replacement, java_regex_group_count(rule->pattern));
    return true;
}

static void skip_separators(struct view *text)
{
    do {
        skip_spaces(text);
    } while (take_word(text, ","));
}

struct principal_rules *principal_rules_new(struct view text, struct security_failure *failure)
{
    assert(text.data != NULL);
    size_t capacity = text.length / strlen("RULE://") + 1;
    struct principal_rules *rules =
        memory_new_zero(1, sizeof *rules + capacity * sizeof *rules->items);
    bool is_valid = true;
    skip_separators(&text);
    while (is_valid && text.length > 0) {
        assert((size_t)rules->count < capacity);
        is_valid = rules->count < PRINCIPAL_RULES_MAX
                       ? read_rule(&text, &rules->items[rules->count++], failure)
                       : security_fail(failure, "more rules follow than the limit allows");
        skip_spaces(&text);
        is_valid = is_valid && (text.length == 0 || take_word(&text, ",") ||
                                security_fail(failure, "a comma must follow it"));
        skip_separators(&text);
    }
    if (!is_valid) {
        security_fail(failure, "rule %d: %s", rules->count, failure->text);
        principal_rules_free(rules);
        return NULL;
    }
    return rules;
}

/* Whether the pattern, like ".*", matches again at the end of a subject. */
static bool repeats(const struct rule *rule)
{
    assert(rule->pattern != NULL);
    const struct view subject = VIEW_LITERAL("CN=a");
    struct buffer marks = {0};
    bool is_repeated = java_regex_matches(rule->pattern, subject) == JAVA_MATCH &&
                       java_regex_replace(rule->pattern, subject, "#", true, &marks) &&
                       marks.length > 1;
    buffer_free(&marks);
    return is_repeated;
}

void principal_rules_warn(const struct principal_rules *rules, struct view key)
{
    for (int i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->items[i];
        if (rule->pattern != NULL && !java_regex_takes(rule->pattern, rule->replacement)) {
            log_warn("security",
                     "%.*s: rule %d rejects the clients that it matches, because a '$' in its "
                     "replacement names no group.",
                     VIEW_PRINT(key), i + 1);
        } else if (rule->pattern != NULL && repeats(rule)) {
            log_warn("security",
                     "%.*s: rule %d matches twice, so as in Kafka its replacement is inserted "
                     "twice. Write ^ before its pattern and $ after it.",
                     VIEW_PRINT(key), i + 1);
        }
    }
}

static enum java_match apply_rule(const struct rule *rule, struct view subject, struct buffer *name)
{
    assert(name->length == 0);
    if (rule->pattern == NULL) {
        buffer_append(name, subject.data, subject.length);
        return JAVA_MATCH;
    }
    enum java_match result = java_regex_matches(rule->pattern, subject);
    bool is_done = result != JAVA_MATCH ||
                   (java_regex_replace(rule->pattern, subject, rule->replacement, true, name) &&
                    (rule->letter_case == 0 || java_change_case(name, rule->letter_case == 'U')));
    return is_done ? result : JAVA_MATCH_FAILED;
}

/* A rule that cannot be decided ends the search: a later one might give another identity. */
bool principal_rules_apply(const struct principal_rules *rules, struct view subject,
                           struct buffer *name)
{
    assert(name->length == 0 && subject.data != NULL);
    enum java_match result = JAVA_NO_MATCH;
    for (int i = 0; i < rules->count && result == JAVA_NO_MATCH; i++) {
        result = apply_rule(&rules->items[i], subject, name);
    }
    return result == JAVA_MATCH && name->length <= PRINCIPAL_MAX_BYTES;
}

void principal_rules_free(struct principal_rules *rules)
{
    for (int i = 0; rules != NULL && i < rules->count; i++) {
        java_regex_free(rules->items[i].pattern);
        free(rules->items[i].replacement);
    }
    free(rules);
}
