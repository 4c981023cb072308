/* The queue of commands. One runs at a time: its records are appended as one batch, and when that
 * is committed (and so in the image) the next one has its turn, while the first waits for its
 * round. One that writes nothing is answered when the others have confirmed that this node leads.
 * A node that does not lead, or ceases to, refuses: the client asks the leader. */
#include "broker/quorum/metadata_state.h"

#include <assert.h>

#include "base/log.h"
#include "base/planted.h"
#include "broker/peer/histories.h"
#include "broker/replica/machine.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/work_watch.h"
#include "messages/errors.h"
#include "protocol/records.h"

static void command_done(struct metadata_wait *wait, int16_t error)
{
    struct metadata_command *command = container_of(wait, struct metadata_command, wait);
    command->done(command, error);
}

/* It is done when what the image has now is in force. */
static void wait_for_round(struct metadata_log *log)
{
    struct metadata_command *command = log->current;
    assert(command != NULL);
    log->current = NULL;
    command->wait.offset = log->reader.offset;
    metadata_rounds_wait(log, &command->wait);
}

/* After NOT_CONTROLLER the command runs again at the next controller, so that error is only for
 * records that were not written. */
static int16_t command_error(struct append_outcome outcome)
{
    int16_t error = append_error(outcome.cause);
    if (error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_NOT_ENOUGH_REPLICAS) {
        return outcome.state == APPEND_UNKNOWN ? KAFKA_REQUEST_TIMED_OUT : KAFKA_NOT_CONTROLLER;
    }
    return error;
}

static void fail_current(struct metadata_log *log, int16_t error)
{
    struct metadata_command *command = log->current;
    assert(command != NULL);
    assert(error != KAFKA_NONE);
    log->current = NULL;
    metadata_wait_end(&command->wait, error);
}

static void still_leads(struct confirm *confirm, bool leads)
{
    struct metadata_command *command = container_of(confirm, struct metadata_command, confirm);
    if (leads) {
        metadata_rounds_wait(command->wait.from->broker->metadata, &command->wait);
    } else {
        metadata_wait_end(&command->wait, KAFKA_NOT_CONTROLLER);
    }
}

/* Nothing is to be written, which is true only if this node still leads: another one may have
 * changed what the image says. */
static void confirm_current(struct metadata_log *log)
{
    struct metadata_command *command = log->current;
    assert(command != NULL && log->group != NULL);
    log->current = NULL;
    command->wait.offset = log->reader.offset;
    command->confirm.done = still_leads;
    group_confirm(log->group, &command->confirm);
}

static void run_current(struct metadata_log *log);

static void appended(struct append *append)
{
    struct metadata_log *log = container_of(append, struct metadata_log, append);
    block_unref(append->payload.block);
    if (log->current == &log->snapshot && log->snapshot_offset < 0) {
        log->snapshot_offset = append->base_offset;
    }
    if (append->outcome.state == APPEND_COMMITTED && log->current == &log->snapshot &&
        log->has_snapshot_parts) {
        /* No other command comes between the parts, and neither does another leader. */
        if (log->group != NULL && group_error(log->group) == KAFKA_NONE &&
            raft_term(group_raft(log->group)) == log->snapshot_term) {
            run_current(log);
        } else {
            fail_current(log, KAFKA_NOT_CONTROLLER);
        }
    } else if (append->outcome.state == APPEND_COMMITTED) {
        assert(log->reader.offset > append->base_offset || planted(PLANT_COMMAND_BEFORE_COMMIT));
        wait_for_round(log);
    } else {
        fail_current(log, command_error(append->outcome));
    }
    metadata_commands_go(log);
}

/* A log that ends before the first batch counts as another history, so no batch may be older than
 * that one. Where it is unknown, any other batch can therefore stand in for it. */
static int64_t next_timestamp(const struct metadata_log *log)
{
    struct history_mark first = histories_own_claim(log->broker->histories).first;
    int64_t min_ms = first.offset == 0 ? first.timestamp_ms : log->first_timestamp_ms;
    int64_t now_ms = clock_wall_ms();
    return now_ms > min_ms ? now_ms : min_ms;
}

static struct slice build_payload(const struct record_list *records, struct view key,
                                  int64_t now_ms)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    batch_builder_start(&builder);
    for (size_t i = 0; i < records->count; i++) {
        batch_builder_add(&builder, now_ms, key, record_list_get(records, i), NULL, 0);
    }
    buffer_extend(&bytes, GROUP_PAYLOAD_PREFIX);
    batch_builder_finish(&builder, 0, &bytes);
    struct block *block = block_copy(buffer_view(&bytes));
    buffer_free(&bytes);
    return slice_of(block, 0, block->capacity);
}

