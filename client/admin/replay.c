/* A replay writes the record as its consumer first got it, and only to a topic that the operator
 * has named: frameworks copy a record's headers, so its producer can forge an origin. The original
 * is preferred, because a copy may lack headers or have been serialized again. Progress is
 * committed only after the records before it were acknowledged, so delivery is at least once. */
#include "client/admin/replay.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/replay_ledger.h"
#include "client/admin/replay_writer.h"
#include "client/admin/topics.h"
#include "client/records/partition_reader.h"
#include "client/util/json.h"
#include "protocol/partitioner.h"

enum {
    HEADERS_MAX = 32768,
    COMMIT_RECORDS = 1000,
    KEYLESS_RUN = 16, /* letters without a key that share a partition */
    LETTER_FETCH_BYTES = 1024 * 1024,
    ORIGINAL_FETCH_BYTES = 64 * 1024,
};

struct replay {
    struct client *client;
    struct arena *arena;
    const struct replay_request *request;
    struct replay_result *result;
    bool is_stopped;
    int32_t partition; /* of the dead letters that are being read */
    struct replay_ledger ledger;
    struct replay_mark mark;      /* of that partition, when this run began */
    struct offset_ranges skipped; /* there, by this run */
    struct topic_infos topics;
    struct strings destinations; /* whose cleanup.policy was looked up */
    struct partition_reader letters;
    struct partition_readers originals;
    struct replay_writer writer;
};

static bool commit(struct replay *replay, struct arena *arena, struct reset_plan progress)
{
    return replay->request->is_dry_run ||
           admin_commit_offsets(replay->client, arena, replay->result->progress_group, progress,
                                false);
}

/* A mark that is too full for the letters behind a failure forgets some, which are then
 * repeated. */
static bool commit_up_to(struct replay *replay, int64_t offset)
{
    struct arena arena;
    struct reset_step step;
    array_arena_init(&arena);
    struct replay_mark mark = replay_mark_advance(&arena, replay->mark, offset, replay->skipped);
    EACH(range, replay->writer.written_later) {
        for (int64_t letter = range->first; letter <= range->last; letter++) {
            mark = replay_mark_add(&arena, mark, letter);
        }
    }
    replay_mark_encode(&arena, mark, &step);
    bool is_done = commit(replay, &arena, (struct reset_plan){&step, 1});
    arena_free(&arena);
    return is_done;
}

/* A share group's dead letter has a copy only if the group is configured so, and that of Kafka
 * Streams has none after a failed send. */
static bool has_copy(const struct record *record, const struct dead_letter *letter)
{
    return letter->dialect == NULL || record->key.data != NULL || record->value.data != NULL;
}

static bool has_place(const struct dead_letter *letter)
{
    return letter->topic[0] != '\0' && letter->partition >= 0 && letter->offset >= 0;
}

/* Whether the record at the letter's place is its original, and not one of a recreated topic. */
static bool is_original(const struct topic_info *source, const struct record *record,
                        const struct dead_letter *letter, const struct record *found)
{
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(source->id, id);
    bool is_newer = found->timestamp > record->timestamp;
    bool has_key = view_equal(record->key, found->key);
    if (view_is(letter->topic_id, id) ||
        (letter->timestamp >= 0 && letter->timestamp == found->timestamp)) {
        return true;
    }
    if (!has_copy(record, letter)) {
        return !is_newer && letter->timestamp < 0;
    }
    return has_key &&
           (view_equal(record->value, found->value) || (letter->proof == PROOF_KEY && !is_newer));
}

/* STATUS_NOT_FOUND if the original was deleted. STATUS_CORRUPT if the record in its place can be
 * neither confirmed nor ruled out. */
