/* A state file is version:2 crc:4 and an ExportState, whose replicas are sorted. */
#include "cli/export/node_state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/config/topic_name.h"
#include "cli/export/coordinators.h"
#include "cli/export/log_export.h"
#include "protocol/codec.h"
#include "protocol/crc32c.h"
#include "storage/delay/schedule.h"
#include "storage/remote/segment_list.h"

enum { VERSION = 0, CRC_AT = 2, HEAD_BYTES = 6, MAX_FILE_BYTES = INT32_MAX };

/* Survey -------------------------------------------------------------------------------------- */

static bool apply_tier_record(void *context, const struct batch_header *header,
                              const struct record *record)
{
    struct tier_record decoded;
    (void)header;
    bool is_valid = tier_record_decode(record->value, &decoded) == STATUS_OK;
    if (is_valid) {
        segment_list_apply(context, &decoded, record->offset);
    }
    return is_valid;
}

/* The tier log also has the log start offset of a tiered partition. */
static bool survey_tiers(const struct source_log *tiers, struct export_state_replica *replica)
{
    struct segment_list list = {0};
    bool is_read = source_log_records(tiers, apply_tier_record, &list);
    if (list.start_offset > replica->start_offset) {
        replica->start_offset =
            list.start_offset < replica->end_offset ? list.start_offset : replica->end_offset;
    } else if (list.count > 0) {
        int64_t first = segment_list_at(&list, 0)->base_offset;
        first = first > list.start_offset ? first : list.start_offset;
        replica->remote_offsets = first < replica->start_offset ? replica->start_offset - first : 0;
    }
    segment_list_free(&list);
    return is_read;
}

static bool read_schedule(void *context, const struct batch_header *header, struct view batch)
{
    struct schedule_item item;
    (void)header;
    return (schedule_item_read(batch, &item) == STATUS_OK && item.run_id == 0 &&
            schedule_state_read(&item, context) == STATUS_OK) ||
           TAKEOVER_FAIL("A schedule of delayed records is corrupt.");
}

static bool count_records(void *context, const struct batch_header *header, struct view batch)
{
    (void)batch;
    *(int64_t *)context += batch_has(header, BATCH_CONTROL) ? 0 : header->record_count;
    return true;
}

/* The schedule log ends in its state. */
static bool survey_delayed(const struct source_log *intake, const struct source_log *schedule,
                           struct export_state_replica *replica)
{
    struct schedule_state state = {0};
    bool is_read =
        source_log_batches(schedule, schedule->end_offset - 1, true, read_schedule, &state);
    int64_t from =
        state.intake_offset > intake->start_offset ? state.intake_offset : intake->start_offset;
    replica->delayed = schedule_record_count(&state);
    schedule_state_free(&state);
    return is_read && source_log_batches(intake, from, false, count_records, &replica->delayed);
}

static bool survey_logs(const struct source *source, const struct source_topic *topic,
                        const struct source_replica *own, struct export_state_replica *replica)
{
    struct arena scratch;
    struct source_log logs[STOPPED_TIERS + 1] = {0};
    const struct source_log *log = &logs[STOPPED_RECORDS];
    struct log_export export = {.epochs = VIEW_EMPTY};
    struct compacted_records records = {0};
    bool is_read = true;
    array_arena_init(&scratch);
    for (int role = 0; role <= STOPPED_TIERS && is_read; role++) {
        is_read = source_log_open(&scratch, own, topic, replica->partition, role, &logs[role]);
    }
    replica->start_offset = log->start_offset;
    replica->files_end = log->files_end;
    replica->end_offset = log->end_offset;
    is_read = is_read && log_export(&scratch, log, &export) &&
              survey_tiers(&logs[STOPPED_TIERS], replica) &&
              survey_delayed(&logs[STOPPED_INTAKE], &logs[STOPPED_SCHEDULE], replica);
    if (is_read && strcmp(topic->name, TOPIC_CONSUMER_OFFSETS) == 0 &&
        !image_has_kafka_group_hash(source->image)) {
        is_read = coordinators_compact(source->arena, log, &records);
    }
    replica->epochs = arena_copy(source->arena, export.epochs);
    replica->group_records = records.items;
    replica->group_records_count = records.count;
    for (int role = 0; role <= STOPPED_TIERS; role++) {
        buffer_free(&logs[role].tail);
    }
    arena_free(&scratch);
    return is_read;
}

