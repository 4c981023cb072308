/* The link between a topic's image and the logs of a group. */
#include "broker/replica/core/topic_logs.h"

#include <assert.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/bypass/placed_boot.h"
#include "broker/replica/dirs/dir_names.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/producers/past_producers.h"
#include "broker/replica/read/deletions.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "protocol/records.h"
#include "storage/arrivals.h"
#include "storage/bypass/log_place.h"
#include "storage/log_content.h"
#include "storage/flush/unsaved.h"
#include "storage/log_dir.h"
#include "storage/log_epochs.h"
#include "storage/verify/log_checksums.h"
#include "protocol/consumption.h"

/* Small, so that what a snapshot replaces leaves the disk. */
enum { METADATA_SEGMENT_BYTES = 1024 * 1024 };

/* A coordinator reads its whole partition when it becomes the leader, so an internal topic is
 * rolled and cleaned early, and its tombstones and markers do not stay long. */
enum { INTERNAL_SEGMENT_BYTES = 1024 * 1024, INTERNAL_DELETE_RETENTION_MS = 10000 };

static void resolve_compaction(struct group *group, const struct topic_settings *settings)
{
    struct log_settings *logs = &group->log_settings;
    logs->delete_retention_ms = settings->delete_retention_ms;
    logs->min_compaction_lag_ms = settings->min_compaction_lag_ms;
    logs->max_compaction_lag_ms = settings->max_compaction_lag_ms;
    logs->min_cleanable_ratio = settings->min_cleanable_ratio;
    if (topic_is_internal(group->topic->name) && !view_is(group->topic->name, CONSUMPTION_TOPIC)) {
        logs->merged_segment_bytes = logs->segment_bytes;
        logs->segment_bytes = logs->segment_bytes < INTERNAL_SEGMENT_BYTES ? logs->segment_bytes
                                                                           : INTERNAL_SEGMENT_BYTES;
        logs->delete_retention_ms = logs->delete_retention_ms < INTERNAL_DELETE_RETENTION_MS
                                        ? logs->delete_retention_ms
                                        : INTERNAL_DELETE_RETENTION_MS;
    }
    cleaner_wake(group->shard->replicas->cleaner);
}

bool topic_log_is_kept(const struct topic_image *topic)
{
    const struct topic_settings *settings = topic_image_settings(topic);
    return topic->is_internal || topic_is_internal(topic->name) || settings->compacts ||
           !settings->deletes || settings->retention_ms < 0 || settings->waits_for_groups;
}

static void resolve_settings(struct group *group)
{
    struct log_settings *logs = &group->log_settings;
    *logs = log_settings_default();
    if (group->topic == NULL) {
        logs->delete_old = false; /* metadata is kept; snapshots say what may go */
        logs->segment_bytes = METADATA_SEGMENT_BYTES;
        return;
    }
    const struct topic_settings *settings = topic_image_settings(group->topic);
    logs->producer_expire_ms = settings->producer_expire_ms;
    logs->segment_bytes = settings->segment_bytes;
    bool lag_rolls = settings->compacts && settings->max_compaction_lag_ms < settings->segment_ms;
    logs->segment_ms = lag_rolls ? settings->max_compaction_lag_ms : settings->segment_ms;
    logs->segment_jitter_ms = settings->segment_jitter_ms < settings->segment_ms
                                  ? settings->segment_jitter_ms
                                  : settings->segment_ms;
    logs->segment_index_bytes = settings->segment_index_bytes;
    logs->index_interval_bytes = settings->index_interval_bytes;
    /* With retention groups, only the leader applies retention.ms (retention/hold.h). */
    logs->retention_ms = settings->waits_for_groups ? -1 : settings->retention_ms;
    logs->arrival_retention_ms =
        settings->has_default_retention && settings->deletes ? settings->retention_ms : 0;
    logs->retention_bytes = settings->retention_bytes;
    logs->file_delete_delay_ms = settings->file_delete_delay_ms;
    logs->flush_messages = settings->flush_messages;
    logs->flush_ms = settings->flush_ms;
    logs->delete_old = settings->deletes;
    logs->yields_to_limit = settings->is_tiered || !topic_log_is_kept(group->topic);
    logs->compact = settings->compacts && !settings->is_tiered; /* the default may have changed */
    if (logs->compact) {
        resolve_compaction(group, settings);
    }
}

void topic_log_adopt(struct group *group, struct topic_image *topic)
{
    assert(group->topic == NULL || topic != NULL);
    struct topic_image *before = group->topic;
    group->topic = topic == NULL ? NULL : topic_image_ref(topic);
    topic_image_unref(before);
    if (group->topic_name == NULL) {
        group->topic_name = topic == NULL ? memory_copy_text(TOPIC_CLUSTER_METADATA)
                                          : view_copy_text(topic->name);
    }
    group->is_restoring = topic != NULL && topic_image_settings(topic)->is_restoring;
    resolve_settings(group);
}

