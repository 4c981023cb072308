/* Confluent matches with java.util.regex, so a pattern that Java takes has Java's meaning. Any
 * other is read by PCRE2, with the options that bring it close to ECMAScript. */
#include "schema/json/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8

#include <assert.h>
#include <pcre2.h>
#include <string.h>

#include "base/regex/java_syntax.h"
#include "schema/util/doc.h"

enum { MATCH_LIMIT = 10000, MATCH_HEAP_KIB = 1024, COMPILE_STEPS = 200, STEPS_PER_BYTE = 8 };
/* A match that ends within QUICK_LIMIT and STEPS_PER_BYTE costs the task less than a longer one. */
enum { QUICK_LIMIT = 32, QUICK_STEPS = 4, LONG_STEPS = 200 };

struct compiled {
    pcre2_code *code; /* in the task's memory; null: the pattern is invalid */
};

/* It must not fail the task from within PCRE2. */
static void *take(PCRE2_SIZE bytes, void *task)
{
    return arena_take(&((struct task *)task)->arena, 1, bytes);
}

static void keep(void *memory, void *task)
{
    (void)memory;
    (void)task;
}

/* The pattern is anchored behind a lazy prefix, so that one match limit covers all offsets. */
static pcre2_code *compile(struct task *task, struct view pattern, uint32_t options)
{
    static const char prefix[] = "(?s:.*?)(?:";
    struct buffer whole = {0};
    pcre2_general_context *memory = pcre2_general_context_create(take, keep, task);
    pcre2_compile_context *context = memory != NULL ? pcre2_compile_context_create(memory) : NULL;
    int error;
    PCRE2_SIZE offset;
    buffer_append(&whole, prefix, strlen(prefix));
    buffer_append(&whole, pattern.data, pattern.length);
    buffer_append(&whole, ")", 1);
    pcre2_code *code = context != NULL ? pcre2_compile(whole.data, whole.length,
                                                       PCRE2_UTF | PCRE2_ANCHORED | options, &error,
                                                       &offset, context)
                                       : NULL;
    buffer_free(&whole);
    return code;
}

static const pcre2_code *code_of(struct task *task, const char *pattern)
{
    task->patterns = task->patterns != NULL ? task->patterns : TASK_NEW(task, struct dict);
    struct compiled *compiled = dict_get(task, task->patterns, pattern);
    if (compiled != NULL) {
        return compiled->code;
    }
    task_step(task, COMPILE_STEPS + strlen(pattern) * STEPS_PER_BYTE);
    compiled = TASK_NEW(task, struct compiled);
    size_t before = task->arena.used_bytes;
    struct buffer translated = {0};
    if (regex_translate(view_text(pattern), &translated) == NULL) {
        compiled->code = compile(task, buffer_view(&translated), 0);
    }
    buffer_free(&translated);
    if (compiled->code == NULL) {
        compiled->code = compile(task, view_text(pattern),
                                 PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C);
    }
    task_charge(task, task->arena.used_bytes - before);
    dict_add(task, task->patterns, task_copy(task, pattern, strlen(pattern)), compiled);
    return compiled->code;
}

static int match(const pcre2_code *code, struct view text, size_t max_steps)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    assert(data != NULL && limits != NULL);
    pcre2_set_match_limit(limits, (uint32_t)max_steps);
    pcre2_set_heap_limit(limits, MATCH_HEAP_KIB);
    int result = pcre2_match(code, text.data, text.length, 0, 0, data, limits);
    pcre2_match_context_free(limits);
    pcre2_match_data_free(data);
    return result;
}

enum pattern_result pattern_search(struct task *task, const char *pattern, const char *text)
{
    const pcre2_code *code = code_of(task, pattern);
    if (code == NULL) {
        return PATTERN_INVALID;
    }
    struct view bytes = doc_text_bytes(task, text);
    size_t max_steps = MATCH_LIMIT + bytes.length * STEPS_PER_BYTE;
    task_step(task, QUICK_STEPS + bytes.length);
    int result = match(code, bytes, QUICK_LIMIT + bytes.length * STEPS_PER_BYTE);
    if (result == PCRE2_ERROR_MATCHLIMIT) {
        task_step(task, LONG_STEPS + bytes.length * STEPS_PER_BYTE);
        result = match(code, bytes, max_steps);
    }
    if (result == PCRE2_ERROR_MATCHLIMIT || result == PCRE2_ERROR_HEAPLIMIT) {
        task_fail(task, TASK_LIMIT, "The pattern '%.200s' needs more than %zu steps", pattern,
                  max_steps);
    }
    return result >= 0 ? PATTERN_FOUND : PATTERN_NOT_FOUND;
}
