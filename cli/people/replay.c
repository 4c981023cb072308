/* `ottla replay`: produces the records of a dead-letter topic to their source topic again.
 *
 * A dead letter names its original in headers. The original is preferred, because a copy lacks its
 * headers. Progress is the committed offset of a consumer group, and is committed only after the
 * records before it were acknowledged, so delivery is at least once. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "cli/admin/group_offsets.h"
#include "cli/admin/topics.h"
#include "cli/client/records/partition_reader.h"
#include "cli/client/records/producer.h"
#include "cli/people/people.h"
#include "cli/people/report.h"
#include "cli/util/interrupt.h"

enum {
    COMMIT_RECORDS = 1000,
    LETTER_FETCH_BYTES = 1024 * 1024,
    ORIGINAL_FETCH_BYTES = 64 * 1024,
    MAX_TOPIC_NAME_BYTES = 249,
    MAX_WARNINGS = 20,
};

static const struct option_spec options[] = {
    {"target|t", "topic", "Produce to this topic instead of each record's source topic."},
    {"group|g", "id", "Replay only the dead letters of this share group."},
    {"again", NULL, "Also replay the dead letters that earlier runs have replayed or skipped."},
    {"dry-run", NULL, "Only count the records."},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

/* The headers of KIP-1191. */
struct origin {
    char topic[MAX_TOPIC_NAME_BYTES + 1];
    int64_t partition;
    int64_t offset;
    struct view group;
};

struct replay {
    struct command *command;
    const char *topic;
    const char *progress_group;
    bool is_dry_run;
    int interrupt;
    int signal_code; /* 0: not interrupted */
    struct topic_infos topics;
    struct partition_reader letters;
    struct partition_reader originals;
    struct producer_settings settings;
    struct producer *producer; /* null before the first record */
    const char *destination;
    struct last_failure undelivered; /* code 0: every batch was acknowledged */
    int64_t originals_sent;
    int64_t copies_sent;
    int64_t acknowledged;
    int64_t skipped;
    int64_t of_other_groups;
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
        replay->acknowledged += delivery->record_count;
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
    return client_check(replay->command->client, replay->undelivered.code,
                        view_text(replay->undelivered.message));
}

static bool commit(struct replay *replay, struct reset_step progress)
{
    assert(progress.offset >= 0);
    struct arena arena;
    array_arena_init(&arena);
    bool is_done = replay->is_dry_run ||
                   (flush(replay) &&
                    admin_execute_reset(replay->command->client, &arena, replay->progress_group,
                                        (struct reset_plan){&progress, 1}));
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
        producer_new(replay->command->client, topic->name, &replay->settings, delivered, replay);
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
        bool is_denied =
            client_failure(replay->command->client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return is_denied && is_copy(letter) ? STATUS_NOT_FOUND : status;
    }
    bool is_same = !is_copy(letter) || (view_equal(letter->key, original->key) &&
                                        view_equal(letter->value, original->value));
    return original->offset == origin->offset && is_same ? STATUS_OK : STATUS_NOT_FOUND;
}

static void skip(struct replay *replay, int32_t partition, const struct record *letter,
                 const char *reason)
{
    if (replay->skipped++ < MAX_WARNINGS) {
        people_progress("%s", "");
        command_error("Skipped offset %" PRId64 " of %s-%d: %s.", letter->offset, replay->topic,
                      partition, reason);
    }
}

