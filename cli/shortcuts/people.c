/* Defaults for a person at a terminal: a local broker, and less patience than Kafka's tools. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/command/profile_files.h"
#include "cli/shortcuts/report.h"
#include "client/admin/cluster.h"

bool people_load_config(struct command *command)
{
    return people_load_config_file(command, options_value(command->options, "command-config"));
}

void people_set_defaults(struct command *command)
{
    assert(command->props.count == 0);
    const char *servers = getenv("OTTLA_BOOTSTRAP_SERVER");
    props_set(command->arena, &command->props, "bootstrap.servers",
              servers != NULL && servers[0] != '\0' ? servers : "localhost:9092");
    props_set(command->arena, &command->props, "default.api.timeout.ms", "10000");
    props_set(command->arena, &command->props, "request.timeout.ms", "10000");
}

bool people_load_config_file(struct command *command, const char *path)
{
    const char *servers = getenv("OTTLA_BOOTSTRAP_SERVER");
    people_set_defaults(command);
    if (!profile_apply(command, path != NULL || (servers != NULL && servers[0] != '\0') ||
                                    options_has(command->options, "bootstrap-server"))) {
        return false;
    }
    const char *error = path != NULL ? props_load(command->arena, path, &command->props) : NULL;
    if (error != NULL) {
        return command_error("%s", error) == 0;
    }
    props_resolve(command->arena, &command->props);
    props_set_pairs(command->arena, &command->props,
                    options_values(command->options, "command-property"));
    return true;
}

bool people_connect(struct command *command)
{
    return people_load_config(command) && command_start_client(command, "ottla");
}

int people_begin(struct command *command, int min, int max, const char *noun)
{
    if (!people_expect_words(command, min, max, noun)) {
        return 2;
    }
    return people_connect(command) ? 0 : 1;
}

bool people_expect_words(const struct command *command, int min, int max, const char *noun)
{
    struct strings words = command->options->words;
    assert(max < 0 || min <= max);
    if (words.count < min) {
        command_usage_error(command, "Name a %s.", noun);
    } else if (max >= 0 && words.count > max) {
        command_usage_error(command, "Unexpected argument: %s", words.items[max]);
    }
    return words.count >= min && (max < 0 || words.count <= max);
}

bool people_matches(const struct command *command, const char *name)
{
    bool is_match = command->options->words.count == 0;
    EACH(pattern, command->options->words) {
        is_match = is_match || fnmatch(*pattern, name, 0) == 0;
    }
    return is_match;
}

int people_error(const struct command *command, const char *format, ...)
{
    assert(command->client != NULL);
    people_progress("%s", "");
    fflush(stdout);
    va_list list;
    va_start(list, format);
    fputs("Cannot ", stderr);
    vfprintf(stderr, format, list);
    va_end(list);
    return command_error(": %s", client_failure(command->client).message);
}

bool people_asks(const struct command *command)
{
    return !(options_define(command->options, "yes") && options_has(command->options, "yes")) &&
           isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool people_confirm(const struct command *command, const char *question)
{
    struct cluster_info cluster;
    if (!people_asks(command)) {
        return true;
    }
    if (!admin_describe_cluster(command->client, command->arena, false, &cluster)) {
        return people_error(command, "describe the cluster") == 0;
    }
    const struct address *first = client_settings(command->client)->bootstrap.items;
    command_error("This is cluster %s at %s:%d.",
                  text_printable(command->arena, view_text(cluster.id != NULL ? cluster.id : "")),
                  first->host, first->port);
    return people_ask(command, question);
}

bool people_ask(const struct command *command, const char *question)
{
    if (!people_asks(command)) {
        return true;
    }
    char reply[16] = "";
    fprintf(stderr, "%s [y/N] ", question);
    bool is_confirmed = fgets(reply, sizeof reply, stdin) != NULL && (reply[0] | 0x20) == 'y';
    if (!is_confirmed) {
        command_error("Nothing was changed.");
    }
    return is_confirmed;
}

/* The first line without a byte order mark and its end. Null if it is too long or not text. */
static const char *read_line(struct arena *arena)
{
    enum { MAX_BYTES = 4096, CONTROL_C = 3 };
    char *line = ARRAY_NEW(arena, MAX_BYTES + 1, char);
    size_t length = 0;
    for (int next; (next = getchar()) != EOF && next != '\n'; line[length++] = (char)next) {
        if (length == MAX_BYTES || next == '\0' || next == CONTROL_C) {
            return NULL;
        }
    }
    if (length > 0 && line[length - 1] == '\r') {
        line[length - 1] = '\0';
    }
    return text_starts_with(line, "\xef\xbb\xbf") ? line + 3 : line;
}

/* Ctrl-C ends the line instead of the process, so that the echo is always restored. */
static const char *read_hidden(struct arena *arena, const char *prompt)
{
    struct termios saved;
    if (tcgetattr(STDIN_FILENO, &saved) != 0) {
        return read_line(arena);
    }
    struct termios hidden = saved;
    hidden.c_lflag &= ~(tcflag_t)(ECHO | ISIG);
    hidden.c_cc[VEOL] = saved.c_cc[VINTR];
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    fputs(prompt, stderr);
    const char *line = read_line(arena);
    tcsetattr(STDIN_FILENO, TCSANOW, &saved);
    fputc('\n', stderr);
    return line;
}

const char *people_read_password(const struct command *command, bool is_new)
{
    const char *password = read_hidden(command->arena, "Password: ");
    if (password == NULL || password[0] == '\0') {
        command_error(
            "No password was read. Give one line of UTF-8 on stdin, of at most 4096 bytes.");
        return NULL;
    }
    const char *again =
        is_new && isatty(STDIN_FILENO) ? read_hidden(command->arena, "Again: ") : password;
    if (again == NULL || strcmp(again, password) != 0) {
        command_error("The passwords differ.");
        return NULL;
    }
    return password;
}

void people_progress(const char *format, ...)
{
    if (!isatty(STDERR_FILENO)) {
        return;
    }
    va_list list;
    va_start(list, format);
    fputs("\r\033[K", stderr);
    vfprintf(stderr, format, list);
    va_end(list);
}
