/* Creates a backup: takes the leaders through the phases, then stores the metadata and the summary.
 * After a leader change it starts again under a new name, and the other leaders reuse their
 * uploads. A partition group without a leader is left out, which makes the backup partial. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "features/backup/metadata_copy.h"
#include "features/backup/state.h"
#include "broker/metadata/partition_label.h"
#include "broker/quorum/metadata_state.h"
#include "io/clock.h"

enum {
    MAX_ATTEMPTS = 10,
    ATTEMPT_PAUSE_MS = 500,
    CUT_MS = 3000,
    CUT_POLL_MS = 2,
    COPY_POLL_MS = 100
};
enum { TIMEOUTS_TO_STALL = 4 };

static void evaluate(struct operation *operation);

static void send_phase(struct operation *operation)
{
    operation_round(operation, evaluate);
}

static void enter(struct operation *operation, enum backup_phase phase)
{
    assert(phase <= BACKUP_COPY);
    operation->progress_ms = clock_monotonic_ms();
    operation->round.request.wants_defaults = phase == BACKUP_PREPARE;
    round_enter(&operation->round, phase);
    send_phase(operation);
}

/* Starts the report of an attempt with the topics that it leaves out. */
static void reset_report(struct operation *operation, const struct image *image)
{
    const struct topic_image *topic;
    operation->losses = operation->notes = (struct losses){&operation->report};
    operation->skips_tiers = false;
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        if (topic_image_settings(topic)->is_restoring) {
            operation->skips_tiers |= topic_image_settings(topic)->is_tiered;
            losses_add(&operation->losses, "%.*s: the topic is missing: its restore is blocked.",
                       VIEW_PRINT(topic->name));
        }
    }
}

/* Names order the backups and adoptions, so they rise even if the clock has stepped back. */
static struct backup_name next_name(const struct operation *operation)
{
    struct backups *backups = operation->backups;
    const struct backup_summary *own = &operation->summary;
    int64_t min_ms = own->time_ms > own->adopted_ms ? own->time_ms : own->adopted_ms;
    backups_pass_name(backups, &own->parent);
    backups->last_attempt_ms =
        min_ms > backups->last_attempt_ms ? min_ms : backups->last_attempt_ms + 1;
    return backup_name_new(backups->last_attempt_ms, operation->epoch);
}

static void start_attempt(struct operation *operation)
{
    const struct image *image = backups_image(operation->backups);
    if (operation->backups->awaits_reports) {
        operation_wait(operation, COPY_POLL_MS, start_attempt);
        return;
    }
    bool is_restoring = operation->is_restoring && !restore_is_blocked(operation->backups);
    if (is_restoring || uuid_is_zero(operation->summary.store_id)) {
        store_fail(&operation->error, STATUS_BUSY, "%s",
                   is_restoring ? "a restore is running"
                                : "the remote store is not available; see the controller's log");
        operation_end(operation);
        return;
    }
    operation->summary.time_ms = clock_wall_ms();
    operation->summary.name = next_name(operation);
    operation->summary.is_scheduled = uuid_is_zero(operation->id);
    operation->backup = operation->summary.name;
    operation->next_group_id = image_next_group_id(image);
    operation->partition_count = image_partition_count(image);
    reset_report(operation, image);
    round_select(&operation->round, image, false);
    operation->round.request.metadata_offset = operation->backups->broker->metadata->rounds_end;
    enter(operation, BACKUP_PREPARE);
}

/* An unreadable summary must not prevent new backups. */
static enum status find_last_backup(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct backup_summaries all = {0};
    struct store_error error = {0};
    enum status status = catalog_list(job->node->store, &operation->backups->catalog, &all, &error);
    for (size_t i = 0; status == STATUS_OK && i < all.count; i++) {
        if (backup_same_writer(&all.items[i], &operation->summary)) {
            backups_pass_name(operation->backups, &all.items[i].name);
        }
    }
    free(all.items);
    return STATUS_OK;
}

void backup_create(struct operation *operation)
{
    if (operation->backups->has_listed || uuid_is_zero(operation->summary.store_id)) {
        start_attempt(operation);
    } else {
        operation_job(operation, find_last_backup, start_attempt);
    }
}

static void pause_attempts(struct operation *operation)
{
    operation_wait(operation, (uint64_t)operation->attempts * ATTEMPT_PAUSE_MS, start_attempt);
}

