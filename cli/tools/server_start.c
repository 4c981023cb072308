/* kafka-server-start and kafka-run-class. The broker runs as `ottla server`, in this process. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "cli/node_command.h"
#include "cli/tools/tools.h"
#include "io/file_whole.h"

/* Continues in a child without a terminal, which appends its output to LOG_DIR/NAME.out. Returns -1
 * in the child, and the exit code in the parent. */
static int detach(struct arena *arena, const char *name)
{
    assert(name != NULL);
    const char *directory = getenv("LOG_DIR");
    directory = directory != NULL && directory[0] != '\0' ? directory : "logs";
    const char *path = text_format(arena, "%s/%s.out", directory, name);
    int output = file_make_path(directory) == STATUS_OK
                     ? open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)
                     : -1;
    if (output < 0) {
        return command_error("Cannot write %s: %s. Set LOG_DIR to a writable directory.", path,
                             strerror(errno));
    }
    fflush(stdout);
    pid_t child = fork();
    int code = -1;
    if (child < 0) {
        code = command_error("Cannot start a daemon: %s", strerror(errno));
    } else if (child > 0) {
        command_error("Started process %d; its log is %s.", (int)child, path);
        code = 0;
    } else if (setsid() < 0 || freopen("/dev/null", "r", stdin) == NULL ||
               dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0) {
        code = command_error("Cannot detach: %s", strerror(errno));
    }
    close(output);
    return code;
}

static int start(struct command *command)
{
    struct arena *arena = command->arena;
    const struct options *options = command->options;
    struct strings overrides = options_values(options, "override");
    if (options->words.count != 1) {
        return command_usage_error(command, "USAGE: kafka-server-start [-daemon] server.properties "
                                            "[--override property=value]*");
    }
    char **words = ARRAY_NEW(arena, overrides.count + 5, char *);
    int count = 0;
    words[count++] = text_mutable(arena, "ottla");
    words[count++] = text_mutable(arena, "server");
    EACH(pair, overrides) {
        /* Kafka reads a key without '=' as one with an empty value. */
        const char *sign = strchr(*pair, '=') != NULL ? "" : "=";
        words[count++] = text_mutable(arena, text_format(arena, "--override=%s%s", *pair, sign));
    }
    words[count++] = text_mutable(arena, "--");
    words[count++] = text_mutable(arena, options->words.items[0]);
    assert(words[count] == NULL);
    if (options_has(options, "daemon")) {
        /* A missing file is reported here, where the caller can still see it. */
        if (access(options->words.items[0], R_OK) != 0) {
            return command_error("cannot read %s: %s", options->words.items[0], strerror(errno));
        }
        int code = detach(arena, "kafkaServer");
        if (code >= 0) {
            return code;
        }
    }
    execv(NODE_COMMAND_SELF_PATH, words);
    return command_error("Cannot start the broker: %s", strerror(errno));
}

int kafka_server_start_main(int count, char **words)
{
    static const struct option_spec specs[] = {
        {"daemon", NULL, "Run in the background, with the log in $LOG_DIR (default: logs)."},
        {"override", "key=value", "Set one broker key.", OPTION_REPEATS},
        {0},
    };
    static const struct command_spec spec = {"kafka-server-start", "Runs a broker.", specs, start,
                                             .words = "server.properties"};
    return command_main(&spec, count, words);
}

/* Classes have moved between packages over the releases, so only the simple name counts. */
static const struct tool *tool_of_class(const char *class_name)
{
    if (!text_starts_with(class_name, "kafka.") &&
        !text_starts_with(class_name, "org.apache.kafka.")) {
        return NULL;
    }
    const char *dot = strrchr(class_name, '.');
    assert(dot != NULL);
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        if (tool->java_class != NULL && strcmp(tool->java_class, dot + 1) == 0) {
            return tool;
        }
    }
    return NULL;
}

static int print_classes(void)
{
    fputs("USAGE: kafka-run-class [-daemon] [-name servicename] [-loggc] classname [opts]\n"
          "There is no JVM. These classes run as built-in tools:\n",
          stderr);
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        if (tool->java_class != NULL) {
            fprintf(stderr, "  %-32s%s\n", tool->java_class, tool->name);
        }
    }
    return 1;
}

int kafka_run_class_main(int count, char **words)
{
    const char *service = "kafkaServer";
    bool is_daemon = false;
    int at = 1;
    for (; at < count && words[at][0] == '-'; at++) {
        if (strcmp(words[at], "-daemon") == 0) {
            is_daemon = true;
        } else if (strcmp(words[at], "-name") == 0 && at + 1 < count) {
            service = words[++at];
        } else if (strcmp(words[at], "-loggc") == 0) {
            command_error("WARN -loggc is ignored: there is no JVM.");
        } else {
            return print_classes();
        }
    }
    const struct tool *tool = at < count ? tool_of_class(words[at]) : NULL;
    if (tool == NULL) {
        if (at < count) {
            command_error("Error: Could not find or load main class %s", words[at]);
        }
        return print_classes();
    }
    struct arena arena;
    array_arena_init(&arena);
    int code = is_daemon ? detach(&arena, service) : -1;
    arena_free(&arena);
    return code >= 0 ? code : tool->main(count - at, words + at);
}
