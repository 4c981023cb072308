/* The coordinator's rounds. Draining ends when the source has stood still for QUIET_MS, the copy
 * has reached its end, and a later sync of the group offsets has met no problem and no loss that
 * the operator has not accepted. A check is such a round without the promotion.
 *
 * A client asks for a check with a random id in DescribeMirrors, and polls until a report has
 * that id. The check of a paused mirror writes nothing. */
#include "features/mirror/copy/coordinator.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>

#include "base/log.h"
#include "io/clock.h"
#include "protocol/mirror_acceptance.h"

enum { STANDBY_MS = 500, DRAINING_MS = 250, SEALING_MS = 50, QUIET_MS = 1000 };
enum { CHECK_POLL_MS = 200, CHECK_KEPT_MS = 1000, CHECK_PATIENCE_MS = 4000 };

struct mirror_coordinator {
    struct mirror_session session;
    struct arena arena; /* of a round */
    struct buffer synced_topics;
    uint64_t ends_hash; /* of the source's end offsets */
    uint64_t ends_since_ms;
    bool has_grown;
    bool has_compared_access;
    bool opens_access;
    int64_t check_id; /* of the last check that began */
    int check_rounds;
    uint64_t check_deadline_ms; /* for the copiers' positions; 0: no check is in progress */
};

void mirror_lasting_problem(struct mirror_round *round, const char *topic, const char *action,
                            const char *cause)
{
    struct mirror_report *report = &round->session->report;
    losses_add(&report->losses, "%s%s%s%s%s", topic != NULL ? topic : "", topic != NULL ? ": " : "",
               action, cause != NULL ? ": " : "", cause != NULL ? cause : "");
    if (round->lasting_problems < MIRROR_MAX_PROBLEMS / 2) { /* the others need room too */
        mirror_problem(round->session, topic, action, cause);
        round->lasting_problems++;
    }
}

static void advance(struct mirror_coordinator *self, const struct mirror_round *round)
{
    struct mirror_session *session = &self->session;
    struct update_mirror_request request = update_mirror_request_default;
    struct update_mirror_response response;
    assert(session->host->mirror->state >= MIRROR_DRAINING);
    request.update = MIRROR_ADVANCE;
    EACH(topic, round->topics) {
        EACH(partition, topic->partitions) {
            if (partition->leader_epoch > request.source_epoch) {
                request.source_epoch = partition->leader_epoch;
            }
        }
    }
    EACH(loss, session->report.losses) {
        log_warn("mirror", "Mirror %s is promoted with a loss. %.*s", session->name,
                 VIEW_PRINT(*loss));
        *ADMIN_PUSH(&self->arena, request.losses) = *loss;
    }
    EACH(warning, session->report.warnings) {
        *ADMIN_PUSH(&self->arena, request.losses) = *warning;
    }
    if (!mirror_update(session, request, &self->arena, &response)) {
        mirror_problem(session, NULL, "Cannot change the mirror's state",
                       client_failure(session->local).message);
    }
}

static bool is_sealed(const struct mirror_status *status)
{
    EACH(topic, status->topics) {
        EACH_OF(partition, topic->partitions, topic->definition->partition_count) {
            if (!partition->is_sealed) {
                return false;
            }
        }
    }
    return true;
}

static bool is_quiet(struct mirror_coordinator *self, uint64_t ends_hash)
{
    uint64_t now_ms = clock_monotonic_ms();
    if (self->ends_since_ms == 0 || ends_hash != self->ends_hash) {
        self->has_grown = self->ends_since_ms != 0;
        self->ends_hash = ends_hash;
        self->ends_since_ms = now_ms;
    }
    if (self->has_grown && now_ms - self->ends_since_ms < QUIET_MS) {
        mirror_problem(&self->session, NULL, "The source still gets records. Stop its producers.",
                       NULL);
    }
    return now_ms - self->ends_since_ms >= QUIET_MS;
}

static bool is_drained(struct mirror_coordinator *self, struct mirror_round *round)
{
    const struct mirror_report *report = &self->session.report;
    uint64_t hash;
    return report->problems_count == round->lasting_problems && mirror_await_commits(round) &&
           mirror_compare_ends(round, &hash) && is_quiet(self, hash) && report->pending.count == 0;
}

static const struct mirror_status *read_status(struct mirror_coordinator *self)
{
    struct mirror_session *session = &self->session;
    const struct mirror_status *status =
        admin_describe_mirror(session->local, &self->arena, session->name);
    return status != NULL &&
                   uuid_equal(status->definition->revision, session->host->mirror->revision)
               ? status
               : NULL;
}

/* The source is asked once, because its log may note each denied request. Open access needs consent
 * for the first topic, and again for the promotion of a switch. False if nothing may be copied. */
