/* As in rpk, a change rewrites the whole file, without its comments. */
#include "cli/redpanda/config_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/container/variables.h"
#include "cli/redpanda/start_flags.h"
#include "cli/redpanda/yaml_props.h"
#include "io/config_file.h"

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

static const char *path_or_usual(struct arena *arena, const char *path)
{
    const char *root = variable_image_root();
    return path != NULL
               ? path
               : text_format(arena, "%s/etc/redpanda/redpanda.yaml", root != NULL ? root : "");
}

static const char *add_node_file(struct arena *arena, const char *path, struct props *props)
{
    if (config_file_is_absent(path)) { /* the file in Redpanda's image has these sections */
        props_set(arena, props, "schema_registry", "");
        props_set(arena, props, "pandaproxy", "");
    }
    return add_file(arena, path, "", props);
}

const char *redpanda_files_read(struct arena *arena, const char *path, struct props *props)
{
    path = path_or_usual(arena, path);
    const char *slash = strrchr(path, '/');
    const char *bootstrap = text_format(arena, "%.*s.bootstrap.yaml",
                                        slash != NULL ? (int)(slash - path) + 1 : 0, path);
    const char *error = add_file(arena, bootstrap, "redpanda", props);
    return error != NULL ? error : add_node_file(arena, path, props);
}

/* In place, because the file may be a mount. */
static int write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    bool is_written = file != NULL && fputs(text, file) >= 0;
    if (file == NULL || fclose(file) != 0 || !is_written) {
        return command_error("Cannot write %s: %s.", path, strerror(errno));
    }
    return 0;
}

int redpanda_config_set(struct arena *arena, struct strings words)
{
    struct strings parts = {0};
    struct props props = {0};
    const char *path = NULL;
    for (int32_t i = 0; i < words.count; i++) {
        const char *flag = words.items[i];
        const char *value = i + 1 < words.count ? words.items[i + 1] : "";
        if (!text_starts_with(flag, "--")) {
            strings_add(arena, &parts, flag);
            continue;
        }
        i += strcmp(flag, "--") != 0 && !text_cut(arena, flag, '=', &flag, &value);
        path = strcmp(flag, "--config") == 0 ? value : path;
        if (!text_is_listed("--, --config, --format", flag)) {
            return command_error("The flag %s is not supported.", flag);
        }
    }
    const char *setting = strings_join(arena, parts, "=");
    if (parts.count > 2 || strchr(setting, '=') == NULL || setting[0] == '=') {
        return command_error("usage: rpk redpanda config set KEY VALUE [--config FILE]");
    }
    path = path_or_usual(arena, path);
    const char *text = NULL;
    const char *error = add_node_file(arena, path, &props);
    error = error != NULL ? error : start_flags_set(arena, setting, &props);
    error = error != NULL ? error : yaml_props_format(arena, props, &text);
    return error != NULL ? command_error("%s.", error) : write_file(path, text);
}
