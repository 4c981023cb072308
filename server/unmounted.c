/* Compares /etc/fstab with the mount table. The innermost mount point above a path decides. */
#include "server/unmounted.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/config.h"
#include "storage/log_dir.h"

/* Each bounds a loop in the machine's set-up. */
enum { MAX_LINKS = 40, MAX_BINDS = 8 };

/* The innermost entry of a mount table that contains a path. */
struct mount_entry {
    char point[PATH_MAX];       /* empty: there is none but the root */
    char bind_source[PATH_MAX]; /* empty: it is no bind mount */
};

/* Appends a name to a path without links. The root is the empty path. */
static void descend(char path[PATH_MAX], const char *name, size_t length)
{
    size_t end = strlen(path);
    if (length == 2 && strncmp(name, "..", 2) == 0) {
        *(end > 0 ? strrchr(path, '/') : path) = '\0';
    } else if (length > 1 || (length == 1 && name[0] != '.')) {
        snprintf(path + end, PATH_MAX - end, "/%.*s", (int)length, name);
    }
}

/* Follows `path` from the directory `real`. Unlike realpath(3), it passes names that do not exist,
 * because a link may lead into the missing disk. */
static void follow(char real[PATH_MAX], const char *path, int *links)
{
    char target[PATH_MAX];
    if (path[0] == '/') {
        real[0] = '\0';
    }
    while (*path != '\0') {
        size_t length = strcspn(path, "/");
        descend(real, path, length);
        path += length + (path[length] == '/');
        ssize_t count = *links < MAX_LINKS ? readlink(real, target, sizeof target - 1) : -1;
        if (count > 0) {
            target[count] = '\0';
            ++*links;
            descend(real, "..", 2);
            follow(real, target, links);
        }
    }
}

static void resolve(const char *path, char real[PATH_MAX])
{
    if (getcwd(real, PATH_MAX) == NULL || real[0] != '/' || real[1] == '\0') {
        real[0] = '\0';
    }
    follow(real, path, &(int){0});
}

/* The kernel's table has no links, and a look at its mount points could hang on a dead server. */
static void find_entry(const char *table, bool has_links, const char *real,
                       struct mount_entry *found)
{
    char line[4 * PATH_MAX];
    char resolved[PATH_MAX];
    struct mntent entry;
    FILE *file = setmntent(table, "re");
    *found = (struct mount_entry){};
    while (file != NULL && getmntent_r(file, &entry, line, sizeof line) != NULL) {
        if (entry.mnt_dir[0] != '/' || strcmp(entry.mnt_type, MNTTYPE_SWAP) == 0 ||
            strcmp(entry.mnt_type, MNTTYPE_IGNORE) == 0) {
            continue;
        }
        if (has_links) {
            resolve(entry.mnt_dir, resolved);
        }
        const char *point = has_links ? resolved : entry.mnt_dir;
        size_t length = strlen(point);
        if (length > strlen(found->point) && strncmp(real, point, length) == 0 &&
            (real[length] == '/' || real[length] == '\0')) {
            bool binds = hasmntopt(&entry, "bind") != NULL || hasmntopt(&entry, "rbind") != NULL;
            snprintf(found->point, PATH_MAX, "%s", point);
            snprintf(found->bind_source, PATH_MAX, "%s", binds ? entry.mnt_fsname : "");
        }
    }
    if (file != NULL) {
        endmntent(file);
    }
}

/* A bind mount also succeeds while the disk of its source is missing. */
static bool find_unmounted(const char *path, struct mount_entry *listed)
{
    char real[PATH_MAX];
    struct mount_entry mounted;
    resolve(path, real);
    for (int i = 0; i < MAX_BINDS; i++) {
        find_entry("/etc/fstab", true, real, listed);
        find_entry("/proc/self/mounts", false, real, &mounted);
        if (strlen(listed->point) > strlen(mounted.point)) {
            return true;
        }
        if (listed->bind_source[0] == '\0' || strcmp(listed->point, mounted.point) != 0) {
            return false;
        }
        resolve(listed->bind_source, real);
    }
    return false;
}

bool unmounted_check(const char *path)
{
    struct log_dir_state state;
    struct mount_entry listed;
    /* Opening the directory reports an error. */
    if (log_dir_inspect(path, &state) != STATUS_OK || state.is_formatted ||
        !find_unmounted(path, &listed)) {
        return true;
    }
    log_error("storage",
              "Not formatting the data directory %s, because %s is in /etc/fstab but is not "
              "mounted. Mount it, or remove it from /etc/fstab.",
              path, listed.point);
    return false;
}

bool unmounted_check_all(const struct config *config)
{
    uint32_t count = 0;
    bool may_format = true;
    const struct view *paths = config_data_directories(config, &count);
    for (uint32_t i = 0; i < count && may_format; i++) {
        char *path = view_copy_text(paths[i]);
        may_format = unmounted_check(path);
        free(path);
    }
    return may_format;
}
