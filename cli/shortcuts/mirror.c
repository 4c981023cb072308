/* `ottla mirror`. A change waits until the brokers have carried it out. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/report.h"
#include "client/admin/mirrors/mirrors.h"
#include "io/clock.h"

enum { POLL_MS = 100, DEFAULT_TIMEOUT_S = 60, MIN_CHECK_MS = 10000, PROGRESS_LINE_MS = 5000 };

#define DEFINING "create|alter"

static const struct option_spec options[] = {
    {"from", "host:port,...", "The brokers of the source cluster.", 0, DEFINING},
    {"topics", "regex", "The topics to copy; the default is all that do not start with __.", 0,
     DEFINING},
    {"acls", NULL, "Copy the ACLs of topics, groups and transactional ids.", 0, DEFINING},
    {"no-acls", NULL, "Stop copying ACLs.", 0, "alter"},
    {"keep-identity", NULL,
     "Let running clients follow their address here. It needs the source's cluster.id.", 0,
     "create"},
    {"throttle", "bytes", "The max bytes a second that each broker copies; 0 is no limit.",
     OPTION_INT64, DEFINING},
    {"sync-interval-ms", "ms", "The time between syncs of topics, group offsets and ACLs (5000).",
     OPTION_INT32, DEFINING},
    {"partitions", NULL, "Also show each partition's offsets.", 0, "status"},
    {"force", NULL, "Do not wait for the source; records that are not copied yet are left behind.",
     0, "promote|delete"},
    OPTION_DRY_RUN("promote"),
    OPTION_ACCEPT_LOSS("create|promote|resume|delete"),
    {"source-id", "id", "Follow the source under this new cluster id.", 0, "alter"},
    {"timeout", "seconds", "How long to wait for a change to complete (60).", OPTION_INT32,
     DEFINING "|pause|resume|promote|delete"},
    OPTION_NAMES,
    OPTION_YES,
    OPTION_JSON,
    {"bootstrap-server|b", "host:port,...",
     "The brokers of the target cluster, which runs the mirror; the default is "
     "$OTTLA_BOOTSTRAP_SERVER, else localhost:9092."},
    {"command-config", "file",
     "Client settings: for the source if --from is given, else for the target cluster."},
    OPTION_PROFILE,
    {"target-config", "file", "Client settings for the target cluster."},
    {"command-property|X", "key=value", "A client setting for the target cluster.", OPTION_REPEATS},
    {0},
};

/* Checks the words and connects. Returns 0, or the exit code. */
static int begin(struct command *command, int names)
{
    static const char *const numbers[] = {"throttle", "sync-interval-ms", "timeout"};
    const struct options *given = command->options;
    if (!people_expect_words(command, names, names, "mirror")) {
        return 2;
    }
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (options_number(given, numbers[i], 0) < 0) {
            return command_usage_error(command, "--%s must not be negative.", numbers[i]);
        }
    }
    const char *path = options_value(given, "target-config");
    if (!options_has(given, "from") && options_has(given, "command-config")) {
        if (path != NULL) {
            return command_usage_error(command, "The source's --command-config needs --from.");
        }
        path = options_value(given, "command-config");
    }
    return people_load_config_file(command, path) && command_start_client(command, "ottla") ? 0 : 1;
}

static const char *name_of(const struct command *command)
{
    assert(command->options->words.count == 1);
    return command->options->words.items[0];
}

static int list(struct command *command)
{
    struct mirror_statuses mirrors;
    int code = begin(command, 0);
    if (code != 0) {
        return code;
    }
    if (!admin_list_mirrors(command->client, command->arena, NULL, &mirrors)) {
        return people_error(command, "list the mirrors");
    }
    json_t *rows = json_array();
    EACH(mirror, mirrors) {
        json_array_append_new(rows, mirror_summary_json(mirror));
    }
    return report_print(command, rows, "No mirrors.");
}

static int status(struct command *command)
{
    int code = begin(command, 1);
    if (code != 0) {
        return code;
    }
    const struct mirror_status *mirror =
        admin_describe_mirror(command->client, command->arena, name_of(command));
    if (mirror == NULL) {
        return people_error(command, "describe mirror %s", name_of(command));
    }
    return report_print(
        command, mirror_status_json(mirror, options_has(command->options, "partitions")), "");
}

