/* Cleaning up after a crash. Nothing here is urgent or can lose data that a topic still has; what
 * fails is logged and tried again at the next start. Groups go by the steps of group_removal.h. */

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/config/topic_name.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/grants/superseded.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/reassignment/group_removal.h"
#include "broker/replica/startup.h"
#include "storage/dirs/dir_table.h"
#include "storage/log_dir.h"
#include "storage/verify/small_files.h"

/* A partition that lives elsewhere now. */
struct stray {
    char *topic;                 /* null: the partition group has only journal records here */
    int32_t partition;
};

/* The search in all directories. */
struct search {
    int pending;
    void (*done)(void *context);
    void *context;
};

struct discard {
    struct broker *broker;
    struct shard_dir *dir;
    const struct image *image;   /* null: it was looked at */
    struct search *search;
    struct stray *strays;
    uint64_t *groups;            /* of each of them */
    size_t count;
    size_t capacity;
    size_t renamed;              /* directories */
};

enum { MAX_LOGGED_PARTITIONS = 100 };

static void discard_partition(struct discard *discard, const char *topic, int32_t partition)
{
    enum status status = log_dir_rename_discarded(discard->dir->data->log_dir, topic, partition);
    if (status != STATUS_OK || ++discard->renamed <= MAX_LOGGED_PARTITIONS) {
        log_info("storage", "The log of %s-%d is stray: the metadata does not assign it to this "
                 "%s. %s%s.", topic, partition,
                 discard->broker->dir_table != NULL ? "data directory" : "broker",
                 status == STATUS_OK ? "Removing it" : "Cannot remove it: ",
                 status == STATUS_OK ? "" : status_text(status));
    }
}

static void sync_renames(const struct discard *discard)
{
    if (discard->renamed > MAX_LOGGED_PARTITIONS) {
        log_info("storage", "Removing %zu stray logs in all.", discard->renamed);
    }
    if (discard->renamed > 0) {
        enum status status = file_sync_directory(log_dir_path(discard->dir->data->log_dir));
        (void)status; /* logged; the next start finds any directory that a crash brings back */
    }
}

static void add_stray(struct discard *discard, const struct log_dir_partition *found,
                      uint64_t group)
{
    if (discard->count == discard->capacity) {
        discard->capacity = discard->capacity * 2 + 8;
        discard->strays =
            memory_resize(discard->strays, discard->capacity, sizeof *discard->strays);
        discard->groups =
            memory_resize(discard->groups, discard->capacity, sizeof *discard->groups);
    }
    discard->groups[discard->count] = group;
    discard->strays[discard->count++] =
        found == NULL ? (struct stray){0}
                      : (struct stray){memory_copy_text(found->topic), found->partition};
}

static bool is_in_other_dir(const struct discard *discard, uint64_t group)
{
    return dir_assign_find(discard->broker->shards[0].replicas, group) != discard->dir;
}

static void check_partition(void *context, const struct log_dir_partition *found)
{
    struct discard *discard = context;
    struct view name = view_text(found->topic);
    if (view_is(name, TOPIC_CLUSTER_METADATA)) {
        return;
    }
    struct topic_image *topic = image_topic(discard->image, name);
    /* Without an id nothing was written yet; another id is that of an earlier topic of the name. */
    bool is_of_topic = topic != NULL && (uuid_is_zero(found->topic_id) ||
                                         topic_id_matches(found->topic_id, topic->id));
    if (!is_of_topic || !topic_image_has(topic, found->partition)) {
        discard_partition(discard, found->topic, found->partition);
        return;
    }
    const struct partition_group *group = topic_image_group(topic, found->partition);
    struct replicas *replicas = discard->broker->shards[0].replicas;
    if ((discard->broker->in_cluster && !superseded_or_assigned(replicas, group)) ||
        is_in_other_dir(discard, group->id)) {
        add_stray(discard, found, group->id);
    }
}

static void search_done(struct search *search)
{
    assert(search->pending > 0);
    if (--search->pending == 0) {
        search->done(search->context);
        free(search);
    }
}

