/* A library to preload into a broker: traces its file calls, and fails a chosen one.
 *
 *   SWEEP_UNDER   only paths that start with this count, and the rest of them is their name
 *   SWEEP_TRACE   a file; only while it exists, calls count and are appended to it as "CALL NAME"
 *   SWEEP_FAULT   "CALL NUMBER ERRNO PATTERN": of the calls whose name matches the shell pattern,
 *                 the one with this number fails; 0: all. That creates the file SWEEP_HIT.
 *                 With an ERRNO of -1 the process is killed instead.
 *
 * Listings report no entry types, as on some file systems, so that they need fstatat too. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

static const char *setting(const char *name)
{
    const char *value = getenv(name);
    return value != NULL ? value : "";
}

static bool is_chosen(const char *call, const char *name, int *error)
{
    static _Atomic long count;
    const char *fault = setting("SWEEP_FAULT");
    if (strncmp(fault, call, strlen(call)) != 0 || fault[strlen(call)] != ' ') {
        return false;
    }
    char *rest;
    long number = strtol(fault + strlen(call), &rest, 10);
    int wanted = (int)strtol(rest, &rest, 10);
    if (fnmatch(rest + 1, name, FNM_PATHNAME) != 0 || (++count != number && number != 0)) {
        return false;
    }
    /* A broker that restarts itself counts from 0 again. */
    int hit = REAL(open64)(setting("SWEEP_HIT"), O_CREAT | (number != 0 ? O_EXCL : 0), 0644);
    if (hit >= 0) {
        close(hit);
        *error = wanted;
        if (wanted < 0) {
            raise(SIGKILL);
        }
    }
    return hit >= 0;
}

static bool path_fails(const char *call, const char *path)
{
    const char *under = setting("SWEEP_UNDER");
    int error = errno;
    bool fails = false;
    int trace = strncmp(path, under, strlen(under)) == 0
                    ? REAL(open64)(setting("SWEEP_TRACE"), O_WRONLY | O_APPEND)
                    : -1;
    if (trace >= 0) {
        dprintf(trace, "%s %s\n", call, path + strlen(under));
        close(trace);
        fails = is_chosen(call, path + strlen(under), &error);
    }
    errno = error;
    return fails;
}

static bool descriptor_fails(const char *call, int fd)
{
    char name[64];
    char path[PATH_MAX] = "";
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    return readlink(name, path, sizeof path - 1) > 0 && path_fails(call, path);
}

#define BY_PATH(name, parameters, ...)                                 \
    int name parameters                                                \
    {                                                                  \
        return path_fails(#name, path) ? -1 : REAL(name)(__VA_ARGS__); \
    }
#define BY_FD(type, name, parameters, ...)                                 \
    type name parameters                                                   \
    {                                                                      \
        return descriptor_fails(#name, fd) ? -1 : REAL(name)(__VA_ARGS__); \
    }

BY_PATH(access, (const char *path, int mode), path, mode)
BY_PATH(stat64, (const char *path, struct stat64 *info), path, info)
BY_PATH(lstat64, (const char *path, struct stat64 *info), path, info)
BY_PATH(statfs64, (const char *path, struct statfs64 *info), path, info)
BY_PATH(mkdir, (const char *path, mode_t mode), path, mode)
BY_PATH(link, (const char *path, const char *to), path, to)
BY_PATH(rename, (const char *path, const char *to), path, to)
BY_PATH(remove, (const char *path), path)
BY_FD(int, fstat64, (int fd, struct stat64 *info), fd, info)
BY_FD(int, fstatat64, (int fd, const char *name, struct stat64 *info, int flags), fd, name, info,
      flags)
BY_FD(int, flock, (int fd, int operation), fd, operation)
BY_FD(int, fsync, (int fd), fd)
BY_FD(int, fdatasync, (int fd), fd)
BY_FD(int, syncfs, (int fd), fd)
BY_FD(int, sync_file_range, (int fd, off64_t at, off64_t size, unsigned flags), fd, at, size, flags)
BY_FD(int, ftruncate64, (int fd, off64_t size), fd, size)
BY_FD(int, fallocate64, (int fd, int mode, off64_t at, off64_t size), fd, mode, at, size)
BY_FD(ssize_t, pread64, (int fd, void *data, size_t size, off64_t at), fd, data, size, at)
BY_FD(ssize_t, pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), fd, parts,
      count, at)
BY_FD(ssize_t, preadv64v2, (int fd, const struct iovec *parts, int count, off64_t at, int flags),
      fd, parts, count, at, flags)

/* Free space decides where a replica goes, and a call's path must be the same in every run. Other
 * programs would change it between the readings of two directories. */
int statvfs64(const char *path, struct statvfs64 *info)
{
    if (path_fails("statvfs64", path) || REAL(statvfs64)(path, info) != 0) {
        return -1;
    }
    info->f_bfree = info->f_blocks / 2;
    info->f_bavail = info->f_bfree;
    return 0;
}

int open64(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    return path_fails("open64", path) ? -1 : REAL(open64)(path, flags, mode);
}

FILE *fopen64(const char *path, const char *mode)
{
    return path_fails("fopen64", path) ? NULL : REAL(fopen64)(path, mode);
}

DIR *opendir(const char *path)
{
    return path_fails("opendir", path) ? NULL : REAL(opendir)(path);
}

struct dirent64 *readdir64(DIR *directory)
{
    struct dirent64 *entry =
        descriptor_fails("readdir64", dirfd(directory)) ? NULL : REAL(readdir64)(directory);
    if (entry != NULL) {
        entry->d_type = DT_UNKNOWN;
    }
    return entry;
}