static bool is_complete(struct mirror_statuses found, struct view operation)
{
    int state = found.count > 0 ? found.items->definition->state : MIRROR_DELETED;
    if (!found.is_settled || view_is(operation, MIRROR_DELETE)) {
        return found.is_settled && state == MIRROR_DELETED;
    }
    if (view_is(operation, MIRROR_PROMOTE) || view_is(operation, MIRROR_FORCE_PROMOTE)) {
        return state == MIRROR_PROMOTED;
    }
    return found.count > 0 && (!mirror_is_copying(state) || found.items->synced_ms > 0);
}

/* Only its losses keep the mirror from the promotion. */
static bool is_blocked(const struct mirror_status *mirror)
{
    return mirror != NULL && mirror->definition->state == MIRROR_DRAINING &&
           mirror->findings->losses_count > 0 && mirror->findings->check_id == 0;
}

static void print_problems(const struct command *command, const struct mirror_status *mirror)
{
    struct arena *arena = command->arena;
    fflush(stdout);
    EACH_FIELD(warning, mirror->findings->warnings) {
        command_error("Warning: %s", text_printable(arena, *warning));
    }
    EACH(problem, mirror->problems) {
        command_error("%s%s%s", text_printable(arena, problem->topic),
                      problem->topic.length > 0 ? ": " : "",
                      text_printable(arena, problem->message));
    }
}

static int print_pending(const struct command *command, const struct mirror_status *mirror)
{
    return loss_report(command, "Still to copy:", mirror->findings->pending,
                       mirror->findings->pending_count, true);
}

static int print_outcome(const struct command *command, const struct mirror_status *mirror,
                         bool is_done)
{
    struct arena *arena = command->arena;
    if (mirror == NULL) {
        report_done(command, json_pack("{so}", "deleted", json_of_string(name_of(command))),
                    text_format(arena, "Deleted mirror %s. Its topics stay, and are writable.",
                                name_of(command)));
        return is_done ? 0 : 1;
    }
    int state = (uint8_t)mirror->definition->state;
    const char *topics =
        state == MIRROR_PROMOTED
            ? "Its topics are writable."
            : text_format(arena, "It has %d read-only topic%s.", mirror->topics.count,
                          mirror->topics.count == 1 ? "" : "s");
    report_done(
        command, mirror_status_json(mirror, false),
        text_format(arena, "Mirror %s is %s. %s", mirror->name, mirror_state_name(state), topics));
    print_problems(command, mirror);
    if (is_blocked(mirror) || state == MIRROR_PROMOTED) {
        return loss_report(
            command,
            is_blocked(mirror)
                ? "The promotion waits, because it would leave this behind (`resume` cancels it):"
                : "The promotion has left this behind:",
            mirror->findings->losses, mirror->findings->losses_count, is_done);
    }
    if (!is_done) {
        print_pending(command, mirror);
        return command_error("Timed out. The brokers carry on; see `ottla mirror status %s`.%s",
                             mirror->name,
                             state == MIRROR_DRAINING
                                 ? " `resume` cancels the promotion, and `promote --force` does "
                                   "not wait for the source."
                                 : "");
    }
    return mirror->problems.count > mirror->gap_count && mirror_is_copying(state)
               ? command_error(
                     "The mirror keeps trying. `ottla mirror alter` changes its settings.")
               : 0;
}

/* Without a terminal, it prints a line from time to time. */
static void show_progress(struct arena *arena, const struct mirror_status *mirror,
                          uint64_t *line_ms)
{
    struct view detail = VIEW_EMPTY;
    if (mirror->problems.count > mirror->gap_count) {
        detail = mirror->problems.items[mirror->problems.count - 1].message;
    } else if (mirror->findings->pending_count > 0) {
        detail = mirror->findings->pending[0];
    }
    int64_t lag = mirror_lag(mirror);
    const char *line =
        text_format(arena, "Waiting; the lag is %s. %s",
                    lag >= 0 ? text_number(arena, lag) : "unknown", text_printable(arena, detail));
    people_progress("%.79s", line);
    if (!isatty(STDERR_FILENO) && clock_monotonic_ms() >= *line_ms) {
        command_error("%s", line);
        *line_ms = clock_monotonic_ms() + PROGRESS_LINE_MS;
    }
}

