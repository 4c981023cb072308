/* Root stays root, with a warning, only where no other user could run the broker: the directory
 * holds root's files, or the container lacks the capabilities to change owner or user. */
#include "cli/container/owner.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "cli/container/volume.h"
#include "io/file_whole.h"

/* The user and group `ottla` of the Dockerfile. */
enum { IMAGE_USER = 999 };

/* A directory that this process creates belongs to the owner of its parent. */
static void create_directory(const char *path)
{
    char *prefix = memory_copy_text(path);
    struct stat parent = {0};
    size_t length = strlen(path);
    for (size_t end = 1; end <= length; end++) {
        if (end < length && path[end] != '/') {
            continue;
        }
        prefix[end] = '\0';
        if (stat(prefix, &parent) != 0 && file_make_path(prefix) == STATUS_OK && geteuid() == 0) {
            int ignored = chown(prefix, parent.st_uid, parent.st_gid); /* reported later */
            (void)ignored;
        }
        prefix[end] = path[end];
    }
    free(prefix);
}

static void hand_over(const char *path)
{
    struct stat info;
    if (stat(path, &info) == 0 && info.st_uid == 0 && volume_is_fresh(path) &&
        chown(path, IMAGE_USER, info.st_gid == 0 ? IMAGE_USER : info.st_gid) != 0) {
        log_warn(PLAN_LOG, "Cannot give %s to uid %d: %s.", path, IMAGE_USER, strerror(errno));
    }
}

static bool can_write(const char *path)
{
    return faccessat(AT_FDCWD, path, R_OK | W_OK | X_OK, AT_EACCESS) == 0;
}

/* Tries the effective ids first, because the real ones cannot be changed back. */
static bool drop_to(const struct stat *owner, const char *path, int open_file)
{
    assert(geteuid() == 0 && owner->st_uid != 0);
    gid_t group = getegid();
    bool works = setegid(owner->st_gid) == 0 && seteuid(owner->st_uid) == 0 && can_write(path);
    int cause = errno;
    if (seteuid(0) != 0 || setegid(group) != 0 || !works) {
        errno = cause;
        return false;
    }
    int ignored = open_file >= 0 ? fchown(open_file, owner->st_uid, owner->st_gid) : 0;
    (void)ignored;
    (void)setgroups(0, NULL); /* denied in some user namespaces, where the groups mean nothing */
    if (setgid(owner->st_gid) != 0 || setuid(owner->st_uid) != 0) {
        return false;
    }
    prctl(PR_SET_DUMPABLE, 1); /* setuid made /proc/self root's */
    assert(getuid() == owner->st_uid && geteuid() == owner->st_uid);
    return true;
}

enum status owner_become(struct plan *plan, const struct config *config, int open_file)
{
    const char *path = plan->data_path;
    uint32_t count = 0;
    const struct view *paths = config_data_directories(config, &count);
    assert(path != NULL && count > 0);
    for (uint32_t i = 0; i < count; i++) {
        const char *one = plan_text(plan, "%.*s", (int)paths[i].length, paths[i].data);
        create_directory(one);
        if (geteuid() == 0) {
            hand_over(one);
        }
    }
    struct stat owner;
    if (stat(path, &owner) != 0) {
        log_error(PLAN_LOG,
                  "Cannot create data directory %s as uid %u. Mount a writable volume "
                  "there.",
                  path, geteuid());
        return STATUS_IO;
    }
    if (geteuid() == 0 && owner.st_uid == 0) {
        log_warn(PLAN_LOG, "Running as root, who owns %s. To run unprivileged: chown -R %d:%d %s",
                 path, IMAGE_USER, IMAGE_USER, path);
    } else if (geteuid() == 0 && !drop_to(&owner, path, open_file)) {
        log_warn(PLAN_LOG,
                 "Running as root: cannot use %s as its owner, uid %u (%s). Start the "
                 "container with that user.",
                 path, owner.st_uid, strerror(errno));
    }
    if (!can_write(path)) {
        log_error(PLAN_LOG,
                  "Cannot write to data directory %s as uid %u: %s. Its owner is uid %u; "
                  "run the container as that user or as root, with the volume writable.",
                  path, geteuid(), strerror(errno), owner.st_uid);
        return STATUS_IO;
    }
    return STATUS_OK;
}