int32_t topic_log_next_partition(const struct group *group, int32_t from)
{
    if (group->topic == NULL) {
        return from == 0 ? 0 : -1;
    }
    for (int32_t i = from; i < group->topic->partition_count; i++) {
        if (topic_image_group(group->topic, i)->id == group->id) {
            return i;
        }
    }
    return -1;
}

const char *topic_log_name(const struct group *group)
{
    return group->topic_name;
}

struct uuid topic_log_id(const struct group *group)
{
    /* Kafka's fixed id of the metadata topic: fifteen zero bytes and a one. */
    return group->topic == NULL ? (struct uuid){.bytes = {[UUID_BYTES - 1] = 1}}
                                : group->topic->id;
}

struct log_identity topic_log_identity(const struct partition *partition)
{
    const struct group *group = partition->group;
    return (struct log_identity){
        .data_path = group->dir->data->path,
        .topic = topic_log_name(group),
        .partition = log_owner_of(partition->number),
        .topic_id = topic_log_id(group),
        .subdirectory = delay_log_name(partition->number),
    };
}

static bool is_batch_of(const struct journal_record *record, int32_t number,
                        struct batch_header *header)
{
    if (record->kind == JOURNAL_TRUNCATE || record->entry_kind != RAFT_ENTRY_DATA) {
        return false;
    }
    struct view batch = payload_batch(slice_view(record->payload), log_role_of(number));
    return batch.length > 0 &&
           (int32_t)(load_be32(record->payload.data) & 0xffffff) == log_owner_of(number) &&
           batch_read_header(batch, header) == STATUS_OK;
}

/* The offset after the journal's last batch for this partition; 0 if it cannot replay any. */
static int64_t journal_end(const struct journal_boot *boot, int32_t number)
{
    struct batch_header header;
    for (size_t i = boot != NULL && !boot->damaged ? boot->count : 0; i > 0; i--) {
        if (is_batch_of(&boot->records[i - 1], number, &header)) {
            return batch_last_offset(&header) + 1;
        }
    }
    return 0;
}

/* The leader epochs of the journal's batches for this partition, from an offset on. All batches of
 * a term have one epoch. An entry that Raft will discard can only cause a needless truncation. */
static struct log_epochs journal_epochs(const struct journal_boot *boot, int32_t number,
                                        int64_t from)
{
    struct log_epochs epochs = {0};
    uint64_t noted_term = 0;
    for (size_t i = 0; boot != NULL && i < boot->count; i++) {
        const struct journal_record *record = &boot->records[i];
        struct batch_header header;
        if (record->term != noted_term && is_batch_of(record, number, &header) &&
            header.base_offset >= from) {
            log_epochs_cut_back(&epochs, header.base_offset);
            log_epochs_note(&epochs, header.leader_epoch, header.base_offset);
            noted_term = record->term;
        }
    }
    return epochs;
}

/* After a lost journal, nothing confirms the last batch's epoch, and all replicas may drop it. A
 * log that never had placed batches has only committed ones, so it keeps every valid batch. */
static enum status keep_unconfirmed(const struct group *group, const struct log_identity *identity,
                                    struct log_recovery *recovery)
{
    char directory[FILE_PATH_MAX];
    bool has_placed;
    if (!group->dir->data->has_lost_journal || recovery->journal_epochs->count > 0) {
        return STATUS_OK;
    }
    log_directory_path(identity, directory);
    enum status status = file_exists_in(directory, LOG_PLACED_NAME, &has_placed);
    recovery->is_only_copy = recovery->is_only_copy || (status == STATUS_OK && !has_placed);
    return status;
}

/* Whether the checkpoint has a log in the partition's directory. */
static bool has_any_log(const struct checkpoint *checkpoint, const struct log_identity *identity)
{
    bool has = false;
    for (int role = 0; role <= LOG_TIERS && !has; role++) {
        has = checkpoint_find(checkpoint, identity->topic_id, identity->partition | role << 24);
    }
    return has;
}

