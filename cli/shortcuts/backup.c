/* `ottla backup` and `ottla restore`. The cluster does the work, so it goes on without the
 * command. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/min_max.h"
#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/report.h"
#include "client/admin/backups/interim.h"
#include "client/admin/backups/restored_offsets.h"
#include "client/admin/topics.h"
#include "io/clock.h"

enum { POLL_MS = 50, MAX_POLL_MS = 1000, PROGRESS_LINE_MS = 10000 };

struct watched {
    struct start_backup_operation_request request;
    bool is_done;
    bool is_lossy; /* it has failed, but only for its losses */
    const char *backup;
    const char *problem; /* the last one printed */
    int64_t bytes;
    uint64_t line_ms;
    struct losses losses;
    struct losses notes;
    struct strings groups;   /* whose offsets are restored */
    struct interim *interim; /* the topic that the restore replaces, or null */
};

/* Without a terminal, a line now and then. */
static void show_progress(struct watched *watched, const char *text)
{
    people_progress("%s", text);
    if (!isatty(STDERR_FILENO) && clock_monotonic_ms() - watched->line_ms >= PROGRESS_LINE_MS) {
        watched->line_ms = clock_monotonic_ms();
        fprintf(stderr, "%s.\n", text);
    }
}

static void show_problem(struct command *command, struct watched *watched, struct view problem)
{
    if (problem.length > 0 && watched->problem == NULL) {
        watched->problem = text_printable(command->arena, problem);
        people_progress("%s", "");
        fprintf(stderr, "Retrying: %s.\n", watched->problem);
    }
}

/* False after a failure. */
static bool follow_operation(struct command *command, struct arena *arena, struct watched *watched,
                             const struct describe_backup_operations_response *response)
{
    assert(!watched->is_done);
    EACH_FIELD(operation, response->operations) {
        if (!uuid_equal(operation->id, watched->request.id)) {
            continue;
        }
        watched->is_done = operation->is_done;
        watched->bytes = operation->done_bytes > 0 ? operation->done_bytes : 0;
        if (!operation->is_done) {
            show_problem(command, watched, operation->error);
            show_progress(watched,
                          text_format(arena, "%s so far", report_bytes(arena, watched->bytes)));
            return true;
        }
        watched->backup = text_printable(command->arena, operation->backup);
        watched->is_lossy = operation->is_lossy && operation->losses_count > 0;
        EACH_FIELD(loss, operation->losses) {
            losses_add(&watched->losses, "%.*s", VIEW_PRINT(*loss));
        }
        if (watched->losses.omitted > 0) { /* the last item counts the controller's omissions */
            watched->losses.items[LOSSES_MAX] =
                arena_copy(command->arena, operation->losses[LOSSES_MAX]);
        }
        EACH_FIELD(note, operation->notes) {
            losses_add(&watched->notes, "%.*s", VIEW_PRINT(*note));
        }
        return operation->error.length == 0 || watched->is_lossy ||
               client_check(command->client, FAILURE_ARGUMENT,
                            view_text(text_printable(arena, operation->error)));
    }
    return client_check(
        command->client, FAILURE_ARGUMENT,
        VIEW_LITERAL(
            "the active controller has changed; see ottla backup list and ottla backup status"));
}

/* A restore also ends when its topic is deleted. A new active controller does not know the
 * operation, so then the topic must exist. */
static bool confirm_restore(struct command *command, struct arena *arena,
                            const struct watched *watched,
                            const struct describe_backup_operations_response *response)
{
    EACH_FIELD(operation, response->operations) {
        if (uuid_equal(operation->id, watched->request.id)) {
            return operation->error.length == 0 ||
                   client_check(command->client, FAILURE_ARGUMENT,
                                view_text(text_printable(arena, operation->error)));
        }
    }
    const char *name = text_of(arena, watched->request.new_name);
    struct topic_infos topics;
    return admin_describe_topics(command->client, arena, (struct strings){&name, 1}, &topics);
}