static bool check_access(struct mirror_coordinator *self, struct mirror_round *round)
{
    struct mirror_session *session = &self->session;
    struct mirror_host *host = session->host;
    struct losses opened = {round->arena};
    bool needs_consent = round->status->topics.count == 0 && !host->mirror->accepts_loss;
    if (!self->has_compared_access) {
        self->has_compared_access = mirror_compare_access(round, &self->opens_access);
    }
    if (!self->has_compared_access && needs_consent) {
        return mirror_problem(session, NULL, "Cannot read the source's ACLs",
                              client_failure(session->source).message);
    }
    host->check_acls(host, self->opens_access,
                     needs_consent ? &opened
                     : host->mirror->keeps_identity && round->lists_rest
                         ? &session->report.losses
                         : &session->report.warnings);
    return opened.count == 0 ||
           mirror_problem(session, NULL,
                          text_format(round->arena,
                                      "%.*s Nothing is copied. Secure this cluster, or run "
                                      "`ottla mirror resume %s --accept-loss`.",
                                      VIEW_PRINT(opened.items[0]), session->name),
                          NULL);
}

static void end_acceptances(struct mirror_round *round)
{
    EACH(topic, round->status->topics) {
        bool ends = MIRROR_HAS_ACCEPTANCE(topic->definition) && !round->is_read_only;
        EACH_OF(copy, topic->partitions, topic->definition->partition_count) {
            ends &= copy->source_end_offset >= 0;
        }
        const struct update_mirror_request request = {.update = MIRROR_NOTE_GAP,
                                                      .topic = topic->definition->name,
                                                      .topic_id = topic->definition->topic_id,
                                                      .stop_reason = VIEW_EMPTY,
                                                      .gap_partition = MIRROR_ACCEPTANCE};
        struct update_mirror_response response;
        if (ends && !mirror_update(round->session, request, round->arena, &response)) {
            mirror_problem(round->session, topic->name, "Cannot end the acceptance of its loss",
                           client_failure(round->session->local).message);
        }
    }
}

static bool begin_sync(struct mirror_coordinator *self, struct mirror_round *round)
{
    end_acceptances(round);
    const char *error = mirror_open_source(&self->session);
    if (error != NULL) {
        return mirror_problem(&self->session, NULL, "Cannot use the client settings", error);
    }
    if (!mirror_identify_source(round) || !check_access(self, round)) {
        return false;
    }
    mirror_sync_topics(round, &self->synced_topics);
    round->status = read_status(self);
    return round->status != NULL;
}

static void sync_rest(struct mirror_round *round)
{
    EACH(topic, round->status->topics) {
        if (topic->definition->stop_reason.data != NULL) {
            losses_add(&round->session->report.losses,
                       "%s: the topic is stopped, so its later records and offsets are not copied.",
                       topic->name);
        }
        EACH_FIELD(gap, topic->definition->gaps) {
            if (gap->partition != MIRROR_ACCEPTANCE) {
                losses_add(&round->session->report.losses,
                           "%s-%d: %" PRId64 " offsets from %" PRId64 " and below %" PRId64
                           " are missing: the source deleted them before they were copied.",
                           topic->name, gap->partition, gap->missed, gap->first_offset,
                           gap->end_offset);
            }
        }
    }
    mirror_sync_groups(round);
    if (round->session->host->mirror->copies_acls) {
        mirror_sync_acls(round);
    }
    if (round->is_thorough) {
        mirror_sync_settings(round);
    }
    if (round->is_final) {
        mirror_copy_transactions(round);
    }
}

/* The losses are published only if nothing else keeps the mirror from its promotion. */
static void sync_all(struct mirror_coordinator *self, struct mirror_round *round)
{
    const struct mirror_record *mirror = self->session.host->mirror;
    struct losses *losses = &self->session.report.losses;
    round->lists_rest = mirror->state == MIRROR_DRAINING;
    if (begin_sync(self, round)) {
        round->is_thorough = mirror->state == MIRROR_DRAINING && is_drained(self, round);
        round->is_final = round->is_thorough;
        sync_rest(round);
    }
    if (!round->is_thorough || !is_drained(self, round)) {
        *losses = (struct losses){losses->arena};
    } else if (losses->count == 0 || mirror->accepts_loss) {
        advance(self, round);
        *losses = (struct losses){losses->arena};
    }
}

static bool has_positions(const struct mirror_round *round)
{
    bool is_known = true;
    EACH(topic, round->status->topics) {
        EACH_OF(copy, topic->partitions, topic->definition->partition_count) {
            is_known &= (round->is_read_only ? copy->end_offset : copy->source_end_offset) >= 0 ||
                        mirror_followed_topic(round, topic->name) == NULL;
        }
    }
    return is_known;
}