static bool replay_letter(struct replay *replay, int32_t partition, const struct record *letter)
{
    const struct options *given = replay->command->options;
    const char *group = options_value(given, "group");
    const char *target = options_value(given, "target");
    struct origin origin;
    struct record original;
    if (!read_origin(letter, &origin)) {
        skip(replay, partition, letter, "it has no dead-letter headers");
        return true;
    }
    if (group != NULL && !view_is(origin.group, group)) {
        replay->of_other_groups++;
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
    if (destination == NULL || destination->is_internal) {
        skip(replay, partition, letter, "its source topic does not exist; see --target");
        return true;
    }
    bool keeps_partition = target == NULL && origin.partition < destination->partitions.count;
    if (!replay->is_dry_run &&
        (!choose_destination(replay, destination) ||
         !send_record(replay, has_original ? &original : letter, has_original,
                      keeps_partition ? (int32_t)origin.partition : -1))) {
        return false;
    }
    ++*(has_original ? &replay->originals_sent : &replay->copies_sent);
    return true;
}

/* Replays from `progress.offset` to `end`. The commit before the first record shows that the group
 * is usable, and restarts the retention of its offset. */
static bool replay_partition(struct replay *replay, struct reset_step progress, int64_t end)
{
    struct client *client = replay->command->client;
    bool is_fine = commit(replay, progress);
    for (int64_t count = 1; is_fine && progress.offset < end; count++) {
        replay->signal_code = interrupt_take(replay->interrupt);
        if (replay->signal_code != 0) {
            break;
        }
        struct record letter;
        enum status status = partition_reader_read(
            &replay->letters, replay->topic, progress.key.partition, progress.offset, &letter);
        if (status == STATUS_OK && letter.offset < end) {
            is_fine = replay_letter(replay, progress.key.partition, &letter);
            progress.offset = is_fine ? letter.offset + 1 : progress.offset;
        } else {
            is_fine = status == STATUS_OK || status == STATUS_NOT_FOUND;
            break;
        }
        if (is_fine && count % COMMIT_RECORDS == 0) {
            is_fine = commit(replay, progress);
            people_progress("%" PRId64 " records replayed", replay->acknowledged);
        }
    }
    if (is_fine) {
        return commit(replay, progress);
    }
    struct last_failure failure = *client_last_failure(client);
    (void)commit(replay, progress);
    *client_last_failure(client) = failure;
    return false;
}

static bool describe_topic(struct command *command, const char *name, struct topic_infos *topics)
{
    struct client *client = command->client;
    return admin_describe_topics(client, command->arena, (struct strings){&name, 1}, topics) ||
           (client_failure(client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "Topic %s does not exist.", name));
}

/* Stops at the initial end offsets, so that a record that fails again is not replayed again. */
static bool replay_all(struct replay *replay)
{
    struct client *client = replay->command->client;
    struct arena *arena = replay->command->arena;
    struct topic_infos named;
    struct partition_offsets committed = {0};
    struct partition_offsets starts;
    struct partition_offsets ends;
    const char *target = options_value(replay->command->options, "target");
    if ((target != NULL && !describe_topic(replay->command, target, &named)) ||
        !describe_topic(replay->command, replay->topic, &named)) {
        return false;
    }
    struct topic_partitions keys = admin_partitions_of(arena, named);
    if (!admin_list_offsets(client, arena, keys, ADMIN_LATEST, &ends) ||
        !admin_check_offsets(client, ends) ||
        !admin_list_offsets(client, arena, keys, ADMIN_EARLIEST, &starts) ||
        !admin_check_offsets(client, starts) ||
        !client_fetch_topics(client, NULL, arena, &replay->topics) ||
        (!options_has(replay->command->options, "again") &&
         !admin_committed_offsets(client, arena, replay->progress_group, &committed))) {
        return false;
    }
    assert(starts.count == keys.count && ends.count == keys.count);
    for (int32_t i = 0; i < keys.count && replay->signal_code == 0; i++) {
        const struct partition_offset *done = ADMIN_FIND(committed, keys.items[i]);
        struct reset_step progress = {keys.items[i], .offset = starts.items[i].offset};
        if (done != NULL && done->offset > progress.offset &&
            done->offset <= ends.items[i].offset) {
            progress.offset = done->offset;
        }
        if (progress.offset >= 0 && !replay_partition(replay, progress, ends.items[i].offset)) {
            return false;
        }
    }
    return true;
}

static void report(const struct replay *replay, bool is_complete)
{
    struct arena *arena = replay->command->arena;
    int64_t count =
        replay->is_dry_run ? replay->originals_sent + replay->copies_sent : replay->acknowledged;
    struct strings parts = {0};
    strings_add(arena, &parts,
                text_format(arena, "%s %" PRId64 " record%s from %s.",
                            replay->is_dry_run ? "Would replay" : "Replayed", count,
                            count == 1 ? "" : "s", replay->topic));
    if (replay->copies_sent > 0) {
        strings_add(arena, &parts,
                    text_format(arena, "Copies without their original's headers: %" PRId64 ".",
                                replay->copies_sent));
    }
    if (replay->skipped > 0) {
        strings_add(arena, &parts, text_format(arena, "Skipped: %" PRId64 ".", replay->skipped));
    }
    if (replay->of_other_groups > 0) {
        strings_add(arena, &parts,
                    text_format(arena, "Of other groups: %" PRId64 ".", replay->of_other_groups));
    }
    if (!is_complete) {
        strings_add(arena, &parts, "Run the command again for the rest.");
    }
    people_progress("%s", "");
    report_done(replay->command,
                json_pack("{sososososbsbso}", "replayed", report_number(count), "copies",
                          report_number(replay->copies_sent), "skipped",
                          report_number(replay->skipped), "other_groups",
                          report_number(replay->of_other_groups), "complete", is_complete,
                          "dry_run", replay->is_dry_run, "progress_group",
                          report_text(replay->progress_group)),
                strings_join(arena, parts, " "));
}

static const char *read_settings(struct command *command, struct producer_settings *settings)
{
    static const char *const defaults[][2] = {{"max.block.ms", "10000"},
                                              {"delivery.timeout.ms", "30000"},
                                              {"max.request.size", "104857600"}};
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        if (props_take(&command->props, defaults[i][0]) == NULL) {
            props_set(command->arena, &command->props, defaults[i][0], defaults[i][1]);
        }
    }
    const char *error = producer_settings_read(command->arena, &command->props, settings);
    return error == NULL && settings->acks == 0 ? "acks=0 could lose records." : error;
}

