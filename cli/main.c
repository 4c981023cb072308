/* The command line: ottla server, format, recover, random-uuid, --help, --version. Exit codes: 0
 * done, 1 the broker could not start or a directory not be formatted or recovered, 2 the command
 * line is wrong. */
#include <assert.h>
#include <getopt.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/feature_levels.h"
#include "broker/config/config.h"
#include "broker/server/broker.h"
#include "cli/format.h"
#include "cli/recover.h"
#include "broker/version.h"

static const char help[] =
    "Ottla, a Kafka-compatible broker.\n"
    "\n"
    "  ottla server [server.properties] [--override key=value]...\n"
    "      Runs a broker until SIGTERM or SIGINT. Without any setting it is one node that\n"
    "      listens on port 9092 and keeps its data in ./data.\n"
    "\n"
    "      server.properties       a file in Kafka's format, with Kafka's keys\n"
    "      -o, --override K=V      sets one key; may be repeated; wins over everything else\n"
    "\n"
    "      The environment sets keys too: KAFKA_X_Y or KAFKA_CFG_X_Y is x.y (__ is _, ___ is -).\n"
    "      It wins over the file, and KAFKA_CFG_X_Y wins over KAFKA_X_Y.\n"
    "\n"
    "  ottla format --cluster-id ID [server.properties] [--override key=value]...\n"
    "      Makes the directories of log.dirs for this node (node.id) of that cluster; afterwards\n"
    "      the node needs no cluster.id in its configuration. Takes the options of kafka-storage:\n"
    "\n"
    "      -t, --cluster-id ID     the same for all nodes of a cluster; see random-uuid\n"
    "      -c, --config FILE       another way to name the properties file\n"
    "      -g, --ignore-formatted  leaves directories that are formatted as they are; without it\n"
    "                              they are an error, and nothing is done\n"
    "      -r, --release-version V    " FEATURES_RELEASE ", whose features there are; no other\n"
    "      -f, --feature NAME=LEVEL   the level that the feature has; no other\n"
    "\n"
    "      Where the configuration has no controller.quorum.voters, one of these says who votes\n"
    "      on metadata; a node that stands alone needs none:\n"
    "\n"
    "      -s, --standalone        this is the first node of a new cluster; one that stood alone\n"
    "                              until now keeps its data\n"
    "      -I, --initial-controllers ID@HOST:PORT:DIRECTORY,...  a new cluster begins with all of\n"
    "                              these, and each is formatted with the same list. DIRECTORY is\n"
    "                              an id of its own for each, as random-uuid prints them\n"
    "      -N, --no-initial-controllers  this node comes to a cluster that is there\n"
    "\n"
    "  ottla recover --cluster-id NEW [--accept-loss] [server.properties] [--override K=V]...\n"
    "      When a majority of the disks is lost for good and nobody leads any more: this stopped\n"
    "      node goes on alone with what it has, in a cluster with a new id. Without --accept-loss\n"
    "      it only says what that means. See docs/operations.md, When most disks are lost.\n"
    "\n"
    "  ottla random-uuid           prints a new cluster id\n"
    "  ottla --help, -h            this text\n"
    "  ottla --version, -V         the version\n"
    "\n"
    "Exit code: 0 when all is done, 1 when the broker cannot start or a directory cannot be\n"
    "formatted or recovered, 2 for a wrong command line.\n"
    "Every key with its default and meaning: docs/configuration.md.\n"
    "Try it:  ottla server &  kcat -b localhost:9092 -L\n";

static int usage_error(const char *what, const char *word)
{
    fprintf(stderr, "ottla: %s%s%s\nSee ottla --help.\n", what, word[0] != '\0' ? ": " : "", word);
    return 2;
}

enum command {
    COMMAND_SERVER,
    COMMAND_FORMAT,
    COMMAND_RECOVER,
    COMMAND_RANDOM_UUID,
    COMMAND_COUNT
};

/* And the options that each takes beside --override. */
static const struct {
    const char *name;
    const char *options;
} commands[COMMAND_COUNT] = {
    [COMMAND_SERVER] = {"server", ""},
    [COMMAND_FORMAT] = {"format", "tcgrfsIN"},
    [COMMAND_RECOVER] = {"recover", "tca"},
    [COMMAND_RANDOM_UUID] = {"random-uuid", ""},
};

struct arguments {
    enum command command;
    const char *file;
    const char **overrides;
    int override_count;
    struct format_settings format;
    bool accepts_loss;
    bool has[128]; /* the options that were given, by their letters */
};

/* Only one option may say who votes. */
static int take_voters(struct arguments *arguments, enum format_voters voters)
{
    if (arguments->format.voters != FORMAT_VOTERS_UNTOLD) {
        return usage_error("only one of --standalone, --initial-controllers and "
                           "--no-initial-controllers can be given", "");
    }
    arguments->format.voters = voters;
    return -1;
}