/* The copiers' reports are a moment old, so a check with pending items is repeated once. */
static void check(struct mirror_coordinator *self, struct mirror_round *round)
{
    struct mirror_report *report = &self->session.report;
    uint64_t hash;
    uint64_t started_ms = clock_monotonic_ms();
    round->lists_rest = true;
    bool is_compared = begin_sync(self, round);
    bool repeats = round->status == NULL;
    round->is_thorough = true;
    if (is_compared) {
        sync_rest(round);
        is_compared = mirror_compare_ends(round, &hash);
        repeats = !has_positions(round) || (report->pending.count > 0 && self->check_rounds++ == 0);
    }
    if (repeats && clock_monotonic_ms() < self->check_deadline_ms) {
        report->losses = (struct losses){&report->arena};
        return;
    }
    if (is_compared) {
        mirror_list_restarts(round);
    }
    report->is_incomplete =
        !is_compared || !has_positions(round) || report->problems_count > round->lasting_problems;
    if (report->is_incomplete) {
        losses_add(&report->pending, MIRROR_NOT_COMPARED);
    }
    report->check_id = self->check_id;
    report->pause_ms = (int32_t)(QUIET_MS + 2 * (clock_monotonic_ms() - started_ms));
    self->check_deadline_ms = 0;
}

/* Clients wait for the promotion, so a round begins as soon as the source counts as quiet. */
static uint64_t draining_wait_ms(const struct mirror_coordinator *self)
{
    uint64_t still_ms = clock_monotonic_ms() - self->ends_since_ms;
    bool is_near = still_ms < QUIET_MS && QUIET_MS - still_ms < DRAINING_MS;
    return is_near ? QUIET_MS - still_ms : DRAINING_MS;
}

/* Returns the time until the next round. */
static uint64_t run_round(struct mirror_coordinator *self)
{
    struct mirror_session *session = &self->session;
    const struct mirror_record *mirror = session->host->mirror;
    struct mirror_round round = {session, &self->arena,
                                 .is_read_only = mirror->state == MIRROR_PAUSED};
    bool is_coordinator = false;
    if (round.is_read_only && self->check_deadline_ms == 0) {
        return INT32_MAX;
    }
    if (mirror_describe(session, &self->arena, &is_coordinator) == NULL || !is_coordinator ||
        (round.status = read_status(self)) == NULL) {
        buffer_free(&self->synced_topics);
        self->check_deadline_ms = 0;
        return STANDBY_MS;
    }
    if (mirror_is_sealing(mirror->state)) {
        if (is_sealed(round.status)) {
            advance(self, &round);
        }
        return SEALING_MS;
    }
    assert(mirror->sync_interval_ms > 0);
    uint64_t wait_ms = (uint64_t)mirror->sync_interval_ms;
    if (self->check_deadline_ms != 0) {
        check(self, &round);
        wait_ms = self->check_deadline_ms != 0 ? STANDBY_MS : CHECK_KEPT_MS;
    } else {
        sync_all(self, &round);
        wait_ms = mirror->state == MIRROR_DRAINING ? draining_wait_ms(self) : wait_ms;
    }
    session->report.synced_ms = clock_wall_ms();
    return wait_ms;
}

/* Waits so long, or until a client asks for a check whose result is not published. A client asks
 * until it has the result. False if the thread must end. */
static bool await_round(struct mirror_coordinator *self, uint64_t wait_ms, int64_t published_id)
{
    do {
        uint64_t step_ms = wait_ms < CHECK_POLL_MS ? wait_ms : CHECK_POLL_MS;
        if (!mirror_sleep(&self->session, step_ms)) {
            return false;
        }
        wait_ms -= step_ms;
        int64_t asked = atomic_exchange(&self->session.host->check_id, 0);
        if (asked != 0 && asked != published_id && self->check_deadline_ms == 0) {
            self->check_id = asked;
            self->check_rounds = 0;
            self->check_deadline_ms = clock_monotonic_ms() + CHECK_PATIENCE_MS;
            break;
        }
    } while (wait_ms > 0);
    return true;
}

void mirror_coordinator_run(struct mirror_host *host)
{
    struct mirror_coordinator self = {0};
    int64_t published_id = 0;
    mirror_session_open(&self.session, host, MIRROR_COORDINATOR);
    array_arena_init(&self.arena);
    host->check_id = 0;
    for (uint64_t wait_ms = 0; await_round(&self, wait_ms, published_id);) {
        wait_ms = run_round(&self);
        published_id = self.session.report.check_id;
        mirror_publish(&self.session);
        arena_free(&self.arena);
    }
    buffer_free(&self.synced_topics);
    mirror_session_close(&self.session);
}
