/* Confluent matches with java.util.regex, so a pattern that Java takes has Java's meaning. Any
 * other is read by PCRE2, with the options that bring it close to ECMAScript.
 *
 * Backtracking needs memory for each repetition of a group. Where it reaches a limit, PCRE2's
 * automaton takes over, which reads the text once and needs none. */
#include "schema/json/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8

#include <assert.h>
#include <pcre2.h>
#include <string.h>

#include "base/min_max.h"
#include "base/regex/java_syntax.h"
#include "schema/util/doc.h"

enum { MATCH_LIMIT = 10000, MATCH_HEAP_KIB = 1024, COMPILE_STEPS = 200, STEPS_PER_BYTE = 8 };
/* A match that ends within QUICK_LIMIT and STEPS_PER_BYTE costs the task less than a longer one. */
enum { QUICK_LIMIT = 32, QUICK_STEPS = 4, LONG_STEPS = 200 };

/* The automaton visits the pattern's items; several visits cost as much as one step. */
enum { VISITS_PER_BYTE = 64, VISITS_PER_STEP = 8, WORKSPACE_INTS = 1024 };

struct compiled {
    pcre2_code *code;      /* in the task's memory; null: the pattern is invalid */
    pcre2_code *automaton; /* the same with callouts, from its first use on */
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

static pcre2_code *compile_any(struct task *task, const char *pattern, uint32_t options)
{
    task_step(task, COMPILE_STEPS + strlen(pattern) * STEPS_PER_BYTE);
    pcre2_code *code = NULL;
    size_t before = task->arena.used_bytes;
    struct buffer translated = {0};
    if (regex_translate(view_text(pattern), &translated) == NULL) {
        code = compile(task, buffer_view(&translated), options);
    }
    buffer_free(&translated);
    if (code == NULL) {
        code = compile(task, view_text(pattern),
                       options | PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C);
    }
    task_charge(task, task->arena.used_bytes - before);
    return code;
}

static struct compiled *compiled_of(struct task *task, const char *pattern)
{
    task->patterns = task->patterns != NULL ? task->patterns : TASK_NEW(task, struct dict);
    struct compiled *compiled = dict_get(task, task->patterns, pattern);
    if (compiled == NULL) {
        compiled = TASK_NEW(task, struct compiled);
        compiled->code = compile_any(task, pattern, 0);
        dict_add(task, task->patterns, task_copy(task, pattern, strlen(pattern)), compiled);
    }
    return compiled;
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

/* The automaton gives an atomic group its longest match, where backtracking gives it its first. */
static bool may_be_atomic(const char *pattern)
{
    static const char *const signs[] = {"(?>", "(*", "*+", "++", "?+", "}+"};
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        if (strstr(pattern, signs[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static int count_visit(pcre2_callout_block *block, void *context)
{
    size_t *left = context;
    (void)block;
    if (*left == 0) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    --*left;
    return 0;
}

/* Negative and not PCRE2_ERROR_NOMATCH also for what it cannot do, such as a backreference. Its own
 * limit counts only lookarounds, and not their length, so the callouts bound the work. */
static int run_automaton(struct task *task, const pcre2_code *code, struct view text)
{
    int workspace[WORKSPACE_INTS];
    size_t allowed = min_u64(MATCH_LIMIT + text.length * VISITS_PER_BYTE,
                             (size_t)TASK_MAX_STEPS * VISITS_PER_STEP);
    size_t left = allowed;
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    assert(data != NULL && limits != NULL);
    pcre2_set_match_limit(limits, UINT32_MAX);
    pcre2_set_heap_limit(limits, MATCH_HEAP_KIB);
    pcre2_set_callout(limits, count_visit, &left);
    int result = pcre2_dfa_match(code, text.data, text.length, 0, 0, data, limits, workspace,
                                 WORKSPACE_INTS);
    pcre2_match_context_free(limits);
    pcre2_match_data_free(data);
    task_step(task, (allowed - left) / VISITS_PER_STEP);
    return result;
}

enum pattern_result pattern_search(struct task *task, const char *pattern, const char *text)
{
    struct compiled *compiled = compiled_of(task, pattern);
    const pcre2_code *code = compiled->code;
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
    if (result != PCRE2_ERROR_MATCHLIMIT && result != PCRE2_ERROR_HEAPLIMIT) {
        return result >= 0 ? PATTERN_FOUND : PATTERN_NOT_FOUND;
    }
    if (compiled->automaton == NULL && !may_be_atomic(pattern)) {
        compiled->automaton =
            compile_any(task, pattern, PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS);
    }
    if (compiled->automaton != NULL) {
        result = run_automaton(task, compiled->automaton, bytes);
    }
    if (result < 0 && result != PCRE2_ERROR_NOMATCH) {
        task_fail(task, TASK_LIMIT, "The pattern '%.200s' needs more than %zu steps", pattern,
                  max_steps);
    }
    return result >= 0 ? PATTERN_FOUND : PATTERN_NOT_FOUND;
}
