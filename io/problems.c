/* A report is logged when it is the first of its subject or has another cause, and again after
 * REPEAT_MS. Causes that differ only in their digits are the same. A kind without a part of its own
 * is logged when it is listed, and then daily. Lines are written outside the lock. */
#include "io/problems.h"

#include <assert.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"

enum { CAUSE_BYTES = 768, GRACE_MS = 1000, REPEAT_MS = 60000, DAY_MS = 24 * 3600 * 1000 };

enum mode { MODE_HOLD, MODE_NOTE, MODE_FIND, MODE_CLEARED };

/* Times are monotonic. */
struct entry {
    struct entry *next;
    struct problem problem;
    struct arena texts;
    enum mode mode;
    bool is_found; /* in its owner's current pass */
    int seconds;   /* with a report, up to PROBLEM_MIN_NOTES */
    uint64_t first_ms;
    uint64_t last_ms;      /* of the last report that counted as a second */
    uint64_t end_ms;       /* UINT64_MAX while it is held */
    uint64_t next_line_ms; /* 0: it has had no line */
    uint64_t logged_cause;
};

struct kind_state {
    struct entry *entries; /* oldest first */
    atomic_int held;
    int lines; /* in the period that ends at: */
    uint64_t period_end_ms;
};

struct problem_table {
    struct kind_state kinds[PROBLEM_KINDS];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct problem_table own_table;
static struct kind_state *table = own_table.kinds;

void problems_use(struct problem_table **slot)
{
    if (*slot == NULL) {
        *slot = memory_new_zero(1, sizeof **slot);
    }
    table = (*slot)->kinds;
}

struct time_span time_span_of(double ms)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"days", DAY_MS}, {"hours", 3600000}, {"min", 60000}, {"s", 1000}};
    size_t unit = 0;
    while (unit + 1 < sizeof units / sizeof units[0] && ms < 2 * units[unit].ms) {
        unit++;
    }
    struct time_span span;
    (void)snprintf(span.text, sizeof span.text, "%.0f %s", ms / units[unit].ms, units[unit].name);
    return span;
}

static bool is_held(const struct entry *entry)
{
    return entry->end_ms == UINT64_MAX;
}

static void set_end(struct kind_state *state, struct entry *entry, uint64_t end_ms)
{
    atomic_fetch_add(&state->held, (end_ms == UINT64_MAX) - is_held(entry));
    entry->end_ms = end_ms;
}

static void remove_ended(struct kind_state *state, uint64_t now_ms)
{
    for (struct entry **at = &state->entries; *at != NULL;) {
        struct entry *entry = *at;
        if (entry->end_ms > now_ms) {
            at = &entry->next;
            continue;
        }
        *at = entry->next;
        set_end(state, entry, 0);
        arena_free(&entry->texts);
        free(entry);
    }
}

static struct problem copy_of(struct problem problem, struct arena *arena)
{
    problem.about.subject = arena_copy(arena, problem.about.subject);
    problem.about.topic = arena_copy(arena, problem.about.topic);
    problem.about.group = arena_copy(arena, problem.about.group);
    problem.about.transactional_id = arena_copy(arena, problem.about.transactional_id);
    problem.cause = arena_copy(arena, problem.cause);
    return problem;
}

/* Null if the kind has no room. */
static struct entry *entry_for(struct kind_state *state, const struct problem_about *about,
                               uint64_t now_ms)
{
    int count = 0;
    struct entry **at = &state->entries;
    for (; *at != NULL; at = &(*at)->next, count++) {
        const struct problem_about *known = &(*at)->problem.about;
        if (known->owner == about->owner && known->number == about->number &&
            view_equal(known->subject, about->subject)) {
            return *at;
        }
    }
    if (count < PROBLEM_MAX_SUBJECTS) {
        *at = memory_new_zero(1, sizeof **at);
        (*at)->problem.since_ms = clock_wall_ms() - about->lasted_ms;
        (*at)->first_ms = now_ms;
        arena_init(&(*at)->texts, SIZE_MAX / 2);
    }
    return *at;
}

static void update(struct entry *entry, struct problem problem, uint64_t now_ms)
{
    if (entry->seconds == 0 || now_ms >= entry->last_ms + 1000) {
        entry->seconds += entry->seconds < PROBLEM_MIN_NOTES;
        entry->last_ms = now_ms;
    }
    if (entry->problem.row == NULL || !view_equal(entry->problem.cause, problem.cause)) {
        problem.since_ms = entry->problem.since_ms;
        arena_free(&entry->texts);
        arena_init(&entry->texts, SIZE_MAX / 2);
        entry->problem = copy_of(problem, &entry->texts);
    }
}

