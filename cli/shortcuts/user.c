/* `ottla user`. A request may change only one credential of a user, so each gets its own. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <inttypes.h>

#include "cli/shortcuts/report.h"
#include "client/admin/extensions.h"
#include "client/admin/guards.h"
#include "client/admin/steering/clients.h"
#include "client/admin/users.h"

static const struct option_spec options[] = {
    {"mechanism|m", "name",
     "Only SCRAM-SHA-256 or SCRAM-SHA-512. The default is both for a new user, else those that the "
     "user has.",
     0, "create|password|delete"},
    {"iterations", "count", "From 4096, the default for a new credential, to 16384.", OPTION_INT32,
     "create|password"},
    {"force", NULL,
     "Also change the user as which the brokers log in to each other. For import: replace the "
     "credentials that exist, except that user's.",
     0, "password|delete|import"},
    OPTION_NAMES,
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

enum action { CREATE, SET_PASSWORD, DELETE };

static int list(struct command *command)
{
    struct scram_users users;
    int code = people_begin(command, 0, 0, "user");
    if (code != 0) {
        return code;
    }
    if (!admin_describe_scram(command->client, command->arena, NULL, &users)) {
        return people_error(command, "list the users");
    }
    json_t *rows = json_array();
    EACH(user, users) {
        json_t *names = json_array();
        EACH(credential, user->credentials) {
            json_array_append_new(names, json_string(admin_scram_name(credential->mechanism)));
        }
        json_array_append_new(
            rows, json_pack("{soso}", "user", json_of_string(user->name), "mechanisms", names));
    }
    return report_print(command, rows, "No SCRAM users. Create one with: ottla user create NAME");
}

/* Prints an error unless the action fits the user. */
static bool find_user(struct command *command, enum action action, const char *name,
                      struct scram_credentials *existing)
{
    struct scram_users users;
    assert(existing->count == 0);
    if (!admin_describe_scram(command->client, command->arena, name, &users) ||
        (users.count > 0 && !client_check(command->client, users.items->failure.code,
                                          view_text(users.items->failure.message)))) {
        return people_error(command, "look up user %s", name) == 0;
    }
    if (action == CREATE) {
        return users.count == 0 ||
               command_error("User %s exists. See: ottla user password", name) == 0;
    }
    if (users.count == 0) {
        return command_error("User %s does not exist.", name) == 0;
    }
    *existing = users.items->credentials;
    return options_has(command->options, "force") ||
           !strings_contain(admin_node_users(command->client, command->arena), name) ||
           command_error("The brokers log in to each other as %s, so this would stop replication. "
                         "Give them another login first (docs/guide/secure.md#rotate-credentials), "
                         "or use --force.",
                         name) == 0;
}

/* `only` is SCRAM_UNKNOWN without --mechanism, and `password` null for a deletion. */
static bool alter(struct command *command, enum scram_mechanism only,
                  struct scram_credentials existing, const char *password)
{
    assert(command->options->words.count == 1);
    for (enum scram_mechanism each = SCRAM_SHA_256; each <= SCRAM_SHA_512; each++) {
        struct scram_credential change = {each, SCRAM_MIN_ITERATIONS, password};
        bool is_default = existing.count == 0;
        EACH(old, existing) {
            is_default |= old->mechanism == each;
            if (old->mechanism == each && old->iterations > change.iterations &&
                old->iterations <= SCRAM_MAX_ITERATIONS) {
                change.iterations = old->iterations;
            }
        }
        change.iterations =
            (int32_t)options_number(command->options, "iterations", change.iterations);
        if ((only != SCRAM_UNKNOWN ? only == each : is_default) &&
            !admin_alter_scram(command->client, command->arena, command->options->words.items[0],
                               (struct scram_credentials){&change, 1})) {
            return people_error(command, "change the %s credential", admin_scram_name(each)) == 0;
        }
    }
    return true;
}