/* Ends the attempt on the leaders. With an error, the operation ends too. */
static void abandon(struct operation *operation, const char *reason, bool may_retry)
{
    if (may_retry && ++operation->attempts < MAX_ATTEMPTS) {
        log_info("backup", "Starting the backup again: %s.", reason);
    } else {
        store_fail(&operation->error, STATUS_IO, "%s", reason);
    }
    round_enter(&operation->round, BACKUP_END);
    operation_round(operation, pause_attempts);
}

static enum status write_metadata(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    enum status status =
        operation->summary.is_partial ? backup_describe_partial(operation) : STATUS_OK;
    return status != STATUS_OK ? status
                               : catalog_write_metadata(job->node->store, &operation->summary,
                                                        &operation->metadata, &job->error);
}

static enum status write_summary(struct remote_job *job)
{
    const struct backup_summary *summary = &container_of(job, struct operation, job)->summary;
    enum status status = catalog_add(job->node->store, summary, &job->error);
    if (status == STATUS_OK) {
        log_info("backup",
                 "Created backup %s with %" PRId64 " topics and %" PRId64
                 " bytes, of which %" PRId64 " are new.",
                 summary->name.text, summary->topic_count, summary->size_bytes,
                 summary->uploaded_bytes);
        job->node->last_backup_ms = summary->time_ms;
        job->node->is_backup_partial = summary->is_partial;
        job->node->needs_cleanup = true;
    }
    return status;
}

static void partial_written(struct operation *operation)
{
    operation_fail_for_losses(operation);
    operation_end(operation);
}

static void start_verification_schedule(struct metadata_command *command, struct image *image,
                                        struct record_list *records)
{
    (void)command;
    if (backups_read_time(image, VERIFIED_KEY) == 0) {
        backups_record_time(records, VERIFIED_KEY, clock_wall_ms());
    }
}

static void confirmed(struct operation *operation)
{
    operation->backups->needs_full_cleanup |= operation->attempts > 0;
    operation_job(operation, write_summary,
                  operation->summary.is_partial && !operation->accepts_loss ? partial_written
                                                                            : operation_end);
}

/* After this ReadIndex, every later controller's cleanup sees the metadata and spares the
 * backup. */
static void metadata_written(struct operation *operation)
{
    operation_command(operation, start_verification_schedule, confirmed);
}

static void history_advanced(struct operation *operation)
{
    operation_job(operation, write_metadata, metadata_written);
}

static void leaders_released(struct operation *operation)
{
    if (operation->skips_tiers && store_is_adopting(backups_image(operation->backups))) {
        losses_add(&operation->notes,
                   "The adoption is not complete: tiered topics keep their local segments until a "
                   "backup reaches all their partitions.");
    }
    operation_check_store(operation, STORE_NEED_ADVANCE, history_advanced);
}

static void complete(struct operation *operation)
{
    struct round *round = &operation->round;
    struct backup_metadata *metadata = &operation->metadata;
    assert(metadata->topics_count == 0);
    metadata->defaults = operation->defaults.items;
    metadata->defaults_count = operation->defaults.count;
    operation->summary.is_partial = operation->losses.count > 0;
    metadata->topics =
        arena_take(&operation->arena, round->topic_count + 1, sizeof *metadata->topics);
    for (size_t i = 0; i < round->topic_count; i++) {
        const struct round_topic *topic = &round->topics[i];
        if (topic->pending == 0 && topic->image->partition_count > 0 &&
            !view_is(topic->image->name, TOPIC_TRANSACTION_STATE)) {
            metadata->topics[metadata->topics_count++] =
                metadata_copy_topic(topic->image, topic->bytes, &operation->arena);
            metadata->topics[metadata->topics_count - 1].is_partial = topic->is_partial;
            operation->summary.is_partial |= topic->is_partial;
            operation->summary.size_bytes += topic->bytes;
            operation->summary.topic_count += !topic->image->is_internal;
        }
    }
    for (size_t i = 0; i < round->group_count; i++) {
        metadata->epoch =
            round->groups[i].epoch > metadata->epoch ? round->groups[i].epoch : metadata->epoch;
        operation->summary.uploaded_bytes += round->groups[i].progress.uploaded_bytes;
    }
    round_enter(round, BACKUP_END);
    operation_round(operation, leaders_released);
}

