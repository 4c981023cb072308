/* The metadata group's machine: the image is read from the log once what was there at the start is
 * applied, and follows each committed batch from then on. A leader begins when it leads; a follower
 * when a leader has told it what of its own log is committed. Failures: an invalid record is
 * skipped, on every node alike. One that cannot be decoded takes the group offline, since nothing
 * after it could be trusted. */
#include "broker/quorum/metadata_log.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/config/topic_name.h"
#include "broker/net/acceptor.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/fencing.h"
#include "broker/quorum/default_min_isr.h"
#include "broker/quorum/first_start.h"
#include "broker/quorum/history_guard.h"
#include "broker/quorum/metadata_members.h"
#include "broker/quorum/metadata_state.h"
#include "broker/quorum/stored_logins.h"
#include "broker/quorum/voters/voter_address.h"
#include "broker/quorum/voters/voter_join.h"
#include "broker/quorum/voters/voter_wait.h"
#include "broker/replica/machine.h"
#include "broker/replica/startup.h"
#include "broker/replica/status.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "io/work_watch.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

enum { READ_STEP_BYTES = 1024 * 1024, SNAPSHOT_PART_BYTES = 256 * 1024 };

static const struct group_machine metadata_machine;

/* What was there when this process registered may be what a process before it had promised
 * something in; nothing that came later is. */
static void note_registration(struct metadata_log *log)
{
    struct broker *broker = log->broker;
    for (int i = 0; i < image_broker_count(log->image); i++) {
        const struct register_broker_record *record = image_broker(log->image, i);
        if (uuid_equal(record->incarnation_id, broker->self.incarnation)) {
            broker->groups_before = image_next_group_id(log->image);
        }
    }
}

/* A process has its own registration in its log before it serves. So a disk that lacks the one of
 * an earlier process is an older copy, or another disk. A snapshot that already has this process's
 * registration no longer shows the previous one. */
static void note_older_disk(struct metadata_log *log, bool is_snapshot)
{
    struct broker *broker = log->broker;
    const struct register_broker_record *record = image_find_broker(log->image, broker->node_id);
    if (record == NULL || !history_guard_is_news(log->history, record->broker_epoch)) {
        return;
    }
    if (!uuid_equal(record->incarnation_id, broker->self.incarnation) ||
        (is_snapshot && broker->groups_before == UINT64_MAX)) {
        broker->has_older_disk = true;
        log_warn("cluster",
                 "The data directory may be an older copy: it lacks a start of this broker up to "
                 "broker epoch %lld. An interrupted start looks the same. Its replicas may lack "
                 "their latest records, so they are checked.",
                 (long long)record->broker_epoch);
    }
}

static void apply_record(void *context, const struct batch_header *header,
                         const struct record *record)
{
    struct metadata_log *log = context;
    bool is_snapshot = record->key.data != NULL;
    if (planted(PLANT_BATCH_HALF_FOLLOWED) && log->ready && !group_status(log->group).leads &&
        record->offset != header->base_offset) {
        return;
    }
    log->recovered.applied_term = header->leader_epoch;
    if (header->base_offset == log->reading.first_offset) {
        log->first_timestamp_ms = header->max_timestamp;
    }
    if (is_snapshot) {
        metadata_snapshot_count(log, header, record);
    }
    if (!snapshot_reading_applies(&log->reading, header, record)) {
        return; /* the image has all of it already */
    }
    enum status status = image_apply(log->image, record->value, &log->changes);
    if (status == STATUS_INVALID) {
        log->has_skipped_records = true;
        log_error("metadata", "Skipped the invalid record at offset %lld of __cluster_metadata. A "
                  "topic that it was to create stays offline: delete and recreate that topic.",
                  (long long)record->offset);
    } else if (status != STATUS_OK && !group_status(log->group).is_offline) {
        log_error("metadata", "Cannot apply the record at offset %lld of __cluster_metadata: %s. "
                  "If a newer version wrote it, run that version.", (long long)record->offset,
                  status_text(status));
        group_fail(log->group, status);
    }
    /* In a snapshot the brokers come before the groups that were there when they registered. */
    bool is_history = !is_snapshot || planted(PLANT_REGISTERED_IN_SNAPSHOT);
    if (!log->ready && is_history && log->broker->groups_before == UINT64_MAX) {
        note_registration(log);
    }
    if (!log->ready && !is_snapshot) {
        history_guard_note_batch(log->history, header);
    }
    if (!log->ready && !log->broker->has_older_disk) {
        note_older_disk(log, is_snapshot);
    }
    if (!log->ready && !log->broker->has_older_disk && log->broker->groups_before != UINT64_MAX) {
        group_loss_store_unchecked(log->group, 0);
    }
}