/* Takes one option; returns -1 to go on, else an exit code. */
static int take_option(int option, struct arguments *arguments)
{
    assert(option >= 0 && option < (int)sizeof arguments->has);
    arguments->has[option] = true;
    switch (option) {
    case 'o':
        if (strchr(optarg, '=') == NULL) {
            return usage_error("--override takes key=value", optarg);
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
    case 'a':
        arguments->accepts_loss = true;
        return -1;
    case 'h':
        fputs(help, stdout);
        return 0;
    case 'V':
        puts("ottla " OTTLA_VERSION);
        return 0;
    default:
        return usage_error("wrong option", "");
    }
}

/* Whether the command takes them; returns as take_option. */
static int check_options(const struct arguments *arguments)
{
    const char *taken = commands[arguments->command].options;
    for (size_t i = 1; i < sizeof arguments->has; i++) {
        char option = (char)i;
        if (arguments->has[i] && option != 'o' && strchr(taken, option) == NULL) {
            return usage_error("the command does not take this option",
                               (char[]){'-', option, '\0'});
        }
    }
    const char *id = arguments->format.cluster_id;
    if (strchr(taken, 't') != NULL && (id == NULL || id[0] == '\0')) {
        return usage_error("the command needs --cluster-id (ottla random-uuid prints a new one)",
                           "");
    }
    return -1;
}

/* The words that are no options; returns as take_option. */
static int take_words(int count, char **words, struct arguments *arguments)
{
    const char *name = count > 0 ? words[0] : "";
    int command = 0;
    while (command < COMMAND_COUNT && strcmp(name, commands[command].name) != 0) {
        command++;
    }
    if (command == COMMAND_COUNT) {
        return usage_error("a command is needed: server, format, recover or random-uuid", name);
    }
    arguments->command = (enum command)command;
    int most = command == COMMAND_RANDOM_UUID ? 1 : 2;
    if (count > most) {
        return usage_error(most == 1 ? "one word too many" : "more than one properties file",
                           words[most]);
    }
    if (count > 1 && arguments->file != NULL) {
        return usage_error("more than one properties file", words[1]);
    }
    arguments->file = count > 1 ? words[1] : arguments->file;
    return check_options(arguments);
}

/* Returns -1 to go on, else an exit code. */
static int parse(int count, char **words, struct arguments *arguments)
{
    static const struct option options[] = {
        {"override", required_argument, NULL, 'o'},
        {"cluster-id", required_argument, NULL, 't'},
        {"config", required_argument, NULL, 'c'},
        {"ignore-formatted", no_argument, NULL, 'g'},
        {"release-version", required_argument, NULL, 'r'},
        {"feature", required_argument, NULL, 'f'},
        {"standalone", no_argument, NULL, 's'},
        {"initial-controllers", required_argument, NULL, 'I'},
        {"accept-loss", no_argument, NULL, 'a'},
        {"no-initial-controllers", no_argument, NULL, 'N'},
        {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},
        {NULL, 0, NULL, 0},
    };
    int option;
    while ((option = getopt_long(count, words, "o:t:c:gr:f:sI:NahV", options, NULL)) != -1) {
        int code = take_option(option, arguments);
        if (code >= 0) {
            return code;
        }
    }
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

/* What the commands that need a configuration do. */
static int run(const struct arguments *arguments)
{
    struct config_sources sources = {
        .file_path = arguments->file,
        .environment = environ,
        .overrides = arguments->overrides,
        .override_count = arguments->override_count,
    };
    struct config *config;
    char why[CONFIG_WHY_BYTES];
    if (config_load(&sources, &config, why) != STATUS_OK) {
        fprintf(stderr, "ottla: %s\n", why);
        return 1;
    }
    log_set_level(level_of(config_string(config, CONFIG_OTTLA_LOG_LEVEL)));
    const struct recover_settings recovery = {.cluster_id = arguments->format.cluster_id,
                                              .accepts_loss = arguments->accepts_loss};
    int code = arguments->command == COMMAND_FORMAT    ? format_run(config, &arguments->format)
               : arguments->command == COMMAND_RECOVER ? recover_run(config, &recovery)
                                                       : broker_run(config);
    config_free(config);
    return code;
}

/* Threads give memory back in larger steps, and there are no more pools than threads that allocate
 * much. Setting any of these ends malloc's own adjustment of the size from which a block is a
 * mapping of its own: without a larger one each large batch would be mapped, faulted in page by
 * page and unmapped again, at twice the cost of the whole request. */
static void tune_allocator(void)
{
    mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);
    mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
    mallopt(M_TOP_PAD, 256 * 1024);
    mallopt(M_ARENA_MAX, 4);
}

#define SELF_PATH "/proc/self/exe"

/* The kernel names a process after the file it executes, so a restart would make it "exe". */
static void restore_process_name(const char *program)
{
    const char *executed = (const char *)getauxval(AT_EXECFN);
    if (program != NULL && executed != NULL && strcmp(executed, SELF_PATH) == 0) {
        const char *slash = strrchr(program, '/');
        prctl(PR_SET_NAME, slash != NULL ? slash + 1 : program);
    }
}

int main(int count, char **words)
{
    restore_process_name(words[0]);
    tune_allocator();
    struct arguments arguments = {
        .overrides = memory_new_zero((size_t)count, sizeof(const char *)),
        .format.features = memory_new_zero((size_t)count, sizeof(const char *)),
    };
    int code = parse(count, words, &arguments);
    if (code < 0) {
        code = arguments.command == COMMAND_RANDOM_UUID ? format_random_uuid() : run(&arguments);
    }
    free(arguments.overrides);
    free(arguments.format.features);
    if (code == BROKER_RUN_AGAIN) {
        /* The storage works again, or others have come: start anew, from what is on the disk. */
        execv(SELF_PATH, words);
        perror("ottla: cannot start again");
        code = 1;
    }
    return code;
}
