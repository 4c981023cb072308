/* A dead letter names its original in headers. The original is preferred, because a copy lacks its
 * headers. Progress is the committed offset of a consumer group, and is committed only after the
 * records before it were acknowledged, so delivery is at least once. */
#include "client/admin/replay.h"

#include <assert.h>
#include <string.h>

#include "client/admin/group_offsets.h"
#include "client/admin/topics.h"
#include "client/records/partition_reader.h"
#include "client/records/producer.h"

enum {
    HEADERS_MAX = 32768,
    COMMIT_RECORDS = 1000,
    LETTER_FETCH_BYTES = 1024 * 1024,
    ORIGINAL_FETCH_BYTES = 64 * 1024,
    MAX_TOPIC_NAME_BYTES = 249,
};

/* The headers of KIP-1191. */
struct origin {
    char topic[MAX_TOPIC_NAME_BYTES + 1];
    int64_t partition;
    int64_t offset;
    struct view group;
};

struct replay {
    struct client *client;
    struct arena *arena;
    const struct replay_request *request;
    struct replay_result *result;
    bool is_stopped;
    struct topic_infos topics;
    struct partition_reader letters;
    struct partition_reader originals;
    struct producer *producer; /* null before the first record */
    const char *destination;
    struct last_failure undelivered; /* code 0: every batch was acknowledged */
};

static int64_t header_number(struct view value, int64_t max)
{
    char text[sizeof "9223372036854775807"] = "";
    int64_t number = -1;
    if (value.length > 0 && value.length < sizeof text) {
        memcpy(text, value.data, value.length);
    }
    return strlen(text) == value.length && text_to_int64(text, 0, max, &number) ? number : -1;
}

static bool read_origin(const struct record *letter, struct origin *origin)
{
    *origin = (struct origin){.partition = -1, .offset = -1};
    struct view headers = letter->headers;
    struct record_header header;
    for (int32_t i = 0;
         i < letter->header_count && record_next_header(&headers, &header) == STATUS_OK; i++) {
        if (view_is(header.key, "__dlq.errors.topic") && header.value.length > 0 &&
            header.value.length <= MAX_TOPIC_NAME_BYTES) {
            memcpy(origin->topic, header.value.data, header.value.length);
            origin->topic[header.value.length] = '\0';
        } else if (view_is(header.key, "__dlq.errors.partition")) {
            origin->partition = header_number(header.value, INT32_MAX);
        } else if (view_is(header.key, "__dlq.errors.offset")) {
            origin->offset = header_number(header.value, INT64_MAX);
        } else if (view_is(header.key, "__dlq.errors.group")) {
            origin->group = header.value;
        }
    }
    return origin->topic[0] != '\0' && origin->partition >= 0 && origin->offset >= 0;
}

static void delivered(void *context, const struct delivery *delivery)
{
    struct replay *replay = context;
    if (delivery->failure.code == KAFKA_NONE) {
        replay->result->replayed += delivery->record_count;
    } else if (replay->undelivered.code == KAFKA_NONE) {
        failure_set(&replay->undelivered, delivery->failure.code, "%s-%d: %s", replay->destination,
                    delivery->partition, delivery->failure.message);
    }
}

/* Whether everything that was sent has been acknowledged. */
static bool flush(struct replay *replay)
{
    if (replay->producer != NULL && !producer_flush(replay->producer)) {
        return false;
    }
    return client_check(replay->client, replay->undelivered.code,
                        view_text(replay->undelivered.message));
}

static bool commit(struct replay *replay, struct reset_plan progress)
{
    assert(progress.count > 0);
    struct arena arena;
    array_arena_init(&arena);
    bool is_done = replay->request->is_dry_run ||
                   (flush(replay) && admin_execute_reset(replay->client, &arena,
                                                         replay->result->progress_group, progress));
    arena_free(&arena);
    return is_done;
}

/* A producer serves one topic, and a client one producer. */
static bool choose_destination(struct replay *replay, const struct topic_info *topic)
{
    if (replay->destination == topic->name) {
        return true;
    }
    if (!flush(replay)) {
        return false;
    }
    if (replay->producer != NULL) {
        producer_free(replay->producer);
    }
    replay->destination = topic->name;
    replay->producer =
        producer_new(replay->client, topic->name, &replay->request->settings, delivered, replay);
    return true;
}

/* The record was due once, so it is not delayed again. */
static bool is_replayed_header(struct view key)
{
    return !view_is(key, "ottla-delay-ms") && !view_is(key, "ottla-deliver-at");
}