/* The records that were applied are all there is for now: what follows from them is made. */
static void finish(struct metadata_log *log)
{
    image_finish(log->image, &log->changes);
    format_upgrade_applied(log);
    const struct config *config = image_broker_config(log->image);
    connection_register_bound(log->broker->connection_register,
                              (uint32_t)config_int(config, CONFIG_MAX_CONNECTIONS),
                              (uint32_t)config_int(config, CONFIG_MAX_CONNECTIONS_PER_IP));
}

static void forget_image(struct metadata_log *log)
{
    image_changes_free(&log->changes);
    image_free(log->image);
    log->image = image_new(log->broker->config);
    log->broker->groups_before = UINT64_MAX;
}

/* From where the reader is to the end. */
static void read_on(struct metadata_log *log)
{
    enum status status;
    while ((status = log_reader_step(&log->reader, READ_STEP_BYTES)) == STATUS_OK) {
    }
    if (status == STATUS_CORRUPT && !log->ready && group_status(log->group).has_peers &&
        repair_has_corruption(log->group)) {
        log->awaits_repair = true;
        forget_image(log);
        return;
    }
    if (status != STATUS_NOT_FOUND) {
        log_error("metadata", "Cannot read __cluster_metadata: %s. Check the disk.",
                  status_text(status));
        group_fail(log->group, status);
    }
    if (status == STATUS_IO || status == STATUS_NO_FILES) {
        unread_metadata(log->group, status);
    }
    if (!log->reading.is_incomplete) {
        finish(log);
    }
}

static void read_from_start(struct metadata_log *log)
{
    work_watch_name("loading metadata");
    struct partition_log *records = partition_log_of(group_partition(log->group, 0));
    log_reader_free(&log->reader);
    log_reader_start(&log->reader, records, apply_record, log);
    log->reading = (struct snapshot_reading){log->reader.offset};
    read_on(log);
}

/* The first round brings what there is in the end. Topics that came and went on the way must not be
 * opened again: their records are gone from the journal. */
static void begin_with_image(struct metadata_log *log)
{
    image_changes_free(&log->changes);
    image_difference(NULL, log->image, &log->changes);
}

static void leftovers_gone(void *context)
{
    struct metadata_log *log = context;
    log->clearing = false;
    metadata_rounds_go(log);
}

/* Everything that was in the group's log at the start is applied: makes the image. */
static void begin(struct metadata_log *log)
{
    const struct partition_log *records = partition_log_of(group_partition(log->group, 0));
    assert(!log->ready);
    if (log->reading.is_incomplete && log->reader.offset == partition_log_end(records)) {
        return;
    }
    if (!log->awaits_repair) {
        read_from_start(log);
    }
    if (log->reading.is_incomplete) {
        /* A catch-up was interrupted. With a part of the topics, the others would be deleted. */
        log_info("metadata", "The metadata snapshot of this node is incomplete. Waiting for the "
                             "rest from the active controller.");
        forget_image(log);
        return;
    }
    if (group_status(log->group).is_offline || log->awaits_repair) {
        return;
    }
    begin_with_image(log);
    log->ready = true;
    if (!log->has_skipped_records) { /* an incomplete image cannot tell which logs are stray */
        log->clearing = true;
        leftovers_discard_partitions(log->group, log->image, leftovers_gone, log);
    }
    metadata_rounds_take(log);
}

