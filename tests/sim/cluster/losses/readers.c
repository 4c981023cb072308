/* A reader takes its records from the committed history, and may commit seconds later. Each commit
 * is kept, because one without a response may take effect at any time. */
#include "tests/sim/cluster/losses/readers.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/lost_tails.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/join_group.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "messages/sync_group.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { PLACE = LEDGER_FIRST_PLACE - 8, NAME_BYTES = 24, RETRY_MS = 200, PACE_MS = 3000 };
enum { WATCH_MS = 500, OVERDUE_WATCHES = 9000 / WATCH_MS };

enum kind {
    KIND_PLAIN,  /* no member, and no leader epochs */
    KIND_EPOCHS, /* no member; it commits the epoch of its last record */
    KIND_MEMBER, /* reads on until it is removed, and repeats the epoch of OffsetFetch, as sarama */
    KINDS
};

/* Producers write at least to the first two partitions. */
enum { READERS = 2 * KINDS };

struct commit {
    int64_t offset;
    size_t cuts;         /* of the partition, when its first record was read */
    int64_t read_end;    /* the position at the first later cut; it has skipped nothing above */
    int32_t epoch;       /* -1: none */
    bool is_doubtful;    /* no response says whether it took effect */
    bool may_be_moved;   /* it has no epoch, and its coordinator's metadata lacked a lost tail */
    bool is_unprotected; /* it may arrive after a cut, with no epoch or member to reveal that */
};

struct reader {
    struct caller caller;
    char group[NAME_BYTES];
    enum kind kind;
    int partition;
    int coordinator; /* 0: unknown */
    void (*step)(struct reader *reader);
    char member_id[MEMBER_ID_BYTES];
    int32_t generation;
    struct commit next;
    bool tracks_epochs; /* until its next OffsetFetch; a member stands for another client then */
    bool has_offset;    /* by its last OffsetFetch */
    struct growing commits; /* struct commit */
    size_t reused_cuts;     /* when its OffsetFetch was sent */
    bool is_done;
};

static struct reader readers[READERS];
static int count;

/* A leader has held its producers for so long that they may go on before all coordinators know of
 * the loss. Until they do, a group may get an old offset, and then repeat records. */
static bool is_overdue;

static void find_coordinator(struct reader *reader);
static void fetch_offset(struct reader *reader);
static void join(struct reader *reader);

static void run_step(void *context, uint64_t)
{
    struct reader *reader = context;
    if (reader->coordinator == 0) {
        find_coordinator(reader);
    } else if (clients_are_stopping()) {
        fetch_offset(reader);
    } else {
        reader->step(reader);
    }
}

static void later(struct reader *reader, void (*step)(struct reader *), uint64_t max_ms)
{
    reader->step = step;
    world_after(1000 + world_random(world_random(max_ms + 1) * MS_NS + 1), run_step, reader, 0);
}

/* After an error the reader tries again, or joins again. */
static bool succeeds(struct reader *reader, int16_t error)
{
    bool is_removed = error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_ILLEGAL_GENERATION ||
                      error == KAFKA_REBALANCE_IN_PROGRESS;
    world_require(error == KAFKA_NONE || is_removed || client_may_retry(error), "%s: error %d",
                  reader->group, error);
    if (is_removed) {
        later(reader, reader->kind == KIND_MEMBER ? join : fetch_offset, RETRY_MS);
    } else if (error != KAFKA_NONE) {
        reader->coordinator = 0;
        later(reader, reader->step, RETRY_MS);
    }
    return error == KAFKA_NONE;
}

static void found(void *owner, const void *message)
{
    struct reader *reader = owner;
    const struct find_coordinator_response *response = message;
    if (response == NULL) {
        succeeds(reader, KAFKA_REQUEST_TIMED_OUT);
    } else if (succeeds(reader, response->error_code)) {
        reader->coordinator = response->node_id;
        later(reader, reader->step, 0);
    }
}

static void find_coordinator(struct reader *reader)
{
    const struct find_coordinator_request request = {.key = view_text(reader->group)};
    if (!clients_topic_exists()) {
        later(reader, reader->step, RETRY_MS);
        return;
    }
    caller_ask(&reader->caller, client_any_node(), API_FIND_COORDINATOR, 3, &request, found);
}

/* ---- Commits -------------------------------------------------------------------------------- */

static void read_to_end(struct reader *reader);