static bool send_record(struct replay *replay, const struct record *from, bool with_headers,
                        int32_t partition)
{
    assert(replay->producer != NULL);
    struct arena arena;
    array_arena_init(&arena);
    struct record_header *kept = NULL;
    int32_t count = 0;
    struct view headers = from->headers;
    struct record_header header;
    for (int32_t i = 0; with_headers && i < from->header_count &&
                        record_next_header(&headers, &header) == STATUS_OK;
         i++) {
        if (is_replayed_header(header.key)) {
            *ARRAY_PUSH_TO(&arena, kept, count) = header;
        }
    }
    const struct producer_record record = {from->key, from->value, kept, count, partition, -1};
    bool is_sent = producer_send(replay->producer, &record);
    arena_free(&arena);
    return is_sent;
}

static bool is_copy(const struct record *letter)
{
    return letter->key.data != NULL || letter->value.data != NULL;
}

/* STATUS_NOT_FOUND if the original was deleted, or differs from the copy. */
static enum status read_original(struct replay *replay, const struct record *letter,
                                 const struct origin *origin, struct record *original)
{
    const struct topic_info *source = ARRAY_FIND(replay->topics, origin->topic);
    if (source == NULL || origin->partition >= source->partitions.count) {
        return STATUS_NOT_FOUND;
    }
    enum status status = partition_reader_read(
        &replay->originals, source->name, (int32_t)origin->partition, origin->offset, original);
    if (status != STATUS_OK) {
        bool is_denied = client_failure(replay->client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return is_denied && is_copy(letter) ? STATUS_NOT_FOUND : status;
    }
    bool is_same = !is_copy(letter) || (view_equal(letter->key, original->key) &&
                                        view_equal(letter->value, original->value));
    return original->offset == origin->offset && is_same ? STATUS_OK : STATUS_NOT_FOUND;
}

static void skip(struct replay *replay, int32_t partition, const struct record *letter,
                 const char *reason)
{
    replay->result->skipped++;
    if (replay->request->on_skip != NULL) {
        replay->request->on_skip(replay->request->context, partition, letter->offset, reason);
    }
}

static bool replay_letter(struct replay *replay, int32_t partition, const struct record *letter)
{
    const char *group = replay->request->group;
    const char *target = replay->request->target;
    struct origin origin;
    struct record original;
    if (!read_origin(letter, &origin)) {
        skip(replay, partition, letter, "it has no dead-letter headers");
        return true;
    }
    if (group != NULL && !view_is(origin.group, group)) {
        replay->result->other_groups++;
        return true;
    }
    enum status status = read_original(replay, letter, &origin, &original);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return false;
    }
    bool has_original = status == STATUS_OK;
    const struct topic_info *destination =
        ARRAY_FIND(replay->topics, target != NULL ? target : origin.topic);
    if (!has_original && !is_copy(letter)) {
        skip(replay, partition, letter, "it has no copy, and the original is no longer readable");
        return true;
    }
    if (has_original && original.header_count > HEADERS_MAX) {
        skip(replay, partition, letter, "its original has more than 32,768 headers");
        return true;
    }
    if (destination == NULL || destination->is_internal) {
        skip(replay, partition, letter, "its source topic does not exist; see --target");
        return true;
    }
    bool keeps_partition = target == NULL && origin.partition < destination->partitions.count;
    if (!replay->request->is_dry_run &&
        (!choose_destination(replay, destination) ||
         !send_record(replay, has_original ? &original : letter, has_original,
                      keeps_partition ? (int32_t)origin.partition : -1))) {
        return false;
    }
    replay->result->replayed += replay->request->is_dry_run;
    replay->result->copies += !has_original;
    return true;
}

/* Replays from `progress.offset` to `end`. */
static bool replay_partition(struct replay *replay, struct reset_step progress, int64_t end)
{
    const struct replay_request *request = replay->request;
    const struct reset_plan plan = {&progress, 1};
    bool is_fine = true;
    assert(progress.offset >= 0);
    for (int64_t count = 1; is_fine && !replay->is_stopped && progress.offset < end; count++) {
        struct record letter;
        enum status status = partition_reader_read(
            &replay->letters, request->topic, progress.key.partition, progress.offset, &letter);
        if (status == STATUS_OK && letter.offset < end) {
            is_fine = replay_letter(replay, progress.key.partition, &letter);
            progress.offset = is_fine ? letter.offset + 1 : progress.offset;
        } else {
            is_fine = status == STATUS_OK || status == STATUS_NOT_FOUND;
            break;
        }
        if (is_fine && count % COMMIT_RECORDS == 0) {
            is_fine = commit(replay, plan);
        }
        replay->is_stopped = request->should_stop(request->context, replay->result);
    }
    if (is_fine) {
        return commit(replay, plan);
    }
    struct last_failure failure = *client_last_failure(replay->client);
    (void)commit(replay, plan);
    *client_last_failure(replay->client) = failure;
    return false;
}

