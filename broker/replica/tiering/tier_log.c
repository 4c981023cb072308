/* The log is a subdirectory of the partition's directory, and is deleted with it. */
#include "broker/replica/tiering/tier_log.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/log_reader.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/store/remote_node.h"
#include "io/clock.h"
#include "storage/remote/layout.h"

enum { SEGMENT_BYTES = 1024 * 1024 };

struct replay {
    struct tier_log *tiers;
    enum status status;
};

static void apply_record(void *context, const struct batch_header *header,
                         const struct record *record)
{
    struct replay *replay = context;
    struct tier_log *tiers = replay->tiers;
    struct tier_record decoded;
    (void)header;
    replay->status =
        replay->status == STATUS_OK ? tier_record_decode(record->value, &decoded) : replay->status;
    if (replay->status == STATUS_OK) {
        size_t expected = tiers->list.count + (decoded.type == TIER_ADD);
        segment_list_apply(&tiers->list, &decoded, record->offset);
        assert(tiers->list.count <= expected);
        if (tiers->list.count < expected) {
            tiers->sweep = tiers->sweep == SWEEP_NONE ? SWEEP_EXPIRED : tiers->sweep;
            tiers->expiry_end = record->offset + 1;
            tiers->gap_end = 0;
        }
    }
}

/* One batch, or for the null view the whole log. */
static enum status replay_records(struct tier_log *tiers, struct view batch)
{
    struct replay replay = {tiers};
    struct log_reader reader;
    enum status status;
    log_reader_start(&reader, tiers->records->log, apply_record, &replay);
    do {
        status = batch.data != NULL ? log_reader_batch(&reader, batch)
                                    : log_reader_step(&reader, SEGMENT_BYTES);
    } while (batch.data == NULL && status == STATUS_OK);
    bool is_whole = batch.data == NULL && reader.offset >= partition_log_end(tiers->records->log);
    log_reader_free(&reader);
    return status == STATUS_OK || is_whole ? replay.status : status;
}

enum status tier_log_appended(struct tier_log *tiers, struct view batch)
{
    assert(batch.length > 0);
    return replay_records(tiers, batch);
}

static struct partition **end_of_chain(struct partition *partition)
{
    return partition->delay != NULL ? &partition->delay->logs[LOG_SCHEDULE]->next_log
                                    : &partition->next_log;
}

void tier_log_free(struct partition *partition)
{
    struct tier_log *tiers = partition->tiers;
    if (tiers != NULL && tiers->owner == partition) {
        assert(*end_of_chain(partition) == tiers->records);
        *end_of_chain(partition) = NULL;
        partition_free(tiers->records);
        segment_list_free(&tiers->list);
        free(tiers);
        partition->tiers = NULL;
    }
}

static enum status open_log(struct partition *partition, const struct checkpoint *checkpoint,
                            const struct journal_boot *boot, bool comes_again)
{
    assert(partition->tiers == NULL && *end_of_chain(partition) == NULL);
    struct tier_log *tiers = memory_new(sizeof *tiers);
    struct log_damage damage;
    *tiers = (struct tier_log){partition, partition_new(partition->group, partition->number),
                               log_settings_default()};
    tiers->settings.delete_old = false;
    tiers->settings.segment_bytes = SEGMENT_BYTES;
    tiers->settings.segment_ms = INT64_MAX;
    tiers->settings.file_delete_delay_ms = 0;
    tiers->records->number |= LOG_TIERS << 24;
    tiers->records->tiers = tiers;
    partition->tiers = tiers;
    *end_of_chain(partition) = tiers->records;
    enum status status = topic_log_open(tiers->records, checkpoint, boot, comes_again, &damage);
    if (status == STATUS_OK) {
        tiers->records->next_offset = partition_log_end(tiers->records->log);
        status = damage.file[0] != '\0' ? STATUS_CORRUPT : replay_records(tiers, VIEW_NULL);
    }
    if (status != STATUS_OK) {
        log_error("remote",
                  "Cannot read the list of remote segments in %s-%d/" TIER_LOG_NAME ": %s.",
                  topic_log_name(partition->group), partition->number, status_text(status));
        tier_log_free(partition);
    }
    return status;
}

enum status tier_log_recover(struct partition *partition, const struct checkpoint *checkpoint,
                             const struct journal_boot *boot, bool comes_again)
{
    bool exists;
    enum status status = topic_log_exists(partition, LOG_TIERS, checkpoint, &exists);
    if (status != STATUS_OK || !exists) {
        return status;
    }
    status = open_log(partition, checkpoint, boot, comes_again);
    if (status == STATUS_OK) {
        partition->tiers->sweep = SWEEP_ALL; /* a crash may have interrupted an upload or a sweep */
    }
    return status;
}