static void committed(void *owner, const void *message)
{
    struct reader *reader = owner;
    const struct offset_commit_response *response = message;
    int16_t error =
        response != NULL ? response->topics[0].partitions[0].error_code : KAFKA_REQUEST_TIMED_OUT;
    struct commit *commit = growing_add(&reader->commits);
    *commit = reader->next;
    commit->is_doubtful = error != KAFKA_NONE;
    bool may_be_late = commit->is_doubtful || commit->cuts != model_cut_count(reader->partition);
    commit->is_unprotected =
        may_be_late && commit->epoch < 0 && (reader->kind != KIND_MEMBER || !reader->has_offset);
    world_say("%s commits %" PRId64 " with epoch %d: error %d", reader->group, commit->offset,
              commit->epoch, error);
    if (succeeds(reader, error)) {
        bool reads_on = reader->kind == KIND_MEMBER && !reader->tracks_epochs && !world_chance(4);
        later(reader, reads_on ? read_to_end : fetch_offset, PACE_MS);
    }
}

/* The epoch of the partition's latest lost tail in the node's metadata. */
static int32_t known_tail(const struct sim_node *node, int partition)
{
    const struct metadata_cache *cache =
        node->broker != NULL ? node->broker->shards[0].metadata : NULL;
    const struct topic_image *topic =
        cache != NULL ? metadata_topic(cache, VIEW_LITERAL(WORK_TOPIC)) : NULL;
    return topic != NULL
               ? lost_tails_find(cache->cluster->lost_tails, topic->id, partition, 0).epoch
               : 0;
}

/* A coordinator can take over with older metadata than its predecessor, which the leader asked. */
static bool has_late_coordinator(const struct reader *reader)
{
    const struct sim_node *own = node_find(reader->coordinator);
    bool is_late = false;
    for (int i = 0; i < cluster.count && own->broker != NULL && own->broker->serving; i++) {
        is_late = is_late || known_tail(&cluster.nodes[i], reader->partition) >
                                 known_tail(own, reader->partition);
    }
    return is_late;
}

