/* Finds the command. Redpanda's entry point splits every argument at white space. */
#include "cli/redpanda/rpk.h"

#include <stdio.h>
#include <string.h>

#include "broker/version.h"
#include "cli/command/command.h"
#include "cli/redpanda/config_file.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/redpanda/start.h"

#define BLANKS " \t\r\n"

#define ACL_FLAGS                                                                              \
    "topic|group|transactional-id|resource-pattern-type|operation|allow-principal|allow-host|" \
    "deny-principal|deny-host"
#define USER_FLAGS "p|mechanism|new-username|new-password"

static const struct rpk_command {
    const char *name; /* "|" separates the spellings of a word */
    int (*run)(struct rpk_call *call);
    const char *valued; /* its flags that take a value */
} commands[] = {
    {"cluster config get", rpk_cluster_config_get},
    {"cluster config set", rpk_cluster_config_set},
    {"cluster health", rpk_cluster_health},
    {"cluster info|metadata|status", rpk_cluster_info},
    {"group delete", rpk_group_delete},
    {"group describe", rpk_group_describe},
    {"group list|ls", rpk_group_list},
    {"group seek", rpk_group_seek, "to|topics"},
    {"registry schema create", rpk_schema_create, "schema|type|references"},
    {"registry schema get", rpk_schema_get, "schema-version"},
    {"registry subject delete", rpk_subject_delete},
    {"registry subject list|ls", rpk_subject_list},
    {"acl create", rpk_acl_create, ACL_FLAGS},
    {"acl delete", rpk_acl_delete, ACL_FLAGS},
    {"acl list|ls|describe", rpk_acl_list, ACL_FLAGS},
    {"security acl create", rpk_acl_create, ACL_FLAGS},
    {"security acl delete", rpk_acl_delete, ACL_FLAGS},
    {"security acl list|ls|describe", rpk_acl_list, ACL_FLAGS},
    {"security|acl user create", rpk_user_create, USER_FLAGS},
    {"security|acl user delete", rpk_user_delete},
    {"security|acl user list|ls", rpk_user_list},
    {"security|acl user update", rpk_user_update, USER_FLAGS},
    {"topic add-partitions", rpk_topic_add_partitions, "num|n"},
    {"topic alter-config", rpk_topic_alter_config, "set|s|delete|d"},
    {"topic consume", rpk_topic_consume, "num|n|offset|o|partitions|p|group|g|format|f"},
    {"topic create", rpk_topic_create, "partitions|p|replicas|r|topic-config|c"},
    {"topic delete", rpk_topic_delete},
    {"topic describe", rpk_topic_describe},
    {"topic list|ls", rpk_topic_list},
    {"topic produce", rpk_topic_produce,
     "key|k|header|H|partition|p|compression|z|format|f|output-format|o|acks|schema-id|schema-key-"
     "id|schema-type|schema-key-type"},
    {"topic trim-prefix|trim", rpk_topic_trim_prefix, "offset|o|partitions|p"},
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

/* Removes the command's name from the words, if they begin with it. */
static bool take_name(struct rpk_call *call, const struct rpk_command *command)
{
    struct strings name = text_split(call->arena, command->name, ' ');
    for (int32_t i = 0; i < name.count; i++) {
        if (i == call->words.count || !rpk_is_named(call->words.items[i], name.items[i])) {
            return false;
        }
    }
    call->words = (struct strings){call->words.items + name.count, call->words.count - name.count};
    return true;
}

static int run_command(struct rpk_call *call, struct strings arguments)
{
    struct strings names = {0};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        *call = (struct rpk_call){call->arena};
        const char *error = rpk_parse(arguments, commands[i].valued, call);
        if (take_name(call, &commands[i])) {
            return error != NULL ? command_error("%s", error) : commands[i].run(call);
        }
        strings_add(call->arena, &names, commands[i].name);
    }
    if (strings_contain(call->words, "version") || rpk_switch(call, "version")) {
        puts("rpk of Ottla " OTTLA_VERSION);
        return 0;
    }
    return command_error(
        "This image is Ottla, whose rpk has these of Redpanda's commands: redpanda "
        "start, redpanda config set, %s. See ottla --help for its own.",
        strings_join(call->arena, names, ", "));
}

static int run(struct arena *arena, struct strings arguments)
{
    struct strings words = split_words(arena, arguments);
    int32_t at = words.count > 0 && strcmp(words.items[0], "redpanda") == 0;
    if (at < words.count && strcmp(words.items[at], "start") == 0) {
        return redpanda_start(arena, (struct strings){words.items + at + 1, words.count - at - 1});
    }
    if (arguments.count >= at + 2 && strcmp(arguments.items[at], "config") == 0 &&
        strcmp(arguments.items[at + 1], "set") == 0) {
        return redpanda_config_set(
            arena, (struct strings){arguments.items + at + 2, arguments.count - at - 2});
    }
    struct rpk_call call = {arena};
    int code = run_command(&call, arguments);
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
