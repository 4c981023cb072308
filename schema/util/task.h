/* A task is one bounded piece of work on untrusted schemas. It owns all memory of that work, and
 * counts its steps and its recursion depth.
 *
 * task_fail() unwinds to the innermost task_try(). Any function that takes a task may fail in this
 * way, so code inside task_try() must hold no lock and no memory outside the task. */
#ifndef OTTLA_SCHEMA_UTIL_TASK_H
#define OTTLA_SCHEMA_UTIL_TASK_H

#include <setjmp.h>
#include <stdarg.h>

#include "base/arena.h"
#include "base/status.h"

enum {
    SCHEMA_MAX_BYTES = 1000 * 1000,
    SCHEMA_MAX_NESTING = 256,     /* of brackets in a text */
    SCHEMA_MAX_REFERENCES = 1000, /* direct and indirect */
    TASK_MAX_DEPTH = 1000,        /* through named types and references */
    TASK_MAX_STEPS = 20 * 1000 * 1000,
    TASK_MAX_BYTES = 64 * 1024 * 1024,
    TASK_MESSAGE_BYTES = 8192,
};

/* The library's failure codes. Callers may fail a task with higher ones. */
enum { TASK_INVALID = 1, TASK_LIMIT = 2 };

struct dict;
struct task;

/* A further limit on the memory of a task and its scopes together. */
struct task_meter {
    size_t max_bytes;
    size_t bytes;
    bool is_exceeded; /* stays set, also if the failure is caught */
    /* Raises max_bytes to at least that, or fails the task. May be null. */
    void (*raise)(struct task *task, size_t bytes);
};

struct task {
    struct arena arena;
    struct task_meter *meter; /* may be null */
    struct dict *patterns;    /* the compiled ones of json/pattern.h; null: none yet */
    size_t charged_bytes;
    size_t steps;
    int depth;
    jmp_buf *handler;
    int code; /* of the last failure */
    char message[TASK_MESSAGE_BYTES];
};

/* task_free releases everything that was made with the task. */
void task_init(struct task *task);
void task_free(struct task *task);

/* Calls `run`. False if it has failed; the task then has the code and the message. */
MUST_USE bool task_try(struct task *task, void (*run)(struct task *task, void *context),
                       void *context);

/* Calls `run` with memory that is released afterwards. Steps and failures count for `task`. */
void task_scoped(struct task *task, void (*run)(struct task *scope, void *context), void *context);

/* Ends the innermost task_try. */
_Noreturn void task_fail(struct task *task, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define task_reject(task, ...) task_fail((task), TASK_INVALID, __VA_ARGS__)

/* Counts work against TASK_MAX_STEPS. */
void task_step(struct task *task, size_t steps);

/* Counts memory against the meter. task_take does that by itself. */
void task_charge(struct task *task, size_t bytes);

/* Brackets one level of recursion. */
void task_enter(struct task *task);
void task_leave(struct task *task);

/* Zeroed memory. */
void *task_take(struct task *task, size_t count, size_t size) __attribute__((returns_nonnull));
#define TASK_NEW(task, type) ((type *)task_take((task), 1, sizeof(type)))

/* Strings in the task's memory. */
char *task_copy(struct task *task, const void *bytes, size_t length);
char *task_vformat(struct task *task, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));
char *task_format(struct task *task, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