/* A few events, as in a rolling restart, are no lasting cause. */
static bool has_lasted(const struct entry *entry, uint64_t now_ms)
{
    uint64_t wait_ms = entry->problem.row->wait_ms;
    if (entry->mode == MODE_NOTE && wait_ms > 0) {
        return entry->seconds == PROBLEM_MIN_NOTES && entry->last_ms - entry->first_ms >= wait_ms;
    }
    return entry->mode != MODE_CLEARED && now_ms - entry->first_ms >= wait_ms;
}

static uint64_t hash_of_words(struct view cause)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < cause.length; i++) {
        if (cause.data[i] < '0' || cause.data[i] > '9') {
            hash = hash * 131 + cause.data[i];
        }
    }
    return hash;
}

static bool take_line(struct kind_state *state, uint64_t now_ms)
{
    if (now_ms >= state->period_end_ms) {
        state->period_end_ms = now_ms + REPEAT_MS;
        state->lines = 0;
    }
    bool has_room = state->lines < PROBLEM_MAX_LINES;
    state->lines += has_room;
    return has_room;
}

static bool take_line_of(struct kind_state *state, struct entry *entry, uint64_t now_ms)
{
    const struct problem_row *row = entry->problem.row;
    uint64_t cause = row->part != NULL ? hash_of_words(entry->problem.cause) : 0;
    bool is_ripe = row->part != NULL ? now_ms - entry->first_ms >= row->log_after_ms
                                     : has_lasted(entry, now_ms);
    if (!is_ripe || (now_ms < entry->next_line_ms && cause == entry->logged_cause) ||
        !take_line(state, now_ms)) {
        return false;
    }
    entry->logged_cause = cause;
    entry->next_line_ms = now_ms + (row->part != NULL ? REPEAT_MS : DAY_MS);
    return true;
}

/* Returns whether to log it. */
static bool record(struct kind_state *state, enum mode mode, struct problem problem)
{
    uint64_t now_ms = clock_monotonic_ms();
    remove_ended(state, now_ms);
    struct entry *entry = entry_for(state, &problem.about, now_ms);
    if (entry == NULL) {
        return problem.row->part != NULL && problem.row->log_after_ms == 0 &&
               take_line(state, now_ms);
    }
    if (entry->is_found) {
        return false;
    }
    entry->mode = mode;
    entry->is_found = mode == MODE_FIND;
    set_end(state, entry, mode == MODE_NOTE ? now_ms + problem.row->quiet_ms : UINT64_MAX);
    update(entry, problem, now_ms);
    return take_line_of(state, entry, now_ms);
}

__attribute__((format(printf, 4, 0))) static void report(enum problem_kind kind, enum mode mode,
                                                         const struct problem_about *about,
                                                         const char *format, va_list arguments)
{
    assert(kind < PROBLEM_KINDS && (mode == MODE_NOTE || about->owner != NULL));
    const struct problem_row *row = &problem_rows[kind];
    char cause[CAUSE_BYTES];
    (void)vsnprintf(cause, sizeof cause, format, arguments);
    struct problem problem = {row, *about, view_text(cause)};
    const char *remedy = problem.about.remedy = about->remedy != NULL ? about->remedy : row->remedy;
    pthread_mutex_lock(&lock);
    bool is_logged = record(&table[kind], mode, problem);
    pthread_mutex_unlock(&lock);
    if (is_logged && row->part != NULL) {
        log_at(row->log_level, row->part, "%s %s", cause, remedy);
    } else if (is_logged) {
        log_warn("doctor", "New or lasting finding (%s): %s %s", row->check, cause, remedy);
    }
}

void problem_hold(enum problem_kind kind, struct problem_about about, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report(kind, MODE_HOLD, &about, format, arguments);
    va_end(arguments);
}

void problem_note(enum problem_kind kind, struct problem_about about, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report(kind, MODE_NOTE, &about, format, arguments);
    va_end(arguments);
}

bool problem_end_note(enum problem_kind kind, struct problem_about about)
{
    bool has_others = false;
    pthread_mutex_lock(&lock);
    uint64_t now_ms = clock_monotonic_ms();
    for (struct entry *entry = table[kind].entries; entry != NULL; entry = entry->next) {
        if (entry->mode != MODE_NOTE || !view_equal(entry->problem.about.subject, about.subject)) {
            continue;
        }
        if (entry->problem.about.number == about.number) {
            set_end(&table[kind], entry, 0);
        }
        has_others |= entry->end_ms > now_ms;
    }
    pthread_mutex_unlock(&lock);
    return has_others;
}