static void end(struct discard *discard)
{
    struct search *search = discard->search;
    sync_renames(discard);
    for (size_t i = 0; i < discard->count; i++) {
        free(discard->strays[i].topic);
    }
    free(discard->strays);
    free(discard->groups);
    free(discard);
    search_done(search);
}

/* Journal and checkpoints have nothing of them any more, for good. */
static void discard_strays(void *context, enum status status)
{
    struct discard *discard = context;
    assert(discard->count > 0 && discard->image == NULL);
    for (size_t i = 0; i < discard->count && status == STATUS_OK; i++) {
        if (!planted(PLANT_STRAYS_FIRST)) {
            boot_forget(discard->dir->data->boot, discard->groups[i]);
        }
        if (discard->strays[i].topic != NULL) {
            discard_partition(discard, discard->strays[i].topic, discard->strays[i].partition);
        }
    }
    end(discard);
}

static void search_dir(struct group *carrier, struct shard_dir *dir, const struct image *image,
                       struct search *search)
{
    struct discard *discard = memory_new_zero(1, sizeof *discard);
    *discard = (struct discard){
        .broker = carrier->shard->broker, .dir = dir, .image = image, .search = search};
    for (struct journal_boot *part = dir->data->boot->groups; part != NULL; part = part->hh.next) {
        if (is_in_other_dir(discard, part->group)) {
            add_stray(discard, NULL, part->group);
        }
    }
    enum status status = STATUS_OK;
    if (!log_dir_is_new(dir->data->log_dir)) {
        status = log_dir_each_partition(dir->data->log_dir, check_partition, discard);
    }
    if (status != STATUS_OK) {
        log_warn("storage", "Cannot list the data directory to find stray logs: %s. Check the "
                 "disk.", status_text(status));
    }
    discard->image = NULL;
    if (discard->count == 0) {
        end(discard);
    } else if (planted(PLANT_STRAYS_FIRST)) {
        discard_strays(discard, STATUS_OK);
    } else {
        group_removal_steps(carrier, dir, discard->groups, discard->count, discard_strays,
                            discard);
    }
}

void leftovers_discard_partitions(struct group *carrier, const struct image *image,
                                  void (*done)(void *context), void *context)
{
    struct replicas *replicas = carrier->shard->replicas;
    assert(carrier->id == METADATA_GROUP_ID && done != NULL);
    struct search *search = memory_new(sizeof *search);
    *search = (struct search){.pending = 1, .done = done, .context = context};
    for (int i = 0; i < replicas->dir_count; i++) {
        if (!replicas->dirs[i].is_detached) {
            search->pending++;
            search_dir(carrier, &replicas->dirs[i], image, search);
        }
    }
    search_done(search);
}

struct removal {
    struct log_job job;
    struct log_dir *log_dir;
};

static enum status remove_renamed(struct log_job *job)
{
    return log_dir_remove_leftovers(container_of(job, struct removal, job)->log_dir);
}

static void removed(struct log_job *job, enum status status)
{
    if (status != STATUS_OK) {
        log_warn("storage", "Cannot remove the logs of deleted partitions: %s. Retrying at the "
                 "next start.", status_text(status));
    }
    free(container_of(job, struct removal, job));
}

static void forget_groups(const struct shard_dir *dir)
{
    for (struct journal_boot *part = dir->data->boot->groups; part != NULL; part = part->hh.next) {
        if (!part->used) {
            journal_forget(dir->journal, part->group);
        }
    }
    if (log_dir_is_new(dir->data->log_dir)) {
        return;
    }
    struct removal *removal = memory_new_zero(1, sizeof *removal);
    removal->log_dir = dir->data->log_dir;
    removal->job = (struct log_job){.run = remove_renamed, .done = removed};
    log_writer_submit(dir->writer, dir->logs, &removal->job);
}

void leftovers_forget_groups(struct broker *broker)
{
    struct replicas *replicas = broker->shards[0].replicas;
    for (int i = 0; i < replicas->dir_count; i++) {
        if (!data_dir_is_offline(&broker->dirs[i]) || i == METADATA_DIR) {
            forget_groups(&replicas->dirs[i]);
        }
    }
    if (broker->dir_table != NULL) {
        dir_table_prune(broker->dir_table);
        dir_assign_save(replicas, NULL, NULL);
    }
}
