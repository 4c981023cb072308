/* Each step is durable before the next one begins: the file, then the journal's mark that lets the
 * ring go on; and on the way back the records with the higher turn behind them, then the end of the
 * file. A write that fails is tried again when the journal asks again. */
#include "broker/replica/recovery/group_kept.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/core/group_journal.h"
#include "io/problems.h"
#include "storage/kept_records.h"
#include "storage/log_dir.h"

static const char *groups_path_of(const struct group *group)
{
    return log_dir_groups_path(group->dir->data->log_dir);
}

enum status group_kept_read(struct group *group, const struct group_start *start)
{
    if (group->topic == NULL) {
        return STATUS_OK; /* without its metadata a node does nothing that would fill the journal */
    }
    if (start->boot == NULL || !start->existed) {
        return kept_records_remove(groups_path_of(group), group->id); /* of an earlier stay */
    }
    return boot_read_kept(start->boot, groups_path_of(group));
}

/* ---- Back to the journal ------------------------------------------------------------------- */

struct removal {
    struct log_job job;
    struct group *group;
};

static enum status remove_file(struct log_job *job)
{
    struct removal *removal = container_of(job, struct removal, job);
    return kept_records_remove(groups_path_of(removal->group), removal->group->id);
}

static void removed(struct log_job *job, enum status status)
{
    struct removal *removal = container_of(job, struct removal, job);
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        log_warn("replica", "Cannot remove the spilled records of %s: %s. Retrying at the next "
                 "start.", GROUP_LABEL(removal->group), status_text(status));
    }
    group_io_done(removal->group);
    free(removal);
}

/* The journal has everything back, on the disk. */
static void returned(void *context, enum status status)
{
    struct group *group = context;
    if (status != STATUS_OK || group_is_closed(group)) {
        return; /* with the group's folder, or at the next start */
    }
    struct removal *removal = memory_new_zero(1, sizeof *removal);
    removal->group = group;
    removal->job = (struct log_job){.run = remove_file, .done = removed};
    group_io_begin(group);
    log_writer_submit(group->dir->writer, group->dir->logs, &removal->job);
}

void group_kept_return(struct group *group, struct journal_boot *boot, bool is_void)
{
    if (boot == NULL) {
        return;
    }
    group_journal_set_turn(group, boot->turn + (boot->is_kept && is_void ? 1 : 0));
    if (group_is_offline(group)) {
        return;
    }
    if (boot->is_kept && !is_void) {
        log_info("replica", "The replica of %s is online again; returning %zu spilled records to "
                 "the journal.", GROUP_LABEL(group), boot->count);
        group_journal_return(group, boot->records, boot->count, returned, group);
    }
    boot->is_kept = false;
}

/* ---- Aside --------------------------------------------------------------------------------- */

struct aside {
    struct log_job job;
    struct group *group;
    struct kept_records kept;
};

/* On the log writer's thread. */
static enum status write_file(struct log_job *job)
{
    struct aside *aside = container_of(job, struct aside, job);
    struct log_dir *dir = aside->group->dir->data->log_dir;
    enum status status = kept_records_write(log_dir_groups_path(dir), &aside->kept);
    job->fatal = status != STATUS_OK && log_dir_probe(dir, 0) != STATUS_OK;
    return status;
}

/* Also of a group that is closed meanwhile: what makes the journal forget it may wait for room. But
 * not when it is here again, as another one. */
static void let_go(struct group *group)
{
    struct replicas *replicas = group->shard->replicas;
    const struct group *here = replicas_group(replicas, group->id);
    if (group->dir->journal != NULL && (here == NULL || here == group)) {
        journal_mark(group->dir->journal, group->id, BOOT_ALL_KEPT);
    }
}

static void file_written(struct log_job *job, enum status status)
{
    struct aside *aside = container_of(job, struct aside, job);
    struct group *group = aside->group;
    group_checkpoint_unlock(group);
    if (status == STATUS_OK) {
        log_info("replica", "Spilled %zu journal records of the offline replica of %s to a file, "
                 "so that the journal can advance.", aside->kept.count, GROUP_LABEL(group));
        group->offline.boot->is_kept = true;
        let_go(group);
    } else if (status != STATUS_CLOSED) {
        problem_note(PROBLEM_DISK_WRITE, ABOUT_GROUP(group),
                     "Cannot spill the journal records of the offline replica of %s: %s. The "
                     "journal may fill up.",
                     GROUP_LABEL(group), status_text(status));
    }
    kept_records_free(&aside->kept);
    free(aside);
    group_io_done(group);
}

void group_kept_write(struct group *group)
{
    const struct journal_boot *boot = group->offline.boot;
    assert(group_is_offline(group));
    if (boot == NULL || !boot->is_complete || group->checkpoint.is_running) {
        return;
    }
    if (boot->is_kept || planted(PLANT_LET_GO_UNKEPT)) {
        let_go(group);
        return;
    }
    struct aside *aside = memory_new_zero(1, sizeof *aside);
    aside->group = group;
    aside->kept = (struct kept_records){.group = group->id,
                                        .mark = boot->mark,
                                        .turn = boot->turn,
                                        .damaged = boot->damaged,
                                        .count = boot->count};
    aside->kept.records = memory_new_zero(boot->count, sizeof *boot->records);
    for (size_t i = 0; i < boot->count; i++) {
        aside->kept.records[i] = boot->records[i];
        if (boot->records[i].payload.block != NULL) {
            block_ref(boot->records[i].payload.block);
        }
    }
    aside->job = (struct log_job){.run = write_file, .done = file_written};
    group_checkpoint_lock(group);
    group_io_begin(group);
    log_writer_submit(group->dir->writer, group->dir->logs, &aside->job);
}
