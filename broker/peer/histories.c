/* One lock guards the marks of the local log, which has no gaps, and the claims of other nodes.
 * Snapshots bound the log, and so the marks. */
#include "broker/peer/histories.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "broker/peer/liveness.h"

static const struct history_claim no_claim = {.first.offset = -1, .last.offset = -1};

struct other {
    int32_t node; /* an entry of the liveness table may pass to another node */
    struct history_claim claim;
    struct history_verdict verdict;
};

struct histories {
    pthread_mutex_t lock;
    struct liveness *liveness;
    atomic_bool is_loaded;
    struct history_claim own;
    struct history_mark *marks;
    size_t count;
    size_t capacity;
    int32_t led_voters;
    int64_t led_term;
    int64_t led_next_offset;
    struct history_recovery recovery;
    struct history_recovery later;
    struct other others[LIVENESS_NODES]; /* in the order of liveness->nodes */
};

struct histories *histories_new(struct liveness *liveness)
{
    struct histories *histories = memory_new_zero(1, sizeof *histories);
    pthread_mutex_init(&histories->lock, NULL);
    histories->liveness = liveness;
    histories->own = no_claim;
    for (int i = 0; i < LIVENESS_NODES; i++) {
        histories->others[i].claim = no_claim;
    }
    return histories;
}

void histories_free(struct histories *histories)
{
    if (histories != NULL) {
        pthread_mutex_destroy(&histories->lock);
        free(histories->marks);
        free(histories);
    }
}

void histories_set_loaded(struct histories *histories)
{
    assert(histories != NULL);
    atomic_store(&histories->is_loaded, true);
}

bool histories_are_loaded(struct histories *histories)
{
    return histories == NULL || atomic_load(&histories->is_loaded);
}

static bool are_equal(struct history_mark one, struct history_mark other)
{
    return one.offset == other.offset && one.timestamp_ms == other.timestamp_ms &&
           one.crc == other.crc;
}

/* The index of the first mark at or above the offset. */
static size_t lower_bound(const struct histories *histories, int64_t offset)
{
    return LOWER_BOUND(i, histories->count, histories->marks[i].offset < offset);
}

static const char *conflict(const struct histories *histories, const struct history_claim *claim)
{
    const struct history_claim *own = &histories->own;
    const struct history_mark last = claim->last;
    if (own->first.offset == 0 && claim->first.offset == 0 &&
        !are_equal(own->first, claim->first)) {
        return "their first batches differ";
    }
    if (last.offset < 0) {
        return NULL;
    }
    if (histories->led_voters > 0 && claim->term <= histories->led_term &&
        last.offset > histories->led_next_offset) {
        return "the active controller lacks committed batches";
    }
    if (histories->count > 0 && last.offset >= histories->marks[0].offset) {
        size_t at = lower_bound(histories, last.offset);
        return at < histories->count && !are_equal(histories->marks[at], last)
                   ? "they have different batches at the same offset"
                   : NULL;
    }
    /* The logs do not overlap, and an older release has dropped the other node's first batch. */
    return claim->first.offset < 0 && own->first.offset == 0 &&
                   last.timestamp_ms < own->first.timestamp_ms
               ? "one ends before the other begins"
               : NULL;
}

/* With the lock. */
static struct other *other_at(struct histories *histories, int index)
{
    int32_t node = liveness_id(&histories->liveness->nodes[index]);
    if (histories->others[index].node != node) {
        histories->others[index] = (struct other){.node = node, .claim = no_claim};
    }
    return &histories->others[index];
}

/* Unlocks after a change of the local side, which may contradict a claim that was accepted. */
static void compare_and_unlock(struct histories *histories)
{
    for (int i = 0; i < LIVENESS_NODES && liveness_id(&histories->liveness->nodes[i]) >= 0; i++) {
        if (conflict(histories, &other_at(histories, i)->claim) != NULL) {
            histories->others[i].claim = no_claim;
            atomic_store(&histories->liveness->nodes[i].is_foreign, true);
        }
    }
    pthread_mutex_unlock(&histories->lock);
}

void histories_set_first(struct histories *histories, struct history_mark first)
{
    assert(histories != NULL && first.offset == 0);
    pthread_mutex_lock(&histories->lock);
    histories->own.first = first;
    compare_and_unlock(histories);
}

void histories_add(struct histories *histories, struct history_mark mark, int64_t term,
                   bool follows)
{
    assert(histories != NULL && mark.offset >= 0);
    pthread_mutex_lock(&histories->lock);
    if (mark.offset > histories->own.last.offset) {
        histories->count = follows ? histories->count : 0;
        if (histories->count == histories->capacity) {
            histories->capacity = histories->capacity * 2 + 16;
            histories->marks =
                memory_resize(histories->marks, histories->capacity, sizeof *histories->marks);
        }
        histories->marks[histories->count++] = mark;
        histories->own.first = mark.offset == 0 ? mark : histories->own.first;
        histories->own.last = mark;
        histories->own.term = term;
    }
    compare_and_unlock(histories);
}

