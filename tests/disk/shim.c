/* A library to preload into a broker: its writes or reads fail, or take their time, while a trigger
 * file exists.
 *
 * DISK_FAULT names the trigger file. Its first word says how: EIO, ENOSPC or EROFS; a second word
 * "sync" lets writes pass and fails fsync and fdatasync only, "read" fails reads only, "send" only
 * those by sendfile; then a third word may be a part of the paths that are meant. "DELAY 500":
 * every write takes so many milliseconds; "STALL": none ends before the file is changed. Sockets
 * and logs are left alone: only calls on files whose path begins with DISK_FAULT_UNDER fail. Built
 * by the tests.
 *
 * "HOLD read" and "HOLD rename": blocking reads of .log files, or renames of deleted partitions, do
 * not return before the trigger changes; the file TRIGGER.held shows that one waits. "EMFILE open":
 * opening fails, with a third word as above. "SECTORS told" and "SECTORS untold": direct I/O needs
 * 16 KiB alignment, and statx does or does not report that. "EIO writeback": only sync_file_range
 * fails, with a third word as above. "EIO syncfs", "STALL syncfs": only that call does.
 * "HOLD write" and "HOLD sync":
 * writes or syncs of .log files wait like those reads. "KILL 7": the process is killed at its
 * seventh sync from now on. "HOLD history": the replacement of metadata.history waits.
 * "STALL on PART": only writes and syncs of paths with that part stall. "HOLD checkpoint": opening
 * a checkpoint waits, as a shard does for each new partition group. "SLOW checkpoint": it takes
 * 20 ms. "EMFILE list": as "EMFILE open", and listings fail too. "TRACE": nothing fails, and the
 * file TRIGGER.trace gets a line with the kind and path of each open, write, writeback and sync.
 *
 * "HOLD partition" and "SLOW partition" do the same to the listing of a partition's directory,
 * which a start makes for each replica. "HOLD mark": the removal of .incomplete waits.
 * "HOLD truncate": a log writer's truncation of a .log file waits.
 *
 * With DISK_SYNC_MS, each sync of any file takes that much longer, whatever the trigger says.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum what { WRITES, SYNCS, READS, SENDS, WRITEBACKS, SYNCFS };
enum { LARGE_SECTOR = 16384 };

struct trigger {
    int words;     /* 0: there is none */
    char name[16];
    char only[16];
    char part[64];
};

static struct trigger read_trigger(void)
{
    struct trigger trigger = {0};
    const char *path = getenv("DISK_FAULT");
    FILE *file = path == NULL ? NULL : fopen(path, "r");
    if (file != NULL) {
        trigger.words = fscanf(file, "%15s %15s %63s", trigger.name, trigger.only, trigger.part);
        fclose(file);
    }
    return trigger;
}

/* Reads never wait, and fail only when they are meant. */
static int is_meant(const struct trigger *trigger, enum what what)
{
    if (strcmp(trigger->name, "HOLD") == 0 || strcmp(trigger->name, "EMFILE") == 0
        || strcmp(trigger->name, "SECTORS") == 0) {
        return 0;
    }
    if (strcmp(trigger->only, "writeback") == 0) {
        return what == WRITEBACKS;
    }
    if (strcmp(trigger->only, "syncfs") == 0) {
        return what == SYNCFS;
    }
    int reads = strcmp(trigger->only, "read") == 0;
    int sends = strcmp(trigger->only, "send") == 0;
    switch (what) {
    case READS:
        return reads;
    case SENDS:
        return reads || sends;
    case WRITES:
        return !reads && !sends && strcmp(trigger->only, "sync") != 0;
    case SYNCS:
    case WRITEBACKS:
    case SYNCFS:
        return !reads && !sends;
    }
    return 0;
}

static void trace(const char *kind, const char *path)
{
    char name[4096];
    snprintf(name, sizeof name, "%s.trace", getenv("DISK_FAULT"));
    FILE *file = fopen(name, "a");
    fprintf(file, "%s %s\n", kind, path);
    fclose(file);
}

