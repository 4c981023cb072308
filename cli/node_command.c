/* Command-line parsing and configuration loading for the node commands. */
#include "cli/node_command.h"

#include <assert.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/nearest.h"
#include "broker/config/config.h"
#include "broker/version.h"
#include "cli/build_commit.h"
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

/* The short options that each command accepts besides --override. */
static const struct {
    const char *name;
    const char *options;
} commands[COMMAND_COUNT] = {
    [COMMAND_SERVER] = {"server", "p"},
    [COMMAND_FORMAT] = {"format", "tcgrfsINS"},
    [COMMAND_RECOVER] = {"recover", "tcam"},
    [COMMAND_TAKEOVER] = {"takeover", "cnUF"},
    [COMMAND_RANDOM_UUID] = {"random-uuid", ""},
    [COMMAND_EXPORT_KAFKA] = {"export-kafka", "cnaATCWRX"},
};

struct arguments {
    enum command command;
    const char *file;
    const char **overrides;
    int override_count;
    struct format_settings format;
    bool accepts_loss;
    const char *from;
    struct export_settings export;
    bool has[128]; /* the given options, indexed by short name */
    void (*print_help)(const char *command);
    const char *first_word;
    struct container_rule *rule;
};

/* The options that set the initial voters are mutually exclusive. */
static int take_voters(struct arguments *arguments, enum format_voters voters)
{
    if (arguments->format.voters != FORMAT_VOTERS_UNTOLD) {
        return usage_error("only one of --standalone, --initial-controllers and "
                           "--no-initial-controllers can be given",
                           "");
    }
    arguments->format.voters = voters;
    return -1;
}

/* This and the following parsers return -1 to continue, or an exit code. */
static int take_option(int option, struct arguments *arguments)
{
    assert(option >= 0 && option < (int)sizeof arguments->has);
    arguments->has[option] = true;
    switch (option) {
    case 'o':
        if (strchr(optarg, '=') == NULL) {
            return usage_error("--override expects key=value", optarg);
        }
        arguments->overrides[arguments->override_count++] = optarg;
        return -1;
    case 't':
        arguments->format.cluster_id = optarg;
        return -1;
    case 'c':
        arguments->file = optarg;
        return -1;
    case 'g':
        arguments->format.ignore_formatted = true;
        return -1;
    case 's':
        return take_voters(arguments, FORMAT_VOTERS_SELF);
    case 'I':
        arguments->format.initial_voters = optarg;
        return take_voters(arguments, FORMAT_VOTERS_LISTED);
    case 'N':
        return take_voters(arguments, FORMAT_VOTERS_FOUND);
    case 'r':
        arguments->format.release = optarg;
        return -1;
    case 'f':
        arguments->format.features[arguments->format.feature_count++] = optarg;
        return -1;
    case 'S':
        arguments->format.users[arguments->format.user_count++] = optarg;
        return -1;
    case 'p':
    case 'n':
    case 'U':
    case 'F':
    case 'A':
    case 'C':
        return -1;
    case 'T':
        arguments->export.to = optarg;
        return -1;
    case 'W':
        arguments->export.save_state = optarg;
        return -1;
    case 'R':
        arguments->export.states = optarg;
        return -1;
    case 'X':
        arguments->export.without_nodes = optarg;
        return -1;
    case 'a':
        arguments->accepts_loss = true;
        return -1;
    case 'm':
        arguments->from = optarg;
        return optarg[0] != '\0' ? -1 : usage_error("--from needs a directory", "");
    case 'h':
        arguments->print_help(arguments->first_word);
        return 0;
    case 'V':
        if (build_commit[0] != '\0') {
            printf("ottla " OTTLA_VERSION " (commit %s)\n", build_commit);
        } else {
            puts("ottla " OTTLA_VERSION);
        }
        return 0;
    default:
        return usage_error("invalid option", "");
    }
}

static int check_options(const struct arguments *arguments)
{
    const char *taken = commands[arguments->command].options;
    for (size_t i = 1; i < sizeof arguments->has; i++) {
        char option = (char)i;
        if (arguments->has[i] && option != 'o' && strchr(taken, option) == NULL) {
            return usage_error("this option is not valid for the command",
                               (char[]){'-', option, '\0'});
        }
    }
    if (arguments->has['U'] && arguments->has['F']) {
        return usage_error("only one of --undo and --finish can be given", "");
    }
    if (arguments->command == COMMAND_EXPORT_KAFKA) {
        const char *fault = export_check_settings(&arguments->export);
        return fault != NULL ? usage_error(fault, "") : -1;
    }
    const char *id = arguments->format.cluster_id;
    if (strchr(taken, 't') != NULL && (id == NULL || id[0] == '\0')) {
        return usage_error("--cluster-id is required (ottla random-uuid generates one)", "");
    }
    return -1;
}

/* COMMAND_COUNT if there is none of this name. */
static int find_command(const char *name)
{
    int command = 0;
    while (command < COMMAND_COUNT && strcmp(name, commands[command].name) != 0) {
        command++;
    }
    return command;
}