void histories_trim(struct histories *histories, int64_t start_offset)
{
    assert(histories != NULL);
    pthread_mutex_lock(&histories->lock);
    size_t dropped = lower_bound(histories, start_offset);
    if (dropped > 0 && dropped < histories->count) {
        histories->count -= dropped;
        memmove(histories->marks, histories->marks + dropped,
                histories->count * sizeof *histories->marks);
    }
    pthread_mutex_unlock(&histories->lock);
}

void histories_set_leader(struct histories *histories, int32_t voters, int64_t term,
                          int64_t next_offset)
{
    assert(histories != NULL && voters >= 0);
    pthread_mutex_lock(&histories->lock);
    histories->led_voters = voters;
    histories->led_term = term;
    histories->led_next_offset = next_offset;
    compare_and_unlock(histories);
}

int32_t histories_led_voters(struct histories *histories)
{
    if (histories == NULL) {
        return 0;
    }
    pthread_mutex_lock(&histories->lock);
    int32_t voters = histories->led_voters;
    pthread_mutex_unlock(&histories->lock);
    return voters;
}

struct history_claim histories_own_claim(struct histories *histories)
{
    if (histories == NULL) {
        return no_claim;
    }
    pthread_mutex_lock(&histories->lock);
    struct history_claim claim = histories->own;
    pthread_mutex_unlock(&histories->lock);
    return claim;
}

bool histories_are_unrelated(struct histories *histories, const struct history_claim *claim)
{
    const struct history_mark first = histories_own_claim(histories).first;
    return first.offset == 0 && claim->first.offset == 0 && !are_equal(first, claim->first);
}

const char *histories_conflict(struct histories *histories, const struct history_claim *claim)
{
    if (histories == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&histories->lock);
    const char *reason = conflict(histories, claim);
    pthread_mutex_unlock(&histories->lock);
    return reason;
}

/* The node's index in both tables, or -1. */
static int index_of(const struct histories *histories, int32_t node)
{
    const struct liveness_node *found =
        histories != NULL ? liveness_find(histories->liveness, node) : NULL;
    return found != NULL ? (int)(found - histories->liveness->nodes) : -1;
}

void histories_accept(struct histories *histories, int32_t node, const struct history_claim *claim)
{
    int index = index_of(histories, node);
    if (index >= 0) {
        pthread_mutex_lock(&histories->lock);
        other_at(histories, index)->claim = *claim;
        atomic_store(&histories->liveness->nodes[index].is_foreign, false);
        compare_and_unlock(histories);
    }
}

void histories_set_verdict(struct histories *histories, int32_t node,
                           struct history_verdict verdict)
{
    int index = index_of(histories, node);
    if (index < 0) {
        return;
    }
    pthread_mutex_lock(&histories->lock);
    other_at(histories, index)->verdict = verdict;
    if (verdict.is_foreign) {
        histories->others[index].claim = no_claim;
        atomic_store(&histories->liveness->nodes[index].is_foreign, true);
    }
    pthread_mutex_unlock(&histories->lock);
}

static struct other other_of(struct histories *histories, int32_t node)
{
    struct other other = {.claim = no_claim};
    int index = index_of(histories, node);
    if (index >= 0) {
        pthread_mutex_lock(&histories->lock);
        other = *other_at(histories, index);
        pthread_mutex_unlock(&histories->lock);
    }
    return other;
}

struct history_claim histories_claim_of(struct histories *histories, int32_t node)
{
    return other_of(histories, node).claim;
}

struct history_verdict histories_verdict(struct histories *histories, int32_t node)
{
    return other_of(histories, node).verdict;
}

bool history_recovery_is_valid(struct history_recovery recovery)
{
    return recovery.time_ms >= 0 && recovery.time_ms < INT64_MAX && recovery.term < INT32_MAX &&
           recovery.source_term >= 0 && recovery.source_term < recovery.term &&
           recovery.source_index >= 0;
}

void histories_set_recovery(struct histories *histories, struct history_recovery recovery)
{
    assert(histories != NULL);
    histories->recovery = recovery;
}

struct history_recovery histories_recovery(const struct histories *histories)
{
    return histories != NULL ? histories->recovery : (struct history_recovery){0};
}

const char *histories_compare_recovery(struct histories *histories, struct history_recovery other,
                                       int64_t batch_term)
{
    const struct history_recovery own = histories_recovery(histories);
    /* A directory that release 0.4.0 wrote after a recovery has its batches, but not its record. */
    if (histories == NULL || other.time_ms == own.time_ms ||
        (other.time_ms == 0 && batch_term >= own.term)) {
        return NULL;
    }
    pthread_mutex_lock(&histories->lock);
    if (other.time_ms > own.time_ms && other.time_ms > histories->later.time_ms &&
        history_recovery_is_valid(other)) {
        histories->later = other;
    }
    pthread_mutex_unlock(&histories->lock);
    return "one of the two nodes has not joined the recovered controller quorum";
}

struct history_recovery histories_later_recovery(struct histories *histories)
{
    if (histories == NULL) {
        return (struct history_recovery){0};
    }
    pthread_mutex_lock(&histories->lock);
    struct history_recovery later = histories->later;
    pthread_mutex_unlock(&histories->lock);
    return later;
}
