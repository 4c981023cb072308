/* The coordinator's rounds. Draining ends when the source has stood still for QUIET_MS, the copy
 * has reached its end, and a later sync of the group offsets has met no problem. */
#include "services/mirror/coordinator.h"

#include <assert.h>

#include "client/admin/offsets.h"
#include "io/clock.h"
#include "services/mirror/memo.h"

enum { STANDBY_MS = 500, DRAINING_MS = 250, SEALING_MS = 50, QUIET_MS = 1000 };

struct mirror_coordinator {
    struct mirror_session session;
    struct arena arena; /* of a round */
    struct buffer synced_topics;
    uint64_t ends_hash; /* of the source's end offsets */
    uint64_t ends_since_ms;
    bool has_grown;
};

static void advance(struct mirror_coordinator *self)
{
    struct mirror_session *session = &self->session;
    struct update_mirror_request request = update_mirror_request_default;
    struct update_mirror_response response;
    assert(session->host->mirror->state >= MIRROR_DRAINING);
    request.update = MIRROR_ADVANCE;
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

static bool is_drained(struct mirror_coordinator *self, const struct mirror_status *status)
{
    struct client *source = self->session.source;
    struct topic_partitions keys = {0};
    struct partition_offsets ends;
    EACH(topic, status->topics) {
        if (topic->definition->stop_reason.data != NULL) {
            return false;
        }
        for (int32_t p = 0; p < topic->definition->partition_count; p++) {
            *ARRAY_PUSH(&self->arena, keys) = (struct topic_partition){topic->name, p};
        }
    }
    if (!admin_list_offsets(source, &self->arena, keys, ADMIN_LATEST, &ends) ||
        !admin_check_offsets(source, ends)) {
        return mirror_problem(&self->session, NULL, "Cannot read the source's end offsets",
                              client_failure(source).message);
    }
    bool is_copied = true;
    uint64_t hash = 0;
    EACH(end, ends) {
        const struct mirror_topic_status *topic = ARRAY_FIND(status->topics, end->key.topic);
        assert(topic != NULL);
        const struct mirror_partition_status *copy = &topic->partitions[end->key.partition];
        is_copied &= end->offset >= 0 && copy->end_offset == end->offset &&
                     copy->source_end_offset == end->offset;
        hash = memo_hash_number(hash, end->offset);
    }
    return is_quiet(self, hash) && is_copied;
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

static void sync_all(struct mirror_coordinator *self, const struct mirror_status *status)
{
    struct mirror_session *session = &self->session;
    const char *error = mirror_open_source(session);
    if (error != NULL) {
        mirror_problem(session, NULL, "Cannot use the client settings", error);
        return;
    }
    if (!mirror_sync_topics(session, &self->arena, status, &self->synced_topics) ||
        (status = read_status(self)) == NULL) {
        return;
    }
    bool is_final = session->host->mirror->state == MIRROR_DRAINING &&
                    session->report.problems_count == 0 && is_drained(self, status);
    mirror_sync_groups(session, &self->arena, status);
    if (session->host->mirror->copies_acls) {
        mirror_sync_acls(session, &self->arena);
    }
    if (is_final && session->report.problems_count == 0 && is_drained(self, status)) {
        advance(self);
    }
}

/* Returns the time until the next round. */
static uint64_t run_round(struct mirror_coordinator *self)
{
    struct mirror_session *session = &self->session;
    const struct mirror_record *mirror = session->host->mirror;
    const struct mirror_status *status = NULL;
    bool is_coordinator = false;
    if (mirror->state == MIRROR_PAUSED) {
        return INT32_MAX;
    }
    if (mirror_describe(session, &self->arena, &is_coordinator) == NULL || !is_coordinator ||
        (status = read_status(self)) == NULL) {
        buffer_free(&self->synced_topics);
        return STANDBY_MS;
    }
    if (mirror_is_sealing(mirror->state)) {
        if (is_sealed(status)) {
            advance(self);
        }
        return SEALING_MS;
    }
    sync_all(self, status);
    session->report.synced_ms = clock_wall_ms();
    assert(mirror->sync_interval_ms > 0);
    return mirror->state == MIRROR_DRAINING ? DRAINING_MS : (uint64_t)mirror->sync_interval_ms;
}

void mirror_coordinator_run(struct mirror_host *host)
{
    struct mirror_coordinator self = {0};
    mirror_session_open(&self.session, host, MIRROR_COORDINATOR);
    array_arena_init(&self.arena);
    for (uint64_t wait_ms = 0; mirror_sleep(&self.session, wait_ms);) {
        wait_ms = run_round(&self);
        mirror_publish(&self.session);
        arena_free(&self.arena);
    }
    buffer_free(&self.synced_topics);
    mirror_session_close(&self.session);
}
