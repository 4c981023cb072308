/* Each match may take steps in proportion to the id's length, so a listing takes linear time. */
#include "broker/coordinator/common/pattern.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/memory.h"

enum { STEPS_PER_ID = 2000, STEPS_PER_BYTE = 50, HEAP_LIMIT_KIB = 16 * 1024 };

struct id_pattern {
    pcre2_code *code;
    pcre2_match_data *data;
    pcre2_match_context *context;
};

static bool starts_with(struct view text, size_t at, const char *prefix)
{
    return text.length - at >= strlen(prefix) &&
           memcmp(text.data + at, prefix, strlen(prefix)) == 0;
}

/* Lookaround, atomic groups, possessive quantifiers and PCRE2's verbs. */
static bool has_foreign_syntax(struct view expression)
{
    static const char *const foreign[] = {"(?=", "(?!", "(?<=", "(?<!", "(?>",
                                          "(*",  "++",  "*+",   "?+"};
    bool is_in_class = false;
    for (size_t at = 0; at < expression.length; at += expression.data[at] == '\\' ? 2 : 1) {
        is_in_class = expression.data[at] == '[' || (is_in_class && expression.data[at] != ']');
        for (size_t i = 0; i < sizeof foreign / sizeof *foreign && !is_in_class; i++) {
            if (starts_with(expression, at, foreign[i])) {
                return true;
            }
        }
    }
    return false;
}

struct id_pattern *id_pattern_new(struct view expression)
{
    assert(expression.data != NULL);
    if (expression.length > ID_PATTERN_LONGEST || has_foreign_syntax(expression)) {
        return NULL;
    }
    int error;
    PCRE2_SIZE offset;
    uint32_t backreferences = 0;
    struct id_pattern *pattern = memory_new_zero(1, sizeof *pattern);
    pattern->code =
        pcre2_compile(expression.data, expression.length,
                      PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF | PCRE2_MATCH_INVALID_UTF,
                      &error, &offset, NULL);
    pattern->data = pcre2_match_data_create(1, NULL);
    pattern->context = pcre2_match_context_create(NULL);
    if (pattern->code == NULL || pattern->data == NULL || pattern->context == NULL ||
        pcre2_pattern_info(pattern->code, PCRE2_INFO_BACKREFMAX, &backreferences) != 0 ||
        backreferences > 0) {
        id_pattern_free(pattern);
        return NULL;
    }
    pcre2_set_heap_limit(pattern->context, HEAP_LIMIT_KIB);
    return pattern;
}

enum status id_pattern_match(struct id_pattern *pattern, struct view id)
{
    assert(id.data != NULL && id.length <= INT16_MAX);
    pcre2_set_match_limit(pattern->context, STEPS_PER_ID + STEPS_PER_BYTE * (uint32_t)id.length);
    int result =
        pcre2_match(pattern->code, id.data, id.length, 0, 0, pattern->data, pattern->context);
    if (result == PCRE2_ERROR_NOMATCH) {
        return STATUS_NOT_FOUND;
    }
    return result >= 0 ? STATUS_OK : STATUS_LIMIT;
}

void id_pattern_free(struct id_pattern *pattern)
{
    if (pattern != NULL) {
        pcre2_match_context_free(pattern->context);
        pcre2_match_data_free(pattern->data);
        pcre2_code_free(pattern->code);
        free(pattern);
    }
}
