/* The batch at a committed offset is the same on every node, unless faults have destroyed every
 * copy (losses/copies.h). The first node that appends a batch says what is committed there: the
 * linker wraps partition_log_append. */
#include <inttypes.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/read.h"
#include "protocol/crc32c.h"
#include "protocol/records.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/log_oracle.h"

enum { ANY_SEQUENCE = -1 };

struct committed {
    int64_t base_offset;
    int64_t last_offset;
    uint64_t index; /* of its Raft entry */
    int32_t epoch;
    uint32_t crc;
    uint32_t length;
    int32_t node;
    bool is_marker;
};

/* The next sequence of a producer that has written to a partition of the work topic. */
struct sequence {
    int64_t producer_id;
    int32_t next;
};

struct log_key {
    struct uuid topic;
    int64_t number;
};

struct history {
    struct log_key key;
    struct growing batches;   /* struct committed, by rising offset */
    struct growing sequences; /* struct sequence */
    int32_t lost_epoch;       /* the latest of any lost record that consumers read */
    bool awaits_event;        /* it has lost batches, and no leader has written since */
    UT_hash_handle hh;
};

static struct history *histories;
static int64_t committed_ends[MODEL_PARTITIONS]; /* the highest ever */
static const struct history *work_histories[MODEL_PARTITIONS];

int64_t check_committed_end(int partition)
{
    return committed_ends[partition];
}

void check_batches_forget(void)
{
    struct history *history = histories;
    HASH_CLEAR(hh, histories);
    while (history != NULL) {
        struct history *next = history->hh.next;
        growing_forget(&history->batches);
        growing_forget(&history->sequences);
        free(history);
        history = next;
    }
    memset(committed_ends, 0, sizeof committed_ends);
    memset((void *)work_histories, 0, sizeof work_histories);
}

static struct history *history_of(const struct partition *partition)
{
    struct history *history = NULL;
    const struct log_key key = {topic_log_id(partition->group), partition->number};
    HASH_FIND(hh, histories, &key, sizeof key, history);
    if (history == NULL) {
        history = memory_new(sizeof *history);
        *history = (struct history){key, {sizeof(struct committed)}, {sizeof(struct sequence)}};
        HASH_ADD(hh, histories, key, sizeof history->key, history);
    }
    return history;
}

static struct committed *batch_at(const struct history *history, size_t place)
{
    return growing_at(&history->batches, place);
}

struct committed_tail check_committed_tail(int partition)
{
    const struct history *history = work_histories[partition];
    if (history == NULL || history->batches.count == 0) {
        return (struct committed_tail){0, -1};
    }
    const struct committed *last = batch_at(history, history->batches.count - 1);
    return (struct committed_tail){last->last_offset + 1, last->epoch};
}

/* The place of the first batch that does not begin before the offset: near the end mostly. */
static size_t batch_place(const struct history *history, int64_t base_offset)
{
    size_t to = history->batches.count;
    size_t step = 1;
    for (; step <= to && batch_at(history, to - step)->base_offset >= base_offset; step *= 2) {
        to -= step;
    }
    size_t from = step <= to ? to - step + 1 : 0;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        bool is_before = batch_at(history, middle)->base_offset < base_offset;
        from = is_before ? middle + 1 : from;
        to = is_before ? to : middle;
    }
    return to;
}

/* ---- Losses --------------------------------------------------------------------------------- */

/* The replica goes on without the batches from this place on. */
static void lose_from(const struct partition *partition, struct history *history, size_t place,
                      const char *how)
{
    const struct committed first = *batch_at(history, place);
    const struct committed last = *batch_at(history, history->batches.count - 1);
    const char *reason = copies_forbid_loss(partition->group, first.index, last.index);
    world_require(reason == NULL,
                  "%s-%d offset %" PRId64 " on node %d %s what node %d committed in entry %" PRIu64
                  ", and %s",
                  topic_log_name(partition->group), partition->number, first.base_offset,
                  node_current()->id, how, first.node, first.index, reason);
    while (history->batches.count > place) {
        const struct committed *lost = batch_at(history, history->batches.count - 1);
        if (!lost->is_marker && lost->epoch > history->lost_epoch) {
            history->lost_epoch = lost->epoch;
        }
        history->batches.count--;
    }
    history->awaits_event = true;
    for (size_t i = 0; i < history->sequences.count; i++) {
        ((struct sequence *)growing_at(&history->sequences, i))->next = ANY_SEQUENCE;
    }
    check_records_cut(partition, first.base_offset);
    lost_records_add(partition, first.base_offset);
}

