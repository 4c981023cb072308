/* PeerRead does not return the log start offset. Where a voter has deleted more than this replica,
 * a binary search finds it. */
#include "broker/replica/jobs/repair/source_check.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/jobs/repair/peer_read.h"
#include "broker/replica/recovery/ask_leader.h"
#include "messages/errors.h"
#include "protocol/records.h"
#include "storage/log_dir.h"

enum { READ_BYTES = 1024 * 1024 };

struct wanted_log {
    int32_t number;
    int64_t start_offset;
    int64_t end_offset;
};

struct source_check {
    struct peer_read read;
    struct source_check **handle;
    struct wanted_log *logs;
    size_t log_count;
    size_t log;                       /* being read */
    int32_t voters[RAFT_MEMBERS_MAX]; /* the others, the leader first */
    size_t voter_count;
    size_t voter; /* being read */
    size_t missing_count;
    bool has_leader;
    bool is_searching;
    int64_t deleted_offset; /* of the search: the voter's log starts above it, */
    int64_t present_offset; /* and not above this one */
    void (*done)(void *context, bool has_sources);
    void *context;
};

static bool is_voter(const struct raft_member *member)
{
    return (member->flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
}

/* An offline replica applies no entry, so its own members may be from before a reassignment or a
 * change of the controller quorum. */
static size_t list_voters(const struct group *group, int32_t voters[RAFT_MEMBERS_MAX])
{
    const struct partition_group *place = group_place(group);
    const struct broker *broker = group->shard->broker;
    size_t count = 0;
    if (group->topic == NULL && !group_is_online(group)) {
        for (; count < (size_t)broker->voter_count && count < RAFT_MEMBERS_MAX; count++) {
            voters[count] = broker->voters[count].node_id;
        }
        return count;
    }
    if (place != NULL && !group_is_online(group)) {
        int32_t replica_count;
        const int32_t *replicas = partition_group_original(place, &replica_count);
        for (; count < (size_t)replica_count && count < RAFT_MEMBERS_MAX; count++) {
            voters[count] = replicas[count];
        }
        return count;
    }
    for (uint32_t i = 0; i < group->members.count; i++) {
        if (is_voter(&group->members.items[i])) {
            voters[count++] = group->members.items[i].id;
        }
    }
    return count;
}

/* The other of two replicas has every commit, unless this one may have continued alone. */
bool source_check_is_possible(const struct group *group)
{
    bool commits_on_both =
        group->topic == NULL ||
        (!group->shard->metadata->cluster->has_pair_failover && grants_latest(group).term == 0);
    int32_t voters[RAFT_MEMBERS_MAX];
    return raft_role(group->raft) != RAFT_LEADER &&
           (group_other_leader(group) >= 0 ||
            (commits_on_both && list_voters(group, voters) == 2 && !group_is_online(group)));
}

void source_check_cancel(struct source_check *check)
{
    assert(*check->handle == check);
    peer_read_cancel(&check->read);
    *check->handle = NULL;
    free(check->logs);
    free(check);
}

static void finish(struct source_check *check)
{
    void (*done)(void *context, bool has_sources) = check->done;
    void *context = check->context;
    bool has_sources = check->missing_count == 0;
    source_check_cancel(check);
    done(context, has_sources);
}

static void read_at(struct source_check *check, int64_t offset)
{
    assert(offset >= 0 && check->log < check->log_count);
    check->read.offset = offset;
    check->read.max_bytes = check->is_searching ? 1 : READ_BYTES;
    peer_read_start(&check->read);
}

/* Goes on with the current log of the current voter, or the next one that has something to read. */
static void advance(struct source_check *check)
{
    check->is_searching = false;
    while (check->missing_count > 0 && check->voter + check->missing_count <= check->voter_count) {
        if (check->log == check->log_count) {
            check->missing_count--;
            check->voter++;
            check->log = 0;
            continue;
        }
        const struct wanted_log *log = &check->logs[check->log];
        if (log->start_offset < log->end_offset) {
            check->read.node = check->voters[check->voter];
            check->read.log = log->number;
            read_at(check, log->start_offset);
            return;
        }
        check->log++;
    }
    finish(check);
}

static void reject_voter(struct source_check *check)
{
    assert(check->voter < check->voter_count && check->missing_count > 0);
    bool is_leader = check->has_leader && check->voter == 0;
    check->voter = is_leader ? check->voter_count : check->voter + 1;
    check->log = 0;
    advance(check);
}

static void search(struct source_check *check, bool is_present)
{
    assert(check->log < check->log_count);
    assert(is_present ? check->is_searching : check->read.offset >= 0);
    struct wanted_log *log = &check->logs[check->log];
    check->present_offset = check->is_searching ? check->present_offset : log->end_offset;
    *(is_present ? &check->present_offset : &check->deleted_offset) = check->read.offset;
    int64_t distance = check->present_offset - check->deleted_offset;
    bool is_leader = check->has_leader && check->voter == 0;
    check->is_searching = distance > 1;
    if (check->is_searching) {
        read_at(check, check->deleted_offset + distance / 2);
    } else if (check->present_offset < log->end_offset) {
        log->start_offset = is_leader ? check->present_offset : log->start_offset;
        read_at(check, check->present_offset);
    } else if (is_leader) { /* a leader does not lag, so it has deleted all of it */
        log->start_offset = log->end_offset;
        advance(check);
    } else {
        reject_voter(check);
    }
}

static void batches_read(struct peer_read *read, int16_t error, struct view batches)
{
    struct source_check *check = container_of(read, struct source_check, read);
    if (error == KAFKA_OFFSET_OUT_OF_RANGE || (error == KAFKA_NONE && check->is_searching)) {
        search(check, error == KAFKA_NONE);
        return;
    }
    int64_t offset = read->offset;
    struct view batch;
    struct batch_header header;
    while (error == KAFKA_NONE && batch_next(&batches, &batch, &header) == STATUS_OK &&
           batch_validate(batch, &header) == STATUS_OK && batch_last_offset(&header) >= offset &&
           batch_last_offset(&header) < INT64_MAX) {
        offset = batch_last_offset(&header) + 1;
    }
    /* Under steady writes, the last batches of a cached topic are always still in memory. The
     * voter then has to show only that its log reaches the end. */
    bool caches_rest = error == KAFKA_OFFSET_NOT_AVAILABLE && !check->is_searching;
    int64_t end_offset = check->logs[check->log].end_offset;
    if (offset == read->offset && !caches_rest) {
        reject_voter(check);
    } else if (caches_rest && offset < end_offset - 1) {
        read_at(check, end_offset - 1);
    } else if (!caches_rest && offset < end_offset) {
        read_at(check, offset);
    } else {
        check->log++;
        advance(check);
    }
}

static void want(struct source_check *check, struct wanted_log log)
{
    assert(log.start_offset <= log.end_offset);
    for (size_t i = 0; i < check->log_count; i++) {
        struct wanted_log *known = &check->logs[i];
        if (known->number == log.number) {
            known->start_offset =
                log.start_offset > known->start_offset ? log.start_offset : known->start_offset;
            known->end_offset =
                log.end_offset > known->end_offset ? log.end_offset : known->end_offset;
            return;
        }
    }
    check->logs = memory_resize(check->logs, check->log_count + 1, sizeof log);
    check->logs[check->log_count++] = log;
}

/* The logs of an offline replica may end early, or not be open at all. */
static void list_logs(struct source_check *check, const struct group *group, bool keeps_logs)
{
    struct checkpoint checkpoint;
    struct checkpoint_store *store = log_dir_checkpoints(group->dir->data->log_dir);
    enum status status = !group_is_online(group)
                             ? checkpoint_store_read(store, group->id, &checkpoint)
                             : STATUS_NOT_FOUND;
    if (status == STATUS_IO || status == STATUS_NO_FILES) {
        check->voter_count = 0; /* the offsets are unknown, so no voter can show that it has them */
    } else if (status == STATUS_OK) {
        for (size_t i = 0; i < checkpoint.partition_count; i++) {
            const struct checkpoint_partition *known = &checkpoint.partitions[i];
            want(check,
                 (struct wanted_log){known->partition, known->log_start, known->next_offset});
        }
        checkpoint_free(&checkpoint);
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            if (at->log != NULL) {
                want(check, (struct wanted_log){at->number, partition_log_start(at->log),
                                                partition_log_end(at->log)});
            }
        }
    }
    for (size_t i = 0; i < check->log_count && keeps_logs; i++) {
        struct wanted_log *log = &check->logs[i];
        log->start_offset = log->end_offset - (log->start_offset < log->end_offset ? 1 : 0);
    }
}

void source_check_start(struct group *group, bool keeps_logs, struct source_check **handle,
                        void (*done)(void *context, bool has_sources), void *context)
{
    assert(*handle == NULL && done != NULL);
    assert(source_check_is_possible(group));
    const struct broker *broker = group->shard->broker;
    struct source_check *check = memory_new_zero(1, sizeof *check);
    int32_t leader = group_other_leader(group);
    check->read =
        (struct peer_read){.shard = group->shard, .group = group->id, .done = batches_read};
    check->handle = handle;
    check->done = done;
    check->context = context;
    check->has_leader = leader >= 0;
    check->voters[0] = leader;
    check->voter_count = check->has_leader ? 1 : 0;
    int32_t voters[RAFT_MEMBERS_MAX];
    size_t voter_count = list_voters(group, voters);
    for (size_t i = 0; i < voter_count && check->voter_count < RAFT_MEMBERS_MAX; i++) {
        int32_t node = voters[i];
        if (node != broker->node_id && node != leader && peers_is_alive(broker, node)) {
            check->voters[check->voter_count++] = node;
        }
    }
    check->missing_count = voter_count > 0 ? (voter_count + 1) / 2 : 1;
    list_logs(check, group, keeps_logs);
    *handle = check;
    advance(check);
}
