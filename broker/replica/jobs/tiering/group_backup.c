/* Group offsets are cut before records, and records before schemas, so none refers to something
 * that the backup lacks. */
#include "broker/replica/jobs/tiering/group_backup.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/tiering/backup_state.h"
#include "broker/replica/jobs/tiering/group_restore.h"
#include "io/clock.h"

enum { LEASE_MS = 30000, HOLD_MS = 3000 };

_Static_assert((int)MANIFEST_LOGS == (int)LOG_ROLES, "a manifest has the delay logs");

void group_backup_free(struct group_backup *backup)
{
    assert(!backup->is_busy && !list_contains(&backup->link));
    backup_cover_clear(backup);
    free(backup->cuts);
    free(backup);
}

void group_backup_end(struct remote_leader *leader)
{
    struct group_backup *backup = leader->backup;
    if (backup == NULL) {
        return;
    }
    leader->backup = NULL;
    list_remove(&backup->link);
    for (int32_t i = 0; i < backup->cut_count; i++) {
        log_pin_release(&backup->cuts[i].pin);
    }
    if (!backup->is_busy) {
        group_backup_free(backup);
    }
}

void group_backup_expire(struct remote_shard *remote, uint64_t now_ms)
{
    while (!list_is_empty(&remote->backups)) {
        struct group_backup *backup =
            container_of(list_first(&remote->backups), struct group_backup, link);
        if (backup->lease_ms > now_ms) {
            return;
        }
        assert(backup->leader->backup == backup);
        group_backup_end(backup->leader);
    }
}

/* __transaction_state is not backed up: a restore aborts every open transaction. All other
 * internal topics hold offsets of records. */
static bool is_cut_in(const struct group *group, enum backup_phase phase)
{
    struct view name = group->topic->name;
    if (topic_is_internal(name)) {
        return phase == BACKUP_CUT_OFFSETS && !view_is(name, TOPIC_TRANSACTION_STATE);
    }
    if (view_equal(name,
                   config_text(group->shard->broker->config, CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC))) {
        return phase == BACKUP_CUT_SCHEMAS;
    }
    return phase == BACKUP_CUT_RECORDS;
}

static void cut(struct group_backup *backup, const struct group *group)
{
    assert(backup->cuts == NULL);
    backup->cut_count = group->partition_count;
    backup->cuts = memory_new_zero((size_t)backup->cut_count, sizeof *backup->cuts);
    for (int32_t i = 0; i < backup->cut_count; i++) {
        const struct partition *log = group->partitions[i];
        log_pin_take(&backup->cuts[i].pin, log->log);
        for (; log != NULL && log_role_of(log->number) < LOG_ROLES; log = log->next_log) {
            backup->cuts[i].start_offsets[log_role_of(log->number)] = partition_start_offset(log);
            backup->cuts[i].end_offsets[log_role_of(log->number)] = partition_log_end(log->log);
        }
    }
}

static void enter(struct group_backup *backup, const struct group *group, enum backup_phase phase)
{
    bool is_coordinator = view_is(group->topic->name, TOPIC_TRANSACTION_STATE);
    assert(phase > backup->phase);
    if (phase != backup->phase + 1 ||
        (phase == BACKUP_RELEASE && is_coordinator && !group_backup_holds_transactions(group))) {
        backup->progress.state = BACKUP_LOST;
    } else if (phase == BACKUP_HOLD) {
        backup->hold_ms = clock_monotonic_ms() + HOLD_MS;
    } else if (is_cut_in(group, phase)) {
        cut(backup, group);
    }
    backup->phase = phase;
}

/* Null if the leader does not take part in this backup. */
static struct group_backup *find(struct remote_leader *leader, const struct backup_name *name,
                                 bool creates)
{
    struct group_backup *backup = leader->backup;
    if (backup != NULL && strcmp(backup->name.text, name->text) == 0) {
        list_remove(&backup->link);
    } else if (creates &&
               (backup == NULL || backup_name_epoch(&backup->name) <= backup_name_epoch(name))) {
        group_backup_end(leader);
        backup = memory_new_zero(1, sizeof *backup);
        backup->leader = leader;
        backup->name = *name;
        backup->prepared_index = raft_last_index(leader->group->raft);
        leader->backup = backup;
    } else {
        return NULL;
    }
    backup->lease_ms = clock_monotonic_ms() + LEASE_MS;
    list_push_back(&leader->remote->backups, &backup->link);
    return backup;
}

struct backup_progress group_backup_step(struct group *group, const struct backup_name *name,
                                         enum backup_phase phase, bool is_full)
{
    struct remote_leader *leader = remote_leader_wake(group);
    assert(phase < BACKUP_PHASES);
    if (phase == BACKUP_RESTORE) {
        return group_restore_progress(leader);
    }
    if (phase == BACKUP_SWEEP) {
        leader->unswept = group->partition_count;
        return (struct backup_progress){BACKUP_DONE};
    }
    struct group_backup *backup = find(leader, name, phase == BACKUP_PREPARE);
    if (backup != NULL && phase == BACKUP_END) {
        group_backup_end(leader);
    }
    if (backup == NULL || phase == BACKUP_END) {
        return (struct backup_progress){BACKUP_LOST};
    }
    if (phase > backup->phase) {
        backup->is_full = is_full;
        enter(backup, group, phase);
    }
    struct backup_progress progress = backup->progress;
    if (progress.state == BACKUP_PENDING && phase < BACKUP_COPY &&
        group->applied_index >= backup->prepared_index) {
        progress.state = BACKUP_DONE;
    }
    return progress;
}

bool group_backup_is_running(const struct group *group)
{
    return group->remote != NULL && group->remote->backup != NULL &&
           group->remote->backup->progress.state == BACKUP_PENDING;
}

bool group_backup_holds_transactions(const struct group *group)
{
    return group_backup_is_running(group) && group->remote->backup->phase < BACKUP_RELEASE &&
           clock_monotonic_ms() < group->remote->backup->hold_ms;
}

bool group_backup_has_unlisted_segments(const struct remote_leader *leader)
{
    return leader->backup != NULL && leader->backup->has_previous;
}
