/* Whole-name matching with PCRE2. Its default match limit bounds backtracking. */
#include "client/util/pattern.h"

#include <assert.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "security/java/regex.h"

enum { JAVA_HEAP_KIB = 1024 };

const char *pattern_of_topic_filter(struct arena *arena, const char *filter)
{
    assert(filter != NULL);
    filter = text_trim(arena, filter);
    char *expression = ARRAY_NEW(arena, (int32_t)strlen(filter) + 1, char);
    size_t length = 0;
    for (const char *at = filter; *at != '\0'; at++) {
        if (*at != ' ') {
            expression[length++] = *at == ',' ? '|' : *at;
        }
    }
    while (length > 0 && strchr("\"'", expression[length - 1]) != NULL) {
        expression[--length] = '\0';
    }
    return expression + strspn(expression, "\"'");
}

static const char *reason_of(struct arena *arena, int code)
{
    PCRE2_UCHAR reason[256] = "";
    pcre2_get_error_message(code, reason, sizeof reason);
    return text_of(arena, view_text((const char *)reason));
}

static const char *describe(struct arena *arena, const char *expression, int code)
{
    return text_format(arena, "%s is an invalid regex: %s.", expression, reason_of(arena, code));
}

const char *pattern_check_subscription(struct arena *arena, const char *expression)
{
    int code;
    PCRE2_SIZE offset;
    pcre2_code *pattern =
        pcre2_compile((PCRE2_SPTR)expression, PCRE2_ZERO_TERMINATED, 0, &code, &offset, NULL);
    if (pattern == NULL) {
        return reason_of(arena, code);
    }
    uint32_t backreferences = 0;
    code = pcre2_pattern_info(pattern, PCRE2_INFO_BACKREFMAX, &backreferences);
    assert(code == 0);
    pcre2_code_free(pattern);
    for (const char *at = expression; *at != '\0'; at += at[0] == '\\' && at[1] != '\0' ? 2 : 1) {
        if (text_starts_with(at, "(?=") || text_starts_with(at, "(?!") ||
            text_starts_with(at, "(?<=") || text_starts_with(at, "(?<!")) {
            return "invalid or unsupported Perl syntax";
        }
    }
    return backreferences > 0 ? "invalid escape sequence" : NULL;
}

const char *pattern_select(struct arena *arena, const char *expression, struct strings names,
                           struct strings *matches)
{
    assert(expression != NULL);
    int code;
    PCRE2_SIZE offset;
    pcre2_code *pattern = pcre2_compile((PCRE2_SPTR)expression, PCRE2_ZERO_TERMINATED,
                                        PCRE2_ANCHORED | PCRE2_ENDANCHORED, &code, &offset, NULL);
    *matches = (struct strings){0};
    if (pattern == NULL) {
        return describe(arena, expression, code);
    }
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    assert(data != NULL);
    const char *error = NULL;
    for (int32_t i = 0; i < names.count && error == NULL; i++) {
        code = pcre2_match(pattern, (PCRE2_SPTR)names.items[i], PCRE2_ZERO_TERMINATED, 0, 0, data,
                           NULL);
        if (code >= 0) {
            strings_add(arena, matches, names.items[i]);
        } else if (code != PCRE2_ERROR_NOMATCH) {
            error = describe(arena, expression, code);
        }
    }
    pcre2_match_data_free(data);
    pcre2_code_free(pattern);
    return error;
}

const char *pattern_select_java(struct arena *arena, const char *expression, uint32_t max_steps,
                                struct strings names, struct strings *matches)
{
    struct security_failure failure;
    struct java_regex *regex = java_regex_new(view_text(expression), &failure);
    *matches = (struct strings){0};
    if (regex == NULL) {
        return text_format(arena, "%s is an invalid regex: %s.", expression, failure.text);
    }
    java_regex_limit(regex, max_steps, JAVA_HEAP_KIB);
    const char *error = NULL;
    for (int32_t i = 0; i < names.count && error == NULL; i++) {
        enum java_match result = java_regex_matches(regex, view_text(names.items[i]));
        if (result == JAVA_MATCH) {
            strings_add(arena, matches, names.items[i]);
        } else if (result == JAVA_MATCH_FAILED) {
            error =
                text_format(arena, "The regex %s needs more than %u steps or %d KiB for a name.",
                            expression, max_steps, JAVA_HEAP_KIB);
        }
    }
    java_regex_free(regex);
    return error;
}