static bool describe_topic(struct replay *replay, const char *name, struct topic_infos *topics)
{
    struct client *client = replay->client;
    return admin_describe_topics(client, replay->arena, (struct strings){&name, 1}, topics) ||
           (client_failure(client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "Topic %s does not exist.", name));
}

static bool check_target(struct replay *replay)
{
    const char *target = replay->request->target;
    struct topic_infos named;
    if (target == NULL) {
        return true;
    }
    if (!describe_topic(replay, target, &named)) {
        return false;
    }
    EACH(topic, named) {
        if (topic->is_internal || strcmp(target, replay->request->topic) == 0) {
            return failure_set(
                client_last_failure(replay->client), FAILURE_ARGUMENT,
                "The target must not be the dead-letter topic or an internal topic.");
        }
    }
    return true;
}

/* A step for each partition that has offsets, with the first offset to replay. */
static bool find_range(struct replay *replay, struct reset_plan *from,
                       struct partition_offsets *ends)
{
    struct client *client = replay->client;
    struct arena *arena = replay->arena;
    struct topic_infos named;
    struct partition_offsets committed = {0};
    struct partition_offsets starts;
    if (!check_target(replay) || !describe_topic(replay, replay->request->topic, &named)) {
        return false;
    }
    struct topic_partitions keys = admin_partitions_of(arena, named);
    if (!admin_require_offsets(client, arena, keys, ADMIN_LATEST, ends) ||
        !admin_require_offsets(client, arena, keys, ADMIN_EARLIEST, &starts) ||
        !client_fetch_topics(client, NULL, arena, &replay->topics)) {
        return false;
    }
    replay->result->has_started = true;
    if (!replay->request->is_again &&
        !admin_committed_offsets(client, arena, replay->result->progress_group, &committed)) {
        return false;
    }
    assert(starts.count == keys.count && ends->count == keys.count);
    for (int32_t i = 0; i < keys.count; i++) {
        const struct partition_offset *done = ADMIN_FIND(committed, keys.items[i]);
        struct reset_step step = {keys.items[i], .offset = starts.items[i].offset};
        if (done != NULL && done->offset > step.offset && done->offset <= ends->items[i].offset) {
            step.offset = done->offset;
        }
        if (step.offset >= 0) {
            *ARRAY_PUSH(arena, *from) = step;
        }
    }
    return true;
}

/* The first commit shows that the group is usable, and restarts the retention of its offsets. With
 * `is_again` it rewinds all partitions, also those that this run does not reach. */
static bool replay_all(struct replay *replay)
{
    struct reset_plan from = {0};
    struct partition_offsets ends;
    if (!find_range(replay, &from, &ends) || (from.count > 0 && !commit(replay, from))) {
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

bool admin_replay(struct client *client, struct arena *arena, const struct replay_request *request,
                  struct replay_result *result)
{
    const char *group = request->group;
    struct replay replay = {client, arena, request, result};
    assert(request->should_stop != NULL && request->settings.acks != 0);
    *result = (struct replay_result){
        .progress_group = text_format(arena, "ottla-replay:%s%s%s", request->topic,
                                      group != NULL ? ":" : "", group != NULL ? group : "")};
    partition_reader_init(&replay.letters, client, LETTER_FETCH_BYTES);
    partition_reader_init(&replay.originals, client, ORIGINAL_FETCH_BYTES);
    replay.letters.fetched.max_batch_bytes = request->max_batch_bytes;
    replay.originals.fetched.max_batch_bytes = request->max_batch_bytes;
    bool is_fine = replay_all(&replay);
    result->is_complete = is_fine && !replay.is_stopped;
    if (replay.producer != NULL) {
        producer_free(replay.producer);
    }
    partition_reader_free(&replay.letters);
    partition_reader_free(&replay.originals);
    return is_fine;
}
