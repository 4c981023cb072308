/* Applies the rules in this order: empty variables, files, commands, aliases. */
#include "cli/container/variables.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "io/config_file.h"
#include "broker/config/environment.h"
#include "broker/config/value.h"
#include "cli/container/bitnami.h"
#include "cli/container/families.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define FILE_SUFFIX "_FILE"
#define SECRETS "/etc/kafka/secrets"

enum { OUTPUT_MAX_BYTES = 4096 };

struct rule {
    const char *from;
    const char *to;
};

/* Compose turns an undefined ${NAME} into an empty value, which the images take for "not set". */
static const char *const unset_when_empty[] = {
    "KAFKA_LISTENERS",
    "KAFKA_CFG_LISTENERS",
    "KAFKA_ADVERTISED_LISTENERS",
    "KAFKA_CFG_ADVERTISED_LISTENERS",
    "KAFKA_PROCESS_ROLES",
    "KAFKA_CFG_PROCESS_ROLES",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_CLUSTER_ID",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
};

/* Files in SECRETS, as apache/kafka and Confluent name them. */
static const struct rule secret_paths[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_KEYSTORE_LOCATION"},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_LOCATION"},
};
static const struct rule secret_values[] = {
    {"KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEY_PASSWORD"},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEYSTORE_PASSWORD"},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "KAFKA_SSL_TRUSTSTORE_PASSWORD"},
};

/* Bitnami's commands replace the variable; wurstmeister's only fill it. */
static const struct rule commands[] = {
    {"KAFKA_NODE_ID_COMMAND", "KAFKA_CFG_NODE_ID"},
    {"KAFKA_BROKER_ID_COMMAND", "KAFKA_CFG_BROKER_ID"},
    {"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS"},
    {"BROKER_ID_COMMAND", "KAFKA_BROKER_ID"},
    {"ADVERTISED_HOST_CMD", "ADVERTISED_HOST"},
    {"RACK_COMMAND", "KAFKA_BROKER_RACK"},
};

/* Mostly Debezium's. The first that is set fills a variable that is not. */
static const struct rule aliases[] = {
    {"NODE_ID", "KAFKA_NODE_ID"},
    {"BROKER_ID", "KAFKA_BROKER_ID"},
    {"ZOOKEEPER_CONNECT", "KAFKA_ZOOKEEPER_CONNECT"},
    {"ADVERTISED_HOST_NAME", "KAFKA_ADVERTISED_HOST_NAME"},
    {"HOST_NAME", "KAFKA_ADVERTISED_HOST_NAME"},
    {"ADVERTISED_PORT", "KAFKA_ADVERTISED_PORT"},
    {"JMX_PORT", "KAFKA_JMX_PORT"},
    {"JMXPORT", "KAFKA_JMX_PORT"},
    {"HEAP_OPTS", "KAFKA_HEAP_OPTS"},
};

/* Variables that are no keys. */
static const struct rule renames[] = {
    {"KAFKA_CREATE_TOPICS", VARIABLE_TOPICS},
    {"CREATE_TOPICS", VARIABLE_TOPICS},
    {"KAFKA_CREATE_TOPICS_SEPARATOR", VARIABLE_TOPICS_SEPARATOR},
    {"KAFKA_INITIAL_CONTROLLERS", "OTTLA_INITIAL_CONTROLLERS"},
    {"KAFKA_MOUNTED_CONF_DIR", "OTTLA_MOUNTED_CONF_DIR"},
};