static enum status read_original(struct replay *replay, const struct record *record,
                                 const struct dead_letter *letter, struct record *original)
{
    const struct topic_info *source = ARRAY_FIND(replay->topics, letter->topic);
    if (source == NULL || !has_place(letter) || letter->partition >= source->partitions.count ||
        (letter->is_of_framework && replay->request->source == NULL)) {
        return STATUS_NOT_FOUND;
    }
    enum status status = partition_readers_read(
        &replay->originals, source->name, (int32_t)letter->partition, letter->offset, original);
    if (status != STATUS_OK) {
        bool is_denied = client_failure(replay->client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return status == STATUS_NOT_FOUND || (is_denied && has_copy(record, letter))
                   ? STATUS_NOT_FOUND
                   : STATUS_IO;
    }
    if (original->offset != letter->offset) {
        return STATUS_NOT_FOUND;
    }
    if (is_original(source, record, letter, original)) {
        return STATUS_OK;
    }
    return letter->proof == PROOF_KEY ? STATUS_CORRUPT : STATUS_NOT_FOUND;
}

/* Returns true, because the replay goes on. */
static bool skip(struct replay *replay, const struct record *record, const char *reason)
{
    replay->result->skipped++;
    offset_ranges_append(replay->arena, &replay->skipped, record->offset);
    if (replay->request->on_skip != NULL) {
        replay->request->on_skip(replay->request->context, replay->partition, record->offset,
                                 reason);
    }
    return true;
}

/* Without DescribeConfigs on the topic there is no warning, and the replay goes on. */
static void check_compaction(struct replay *replay, const char *name)
{
    struct resource_configs configs;
    if (replay->result->compacted != NULL || strings_contain(replay->destinations, name)) {
        return;
    }
    strings_add(replay->arena, &replay->destinations, name);
    struct arena arena;
    array_arena_init(&arena);
    if (admin_describe_configs(replay->client, &arena, ADMIN_TOPIC, (struct strings){&name, 1},
                               false, &configs)) {
        const char *policy = admin_config_value(configs.items, "cleanup.policy");
        replay->result->compacted = policy != NULL && strstr(policy, "compact") ? name : NULL;
    }
    arena_free(&arena);
}

/* As the producer would choose, so that the writer knows the record's batch. -1: it cannot. */
static int32_t partition_for(const struct replay *replay, const struct topic_info *destination,
                             const struct dead_letter *letter, const struct replayed_record *out)
{
    const struct producer_settings *settings = &replay->request->settings;
    int32_t count = destination->partitions.count;
    if (count == 1) {
        return 0;
    }
    if (replay->request->target == NULL && has_place(letter) && letter->partition < count) {
        return (int32_t)letter->partition;
    }
    if (count == 0 || settings->ignores_keys || settings->is_round_robin) {
        return -1;
    }
    if (out->record.key.data != NULL) {
        return partition_of_key(out->record.key, count);
    }
    int32_t partition = (int32_t)(out->letter_offset / KEYLESS_RUN % count);
    return destination->partitions.items[partition].leader >= 0 ? partition : -1;
}

static bool write_letter(struct replay *replay, const struct record *record,
                         const struct dead_letter *letter)
{
    const char *target = replay->request->target;
    struct replayed_record out = {.partition = -1, .letter_offset = record->offset};
    enum status status = read_original(replay, record, letter, &out.record);
    if (status == STATUS_NOT_FOUND) {
        out = (struct replayed_record){*record, -1, letter->dialect, record->offset, true};
    } else if (status == STATUS_CORRUPT) {
        return skip(replay, record, "it differs from the record at its origin; see --target");
    } else if (status != STATUS_OK) {
        return false;
    }
    const struct topic_info *destination =
        ARRAY_FIND(replay->topics, target != NULL ? target : letter->topic);
    if (out.is_copy && !has_copy(record, letter)) {
        return skip(replay, record, "it has no copy, and its original is no longer in the log");
    }
    if (out.record.header_count > HEADERS_MAX) {
        return skip(replay, record, "it has more than 32,768 headers");
    }
    if (destination == NULL || destination->is_internal) {
        return skip(replay, record, "its source topic does not exist; see --target");
    }
    out.partition = partition_for(replay, destination, letter, &out);
    check_compaction(replay, destination->name);
    if (replay->request->is_dry_run) {
        replay->writer.written++;
        replay->writer.copies += out.is_copy;
        return true;
    }
    return replay_writer_add(&replay->writer, destination->name, out);
}

static void tally(struct arena *arena, struct replay_kinds *kinds, struct replay_kind one)
{
    EACH(kind, *kinds) {
        if (view_equal(kind->source, one.source) && view_equal(kind->group, one.group) &&
            view_equal(kind->reason, one.reason)) {
            kind->count++;
            return;
        }
    }
    if (kinds->count == REPLAY_MAX_LISTED) {
        kinds->unlisted++;
        return;
    }
    kinds->items[kinds->count++] =
        (struct replay_kind){arena_copy(arena, one.source), arena_copy(arena, one.group),
                             arena_copy(arena, one.reason), 1};
}

static bool replay_letter(struct replay *replay, const struct record *record)
{
    const struct replay_request *request = replay->request;
    struct replay_result *result = replay->result;
    struct dead_letter letter;
    dead_letter_read(record, &letter);
    struct view source = letter.topic[0] != '\0' ? view_text(letter.topic) : VIEW_NULL;
    bool has_origin = letter.is_of_framework ? source.data != NULL : has_place(&letter);
    bool is_named = request->source != NULL || request->target != NULL;
    if (request->group != NULL && (has_origin || is_named) &&
        !view_is(letter.group, request->group)) {
        result->other_groups++;
        return true;
    }
    tally(replay->arena, &result->sources, (struct replay_kind){source});
    if (request->source != NULL && !view_is(source, request->source)) {
        result->other_sources++;
        return true;
    }
    bool is_replayed = replay_mark_covers(replay->mark, record->offset);
    if (!is_replayed && record->offset >= replay->mark.again_end &&
        !replay_ledger_has(&replay->ledger, replay->partition, record->offset, &letter,
                           &is_replayed)) {
        return false;
    }
    if (is_replayed) {
        result->replayed_before++;
        return true;
    }
    tally(replay->arena, &result->reasons,
          (struct replay_kind){source, dead_letter_line(letter.group),
                               dead_letter_line(letter.reason)});
    if (!is_named && !has_origin) {
        return skip(replay, record, "it has no dead-letter headers; see --target");
    }
    if (is_named || !letter.is_of_framework) {
        return write_letter(replay, record, &letter);
    }
    result->need_source += request->is_dry_run;
    return request->is_dry_run ||
           failure_set(client_last_failure(replay->client), FAILURE_ARGUMENT,
                       "Offset %" PRId64 " of %s-%d is an application's dead letter, which names "
                       "the source %s. If that is right, give it as the source (--source %s).",
                       record->offset, request->topic, replay->partition, letter.topic,
                       letter.topic);
}

static bool flush(struct replay *replay)
{
    if (replay->writer.failed < 0 && replay_writer_flush(&replay->writer)) {
        return true;
    }
    struct failure cause = client_failure(replay->client);
    return failure_set(client_last_failure(replay->client), cause.code,
                       "Stopped at offset %" PRId64 " of %s-%d. %s", replay->writer.failed,
                       replay->request->topic, replay->partition,
                       text_of(replay->arena, view_text(cause.message)));
}

/* Commits what was written, also after a failure, which then remains the client's. */
static bool finish_partition(struct replay *replay, int64_t offset, bool is_fine)
{
    struct last_failure failure = *client_last_failure(replay->client);
    if (!flush(replay)) {
        failure = *client_last_failure(replay->client);
        offset = replay->writer.failed;
        is_fine = false;
    }
    bool is_committed = commit_up_to(replay, offset);
    if (!is_fine) {
        *client_last_failure(replay->client) = failure;
    }
    return is_fine && is_committed;
}

/* Replays from the mark to `end`. */
static bool replay_partition(struct replay *replay, struct replay_mark mark, int64_t end)
{
    const struct replay_request *request = replay->request;
    int64_t offset = mark.offset;
    bool is_fine = true;
    replay->partition = mark.key.partition;
    replay->mark = mark;
    replay->skipped = (struct offset_ranges){0};
    for (int64_t count = 1; is_fine && !replay->is_stopped && offset < end; count++) {
        struct record letter;
        enum status status = partition_reader_read(&replay->letters, request->topic,
                                                   replay->partition, offset, &letter);
        if (status != STATUS_OK || letter.offset >= end) {
            is_fine = status == STATUS_OK || status == STATUS_NOT_FOUND;
            break;
        }
        is_fine = replay_letter(replay, &letter);
        offset = is_fine ? letter.offset + 1 : offset;
        if (is_fine && count % COMMIT_RECORDS == 0) {
            is_fine = replay_writer_flush(&replay->writer) && commit_up_to(replay, offset);
        }
        replay->result->replayed = replay->writer.written;
        replay->is_stopped = request->should_stop(request->context, replay->result);
    }
    return finish_partition(replay, offset, is_fine);
}

static bool describe_topic(struct replay *replay, const char *name, struct topic_infos *topics)
{
    struct client *client = replay->client;
    return admin_describe_topics(client, replay->arena, (struct strings){&name, 1}, topics) ||
           (client_failure(client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "Topic %s does not exist.", name));
}

static bool check_destination(struct replay *replay)
{
    const struct replay_request *request = replay->request;
    const char *name = request->target != NULL ? request->target : request->source;
    struct topic_infos named;
    if (name == NULL) {
        return true;
    }
    if (!describe_topic(replay, name, &named)) {
        return false;
    }
    EACH(topic, named) {
        if (topic->is_internal) {
            return failure_set(client_last_failure(replay->client), FAILURE_ARGUMENT,
                               "A replay cannot write to the internal topic %s.", name);
        }
    }
    return true;
}

static bool read_place(struct arena *arena, const char *text, struct reset_step *place)
{
    const char *partition;
    const char *offset;
    return text_cut(arena, text, ':', &partition, &offset) &&
           text_to_int32(partition, &place->key.partition) && place->key.partition >= 0 &&
           text_to_int64(offset, 0, INT64_MAX - 1, &place->offset);
}

/* The last stable offsets, or the request's `until` where that is lower. */
static bool find_ends(struct replay *replay, struct topic_partitions keys,
                      struct partition_offsets *ends)
{
    struct client *client = replay->client;
    struct arena *arena = replay->arena;
    const char *until = replay->request->until;
    struct partition_offsets stable;
    if (!admin_require_offsets(client, arena, keys, ADMIN_LATEST, ends) ||
        !admin_list_stable_offsets(client, arena, keys, &stable) ||
        !admin_check_offsets(client, stable)) {
        return false;
    }
    struct strings places = text_split(arena, until != NULL ? until : "", ',');
    EACH(text, places) {
        struct reset_step place;
        if (read_place(arena, *text, &place) && place.key.partition < ends->count) {
            int64_t *end = &ends->items[place.key.partition].offset;
            *end = min_i64(*end, place.offset);
        }
    }
    places = (struct strings){0};
    for (int32_t i = 0; i < keys.count; i++) {
        int64_t *end = &ends->items[i].offset;
        strings_add(arena, &places, text_format(arena, "%d:%" PRId64, i, *end));
        replay->result->behind_transaction += max_i64(*end - stable.items[i].offset, 0);
        *end = min_i64(*end, stable.items[i].offset);
    }
    replay->result->until = strings_join(arena, places, ",");
    return true;
}

/* The first commit shows that the group is usable. With `is_again` it rewinds all partitions, also
 * those that this run does not reach. */
static bool replay_all(struct replay *replay, struct topic_partitions keys)
{
    const struct replay_request *request = replay->request;
    struct arena *arena = replay->arena;
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct replay_mark *marks = ARRAY_NEW(arena, keys.count, struct replay_mark);
    struct reset_plan from = {ARRAY_NEW(arena, keys.count, struct reset_step), keys.count};
    if (!find_ends(replay, keys, &ends) ||
        !admin_require_offsets(replay->client, arena, keys, ADMIN_EARLIEST, &starts)) {
        return false;
    }
    replay->result->has_started = true;
    for (int32_t i = 0; i < keys.count; i++) {
        struct replay_mark mark = {keys.items[i], .again_end = ends.items[i].offset};
        if (!request->is_again && !replay_ledger_read(&replay->ledger, view_text(request->source),
                                                      view_text(request->group), i, &mark)) {
            return false;
        }
        marks[i] = replay_mark_advance(arena, mark, max_i64(mark.offset, starts.items[i].offset),
                                       (struct offset_ranges){0});
        replay_mark_encode(arena, marks[i], &from.items[i]);
    }
    bool is_fine = commit(replay, arena, from);
    for (int32_t i = 0; is_fine && !replay->is_stopped && i < keys.count; i++) {
        is_fine = marks[i].offset >= ends.items[i].offset ||
                  replay_partition(replay, marks[i], ends.items[i].offset);
    }
    return is_fine;
}

static bool replay_one(struct replay *replay, struct topic_partitions keys)
{
    const struct replay_request *request = replay->request;
    struct reset_step place = {0};
    struct record letter;
    enum status status = STATUS_NOT_FOUND;
    if (read_place(replay->arena, request->record, &place) && place.key.partition < keys.count) {
        status = partition_reader_read(&replay->letters, request->topic, place.key.partition,
                                       place.offset, &letter);
    }
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && letter.offset != place.offset)) {
        return failure_set(client_last_failure(replay->client), FAILURE_ARGUMENT,
                           "Topic %s has no committed record %s.", request->topic, request->record);
    }
    struct replay_mark mark;
    struct reset_step step;
    if (status != STATUS_OK ||
        !replay_ledger_read(&replay->ledger, VIEW_NULL, VIEW_NULL, place.key.partition, &mark)) {
        return false;
    }
    if (!replay_mark_encode(replay->arena, replay_mark_add(replay->arena, mark, place.offset),
                            &step)) {
        return failure_set(client_last_failure(replay->client), FAILURE_ARGUMENT,
                           "Too many dead letters of this partition were replayed one by one. "
                           "Replay the topic, which leaves those out.");
    }
    replay->partition = place.key.partition;
    replay->mark.again_end = request->is_again ? INT64_MAX : 0;
    replay->result->has_started = true;
    return replay_letter(replay, &letter) && flush(replay) &&
           (replay->writer.written == 0 ||
            commit(replay, replay->arena, (struct reset_plan){&step, 1}));
}

