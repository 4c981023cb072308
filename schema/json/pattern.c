/* PCRE2, with the options that bring it close to ECMAScript. */
#include "schema/json/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8

#include <assert.h>
#include <pcre2.h>
#include <string.h>

#include "schema/util/doc.h"

enum { MATCH_LIMIT = 10000, MATCH_HEAP_KIB = 1024, MATCH_STEPS = 200, STEPS_PER_BYTE = 8 };

/* The pattern is anchored behind a lazy prefix, so that one match limit covers all offsets. */
enum pattern_result pattern_search(struct task *task, const char *pattern, const char *text)
{
    int error;
    PCRE2_SIZE offset;
    struct view bytes = doc_text_bytes(task, text);
    size_t max_steps = MATCH_LIMIT + bytes.length * STEPS_PER_BYTE;
    task_step(task, MATCH_STEPS + strlen(pattern) + bytes.length * STEPS_PER_BYTE);
    const char *whole = task_format(task, "(?s:.*?)(?:%s)", pattern);
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)whole, PCRE2_ZERO_TERMINATED,
                                     PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_ANCHORED |
                                         PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C,
                                     &error, &offset, NULL);
    if (code == NULL) {
        return PATTERN_INVALID;
    }
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    assert(data != NULL && limits != NULL);
    pcre2_set_match_limit(limits, (uint32_t)max_steps);
    pcre2_set_heap_limit(limits, MATCH_HEAP_KIB);
    int result = pcre2_match(code, bytes.data, bytes.length, 0, 0, data, limits);
    pcre2_match_context_free(limits);
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    if (result == PCRE2_ERROR_MATCHLIMIT || result == PCRE2_ERROR_HEAPLIMIT) {
        task_fail(task, TASK_LIMIT, "The pattern '%.200s' needs more than %zu steps", pattern,
                  max_steps);
    }
    return result >= 0 ? PATTERN_FOUND : PATTERN_NOT_FOUND;
}
