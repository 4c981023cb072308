/* The node's table of problems. Code that retries, rejects or drops because of a lasting cause
 * reports that cause here, and the report is its log line. Readiness, the findings and their metric
 * come from the table.
 *
 * Each kind has a section in problems.ini, with its remedy, its times and its effect. A report
 * gives only the cause, in whole sentences, and no secret. It needs no rate limit of its own.
 *
 * The table belongs to the process, like the log. All functions are safe from every thread, and
 * call nothing of their callers. */
#ifndef OTTLA_IO_PROBLEMS_H
#define OTTLA_IO_PROBLEMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "io/problem_kinds.h"

/* What a report is about. The owner, the subject and the number identify it within its kind. */
struct problem_about {
    const void *owner;   /* the object whose end also ends the problem; null for a note */
    struct view subject; /* a short name. Of several problems with one name, the first is listed. */
    /* A reader must be allowed to describe those that the report names. Null: none. */
    struct view topic;
    struct view group;
    struct view transactional_id;
    int64_t number;
    int64_t lasted_ms;  /* before its first report */
    const char *remedy; /* a constant for this cause; null: that of the kind */
};

#define ABOUT(...) ((struct problem_about){__VA_ARGS__})
#define PROBLEM_FORMAT __attribute__((format(printf, 3, 4)))

/* A state, such as a failed attempt that will be retried. It lasts until problem_clear or
 * problems_release. A full kind takes no further subject, so report it again at each attempt. */
void problem_hold(enum problem_kind kind, struct problem_about about, const char *format,
                  ...) PROBLEM_FORMAT;

/* An event that may repeat, such as a rejected connection. It ends after the kind's quiet time. */
void problem_note(enum problem_kind kind, struct problem_about about, const char *format,
                  ...) PROBLEM_FORMAT;

/* Ends such an event before its time. Returns whether its subject has others of this kind. */
bool problem_end_note(enum problem_kind kind, struct problem_about about);

/* A state that its owner looks for in passes. The first report of a pass counts. */
void problem_find(enum problem_kind kind, struct problem_about about, const char *format,
                  ...) PROBLEM_FORMAT;

/* Ends what the owner has not found again since its last call. */
void problems_end_pass(const void *owner);

/* Ends the owner's problems of this kind. Without any, it costs one atomic load. One that is held
 * again within a second keeps its start, and is not logged again. */
void problem_clear(enum problem_kind kind, const void *owner);

/* The same for all kinds, before the owner is freed. */
void problems_release(const void *owner);

/* Whether a problem of this kind is held. It takes no lock, like the next. */
bool problem_is_held(enum problem_kind kind);

/* The reason of the first held kind with this effect, or null. */
const char *problems_reason(enum problem_effect effect);

struct problem {
    const struct problem_row *row;
    struct problem_about about;
    struct view cause;
    int64_t since_ms; /* of the wall clock */
};

/* Copies of the listed problems: the errors first, then by kind and by age. The arena must have
 * room. */
struct problem *problems_list(struct arena *arena, int32_t *count);

/* Empties the table. */
void problems_reset(void);

struct problem_table;

/* For a simulator, whose nodes share a process: all calls use `*slot` from now on, which is made if
 * it is null. */
void problems_use(struct problem_table **slot);

struct time_span {
    char text[32];
};

/* A duration in words, such as "3 min". */
struct time_span time_span_of(double ms);

#endif