static uint64_t timeout_ms(const struct command *command)
{
    return (uint64_t)options_number(command->options, "timeout", DEFAULT_TIMEOUT_S) * 1000;
}

static int await(struct command *command, struct view operation)
{
    uint64_t line_ms = clock_monotonic_ms() + PROGRESS_LINE_MS;
    uint64_t deadline_ms = clock_monotonic_ms() + timeout_ms(command);
    int code = -1;
    while (code < 0) {
        struct mirror_statuses found;
        struct arena arena;
        array_arena_init(&arena);
        if (!admin_list_mirrors(command->client, &arena, name_of(command), &found)) {
            code = people_error(command, "follow the change of mirror %s", name_of(command));
        } else if (is_complete(found, operation) || clock_monotonic_ms() >= deadline_ms ||
                   (view_is(operation, MIRROR_PROMOTE) && found.is_settled &&
                    is_blocked(found.items) && !options_has(command->options, "accept-loss"))) {
            people_progress("%s", "");
            code = print_outcome(command, found.items, is_complete(found, operation));
        } else {
            if (found.count > 0) {
                show_progress(&arena, found.items, &line_ms);
            }
            poll(NULL, 0, POLL_MS);
        }
        arena_free(&arena);
    }
    return code;
}

/* Config providers are resolved here, and stores get the absolute path that the brokers need. */
static bool read_source_settings(struct command *command, struct view *settings)
{
    struct arena *arena = command->arena;
    struct props file = {0};
    struct props kept = {0};
    const char *error = props_load(arena, options_value(command->options, "command-config"), &file);
    props_resolve(arena, &file);
    EACH(prop, file) {
        bool is_store = strcmp(prop->key, "ssl.truststore.location") == 0 ||
                        strcmp(prop->key, "ssl.keystore.location") == 0;
        char *path = is_store && prop->value[0] != '/' ? realpath(prop->value, NULL) : NULL;
        if (!prop->is_used) {
            props_set(arena, &kept, prop->key,
                      path != NULL ? text_of(arena, view_text(path)) : prop->value);
        }
        free(path);
    }
    *settings = mirror_settings_encode(arena, kept);
    return error == NULL || command_error("%s", error) == 0;
}

static const struct mirror_status *check(struct command *command)
{
    uint64_t wait_ms = timeout_ms(command) > MIN_CHECK_MS ? timeout_ms(command) : MIN_CHECK_MS;
    people_progress("Comparing the mirror with its source");
    const struct mirror_status *mirror =
        admin_check_mirror(command->client, command->arena, name_of(command), wait_ms);
    people_progress("%s", "");
    return mirror;
}

/* For an operation that ends the mirror without draining it. --force does not ask the source. */
static int review_end(struct command *command, const char *operation)
{
    bool is_forced = options_has(command->options, "force");
    const struct mirror_status *mirror =
        admin_describe_mirror(command->client, command->arena, name_of(command));
    bool has_copies = mirror != NULL && mirror->topics.count > 0;
    mirror = has_copies && !is_forced ? check(command) : mirror;
    if (mirror == NULL) {
        return people_error(command, "%s mirror %s", operation, name_of(command));
    }
    struct losses losses = mirror_left_behind(command->arena, mirror);
    print_problems(command, mirror);
    return loss_report(command, "Without a complete promotion, this is left behind:", losses.items,
                       losses.count, is_forced || options_has(command->options, "accept-loss"));
}

/* An operation with a question ends the mirror at once. */
static int change(struct command *command, const char *operation, const char *question)
{
    const struct options *given = command->options;
    int code = begin(command, 1);
    code = code == 0 && question != NULL ? review_end(command, operation) : code;
    if (code != 0) {
        return code;
    }
    struct alter_mirror_request request = {
        .name = view_text(name_of(command)),
        .operation = view_text(operation),
        .source = view_text(options_value(given, "from")),
        .settings = VIEW_EMPTY,
        .pattern = view_text(options_value(given, "topics")),
        .copies_acls =
            (int8_t)(options_count(given, "acls|no-acls") > 0 ? options_has(given, "acls") : -1),
        .source_id = view_text(options_value(given, "source-id")),
        .accepts_loss = question == NULL && options_has(given, "accept-loss"),
        .keeps_identity = options_has(given, "keep-identity"),
        .throttle = options_number(given, "throttle", -1),
        .sync_interval_ms = (int32_t)options_number(given, "sync-interval-ms", -1)};
    if ((options_count(given, "from|command-config") == 2 &&
         !read_source_settings(command, &request.settings)) ||
        (question != NULL && !people_confirm(command, question))) {
        return 1;
    }
    if (!admin_alter_mirror(command->client, command->arena, &request)) {
        return people_error(command, "%s mirror %s", operation, name_of(command));
    }
    return await(command, request.operation);
}

