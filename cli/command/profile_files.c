/* A profile's file also works as --command-config of Kafka's tools. */
#include "cli/command/profile_files.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/file.h"
#include "io/file_whole.h"
#include "security/oauth/saved_login.h"

#define SUFFIX ".properties"

enum { NAME_MAX_BYTES = 64, HOME_MAX_BYTES = 700 };

/* Null if the environment names no usable home. */
static const char *directory(struct arena *arena)
{
    const char *config = getenv("XDG_CONFIG_HOME");
    bool has_config = config != NULL && config[0] == '/';
    const char *home = has_config ? config : getenv("HOME");
    return home != NULL && home[0] == '/' && strlen(home) <= HOME_MAX_BYTES
               ? text_format(arena, "%s%s/ottla/profiles", home, has_config ? "" : "/.config")
               : NULL;
}

static bool is_name(const char *name)
{
    size_t length =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return length > 0 && length <= NAME_MAX_BYTES && name[length] == '\0' && name[0] != '.';
}

/* "" if the file is no profile's. */
static const char *name_of_file(struct arena *arena, const char *file)
{
    const char *dot = strrchr(file, '.');
    const char *name = dot != NULL && strcmp(dot, SUFFIX) == 0
                           ? text_format(arena, "%.*s", (int)(dot - file), file)
                           : "";
    return is_name(name) ? name : "";
}

static const char *path_of(struct arena *arena, const char *name, bool must_exist)
{
    const char *folder = directory(arena);
    assert(name != NULL);
    if (folder == NULL || !is_name(name)) {
        command_error("%s", folder == NULL
                                ? "Profiles need HOME or XDG_CONFIG_HOME, as an absolute path."
                                : "A profile's name has up to 64 letters, digits, hyphens, "
                                  "underscores and periods, and no period first.");
        return NULL;
    }
    const char *path = text_format(arena, "%s/%s" SUFFIX, folder, name);
    if (must_exist && access(path, F_OK) != 0 && errno == ENOENT) {
        command_error("Profile %s does not exist. See: ottla profile list", name);
        return NULL;
    }
    return path;
}

static bool cannot_change(const char *path)
{
    return command_error("Cannot change %s: %s", path, strerror(errno)) == 0;
}

struct listing {
    struct arena *arena;
    struct strings names;
};

static bool add_name(void *context, const char *file, bool is_directory)
{
    struct listing *listing = context;
    const char *name = name_of_file(listing->arena, file);
    if (!is_directory && name[0] != '\0') {
        strings_add(listing->arena, &listing->names, name);
    }
    return true;
}

bool profile_names(struct arena *arena, struct strings *names)
{
    struct listing listing = {arena};
    const char *folder = directory(arena);
    if (folder != NULL && file_list_if_present(folder, add_name, &listing) != STATUS_OK) {
        fprintf(stderr, "ottla: cannot list the profiles in %s\n", folder);
        return false;
    }
    strings_sort_unique(&listing.names);
    *names = listing.names;
    return true;
}

const char *profile_current(struct arena *arena)
{
    char file[NAME_MAX + 1] = "";
    const char *folder = directory(arena);
    return folder != NULL && readlink(text_format(arena, "%s/current", folder), file, NAME_MAX) > 0
               ? name_of_file(arena, file)
               : "";
}

bool profile_use(struct arena *arena, const char *name)
{
    const char *folder = directory(arena);
    if (name != NULL && path_of(arena, name, true) == NULL) {
        return false;
    }
    if (folder == NULL) {
        assert(name == NULL);
        return true;
    }
    const char *link = text_format(arena, "%s/current", folder);
    return ((unlink(link) == 0 || errno == ENOENT) &&
            (name == NULL || symlink(text_format(arena, "%s" SUFFIX, name), link) == 0)) ||
           cannot_change(link);
}

bool profile_load(struct arena *arena, const char *name, struct props *settings)
{
    const char *path = path_of(arena, name, true);
    const char *error = path != NULL ? props_load(arena, path, settings) : NULL;
    return path != NULL && (error == NULL || command_error("%s", error) == 0);
}

