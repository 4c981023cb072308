/* `ottla replay`: produces the records of a dead-letter topic to their source topic again. */
#include "client/admin/replay.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/admin/steering/gaps.h"
#include "client/util/interrupt.h"

enum { PROGRESS_RECORDS = 1000, MAX_WARNINGS = 20 };

static const struct option_spec options[] = {
    {"source|s", "topic",
     "Replay only the dead letters from this topic. Those of Spring, Connect, Streams and Quarkus "
     "need this or --target."},
    {"target|t", "topic", "Produce to this topic instead of each record's source topic."},
    {"group|g", "id", "Replay only the dead letters of this group."},
    {"record", "partition:offset", "Replay only this dead letter."},
    {"queue|q", "group",
     "Have this share group deliver again the records that it has given up without a dead letter. "
     "The topic is then optional."},
    {"again", NULL,
     "Also replay the dead letters that earlier runs have replayed or skipped, or a queue's merged "
     "gaps."},
    {"dry-run", NULL, "Only count the records, and list their sources and reasons."},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

struct watch {
    const char *topic;
    int interrupt;
    int signal_code; /* 0: not interrupted */
    int64_t letters;
    int64_t warnings;
};

static bool should_stop(void *context, const struct replay_result *so_far)
{
    struct watch *watch = context;
    assert(watch->signal_code == 0);
    if (++watch->letters % PROGRESS_RECORDS == 0) {
        people_progress("%" PRId64 " records replayed", so_far->replayed);
    }
    watch->signal_code = interrupt_take(watch->interrupt);
    return watch->signal_code != 0;
}

static void warn(void *context, int32_t partition, int64_t offset, const char *reason)
{
    struct watch *watch = context;
    if (watch->warnings++ < MAX_WARNINGS) {
        people_progress("%s", "");
        command_error("Skipped offset %" PRId64 " of %s-%d: %s.", offset, watch->topic, partition,
                      reason);
    }
}

static const char *shown(struct arena *arena, struct view text)
{
    return text.length > 0 ? text_printable(arena, text) : "-";
}

static void list(struct arena *arena, const struct replay_kinds *kinds, bool has_reasons)
{
    if (kinds->count == 0) {
        return;
    }
    puts(has_reasons ? "  COUNT  SOURCE, GROUP: REASON" : "  COUNT  SOURCE");
    EACH(kind, *kinds) {
        printf("%7" PRId64 "  %s", kind->count, shown(arena, kind->source));
        if (has_reasons) {
            printf(", %s: %s", shown(arena, kind->group), shown(arena, kind->reason));
        }
        putchar('\n');
    }
    if (kinds->unlisted > 0) {
        printf("%7" PRId64 "  (others)\n", kinds->unlisted);
    }
    putchar('\n');
}

static const char *summary_of(struct arena *arena, const struct replay_request *request,
                              const struct replay_result *result)
{
    const struct {
        const char *label;
        int64_t count;
    } counts[] = {{"Copies in place of their original", result->copies},
                  {"Replayed before, which --again repeats", result->replayed_before},
                  {"Skipped", result->skipped},
                  {"Of other groups", result->other_groups},
                  {"Of other sources", result->other_sources},
                  {"Waiting for --source or --target", result->need_source},
                  {"Offsets that an open transaction hides", result->behind_transaction}};
    const char *text =
        text_format(arena, "%s %" PRId64 " record%s from %s.",
                    request->is_dry_run ? "Would replay" : "Replayed", result->replayed,
                    result->replayed == 1 ? "" : "s", request->topic);
    EACH_OF(one, counts, (int)(sizeof counts / sizeof *counts)) {
        if (one->count > 0) {
            text = text_format(arena, "%s %s: %" PRId64 ".", text, one->label, one->count);
        }
    }
    bool has_rest = !result->is_complete || result->behind_transaction > 0;
    return has_rest ? text_format(arena, "%s Run the command again for the rest.", text) : text;
}

static void report(struct command *command, const struct replay_request *request,
                   const struct replay_result *result)
{
    struct arena *arena = command->arena;
    json_t *json = replay_result_json(result);
    json_object_set_new(json, "dry_run", json_boolean(request->is_dry_run));
    json_object_set_new(json, "progress_group", json_of_string(result->progress_group));
    people_progress("%s", "");
    if (result->compacted != NULL) {
        command_error("WARN Topic %s is compacted: a replayed record replaces newer values of its "
                      "key.",
                      result->compacted);
    }
    if (result->skipped > 0 && !request->is_dry_run && request->record == NULL) {
        command_error("The next run starts behind the skipped dead letters. --record takes one of "
                      "them. --again takes all, and repeats those that were replayed.");
    }
    if (request->is_dry_run && !options_has(command->options, "json")) {
        list(arena, &result->sources, false);
        list(arena, &result->reasons, true);
    }
    report_done(command, json, summary_of(arena, request, result));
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

static int replay_queue(struct command *command)
{
    static const char *const others[] = {"source", "target", "group", "record"};
    EACH_OF(name, others, (int)(sizeof others / sizeof *others)) {
        if (options_has(command->options, *name)) {
            return command_usage_error(command, "--%s is for dead letters, and not for --queue.",
                                       *name);
        }
    }
    int code = people_begin(command, 0, 1, "topic");
    if (code != 0) {
        return code;
    }
    const struct strings words = command->options->words;
    struct queue_replay replay = {
        options_value(command->options, "queue"), words.count > 0 ? words.items[0] : NULL,
        options_has(command->options, "again"), options_has(command->options, "dry-run")};
    if (!admin_replay_queue(command->client, command->arena, &replay)) {
        code = people_error(command, "replay queue %s", replay.group);
    }
    if (replay.merged > 0) {
        code = command_error("%" PRId64 " records lie in merged gaps, among complete ones. --again "
                             "replays them, and repeats those.",
                             replay.merged);
    }
    if (code == 0 || replay.replayed > 0) {
        report_done(command, queue_replay_json(&replay),
                    text_format(command->arena,
                                "%s %" PRId64 " record%s. Complete ones among them: %" PRId64
                                ". No longer in the log: %" PRId64 ".",
                                replay.is_dry_run ? "Would replay" : "Replayed", replay.replayed,
                                replay.replayed == 1 ? "" : "s", replay.repeated, replay.deleted));
    }
    return code;
}

static int run(struct command *command)
{
    if (options_has(command->options, "queue")) {
        return replay_queue(command);
    }
    struct watch watch = {0};
    struct replay_request request = {.group = options_value(command->options, "group"),
                                     .source = options_value(command->options, "source"),
                                     .record = options_value(command->options, "record"),
                                     .target = options_value(command->options, "target"),
                                     .is_again = options_has(command->options, "again"),
                                     .is_dry_run = options_has(command->options, "dry-run"),
                                     .context = &watch,
                                     .should_stop = should_stop,
                                     .on_skip = warn};
    if (!people_expect_words(command, 1, 1, "dead-letter topic")) {
        return 2;
    }
    if (!people_load_config(command)) {
        return 1;
    }
    request.topic = watch.topic = command->options->words.items[0];
    const char *error = replay_request_problem(command->arena, &request);
    error = error != NULL ? error : read_settings(command, &request.settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!command_start_client(command, "ottla")) {
        return 1;
    }
    watch.interrupt = interrupt_open();
    struct replay_result result;
    int code;
    if (!admin_replay(command->client, command->arena, &request, &result)) {
        code = people_error(command, "replay %s", request.topic);
    } else if (watch.signal_code != 0) {
        code = watch.signal_code;
    } else {
        code = result.skipped > 0 || (request.record != NULL && result.replayed == 0);
    }
    if (result.has_started) {
        report(command, &request, &result);
    }
    return code;
}

int people_replay_main(int count, char **words)
{
    static const struct command_spec spec = {
        .name = "ottla replay",
        .description = "Produces the records of a dead-letter topic to their source topic again.\n"
                       "It continues where the last run stopped. For a queue without one, see "
                       "--queue.",
        .options = options,
        .run = run,
        .words = "<dead-letter topic>",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
