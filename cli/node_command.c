/* Command-line parsing and configuration loading for the node commands. */
#include "cli/node_command.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/config.h"
#include "broker/version.h"
#include "cli/build_commit.h"
#include "cli/command/options.h"
#include "cli/init/declarations.h"
#include "cli/init/provisioner.h"
#include "client/provision/manifest_files.h"
#include "io/config_file.h"
#include "cli/export/export.h"
#include "cli/format.h"
#include "cli/container/container.h"
#include "cli/recover.h"
#include "cli/settings.h"
#include "cli/takeover.h"

static int usage_error(const char *message, const char *word)
{
    fprintf(stderr, "ottla: %s%s%s\nSee ottla --help.\n", message, word[0] != '\0' ? ": " : "",
            word);
    return 2;
}

enum command {
    COMMAND_SERVER,
    COMMAND_FORMAT,
    COMMAND_RECOVER,
    COMMAND_TAKEOVER,
    COMMAND_EXPORT_KAFKA,
    COMMAND_RANDOM_UUID,
    COMMAND_COUNT
};

static const char *const commands[COMMAND_COUNT] = {
    [COMMAND_SERVER] = "server",           [COMMAND_FORMAT] = "format",
    [COMMAND_RECOVER] = "recover",         [COMMAND_TAKEOVER] = "takeover",
    [COMMAND_RANDOM_UUID] = "random-uuid", [COMMAND_EXPORT_KAFKA] = "export-kafka",
};

/* help.c describes them. Of a repeated option with one value, the last counts. */
#define FLAG(names, commands) {names, NULL, "", 0, commands}
#define VALUE(names, commands) {names, "VALUE", "", OPTION_REPEATS, commands}

static const struct option_spec specs[] = {
    VALUE("override|o", NULL),
    FLAG("print-settings|p", "server"),
    VALUE("config|c", "format|recover|takeover|export-kafka"),
    VALUE("cluster-id|t", "format|recover"),
    FLAG("ignore-formatted|g", "format"),
    VALUE("release-version|r", "format"),
    VALUE("feature|f", "format"),
    VALUE("add-scram|S", "format"),
    FLAG("standalone|s", "format"),
    VALUE("initial-controllers|I", "format"),
    FLAG("no-initial-controllers|N", "format"),
    VALUE("from", "recover"),
    FLAG("accept-loss|a", "recover|export-kafka"),
    FLAG("dry-run|n", "takeover|export-kafka"),
    FLAG("undo|U", "takeover"),
    FLAG("finish|F", "takeover"),
    FLAG("accept-settings|A", "export-kafka"),
    VALUE("to|T", "export-kafka"),
    FLAG("copy|C", "export-kafka"),
    VALUE("save-state|W", "export-kafka"),
    VALUE("states|R", "export-kafka"),
    VALUE("without-nodes|X", "export-kafka"),
    {"V", NULL, "", OPTION_HIDDEN},
    {0},
};

struct arguments {
    enum command command;
    const char *file;
    struct strings overrides;
    struct format_settings format;
    struct recover_settings recovery;
    struct export_settings export;
    struct takeover_options takeover;
    bool only_prints;
    struct container_rule *rule;
};

static void read_format(const struct options *options, struct format_settings *format)
{
    const struct strings features = options_values(options, "feature");
    const struct strings users = options_values(options, "add-scram");
    format->cluster_id = options_value(options, "cluster-id");
    format->ignore_formatted = options_has(options, "ignore-formatted");
    format->release = options_value(options, "release-version");
    format->features = features.items;
    format->feature_count = features.count;
    format->users = users.items;
    format->user_count = users.count;
    format->initial_voters = options_value(options, "initial-controllers");
    format->voters = options_has(options, "standalone")               ? FORMAT_VOTERS_SELF
                     : format->initial_voters != NULL                 ? FORMAT_VOTERS_LISTED
                     : options_has(options, "no-initial-controllers") ? FORMAT_VOTERS_FOUND
                                                                      : FORMAT_VOTERS_UNTOLD;
}

static void read_options(const struct options *options, struct arguments *arguments)
{
    arguments->overrides = options_values(options, "override");
    arguments->only_prints = options_has(options, "print-settings");
    read_format(options, &arguments->format);
    arguments->recovery =
        (struct recover_settings){.cluster_id = arguments->format.cluster_id,
                                  .from = options_value(options, "from"),
                                  .accepts_loss = options_has(options, "accept-loss")};
    arguments->takeover = (struct takeover_options){
        .action = arguments->command == COMMAND_SERVER ? TAKEOVER_START
                  : options_has(options, "undo")       ? TAKEOVER_UNDO
                  : options_has(options, "finish")     ? TAKEOVER_FINISH
                                                       : TAKEOVER_RUN,
        .is_dry_run = options_has(options, "dry-run"),
    };
    arguments->export = (struct export_settings){
        .to = options_value(options, "to"),
        .save_state = options_value(options, "save-state"),
        .states = options_value(options, "states"),
        .without_nodes = options_value(options, "without-nodes"),
        .is_dry_run = arguments->takeover.is_dry_run,
        .accepts_loss = arguments->recovery.accepts_loss,
        .accepts_settings = options_has(options, "accept-settings"),
        .copies = options_has(options, "copy"),
    };
}