bool profile_load_if_present(struct arena *arena, const char *name, struct props *settings)
{
    struct strings names;
    return profile_names(arena, &names) &&
           (!strings_contain(names, name) || profile_load(arena, name, settings));
}

const char *profile_token_path(struct arena *arena, const char *name)
{
    return path_of(arena, name, false) != NULL
               ? text_format(arena, "%s/%s.token", directory(arena), name)
               : NULL;
}

static void append_escaped(struct buffer *out, const char *text, const char *special)
{
    assert(text != NULL);
    for (const char *at = text; *at != '\0'; at++) {
        char escape[sizeof "\\u0000"] = {*at};
        if ((uint8_t)*at < ' ') {
            snprintf(escape, sizeof escape, "\\u%04x", (uint8_t)*at);
        } else if (strchr(special, *at) != NULL || (at == text && *at == ' ')) {
            snprintf(escape, sizeof escape, "\\%c", *at);
        }
        buffer_append(out, escape, strlen(escape));
    }
}

bool profile_save(struct arena *arena, const char *name, struct props settings)
{
    const char *path = path_of(arena, name, false);
    struct buffer text = {0};
    if (path == NULL) {
        return false;
    }
    EACH(setting, settings) {
        if (setting->value != NULL) {
            append_escaped(&text, setting->key, "\\ =:#!");
            buffer_append(&text, "=", 1);
            append_escaped(&text, setting->value, "\\");
            buffer_append(&text, "\n", 1);
        }
    }
    assert(text.length > 0);
    mode_t mask = umask(S_IRWXG | S_IRWXO);
    enum status status = file_make_path(directory(arena));
    status = status == STATUS_OK ? file_replace(path, buffer_view(&text), true) : status;
    umask(mask);
    buffer_free(&text);
    return status == STATUS_OK ||
           command_error("Cannot write %s: %s", path, status_text(status)) == 0;
}

bool profile_delete(struct arena *arena, const char *name)
{
    const char *path = path_of(arena, name, true);
    return path != NULL &&
           ((saved_login_remove(profile_token_path(arena, name)) && unlink(path) == 0) ||
            cannot_change(path)) &&
           (strcmp(profile_current(arena), name) != 0 || profile_use(arena, NULL));
}

bool profile_as_options(struct options *options)
{
    const char *name = options_value(options, "profile");
    struct props settings = {0};
    if (options_has(options, "command-config")) {
        return command_error("--profile cannot be combined with --command-config.") == 0;
    }
    if (!profile_load(options->arena, name, &settings)) {
        return false;
    }
    const char *servers = props_take(&settings, "bootstrap.servers");
    bool has_controllers = options_define(options, "bootstrap-controller") &&
                           options_has(options, "bootstrap-controller");
    if (servers != NULL && !has_controllers && !options_has(options, "bootstrap-server")) {
        options_add(options, "bootstrap-server", servers);
    }
    options_add(options, "command-config", path_of(options->arena, name, false));
    return true;
}

void profile_ignore_registry(struct props *settings)
{
    EACH(setting, *settings) {
        setting->is_used |= text_starts_with(setting->key, "schema.registry.") ||
                            text_starts_with(setting->key, "basic.auth.") ||
                            text_starts_with(setting->key, "bearer.auth.");
    }
}

bool profile_apply(struct command *command, bool has_own_target)
{
    const char *name = options_value(command->options, "profile");
    struct strings pairs = options_values(command->options, "command-property");
    assert(command->client == NULL);
    EACH(pair, pairs) {
        has_own_target |=
            text_starts_with(*pair, "bootstrap.") || text_starts_with(*pair, "schema.registry.url");
    }
    if (name == NULL) {
        name = getenv("OTTLA_PROFILE");
        name = name != NULL && name[0] != '\0' ? name
               : has_own_target                ? ""
                                               : profile_current(command->arena);
        if (name[0] == '\0') {
            return true;
        }
    }
    if (!profile_load(command->arena, name, &command->props)) {
        return false;
    }
    profile_ignore_registry(&command->props);
    return true;
}