enum status topic_log_open(struct partition *partition, const struct checkpoint *checkpoint,
                           const struct journal_boot *boot, bool comes_again,
                           struct log_damage *damage)
{
    struct group *group = partition->group;
    struct log_identity identity = topic_log_identity(partition);
    const struct checkpoint_partition *known =
        checkpoint_find(checkpoint, identity.topic_id, partition->number);
    /* A checkpoint lists every partition that had been written: of others nothing is vouched for,
     * and all of it comes from the journal. Without a checkpoint, unless all of it comes again,
     * everything in the log has to be whole. */
    int64_t unlisted = checkpoint->index > 0 || comes_again ? 0 : -1;
    const struct partition_group *place = group_place(group);
    struct log_recovery recovery = {
        .next_offset = known == NULL ? unlisted : known->next_offset,
        .log_start = known == NULL ? unlisted : known->log_start,
        .checksums = known == NULL ? VIEW_EMPTY : buffer_view(&known->checksums),
        .index_end = known == NULL ? VIEW_EMPTY : buffer_view(&known->index_end),
        .producers = known == NULL ? VIEW_EMPTY : buffer_view(&known->producers),
        .is_sole_replica = place != NULL && place->replica_count == 1 && group->members.count == 0,
    };
    bool is_nested = identity.subdirectory != NULL;
    /* A nested log has no placed batches. Without a checkpoint, the journal explains its holes. */
    boot = is_nested && recovery.next_offset >= 0 ? NULL : boot;
    struct log_epochs epochs = journal_epochs(boot, partition->number, recovery.next_offset);
    recovery.journal_epochs = &epochs;
    if (recovery.next_offset < 0 && epochs.count > 0) {
        recovery.journal_end = journal_end(boot, partition->number);
    }
    placed_boot_keep(group, is_nested ? NULL : boot, partition->number, &recovery);
    *damage = (struct log_damage){.file = ""};
    struct log_shard *logs = group->dir->logs;
    const struct log_settings *settings =
        !is_nested                 ? &group->log_settings
        : partition->tiers != NULL ? &partition->tiers->settings
                                   : &partition->delay->settings;
    recovery.needs_topic_id = group->topic != NULL && !is_nested && recovery.placed_bytes == 0 &&
                              !has_any_log(checkpoint, &identity);
    enum status status = keep_unconfirmed(group, &identity, &recovery);
    /* Elsewhere no other topic has this path, and the first write creates the directory. */
    if (status == STATUS_OK && group->topic != NULL && !is_nested &&
        log_dir_ignores_case(group->dir->data->log_dir)) {
        status = dir_names_take(group, &identity);
    }
    if (status == STATUS_OK) {
        status = partition_log_open(logs, &identity, settings, &recovery, &partition->log, damage);
    }
    if (status == STATUS_INVALID && known != NULL) {
        status = STATUS_CORRUPT; /* the checkpoint says that this topic has written to it */
    }
    if (status == STATUS_INVALID) {
        bool is_replayed = unlisted == 0 && !group->dir->data->has_lost_journal &&
                           (boot == NULL || !boot->damaged);
        status = recovery.needs_topic_id ? dir_names_clear_unknown(group, &identity, is_replayed)
                                         : STATUS_OK;
        status = status == STATUS_OK ? dir_names_take(group, &identity) : status;
        if (status == STATUS_OK) {
            status =
                partition_log_open(logs, &identity, settings, &recovery, &partition->log, damage);
        }
    }
    log_epochs_free(&epochs);
    if (status == STATUS_OK && partition->log != NULL) {
        past_producers_open(partition, known, unlisted == 0);
        deletions_open(partition, known);
        if (known != NULL) {
            arrivals_adopt(partition->log, buffer_view(&known->arrivals));
        } else if (unlisted != 0) {
            arrivals_renew(partition->log, clock_wall_ms());
        }
        producer_memory_opened(group->shard->replicas);
    }
    return status;
}

enum status topic_log_exists(const struct partition *owner, int role,
                             const struct checkpoint *checkpoint, bool *exists)
{
    int32_t number = owner->number | role << 24;
    assert(owner->log != NULL && role != LOG_RECORDS);
    bool has_topic = owner->group->topic != NULL;
    *exists = has_topic && checkpoint_find(checkpoint, topic_log_id(owner->group), number) != NULL;
    return has_topic && !*exists
               ? partition_log_has_subdirectory(owner->log, delay_log_name(number), exists)
               : STATUS_OK;
}

size_t topic_log_count(const struct group *group)
{
    size_t count = 0;
    for (int32_t i = 0; i < group->partition_count; i++) {
        count += group->partitions[i]->delay != NULL ? LOG_ROLES : 1;
        count += group->partitions[i]->tiers != NULL ? 1 : 0;
    }
    return count;
}

static struct checkpoint_partition checkpoint_of(const struct partition *partition)
{
    int64_t synced = partition_log_synced(partition->log);
    int64_t start = partition_log_start(partition->log);
    assert(synced <= partition_log_end(partition->log));
    struct checkpoint_partition made = {
        .topic_id = topic_log_id(partition->group),
        .partition = partition->number,
        .next_offset = synced,
        /* It may have been raised since the sync, by an entry that comes again. */
        .log_start = start < synced ? start : synced,
    };
    log_checksums_save(partition->log, made.log_start, synced, &made.checksums);
    unsaved_save(partition->log, synced, &made.index_end, &made.producers);
    id_ranges_encode(&partition->past_producers, &made.past_producers);
    struct view arrivals = arrivals_of(partition->log);
    buffer_append(&made.arrivals, arrivals.data, arrivals.length);
    buffer_append(&made.deletions, buffer_view(&partition->deletions).data,
                  partition->deletions.length);
    return made;
}

size_t topic_log_checkpoint_partitions(const struct group *group,
                                       struct checkpoint_partition **partitions)
{
    size_t count = 0;
    struct checkpoint_partition *made = memory_new_zero(topic_log_count(group), sizeof *made);
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            /* The others could not be created, or were never written. */
            if (at->log != NULL && partition_log_segment_count(at->log) > 0) {
                made[count++] = checkpoint_of(at);
            }
        }
    }
    *partitions = made;
    return count;
}
