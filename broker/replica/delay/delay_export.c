/* A cursor is a schedule state whose runs have advanced. Pages never change, so it stays valid
 * through deliveries and merges until the start of the schedule log passes it. */
#include "broker/replica/admin.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "messages/errors.h"
#include "storage/delay/run_reader.h"
#include "storage/delay/schedule.h"

enum { PAGE_RECORDS = 1000, PAGE_BYTES = 128 * 1024 };

static int16_t read_page(struct partition_log *log, struct schedule_state *state,
                         struct arena *arena, struct read_delayed_response *response)
{
    /* Enough for a first chunk of every run. */
    struct run_reader reader = {log, (int64_t)SCHEDULE_RUNS_MAX * PAGE_BYTES};
    const struct waiting_record *record;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].records > 0) {
            run_reader_add(&reader, &state->runs[i]);
        }
    }
    response->records = arena_require(arena, PAGE_RECORDS, sizeof *response->records);
    for (size_t bytes = 0; response->records_count < PAGE_RECORDS;) {
        status = run_reader_peek(&reader, INT64_MAX, &record);
        if (status != STATUS_OK || (bytes > 0 && bytes + record->body.length > PAGE_BYTES)) {
            break;
        }
        bytes += record->body.length;
        response->records[response->records_count++] = (struct read_delayed_response_record){
            record->key.due_ms, (int8_t)record->compression, arena_copy(arena, record->body)};
        run_reader_pop(&reader);
    }
    run_reader_clear(&reader);
    return status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_LIMIT
               ? KAFKA_NONE
               : KAFKA_OFFSET_OUT_OF_RANGE;
}

/* The state in the log, unlike the leader's, agrees with the log end offset. */
static int16_t read_store(const struct delay_store *store, struct view cursor,
                          struct schedule_state *state, struct arena *arena,
                          struct read_delayed_response *response)
{
    struct partition_log *intake = store->logs[LOG_INTAKE]->log;
    struct partition_log *log = store->logs[LOG_SCHEDULE]->log;
    if (schedule_load(state, intake, log) != STATUS_OK) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (state->intake_offset < partition_log_end(intake)) {
        return KAFKA_OFFSET_NOT_AVAILABLE;
    }
    response->final_offset += schedule_record_count(state);
    if (cursor.length == 0) {
        return KAFKA_NONE;
    }
    const struct schedule_item item = {partition_log_end(log), .content = cursor};
    schedule_state_free(state);
    return schedule_state_read(&item, state) == STATUS_OK ? read_page(log, state, arena, response)
                                                          : KAFKA_OFFSET_OUT_OF_RANGE;
}

bool delay_export(struct partition *partition, struct view cursor, struct log_prefetch *prefetch,
                  void (*loaded)(struct log_prefetch *), struct arena *arena,
                  struct read_delayed_response *response)
{
    struct schedule_state state = {0};
    struct buffer next = {0};
    response->end_offset = response->final_offset = partition_log_end(partition->log);
    if (partition->delay == NULL || delay_leader_is_held(partition->delay)) {
        return true;
    }
    log_prefetch_begin(prefetch, partition->group->dir->logs, loaded);
    response->error_code = read_store(partition->delay, cursor, &state, arena, response);
    if (response->error_code == KAFKA_NONE && schedule_record_count(&state) > 0) {
        schedule_state_write(&state, &next);
        response->cursor = arena_copy(arena, buffer_view(&next));
    }
    buffer_free(&next);
    schedule_state_free(&state);
    return !log_prefetch_submit(prefetch);
}