enum status tier_log_create(struct partition *partition)
{
    assert(log_role_of(partition->number) == LOG_RECORDS);
    if (partition->group->topic == NULL || partition->log == NULL) {
        return STATUS_INVALID;
    }
    const struct checkpoint none = {.group = partition->group->id};
    return partition->tiers != NULL ? STATUS_OK : open_log(partition, &none, NULL, true);
}

enum raft_result tier_log_propose(struct partition *partition, enum tier_record_type type,
                                  int64_t start_offset, const struct remote_segment *segment,
                                  struct proposal *proposal)
{
    assert(partition->tiers != NULL && (segment != NULL) == (type == TIER_ADD));
    assert(start_offset <= partition_log_end(partition->log));
    struct partition *records = partition->tiers->records;
    const struct remote_node *node = partition->group->shard->broker->remote;
    struct tier_record record = {type, start_offset, node != NULL ? node->max_metadata_offset : 0};
    struct buffer bytes = {0};
    if (segment != NULL) {
        record.segment = *segment;
    }
    buffer_append_be32(&bytes, (uint32_t)partition->number | (uint32_t)PAYLOAD_TIER << 24);
    tier_record_encode(&record, clock_wall_ms(), &bytes);
    batch_set_offset_and_epoch(bytes.data + GROUP_PAYLOAD_PREFIX, records->next_offset,
                               partition_epoch(partition));
    struct block *block = block_copy(buffer_view(&bytes));
    enum raft_result result =
        group_propose(partition->group, slice_of(block, 0, bytes.length), proposal);
    records->next_offset += result == RAFT_OK;
    block_unref(block);
    buffer_free(&bytes);
    return result;
}

bool tier_log_is_settled(const struct partition *partition)
{
    const struct tier_log *tiers = partition->tiers;
    assert(partition->group->leads);
    return tiers == NULL || tiers->records->next_offset == partition_log_end(tiers->records->log);
}

enum status tier_log_apply(struct partition *partition, struct slice batch, int64_t now_ms)
{
    enum status status = tier_log_create(partition);
    if (status == STATUS_OK) {
        status = partition_apply(partition->tiers->records, PAYLOAD_BATCH, batch, now_ms);
    }
    /* After a restart the tier log may be ahead of the partition's log. */
    if (status == STATUS_OK &&
        partition->tiers->list.start_offset <= partition_log_end(partition->log)) {
        status = partition_log_delete_records(partition->log, partition->tiers->list.start_offset);
        partition_wake(partition);
    }
    if (partition->group->remote != NULL) {
        remote_leader_wake(partition->group);
    }
    return status;
}

const struct segment_list *partition_remote_segments(const struct partition *partition)
{
    static const struct segment_list none;
    assert(partition->tiers == NULL || partition->tiers->owner == partition);
    return partition->tiers != NULL ? &partition->tiers->list : &none;
}

int64_t partition_remote_end(const struct partition *partition)
{
    return segment_list_end(partition_remote_segments(partition), INT64_MAX);
}

int32_t partition_epoch_at(const struct partition *partition, int64_t offset)
{
    const struct segment_list *list = partition_remote_segments(partition);
    size_t number = segment_list_find(list, offset);
    return number < list->count ? segment_list_at(list, number)->leader_epoch
                                : partition_log_epoch_at(partition->log, offset);
}

bool partition_remote_epoch_end(const struct partition *partition, int32_t epoch,
                                struct log_epoch_end *end)
{
    const struct segment_list *list = partition_remote_segments(partition);
    size_t next = list->count;
    while (next > 0 && segment_list_at(list, next - 1)->leader_epoch > epoch) {
        next--;
    }
    if (list->count == 0 || epoch < 0 ||
        (next == list->count &&
         partition_epoch_at(partition, partition_remote_end(partition)) <= epoch)) {
        return false;
    }
    const struct remote_segment *last = next > 0 ? segment_list_at(list, next - 1) : NULL;
    *end = last == NULL         ? (struct log_epoch_end){epoch, partition_start_offset(partition)}
           : next < list->count ? (struct log_epoch_end){last->leader_epoch,
                                                         segment_list_at(list, next)->base_offset}
                                : (struct log_epoch_end){last->leader_epoch, last->end_offset};
    return true;
}

struct object_name remote_folder_of(const struct partition *partition)
{
    const struct remote_node *node = partition->group->shard->broker->remote;
    const struct topic_image *topic = partition->group->topic;
    assert(node->has_folder && topic != NULL);
    return object_name("%s%d/", layout_topic(node->folder.text, topic->name, topic->id).text,
                       log_owner_of(partition->number));
}