/* False if a lost object blocks the restore, or it was cancelled. */
static bool follow_restore(struct command *command, struct arena *arena, struct watched *watched,
                           const struct describe_backup_operations_response *response)
{
    EACH_FIELD(restore, response->restores) {
        if (!view_equal(restore->topic, watched->request.new_name) ||
            (restore->done_bytes | restore->size_bytes) < 0) {
            continue;
        }
        watched->is_lossy = restore->is_blocked;
        if (restore->is_blocked) {
            return client_check(command->client, FAILURE_ARGUMENT,
                                view_text(text_printable(arena, restore->error)));
        }
        show_problem(command, watched, restore->error);
        show_progress(watched,
                      text_format(arena, "%s of %s", report_bytes(arena, restore->done_bytes),
                                  report_bytes(arena, restore->size_bytes)));
        return true;
    }
    watched->is_done = true;
    return confirm_restore(command, arena, watched, response);
}

static bool watch(struct command *command, struct watched *watched,
                  bool (*follow)(struct command *, struct arena *, struct watched *,
                                 const struct describe_backup_operations_response *))
{
    bool is_well = true;
    const uint64_t start_ms = clock_monotonic_ms();
    watched->line_ms = start_ms;
    for (watched->is_done = false; is_well && !watched->is_done;) {
        struct describe_backup_operations_response response;
        struct arena arena;
        arena_init(&arena, SIZE_MAX / 2);
        /* The wait adds at most a tenth to a long operation. */
        poll(NULL, 0,
             (int)min_u64(max_u64(POLL_MS, (clock_monotonic_ms() - start_ms) / 10), MAX_POLL_MS));
        is_well = admin_backup_status(command->client, &arena, &response) &&
                  follow(command, &arena, watched, &response);
        arena_free(&arena);
    }
    people_progress("%s", "");
    return is_well;
}

/* True if the operation has ended well, or only has losses. */
static bool run(struct command *command, struct watched *watched)
{
    watched->losses.arena = watched->notes.arena = command->arena;
    return admin_start_backup_operation(command->client, command->arena, &watched->request) &&
           watch(command, watched, follow_operation);
}

/* Returns the exit code. */
static int show_notes(const struct command *command, const struct watched *watched, int code)
{
    EACH(note, watched->notes) {
        command_error("Note: %s", text_printable(command->arena, *note));
    }
    return code;
}

/* Prints the losses and the notes. Unless that is a failure, the result follows. */
static int conclude(struct command *command, const struct watched *watched, const char *heading,
                    json_t *result, const char *sentence)
{
    const struct losses *losses = &watched->losses;
    int code = loss_report(command, heading, losses->items, losses->count,
                           options_has(command->options, "accept-loss"));
    if (show_notes(command, watched, code) != 0) {
        json_decref(result);
        return code;
    }
    json_object_set_new(result, "losses", json_of_texts(losses->items, losses->count));
    json_object_set_new(result, "notes", json_of_texts(watched->notes.items, watched->notes.count));
    return report_done(command, result, sentence);
}

static int operate(struct command *command, const char *operation, const char *verb)
{
    struct strings words = command->options->words;
    struct watched watched = {{.operation = view_text(operation),
                               .backup = view_text(words.count > 0 ? words.items[0] : NULL),
                               .is_full = options_has(command->options, "full"),
                               .accepts_loss = options_has(command->options, "accept-loss")}};
    assert(words.count <= 1);
    if (!run(command, &watched)) {
        return show_notes(command, &watched, people_error(command, "%s the backup", operation));
    }
    const char *size = watched.bytes > 0 ? text_format(command->arena, " (%s)",
                                                       report_bytes(command->arena, watched.bytes))
                                         : "";
    return conclude(command, &watched,
                    text_format(command->arena, "Backup %s is partial:", watched.backup),
                    json_pack("{s:s}", "name", watched.backup),
                    text_format(command->arena, "%s backup %s%s.", verb, watched.backup, size));
}

