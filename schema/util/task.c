/* The limits of a task, and its non-local exit. */
#include "schema/util/task.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

void task_init(struct task *task)
{
    *task = (struct task){0};
    arena_init(&task->arena, TASK_MAX_BYTES);
}

void task_free(struct task *task)
{
    assert(task->handler == NULL);
    if (task->meter != NULL) {
        task->meter->bytes -= task->charged_bytes;
    }
    task->charged_bytes = 0;
    task->patterns = NULL;
    arena_free(&task->arena);
    task->steps = 0;
}

bool task_try(struct task *task, void (*run)(struct task *task, void *context), void *context)
{
    jmp_buf handler;
    jmp_buf *outer = task->handler;
    int depth = task->depth;
    task->handler = &handler;
    if (setjmp(handler) == 0) {
        run(task, context);
        assert(task->depth == depth);
        task->code = 0;
    }
    task->handler = outer;
    task->depth = depth;
    return task->code == 0;
}

void task_scoped(struct task *task, void (*run)(struct task *scope, void *context), void *context)
{
    struct task scope;
    jmp_buf *handler = task->handler;
    task_init(&scope);
    scope.meter = task->meter;
    scope.steps = task->steps;
    scope.depth = task->depth;
    task->handler = NULL; /* a failure of the outer task would leak the scope */
    bool is_done = task_try(&scope, run, context);
    task->handler = handler;
    task->steps = scope.steps;
    task_free(&scope);
    if (!is_done) {
        task_fail(task, scope.code, "%s", scope.message);
    }
}

void task_fail(struct task *task, int code, const char *format, ...)
{
    va_list arguments;
    assert(task->handler != NULL && code != 0);
    va_start(arguments, format);
    vsnprintf(task->message, sizeof task->message, format, arguments);
    va_end(arguments);
    task->code = code;
    longjmp(*task->handler, 1);
}

void task_step(struct task *task, size_t steps)
{
    task->steps += steps;
    if (task->steps > TASK_MAX_STEPS) {
        task_fail(task, TASK_LIMIT, "The work needs more than %d steps", TASK_MAX_STEPS);
    }
}

void task_charge(struct task *task, size_t bytes)
{
    struct task_meter *meter = task->meter;
    if (meter == NULL) {
        return;
    }
    if (bytes > meter->max_bytes - meter->bytes && bytes <= TASK_MAX_BYTES &&
        meter->raise != NULL) {
        meter->raise(task, meter->bytes + bytes);
    }
    if (bytes > meter->max_bytes - meter->bytes) {
        meter->is_exceeded = true;
        task_fail(task, TASK_LIMIT, "The work needs more memory than it has reserved");
    }
    meter->bytes += bytes;
    task->charged_bytes += bytes;
}

void task_enter(struct task *task)
{
    task_step(task, 1);
    if (++task->depth > TASK_MAX_DEPTH) {
        task_fail(task, TASK_LIMIT, "Types refer to each other more than %d levels deep",
                  TASK_MAX_DEPTH);
    }
}

void task_leave(struct task *task)
{
    assert(task->depth > 0);
    task->depth--;
}

void *task_take(struct task *task, size_t count, size_t size)
{
    task_charge(task, count * size); /* the arena rejects a product that overflows */
    void *memory = arena_take(&task->arena, count, size);
    if (memory == NULL) {
        task_fail(task, TASK_LIMIT, "The work needs more than %zu KiB of memory",
                  task->arena.limit_bytes >> 10);
    }
    task_step(task, 1 + count * size / 256);
    return memory;
}

char *task_copy(struct task *task, const void *bytes, size_t length)
{
    assert(bytes != NULL);
    return memcpy(task_take(task, length + 1, 1), bytes, length);
}

char *task_vformat(struct task *task, const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    assert(format != NULL);
    int length = vsnprintf(NULL, 0, format, again);
    va_end(again);
    assert(length >= 0);
    char *text = task_take(task, (size_t)length + 1, 1);
    vsnprintf(text, (size_t)length + 1, format, arguments);
    return text;
}

char *task_format(struct task *task, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = task_vformat(task, format, arguments);
    va_end(arguments);
    return text;
}
