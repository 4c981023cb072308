/* Defaults for a person at a terminal: a local broker, and less patience than Kafka's tools. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool people_load_config(struct command *command)
{
    return people_load_config_file(command, options_value(command->options, "command-config"));
}

bool people_load_config_file(struct command *command, const char *path)
{
    assert(command->props.count == 0);
    const char *servers = getenv("OTTLA_BOOTSTRAP_SERVER");
    props_set(command->arena, &command->props, "bootstrap.servers",
              servers != NULL && servers[0] != '\0' ? servers : "localhost:9092");
    props_set(command->arena, &command->props, "default.api.timeout.ms", "10000");
    props_set(command->arena, &command->props, "request.timeout.ms", "10000");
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

bool people_confirm(const struct command *command, const char *question)
{
    if (options_has(command->options, "yes") || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) {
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