static void end_phase(struct operation *operation)
{
    const struct image *image = backups_image(operation->backups);
    enum backup_phase phase = (enum backup_phase)operation->round.request.phase;
    if (phase == BACKUP_COPY) {
        complete(operation);
    } else if (image_next_group_id(image) != operation->next_group_id ||
               image_partition_count(image) != operation->partition_count) {
        abandon(operation, "topics were created or deleted during the cut", true);
    } else {
        if (phase == BACKUP_RELEASE) {
            operation->metadata = metadata_copy_cluster(image, &operation->arena);
        }
        enter(operation, phase + 1);
    }
}

/* A partition group that is lost, else one that is pending, else null. Deleted topics are left
 * out. */
static const struct round_group *find_unfinished(struct operation *operation)
{
    const struct round *round = &operation->round;
    const struct round_group *found = NULL;
    int64_t bytes = 0;
    int64_t done = 0;
    for (size_t i = 0; i < round->group_count; i++) {
        const struct round_group *group = &round->groups[i];
        bytes += group->progress.bytes;
        done += group->progress.state == BACKUP_DONE;
        if (group->progress.state != BACKUP_DONE &&
            (found == NULL || group->progress.state == BACKUP_LOST) &&
            image_topic_by_id(backups_image(operation->backups), group->topic->image->id) != NULL) {
            found = group;
        }
    }
    operation->done_bytes = bytes;
    if (bytes + done != operation->progress) {
        operation->progress = bytes + done;
        operation->progress_ms = clock_monotonic_ms();
    }
    return found;
}

/* A partition group whose leader has been silent for so long is skipped, which after the first
 * phase takes a new attempt. */
static void drop_silent_groups(struct operation *operation, uint64_t timeout_ms)
{
    struct round *round = &operation->round;
    uint64_t now_ms = clock_monotonic_ms();
    for (size_t i = 0; i < round->group_count; i++) {
        struct round_group *group = &round->groups[i];
        const struct topic_image *topic = group->topic->image;
        if (group->progress.state != BACKUP_PENDING || now_ms - group->heard_ms <= timeout_ms) {
            continue;
        }
        if (round->request.phase != BACKUP_PREPARE) {
            group->progress.state = BACKUP_LOST;
            continue;
        }
        round_skip(group);
        operation->skips_tiers |= topic_image_settings(topic)->is_tiered;
        if (view_is(topic->name, TOPIC_TRANSACTION_STATE)) {
            losses_add(&operation->losses, "%s has no leader, so transactions may be torn.",
                       partition_label(topic, group->id).text);
        } else {
            losses_add(&operation->notes, "%s has no leader that responds%s%s.",
                       partition_label(topic, group->id).text, round->has_problem ? "; " : "",
                       round->problem.text);
        }
    }
}

static void evaluate(struct operation *operation)
{
    const struct round *round = &operation->round;
    bool is_cutting = round->request.phase != BACKUP_PREPARE && round->request.phase != BACKUP_COPY;
    uint64_t timeout_ms =
        (uint64_t)config_int(operation->backups->broker->config, CONFIG_OTTLA_REMOTE_TIMEOUT_MS);
    drop_silent_groups(operation, timeout_ms);
    const struct round_group *group = find_unfinished(operation);
    uint64_t waited_ms = clock_monotonic_ms() - operation->progress_ms;
    struct store_error reason;
    assert(round->request.phase <= BACKUP_COPY);
    if (group == NULL) {
        end_phase(operation);
    } else if (group->progress.state == BACKUP_LOST || (is_cutting && waited_ms > CUT_MS)) {
        store_fail(&reason, STATUS_IO, "the leader of %s has changed or was too slow",
                   partition_label(group->topic->image, group->id).text);
        abandon(operation, reason.text, true);
    } else if (waited_ms > timeout_ms * TIMEOUTS_TO_STALL) {
        store_fail(&reason, STATUS_IO, "%s makes no progress: %s",
                   partition_label(group->topic->image, group->id).text,
                   round->problem.text[0] != '\0' ? round->problem.text
                                                  : "its leader or the store does not respond");
        abandon(operation, reason.text, false);
    } else {
        operation_wait(operation, is_cutting ? CUT_POLL_MS : COPY_POLL_MS, send_phase);
    }
}
