/* kafka-server-stop: signals the brokers that run this very executable file, found through /proc.
 * Brokers of another installation, or in a container, are not affected. */
#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/command/command.h"
#include "cli/node_command.h"
#include "cli/tools/tools.h"

/* The NUL-separated strings of /proc/PID/NAME; none if the process is gone or not ours to read. */
static struct strings read_strings(struct arena *arena, int32_t pid, const char *name)
{
    assert(pid > 0);
    struct strings strings = {0};
    FILE *file = fopen(text_format(arena, "/proc/%d/%s", pid, name), "re");
    char *text = NULL;
    size_t capacity = 0;
    while (file != NULL && getdelim(&text, &capacity, '\0', file) > 0) {
        strings_add(arena, &strings, text_of(arena, view_text(text)));
    }
    free(text);
    if (file != NULL) {
        (void)fclose(file);
    }
    return strings;
}

static bool runs_this_program(struct arena *arena, int32_t pid)
{
    struct stat own;
    struct stat other;
    return stat(NODE_COMMAND_SELF_PATH, &own) == 0 &&
           stat(text_format(arena, "/proc/%d/exe", pid), &other) == 0 &&
           own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

/* Whether the command line is that of `ottla server`, and if so its file and overrides. */
static bool parse_server(struct arena *arena, struct strings words, const char **file,
                         struct strings *overrides)
{
    assert(overrides->count == 0);
    struct strings positional = {0};
    if (words.count == 0 || tools_find(words.items[0]) != NULL) {
        return false;
    }
    for (int32_t i = 1; i < words.count; i++) {
        const char *word = words.items[i];
        const char *sign = strchr(word, '=');
        if (word[0] != '-') {
            strings_add(arena, &positional, word);
        } else if (text_starts_with(word, "-o") && word[2] != '\0') {
            strings_add(arena, overrides, word + 2);
        } else if (text_starts_with(word, "--o") && sign != NULL) {
            strings_add(arena, overrides, sign + 1);
        } else if (strcmp(word, "--") != 0 && i + 1 < words.count) {
            strings_add(arena, overrides, words.items[++i]);
        }
    }
    *file = positional.count > 1 ? positional.items[1] : NULL;
    return positional.count > 0 && strcmp(positional.items[0], "server") == 0;
}

/* Reads the broker's configuration as it did at its start. --node-id wins, as in Kafka. */
static bool is_selected(const struct command *command, int32_t pid, const char *file,
                        struct strings overrides)
{
    assert(pid > 0);
    struct arena *arena = command->arena;
    const char *role = options_value(command->options, "process-role");
    if (!options_has(command->options, "node-id|process-role")) {
        return true;
    }
    struct strings variables = read_strings(arena, pid, "environ");
    char **environment = ARRAY_NEW(arena, variables.count + 1, char *);
    for (int32_t i = 0; i < variables.count; i++) {
        environment[i] = text_mutable(arena, variables.items[i]);
    }
    if (file != NULL && file[0] != '/') {
        file = text_format(arena, "/proc/%d/cwd/%s", pid, file);
    }
    struct node_settings settings;
    if (!node_command_settings(arena, file, overrides, environment, &settings)) {
        return false;
    }
    if (options_has(command->options, "node-id")) {
        return settings.node_id == options_number(command->options, "node-id", -1);
    }
    assert(role != NULL);
    struct strings wanted = text_split(arena, role, ',');
    strings_sort_unique(&wanted);
    strings_sort_unique(&settings.roles);
    return strcmp(strings_join(arena, wanted, ","), strings_join(arena, settings.roles, ",")) == 0;
}

/* The signal of the variable SIGNAL, by name or number; 0 if it names none. */
static int chosen_signal(void)
{
    const char *name = getenv("SIGNAL");
    int32_t number;
    if (name == NULL || name[0] == '\0') {
        return SIGTERM;
    }
    name += text_starts_with(name, "SIG") ? strlen("SIG") : 0;
    for (int candidate = 1; candidate < SIGRTMIN; candidate++) {
        const char *known = sigabbrev_np(candidate);
        if ((text_to_int32(name, &number) && number == candidate) ||
            (known != NULL && strcmp(known, name) == 0)) {
            return candidate;
        }
    }
    return 0;
}

static int run(struct command *command)
{
    struct arena *arena = command->arena;
    int signal_number = chosen_signal();
    if (command->options->words.count > 0) {
        return command_usage_error(command, "Unexpected argument %s; nothing was stopped",
                                   command->options->words.items[0]);
    }
    if (signal_number == 0) {
        return command_error("The variable SIGNAL does not name a signal.");
    }
    DIR *processes = opendir("/proc");
    if (processes == NULL) {
        return command_error("Cannot list /proc: %s", strerror(errno));
    }
    int brokers = 0;
    int stopped = 0;
    int code = 0;
    for (const struct dirent *entry; (entry = readdir(processes)) != NULL;) {
        int32_t pid;
        const char *file;
        struct strings overrides = {0};
        if (!text_to_int32(entry->d_name, &pid) || !runs_this_program(arena, pid) ||
            !parse_server(arena, read_strings(arena, pid, "cmdline"), &file, &overrides)) {
            continue;
        }
        brokers++;
        if (is_selected(command, pid, file, overrides)) {
            stopped++;
            if (kill(pid, signal_number) != 0 && errno != ESRCH) {
                code = command_error("Cannot stop process %d: %s", pid, strerror(errno));
            }
        }
    }
    closedir(processes);
    assert(stopped <= brokers);
    if (stopped == 0) {
        puts(brokers == 0 ? "No kafka server to stop"
                          : "No kafka server with this node id or role");
    }
    return stopped == 0 ? 1 : code;
}

int kafka_server_stop_main(int count, char **words)
{
    static const struct option_spec specs[] = {
        {"node-id", "id", "Only the node with this id.", OPTION_INT32},
        {"process-role", "roles", "Only nodes with exactly these process.roles."},
        {0},
    };
    static const struct command_spec spec = {
        "kafka-server-stop",
        "Sends SIGTERM, or $SIGNAL, to the brokers that run this executable. It does not wait.",
        specs,
        run,
        .words = "",
        .help_succeeds = true};
    return command_main(&spec, count, words);
}