/* A replica that opened with old metadata could miss an unclean election, and lead again. */
static void consider_begin(struct metadata_log *log)
{
    bool is_open = log->group != NULL && !group_status(log->group).is_offline;
    if (!log->ready && is_open && raft_role(group_raft(log->group)) == RAFT_FOLLOWER &&
        metadata_group_has_caught_up(log->group, log->opened_index)) {
        begin(log);
    }
}

/* The log begins behind what the image has: it was brought up from a snapshot. The image is made
 * anew; what it tells the shards is how it differs. */
static void start_over(struct metadata_log *log)
{
    struct image *before = log->image;
    int64_t offset = log->reader.offset;
    log->image = image_new(log->broker->config);
    assert(log->changes.count == 0);
    read_from_start(log);
    image_changes_free(&log->changes);
    if (log->reading.is_incomplete) { /* again with the next batch */
        image_free(log->image);
        log->image = before;
        log->reader.offset = offset;
        return;
    }
    image_difference(before, log->image, &log->changes);
    image_free(before);
}

static void metadata_applied(struct group *group, struct partition *partition, struct view batch)
{
    struct metadata_log *log = group_machine_state(group, &metadata_machine);
    history_guard_update(log->history, group);
    if (!log->ready) {
        return; /* read together with what is in the log already */
    }
    struct batch_header header;
    enum status status = batch_read_header(batch, &header);
    assert(status == STATUS_OK);
    if (partition_log_start(partition_log_of(partition)) > log->reader.offset) {
        start_over(log);
    } else if (header.base_offset == log->reader.offset) {
        status = log_reader_batch(&log->reader, batch);
        log->reader.offset = batch_last_offset(&header) + 1;
        if (status != STATUS_OK) {
            group_fail(group, status);
        }
        finish(log);
    } else {
        read_on(log); /* batches came that were not told one by one */
    }
    metadata_rounds_take(log);
}

static void metadata_led(struct group *group, bool leads)
{
    struct metadata_log *log = group_machine_state(group, &metadata_machine);
    assert(log->group == group);
    history_guard_update(log->history, group);
    if (!leads) {
        metadata_commands_refuse(log);
    } else if (!log->ready) {
        begin(log);
    } else {
        metadata_commands_go(log);
    }
}

static void metadata_closed(struct group *group)
{
    struct metadata_log *log = group_machine_state(group, &metadata_machine);
    log->group = NULL;
    log->closed = true;
    metadata_commands_refuse(log);
    metadata_rounds_fail_waits(log, KAFKA_REQUEST_TIMED_OUT); /* it is committed */
    voter_waits_fail(log, KAFKA_REQUEST_TIMED_OUT);
}

static void metadata_reopen(void *machine_state);

static const struct group_machine metadata_machine = {
    .applied = metadata_applied,
    .led = metadata_led,
    .close = metadata_closed,
    .reopen = metadata_reopen,
};

static enum status begin_with_latest(void *machine_state)
{
    const struct metadata_log *log = machine_state;
    return cluster_begin_with_voters(log->broker);
}

static void open_group_with(struct metadata_log *log, struct shard *shard, bool is_discarded)
{
    size_t member_count;
    size_t latest_count;
    struct raft_member *members = metadata_members_at_start(log->broker, &member_count);
    struct raft_member *latest = metadata_members_latest(log->broker, &latest_count);
    latest_count = planted(PLANT_FIRST_VOTERS_AGAIN) ? 0 : latest_count;
    struct group_start start = {
        .machine = &metadata_machine,
        .machine_state = log,
        .members = members,
        .member_count = member_count,
        .latest = latest,
        .latest_count = latest_count,
        .begin_with_latest = latest_count > 0 ? begin_with_latest : NULL,
        .is_discarded = is_discarded,
    };
    metadata_group_open(shard, &start, &log->group);
    free(members);
    free(latest);
    log->opened_index = raft_last_index(group_raft(log->group));
    history_guard_open(log->history, log->group);
    if (group_status(log->group).is_offline) {
        log_error("metadata", "This node cannot serve clients while __cluster_metadata is offline. "
                  "%s",
                  group_status(log->group).has_peers ? "Waiting for a good copy on the other nodes."
                                               : "Restore the data directory from a backup.");
    }
}

