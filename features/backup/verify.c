/* Verifies a backup: reads every object that a restore would read, and checks its checksums. A
 * scheduled verification runs in slices, so that it delays no backup or restore for long. The
 * metadata log keeps the result. */
#include <assert.h>

#include "base/log.h"
#include "features/backup/inspect.h"
#include "features/backup/state.h"
#include "io/clock.h"

enum { SLICE_MS = 10000 };

static enum status verify_topics(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct verification *at = &operation->verification;
    struct inspection inspection = {
        job->node->store,
        &job->error,
        &operation->losses,
        &operation->done_bytes,
        operation->is_own && job->node->is_verified,
        operation->type == OPERATION_VERIFY_SLICE ? clock_monotonic_ms() + SLICE_MS : 0,
        at->topic,
        at->partition,
        at->segment};
    enum status status = inspect_backup(&inspection, &operation->summary, &operation->metadata);
    *at = (struct verification){operation->summary.name, inspection.topic, inspection.partition,
                                inspection.segment, at->is_damaged || inspection.lost_objects > 0};
    return status;
}

static enum status find_and_verify(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    enum status status = backup_find(job);
    bool is_chosen = operation->summary.name.text[0] != '\0';
    if (is_chosen && (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT)) {
        losses_add(&operation->losses, "The list of topics is missing: %s.", job->error.text);
        operation->metadata = (struct backup_metadata){0};
        operation->verification.is_damaged = true;
        return STATUS_OK;
    }
    if (status == STATUS_NOT_FOUND && operation->type == OPERATION_VERIFY_SLICE) {
        operation->backups->verification = (struct verification){0}; /* the backup was deleted */
    }
    return status == STATUS_OK ? verify_topics(job) : status;
}

static void record_result(struct metadata_command *command, struct image *image,
                          struct record_list *records)
{
    const struct operation *operation = container_of(command, struct operation, command);
    int64_t time_ms = operation->summary.time_ms;
    int64_t damaged_ms = backups_read_time(image, DAMAGED_KEY);
    int64_t last_ms = operation->backups->broker->remote->last_backup_ms;
    bool is_later =
        time_ms == last_ms || (time_ms > damaged_ms && (last_ms == 0 || damaged_ms != last_ms));
    if (!operation->is_own) {
        return;
    }
    if (operation->verification.is_damaged ? is_later : time_ms == damaged_ms) {
        backups_record_time(records, DAMAGED_KEY, operation->verification.is_damaged ? time_ms : 0);
    }
    if (operation->type == OPERATION_VERIFY_SLICE || time_ms == last_ms || last_ms == 0) {
        backups_record_time(records, VERIFIED_KEY, clock_wall_ms());
    }
}

static void recorded(struct operation *operation)
{
    bool is_damaged = operation->verification.is_damaged;
    bool is_scheduled = operation->type == OPERATION_VERIFY_SLICE;
    /* A listing may come before the next tick. */
    operation->backups->broker->remote->damaged_backup_ms =
        backups_read_time(backups_image(operation->backups), DAMAGED_KEY);
    if (is_scheduled) {
        operation->backups->verification = (struct verification){0};
    }
    if (is_damaged && operation->is_own && is_scheduled) {
        operation_add(operation->backups, OPERATION_CREATE);
    } else if (is_damaged && operation->is_own) {
        losses_add(&operation->notes,
                   "ottla backup create uploads again what the disks still have.");
    }
    if (operation->losses.count == 0) {
        operation_add_stored_losses(operation);
    }
    if (is_damaged || operation->losses.count > 0) {
        operation_fail_for_losses(operation);
    } else {
        log_info("backup", "Verified backup %s.", operation->summary.name.text);
    }
    operation_end(operation);
}

static void verified(struct operation *operation)
{
    if (operation->verification.topic < operation->metadata.topics_count) {
        assert(operation->type == OPERATION_VERIFY_SLICE);
        operation->backups->verification = operation->verification;
        operation_end(operation);
    } else {
        operation_command(operation, record_result, recorded);
    }
}

void backup_verify(struct operation *operation)
{
    if (operation->type == OPERATION_VERIFY_SLICE) {
        operation->verification = operation->backups->verification;
        operation->backup = operation->verification.backup;
    }
    operation_job(operation, find_and_verify, verified);
}
