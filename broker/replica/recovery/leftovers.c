/* Cleaning up after a crash. Nothing here is urgent or can lose data that a topic still has; what
 * fails is logged and tried again at the next start. Groups go by the steps of group_removal.h. */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/config/topic_name.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/recovery/orphans.h"
#include "broker/replica/reassignment/group_removal.h"
#include "broker/replica/startup.h"
#include "io/work_watch.h"
#include "storage/dirs/dir_table.h"
#include "storage/flush/paced_removal.h"
#include "storage/log_dir.h"
#include "storage/verify/small_files.h"

/* A partition that lives elsewhere now. */
struct stray {
    char *topic;                 /* null: the partition group has only journal records here */
    int32_t partition;
    bool is_kept;                /* orphans.h */
};

/* The search in all directories. */
struct search {
    int pending;
    bool keeps;                  /* all stray data (orphans.h) */
    bool has_failed;             /* to keep some; then no topic may open */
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

static void check_kept(const struct discard *discard, enum status status)
{
    if (status != STATUS_OK) {
        discard->search->has_failed = true;
        orphans_fail(discard->dir->data, status);
    }
}

static void discard_partition(struct discard *discard, const char *topic, int32_t partition,
                              bool is_kept)
{
    if (is_kept) {
        check_kept(discard, orphans_keep_log(discard->dir->data, topic, partition,
                                             "is not assigned to this directory"));
        return;
    }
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

/* Until the new replica has caught up, the old one may have the only good copy of a record. */
static bool is_being_rebuilt(const struct discard *discard, uint64_t group)
{
    const struct broker *broker = discard->broker;
    struct dir_entry entry;
    if (!dir_table_get(broker->dir_table, group, &entry) || !entry.is_rebuilt) {
        return false;
    }
    const struct boot *boot = broker->dirs[entry.dir].boot;
    const struct journal_boot *part = boot != NULL ? boot_find(boot, group) : NULL;
    return part == NULL || part->loss != BOOT_NOTHING_LOST;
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
    bool is_kept = discard->search->keeps || is_being_rebuilt(discard, group);
    if (is_kept) {
        struct data_dir *dir = discard->dir->data;
        check_kept(discard, orphans_keep_batches(dir, boot_find(dir->boot, group), NULL));
    }
    discard->groups[discard->count] = group;
    discard->strays[discard->count++] =
        found == NULL ? (struct stray){0}
                      : (struct stray){memory_copy_text(found->topic), found->partition, is_kept};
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
    struct topic_image *topic = image_topic_by_id(discard->image, found->topic_id);
    if (topic == NULL) {
        topic = image_topic(discard->image, name);
    }
    /* Without an id the replica decides when it opens; another id is of an earlier topic. */
    bool is_of_topic = topic != NULL && (uuid_is_zero(found->topic_id) ||
                                         topic_id_matches(found->topic_id, topic->id));
    if (!is_of_topic || !topic_image_has(topic, found->partition)) {
        discard_partition(discard, found->topic, found->partition, discard->search->keeps);
        return;
    }
    const struct partition_group *group = topic_image_group(topic, found->partition);
    struct replicas *replicas = discard->broker->shards[0].replicas;
    if ((discard->broker->in_cluster && !dir_assign_has_replica(replicas, topic, group)) ||
        is_in_other_dir(discard, group->id)) {
        add_stray(discard, found, group->id);
    }
}

static void search_done(struct search *search)
{
    assert(search->pending > 0);
    if (--search->pending == 0) {
        if (!search->has_failed) {
            search->done(search->context);
        }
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
            discard_partition(discard, discard->strays[i].topic, discard->strays[i].partition,
                              discard->strays[i].is_kept);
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
    check_kept(discard, search->keeps ? status : STATUS_OK);
    discard->image = NULL;
    if (discard->count == 0 || search->has_failed) {
        end(discard);
    } else if (planted(PLANT_STRAYS_FIRST)) {
        discard_strays(discard, STATUS_OK);
    } else {
        group_removal_steps(carrier, dir, discard->groups, discard->count, discard_strays,
                            discard);
    }
}

/* Only a committed record opens a replica. So if the journal has a partition group that the image
 * has never created, the metadata has lost its end, and stray logs may be of existing topics. */
static void keep_unknown_groups(struct search *search, struct shard_dir *dir,
                                const struct image *image)
{
    const struct discard discard = {.search = search, .dir = dir};
    for (struct journal_boot *part = dir->data->boot->groups; part != NULL; part = part->hh.next) {
        if (part->group >= image_next_group_id(image)) {
            search->keeps = true;
            check_kept(&discard, orphans_keep_batches(dir->data, part, NULL));
        }
    }
}

void leftovers_discard_partitions(struct group *carrier, const struct image *image,
                                  void (*done)(void *context), void *context)
{
    struct replicas *replicas = carrier->shard->replicas;
    assert(carrier->id == METADATA_GROUP_ID && done != NULL);
    struct search *search = memory_new(sizeof *search);
    *search = (struct search){.pending = 1, .done = done, .context = context};
    search->keeps = lost_journal_may_shorten_metadata(carrier->shard->broker);
    for (int i = 0; i < replicas->dir_count; i++) {
        if (!replicas->dirs[i].is_detached) {
            keep_unknown_groups(search, &replicas->dirs[i], image);
        }
    }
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
    struct write_pacer *pacer;
    struct buffer paths;
    size_t done_bytes;   /* of the paths */
    enum status failure; /* the first */
};

static enum status remove_renamed(struct log_job *job)
{
    struct removal *removal = container_of(job, struct removal, job);
    enum status status;
    work_watch_name("removing a deleted partition");
    if (removal->paths.length == 0) {
        status = log_dir_list_leftovers(removal->log_dir, &removal->paths);
    } else {
        const char *path = (const char *)removal->paths.data + removal->done_bytes;
        bool has_more;
        status = paced_removal_step(removal->pacer, path, &has_more);
        removal->done_bytes += has_more ? 0 : strlen(path) + 1;
    }
    removal->failure = removal->failure == STATUS_OK ? status : removal->failure;
    job->has_more = removal->done_bytes < removal->paths.length;
    return job->has_more ? STATUS_OK : removal->failure;
}

static void removed(struct log_job *job, enum status status)
{
    buffer_free(&container_of(job, struct removal, job)->paths);
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        log_warn("storage",
                 "Cannot remove the logs of deleted partitions: %s. Retrying at the "
                 "next start.",
                 status_text(status));
    }
    free(container_of(job, struct removal, job));
}

static void forget_groups(const struct shard_dir *dir)
{
    for (struct journal_boot *part = dir->data->boot->groups; part != NULL; part = part->hh.next) {
        enum status status = STATUS_OK;
        if (!part->used && lost_journal_may_shorten_metadata(dir->data->broker)) {
            status = orphans_keep_batches(dir->data, part, NULL);
        }
        if (status != STATUS_OK) {
            orphans_fail(dir->data, status);
            return;
        }
        if (!part->used) {
            journal_forget(dir->journal, part->group);
        }
    }
    if (log_dir_is_new(dir->data->log_dir)) {
        return;
    }
    struct removal *removal = memory_new_zero(1, sizeof *removal);
    removal->log_dir = dir->data->log_dir;
    removal->pacer = log_writer_pacer(dir->writer);
    removal->job = (struct log_job){
        .run = remove_renamed, .done = removed, .is_background = true, .not_before_ms = 1};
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
