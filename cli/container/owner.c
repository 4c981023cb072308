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
#include "cli/container/secrets.h"
#include "cli/container/volume.h"
#include "io/file_whole.h"
#include "io/kept_files.h"

/* The user and group `ottla` of the Dockerfile. */
enum { IMAGE_USER = 999 };

/* A directory that root creates belongs to the owner of its parent. The broker may run as another
 * user, who must be able to pass those above the last one. */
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
            if (end < length && stat(prefix, &parent) == 0) {
                chmod(prefix, parent.st_mode | S_IXOTH);
            }
        }
        prefix[end] = path[end];
    }
    free(prefix);
}

/* The owner of the secrets can also read those that replace them. */
static void hand_over(const char *path, uid_t secrets_user)
{
    struct stat info;
    bool is_fresh;
    uid_t user = secrets_user != 0 ? secrets_user : IMAGE_USER;
    if (stat(path, &info) != 0 || (info.st_uid != 0 && info.st_uid != IMAGE_USER) ||
        info.st_uid == user || volume_is_fresh(path, &is_fresh) != STATUS_OK || !is_fresh) {
        return;
    }
    if (chown(path, user, info.st_gid == 0 ? IMAGE_USER : info.st_gid) != 0) {
        log_warn(PLAN_LOG, "Cannot give %s to uid %u: %s.", path, user, strerror(errno));
    }
}

/* Those of --group-add stay. The call is denied in some user namespaces. */
static void drop_root_group(struct plan *plan)
{
    int count = getgroups(0, NULL);
    gid_t *groups = ARRAY_NEW(&plan->arena, count > 0 ? count : 1, gid_t);
    size_t kept = 0;
    count = count > 0 ? getgroups(count, groups) : 0;
    for (int i = 0; i < count; i++) {
        groups[kept] = groups[i];
        kept += groups[i] != 0;
    }
    (void)setgroups(kept, groups);
}

static bool can_write(const char *path)
{
    return faccessat(AT_FDCWD, path, R_OK | W_OK | X_OK, AT_EACCESS) == 0;
}

/* Tries the effective ids first, because the real ones cannot be changed back. */
static bool drop_to(struct plan *plan, const struct stat *owner, struct strings secrets,
                    int open_file)
{
    struct strings unreadable = {0};
    assert(geteuid() == 0 && owner->st_uid != 0);
    gid_t group = getegid();
    drop_root_group(plan);
    bool works =
        setegid(owner->st_gid) == 0 && seteuid(owner->st_uid) == 0 && can_write(plan->data_path);
    int cause = errno;
    EACH(path, secrets) {
        if (faccessat(AT_FDCWD, *path, R_OK, AT_EACCESS) != 0) {
            strings_add(&plan->arena, &unreadable, *path);
        }
    }
    if (seteuid(0) != 0 || setegid(group) != 0 || !works) {
        errno = cause;
        return false;
    }
    int ignored = open_file >= 0 ? fchown(open_file, owner->st_uid, owner->st_gid) : 0;
    (void)ignored;
    secrets_keep(unreadable);
    if (setgid(owner->st_gid) != 0 || setuid(owner->st_uid) != 0) {
        return false;
    }
    prctl(PR_SET_DUMPABLE, 1); /* setuid made /proc/self root's */
    if (getenv("KRB5_CONFIG") != NULL) {
        setenv("KRB5_CONFIG", kept_files_path(getenv("KRB5_CONFIG")), 1);
    }
    assert(getuid() == owner->st_uid && geteuid() == owner->st_uid);
    return true;
}

enum status owner_become(struct plan *plan, const struct config *config, int open_file)
{
    const char *path = plan->data_path;
    uint32_t count = 0;
    const struct view *paths = config_data_directories(config, &count);
    struct strings secrets = geteuid() == 0 ? secrets_find(plan, config) : (struct strings){0};
    assert(path != NULL && count > 0);
    uint32_t root_count = 0;
    const struct view *roots = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &root_count);
    for (uint32_t i = 0; i < count + root_count; i++) {
        const struct view name = i < count ? paths[i] : roots[i - count];
        const char *one = plan_text(plan, "%.*s", (int)name.length, name.data);
        create_directory(one);
        if (geteuid() == 0) {
            hand_over(one, secrets_owner(secrets));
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
    } else if (geteuid() == 0 && !drop_to(plan, &owner, secrets, open_file)) {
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