bool node_command_exists(const char *name)
{
    return find_command(name) != COMMAND_COUNT;
}

/* The positional arguments: the command and an optional properties file. */
static int take_words(int count, char **words, struct arguments *arguments)
{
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
    if (count > 1 && arguments->file != NULL) {
        return usage_error("more than one properties file", words[1]);
    }
    arguments->file = count > 1 ? words[1] : arguments->file;
    return check_options(arguments);
}

static void suggest_option(const char *word, const struct option *options)
{
    const char *name = word + strspn(word, "-");
    struct nearest nearest = {{(const uint8_t *)name, strcspn(name, "=")}};
    for (; options->name != NULL; options++) {
        nearest_offer(&nearest, view_text(options->name));
    }
    if (nearest.cost > 0) {
        fprintf(stderr, "Did you mean --%.*s ?\n", VIEW_PRINT(nearest.best));
    }
}

static int parse(int count, char **words, struct arguments *arguments)
{
    static const struct option options[] = {
        {"override", required_argument, NULL, 'o'},
        {"cluster-id", required_argument, NULL, 't'},
        {"from", required_argument, NULL, 'm'},
        {"config", required_argument, NULL, 'c'},
        {"ignore-formatted", no_argument, NULL, 'g'},
        {"release-version", required_argument, NULL, 'r'},
        {"feature", required_argument, NULL, 'f'},
        {"add-scram", required_argument, NULL, 'S'},
        {"standalone", no_argument, NULL, 's'},
        {"initial-controllers", required_argument, NULL, 'I'},
        {"print-settings", no_argument, NULL, 'p'},
        {"accept-loss", no_argument, NULL, 'a'},
        {"accept-settings", no_argument, NULL, 'A'},
        {"no-initial-controllers", no_argument, NULL, 'N'},
        {"dry-run", no_argument, NULL, 'n'},
        {"undo", no_argument, NULL, 'U'},
        {"finish", no_argument, NULL, 'F'},
        {"to", required_argument, NULL, 'T'},
        {"copy", no_argument, NULL, 'C'},
        {"save-state", required_argument, NULL, 'W'},
        {"states", required_argument, NULL, 'R'},
        {"without-nodes", required_argument, NULL, 'X'},
        {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},
        {NULL, 0, NULL, 0},
    };
    int option;
    const char *letters = "o:t:c:gr:f:sI:NS:aApnUFT:CW:R:X:hV";
    while ((option = getopt_long(count, words, letters, options, NULL)) != -1) {
        if (option == '?') {
            suggest_option(words[optind - 1], options);
        }
        int code = take_option(option, arguments);
        if (code >= 0) {
            return code;
        }
    }
    arguments->export.is_dry_run = arguments->has['n'];
    arguments->export.accepts_loss = arguments->accepts_loss;
    arguments->export.accepts_settings = arguments->has['A'];
    arguments->export.copies = arguments->has['C'];
    return take_words(count - optind, words + optind, arguments);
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
        const struct recover_settings recovery = {.cluster_id = arguments->format.cluster_id,
                                                  .from = arguments->from,
                                                  .accepts_loss = arguments->accepts_loss};
        return recover_run(config, &recovery);
    }
    if (arguments->command == COMMAND_EXPORT_KAFKA) {
        return export_run(config, &arguments->export);
    }
    if (arguments->has['p']) {
        return settings_print(config);
    }
    if (arguments->command == COMMAND_SERVER && container == NULL &&
        !declarations_load(manifest, config)) {
        return 1;
    }
    const struct takeover_options takeover = {
        .action = arguments->command == COMMAND_SERVER ? TAKEOVER_START
                  : arguments->has['U']                ? TAKEOVER_UNDO
                  : arguments->has['F']                ? TAKEOVER_FINISH
                                                       : TAKEOVER_RUN,
        .is_dry_run = arguments->has['n'],
    };
    int code = container != NULL ? container_take_over(container, config, &takeover)
                                 : takeover_command(config, takeover);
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
        .overrides = arguments->overrides,
        .override_count = arguments->override_count,
    };
    bool only_reads = arguments->has['p'] || arguments->has['n'];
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
    return run(&(struct arguments){COMMAND_SERVER, NULL, overrides.items, overrides.count,
                                   .has['p'] = only_prints, .rule = rule});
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
    struct arguments arguments = {
        .overrides = memory_new_zero((size_t)count, sizeof(const char *)),
        .format.features = memory_new_zero((size_t)count, sizeof(const char *)),
        .format.users = memory_new_zero((size_t)count, sizeof(const char *)),
        .print_help = print_help,
        .first_word = count > 1 ? words[1] : NULL,
    };
    int code = parse(count, words, &arguments);
    if (code < 0) {
        code = arguments.command == COMMAND_RANDOM_UUID ? format_random_uuid() : run(&arguments);
    }
    free(arguments.overrides);
    free(arguments.format.features);
    free(arguments.format.users);
    return code;
}