static int fault_of(enum what what, const char *path)
{
    struct trigger trigger = read_trigger();
    if (strcmp(trigger.name, "TRACE") == 0) {
        static const char *const kinds[] = {"write", "sync", "read", "send", "writeback", "syncfs"};
        trace(kinds[what], path);
        return 0;
    }
    int waits = strcmp(trigger.only, "syncfs") == 0 ? what == SYNCFS
                                                    : what == WRITES || what == SYNCS;
    if (strcmp(trigger.name, "KILL") == 0) {
        static _Atomic int syncs;
        return what == SYNCS && ++syncs == atoi(trigger.only) ? raise(SIGKILL) : 0;
    }
    if (strcmp(trigger.name, "SLOW") == 0) {
        return 0;
    }
    if (strcmp(trigger.name, "DELAY") == 0) {
        usleep(waits ? (useconds_t)atoi(trigger.only) * 1000 : 0);
        return 0;
    }
    while (waits && strcmp(trigger.name, "STALL") == 0 && strstr(path, trigger.part) != NULL) {
        usleep(5000);
        trigger = read_trigger();
    }
    if (trigger.words < 1 || !is_meant(&trigger, what) || strstr(path, trigger.part) == NULL) {
        return 0;
    }
    return strcmp(trigger.name, "ENOSPC") == 0  ? ENOSPC
           : strcmp(trigger.name, "EROFS") == 0 ? EROFS
                                                : EIO;
}

static int is_under(const char *path)
{
    const char *under = getenv("DISK_FAULT_UNDER");
    return under != NULL && strncmp(path, under, strlen(under)) == 0;
}

static int is_set(const char *name, const char *only)
{
    struct trigger trigger = read_trigger();
    return strcmp(trigger.name, name) == 0 && (only == NULL || strcmp(trigger.only, only) == 0);
}

static void hold(const char *only)
{
    char mark[4096];
    if (is_set("HOLD", only)) {
        snprintf(mark, sizeof mark, "%s.held", getenv("DISK_FAULT"));
        close(creat(mark, 0644));
    }
    while (is_set("HOLD", only)) {
        usleep(5000);
    }
}

static void hold_or_slow(const char *only)
{
    hold(only);
    if (is_set("SLOW", only)) {
        usleep(20000);
    }
}

static int is_misaligned(int fd, off64_t at, size_t count)
{
    int misaligned = (fcntl(fd, F_GETFL) & O_DIRECT) != 0 && is_set("SECTORS", NULL)
        && (at % LARGE_SECTOR != 0 || count % LARGE_SECTOR != 0);
    errno = misaligned ? EINVAL : errno;
    return misaligned;
}

static int is_sync(int fd, enum what what)
{
    return what == SYNCS || what == SYNCFS || (what == WRITES && (fcntl(fd, F_GETFL) & O_DSYNC));
}

static int fails(int fd, enum what what)
{
    int saved = errno;
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t length = readlink(link, path, sizeof path - 1);
    int fault = 0;
    const char *sync_ms = getenv("DISK_SYNC_MS");
    if (sync_ms != NULL && is_sync(fd, what)) {
        usleep((useconds_t)atoi(sync_ms) * 1000);
    }
    if (length > 0) {
        path[length] = '\0';
        fault = is_under(path) ? fault_of(what, path) : 0;
    }
    errno = fault != 0 ? fault : saved;
    return fault != 0;
}

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
#define SHIM(type, name, what, parameters, arguments) \
    type name parameters { return fails(fd, what) ? -1 : REAL(name) arguments; }

SHIM(ssize_t, write, WRITES, (int fd, const void *data, size_t count), (fd, data, count))
SHIM(ssize_t, sendfile, SENDS, (int to, int fd, off_t *at, size_t count), (to, fd, at, count))
SHIM(ssize_t, sendfile64, SENDS, (int to, int fd, off64_t *at, size_t count), (to, fd, at, count))
SHIM(int, fsync, SYNCS, (int fd), (fd))
SHIM(int, syncfs, SYNCFS, (int fd), (fd))
SHIM(int, sync_file_range, WRITEBACKS, (int fd, off64_t at, off64_t length, unsigned flags),
     (fd, at, length, flags))
