/* A replay writes the record as its consumer first got it, and only to a topic that the operator
 * has named: frameworks copy a record's headers, so its producer can forge an origin. The original
 * is preferred, because a copy may lack headers or have been serialized again. Progress is the
 * committed offset of a consumer group, and is committed only after the records before it were
 * acknowledged, so delivery is at least once. */
#include "client/admin/replay.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/group_offsets.h"
#include "client/admin/replay_writer.h"
#include "client/admin/topics.h"
#include "client/records/partition_reader.h"
#include "client/util/json.h"

enum {
    HEADERS_MAX = 32768,
    COMMIT_RECORDS = 1000,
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
    struct topic_infos topics;
    struct strings destinations; /* whose cleanup.policy was looked up */
    struct partition_reader letters;
    struct partition_reader originals;
    struct replay_writer writer;
};

static bool commit(struct replay *replay, struct reset_plan progress)
{
    assert(progress.count > 0);
    const char *group = replay->result->progress_group;
    struct arena arena;
    array_arena_init(&arena);
    bool is_done = replay->request->is_dry_run || group == NULL ||
                   admin_commit_offsets(replay->client, &arena, group, progress, false);
    arena_free(&arena);
    return is_done;
}

/* A share group's dead letter has a copy only if the group is configured so. */
static bool has_copy(const struct record *record, const struct dead_letter *letter)
{
    return letter->dialect == NULL || letter->is_of_framework || record->key.data != NULL ||
           record->value.data != NULL;
}

static bool has_place(const struct dead_letter *letter)
{
    return letter->topic[0] != '\0' && letter->partition >= 0 && letter->offset >= 0;
}

