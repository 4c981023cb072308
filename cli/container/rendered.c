/* Rendered properties files. A comment has a checksum of each setting, which shows the edits. */
#include "cli/container/rendered.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/properties.h"
#include "broker/config/environment.h"
#include "broker/config/syntax/variable_text.h"
#include "broker/config/value.h"
#include "cli/container/variables.h"
#include "cli/container/volume.h"
#include "cli/settings.h"
#include "client/util/props.h"
#include "protocol/crc32c.h"

#define HEADER "# Rendered from the container's variables:"

static const char *const paths[] = {
    "/etc/kafka/kafka.properties", "/opt/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties", "/kafka/config/server.properties"};

static const char *checksum(struct plan *plan, struct prop setting)
{
    const char *line = plan_text(plan, "%s=%s", setting.key, setting.value);
    return plan_text(plan, " %08x", crc32c(view_text(line)));
}

static const char *checksums(struct plan *plan, struct props settings)
{
    struct strings all = {0};
    EACH(setting, settings) {
        if (setting->value[0] != '\0') {
            strings_add(&plan->arena, &all, checksum(plan, *setting));
        }
    }
    return strings_join(&plan->arena, all, "");
}

/* Returns the header's checksums, or null after an error. */
static const char *read_file(struct plan *plan, const char *path, struct props *settings)
{
    const char *text = NULL;
    struct view key;
    struct view value;
    struct properties_reader reader;
    enum status status;
    if (props_read_text(&plan->arena, path, &text) != NULL) {
        return NULL;
    }
    properties_init(&reader, view_text(text));
    while ((status = properties_next(&reader, &plan->arena, &key, &value)) == STATUS_OK) {
        props_set(&plan->arena, settings, text_of(&plan->arena, key), text_of(&plan->arena, value));
    }
    const char *header = strstr(text, HEADER);
    header = header != NULL ? header + strlen(HEADER) : "";
    return status == STATUS_NOT_FOUND
               ? plan_text(plan, "%.*s", (int)strcspn(header, "\r\n"), header)
               : NULL;
}

bool rendered_is_blank(struct plan *plan, const char *path)
{
    struct props settings = {0};
    const char *header = read_file(plan, path, &settings);
    return header != NULL && strcmp(header, checksums(plan, settings)) == 0;
}

/* False if "NAME=VALUE" is no broker setting. */
static bool setting_of(struct plan *plan, const char *assignment, struct prop *setting)
{
    struct view key;
    struct view value;
    struct variable_text text;
    enum config_key known;
    if (environment_key(assignment, &plan->arena, &key, &value) != STATUS_OK ||
        variable_text_read(key, value, &plan->arena, &text) != STATUS_OK) {
        return false;
    }
    *setting =
        (struct prop){text_of(&plan->arena, key), text_of(&plan->arena, config_trim(text.value))};
    return setting->value[0] != '\0' &&
           (config_key_find(CONFIG_SCOPE_BROKER, key, &known) ||
            fnmatch("@(listener.name|zookeeper|confluent).+([-_.a-z0-9])", setting->key,
                    FNM_EXTMATCH) == 0);
}

static int compare_assignments(const void *one, const void *other)
{
    return environment_compare(*(const char *const *)one, *(const char *const *)other);
}

static bool write_file(struct plan *plan, FILE *file, struct props settings)
{
    fprintf(file, HEADER "%s\n", checksums(plan, settings));
    EACH(setting, settings) {
        fprintf(file, "%s=", setting->key);
        settings_print_value(file, setting->value);
    }
    bool is_written = ferror(file) == 0;
    return fclose(file) == 0 && is_written;
}

/* A mounted file is the user's, and must not get the container's secrets. */
void rendered_write(struct plan *plan)
{
    struct strings assignments = {0};
    struct props settings = {0};
    struct mounts mounts = {0};
    for (char **at = environ; *at != NULL; at++) {
        strings_add(&plan->arena, &assignments, *at);
    }
    ARRAY_SORT(assignments, compare_assignments);
    EACH(assignment, assignments) {
        struct prop setting;
        if (setting_of(plan, *assignment, &setting)) {
            props_set(&plan->arena, &settings, setting.key, setting.value);
        }
    }
    volume_read_mounts(plan, &mounts);
    for (size_t i = 0; i < sizeof paths / sizeof *paths && settings.count > 0; i++) {
        const char *path = plan_text(plan, "%s%s", plan->root, paths[i]);
        if (mounts_find(&mounts, path) != NULL || !rendered_is_blank(plan, path)) {
            continue;
        }
        int fd = open(path, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_CLOEXEC);
        FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
        /* A part of the settings would look like an edit. */
        if (file != NULL && !write_file(plan, file, settings)) {
            log_warn(PLAN_LOG, "Cannot write the container's settings to %s.", path);
            unlink(path);
        }
    }
}

void rendered_prefer_edits(struct plan *plan, const char *path)
{
    struct props edited = {0};
    struct strings keys = {0};
    const char *header = read_file(plan, path, &edited);
    const char **names = variable_names(plan);
    /* The second pass finds the other variables of those keys. */
    for (int pass = 0; pass < 2 && header != NULL; pass++) {
        for (const char **name = names; *name != NULL; name++) {
            struct prop setting;
            const char *text = variable(*name);
            if (text == NULL ||
                !setting_of(plan, plan_text(plan, "%s=%s", *name, text), &setting)) {
                continue;
            }
            const char *value = props_take(&edited, setting.key);
            if (strings_contain(keys, setting.key) ||
                (strstr(header, checksum(plan, setting)) != NULL &&
                 (value == NULL || strcmp(value, setting.value) != 0))) {
                log_info(PLAN_LOG, "The edit of %s replaces %s.", path, *name);
                strings_add(&plan->arena, &keys, setting.key);
                unsetenv(*name);
            }
        }
    }
}