/* Kafka has no request for the count, and a failure to get it does not stop the change. */
static const char *describe_sessions(struct command *command, const char *name)
{
    struct describe_clients_request filter = describe_clients_request_default;
    struct client_list open = {0};
    filter.states = CLIENTS_OPEN;
    filter.user = view_text(name);
    if (!admin_list_clients(command->client, command->arena, filter, CLIENTS_BY_NAME, &open) ||
        open.silent_nodes.count > 0) {
        return " Open connections stay logged in, and need it when they connect again.";
    }
    int64_t count = open.count + open.omitted;
    return count == 0
               ? ""
               : text_format(command->arena,
                             " %" PRId64 " open connection%s logged in before, and need%s it "
                             "to connect again. See: ottla client list --user %s",
                             count, count == 1 ? "" : "s", count == 1 ? "s" : "", name);
}

static int change(struct command *command, enum action action)
{
    static const char *const results[][2] = {
        {"created", "Created"}, {"changed", "Changed the password of"}, {"deleted", "Deleted"}};
    struct arena *arena = command->arena;
    const char *text = options_value(command->options, "mechanism");
    enum scram_mechanism only =
        text != NULL ? admin_scram_mechanism(text_upper(arena, text)) : SCRAM_UNKNOWN;
    int64_t iterations = options_number(command->options, "iterations", SCRAM_MIN_ITERATIONS);
    struct scram_credentials existing = {0};
    assert(action <= DELETE);
    if (!people_expect_words(command, 1, 1, "user")) {
        return 2;
    }
    if (text != NULL && only == SCRAM_UNKNOWN) {
        return command_usage_error(command, "--mechanism is SCRAM-SHA-256 or SCRAM-SHA-512.");
    }
    if (iterations < SCRAM_MIN_ITERATIONS || iterations > SCRAM_MAX_ITERATIONS) {
        return command_usage_error(command, "--iterations is from %d to %d.", SCRAM_MIN_ITERATIONS,
                                   SCRAM_MAX_ITERATIONS);
    }
    const char *name = command->options->words.items[0];
    const char *subject =
        text != NULL ? text_format(arena, "%s for %s", name, admin_scram_name(only)) : name;
    if (action == CREATE && guards_name_fault(arena, name) != NULL) {
        return command_usage_error(command, "%s", guards_name_fault(arena, name));
    }
    if (!people_connect(command) || !find_user(command, action, name, &existing)) {
        return 1;
    }
    const char *password = action != DELETE ? people_read_password(command, true) : NULL;
    bool goes_on = action == DELETE
                       ? people_confirm(command, text_format(arena, "Delete user %s?", subject))
                       : password != NULL;
    /* Afterwards a user who changes their own password could open no connection to ask. */
    const char *sessions =
        goes_on && action == SET_PASSWORD ? describe_sessions(command, name) : "";
    if (!goes_on || !alter(command, only, existing, password)) {
        return 1;
    }
    return report_done(command, json_pack("{so}", results[action][0], json_of_string(name)),
                       text_format(arena, "%s user %s.%s", results[action][1], subject, sessions));
}

static int create(struct command *command)
{
    return change(command, CREATE);
}

static int set_password(struct command *command)
{
    return change(command, SET_PASSWORD);
}

static int delete_user(struct command *command)
{
    return change(command, DELETE);
}

int people_user_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the SCRAM users.", list},
        {"create", "Create a user.", create},
        {"password", "Change a user's password.", set_password},
        {"import", "Copy the users from a Kafka node's metadata directory.", people_import_users},
        {"delete", "Delete a user. Its tokens end, and its ACLs and quotas stay.", delete_user},
        {0},
    };
    static const struct command_spec spec = {
        "ottla user",
        "Manages SCRAM users. A password comes from the terminal, or is the first line of stdin.",
        options,
        NULL,
        subcommands,
        "[user or directory]",
        true,
        2};
    return command_main(&spec, count, words);
}
