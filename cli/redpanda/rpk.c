/* Finds the command. Redpanda's entry point splits every argument at white space. */
#include "cli/redpanda/rpk.h"

#include <stdio.h>
#include <string.h>

#include "broker/version.h"
#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/redpanda/start.h"

#define BLANKS " \t\r\n"

static const struct {
    const char *name;
    int (*run)(struct rpk_call *call);
} commands[] = {
    {"acl user create", rpk_user_create},
    {"cluster config set", rpk_cluster_config_set},
    {"cluster health", rpk_cluster_health},
    {"cluster info", rpk_cluster_info},
    {"cluster metadata", rpk_cluster_info},
    {"cluster status", rpk_cluster_info},
    {"security user create", rpk_user_create},
    {"topic alter-config", rpk_topic_alter_config},
    {"topic create", rpk_topic_create},
    {"topic delete", rpk_topic_delete},
    {"topic describe", rpk_topic_describe},
    {"topic list", rpk_topic_list},
    {"topic ls", rpk_topic_list},
    {"topic produce", rpk_topic_produce},
};

static struct strings split_words(struct arena *arena, struct strings arguments)
{
    struct strings words = {0};
    EACH(argument, arguments) {
        for (const char *at = *argument + strspn(*argument, BLANKS); *at != '\0';
             at += strspn(at, BLANKS)) {
            int length = (int)strcspn(at, BLANKS);
            strings_add(arena, &words, text_format(arena, "%.*s", length, at));
            at += length;
        }
    }
    return words;
}

static int run_command(struct rpk_call *call)
{
    struct strings names = {0};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        int32_t count = text_split(call->arena, commands[i].name, ' ').count;
        struct strings first = {call->words.items, count};
        if (call->words.count >= count &&
            strcmp(strings_join(call->arena, first, " "), commands[i].name) == 0) {
            call->words = (struct strings){call->words.items + count, call->words.count - count};
            return commands[i].run(call);
        }
        strings_add(call->arena, &names, commands[i].name);
    }
    if (strings_contain(call->words, "version") || rpk_switch(call, "version")) {
        puts("rpk of Ottla " OTTLA_VERSION);
        return 0;
    }
    return command_error(
        "This image is Ottla, whose rpk has these of Redpanda's commands: redpanda "
        "start, %s. See ottla --help for its own.",
        strings_join(call->arena, names, ", "));
}

static int run(struct arena *arena, struct strings arguments)
{
    struct strings words = split_words(arena, arguments);
    int32_t at = words.count > 0 && strcmp(words.items[0], "redpanda") == 0;
    if (at < words.count && strcmp(words.items[at], "start") == 0) {
        return redpanda_start(arena, (struct strings){words.items + at + 1, words.count - at - 1});
    }
    struct rpk_call call = {arena};
    const char *error = rpk_parse(arguments, &call);
    int code = error != NULL ? command_error("%s", error) : run_command(&call);
    if (call.client != NULL) {
        client_free(call.client);
    }
    return fflush(stdout) == 0 ? code : 1;
}

/* words[0] is the command, so that `redpanda` is the first argument. */
int rpk_redpanda_main(int count, char **words)
{
    struct arena arena;
    struct strings arguments = {0};
    array_arena_init(&arena);
    for (int i = 0; i < count; i++) {
        strings_add(&arena, &arguments, words[i]);
    }
    int code = run(&arena, arguments);
    arena_free(&arena);
    return code;
}

int rpk_main(int count, char **words)
{
    return rpk_redpanda_main(count - 1, words + 1);
}