static void commit(struct reader *reader)
{
    reader->next.may_be_moved = reader->next.epoch < 0 && has_late_coordinator(reader);
    struct offset_commit_request_offset_commit_request_partition partition = {
        reader->partition, reader->next.offset, reader->next.epoch, -1, VIEW_EMPTY};
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(WORK_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = offset_commit_request_default;
    request.group_id = view_text(reader->group);
    request.member_id = view_text(reader->member_id);
    request.generation_id_or_member_epoch = reader->generation;
    request.topics = &topic;
    request.topics_count = 1;
    caller_ask(&reader->caller, reader->coordinator, API_OFFSET_COMMIT, 8, &request, committed);
}

static void read_to_end(struct reader *reader)
{
    struct commit *next = &reader->next;
    const struct committed_tail tail = check_committed_tail(reader->partition);
    size_t cuts = model_cut_count(reader->partition);
    if (reader->kind != KIND_MEMBER || reader->tracks_epochs) {
        int32_t epoch = reader->tracks_epochs ? tail.epoch : -1;
        *next = (struct commit){tail.end_offset, cuts, tail.end_offset, epoch};
    } else {
        next->offset = max_i64(next->offset, tail.end_offset);
        next->read_end = next->cuts == cuts ? next->offset : next->read_end;
    }
    later(reader, commit, world_chance(2) ? PACE_MS : 0);
}

/* ---- Checks --------------------------------------------------------------------------------- */

/* The first record that the commit's group has not read, given the first `cuts` cuts. */
static int64_t first_unread(const struct reader *reader, const struct commit *commit, size_t cuts)
{
    int64_t cut = model_first_new(reader->partition, commit->cuts, cuts);
    return cut < commit->read_end ? cut : commit->offset;
}

static bool explains(const struct reader *reader, const struct commit *commit, int64_t offset,
                     bool allows_old)
{
    int64_t cut = model_cut_offset(reader->partition, commit->cuts);
    bool may_repeat = (is_overdue && reader->kind != KIND_EPOCHS) || commit->may_be_moved;
    bool may_skip = allows_old || commit->is_unprotected;
    return (may_repeat || offset >= min_i64(commit->offset, cut)) &&
           offset <=
               (may_skip ? commit->offset : first_unread(reader, commit, reader->reused_cuts));
}

static bool is_explained(const struct reader *reader, int64_t offset, bool allows_old)
{
    bool is_replaced = false;
    for (size_t i = reader->commits.count; i > 0; i--) {
        const struct commit *commit = growing_at(&reader->commits, i - 1);
        if ((!is_replaced || commit->is_doubtful) && offset >= 0 &&
            explains(reader, commit, offset, allows_old)) {
            return true;
        }
        is_replaced = is_replaced || (!commit->is_doubtful && !lost_records_in_groups());
    }
    return offset < 0 && !is_replaced;
}

static void fetched(void *owner, const void *message)
{
    struct reader *reader = owner;
    const struct offset_fetch_response *response = message;
    if (!succeeds(reader, response != NULL ? response->error_code : KAFKA_REQUEST_TIMED_OUT) ||
        !succeeds(reader, response->topics[0].partitions[0].error_code)) {
        return;
    }
    int64_t offset = response->topics[0].partitions[0].committed_offset;
    world_say("%s fetches offset %" PRId64, reader->group, offset);
    world_require(is_explained(reader, offset, is_overdue),
                  "%s skips or repeats records of partition %d with offset %" PRId64, reader->group,
                  reader->partition, offset);
    reader->is_done = clients_are_stopping() && is_explained(reader, offset, false);
    reader->has_offset = offset >= 0;
    reader->tracks_epochs =
        reader->kind == KIND_EPOCHS || (reader->kind == KIND_MEMBER && world_chance(4));
    reader->next = (struct commit){max_i64(offset, 0), reader->reused_cuts, max_i64(offset, 0),
                                   response->topics[0].partitions[0].committed_leader_epoch};
    if (!reader->is_done) {
        later(reader, read_to_end, RETRY_MS);
    }
}

static void fetch_offset(struct reader *reader)
{
    int32_t partition = reader->partition;
    struct offset_fetch_request_offset_fetch_request_topic topic = {.name =
                                                                        VIEW_LITERAL(WORK_TOPIC),
                                                                    .partition_indexes = &partition,
                                                                    .partition_indexes_count = 1};
    struct offset_fetch_request request = offset_fetch_request_default;
    request.group_id = view_text(reader->group);
    request.topics = &topic;
    request.topics_count = 1;
    reader->reused_cuts = model_reused_cut_count(partition);
    caller_ask(&reader->caller, reader->coordinator, API_OFFSET_FETCH, 7, &request, fetched);
}

static void watch_holds(void *, uint64_t watches)
{
    bool holds = false;
    for (const struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count;
         node++) {
        for (int i = 0; i < MODEL_PARTITIONS; i++) {
            const struct partition *replica = node_replica(node, WORK_TOPIC, i);
            holds |= replica != NULL && replica->group->leads && lost_tail_holds(replica->group);
        }
    }
    is_overdue = is_overdue || watches >= OVERDUE_WATCHES;
    world_after((uint64_t)WATCH_MS * MS_NS, watch_holds, NULL, holds ? watches + 1 : 0);
}

/* ---- Members -------------------------------------------------------------------------------- */

static void synced(void *owner, const void *message)
{
    const struct sync_group_response *response = message;
    if (succeeds(owner, response != NULL ? response->error_code : KAFKA_REQUEST_TIMED_OUT)) {
        later(owner, fetch_offset, 0);
    }
}

static void joined(void *owner, const void *message)
{
    struct reader *reader = owner;
    const struct join_group_response *response = message;
    if (succeeds(reader, response != NULL ? response->error_code : KAFKA_REQUEST_TIMED_OUT)) {
        snprintf(reader->member_id, sizeof reader->member_id, "%.*s",
                 VIEW_PRINT(response->member_id));
        reader->generation = response->generation_id;
        const struct sync_group_request request = {.group_id = view_text(reader->group),
                                                   .generation_id = reader->generation,
                                                   .member_id = response->member_id};
        caller_ask(&reader->caller, reader->coordinator, API_SYNC_GROUP, 2, &request, synced);
    }
}

static void join(struct reader *reader)
{
    struct join_group_request_join_group_request_protocol protocol = {VIEW_LITERAL("any"),
                                                                      VIEW_EMPTY};
    const struct join_group_request request = {.group_id = view_text(reader->group),
                                               .session_timeout_ms = 1800000,
                                               .rebalance_timeout_ms = 500,
                                               .member_id = VIEW_EMPTY,
                                               .protocol_type = VIEW_LITERAL("reader"),
                                               .protocols = &protocol,
                                               .protocols_count = 1};
    caller_ask(&reader->caller, reader->coordinator, API_JOIN_GROUP, 3, &request, joined);
}

void readers_start(void)
{
    for (count = 0; count < READERS; count++) {
        struct reader *reader = &readers[count];
        *reader = (struct reader){.kind = count % KINDS,
                                  .partition = count / KINDS,
                                  .generation = -1,
                                  .commits.item_bytes = sizeof(struct commit)};
        snprintf(reader->group, sizeof reader->group, "reader-%d", count);
        caller_start(&reader->caller, PLACE, reader);
        later(reader, reader->kind == KIND_MEMBER ? join : fetch_offset, RETRY_MS);
    }
    watch_holds(NULL, 0);
}

bool readers_are_done(void)
{
    for (int i = 0; i < count; i++) {
        if (!readers[i].is_done) {
            world_say("%s has no offset that is sure to skip nothing", readers[i].group);
            return false;
        }
    }
    return true;
}

void readers_end(void)
{
    while (count > 0) {
        growing_forget(&readers[--count].commits);
    }
    is_overdue = false;
}
