/* The keys become --override arguments of `ottla server`, within this process. */
#include "cli/redpanda/start.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/quorum/early_question.h"
#include "cli/container/early_users.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "cli/node_command.h"
#include "cli/redpanda/broker_keys.h"
#include "cli/redpanda/start_flags.h"
#include "cli/redpanda/yaml_props.h"
#include "io/config_file.h"

#define LOG "redpanda"
#define SERVER_SUFFIX ".rpk"
#define SECURED " secured"

static const char *add_file(struct arena *arena, const char *path, const char *root,
                            struct props *props)
{
    const char *text = NULL;
    if (config_file_is_absent(path)) {
        return NULL;
    }
    const char *error = props_read_text(arena, path, &text);
    error = error != NULL ? error : yaml_props_add(arena, root, text, props);
    return error != NULL ? text_format(arena, "%s: %s", path, error) : NULL;
}

/* The cluster's properties are in .bootstrap.yaml, beside the node's file. */
static const char *read_files(struct arena *arena, struct props *flags, struct props *props)
{
    const char *root = variable_image_root();
    const char *path = props_take(flags, "config");
    if (path == NULL) {
        path = text_format(arena, "%s/etc/redpanda/redpanda.yaml", root != NULL ? root : "");
    }
    const char *slash = strrchr(path, '/');
    const char *bootstrap = text_format(arena, "%.*s.bootstrap.yaml",
                                        slash != NULL ? (int)(slash - path) + 1 : 0, path);
    const char *error = add_file(arena, bootstrap, "redpanda", props);
    return error != NULL ? error : add_file(arena, path, "", props);
}

static void log_unused(struct arena *arena, struct props flags, struct props props)
{
    struct strings names = {0};
    EACH(flag, flags) {
        if (!flag->is_used) {
            strings_add(arena, &names,
                        flag->key[0] == ' ' ? flag->key + 1
                                            : text_format(arena, "--%s", flag->key));
        }
    }
    EACH(prop, props) {
        if (!prop->is_used) {
            strings_add(arena, &names, prop->key);
        }
    }
    if (names.count > 0) {
        log_info(LOG, "Ignoring these settings of Redpanda: %s", strings_join(arena, names, ", "));
    }
}

static void publish_server(const struct broker_keys *derived)
{
    char path[PATH_MAX];
    health_state_path(variable_image_root(), SERVER_SUFFIX, path);
    unlink(path);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (file < 0 ||
        dprintf(file, "%s%s", derived->local_server, derived->is_local_open ? "" : SECURED) < 0) {
        log_warn(LOG, "Cannot write %s, so rpk in this container needs --brokers.", path);
    }
    if (file >= 0) {
        close(file);
    }
}

const char *redpanda_local_server(struct arena *arena, bool *is_open)
{
    char path[PATH_MAX];
    const char *text = NULL;
    if (variable_image_root() == NULL) {
        return NULL;
    }
    health_state_path(variable_image_root(), SERVER_SUFFIX, path);
    if (props_read_text(arena, path, &text) != NULL || text[0] == '\0') {
        return NULL;
    }
    *is_open = strstr(text, SECURED) == NULL;
    return text_format(arena, "%.*s", (int)strcspn(text, " "), text);
}

/* The first seed must not create a cluster again after it has lost its volume. A seed that still
 * looks for the cluster accepts connections but does not respond. */
static void join_running_seeds(struct arena *arena, struct broker_keys *derived)
{
    EACH(seed, derived->other_seeds) {
        struct early_target target = {0};
        struct buffer response = {0};
        struct view body;
        bool runs = host_port_parse(view_text(*seed), &target.host, &target.port) &&
                    early_question_cluster(&target, &response, &body);
        buffer_free(&response);
        if (runs) {
            props_set(arena, &derived->keys, "controller.quorum.bootstrap.servers",
                      strings_join(arena, derived->other_seeds, ","));
            return;
        }
    }
}

static void prepare_container(struct arena *arena, struct broker_keys *derived)
{
    publish_server(derived);
    join_running_seeds(arena, derived);
    if (derived->user != NULL && !early_users_add(derived->user)) {
        log_warn(LOG, "Cannot create the user of RP_BOOTSTRAP_USER: /dev/shm is not writable.");
    }
    if (derived->has_login && derived->user == NULL) {
        log_warn(LOG, "Only a client that has logged in can create users here. Set "
                      "RP_BOOTSTRAP_USER=NAME:PASSWORD for the first one.");
    }
}

static int run_server(struct arena *arena, const struct props *keys, bool prints)
{
    char **words = ARRAY_NEW(arena, 2 * keys->count + 4, char *);
    int count = 0;
    words[count++] = text_mutable(arena, "ottla");
    words[count++] = text_mutable(arena, "server");
    EACH(key, *keys) {
        words[count++] = text_mutable(arena, "--override");
        words[count++] = text_mutable(arena, text_format(arena, "%s=%s", key->key, key->value));
    }
    if (prints) {
        words[count++] = text_mutable(arena, "--print-settings");
    }
    return node_command_main(count, words, NULL);
}

int redpanda_start(struct arena *arena, struct strings words)
{
    struct props flags = {0};
    struct props props = {0};
    struct broker_keys derived;
    const char *error = start_flags_parse(arena, words, &flags);
    error = error != NULL ? error : read_files(arena, &flags, &props);
    error = error != NULL ? error : start_flags_apply(arena, &flags, &props);
    error = error != NULL
                ? error
                : broker_keys_derive(arena, &props, variable("RP_BOOTSTRAP_USER"), &derived);
    if (error != NULL) {
        log_error(LOG, "Cannot start from Redpanda's settings: %s.", error);
        return 1;
    }
    const char *level = props_take(&flags, "default-log-level");
    if (level != NULL) {
        /* Redpanda's quick start asks for debug, which logs every request here. */
        props_set(arena, &derived.keys, "ottla.log.level",
                  strcmp(level, "debug") == 0 ? "info" : level);
    }
    bool prints = props_take(&flags, "print-settings") != NULL;
    log_unused(arena, flags, props);
    if (!prints && variable_image_root() != NULL) {
        prepare_container(arena, &derived);
    }
    setenv(VARIABLE_READY_TEXT, "Successfully started Redpanda!", 1);
    return run_server(arena, &derived.keys, prints);
}
