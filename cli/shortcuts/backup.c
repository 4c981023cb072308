/* `ottla backup` and `ottla restore`. The cluster does the work, so it goes on without the
 * command. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>

#include "cli/shortcuts/report.h"
#include "client/admin/backups/backups.h"

enum { POLL_MS = 50 };

struct watched {
    struct start_backup_operation_request request;
    bool is_done;    /* the operation; a restore goes on after it */
    bool is_started; /* that restore */
    const char *backup;
    const char *problem; /* the last one printed */
    int64_t bytes;
};

static void show_problem(struct command *command, struct watched *watched, struct view problem)
{
    if (problem.length > 0 && watched->problem == NULL) {
        watched->problem = report_printable(command->arena, problem);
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
            people_progress("%s so far", report_bytes(arena, watched->bytes));
            return true;
        }
        watched->backup = report_printable(command->arena, operation->backup);
        watched->is_started = operation->error.length == 0;
        return watched->is_started ||
               client_check(command->client, FAILURE_ARGUMENT,
                            view_text(report_printable(arena, operation->error)));
    }
    return client_check(
        command->client, FAILURE_ARGUMENT,
        VIEW_LITERAL(
            "the active controller has changed; see ottla backup list and ottla backup status"));
}

static bool is_restoring(struct command *command, struct arena *arena, struct watched *watched,
                         const struct describe_backup_operations_response *response)
{
    EACH_FIELD(restore, response->restores) {
        if (view_equal(restore->topic, watched->request.new_name) &&
            (restore->done_bytes | restore->size_bytes) >= 0) {
            show_problem(command, watched, restore->error);
            people_progress("%s of %s", report_bytes(arena, restore->done_bytes),
                            report_bytes(arena, restore->size_bytes));
            return true;
        }
    }
    return false;
}

static bool run(struct command *command, struct watched *watched)
{
    bool is_well = admin_start_backup_operation(command->client, command->arena, &watched->request);
    for (bool goes_on = is_well; goes_on;) {
        struct describe_backup_operations_response response;
        struct arena arena;
        arena_init(&arena, SIZE_MAX / 2);
        poll(NULL, 0, POLL_MS);
        is_well = admin_backup_status(command->client, &arena, &response) &&
                  (watched->is_done || follow_operation(command, &arena, watched, &response));
        goes_on =
            is_well && (!watched->is_done || is_restoring(command, &arena, watched, &response));
        arena_free(&arena);
    }
    assert(!is_well || watched->backup != NULL);
    people_progress("%s", "");
    return is_well;
}

/* Checks the words and connects. Returns 0, or the exit code. */
static int begin(struct command *command, int min_words, int max_words, const char *noun)
{
    if (!people_expect_words(command, min_words, max_words, noun)) {
        return 2;
    }
    return people_connect(command) ? 0 : 1;
}

static int operate(struct command *command, const char *operation, const char *verb)
{
    struct strings words = command->options->words;
    struct watched watched = {{.operation = view_text(operation),
                               .backup = view_text(words.count > 0 ? words.items[0] : NULL),
                               .is_full = options_has(command->options, "full")}};
    assert(words.count <= 1);
    if (!run(command, &watched)) {
        return people_error(command, "%s the backup", operation);
    }
    const char *size = watched.bytes > 0 ? text_format(command->arena, " (%s)",
                                                       report_bytes(command->arena, watched.bytes))
                                         : "";
    return report_done(command, json_pack("{s:s}", "name", watched.backup),
                       text_format(command->arena, "%s backup %s%s.", verb, watched.backup, size));
}

static int create(struct command *command)
{
    int code = begin(command, 0, 0, "backup");
    return code != 0 ? code : operate(command, "create", "Created");
}

static int verify(struct command *command)
{
    int code = begin(command, 0, 1, "backup");
    return code != 0 ? code : operate(command, "verify", "Verified");
}

static int delete_backup(struct command *command)
{
    int code = begin(command, 1, 1, "backup");
    code = code == 0 && !people_confirm(command, "Delete the backup?") ? 1 : code;
    return code != 0 ? code : operate(command, "delete", "Deleted");
}

/* The backup uploads what the store lacks, and lists what is lost. */
static int adopt(struct command *command)
{
    struct watched watched = {{.operation = VIEW_LITERAL("adopt")}};
    int code = begin(command, 0, 0, "backup");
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
    int code = begin(command, 0, 0, "backup");
    if (code != 0) {
        return code;
    }
    if (!admin_list_backups(command->client, command->arena, &response)) {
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
        }
        json_array_append_new(rows, row);
    }
    return report_print(command, rows, "There are no backups.");
}

static int status(struct command *command)
{
    struct describe_backup_operations_response response;
    int code = begin(command, 0, 0, "backup");
    if (code != 0) {
        return code;
    }
    if (!admin_backup_status(command->client, command->arena, &response)) {
        return people_error(command, "describe the backups");
    }
    return response.operations_count + response.restores_count > 0
               ? report_print(command, backup_operations_json(&response), NULL)
               : report_done(command, backup_operations_json(&response),
                             "No backup or restore is running.");
}

int people_backup_main(int count, char **words)
{
    static const struct option_spec options[] = {
        {"full", NULL, "Upload again what earlier backups have stored.", 0, "create"},
        OPTION_YES,
        OPTION_JSON,
        OPTIONS_PEOPLE,
        {0},
    };
    static const struct subcommand subcommands[] = {
        {"create", "Back up the cluster now.", create},
        {"list", "List the complete backups in the store.", list},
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

static int restore(struct command *command)
{
    int code = begin(command, 1, 1, "topic");
    if (code != 0) {
        return code;
    }
    const char *topic = command->options->words.items[0];
    const char *name =
        options_has(command->options, "as") ? options_value(command->options, "as") : topic;
    struct watched watched = {{.operation = VIEW_LITERAL("restore"),
                               .backup = view_text(options_value(command->options, "backup")),
                               .topic = view_text(topic),
                               .new_name = view_text(name),
                               .no_expiry = options_has(command->options, "no-expiry")}};
    if (!run(command, &watched)) {
        return watched.is_started
                   ? people_error(command,
                                  "follow the restore, which goes on (see ottla backup status)")
                   : people_error(command, "restore %s", topic);
    }
    return report_done(
        command, json_pack("{s:o, s:s}", "topic", json_of_string(name), "backup", watched.backup),
        text_format(command->arena, "Restored topic %s from backup %s.", name, watched.backup));
}

int people_restore_main(int count, char **words)
{
    static const struct option_spec options[] = {
        {"as", "topic", "The name of the new topic; the default is the old name."},
        {"backup", "name", "The backup; the default is the newest that has the topic."},
        {"no-expiry", NULL, "Set retention.ms=-1, so that old records do not expire again."},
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