static int create(struct command *command)
{
    int code = people_begin(command, 0, 0, "backup");
    return code != 0 ? code : operate(command, "create", "Created");
}

static int verify(struct command *command)
{
    int code = people_begin(command, 0, 1, "backup");
    return code != 0 ? code : operate(command, "verify", "Verified");
}

static int delete_backup(struct command *command)
{
    int code = people_begin(command, 1, 1, "backup");
    code = code == 0 && !people_confirm(command, "Delete the backup?") ? 1 : code;
    return code != 0 ? code : operate(command, "delete", "Deleted");
}

/* The backup uploads what the store lacks, and lists what is lost. */
static int adopt(struct command *command)
{
    struct watched watched = {{.operation = VIEW_LITERAL("adopt")}};
    int code = people_begin(command, 0, 0, "backup");
    if (code != 0) {
        return code;
    }
    if (!people_confirm(command, "Any other cluster that uses this cluster's folder loses its "
                                 "tiered records there. Adopt the store?")) {
        return 1;
    }
    return run(command, &watched) ? operate(command, "create", "Adopted the store, and created")
                                  : people_error(command, "adopt the store");
}

static int list(struct command *command)
{
    struct list_backups_response response;
    int code = people_begin(command, 0, 0, "backup");
    if (code != 0) {
        return code;
    }
    if (!admin_list_backups(
            command->client, command->arena,
            (struct list_backups_request){view_text(options_value(command->options, "topic"))},
            &response)) {
        return people_error(command, "list the backups");
    }
    if (response.url.data == NULL) {
        return command_error("Backups need ottla.remote.url on all brokers and controllers.");
    }
    json_t *rows = json_array();
    EACH_FIELD(backup, response.backups) {
        json_t *row = backup_json(backup);
        if (!options_has(command->options, "json")) {
            json_object_del(row, "time_ms"); /* the name has it */
            json_object_del(row, options_has(command->options, "topic") ? "topics" : "topic_id");
        }
        json_array_append_new(rows, row);
    }
    return report_print(command, rows, "There are no backups.");
}

static int status(struct command *command)
{
    struct describe_backup_operations_response response;
    int code = people_begin(command, 0, 0, "backup");
    if (code != 0) {
        return code;
    }
    if (!admin_backup_status(command->client, command->arena, &response)) {
        return people_error(command, "describe the backups");
    }
    json_t *report = backup_operations_json(&response);
    for (int32_t i = 0; i < response.operations_count && !options_has(command->options, "json");
         i++) {
        json_t *row = json_array_get(json_object_get(report, "operations"), (size_t)i);
        json_object_del(row, "id");
        json_object_del(row, "notes");
        json_object_set_new(row, "losses", json_integer(response.operations[i].losses_count));
    }
    return response.operations_count + response.restores_count > 0
               ? report_print(command, report, NULL)
               : report_done(command, report, "No backup or restore is running.");
}

