/* The entry point. Chooses one of Kafka's tools by the program's name, or a tool or a command by
 * the first argument. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/help.h"
#include "cli/container/container.h"
#include "cli/container/zookeeper/stand_in.h"
#include "cli/dev/command.h"
#include "cli/node_command.h"
#include "cli/redpanda/rpk.h"
#include "cli/registry/command.h"
#include "cli/shortcuts/apply.h"
#include "cli/rest_proxy/command.h"
#include "cli/shortcuts/people.h"
#include "cli/shortcuts/schema.h"
#include "cli/tools/tools.h"
#include "io/java_options.h"

static int list_tools(int count, char **words)
{
    if (count > 1) {
        fprintf(stderr, "ottla: unexpected argument: %s\nSee ottla --help.\n", words[1]);
        return 2;
    }
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        puts(tool->name);
    }
    return 0;
}

/* Commands of `ottla` besides the node commands and the tools. words[0] is the command's name. */
static const struct {
    const char *name;
    int (*main)(int count, char **words);
} commands[] = {
    {"client", people_client_main},
    {"login", people_login_main},
    {"trace", people_trace_main},
    {"dev", dev_command_main},
    {"apply", people_apply_main},
    {"export", people_export_main},
    {"acl", people_acl_main},
    {"user", people_user_main},
    {"profile", people_profile_main},
    {"doctor", people_doctor_main},
    {"--list-tools", list_tools},
    {"cluster", people_cluster_main},
    {"consume", people_consume_main},
    {"container-health", container_health_main},
    {"container-configure", container_configure_main},
    {"container-zookeeper", stand_in_main},
    {"group", people_group_main},
    {"produce", people_produce_main},
    {"redpanda", rpk_redpanda_main},
    {"replay", people_replay_main},
    {"rpk", rpk_main},
    {"backup", people_backup_main},
    {"restore", people_restore_main},
    {"scrub", people_scrub_main},
    {"rest-proxy", rest_proxy_command_main},
    {"topic", people_topic_main},
    {"mirror", people_mirror_main},
    {"schema", people_schema_main},
    {"schema-registry", registry_command_main},
    {"transaction", people_transaction_main},
    {"quota", people_quota_main},
    {"completion", help_completion_main},
};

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

/* The kernel names a process after the file it executes, "exe" after kafka-server-start. */
static void restore_process_name(const char *program)
{
    const char *executed = (const char *)getauxval(AT_EXECFN);
    if (program != NULL && executed != NULL && strcmp(executed, NODE_COMMAND_SELF_PATH) == 0) {
        const char *slash = strrchr(program, '/');
        prctl(PR_SET_NAME, slash != NULL ? slash + 1 : program);
    }
}

/* The Kerberos library takes the path only from the environment, which may be changed only while
 * there is one thread. */
static void export_kerberos_file(bool is_broker)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    const char *path = java_options_path(java_options_read(environ, is_broker, &arena),
                                         JAVA_KERBEROS_FILE, &arena);
    if (path != NULL) {
        setenv("KRB5_CONFIG", path, 1);
    }
    arena_free(&arena);
}

static bool names_cluster(int count, char **words)
{
    bool is_named = false;
    for (int i = 2; i < count; i++) {
        is_named |= text_starts_with(words[i], "-b") || text_starts_with(words[i], "--bootstrap") ||
                    text_starts_with(words[i], "--profile");
    }
    return is_named;
}

static int run_command(int count, char **words)
{
    const struct tool *tool = count > 1 ? tools_find(words[1]) : NULL;
    if (tool != NULL) {
        return tool->main(count - 1, words + 1);
    }
    for (size_t i = 0; count > 1 && i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(words[1], commands[i].name) == 0) {
            return commands[i].main(count - 1, words + 1);
        }
    }
    if (count > 1 && strcmp(words[1], "export-kafka") == 0 && names_cluster(count, words)) {
        return people_export_check_main(count - 1, words + 1);
    }
    if (count > 1 && names_cluster(3, (char *[]){NULL, NULL, words[1]})) {
        fputs("ottla: options follow the command, as in: ottla topic list -b HOST:PORT\n", stderr);
        return 2;
    }
    if (count > 1 && words[1][0] != '-' && !node_command_exists(words[1])) {
        return help_unknown_command(words[1]);
    }
    export_kerberos_file(true);
    return node_command_main(count, words, help_print);
}

/* `ottla help COMMAND` is `ottla COMMAND --help`, for the commands that have that option. */
static int run_help(char *program, char *topic)
{
    static char option[] = "--help";
    if (topic == NULL || topic[0] == '-' || strcmp(topic, "help") == 0 ||
        strcmp(topic, "version") == 0 || strncmp(topic, "container-", strlen("container-")) == 0) {
        help_print(topic);
        return 0;
    }
    if (strcmp(topic, "all") == 0) {
        help_print_all();
        return 0;
    }
    return run_command(3, (char *[]){program, topic, option, NULL});
}

int main(int count, char **words)
{
    static char version[] = "--version";
    umask(umask(S_IRWXO) | S_IRWXO); /* for all that any command writes */
    restore_process_name(words[0]);
    tune_allocator();
    export_kerberos_file(false);
    const struct tool *tool = count > 0 ? tools_find(words[0]) : NULL;
    if (tool != NULL) {
        return tool->main(count, words);
    }
    if (count == 1) {
        help_print(NULL);
        return 2;
    }
    if (count > 1 && strcmp(words[1], "help") == 0) {
        return run_help(words[0], words[2]);
    }
    if (count > 1 && strcmp(words[1], "version") == 0) {
        words[1] = version;
    }
    return run_command(count, words);
}