const char *replay_request_problem(struct arena *arena, const struct replay_request *request)
{
    const char *destination = request->target != NULL ? request->target : request->source;
    struct reset_step place;
    if (destination != NULL && strcmp(destination, request->topic) == 0) {
        return "The target must not be the dead-letter topic.";
    }
    if (request->record != NULL && !read_place(arena, request->record, &place)) {
        return "The record must be PARTITION:OFFSET, such as 0:17.";
    }
    struct strings ends = text_split(arena, request->until != NULL ? request->until : "", ',');
    EACH(end, ends) {
        if (!read_place(arena, *end, &place)) {
            return "\"until\" must be that of an earlier response.";
        }
    }
    return NULL;
}

bool admin_replay(struct client *client, struct arena *arena, const struct replay_request *request,
                  struct replay_result *result)
{
    struct replay replay = {client, arena, request, result,
                            .ledger = {client, arena, request->topic}};
    struct topic_infos named;
    const char *problem = replay_request_problem(arena, request);
    assert(request->should_stop != NULL && request->settings.acks != 0);
    *result = (struct replay_result){0};
    if (problem != NULL) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "%s", problem);
    }
    if (!check_destination(&replay) || !describe_topic(&replay, request->topic, &named) ||
        !client_fetch_topics(client, NULL, arena, &replay.topics)) {
        return false;
    }
    struct topic_partitions keys = admin_partitions_of(arena, named);
    result->progress_group =
        request->record == NULL
            ? replay_ledger_group(&replay.ledger, request->source, request->group)
            : replay_ledger_group(&replay.ledger, NULL, NULL);
    partition_reader_init(&replay.letters, client, LETTER_FETCH_BYTES);
    replay.originals =
        (struct partition_readers){client, ORIGINAL_FETCH_BYTES, request->max_record_bytes};
    replay_writer_init(&replay.writer, client, request->settings);
    replay.letters.reads_committed = true;
    fetched_limit(&replay.letters.fetched, request->max_record_bytes);
    bool is_fine = request->record != NULL ? replay_one(&replay, keys) : replay_all(&replay, keys);
    result->is_complete = is_fine && !replay.is_stopped;
    result->replayed = replay.writer.written;
    result->copies = replay.writer.copies;
    replay_writer_free(&replay.writer);
    partition_reader_free(&replay.letters);
    partition_readers_free(&replay.originals);
    return is_fine;
}

