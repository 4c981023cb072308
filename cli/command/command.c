/* The common start and end of a tool. */
#include "cli/command/command.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/nearest.h"
#include "broker/version.h"
#include "cli/command/profile_files.h"
#include "cli/command/zookeeper.h"
#include "client/zookeeper/relay.h"

static int usage_code(const struct command *command)
{
    return command->spec->usage_code != 0 ? command->spec->usage_code : 1;
}

int command_usage_error(const struct command *command, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vfprintf(stderr, format, list);
    va_end(list);
    fprintf(stderr, "\nSee %s --help.\n", command->spec->name);
    return usage_code(command);
}

int command_error(const char *format, ...)
{
    fflush(stdout);
    va_list list;
    va_start(list, format);
    vfprintf(stderr, format, list);
    va_end(list);
    fputc('\n', stderr);
    return 1;
}

int command_client_error(const struct command *command)
{
    assert(command->client != NULL);
    return command_error("%s", failure_text(command->arena, client_failure(command->client)));
}

void command_warn_if_partial(bool is_complete, const char *things)
{
    if (!is_complete) {
        (void)command_error("WARN A coordinator is offline, so the list of %s may be incomplete.",
                            things);
    }
}

bool command_require(const struct command *command, const char *option)
{
    return options_has(command->options, option) ||
           command_usage_error(command, "Missing required argument \"[%s]\"", option) == 0;
}

static const char *value_if_defined(const struct command *command, const char *option)
{
    return options_define(command->options, option) ? options_value(command->options, option)
                                                    : NULL;
}

bool command_load_config(struct command *command)
{
    const char *path = value_if_defined(command, "command-config");
    const char *error = path != NULL ? props_load(command->arena, path, &command->props) : NULL;
    props_resolve(command->arena, &command->props);
    return error == NULL || command_error("%s", error) == 0;
}

/* The options replace both bootstrap properties of the file. */
static bool set_bootstrap(struct command *command)
{
    const char *servers = value_if_defined(command, "bootstrap-server");
    const char *controllers = value_if_defined(command, "bootstrap-controller");
    if (!command_ask_zookeeper(command, &servers)) {
        return false;
    }
    if (servers != NULL && controllers != NULL) {
        return command_usage_error(command, "You cannot specify both --bootstrap-controller and "
                                            "--bootstrap-server.") == 0;
    }
    if (servers != NULL || controllers != NULL) {
        props_set(command->arena, &command->props, "bootstrap.servers",
                  servers != NULL ? servers : "");
        props_set(command->arena, &command->props, "bootstrap.controllers",
                  controllers != NULL ? controllers : "");
    }
    bool takes_controllers = options_define(command->options, "bootstrap-controller");
    return props_take(&command->props, "bootstrap.servers") != NULL ||
           props_take(&command->props, "bootstrap.controllers") != NULL ||
           command_usage_error(command, "--bootstrap-server%s must be specified",
                               takes_controllers ? " or --bootstrap-controller" : "") == 0;
}

bool command_start_client(struct command *command, const char *default_client_id)
{
    assert(command->client == NULL);
    props_resolve(command->arena, &command->props);
    if (!set_bootstrap(command)) {
        return false;
    }
    struct client_config config;
    const char *error =
        client_config_read(command->arena, &command->props, default_client_id, &config);
    if (error != NULL) {
        command_error("%s", error);
        return false;
    }
    if (value_if_defined(command, "profile") != NULL) {
        profile_ignore_registry(&command->props);
    }
    props_warn_unused(command->arena, &command->props);
    config.connect_tunnel = relay_connect;
    config.tunnel = command->relay;
    command->client = client_new(&config);
    return true;
}

bool command_connect(struct command *command)
{
    return command_load_config(command) && command_start_client(command, "adminclient-1");
}

static void print_help(const struct command *command, FILE *out)
{
    const struct command_spec *spec = command->spec;
    fprintf(out, "%s\n\nUsage: %s%s [options]%s%s\n", spec->description, spec->name,
            spec->subcommands != NULL ? " <command>" : "", spec->words != NULL ? " " : "",
            spec->words != NULL ? spec->words : "");
    if (spec->subcommands != NULL) {
        fputs("\nCommands:\n", out);
        for (const struct subcommand *row = spec->subcommands; row->name != NULL; row++) {
            options_print_row(out, row->name, row->help);
        }
    }
    fputs("\nOptions:\n", out);
    options_print_help(command->arena, command->options->specs, out);
}

