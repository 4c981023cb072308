/* Preloaded into a broker: gives it a simulated disk of its own, and a network with a delay.
 *
 *   PROFILE_DISK="SYNC_US IOPS MB_PER_S KIND"     0 is no limit; KIND is an enum kind
 *   PROFILE_JOURNAL, PROFILE_JOURNAL_DIR          the same for a second disk, and its real path
 *   PROFILE_PORTS=" PORT PORT "                   connections to these go to delay_relay.c
 *
 * A call takes at least as long as the model says; the real disk still does the work. Direct writes
 * reach the device at once. Cached writes reach it with their sync or writeback, or when more than
 * DIRTY_LIMIT_BYTES are dirty. Reads, mapped files and the file system's own journal are free. */
#undef _FILE_OFFSET_BITS
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name)                 \
    static __typeof__(name) *next; \
    next = next != NULL ? next : (__typeof__(name) *)dlsym(RTLD_NEXT, #name)

enum { INODES = 65521, IO_BYTES = 256 * 1024, DIRTY_LIMIT_BYTES = 1 << 30 };
enum { BURST_NS = 10 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };

enum kind { PARALLEL, SERIAL_FLUSHES, ROTATING };

struct disk {
    long sync_ns, io_ns, mb_per_s, kind;
    long iops_free_ns, bandwidth_free_ns, flush_end_ns;
    const long *last_file; /* under the head */
    long dirty[INODES], dirty_bytes;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk data_disk, journal_disk;
static const char *journal_dir;

static void configure_disk(struct disk *disk, char *text)
{
    if (text != NULL) {
        disk->sync_ns = strtol(text, &text, 10) * 1000;
        long iops = strtol(text, &text, 10);
        disk->io_ns = iops > 0 ? SECOND_NS / iops : 0;
        disk->mb_per_s = strtol(text, &text, 10);
        disk->kind = strtol(text, &text, 10);
    }
}

__attribute__((constructor)) static void configure(void)
{
    configure_disk(&data_disk, getenv("PROFILE_DISK"));
    configure_disk(&journal_disk, getenv("PROFILE_JOURNAL"));
    journal_dir = getenv("PROFILE_JOURNAL_DIR");
}

static long max_of(long a, long b)
{
    return a > b ? a : b;
}

static long now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void sleep_until(long time_ns)
{
    const struct timespec until = {time_ns / SECOND_NS, time_ns % SECOND_NS};
    while (time_ns > 0 && clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR) {
    }
}

/* One thing at a time. Each file costs a seek, but a write that follows one to the same file
 * does not, unless it is synced. */
static long rotate(struct disk *disk, const long *file, long transfer_ns, long files, bool flushes)
{
    long seeks = file != NULL && file == disk->last_file ? 0 : files;
    disk->last_file = file;
    disk->bandwidth_free_ns = max_of(disk->bandwidth_free_ns, now_ns()) + transfer_ns +
                              max_of(seeks, flushes ? 1 : 0) * disk->sync_ns;
    return disk->bandwidth_free_ns;
}

/* Both limits are token buckets. Waiting flushes share the next. */
static long queue(struct disk *disk, long transfer_ns, long ios, bool flushes)
{
    long time_ns = now_ns();
    disk->iops_free_ns = max_of(disk->iops_free_ns, time_ns - BURST_NS) + ios * disk->io_ns;
    disk->bandwidth_free_ns = max_of(disk->bandwidth_free_ns, time_ns - BURST_NS) + transfer_ns;
    time_ns = max_of(time_ns, max_of(disk->iops_free_ns, disk->bandwidth_free_ns));
    if (disk->kind == PARALLEL) {
        return time_ns + disk->sync_ns;
    }
    if (flushes && disk->flush_end_ns - disk->sync_ns < time_ns) {
        disk->flush_end_ns = max_of(disk->flush_end_ns, time_ns) + disk->sync_ns;
    }
    return flushes ? disk->flush_end_ns : time_ns;
}

/* When the device has the bytes. `file` is null if they are of several. */
static long submit(struct disk *disk, const long *file, long bytes, long files, bool flushes)
{
    long transfer_ns = disk->mb_per_s > 0 ? bytes * 1000 / disk->mb_per_s : 0;
    pthread_mutex_lock(&lock);
    long time_ns = disk->kind == ROTATING
                       ? rotate(disk, file, transfer_ns, files, flushes)
                       : queue(disk, transfer_ns, files + bytes / IO_BYTES, flushes);
    pthread_mutex_unlock(&lock);
    return time_ns;
}

static struct disk *disk_of(int fd)
{
    char link[sizeof "/proc/self/fd/2147483647"];
    char path[PATH_MAX];
    if (journal_dir == NULL) {
        return &data_disk;
    }
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    size_t length = strlen(journal_dir);
    bool is_journal = readlink(link, path, sizeof path) >= (ssize_t)length &&
                      memcmp(path, journal_dir, length) == 0;
    return is_journal ? &journal_disk : &data_disk;
}

/* Null for sockets and pipes, and on a disk that is not simulated. */
static long *dirty_of(int fd, struct disk **disk)
{
    struct stat info;
    if (data_disk.sync_ns + journal_disk.sync_ns == 0 || fstat(fd, &info) != 0 ||
        !(S_ISREG(info.st_mode) || S_ISDIR(info.st_mode))) {
        return NULL;
    }
    *disk = disk_of(fd);
    return (*disk)->sync_ns > 0 ? &(*disk)->dirty[info.st_ino % INODES] : NULL;
}

/* Returns the change that was possible. */
static long add_dirty(struct disk *disk, long *bytes, long change)
{
    pthread_mutex_lock(&lock);
    change = disk->dirty_bytes + change > DIRTY_LIMIT_BYTES ? 0 : max_of(change, -*bytes);
    *bytes += change;
    disk->dirty_bytes += change;
    pthread_mutex_unlock(&lock);
    return change;
}

static long begin_write(int fd, size_t length)
{
    struct disk *disk = NULL;
    long *bytes = dirty_of(fd, &disk);
    int flags = bytes != NULL ? fcntl(fd, F_GETFL) : 0;
    if (bytes != NULL && (flags & (O_DSYNC | O_DIRECT)) != 0) {
        return submit(disk, bytes, (long)length, 1, (flags & O_DSYNC) != 0);
    }
    bool is_throttled = bytes != NULL && add_dirty(disk, bytes, (long)length) == 0;
    return is_throttled ? submit(disk, bytes, (long)length, 0, false) - disk->sync_ns : 0;
}

static long begin_sync(int fd, long max_bytes, bool flushes)
{
    struct disk *disk = NULL;
    long *bytes = dirty_of(fd, &disk);
    return bytes != NULL ? submit(disk, bytes, -add_dirty(disk, bytes, -max_bytes), 1, flushes) : 0;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's functions */
ssize_t write(int fd, const void *bytes, size_t length)
{
    NEXT(write);
    long end_ns = length > sizeof(long) ? begin_write(fd, length) : 0; /* not for an eventfd */
    ssize_t result = next(fd, bytes, length);
    sleep_until(end_ns);
    return result;
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t position)
{
    NEXT(pwritev64);
    size_t length = 0;
    for (int i = 0; i < count; i++) {
        length += parts[i].iov_len;
    }
    long end_ns = begin_write(fd, length);
    ssize_t result = next(fd, parts, count, position);
    sleep_until(end_ns);
    return result;
}

static int sync_with(int (*call)(int), int fd, long end_ns)
{
    int result = call(fd);
    sleep_until(end_ns);
    return result;
}

int fsync(int fd)
{
    NEXT(fsync);
    return sync_with(next, fd, begin_sync(fd, DIRTY_LIMIT_BYTES, true));
}

int fdatasync(int fd)
{
    NEXT(fdatasync);
    return sync_with(next, fd, begin_sync(fd, DIRTY_LIMIT_BYTES, true));
}

int syncfs(int fd)
{
    NEXT(syncfs);
    struct disk *disk = disk_of(fd);
    long files = 0;
    pthread_mutex_lock(&lock);
    long bytes = disk->dirty_bytes;
    for (int i = 0; i < INODES; i++) {
        files += disk->dirty[i] > 0 ? 1 : 0;
        disk->dirty[i] = 0;
    }
    disk->dirty_bytes = 0;
    pthread_mutex_unlock(&lock);
    return sync_with(next, fd, submit(disk, NULL, bytes, files, true));
}

int sync_file_range(int fd, off64_t position, off64_t length, unsigned flags)
{
    NEXT(sync_file_range);
    long end_ns = begin_sync(fd, length, false);
    int result = next(fd, position, length, flags);
    sleep_until((flags & SYNC_FILE_RANGE_WAIT_AFTER) != 0 ? end_ns : 0);
    return result;
}

/* The relay has the same ports on 127.0.0.2. Java maps IPv4 addresses into IPv6. */
int connect(int fd, __CONST_SOCKADDR_ARG to, socklen_t length)
{
    NEXT(connect);
    static const unsigned char loopback[] = {127, 0, 0, 1};
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } copy = {0};
    char port[sizeof " 65535 "];
    const char *ports = getenv("PROFILE_PORTS");
    if (ports == NULL || length > sizeof copy) {
        return next(fd, to, length);
    }
    memcpy(&copy, to.__sockaddr__, length);
    unsigned char *host = copy.any.sa_family == AF_INET ? (unsigned char *)&copy.v4.sin_addr
                                                        : copy.v6.sin6_addr.s6_addr + 12;
    snprintf(port, sizeof port, " %u ", ntohs(copy.v4.sin_port));
    if (memcmp(host, loopback, sizeof loopback) == 0 && strstr(ports, port) != NULL) {
        host[3] = 2;
    }
    return next(fd, &copy.any, length);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