int people_backup_main(int count, char **words)
{
    static const struct option_spec options[] = {
        {"full", NULL, "Upload again what earlier backups have stored.", 0, "create"},
        {"topic", "name", "Only the backups that have this topic, with its id and size.", 0,
         "list"},
        OPTION_ACCEPT_LOSS("create|verify|adopt"),
        OPTION_YES,
        OPTION_JSON,
        OPTIONS_PEOPLE,
        {0},
    };
    static const struct subcommand subcommands[] = {
        {"create", "Back up the cluster now.", create},
        {"list", "List the backups in the store.", list},
        {"status", "Show recent operations and running restores.", status},
        {"verify", "Read and check a backup; the default is the newest.", verify},
        {"delete", "Delete a backup.", delete_backup},
        {"adopt", "Use a new store, or the old one after a rollback, and back up.", adopt},
        {0},
    };
    static const struct command_spec spec = {
        .name = "ottla backup",
        .description = "Manages the cluster's backups in ottla.remote.url.",
        .options = options,
        .subcommands = subcommands,
        .words = "[backup]",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}

static int complete_restore(struct command *command, struct watched *watched)
{
    struct interim *interim = watched->interim;
    bool is_complete = watch(command, watched, follow_restore);
    if (is_complete && (interim == NULL || interim_append(interim))) {
        return 0;
    }
    if (interim != NULL) {
        return people_error(command,
                            "complete the restore. Run it again; until then the producers wait, "
                            "and their earlier records are in topic %s",
                            interim->copy);
    }
    return people_error(command, "%s",
                        watched->is_done    ? "complete the restore"
                        : watched->is_lossy ? "complete the restore, so the topic stays closed"
                                            : "follow the restore, which goes on (see ottla "
                                              "backup status)");
}

/* Runs a restore or its dry run to the end. Returns 0 if it has at most losses. */
static int run_restore(struct command *command, struct watched *watched)
{
    const struct start_backup_operation_request *request = &watched->request;
    struct interim *interim = watched->interim;
    bool replaces = interim != NULL && interim->state == INTERIM_PRESENT && !request->is_dry_run;
    bool has_run = (!replaces || interim_save(interim)) && run(command, watched);
    bool is_started = has_run && !request->is_dry_run && !watched->is_lossy;
    if (replaces && !is_started) {
        interim_abandon(interim);
    }
    if (!has_run) {
        return people_error(command, "restore %.*s", VIEW_PRINT(request->topic));
    }
    /* A coordinator that had the former topic would drop the offsets with it. */
    if (request->wants_offsets && (is_started || request->is_dry_run) &&
        ((replaces && !interim_await_replacement(interim)) ||
         !admin_restore_offsets(command->client, command->arena, request, &watched->groups,
                                &watched->losses))) {
        losses_add(&watched->losses, "Group offsets are missing: %s",
                   client_failure(command->client).message);
    }
    return is_started ? complete_restore(command, watched) : 0;
}

static int conclude_restore(struct command *command, const struct watched *watched)
{
    struct arena *arena = command->arena;
    bool is_restored = !watched->request.is_dry_run && !watched->is_lossy;
    bool has_backup = watched->backup[0] != '\0';
    const char *subject =
        text_format(arena, "topic %.*s%s%s%s", VIEW_PRINT(watched->request.new_name),
                    has_backup ? " from backup " : "", watched->backup,
                    watched->request.to_last_upload ? " up to its last upload" : "");
    const char *details =
        is_restored ? "" : text_format(arena, " (%s)", report_bytes(arena, watched->bytes));
    json_t *groups = json_array();
    EACH(group, watched->groups) {
        json_array_append_new(groups, json_of_string(*group));
    }
    if (watched->request.wants_offsets) {
        details = text_format(arena, "%s, with the offsets of %d group%s", details,
                              watched->groups.count, watched->groups.count == 1 ? "" : "s");
    }
    int64_t appended = watched->interim != NULL && is_restored ? watched->interim->record_count : 0;
    if (watched->interim != NULL && is_restored) {
        details = text_format(arena, "%s, and appended %lld newer record%s", details,
                              (long long)appended, appended == 1 ? "" : "s");
    } else if (watched->interim != NULL) {
        details = text_format(arena, "%s, and append the records of the present topic", details);
    }
    return conclude(
        command, watched,
        text_format(arena, "%s of %s has these losses:",
                    is_restored ? "The restore" : "Nothing was changed. A restore", subject),
        json_pack("{s:o, s:s?, s:o, s:I}", "topic", json_of_text(watched->request.new_name),
                  "backup", has_backup ? watched->backup : NULL, "groups", groups, "appended",
                  (json_int_t)appended),
        text_format(arena, "%s %s%s.", is_restored ? "Restored" : "Would restore", subject,
                    details));
}

static bool find_running(struct command *command, const char *topic, bool *is_running)
{
    struct describe_backup_operations_response response;
    if (!admin_backup_status(command->client, command->arena, &response)) {
        return false;
    }
    EACH_FIELD(restore, response.restores) {
        *is_running = *is_running || view_is(restore->topic, topic);
    }
    return true;
}

static int restore(struct command *command)
{
    const struct options *options = command->options;
    int code = people_begin(command, 1, 1, "topic");
    if (code != 0) {
        return code;
    }
    if (options_has(options, "group-offsets") && options_has(options, "no-group-offsets")) {
        return command_usage_error(command, "Give --group-offsets or --no-group-offsets.");
    }
    const char *topic = options->words.items[0];
    struct interim interim = {command->client, command->arena, topic};
    bool is_running = false;
    if (!options_has(options, "as") &&
        (!interim_find(&interim) || !find_running(command, topic, &is_running))) {
        return people_error(command, "restore %s", topic);
    }
    bool has_old_name =
        !options_has(options, "as") || view_is(view_text(topic), options_value(options, "as"));
    bool may_replace = interim.state == INTERIM_PRESENT && !is_running;
    const struct start_backup_operation_request request = {
        .pause = view_text(may_replace ? interim.copy : NULL),
        .operation = VIEW_LITERAL("restore"),
        .backup = view_text(options_value(options, "backup")),
        .topic = view_text(topic),
        .new_name = view_text(options_has(options, "as") ? options_value(options, "as") : topic),
        .is_full = options_has(options, "dry-run"),
        .no_expiry = options_has(options, "no-expiry"),
        .is_dry_run = options_has(options, "dry-run"),
        .accepts_loss = options_has(options, "accept-loss"),
        .to_last_upload = options_has(options, "last-upload"),
        .wants_offsets = options_has(options, "group-offsets") ||
                         (!options_has(options, "no-group-offsets") && has_old_name),
        .folder = view_text(options_value(options, "folder"))};
    bool resumes = interim.state == INTERIM_REPLACED && !request.is_dry_run;
    const struct watched start = {request, .backup = "", .losses.arena = command->arena,
                                  .interim = may_replace || resumes ? &interim : NULL};
    /* A group with members, and a topic that cannot be replaced, must show before any change. */
    bool checks = !request.is_dry_run && !resumes &&
                  (may_replace || (request.wants_offsets && !request.accepts_loss));
    struct watched watched = start;
    watched.request.is_dry_run |= checks;
    if (resumes && !(is_running && request.accepts_loss)) {
        watched.request.wants_offsets = false; /* the first command has committed them */
        code = complete_restore(command, &watched);
    } else {
        code = run_restore(command, &watched);
    }
    if (code == 0 && checks && (watched.losses.count == 0 || request.accepts_loss)) {
        watched = start;
        code = run_restore(command, &watched);
    }
    if (interim.rejected_count > 0) {
        losses_add(&watched.losses,
                   "The topic has rejected %lld newer records, which stay in %s: %s",
                   (long long)interim.rejected_count, interim.copy, interim.rejection);
    }
    return code != 0 ? show_notes(command, &watched, code) : conclude_restore(command, &watched);
}

int people_restore_main(int count, char **words)
{
    static const struct option_spec options[] = {
        {"as", "topic", "The name of the new topic; the default is the old name."},
        {"backup", "name", "The backup; the default is this cluster's newest that has the topic."},
        {"no-expiry", NULL, "Set retention.ms=-1, so that old records do not expire."},
        {"group-offsets", NULL, "Restore the offsets of the groups also with --as."},
        {"no-group-offsets", NULL, "Leave the groups without offsets, so they may skip records."},
        {"last-upload", NULL, "Restore a tiered topic beyond its backup, up to its last upload."},
        {"folder", "path", "The topic's folder in the store, if several topics had its name."},
        OPTION_DRY_RUN(NULL),
        OPTION_ACCEPT_LOSS(NULL),
        OPTION_JSON,
        OPTIONS_PEOPLE,
        {0},
    };
    static const struct command_spec spec = {
        .name = "ottla restore",
        .description = "Creates a topic from a backup, with the same offsets.",
        .options = options,
        .run = restore,
        .words = "topic",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
