/* Two hashes, which are empty as a rule. An unopened partition group stays in its hash when it is
 * deleted or reassigned, and its retry then finds nothing to open. */
#include "broker/replica/dirs/disk_waits.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/awaited.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/core/group_role.h"
#include "storage/dirs/dir_table.h"
#include "storage/pending_deletions.h"

struct unopened_group {
    UT_hash_handle hh;
    uint64_t id;
    struct topic_image *topic; /* a reference */
    bool is_starting;          /* counted in groups_starting */
    bool is_of_first_round;    /* it waits only for time, and no other round comes meanwhile */
};

static bool is_closing(const struct replicas *replicas)
{
    return replicas->is_closing || atomic_load(&replicas->shard->broker->closing);
}

void disk_waits_hold(struct group_hold *hold, const struct group *group, struct shard_dir *target)
{
    assert(hold->topic == NULL);
    *hold = (struct group_hold){
        .id = group->id, .topic = topic_image_ref(group->topic), .dirs = {group->dir, target}};
    HASH_ADD(hh, group->shard->replicas->waits.holds, id, sizeof hold->id, hold);
}

void disk_waits_release(struct replicas *replicas, struct group_hold *hold)
{
    if (hold->topic == NULL) {
        return;
    }
    HASH_DELETE(hh, replicas->waits.holds, hold);
    const struct group *group = replicas_group(replicas, hold->id);
    if (group != NULL && !is_closing(replicas) && !disk_waits_is_held(replicas, hold->id) &&
        group->topic != metadata_topic_by_id(replicas->shard->metadata, hold->topic->id)) {
        replicas_update_group(replicas, hold->topic->id, hold->id);
    }
    for (int i = 0; i < 2 && hold->is_deleted; i++) {
        pending_deletions_remove(log_writer_deletions(hold->dirs[i]->writer), hold->topic->name);
    }
    topic_image_unref(hold->topic);
    hold->topic = NULL;
}

void disk_waits_dir_failed(struct replicas *replicas, const struct shard_dir *dir)
{
    struct group_hold *hold;
    struct group_hold *next;
    HASH_ITER(hh, replicas->waits.holds, hold, next) {
        if (hold->dirs[0] == dir && hold->dir_failed != NULL) {
            hold->dir_failed(hold);
        }
    }
}

static struct group_hold *find_hold(const struct replicas *replicas, uint64_t id)
{
    struct group_hold *hold = NULL;
    HASH_FIND(hh, replicas->waits.holds, &id, sizeof id, hold);
    return hold;
}

bool disk_waits_is_held(const struct replicas *replicas, uint64_t id)
{
    return find_hold(replicas, id) != NULL;
}

bool disk_waits_defer_removal(struct replicas *replicas, uint64_t id)
{
    struct group_hold *hold = find_hold(replicas, id);
    if (hold == NULL) {
        return false;
    }
    for (int i = 0; i < 2 && !hold->is_deleted; i++) {
        pending_deletions_add(log_writer_deletions(hold->dirs[i]->writer), hold->topic->name);
    }
    hold->is_deleted = true;
    return true;
}

bool disk_waits_dir_is_ready(const struct shard_dir *dir, const struct topic_image *topic)
{
    return !data_dir_is_stalled(dir->data) &&
           !pending_deletions_contain(log_writer_deletions(dir->writer), topic->name);
}

/* A placeholder touches no file. */
static bool may_open(const struct replicas *replicas, const struct topic_image *topic, uint64_t id)
{
    struct dir_table *table = replicas->shard->broker->dir_table;
    const struct shard_dir *dir = dir_assign_find(replicas, id);
    return (table == NULL || dir_table_is_durable(table, id)) &&
           (dir->is_detached || disk_waits_dir_is_ready(dir, topic));
}

static struct unopened_group *find_unopened(const struct replicas *replicas, uint64_t id)
{
    struct unopened_group *unopened = NULL;
    HASH_FIND(hh, replicas->waits.unopened, &id, sizeof id, unopened);
    return unopened;
}

static void retry_due(struct shard_task *task)
{
    disk_waits_retry(container_of(task, struct replicas, waits.retry));
}

/* Opening thousands of partition groups in one turn would make the node look dead. */
static bool yields(struct replicas *replicas)
{
    if (is_closing(replicas) || !shard_slice_is_over(replicas->shard)) {
        return false;
    }
    replicas->waits.retry.run = retry_due;
    shard_background(replicas->shard, &replicas->waits.retry);
    return true;
}

bool disk_waits_defer_open(struct replicas *replicas, struct topic_image *topic, uint64_t id)
{
    if (find_unopened(replicas, id) != NULL) {
        return true;
    }
    if ((!replicas->has_image || may_open(replicas, topic, id)) && !yields(replicas)) {
        return false;
    }
    struct unopened_group *unopened = memory_new(sizeof *unopened);
    *unopened = (struct unopened_group){.id = id,
                                        .topic = topic_image_ref(topic),
                                        .is_starting = true,
                                        .is_of_first_round = !replicas->has_image};
    HASH_ADD(hh, replicas->waits.unopened, id, sizeof unopened->id, unopened);
    directory_add(replicas->shard->broker->directory, id);
    replicas->groups_starting++;
    return true;
}

static void end_start(struct replicas *replicas, struct unopened_group *unopened)
{
    if (unopened->is_starting) {
        unopened->is_starting = false;
        replicas_group_started(replicas);
    }
}

static void end_wait(struct replicas *replicas, struct unopened_group *unopened)
{
    uint64_t id = unopened->id;
    assert((unopened == replicas->waits.unopened) == (unopened->hh.prev == NULL));
    HASH_DELETE(hh, replicas->waits.unopened, unopened);
    if (!is_closing(replicas) && unopened->is_of_first_round) {
        replicas_open_assigned(replicas, unopened->topic, id, true);
    } else if (!is_closing(replicas)) {
        replicas_update_group(replicas, unopened->topic->id, id);
        if (replicas_group(replicas, id) == NULL && find_unopened(replicas, id) == NULL) {
            dir_table_remove(replicas->shard->broker->dir_table, id);
        }
    }
    end_start(replicas, unopened);
    topic_image_unref(unopened->topic);
    free(unopened);
}

void disk_waits_retry(struct replicas *replicas)
{
    struct unopened_group *unopened;
    struct unopened_group *next;
    list_unlink(&replicas->waits.retry.link);
    HASH_ITER(hh, replicas->waits.unopened, unopened, next) {
        if (is_closing(replicas) || unopened->is_of_first_round ||
            may_open(replicas, unopened->topic, unopened->id)) {
            if (yields(replicas)) {
                return;
            }
            end_wait(replicas, unopened);
        }
    }
}

void replicas_round_end_waits(struct replicas *replicas)
{
    if (!atomic_load(&replicas->shard->broker->serving)) {
        return;
    }
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        group_started(group);
    }
    for (struct unopened_group *at = replicas->waits.unopened; at != NULL; at = at->hh.next) {
        end_start(replicas, at);
    }
    awaited_end_all(replicas);
}

void disk_waits_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct disk_waits *waits = &replicas->waits;
    disk_waits_retry(replicas);
    if (!replicas->is_in_round) {
        return;
    }
    if (replicas->groups_starting < waits->min_starting) {
        waits->min_starting = replicas->groups_starting;
        waits->round_deadline_ms = now_ms + GROUP_START_MS;
    } else if (now_ms >= waits->round_deadline_ms) {
        replicas_round_end_waits(replicas);
    }
}