static void note_batch(const struct partition *partition, struct view batch);

/* An unclean election can find lost batches again, on a replica that no earlier election asked. And
 * a sole replica without its journal cannot tell that a placed batch was not committed. */
static void take_back(const struct partition *partition, struct history *history)
{
    size_t count = history->batches.count;
    int64_t offset = count > 0 ? batch_at(history, count - 1)->last_offset + 1 : 0;
    struct buffer bytes = {0};
    offset = max_i64(offset, partition_log_start(partition->log));
    bool awaits_event = history->awaits_event;
    history->awaits_event = false; /* they are no new records */
    while (offset < partition_log_end(partition->log) &&
           log_oracle_read(partition->log, offset, 1, &bytes) && bytes.length > 0) {
        struct view rest = buffer_view(&bytes);
        struct view batch;
        struct batch_header header;
        world_require(batch_next(&rest, &batch, &header) == STATUS_OK, "a batch has no header");
        note_batch(partition, batch);
        offset = batch_last_offset(&header) + 1;
        bytes.length = 0;
    }
    history->awaits_event = awaits_event;
    buffer_free(&bytes);
}

/* A sole replica that has lost its checkpoint renumbers its entries. */
static void check_leader_log(const struct partition *partition)
{
    struct history *history = history_of(partition);
    const struct group *group = partition->group;
    bool may_have_more = group->lost_tail.has_lost_votes && !group_is_replicated(group);
    if (partition->log != NULL && (history->awaits_event || may_have_more)) {
        take_back(partition, history);
    }
    size_t place =
        partition->log != NULL ? batch_place(history, partition_log_end(partition->log)) : 0;
    if (place < history->batches.count) {
        lose_from(partition, history, place, "lacks");
    }
    uint64_t index = group->applied_index;
    for (; place > 0 && batch_at(history, place - 1)->index > index; place--) {
        batch_at(history, place - 1)->index = index;
    }
}

void check_batches_lead(const struct group *group)
{
    if (scenario.logs_may_differ || group->topic == NULL || copies_leader_is_stale(group)) {
        return;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (int role = 0; role <= LOG_TIERS; role++) {
            const struct partition absent = {.group = group->partitions[i]->group,
                                             .number = group->partitions[i]->number | role << 24};
            const struct partition *log = group_log(absent.group, absent.number, false);
            check_leader_log(log != NULL ? log : &absent);
        }
    }
    copies_lead(group);
}

/* No loss is silent. The leader epoch tells clients of it, and an event moves the groups back. */
static void check_announced(const struct partition *partition, struct history *history,
                            const struct batch_header *header)
{
    const struct group *group = partition->group;
    if (log_role_of(partition->number) != LOG_RECORDS || group->is_restoring ||
        group->machine != NULL) {
        return; /* no client reads it */
    }
    const struct lost_tail event = partition_last_lost_tail(partition);
    world_require(header->leader_epoch > history->lost_epoch,
                  "%s-%d has lost records of leader epoch %d, and gets new ones of epoch %d",
                  topic_log_name(group), partition->number, history->lost_epoch,
                  header->leader_epoch);
    world_require(event.epoch > history->lost_epoch && event.end_offset <= header->base_offset,
                  "%s-%d gives offset %" PRId64 " to a second record, and no event says so",
                  topic_log_name(group), partition->number, header->base_offset);
    history->awaits_event = false;
}

/* ---- Appends -------------------------------------------------------------------------------- */

/* The partition that owns the log, in the node that is run. */
static const struct partition *owner_of(const struct partition_log *log)
{
    const struct sim_node *node = node_current();
    for (int i = 0; node != NULL && node->broker != NULL && i < node->broker->shard_count; i++) {
        const struct replicas *replicas = node->broker->shards[i].replicas;
        const struct group *group = replicas == NULL ? NULL : replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            for (int32_t k = 0; k < group->partition_count; k++) {
                const struct partition *at = group->partitions[k];
                while (at != NULL && at->log != log) {
                    at = at->next_log;
                }
                if (at != NULL) {
                    return at;
                }
            }
        }
    }
    return NULL;
}

