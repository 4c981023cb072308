/* `ottla replay`: produces the records of a dead-letter topic to their source topic again. */
#include "client/admin/replay.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/util/interrupt.h"

enum { PROGRESS_RECORDS = 1000, MAX_WARNINGS = 20 };

static const struct option_spec options[] = {
    {"target|t", "topic", "Produce to this topic instead of each record's source topic."},
    {"group|g", "id", "Replay only the dead letters of this share group."},
    {"again", NULL, "Also replay the dead letters that earlier runs have replayed or skipped."},
    {"dry-run", NULL, "Only count the records."},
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

static void report(struct command *command, const struct replay_request *request,
                   const struct replay_result *result)
{
    struct arena *arena = command->arena;
    int64_t count = result->replayed;
    struct strings parts = {0};
    strings_add(arena, &parts,
                text_format(arena, "%s %" PRId64 " record%s from %s.",
                            request->is_dry_run ? "Would replay" : "Replayed", count,
                            count == 1 ? "" : "s", request->topic));
    if (result->copies > 0) {
        strings_add(arena, &parts,
                    text_format(arena, "Copies without their original's headers: %" PRId64 ".",
                                result->copies));
    }
    if (result->skipped > 0) {
        strings_add(arena, &parts, text_format(arena, "Skipped: %" PRId64 ".", result->skipped));
    }
    if (result->other_groups > 0) {
        strings_add(arena, &parts,
                    text_format(arena, "Of other groups: %" PRId64 ".", result->other_groups));
    }
    if (!result->is_complete) {
        strings_add(arena, &parts, "Run the command again for the rest.");
    }
    people_progress("%s", "");
    report_done(command,
                json_pack("{sososososbsbso}", "replayed", json_of_number(count), "copies",
                          json_of_number(result->copies), "skipped",
                          json_of_number(result->skipped), "other_groups",
                          json_of_number(result->other_groups), "complete", result->is_complete,
                          "dry_run", request->is_dry_run, "progress_group",
                          json_of_string(result->progress_group)),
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
    struct watch watch = {0};
    struct replay_request request = {.group = options_value(command->options, "group"),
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
    const char *error = request.target != NULL && strcmp(request.target, request.topic) == 0
                            ? "The target must not be the dead-letter topic."
                            : read_settings(command, &request.settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!command_start_client(command, "ottla")) {
        return 1;
    }
    watch.interrupt = interrupt_open();
    struct replay_result result;
    int code = !admin_replay(command->client, command->arena, &request, &result)
                   ? people_error(command, "replay %s", request.topic)
               : watch.signal_code != 0 ? watch.signal_code
                                        : result.skipped > 0;
    if (result.has_started) {
        report(command, &request, &result);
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