/* This and the following parsers return -1 to continue, or an exit code. */
static int check_options(const struct options *options, const struct arguments *arguments)
{
    const char *fault = options_check_scopes(options, commands[arguments->command]);
    if (fault != NULL) {
        return usage_error(fault, "");
    }
    EACH(override, arguments->overrides) {
        if (strchr(*override, '=') == NULL) {
            return usage_error("--override expects key=value", *override);
        }
    }
    if (options_count(options, "standalone|initial-controllers|no-initial-controllers") > 1 ||
        options_values(options, "initial-controllers").count > 1) {
        return usage_error("only one of --standalone, --initial-controllers and "
                           "--no-initial-controllers can be given",
                           "");
    }
    if (options_count(options, "undo|finish") > 1) {
        return usage_error("only one of --undo and --finish can be given", "");
    }
    if (arguments->recovery.from != NULL && arguments->recovery.from[0] == '\0') {
        return usage_error("--from needs a directory", "");
    }
    if (arguments->command == COMMAND_EXPORT_KAFKA) {
        fault = export_check_settings(&arguments->export);
        return fault != NULL ? usage_error(fault, "") : -1;
    }
    const char *id = arguments->format.cluster_id;
    bool needs_id = arguments->command == COMMAND_FORMAT || arguments->command == COMMAND_RECOVER;
    if (needs_id && (id == NULL || id[0] == '\0')) {
        return usage_error("--cluster-id is required (ottla random-uuid generates one)", "");
    }
    return -1;
}

/* COMMAND_COUNT if there is none of this name. */
static int find_command(const char *name)
{
    int command = 0;
    while (command < COMMAND_COUNT && strcmp(name, commands[command]) != 0) {
        command++;
    }
    return command;
}

bool node_command_exists(const char *name)
{
    return find_command(name) != COMMAND_COUNT;
}

/* The positional arguments: the command and an optional properties file. */
static int take_words(const struct options *options, struct arguments *arguments)
{
    const int count = options->words.count;
    const char **words = options->words.items;
    const char *name = count > 0 ? words[0] : "";
    int command = find_command(name);
    if (command == COMMAND_COUNT) {
        return usage_error(count > 0 ? "unknown command" : "a command is required", name);
    }
    arguments->command = (enum command)command;
    int max_words = command == COMMAND_RANDOM_UUID ? 1 : 2;
    /* Scripts that start a broker pass their arguments on, as in `scripts/run topic list`. */
    if (command == COMMAND_SERVER && count > 1 && strpbrk(words[1], "./") == NULL &&
        config_file_is_absent(words[1])) {
        return usage_error("server takes a properties file, not a command, and this is no file",
                           words[1]);
    }
    if (count > max_words) {
        return usage_error(max_words == 1 ? "unexpected argument" : "more than one properties file",
                           words[max_words]);
    }
    arguments->file = options_value(options, "config");
    if (count > 1 && arguments->file != NULL) {
        return usage_error("more than one properties file", words[1]);
    }
    arguments->file = count > 1 ? words[1] : arguments->file;
    read_options(options, arguments);
    return check_options(options, arguments);
}

static int parse(struct arena *arena, struct strings words, void (*print_help)(const char *command),
                 struct arguments *arguments)
{
    struct options options;
    const char *fault = options_parse(arena, specs, words, &options);
    if (options.wants_help) {
        print_help(words.count > 0 ? words.items[0] : NULL);
        return 0;
    }
    if (options.wants_version || options_has(&options, "V")) {
        if (build_commit[0] != '\0') {
            printf("ottla " OTTLA_VERSION " (commit %s)\n", build_commit);
        } else {
            puts("ottla " OTTLA_VERSION);
        }
        return 0;
    }
    return fault != NULL ? usage_error(fault, "") : take_words(&options, arguments);
}

static enum log_level level_of(const char *name)
{
    static const struct {
        const char *name;
        enum log_level level;
    } levels[] = {{"trace", LOG_DEBUG}, {"debug", LOG_DEBUG}, {"info", LOG_INFO},
                  {"warn", LOG_WARN},   {"error", LOG_ERROR}, {"fatal", LOG_OFF}};
    assert(name != NULL);
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (strcasecmp(name, levels[i].name) == 0) {
            return levels[i].level;
        }
    }
    return LOG_OFF;
}

void node_command_configure_log(const struct config *config)
{
    log_set_level(level_of(config_string(config, CONFIG_OTTLA_LOG_LEVEL)));
    if (strcmp(config_string(config, CONFIG_OTTLA_LOG_FORMAT), "json") == 0) {
        log_use_json();
    }
}

