/* A placeholder sends PeerConfirm to its leader. A positive response shows that a quorum exists
 * without it.
 *
 * That quorum may include a recovering replica, so a rebuild also waits until at least half of
 * the voters are in the ISR. During a reassignment, these are the original replicas.
 *
 * Without a grant, one of two voters cannot be elected, and it may itself be recovering from the
 * offline replica. That rebuild therefore needs a directory that is no longer listed, and a
 * PeerRead that the other voter serves. */
#include "broker/replica/jobs/dirs/dir_failure.h"

#include <assert.h>
#include <stdlib.h>

#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/jobs/compaction/cleaner.h"
#include "broker/replica/jobs/dirs/dir_move.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/jobs/repair/peer_read.h"
#include "broker/replica/recovery/ask_leader.h"
#include "broker/replica/recovery/group_reopen.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/lag.h"
#include "broker/peer/peers.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/peer.h"
#include "storage/dirs/dir_table.h"

enum { PROBE_EVERY_MS = 1000 };

/* Counts in the io_pending of its placeholder, which therefore has one at a time. */
struct probe {
    struct peer_call call;
    struct peer_read read;
    struct group *group;
};

void dir_failure_begin(struct replicas *replicas, struct shard_dir *dir)
{
    enum status status = (enum status)atomic_load(&dir->data->failure);
    assert(dir->data->index != METADATA_DIR && status != STATUS_OK);
    dir->is_detached = true;
    dir->journal = NULL;
    dir->offline_ms = clock_monotonic_ms();
    log_writer_fail(dir->writer, status);
    struct group *group = replicas->groups;
    /* A reopened partition group goes to the end of the list. */
    for (unsigned left = HASH_CNT(by_id, replicas->groups); left > 0 && group != NULL; left--) {
        struct group *next = group->by_id.next;
        if (group->dir == dir) {
            group_fail(group, status);
            if (!atomic_load(&replicas->shard->broker->closing)) {
                group_reopen(group, (struct reopening){REOPEN_KEEP_ALL});
            }
        }
        group = next;
    }
    /* The directory may hang, so nothing else may wait for the end of its jobs. */
    disk_waits_dir_failed(replicas, dir);
    dir_move_dir_failed(replicas, dir);
    cleaner_dir_failed(replicas, dir);
    atomic_fetch_add(&dir->data->detached_shards, 1);
}

static void reassigned(void *context, enum status status)
{
    struct group *group = context;
    struct replicas *replicas = group->shard->replicas;
    if (status == STATUS_OK && !group_is_closed(group)) {
        struct shard_dir *dir = dir_assign_find(replicas, group->id);
        log_warn("replica",
                 "Rebuilding the replica of %s in %s from the other replicas, because "
                 "%s is offline.",
                 GROUP_LABEL(group), dir->data->path, group->dir->data->path);
        group_reopen(group, (struct reopening){REOPEN_KEEP_ALL, dir});
    }
    group_io_done(group);
}

static void rebuild_if_due(struct group *group)
{
    struct replicas *replicas = group->shard->replicas;
    struct broker *broker = group->shard->broker;
    int64_t delay_ms = config_long(broker->config, CONFIG_OTTLA_LOG_DIR_REBUILD_DELAY_MS);
    assert(group->dir->is_detached);
    if (delay_ms < 0 || clock_monotonic_ms() - group->dir->offline_ms < (uint64_t)delay_ms ||
        atomic_load(&broker->closing) || dir_move_is_active(replicas, group->id) ||
        dir_assign_find(replicas, group->id) != group->dir || !group_is_assigned(group)) {
        return;
    }
    const struct shard_dir *dir = dir_assign_choose(replicas);
    if (dir_assign_accepts(replicas, dir) && disk_waits_dir_is_ready(dir, group->topic)) {
        dir_table_set(broker->dir_table, group->id,
                      (struct dir_entry){dir->data->index, DIR_NONE, true});
        group_io_begin(group);
        dir_assign_save(replicas, reassigned, group);
    }
}

static void end_probe(struct probe *probe, bool has_source)
{
    if (has_source && !group_is_closed(probe->group)) {
        rebuild_if_due(probe->group);
    }
    group_io_done(probe->group);
    free(probe);
}

/* A recovering replica helps to confirm a leader, but cannot elect the next one. At least half of
 * the voters must therefore be in the ISR before this replica gives up its data. */
static bool others_can_elect(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    const struct partition_group *place =
        topic_image_group(group->topic, group->partitions[0]->number);
    uint64_t lag = lag_of(directory_lag(broker->directory, group->id), place);
    return lag_half_is_in_sync(lag, place, broker->node_id);
}

static void confirmed(struct peer_call *call, enum status status, struct slice body)
{
    struct peer_confirm_response response;
    struct probe *probe = container_of(call, struct probe, call);
    end_probe(probe, ask_leader_response(call, status, body, &response) &&
                         response.error_code == KAFKA_NONE && !group_is_closed(probe->group) &&
                         others_can_elect(probe->group));
}

static struct probe *new_probe(struct group *group)
{
    assert(group->io_pending == 0);
    struct probe *probe = memory_new_zero(1, sizeof *probe);
    probe->group = group;
    group_io_begin(group);
    return probe;
}

static void partner_read(struct peer_read *read, int16_t error, struct view batches)
{
    (void)batches;
    end_probe(container_of(read, struct probe, read),
              error == KAFKA_NONE || error == KAFKA_OFFSET_OUT_OF_RANGE);
}

/* One of two voters cannot be elected, but has every commit. A read shows that it is online. */
static void ask_partner(struct group *group)
{
    assert(group->members.count == 2 && group->partition_count > 0);
    struct probe *probe = new_probe(group);
    probe->read = (struct peer_read){
        .shard = group->shard,
        .group = group->id,
        .node = group->members.items[group->members.items[0].id == raft_id(group->raft) ? 1 : 0].id,
        .log = group->partitions[0]->number,
        .max_bytes = 1,
        .done = partner_read,
    };
    peer_read_start(&probe->read);
}

static void probe_others(struct group *group)
{
    int32_t leader = group_other_leader(group);
    if (leader >= 0) {
        struct probe *probe = new_probe(group);
        probe->call =
            (struct peer_call){.node = leader, .timeout_ms = PROBE_EVERY_MS, .done = confirmed};
        ask_leader(group, &probe->call);
    } else if (group->members.count == 2 && !group->dir->data->is_listed) {
        /* The partner may be recovering from this replica, so the operator must have given up the
         * directory. */
        ask_partner(group);
    }
}

void dir_failure_tick(struct replicas *replicas, uint64_t now_ms)
{
    bool has_offline = false;
    for (int i = METADATA_DIR + 1; i < replicas->dir_count; i++) {
        has_offline = has_offline || replicas->dirs[i].is_detached;
    }
    if (!has_offline || now_ms < replicas->next_rebuild_ms ||
        !replicas->shard->broker->in_cluster) {
        return;
    }
    replicas->next_rebuild_ms = now_ms + PROBE_EVERY_MS;
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->dir->is_detached && group->members.count > 0 && group->io_pending == 0) {
            probe_others(group);
        }
    }
}