const char *variable(const char *name)
{
    assert(name != NULL);
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

void variable_fill(const char *name, const char *value)
{
    assert(name[0] != '\0' && strchr(name, '=') == NULL);
    if (value != NULL && variable(name) == NULL) {
        setenv(name, value, 1);
    }
}

const char *variable_image_root(void)
{
    const char *root = variable("OTTLA_IMAGE_ROOT");
    return root != NULL && strcmp(root, "/") == 0 ? "" : root;
}

const char **variable_names(struct plan *plan)
{
    size_t count = 0;
    while (environ[count] != NULL) {
        count++;
    }
    const char **names = arena_require(&plan->arena, count + 1, sizeof *names);
    for (size_t i = 0; i < count; i++) {
        names[i] = plan_text(plan, "%.*s", (int)strcspn(environ[i], "="), environ[i]);
    }
    return names;
}

/* Sets `name` to the file's text without its final line break. */
static enum status set_from_file(struct plan *plan, const char *name, const char *path,
                                 struct view *why)
{
    struct view text = VIEW_NULL;
    enum status status = config_file_read(path, &plan->arena, &text, why);
    if (status != STATUS_OK) {
        return status;
    }
    while (text.length > 0 && strchr("\r\n", text.data[text.length - 1]) != NULL) {
        text.length--;
    }
    setenv(name, plan_text(plan, "%.*s", (int)text.length, (const char *)text.data), 1);
    return STATUS_OK;
}

/* Whether NAME_FILE holds the value of NAME. Others, such as KAFKA_CONF_FILE, just name a path. */
static bool takes_file(struct plan *plan, const char *name)
{
    struct view key = VIEW_NULL;
    struct view value = VIEW_NULL;
    enum config_key known = CONFIG_KEY_COUNT;
    if (environment_key(plan_text(plan, "%s=", name), &plan->arena, &key, &value) != STATUS_OK) {
        return false;
    }
    return config_key_find(CONFIG_SCOPE_BROKER, key, &known) || view_is(key, "create.topics") ||
           view_is(key, "zookeeper.connect") || strstr(name, "_LISTENER_NAME_") != NULL ||
           bitnami_has_variable(name);
}

static enum status read_value_files(struct plan *plan)
{
    for (const char **at = variable_names(plan); *at != NULL; at++) {
        size_t length = strlen(*at);
        size_t stem = length - strlen(FILE_SUFFIX);
        if (length <= strlen(FILE_SUFFIX) || strcmp(*at + stem, FILE_SUFFIX) != 0) {
            continue;
        }
        const char *name = plan_text(plan, "%.*s", (int)stem, *at);
        if (variable(*at) == NULL || !takes_file(plan, name)) {
            continue;
        }
        struct view why = VIEW_NULL;
        enum status status = set_from_file(plan, name, variable(*at), &why);
        if (status != STATUS_OK) {
            log_error(PLAN_LOG, "%s: %.*s", *at, VIEW_PRINT(why));
            return status;
        }
        unsetenv(*at);
    }
    return STATUS_OK;
}

/* The images read these files only for an SSL listener, so a missing one is no error here. */
static void read_secrets(struct plan *plan)
{
    for (size_t i = 0; i < COUNT(secret_paths); i++) {
        const char *file = variable(secret_paths[i].from);
        if (file != NULL) {
            variable_fill(secret_paths[i].to,
                          plan_text(plan, "%s" SECRETS "/%s", plan->root, file));
            unsetenv(secret_paths[i].from);
        }
    }
    for (size_t i = 0; i < COUNT(secret_values); i++) {
        const char *file = variable(secret_values[i].from);
        struct view why = VIEW_NULL;
        if (file == NULL) {
            continue;
        }
        const char *path = plan_text(plan, "%s" SECRETS "/%s", plan->root, file);
        if (set_from_file(plan, secret_values[i].to, path, &why) != STATUS_OK) {
            log_warn(PLAN_LOG, "%s: %.*s", secret_values[i].from, VIEW_PRINT(why));
        }
        unsetenv(secret_values[i].from);
    }
}

/* Runs the variable's value in a shell and removes the variable. *output stays null without it. */
static enum status run_command(struct plan *plan, const char *name, const char **output)
{
    assert(*output == NULL);
    if (variable(name) == NULL) {
        return STATUS_OK;
    }
    char bytes[OUTPUT_MAX_BYTES + 1];
    /* NOLINTNEXTLINE(*-command-processor, *.GenericTaint): the variable is a command by design */
    FILE *shell = popen(variable(name), "re");
    size_t length = shell != NULL ? fread(bytes, 1, sizeof bytes, shell) : 0;
    int ending = shell != NULL ? pclose(shell) : -1;
    struct view text = config_trim((struct view){(const uint8_t *)bytes, length});
    if (length > OUTPUT_MAX_BYTES) {
        log_error(PLAN_LOG, "%s printed more than %d bytes.", name, OUTPUT_MAX_BYTES);
        return STATUS_LIMIT;
    }
    if (ending != 0 || text.length == 0) {
        log_error(PLAN_LOG,
                  "%s must print a value and exit with 0; it printed %zu bytes and "
                  "exited with %d.",
                  name, text.length, WIFEXITED(ending) ? WEXITSTATUS(ending) : -1);
        return STATUS_INVALID;
    }
    *output = plan_text(plan, "%.*s", (int)text.length, (const char *)text.data);
    unsetenv(name);
    return STATUS_OK;
}

/* Replaces _{COMMAND} with the command's output in every KAFKA_ variable. */
static enum status substitute(struct plan *plan, const char *command, const char **output)
{
    enum status status = run_command(plan, command, output);
    if (*output == NULL) {
        return status;
    }
    const char *mark = plan_text(plan, "_{%s}", command);
    for (const char **at = variable_names(plan); *at != NULL; at++) {
        const char *rest = strncmp(*at, "KAFKA_", strlen("KAFKA_")) == 0 ? variable(*at) : NULL;
        if (rest == NULL || strstr(rest, mark) == NULL) {
            continue;
        }
        const char *done = "";
        for (const char *found; (found = strstr(rest, mark)) != NULL; rest = found + strlen(mark)) {
            done = plan_text(plan, "%s%.*s%s", done, (int)(found - rest), rest, *output);
        }
        setenv(*at, plan_text(plan, "%s%s", done, rest), 1);
    }
    return STATUS_OK;
}

static enum status run_commands(struct plan *plan)
{
    const char *host = NULL;
    const char *port = NULL;
    enum status status = substitute(plan, "HOSTNAME_COMMAND", &host);
    status = status == STATUS_OK ? substitute(plan, "PORT_COMMAND", &port) : status;
    if (variable("KAFKA_LISTENERS") == NULL && variable("KAFKA_ADVERTISED_LISTENERS") == NULL) {
        variable_fill("KAFKA_ADVERTISED_HOST_NAME", host);
    }
    for (size_t i = 0; i < COUNT(commands) && status == STATUS_OK; i++) {
        const char *output = NULL;
        bool replaces = strncmp(commands[i].from, "KAFKA_", strlen("KAFKA_")) == 0;
        if (replaces || variable(commands[i].to) == NULL) {
            status = run_command(plan, commands[i].from, &output);
        }
        if (output != NULL) {
            setenv(commands[i].to, output, 1);
        }
    }
    return status;
}

/* Log4j's root logger is "LEVEL" or "LEVEL, appender...". */
static void apply_log_level(struct plan *plan)
{
    static const char *const names[] = {"KAFKA_LOG4J_ROOT_LOGLEVEL", "LOG4J_ROOTLOGGER",
                                        "LOG_LEVEL"};
    for (size_t i = 0; i < COUNT(names); i++) {
        const char *text = variable(names[i]);
        if (text == NULL) {
            continue;
        }
        const char *level = plan_text(plan, "%.*s", (int)strcspn(text, ", "), text);
        level = strcasecmp(level, "all") == 0 ? "trace" : level;
        struct config_value value;
        struct view why = VIEW_NULL;
        /* LOG_LEVEL may come from an env_file that other services share. */
        if (i == 0 || config_value_parse(CONFIG_OTTLA_LOG_LEVEL, view_text(level), &plan->arena,
                                         &value, &why) == STATUS_OK) {
            setenv(names[0], level, 1);
            return;
        }
    }
}

static void apply_aliases(struct plan *plan)
{
    bool has_id = variable("KAFKA_NODE_ID") != NULL || variable("KAFKA_BROKER_ID") != NULL ||
                  variable("KAFKA_CFG_NODE_ID") != NULL || variable("KAFKA_CFG_BROKER_ID") != NULL;
    if (has_id || variable("NODE_ID") != NULL) {
        unsetenv("BROKER_ID");
    }
    if (has_id) {
        unsetenv("NODE_ID");
    }
    for (size_t i = 0; i < COUNT(aliases); i++) {
        variable_fill(aliases[i].to, variable(aliases[i].from));
    }
    for (size_t i = 0; i < COUNT(renames); i++) {
        variable_fill(renames[i].to, variable(renames[i].from));
        unsetenv(renames[i].from);
    }
    const char *role = variable("NODE_ROLE");
    variable_fill("KAFKA_PROCESS_ROLES",
                  role != NULL && strcmp(role, "combined") == 0 ? "broker,controller" : role);
    apply_log_level(plan);
}

enum status variables_normalize(struct plan *plan)
{
    assert(plan != NULL && plan->root != NULL);
    for (size_t i = 0; i < COUNT(unset_when_empty); i++) {
        if (variable(unset_when_empty[i]) == NULL) {
            unsetenv(unset_when_empty[i]);
        }
    }
    enum status status = read_value_files(plan);
    status = status == STATUS_OK ? run_commands(plan) : status;
    if (status == STATUS_OK) {
        read_secrets(plan);
        apply_aliases(plan);
        families_take_variables(plan);
        bitnami_take_variables(plan);
    }
    return status;
}