static int run(struct command *command)
{
    const char *group = options_value(command->options, "group");
    const char *target = options_value(command->options, "target");
    struct replay replay = {command, .is_dry_run = options_has(command->options, "dry-run")};
    if (!people_expect_words(command, 1, 1, "dead-letter topic")) {
        return 2;
    }
    if (!people_load_config(command)) {
        return 1;
    }
    replay.topic = command->options->words.items[0];
    const char *error = target != NULL && strcmp(target, replay.topic) == 0
                            ? "The target must not be the dead-letter topic."
                            : read_settings(command, &replay.settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!command_start_client(command, "ottla")) {
        return 1;
    }
    replay.progress_group = text_format(command->arena, "ottla-replay:%s%s%s", replay.topic,
                                        group != NULL ? ":" : "", group != NULL ? group : "");
    replay.interrupt = interrupt_open();
    partition_reader_init(&replay.letters, command->client, LETTER_FETCH_BYTES);
    partition_reader_init(&replay.originals, command->client, ORIGINAL_FETCH_BYTES);
    bool is_fine = replay_all(&replay);
    int code = !is_fine                  ? people_error(command, "replay %s", replay.topic)
               : replay.signal_code != 0 ? replay.signal_code
                                         : replay.skipped > 0;
    if (replay.producer != NULL) {
        producer_free(replay.producer);
    }
    partition_reader_free(&replay.letters);
    partition_reader_free(&replay.originals);
    if (replay.topics.count > 0) {
        report(&replay, is_fine && replay.signal_code == 0);
    }
    return code;
}

int people_replay_main(int count, char **words)
{
    static const struct command_spec spec = {
        .name = "ottla replay",
        .description = "Produces the records of a share group's dead-letter topic to their source "
                       "topic again.\nIt continues where the last run stopped.",
        .options = options,
        .run = run,
        .words = "<dead-letter topic>",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