static void open_group(struct shard *shard, struct mail *mail)
{
    struct metadata_log *log = container_of(mail, struct metadata_log, start);
    struct credentials *credentials = node_security_credentials(log->broker->security);
    open_group_with(log, shard, false);
    if (!log->ready && !group_status(log->group).is_offline && credentials_have_own(credentials)) {
        stored_logins_load(partition_log_of(group_partition(log->group, 0)), credentials);
    }
}

static void metadata_reopen(void *machine_state)
{
    struct metadata_log *log = machine_state;
    log_reader_free(&log->reader);
    log->closed = false;
    open_group_with(log, &log->broker->shards[0], true);
}

/* No image is made from a corrupt log. It is read again from its start once it is repaired. */
static void follow_repair(struct metadata_log *log)
{
    struct group *group = log->group;
    if (!metadata_group_reset(group) && log->awaits_repair && !repair_has_corruption(group)) {
        log->awaits_repair = false;
        if (group_status(group).leads) {
            begin(log);
        }
    }
}

void metadata_log_start(struct broker *broker)
{
    struct metadata_log *log = memory_new_zero(1, sizeof *log);
    log->broker = broker;
    broker->groups_before = UINT64_MAX;
    log->image = image_new(broker->config);
    log->snapshot_part_bytes = SNAPSHOT_PART_BYTES;
    list_init(&log->commands);
    list_init(&log->voter_waits);
    metadata_rounds_init(log);
    fencing_init(&log->fencing);
    log->history = history_guard_new(broker);
    log->start.run = open_group;
    broker->metadata = log;
    shard_post(&broker->shards[0], &log->start);
}

/* That this node stood alone is to be told soon after its first start (history.h). */
static void keep_history(struct metadata_log *log)
{
    if (!log->broker->in_cluster && log->announced && !log->is_history_kept) {
        /* The index of an empty log stays 0, so the group cannot tell that it has had one. */
        log->is_history_kept = group_checkpoint_first(log->group);
    }
}

void metadata_log_tick(struct broker *broker, uint64_t now_ms)
{
    struct metadata_log *log = broker->metadata;
    if (log->group != NULL && !log->ready) {
        follow_repair(log);
    }
    if (log->group != NULL && log->announced && broker->has_older_disk) {
        group_loss_end_checks(log->group);
    }
    if (log->group != NULL) {
        keep_history(log);
        recovered_quorum_tick(log);
        history_guard_tick(log->history, log->group, now_ms);
        first_start_tick(log, now_ms);
        consider_begin(log);
        quorum_times_tick(&log->times, group_raft(log->group), now_ms);
    }
    metadata_progress_tick(log, now_ms);
    metadata_rounds_tick(log, now_ms);
    voter_waits_tick(log, now_ms); /* before the next change may undo what is waited for */
    metadata_members_update(log);
    voter_address_tick(log, now_ms);
    voter_join_tick(log, now_ms);
    fencing_tick(log, now_ms);
    format_upgrade_tick(log, now_ms);
    default_min_isr_check(log);
}

uint64_t metadata_log_had_ms(const struct broker *broker, int32_t node)
{
    assert(broker->metadata != NULL);
    return quorum_times_had_ms(&broker->metadata->times, node);
}

void metadata_log_free(struct metadata_log *log)
{
    if (log == NULL) {
        return;
    }
    image_changes_free(&log->changes);
    metadata_rounds_free(log);
    image_free(log->image);
    fencing_free(&log->fencing);
    history_guard_free(log->history);
    voter_address_free(log);
    voter_join_free(log);
    log_reader_free(&log->reader);
    free(log);
}