static int compare_replicas(const void *one, const void *other)
{
    const struct export_state_replica *a = one;
    const struct export_state_replica *b = other;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void node_state_survey(struct source *source)
{
    struct export_state *state = &source->state;
    EACH(topic, source->topics) {
        for (int32_t number = 0; number < topic->image->partition_count; number++) {
            const struct source_replica *own = source_replica(source, topic, number);
            if (own == NULL) {
                continue;
            }
            struct export_state_replica *replica =
                ARRAY_PUSH_TO(source->arena, state->replicas, state->replicas_count);
            *replica =
                (struct export_state_replica){topic->image->id, number, .epochs = VIEW_EMPTY};
            replica->is_unreadable = own->dir == NULL || !survey_logs(source, topic, own, replica);
            if (own->dir != NULL) {
                replica->is_recovering = own->stopped.is_recovering;
                replica->term = (int64_t)raft_term(own->stopped.raft);
                replica->last_term = (int64_t)raft_last_term(own->stopped.raft);
                replica->last_index = (int64_t)raft_last_index(own->stopped.raft);
            }
        }
    }
    array_sort(state->replicas, state->replicas_count, sizeof *state->replicas, compare_replicas);
}

/* Files --------------------------------------------------------------------------------------- */

bool node_state_save(const struct export_state *state, const char *directory)
{
    struct buffer bytes = {0};
    char name[sizeof "node--2147483648.state"];
    snprintf(name, sizeof name, "node-%d.state", state->node_id);
    const struct path path = files_join(directory, name);
    buffer_append_be16(&bytes, VERSION);
    buffer_append_be32(&bytes, 0);
    enum status status = message_encode_to(&export_state_type, VERSION, state, &bytes);
    assert(status == STATUS_OK);
    store_be32(bytes.data + CRC_AT,
               crc32c(view_slice(buffer_view(&bytes), HEAD_BYTES, bytes.length - HEAD_BYTES)));
    status = bytes.length <= MAX_FILE_BYTES ? file_make_path(directory) : STATUS_LIMIT;
    mode_t mask = umask(S_IRWXG | S_IRWXO); /* it has SCRAM keys and dynamic passwords */
    status = status == STATUS_OK ? file_replace(path.text, buffer_view(&bytes), true) : status;
    umask(mask);
    buffer_free(&bytes);
    return files_check(status, "write", path.text);
}

static bool load(struct arena *arena, const char *path, struct export_state *state, uint32_t *crc)
{
    struct buffer file = {0};
    bool is_read = files_check(file_read_whole(path, MAX_FILE_BYTES, &file), "read", path);
    const struct view bytes = buffer_move_to_arena(&file, arena);
    bool is_valid = is_read && bytes.length >= HEAD_BYTES && load_be16(bytes.data) == VERSION;
    if (is_valid) {
        const struct view body = view_slice(bytes, HEAD_BYTES, bytes.length - HEAD_BYTES);
        *crc = crc32c_extend(*crc, body);
        is_valid =
            crc32c(body) == load_be32(bytes.data + CRC_AT) &&
            message_decode_whole(&export_state_type, VERSION, body, arena, state) == STATUS_OK;
    }
    return is_read && (is_valid || TAKEOVER_FAIL("%s is incomplete, corrupt, or of another "
                                                 "release. Save and copy it again.",
                                                 path));
}

bool node_states_load(struct arena *arena, const char *directory, const struct export_state *own,
                      struct node_states *states)
{
    struct strings names;
    *states = (struct node_states){0};
    if (!files_list(directory, arena, &names)) {
        return false;
    }
    EACH(name, names) {
        if (!text_starts_with(*name, "node-") || !text_ends_with(*name, ".state")) {
            continue;
        }
        const struct path path = files_join(directory, *name);
        struct export_state *state = ARRAY_PUSH(arena, *states);
        if (!load(arena, path.text, state, &states->checksum)) {
            return false;
        }
        if (strcmp(*name, text_format(arena, "node-%d.state", state->node_id)) != 0) {
            return TAKEOVER_FAIL("%s is the state of node %d.", path.text, state->node_id);
        }
        if (!view_equal(state->cluster_id, own->cluster_id)) {
            return TAKEOVER_FAIL("%s is the state of a node of another cluster.", path.text);
        }
    }
    const struct export_state *saved = node_states_find(*states, own->node_id);
    if (saved == NULL) {
        return TAKEOVER_FAIL("%s has no node-%d.state. Write it with --save-state.", directory,
                             own->node_id);
    }
    return message_equal(&export_state_type, VERSION, saved, own) ||
           TAKEOVER_FAIL("Node %d has changed since its state was saved. Stop all nodes, and "
                         "repeat both steps on each.",
                         own->node_id);
}

const struct export_state *node_states_find(struct node_states states, int32_t node_id)
{
    EACH(state, states) {
        if (state->node_id == node_id) {
            return state;
        }
    }
    return NULL;
}

const struct export_state_replica *node_state_replica(const struct export_state *state,
                                                      struct uuid topic_id, int32_t partition)
{
    const struct export_state_replica key = {topic_id, partition};
    if (state == NULL || state->replicas_count <= 0) {
        return NULL;
    }
    return bsearch(&key, state->replicas, (size_t)state->replicas_count, sizeof key,
                   compare_replicas);
}