/* Removes the sub-command from the words. Null after a usage error. */
static const struct subcommand *take_subcommand(const struct command *command,
                                                struct strings *words)
{
    assert(command->spec->subcommands != NULL);
    struct strings names = {0};
    struct nearest nearest = {view_text(words->count > 0 ? words->items[0] : "")};
    for (const struct subcommand *row = command->spec->subcommands; row->name != NULL; row++) {
        if (words->count > 0 && strcmp(row->name, words->items[0]) == 0) {
            *words = (struct strings){words->items + 1, words->count - 1};
            return row;
        }
        strings_add(command->arena, &names, row->name);
        nearest_offer(&nearest, view_text(row->name));
    }
    const char *choices = strings_join(command->arena, names, ", ");
    if (nearest.best.data != NULL) {
        command_usage_error(
            command, "Unknown command '%s'; choose from: %s\nDid you mean %s %.*s ?",
            words->items[0], choices, command->spec->name, VIEW_PRINT(nearest.best));
    } else if (words->count > 0) {
        command_usage_error(command, "Unknown command '%s'; choose from: %s", words->items[0],
                            choices);
    } else {
        command_usage_error(command, "A command is required; choose from: %s", choices);
    }
    return NULL;
}

static int dispatch(struct command *command, struct options *options)
{
    assert(command->options == options);
    const struct command_spec *spec = command->spec;
    const struct subcommand *subcommand = NULL;
    if (spec->subcommands != NULL) {
        subcommand = take_subcommand(command, &options->words);
        if (subcommand == NULL) {
            return usage_code(command);
        }
    }
    const char *error = options_check_scopes(options, subcommand != NULL ? subcommand->name : NULL);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (spec->words == NULL && options->words.count > 0) {
        /* Kafka's tools without sub-commands accept stray words, and scripts contain some. */
        const char *stray = strings_join(command->arena, options->words, " ");
        if (subcommand != NULL) {
            return command_usage_error(command, "Unrecognized arguments: %s", stray);
        }
        command_error("WARN Ignoring arguments that belong to no option: %s", stray);
    }
    return subcommand != NULL ? subcommand->run(command) : spec->run(command);
}

/* A Kafka tool that connects gets the option --profile. */
static const struct option_spec *with_profile(struct arena *arena, const struct option_spec *specs)
{
    const struct options table = {.specs = specs};
    if (options_define(&table, "profile") || !options_define(&table, "command-config") ||
        !options_define(&table, "bootstrap-server")) {
        return specs;
    }
    int32_t count = 0;
    while (specs[count].names != NULL) {
        count++;
    }
    struct option_spec *all = ARRAY_NEW(arena, count + 2, struct option_spec);
    memcpy(all, specs, (size_t)count * sizeof *specs);
    all[count] =
        (struct option_spec){"profile", "name", "A connection of `ottla profile`.", OPTION_EXACT};
    return all;
}

static int parse_and_run(struct command *command, struct options *options, int count, char **words)
{
    const struct command_spec *spec = command->spec;
    struct strings arguments = {0};
    for (int i = 1; i < count; i++) {
        strings_add(command->arena, &arguments, words[i]);
    }
    const struct option_spec *specs =
        spec->takes_no_profile ? spec->options : with_profile(command->arena, spec->options);
    const char *error = options_parse(command->arena, specs, arguments, options);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (options->wants_help || (arguments.count == 0 && !spec->help_succeeds)) {
        print_help(command, spec->help_succeeds ? stdout : stderr);
        return spec->help_succeeds ? 0 : 1;
    }
    if (options->wants_version) {
        puts(COMMAND_KAFKA_VERSION);
        command_error("%s of Ottla " OTTLA_VERSION, spec->name);
        return 0;
    }
    if (specs != spec->options && options_has(options, "profile") && !profile_as_options(options)) {
        return 1;
    }
    return dispatch(command, options);
}

int command_main(const struct command_spec *spec, int count, char **words)
{
    assert(spec->options != NULL && (spec->run != NULL || spec->subcommands != NULL));
    struct arena arena;
    struct options options;
    array_arena_init(&arena);
    struct command command = {.spec = spec, .arena = &arena, .options = &options};
    int code = parse_and_run(&command, &options, count, words);
    if (fflush(stdout) != 0 || ferror(stdout) != 0) {
        code =
            command_error("%s: cannot write to standard output: %s", spec->name, strerror(errno));
    }
    if (command.client != NULL) {
        client_free(command.client);
    }
    relay_free(command.relay);
    arena_free(&arena);
    return code;
}