/* Null, with a message, for an invalid configuration. `container` is null outside the image. */
static struct config *load(struct config_sources *sources, struct container *container,
                           struct container_rule *rule)
{
    struct config *config = NULL;
    char why[CONFIG_WHY_BYTES];
    if (container != NULL && container_prepare(container, sources) != STATUS_OK) {
        return NULL;
    }
    if (config_load(sources, &config, why) != STATUS_OK) {
        fprintf(stderr, "ottla: %s\n", why);
        return NULL;
    }
    node_command_configure_log(config);
    if (container != NULL && container_configure(container, rule, &config) != STATUS_OK) {
        config_free(config);
        return NULL;
    }
    return config;
}

static int run_configured(const struct arguments *arguments, struct container *container,
                          const struct config *config, struct manifest *manifest)
{
    if (arguments->command == COMMAND_FORMAT) {
        struct format_settings format = arguments->format;
        if (format.ignore_formatted) {
            format.cluster_id = container_cluster_id(container, config, format.cluster_id);
        }
        return format_run(config, &format);
    }
    if (arguments->command == COMMAND_RECOVER) {
        return recover_run(config, &arguments->recovery);
    }
    if (arguments->command == COMMAND_EXPORT_KAFKA) {
        return export_run(config, &arguments->export);
    }
    if (arguments->only_prints) {
        return settings_print(config);
    }
    if (arguments->command == COMMAND_SERVER && container == NULL &&
        !declarations_load(manifest, config)) {
        return 1;
    }
    int code = container != NULL ? container_take_over(container, config, &arguments->takeover)
                                 : takeover_command(config, arguments->takeover);
    if (code != 0 || arguments->command == COMMAND_TAKEOVER) {
        return code;
    }
    return container != NULL
               ? container_serve(container, config)
               : provisioner_run_broker(config, &(struct provisioning){manifest}, NULL);
}

/* Loads the configuration and runs the command. */
static int run(const struct arguments *arguments)
{
    struct config_sources sources = {
        .file_path = arguments->file,
        .environment = environ,
        .overrides = arguments->overrides.items,
        .override_count = arguments->overrides.count,
    };
    bool only_reads = arguments->only_prints || arguments->takeover.is_dry_run;
    struct container *container =
        container_open(only_reads                             ? CONTAINER_INSPECT
                       : arguments->command == COMMAND_SERVER ? CONTAINER_SERVE
                                                              : CONTAINER_MAINTAIN);
    struct config *config = load(&sources, container, arguments->rule);
    struct arena arena;
    array_arena_init(&arena);
    struct manifest manifest = manifest_new(&arena);
    int code = config != NULL ? run_configured(arguments, container, config, &manifest) : 1;
    arena_free(&arena);
    config_free(config);
    container_close(container);
    return code;
}

int node_command_serve(struct strings overrides, bool only_prints, struct container_rule *rule)
{
    return run(&(struct arguments){COMMAND_SERVER, NULL, overrides,
                                   .takeover.action = TAKEOVER_START, .only_prints = only_prints,
                                   .rule = rule});
}

static struct strings copy_list(struct arena *arena, const struct view *items, uint32_t count)
{
    struct strings copy = {0};
    for (uint32_t i = 0; i < count; i++) {
        strings_add(arena, &copy, text_of(arena, items[i]));
    }
    return copy;
}

bool node_command_settings(struct arena *arena, const char *file, struct strings overrides,
                           char *const *environment, struct node_settings *settings)
{
    struct config_sources sources = {file, environment != NULL ? environment : environ,
                                     overrides.items, overrides.count};
    struct container *container = environment == NULL ? container_open(CONTAINER_INSPECT) : NULL;
    struct config *config = load(&sources, container, NULL);
    bool is_loaded = config != NULL;
    if (is_loaded) {
        uint32_t count;
        const struct view *items = config_list(config, CONFIG_PROCESS_ROLES, &count);
        settings->roles = copy_list(arena, items, count);
        items = config_data_directories(config, &count);
        assert(count > 0);
        settings->directories = copy_list(arena, items, count);
        settings->node_id = config_int(config, CONFIG_NODE_ID);
    }
    config_free(config);
    container_close(container);
    return is_loaded;
}

int node_command_main(int count, char **words, void (*print_help)(const char *command))
{
    struct arena arena;
    struct arguments arguments = {0};
    struct strings given = {0};
    array_arena_init(&arena);
    for (int i = 1; i < count; i++) {
        strings_add(&arena, &given, words[i]);
    }
    int code = parse(&arena, given, print_help, &arguments);
    if (code < 0) {
        code = arguments.command == COMMAND_RANDOM_UUID ? format_random_uuid() : run(&arguments);
    }
    arena_free(&arena);
    return code;
}