static int create(struct command *command)
{
    return command_require(command, "from") ? change(command, MIRROR_CREATE, NULL) : 2;
}

static int alter(struct command *command)
{
    if (options_count(command->options, "acls|no-acls") == 2) {
        return command_usage_error(command, "Give either --acls or --no-acls.");
    }
    if (options_count(command->options,
                      "from|topics|acls|no-acls|throttle|sync-interval-ms|source-id") == 0) {
        return command_usage_error(command, "Name a change. New credentials need --from too.");
    }
    return change(command, MIRROR_ALTER, NULL);
}

static int pause_mirror(struct command *command)
{
    return change(command, MIRROR_PAUSE, NULL);
}

static int resume(struct command *command)
{
    return change(command, MIRROR_RESUME, NULL);
}

static int rehearse(struct command *command)
{
    int code = begin(command, 1);
    if (code != 0) {
        return code;
    }
    const struct mirror_status *mirror = check(command);
    if (mirror == NULL) {
        return people_error(command, "check mirror %s", name_of(command));
    }
    const struct describe_mirrors_response_mirror *found = mirror->findings;
    bool is_forced =
        options_has(command->options, "force") || mirror->definition->state >= MIRROR_PROMOTING;
    bool is_accepted = is_forced || options_has(command->options, "accept-loss");
    bool is_compared = found->check_id != 0 && !found->is_incomplete;
    const char *verdict = !is_compared ? "was not compared with its source"
                          : found->losses_count > 0
                              ? "can be promoted only with a loss"
                              : "can be promoted without a loss once it has drained";
    const char *pause =
        is_compared && found->pause_ms > 0
            ? text_format(command->arena, " Without a lag, a promotion takes about %.1f s.",
                          found->pause_ms / 1000.0)
            : "";
    report_done(command, mirror_status_json(mirror, false),
                text_format(command->arena, "Mirror %s is %s, and %s. Nothing was changed.%s",
                            mirror->name, mirror_state_name(mirror->definition->state), verdict,
                            pause));
    print_problems(command, mirror);
    print_pending(command, mirror);
    code = loss_report(command,
                       "These clients cannot follow a switch of their address:", found->restarts,
                       found->restarts_count, true);
    code |= loss_report(command, "A promotion leaves this behind:", found->losses,
                        found->losses_count, is_accepted);
    return is_compared || is_forced ? code : 1;
}

static int promote(struct command *command)
{
    if (options_has(command->options, "dry-run")) {
        return rehearse(command);
    }
    return options_has(command->options, "force")
               ? change(command, MIRROR_FORCE_PROMOTE,
                        "Promote now, without the records that are not copied yet?")
               : change(command, MIRROR_PROMOTE, NULL);
}

static int delete_mirror(struct command *command)
{
    return change(command, MIRROR_DELETE,
                  "Delete the mirror? Its topics stay, and become writable.");
}

int people_mirror_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"create", "Start copying the cluster at --from.", create},
        {"list", "List the mirrors with their lag.", list},
        {"status", "Show a mirror's topics, lag and problems.", status},
        {"alter", "Change a mirror's source, topics or limits.", alter},
        {"pause", "Stop copying for now.", pause_mirror},
        {"resume", "Copy again; also retries stopped topics, and cancels a promotion.", resume},
        {"promote", "Wait for the source's end, then make the topics writable.", promote},
        {"delete", "Delete a mirror, and keep its topics.", delete_mirror},
        {0},
    };
    static const struct command_spec spec = {
        .name = "ottla mirror",
        .description = "Copies topics and group offsets from another cluster, at the same offsets.",
        .options = options,
        .subcommands = subcommands,
        .words = "[mirror]",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
