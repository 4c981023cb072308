/* A finding is logged when it is first listed, daily while it lasts, and at its end. */
#include "broker/diagnostics/findings.h"

#include <assert.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"

enum { CAUSE_BYTES = 768, DAY_MS = 24 * 3600 * 1000 };

struct entry {
    struct list_link link;
    struct node_finding finding;
    struct arena texts;
    const struct inspection *source;
    uint64_t pass;
    uint64_t first_ms;  /* monotonic, like the next */
    uint64_t logged_ms; /* 0: it is not listed yet */
};

struct finding_list {
    pthread_mutex_t lock;
    struct list entries[FINDING_CHECKS]; /* oldest first */
};

const char *finding_check_name(enum finding_check check)
{
    static const char *const names[FINDING_CHECKS] = {
        "disk",     "sync",        "offline", "diverged", "memory",      "catch-up", "flood",
        "throttle", "transaction", "group",   "hot",      "certificate", "leaders"};
    assert(check < FINDING_CHECKS);
    return names[check];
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

struct finding_list *finding_list_new(void)
{
    struct finding_list *list = memory_new_zero(1, sizeof *list);
    pthread_mutex_init(&list->lock, NULL);
    for (int check = 0; check < FINDING_CHECKS; check++) {
        list_init(&list->entries[check]);
    }
    return list;
}

static void entry_free(struct list_link *link)
{
    struct entry *entry = container_of(link, struct entry, link);
    list_remove(link);
    arena_free(&entry->texts);
    free(entry);
}

void finding_list_free(struct finding_list *list)
{
    for (int check = 0; check < FINDING_CHECKS; check++) {
        struct list_link *next;
        for (struct list_link *at = list_first(&list->entries[check]); at != NULL; at = next) {
            next = list_next(&list->entries[check], at);
            entry_free(at);
        }
    }
    pthread_mutex_destroy(&list->lock);
    free(list);
}

static struct node_finding copy_of(struct node_finding finding, struct arena *arena)
{
    finding.subject = arena_copy(arena, finding.subject);
    finding.group = arena_copy(arena, finding.group);
    finding.topic = arena_copy(arena, finding.topic);
    finding.cause = arena_copy(arena, finding.cause);
    return finding;
}

/* Null if the check has no room. */
static struct entry *entry_for(struct list *entries, const struct node_finding *finding)
{
    int count = 0;
    LIST_EACH(struct entry, entry, entries, link) {
        if (view_equal(entry->finding.subject, finding->subject)) {
            return entry;
        }
        count++;
    }
    if (count >= FINDINGS_OF_CHECK) {
        return NULL;
    }
    struct entry *added = memory_new_zero(1, sizeof *added);
    added->finding.since_ms = clock_wall_ms() - finding->lasted_ms;
    added->first_ms = clock_monotonic_ms();
    arena_init(&added->texts, SIZE_MAX / 2);
    list_push_back(entries, &added->link);
    return added;
}

static void update(struct entry *entry, struct node_finding finding)
{
    uint64_t now_ms = clock_monotonic_ms();
    finding.since_ms = entry->finding.since_ms;
    arena_free(&entry->texts);
    arena_init(&entry->texts, SIZE_MAX / 2);
    entry->finding = copy_of(finding, &entry->texts);
    if (now_ms >= entry->first_ms + (uint64_t)finding.wait_ms &&
        (entry->logged_ms == 0 || now_ms >= entry->logged_ms + DAY_MS)) {
        entry->logged_ms = now_ms;
        log_warn("doctor", "New or lasting finding (%s): %.*s %s",
                 finding_check_name(finding.check), VIEW_PRINT(finding.cause), finding.remedy);
    }
}

void inspection_report(struct inspection *source, struct node_finding finding, const char *format,
                       ...)
{
    char cause[CAUSE_BYTES];
    va_list arguments;
    assert(finding.check < FINDING_CHECKS && finding.remedy != NULL);
    va_start(arguments, format);
    (void)vsnprintf(cause, sizeof cause, format, arguments);
    va_end(arguments);
    finding.cause = view_text(cause);
    pthread_mutex_lock(&source->list->lock);
    struct entry *entry = entry_for(&source->list->entries[finding.check], &finding);
    if (entry != NULL && (entry->source != source || entry->pass != source->pass)) {
        entry->source = source;
        entry->pass = source->pass;
        update(entry, finding);
    }
    pthread_mutex_unlock(&source->list->lock);
}

void inspection_end_pass(struct inspection *source)
{
    pthread_mutex_lock(&source->list->lock);
    for (enum finding_check check = 0; check < FINDING_CHECKS; check++) {
        const struct list *entries = &source->list->entries[check];
        struct list_link *next;
        for (struct list_link *at = list_first(entries); at != NULL; at = next) {
            const struct entry *entry = container_of(at, struct entry, link);
            next = list_next(entries, at);
            if (entry->source != source || entry->pass == source->pass) {
                continue;
            }
            if (entry->logged_ms != 0) {
                log_info("doctor", "The finding (%s) about %.*s has ended.",
                         finding_check_name(check), VIEW_PRINT(entry->finding.subject));
            }
            entry_free(at);
        }
    }
    pthread_mutex_unlock(&source->list->lock);
    source->pass++;
}

static int32_t copy_severity(const struct finding_list *list, bool of_errors, struct arena *arena,
                             struct node_finding *copies)
{
    int32_t count = 0;
    for (int check = 0; check < FINDING_CHECKS; check++) {
        LIST_EACH(struct entry, entry, &list->entries[check], link) {
            if (entry->logged_ms != 0 && entry->finding.is_error == of_errors) {
                copies[count++] = copy_of(entry->finding, arena);
            }
        }
    }
    return count;
}

struct node_finding *finding_list_copy(struct finding_list *list, struct arena *arena,
                                       int32_t *count)
{
    size_t room = 1;
    pthread_mutex_lock(&list->lock);
    for (int check = 0; check < FINDING_CHECKS; check++) {
        LIST_EACH(struct entry, entry, &list->entries[check], link) {
            room++;
        }
    }
    struct node_finding *copies = arena_require(arena, room, sizeof *copies);
    *count = copy_severity(list, true, arena, copies);
    *count += copy_severity(list, false, arena, copies + *count);
    pthread_mutex_unlock(&list->lock);
    return copies;
}
