/* Joins a recovered quorum, and writes its first batch. A node joins by a restart, which ends its
 * links to the former quorum, its broker epoch and its blocks of producer ids all at once. */
#include "broker/quorum/recovery/recovered_quorum.h"

#include <inttypes.h>

#include "base/log.h"
#include "broker/controller/producer_ids.h"
#include "broker/peer/only_voter.h"
#include "broker/quorum/metadata_state.h"
#include "broker/quorum/recovery/recovery_file.h"
#include "broker/replica/machine.h"
#include "broker/replica/startup.h"
#include "io/random.h"
#include "messages/errors.h"
#include "messages/ottla_records.h"
#include "storage/log_dir.h"

/* The random part separates two recoveries from the same log. */
enum { MIN_GROUP_GAP = 1 << 20, RANDOM_GROUP_GAP = 1 << 26 };

enum status recovered_quorum_read(const struct broker *broker, struct history_recovery *recovery)
{
    enum recovery_state state;
    enum status status = recovery_file_read(broker->data_path, recovery, &state);
    if (state != RECOVERY_COMPLETE) {
        log_error("cluster", "ottla recover was interrupted in %s. Run the same command again.",
                  broker->data_path);
        return STATUS_INVALID;
    }
    return status;
}

void recovered_quorum_start(struct broker *broker, struct history_recovery recovery)
{
    broker->metadata->recovered.own = recovery;
    broker->metadata->recovered.holds_loss_mark = broker->dirs[METADATA_DIR].has_lost_journal;
    broker->metadata->recovered.awaits_gaps =
        broker->dirs[METADATA_DIR].has_lost_journal &&
        (!broker->in_cluster ||
         (broker->voter_count == 1 && broker->voters[0].node_id == broker->node_id));
    if (broker->histories != NULL && recovery.time_ms > 0) {
        histories_set_recovery(broker->histories, recovery);
    }
}

bool recovered_quorum_lacks_gaps(const struct metadata_log *log)
{
    return log->recovered.applied_term < log->recovered.own.term || log->recovered.awaits_gaps;
}

/* The recovered controller may be new to a dynamic quorum. */
static void add_own_voter(const struct broker *broker, const struct image *image,
                          struct record_list *records)
{
    int count;
    const struct quorum_voter *voters = image_voters(image, &count);
    const struct quorum_voter *self = &broker->first_voters[0];
    bool is_missing = count > 0 && broker->changes_voters && self->node_id == broker->node_id;
    for (int i = 0; i < count; i++) {
        is_missing = is_missing && voters[i].node_id != broker->node_id;
    }
    if (is_missing) {
        const struct voter_record record = {
            .voter_id = self->node_id,
            .directory_id = log_dir_identity(broker->log_dir)->directory_id,
            .host = self->host,
            .port = self->port,
        };
        record_list_add(records, &voter_record_type, 0, &record);
    }
}

static void write_gaps(struct metadata_command *command, struct image *image,
                       struct record_list *records)
{
    const struct metadata_log *log = container_of(command, struct metadata_log, recovered.gaps);
    producer_ids_skip(records, image_next_producer_id(image));
    uint64_t next = image_next_group_id(image) + MIN_GROUP_GAP + random_below(RANDOM_GROUP_GAP);
    if (next < PARTITION_GROUP_ID_END / 2) { /* thousands of gaps must not use up the ids */
        const struct next_group_record record = {(int64_t)next, VIEW_EMPTY};
        record_list_add(records, &next_group_record_type, 0, &record);
    }
    if (log->recovered.own.time_ms > 0) {
        add_own_voter(log->broker, image, records);
    }
}

static void gaps_written(struct metadata_command *command, int16_t error)
{
    struct recovered_quorum *recovered = container_of(command, struct recovered_quorum, gaps);
    recovered->is_writing_gaps = false;
    recovered->awaits_gaps = recovered->awaits_gaps && error != KAFKA_NONE;
}

void recovered_quorum_consider(struct metadata_log *log)
{
    struct recovered_quorum *recovered = &log->recovered;
    if (recovered_quorum_lacks_gaps(log) && !recovered->is_writing_gaps && log->group != NULL &&
        group_error(log->group) == KAFKA_NONE) {
        recovered->is_writing_gaps = true;
        recovered->gaps = (struct metadata_command){.run = write_gaps, .done = gaps_written};
        metadata_commands_add_first(log, &recovered->gaps);
    }
}

/* The stray logs of an offline directory are found only at a later start. */
static void release_loss_mark(struct metadata_log *log)
{
    const struct broker *broker = log->broker;
    bool is_done = log->recovered.holds_loss_mark && log->announced && !log->recovered.awaits_gaps;
    for (int i = 0; is_done && i < broker->dir_count; i++) {
        is_done = !broker->dirs[i].is_listed || !data_dir_is_offline(&broker->dirs[i]) ||
                  !lost_journal_may_shorten_metadata(broker);
    }
    if (is_done) {
        log->recovered.holds_loss_mark = false;
        lost_journal_release(broker->shards[0].replicas, METADATA_DIR);
    }
}

void recovered_quorum_tick(struct metadata_log *log)
{
    struct recovered_quorum *recovered = &log->recovered;
    release_loss_mark(log);
    struct history_recovery later = histories_later_recovery(log->broker->histories);
    if (later.time_ms == 0 || atomic_load(&recovered->verdict) != RECOVERY_CONTINUE) {
        return;
    }
    /* The log must stay as it is judged here, whatever the former quorum sends. */
    group_freeze(log->group);
    int64_t term = (int64_t)raft_last_term(group_raft(log->group));
    int64_t index = (int64_t)raft_last_index(group_raft(log->group));
    if (term > later.source_term || (term == later.source_term && index > later.source_index)) {
        log_error("cluster",
                  "Stopping: the metadata log in %s is newer than the one that the controller "
                  "quorum was recovered from: it ends in term %" PRId64 " at index %" PRId64
                  ", that one in term %" PRId64 " at index %" PRId64 ". Nothing was deleted. Run "
                  "ottla recover again with this directory as --from, or move it aside to join "
                  "without its data (docs/guide/lost-data.md, When most disks are lost).",
                  log->broker->data_path, term, index, later.source_term, later.source_index);
        atomic_store(&recovered->verdict, RECOVERY_STOP);
        return;
    }
    log_warn("cluster", "The controller quorum was rebuilt by ottla recover. Restarting to join "
                        "it; from now on only a controller with the recovered log can be elected.");
    recovered->later = later;
    atomic_store(&recovered->verdict, RECOVERY_RESTART);
}

enum recovery_verdict recovered_quorum_poll(struct broker *broker)
{
    struct recovered_quorum *recovered = &broker->metadata->recovered;
    enum recovery_verdict verdict = atomic_load(&recovered->verdict);
    if (verdict != RECOVERY_RESTART) {
        return verdict;
    }
    enum status status = only_voter_forget(broker);
    if (status == STATUS_OK) {
        status = recovery_file_write(broker->data_path, recovered->later, RECOVERY_COMPLETE);
    }
    if (status != STATUS_OK) {
        log_error("cluster", "Stopping: cannot write %s/" RECOVERY_FILE ": %s. Check the disk.",
                  broker->data_path, status_text(status));
        return RECOVERY_STOP;
    }
    return RECOVERY_RESTART;
}