static void run_current(struct metadata_log *log)
{
    struct record_list records = {0};
    assert(log->ready);
    work_watch_name("a metadata change");
    log->current->run(log->current, log->image, &records);
    if (records.exceeds_limit) {
        record_list_free(&records);
        fail_current(log, KAFKA_POLICY_VIOLATION);
        return;
    }
    if (records.count == 0) {
        record_list_free(&records);
        confirm_current(log);
        return;
    }
    bool is_snapshot = log->current == &log->snapshot;
    if (!is_snapshot && !image_accepts(log->image, &records)) {
        log_error("metadata", "Rejected a metadata change whose records are invalid. This is a "
                  "bug in the controller; nothing was written.");
        record_list_free(&records);
        fail_current(log, KAFKA_UNKNOWN_SERVER_ERROR);
        return;
    }
    int64_t now_ms = next_timestamp(log);
    struct slice payload =
        build_payload(&records, is_snapshot ? log->snapshot_key : VIEW_NULL, now_ms);
    log->append = (struct append){.payload = payload, .done = appended};
    log->append.proposal.when_durable = planted(PLANT_COMMAND_BEFORE_COMMIT);
    log->snapshot_term = raft_term(group_raft(log->group));
    record_list_free(&records);
    if (payload.length > batch_limit_of_group_bytes(log->group)) {
        problem_note(PROBLEM_JOURNAL_METADATA, ABOUT(.subject = VIEW_LITERAL("metadata")),
                     "Rejected a metadata %s of %zu bytes: it does not fit the journal.",
                     is_snapshot ? "snapshot" : "change", payload.length);
        log->snapshot_bytes = is_snapshot ? payload.length : log->snapshot_bytes;
        block_unref(payload.block);
        fail_current(log, KAFKA_POLICY_VIOLATION);
        return;
    }
    partition_append(group_partition(log->group, 0), &log->append);
}

void metadata_commands_go(struct metadata_log *log)
{
    struct list_link *link;
    if (log->current != NULL || (!log->announced && !log->closed)) {
        return;
    }
    format_upgrade_consider(log);
    recovered_quorum_consider(log);
    metadata_snapshot_consider(log);
    while (log->current == NULL && (link = list_pop_front(&log->commands)) != NULL) {
        log->current = container_of(link, struct metadata_command, wait.link);
        int16_t error = log->group == NULL ? KAFKA_NOT_CONTROLLER : group_error(log->group);
        if (error != KAFKA_NONE) {
            fail_current(log, error == KAFKA_KAFKA_STORAGE_ERROR ? error : KAFKA_NOT_CONTROLLER);
        } else {
            run_current(log);
        }
    }
}

void metadata_commands_refuse(struct metadata_log *log)
{
    struct list_link *link;
    while ((link = list_pop_front(&log->commands)) != NULL) {
        metadata_wait_end(container_of(link, struct metadata_wait, link), KAFKA_NOT_CONTROLLER);
    }
}

void metadata_commands_add(struct metadata_log *log, struct shard *from,
                           struct metadata_command *command)
{
    assert(command->run != NULL && command->done != NULL);
    command->wait.from = from;
    command->wait.done = command_done;
    list_push_back(&log->commands, &command->wait.link);
}

void metadata_commands_add_first(struct metadata_log *log, struct metadata_command *command)
{
    metadata_commands_add(log, &log->broker->shards[0], command);
    while (list_first(&log->commands) != &command->wait.link) {
        list_push_back(&log->commands, list_pop_front(&log->commands));
    }
}

static void command_arrived(struct shard *shard, struct mail *mail)
{
    struct metadata_command *command = container_of(mail, struct metadata_command, wait.mail);
    struct metadata_log *log = shard->broker->metadata;
    metadata_commands_add(log, command->wait.from, command);
    metadata_commands_go(log);
}

void metadata_submit(struct shard *from, struct metadata_command *command)
{
    command->wait.from = from;
    command->wait.mail.run = command_arrived;
    shard_post(&from->broker->shards[0], &command->wait.mail);
}

int64_t metadata_next_offset(const struct broker *broker)
{
    const struct metadata_log *log = broker->metadata;
    assert(log->current != NULL && log->group != NULL);
    return partition_next_offset(group_partition(log->group, 0));
}
