/* Paths stand in values of their own, in file: URLs and in the options of login modules. */
#include "cli/container/secrets.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "client/util/text.h"
#include "io/config_file.h"
#include "io/java_options.h"
#include "io/kept_files.h"

#define SEPARATORS " \t\r\n\"'=;,"

static void add_path(struct plan *plan, const char *path, struct strings *paths)
{
    struct stat info;
    if (path != NULL && text_starts_with(path, "file:")) {
        path += strlen("file:");
        path += text_starts_with(path, "///") ? 2 : 0;
    }
    if (path != NULL && path[0] == '/' && paths->count < KEPT_FILES_MAX &&
        !strings_contain(*paths, path) && stat(path, &info) == 0 && S_ISREG(info.st_mode)) {
        strings_add(&plan->arena, paths, path);
    }
}

static void add_mentioned(struct plan *plan, struct view view, struct strings *paths)
{
    const char *text = text_trim(&plan->arena, text_of(&plan->arena, view));
    add_path(plan, text, paths);
    for (; *text != '\0'; text += strspn(text, SEPARATORS)) {
        size_t length = strcspn(text, SEPARATORS);
        if (text[0] == '/' || text_starts_with(text, "file:")) {
            add_path(plan, plan_text(plan, "%.*s", (int)length, text), paths);
        }
        text += length;
    }
}

static bool may_name_secret(const char *key)
{
    return strstr(key, "store.location") != NULL || strstr(key, "sasl.") != NULL;
}

struct strings secrets_find(struct plan *plan, const struct config *config)
{
    struct strings paths = {0};
    struct view name;
    struct view value;
    assert(config != NULL);
    for (int key = 0; key < BROKER_CONFIG_COUNT; key++) {
        if (plan_is_given(config, (enum config_key)key) && may_name_secret(config_keys[key].name)) {
            add_mentioned(plan, config_text(config, (enum config_key)key), &paths);
        }
    }
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        if (may_name_secret(text_of(&plan->arena, name))) {
            add_mentioned(plan, value, &paths);
        }
    }
    const struct java_property *options = java_options_read(environ, true, &plan->arena);
    const char *jaas = java_options_jaas_file(options, &plan->arena);
    add_path(plan, jaas, &paths);
    add_path(plan, java_options_path(options, JAVA_TRUST_STORE, &plan->arena), &paths);
    add_path(plan, getenv("KRB5_CONFIG"), &paths);
    if (jaas != NULL && config_file_read(jaas, &plan->arena, &value, &name) == STATUS_OK) {
        add_mentioned(plan, value, &paths);
    }
    return paths;
}

uid_t secrets_owner(struct strings paths)
{
    struct stat info;
    EACH(path, paths) {
        if (stat(*path, &info) == 0 && (info.st_mode & S_IROTH) == 0 && info.st_uid != 0) {
            return info.st_uid;
        }
    }
    return 0;
}

void secrets_keep(struct strings paths)
{
    EACH(path, paths) {
        if (kept_files_add(*path)) {
            log_warn(
                PLAN_LOG,
                "The owner of the data directory, as whom the broker runs, cannot read %s. It was "
                "read once as root, so a change of that file needs a restart.",
                *path);
        }
    }
}