/* A producer's batches start at sequence 0, have no gap, and none is there twice. */
static void note_sequence(struct history *history, const struct batch_header *header)
{
    struct sequence *known = NULL;
    for (size_t i = 0; i < history->sequences.count && known == NULL; i++) {
        struct sequence *one = growing_at(&history->sequences, i);
        known = one->producer_id == header->producer_id ? one : NULL;
    }
    if (known == NULL) {
        known = growing_add(&history->sequences);
        *known = (struct sequence){header->producer_id, 0};
    }
    world_require(known->next == ANY_SEQUENCE || header->base_sequence == known->next,
                  "partition %d: the batch at offset %" PRId64 " has sequence %d, not %d",
                  (int)history->key.number, header->base_offset, header->base_sequence,
                  known->next);
    known->next = header->base_sequence + header->last_offset_delta + 1;
}

static void note_new(const struct partition *partition, struct history *history,
                     const struct batch_header *header, struct view batch)
{
    const struct group *group = partition->group;
    bool is_tier_log = log_role_of(partition->number) == LOG_TIERS;
    if (history->awaits_event && group->leads) {
        check_announced(partition, history, header);
    }
    if (!is_tier_log && strcmp(topic_log_name(group), WORK_TOPIC) == 0) {
        int64_t *end = &committed_ends[partition->number];
        *end = max_i64(*end, batch_last_offset(header) + 1);
        work_histories[partition->number] = history;
        if (header->leader_epoch > history->lost_epoch) {
            model_append(partition->number);
        } else {
            model_append_older(partition->number, batch_last_offset(header) + 1);
        }
        if (header->producer_id >= 0) {
            note_sequence(history, header);
        }
    }
    if (!is_tier_log && strcmp(topic_log_name(group), DELAY_TOPIC) == 0) {
        delay_model_committed(partition, batch);
    }
    if (group->topic != NULL) {
        check_records_committed(partition, batch);
    }
}

/* An unclean election may commit batches that an earlier leader had left uncommitted. */
static void note_batch(const struct partition *partition, struct view batch)
{
    const struct group *group = partition->group;
    struct batch_header header;
    world_require(batch_read_header(batch, &header) == STATUS_OK, "a batch has no header");
    struct history *history = history_of(partition);
    if (history->awaits_event && raft_role(group->raft) == RAFT_LEADER) {
        take_back(partition, history);
    }
    size_t place = batch_place(history, header.base_offset);
    const struct committed own = {header.base_offset,
                                  batch_last_offset(&header),
                                  group->applied_index + 1,
                                  header.leader_epoch,
                                  crc32c(batch),
                                  (uint32_t)batch.length,
                                  node_current()->id,
                                  batch_has(&header, BATCH_CONTROL)};
    world_note(own.crc);
    if (place < history->batches.count &&
        batch_at(history, place)->base_offset == own.base_offset) {
        const struct committed *known = batch_at(history, place);
        bool may_be_cleaned =
            group->log_settings.compact && claims_is_held(&group->claims, CLAIM_CATCH_UP);
        if (may_be_cleaned || (known->crc == own.crc && known->length == own.length)) {
            return;
        }
        lose_from(partition, history, place, "differs from");
    }
    growing_add(&history->batches);
    struct committed *made = batch_at(history, place);
    memmove(made + 1, made, (history->batches.count - 1 - place) * sizeof *made);
    *made = own;
    note_new(partition, history, &header, batch);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum status __real_partition_log_append(struct partition_log *log, struct slice batch,
                                        int64_t now_ms);
enum status __wrap_partition_log_append(struct partition_log *log, struct slice batch,
                                        int64_t now_ms);

enum status __wrap_partition_log_append(struct partition_log *log, struct slice batch,
                                        int64_t now_ms)
{
    const struct partition *partition = owner_of(log);
    if (partition != NULL && !scenario.logs_may_differ && !copies_is_given_up(partition->group)) {
        note_batch(partition, slice_view(batch));
    }
    return __real_partition_log_append(log, batch, now_ms);
}
/* NOLINTEND(bugprone-reserved-identifier) */