void problem_find(enum problem_kind kind, struct problem_about about, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report(kind, MODE_FIND, &about, format, arguments);
    va_end(arguments);
}

bool problem_is_held(enum problem_kind kind)
{
    assert(kind < PROBLEM_KINDS);
    return atomic_load_explicit(&table[kind].held, memory_order_relaxed) > 0;
}

static void clear(enum problem_kind kind, const void *owner, bool is_pass)
{
    if (!problem_is_held(kind)) {
        return;
    }
    struct buffer ended = {0};
    pthread_mutex_lock(&lock);
    uint64_t now_ms = clock_monotonic_ms();
    for (struct entry *entry = table[kind].entries; entry != NULL; entry = entry->next) {
        if (!is_held(entry) || entry->problem.about.owner != owner) {
            continue;
        }
        bool stays = is_pass && (entry->is_found || entry->mode != MODE_FIND);
        entry->is_found = false;
        if (stays) {
            continue;
        }
        if (is_pass && has_lasted(entry, now_ms)) {
            const struct view subject = entry->problem.about.subject;
            buffer_append(&ended, ", ", ended.length > 0 ? 2 : 0);
            buffer_append(&ended, subject.data, subject.length);
        }
        entry->mode = MODE_CLEARED;
        set_end(&table[kind], entry, now_ms + GRACE_MS);
    }
    pthread_mutex_unlock(&lock);
    if (ended.length > 0) {
        log_info("doctor", "The finding (%s) about %.*s has ended.", problem_rows[kind].check,
                 VIEW_PRINT(buffer_view(&ended)));
    }
    buffer_free(&ended);
}

void problem_clear(enum problem_kind kind, const void *owner)
{
    clear(kind, owner, false);
}

void problems_release(const void *owner)
{
    for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
        clear(kind, owner, false);
    }
}

void problems_end_pass(const void *owner)
{
    for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
        clear(kind, owner, true);
    }
}

const char *problems_reason(enum problem_effect effect)
{
    for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
        if (problem_rows[kind].effect == effect && problem_is_held(kind)) {
            return problem_rows[kind].reason;
        }
    }
    return NULL;
}

static bool is_listed(const struct kind_state *state, const struct entry *entry, uint64_t now_ms)
{
    for (const struct entry *earlier = state->entries; earlier != entry; earlier = earlier->next) {
        if (has_lasted(earlier, now_ms) &&
            view_equal(earlier->problem.about.subject, entry->problem.about.subject)) {
            return false;
        }
    }
    return has_lasted(entry, now_ms);
}

static bool is_symptom(const struct problem_row *row)
{
    for (int i = 0; i < row->cause_count; i++) {
        if (problem_is_held(row->causes[i])) {
            return true;
        }
    }
    return false;
}

struct problem *problems_list(struct arena *arena, int32_t *count)
{
    size_t room = 1;
    pthread_mutex_lock(&lock);
    uint64_t now_ms = clock_monotonic_ms();
    for (int kind = 0; kind < PROBLEM_KINDS; kind++) {
        remove_ended(&table[kind], now_ms);
        for (const struct entry *at = table[kind].entries; at != NULL; at = at->next) {
            room++;
        }
    }
    struct problem *copies = arena_require(arena, room, sizeof *copies);
    *count = 0;
    for (int errors = 1; errors >= 0; errors--) {
        for (int kind = 0; kind < PROBLEM_KINDS; kind++) {
            if (problem_rows[kind].is_error != errors || is_symptom(&problem_rows[kind])) {
                continue;
            }
            for (const struct entry *at = table[kind].entries; at != NULL; at = at->next) {
                if (is_listed(&table[kind], at, now_ms)) {
                    copies[(*count)++] = copy_of(at->problem, arena);
                }
            }
        }
    }
    pthread_mutex_unlock(&lock);
    return copies;
}

void problems_reset(void)
{
    pthread_mutex_lock(&lock);
    for (int kind = 0; kind < PROBLEM_KINDS; kind++) {
        remove_ended(&table[kind], UINT64_MAX);
        table[kind].period_end_ms = 0;
    }
    pthread_mutex_unlock(&lock);
}