static json_t *kinds_json(const struct replay_kinds *kinds, bool has_reasons)
{
    json_t *items = json_array();
    EACH(kind, *kinds) {
        json_t *item = json_pack("{soso}", "source", json_of_text(kind->source), "count",
                                 json_of_number(kind->count));
        if (has_reasons) {
            json_object_set_new(item, "group", json_of_text(kind->group));
            json_object_set_new(item, "reason", json_of_text(kind->reason));
        }
        json_array_append_new(items, item);
    }
    return json_pack("{soso}", "items", items, "unlisted", json_of_number(kinds->unlisted));
}

json_t *replay_result_json(const struct replay_result *result)
{
    return json_pack("{sIsIsIsIsIsIsIsIss?sososb}", "replayed", (json_int_t)result->replayed,
                     "replayed_before", (json_int_t)result->replayed_before, "copies",
                     (json_int_t)result->copies, "skipped", (json_int_t)result->skipped,
                     "other_groups", (json_int_t)result->other_groups, "other_sources",
                     (json_int_t)result->other_sources, "need_source",
                     (json_int_t)result->need_source, "behind_transaction",
                     (json_int_t)result->behind_transaction, "compacted", result->compacted,
                     "sources", kinds_json(&result->sources, false), "reasons",
                     kinds_json(&result->reasons, true), "complete", result->is_complete);
}