SHIM(int, fallocate64, WRITES, (int fd, int mode, off64_t at, off64_t length),
     (fd, mode, at, length))

static int is_log(int fd)
{
    char link[64], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && is_under(path) && strstr(path, ".log");
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t at)
{
    if (is_log(fd)) {
        hold("write");
    }
    int rejected = fails(fd, WRITES) || is_misaligned(fd, at, parts[0].iov_len);
    return rejected ? -1 : REAL(pwritev64)(fd, parts, count, at);
}

int ftruncate64(int fd, off64_t size)
{
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    if (is_log(fd) && strcmp(thread, "log-writer") == 0) {
        hold("truncate");
    }
    return fails(fd, WRITES) ? -1 : REAL(ftruncate64)(fd, size);
}

int fdatasync(int fd)
{
    if (is_log(fd)) {
        hold("sync");
    }
    return fails(fd, SYNCS) ? -1 : REAL(fdatasync)(fd);
}

/* RWF_NOWAIT starts a readahead, and would succeed if that finished at once. */
ssize_t preadv64v2(int fd, const struct iovec *parts, int count, off64_t at, int flags)
{
    if ((flags & RWF_NOWAIT) != 0 && is_set("HOLD", "read") && is_log(fd)) {
        errno = EAGAIN;
        return -1;
    }
    return fails(fd, READS) ? -1 : REAL(preadv64v2)(fd, parts, count, at, flags);
}

ssize_t pread64(int fd, void *data, size_t count, off64_t at)
{
    if (is_log(fd)) {
        hold("read");
    }
    int rejected = fails(fd, READS) || is_misaligned(fd, at, count);
    return rejected ? -1 : REAL(pread64)(fd, data, count, at);
}

int statx(int fd, const char *path, int flags, unsigned mask, struct statx *info)
{
    int result = REAL(statx)(fd, path, flags, mask, info);
    if (result == 0 && is_set("SECTORS", "told")) {
        info->stx_mask |= STATX_DIOALIGN;
        info->stx_dio_mem_align = 512;
        info->stx_dio_offset_align = LARGE_SECTOR;
    }
    return result;
}

int rename(const char *from, const char *to)
{
    if (is_under(to) && strstr(to, "-delete") != NULL) {
        hold("rename");
    }
    if (is_under(to) && strstr(to, "/metadata.history") != NULL) {
        hold("history");
    }
    return REAL(rename)(from, to);
}

int remove(const char *path)
{
    if (is_under(path) && strstr(path, "/.incomplete") != NULL) {
        hold("mark");
    }
    return REAL(remove)(path);
}

int open64(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    mode_t mode = flags & (O_CREAT | O_TMPFILE) ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    int is_traced = is_under(path) && is_set("TRACE", NULL);
    if (is_traced) {
        trace("open", path);
    }
    int fault = (flags & O_CREAT) != 0 && is_under(path) && !is_traced ? fault_of(WRITES, path) : 0;
    if (is_under(path) && strstr(path, "/checkpoint") != NULL) {
        hold_or_slow("checkpoint");
    }
    if (is_under(path) && is_set("EMFILE", NULL) && strstr(path, read_trigger().part) != NULL) {
        fault = EMFILE;
    }
    if (fault != 0) {
        errno = fault;
        return -1;
    }
    return REAL(open64)(path, flags, mode);
}

DIR *opendir(const char *path)
{
    if (is_under(path) && strchr(strrchr(path, '/'), '-') != NULL) {
        hold_or_slow("partition");
    }
    if (is_under(path) && is_set("EMFILE", "list") && strstr(path, read_trigger().part) != NULL) {
        errno = EMFILE;
        return NULL;
    }
    return REAL(opendir)(path);
}