/* STATUS_NOT_FOUND if the original was deleted, or may be a record of a recreated topic. */
static enum status read_original(struct replay *replay, const struct record *record,
                                 const struct dead_letter *letter, struct record *original)
{
    const struct topic_info *source = ARRAY_FIND(replay->topics, letter->topic);
    if (source == NULL || !has_place(letter) || letter->partition >= source->partitions.count ||
        (letter->is_of_framework && replay->request->source == NULL)) {
        return STATUS_NOT_FOUND;
    }
    enum status status = partition_reader_read(
        &replay->originals, source->name, (int32_t)letter->partition, letter->offset, original);
    if (status != STATUS_OK) {
        bool is_denied = client_failure(replay->client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return is_denied && has_copy(record, letter) ? STATUS_NOT_FOUND : status;
    }
    bool is_same =
        !has_copy(record, letter) ||
        (letter->timestamp >= 0 && letter->timestamp == original->timestamp) ||
        (view_equal(record->key, original->key) && view_equal(record->value, original->value));
    return original->offset == letter->offset && is_same ? STATUS_OK : STATUS_NOT_FOUND;
}

/* Returns true, because the replay goes on. */
static bool skip(struct replay *replay, const struct record *record, const char *reason)
{
    replay->result->skipped++;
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

static bool write_letter(struct replay *replay, const struct record *record,
                         const struct dead_letter *letter)
{
    const char *target = replay->request->target;
    struct replayed_record out = {.partition = -1, .letter_offset = record->offset};
    enum status status = read_original(replay, record, letter, &out.record);
    if (status == STATUS_NOT_FOUND) {
        out = (struct replayed_record){*record, -1, letter->dialect, record->offset, true};
    } else if (status != STATUS_OK) {
        return false;
    }
    const struct topic_info *destination =
        ARRAY_FIND(replay->topics, target != NULL ? target : letter->topic);
    if (out.is_copy && !has_copy(record, letter)) {
        return skip(replay, record, "it has no copy, and the original is no longer readable");
    }
    if (out.record.header_count > HEADERS_MAX) {
        return skip(replay, record, "it has more than 32,768 headers");
    }
    if (destination == NULL || destination->is_internal) {
        return skip(replay, record, "its source topic does not exist; see --target");
    }
    if (destination->partitions.count == 1) {
        out.partition = 0;
    } else if (target == NULL && has_place(letter) &&
               letter->partition < destination->partitions.count) {
        out.partition = (int32_t)letter->partition;
    }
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

/* Commits what was written, also after a failure, which then remains the client's. */
static bool finish_partition(struct replay *replay, struct reset_step progress, bool is_fine)
{
    struct last_failure failure = *client_last_failure(replay->client);
    if (replay->writer.failed >= 0 || !replay_writer_flush(&replay->writer)) {
        struct failure cause = client_failure(replay->client);
        progress.offset = replay->writer.failed;
        is_fine =
            failure_set(&failure, cause.code, "Stopped at offset %" PRId64 " of %s-%d. %s",
                        progress.offset, replay->request->topic, replay->partition, cause.message);
    }
    bool is_committed = commit(replay, (struct reset_plan){&progress, 1});
    if (!is_fine) {
        *client_last_failure(replay->client) = failure;
    }
    return is_fine && is_committed;
}

/* Replays from `progress.offset` to `end`. */
static bool replay_partition(struct replay *replay, struct reset_step progress, int64_t end)
{
    const struct replay_request *request = replay->request;
    bool is_fine = true;
    assert(progress.offset >= 0);
    replay->partition = progress.key.partition;
    for (int64_t count = 1; is_fine && !replay->is_stopped && progress.offset < end; count++) {
        struct record letter;
        enum status status = partition_reader_read(&replay->letters, request->topic,
                                                   replay->partition, progress.offset, &letter);
        if (status != STATUS_OK || letter.offset >= end) {
            is_fine = status == STATUS_OK || status == STATUS_NOT_FOUND;
            break;
        }
        is_fine = replay_letter(replay, &letter);
        progress.offset = is_fine ? letter.offset + 1 : progress.offset;
        if (is_fine && count % COMMIT_RECORDS == 0) {
            is_fine = replay_writer_flush(&replay->writer) &&
                      commit(replay, (struct reset_plan){&progress, 1});
        }
        replay->result->replayed = replay->writer.written;
        replay->is_stopped = request->should_stop(request->context, replay->result);
    }
    return finish_partition(replay, progress, is_fine);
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

/* A step for each partition that has offsets, with the first offset to replay. */
static bool find_range(struct replay *replay, struct topic_partitions keys, struct reset_plan *from,
                       struct partition_offsets *ends)
{
    struct client *client = replay->client;
    struct arena *arena = replay->arena;
    struct partition_offsets committed = {0};
    struct partition_offsets starts;
    struct partition_offsets stable;
    if (!admin_require_offsets(client, arena, keys, ADMIN_LATEST, ends) ||
        !admin_list_stable_offsets(client, arena, keys, &stable) ||
        !admin_check_offsets(client, stable) ||
        !admin_require_offsets(client, arena, keys, ADMIN_EARLIEST, &starts)) {
        return false;
    }
    replay->result->has_started = true;
    if (!replay->request->is_again &&
        !admin_committed_offsets(client, arena, replay->result->progress_group, &committed)) {
        return false;
    }
    assert(starts.count == keys.count && ends->count == keys.count && stable.count == keys.count);
    for (int32_t i = 0; i < keys.count; i++) {
        const struct partition_offset *done = ADMIN_FIND(committed, keys.items[i]);
        struct reset_step step = {keys.items[i], .offset = starts.items[i].offset};
        int64_t *end = &ends->items[i].offset;
        if (done != NULL && done->offset > step.offset && done->offset <= *end) {
            step.offset = done->offset;
        }
        if (step.offset >= 0) {
            *ARRAY_PUSH(arena, *from) = step;
        }
        replay->result->behind_transaction += max_i64(*end - stable.items[i].offset, 0);
        *end = min_i64(*end, stable.items[i].offset);
    }
    return true;
}

/* The first commit shows that the group is usable, and restarts the retention of its offsets. With
 * `is_again` it rewinds all partitions, also those that this run does not reach. */
static bool replay_all(struct replay *replay, struct topic_partitions keys)
{
    struct reset_plan from = {0};
    struct partition_offsets ends;
    if (!find_range(replay, keys, &from, &ends) || (from.count > 0 && !commit(replay, from))) {
        return false;
    }
    EACH(step, from) {
        const struct partition_offset *end = ADMIN_FIND(ends, step->key);
        assert(end != NULL);
        if (!replay->is_stopped && step->offset < end->offset &&
            !replay_partition(replay, *step, end->offset)) {
            return false;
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
    replay->partition = place.key.partition;
    replay->result->has_started = status == STATUS_OK;
    return status == STATUS_OK && finish_partition(replay, place, replay_letter(replay, &letter));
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
    if (request->record != NULL && request->is_again) {
        return "The replay of one record has no progress, so it takes no \"again\".";
    }
    return NULL;
}

/* A topic's name has neither separator. */
static const char *progress_group_of(struct arena *arena, const struct replay_request *request)
{
    const char *name = text_format(arena, "ottla-replay:%s", request->topic);
    if (request->source != NULL) {
        name = text_format(arena, "%s/%s", name, request->source);
    }
    return request->group != NULL ? text_format(arena, "%s:%s", name, request->group) : name;
}

bool admin_replay(struct client *client, struct arena *arena, const struct replay_request *request,
                  struct replay_result *result)
{
    struct replay replay = {client, arena, request, result};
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
    result->progress_group = request->record == NULL ? progress_group_of(arena, request) : NULL;
    partition_reader_init(&replay.letters, client, LETTER_FETCH_BYTES);
    partition_reader_init(&replay.originals, client, ORIGINAL_FETCH_BYTES);
    replay_writer_init(&replay.writer, client, request->settings);
    replay.letters.reads_committed = true;
    fetched_limit(&replay.letters.fetched, request->max_record_bytes);
    fetched_limit(&replay.originals.fetched, request->max_record_bytes);
    bool is_fine = request->record != NULL ? replay_one(&replay, keys) : replay_all(&replay, keys);
    result->is_complete = is_fine && !replay.is_stopped;
    result->replayed = replay.writer.written;
    result->copies = replay.writer.copies;
    replay_writer_free(&replay.writer);
    partition_reader_free(&replay.letters);
    partition_reader_free(&replay.originals);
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
    return json_pack("{sIsIsIsIsIsIsIss?sososb}", "replayed", (json_int_t)result->replayed,
                     "copies", (json_int_t)result->copies, "skipped", (json_int_t)result->skipped,
                     "other_groups", (json_int_t)result->other_groups, "other_sources",
                     (json_int_t)result->other_sources, "need_source",
                     (json_int_t)result->need_source, "behind_transaction",
                     (json_int_t)result->behind_transaction, "compacted", result->compacted,
                     "sources", kinds_json(&result->sources, false), "reasons",
                     kinds_json(&result->reasons, true), "complete", result->is_complete);
}
