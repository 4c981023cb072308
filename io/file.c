/* The kernel's files behind io/file.h. A handle owns one descriptor and remembers its path for
 * log lines. Short writes and interrupts are continued; every other failure becomes a status and
 * one line in the log, but for "not found", which is an answer. */
#include "io/file.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "io/file_watch.h"
#include "io/unsynced.h"

/* A mapping for mincore, which is never read. It is kept, because munmap interrupts other cores. */
struct probe_window {
    uint8_t *pages;
    uint64_t position;
};

struct file {
    atomic_uint references;
    int descriptor;
    bool is_durable; /* each write is a sync */
    size_t direct_unit;
    atomic_size_t *counter; /* may be null */
    struct probe_window *_Atomic window; /* null: none, or a thread is using it */
    char path[];
};

enum { LOAD_CHUNK_BYTES = 128 * 1024, MIN_PAGE_BYTES = 4096 };
enum { WINDOW_BYTES = 8 * 1024 * 1024, MAX_WINDOWS = 4096 /* far below vm.max_map_count */ };

static atomic_int window_count;

/* System calls that may wait for the disk. */
#define WATCHED(path, call) (file_watch_begin(path), file_watch_end(call, false))
#define WATCHED_SYNC(path, call) (file_watch_begin(path), file_watch_end(call, true))

static _Thread_local struct {
    bool (*should_retry)(void *context);
    void *context;
} no_descriptors;

static bool skips_syncs;

void file_skip_syncs(void)
{
    skips_syncs = true;
}

static enum status status_of_errno(int error)
{
    switch (error) {
    case ENOENT:
    case ENOTDIR:
        return STATUS_NOT_FOUND;
    case ENOSPC:
    case EDQUOT:
        return STATUS_NO_SPACE;
    case EROFS:
        return STATUS_READ_ONLY;
    case EMFILE:
    case ENFILE:
        return STATUS_NO_FILES;
    case EWOULDBLOCK:
        return STATUS_BUSY;
    default:
        return STATUS_IO;
    }
}

/* Turns errno into a status, with a line in the log for what is not an ordinary answer. */
static enum status failure(const char *action, const char *path)
{
    int error = errno;
    enum status status = status_of_errno(error);
    if (status != STATUS_NOT_FOUND && status != STATUS_BUSY && status != STATUS_NO_SPACE) {
        log_error("file", "Cannot %s %s: %s.", action, path, strerror(error));
    }
    assert(status != STATUS_OK);
    return status;
}

/* For a call that changes nothing. FUSE and network file systems may fail it with any errno, which
 * a caller could mistake for the end of a log or for invalid content. */
static enum status read_failure(const char *action, const char *path)
{
    log_error("file", "Cannot %s %s: %s.", action, path, strerror(errno));
    return STATUS_IO;
}

/* For an open that changes nothing. */
static enum status lookup_failure(const char *action, const char *path)
{
    enum status status = status_of_errno(errno);
    return status == STATUS_NOT_FOUND || status == STATUS_NO_FILES ? failure(action, path)
                                                                   : read_failure(action, path);
}

/* For a change to an open file, which cannot be missing. */
static enum status write_failure(const char *action, const char *path)
{
    return status_of_errno(errno) == STATUS_NOT_FOUND ? read_failure(action, path)
                                                      : failure(action, path);
}

static enum status sync_failure(const char *action, const char *path)
{
    int error = errno;
    log_error("file", "Cannot %s %s: %s.", action, path, strerror(error));
    return error == EROFS ? STATUS_READ_ONLY : STATUS_IO;
}

static int open_flags(unsigned flags)
{
    int result = O_CLOEXEC;
    result |= (flags & FILE_WRITE) != 0 ? O_RDWR : O_RDONLY;
    result |= (flags & FILE_CREATE) != 0 ? O_CREAT : 0;
    result |= (flags & FILE_EMPTY) != 0 ? O_TRUNC : 0;
    result |= (flags & FILE_DIRECT) != 0 ? O_DIRECT : 0;
    result |= (flags & FILE_DURABLE) != 0 ? O_DSYNC : 0;
    return skips_syncs ? result & ~(O_DIRECT | O_DSYNC) : result;
}

/* STATX_DIOALIGN and its fields, so that a build with older headers still asks a newer kernel. */
enum { DIRECT_ALIGNMENT_MASK = 0x2000, DIRECT_ALIGNMENT_AT = 0x98 };
#ifdef STATX_DIOALIGN
_Static_assert(STATX_DIOALIGN == DIRECT_ALIGNMENT_MASK
               && offsetof(struct statx, stx_dio_mem_align) == DIRECT_ALIGNMENT_AT, "Linux's ABI");
#endif

/* The alignment of direct I/O, which Linux reports since 6.1; 0 if FILE_ALIGNMENT is too small. */
static size_t ask_direct_unit(int descriptor)
{
    struct statx info;
    struct { uint32_t memory, offset; } alignment = {0};
    if (statx(descriptor, "", AT_EMPTY_PATH, DIRECT_ALIGNMENT_MASK, &info) == 0
        && (info.stx_mask & DIRECT_ALIGNMENT_MASK) != 0) {
        memcpy(&alignment, (char *)&info + DIRECT_ALIGNMENT_AT, sizeof alignment);
    }
    unsigned unit = FILE_ALIGNMENT;
    if (alignment.memory > 0) {
        unit = alignment.memory > alignment.offset ? alignment.memory : alignment.offset;
    }
    return FILE_ALIGNMENT % unit == 0 ? unit : 0;
}

/* After a failed read or write: turns O_DIRECT off if its alignment was the cause. The kernel
 * rejects such a request before it transfers anything, so the caller may repeat it. */
static bool fall_back_from_direct(const struct file *file)
{
    if (errno != EINVAL) {
        return false;
    }
    int flags = fcntl(file->descriptor, F_GETFL);
    bool is_changed = flags >= 0 && (flags & O_DIRECT) != 0
        && fcntl(file->descriptor, F_SETFL, flags & ~O_DIRECT) == 0;
    errno = EINVAL;
    return is_changed;
}

void file_on_no_descriptors(bool (*should_retry)(void *context), void *context)
{
    no_descriptors.should_retry = should_retry;
    no_descriptors.context = context;
}

/* After a failed open; keeps errno. */
static bool should_retry_open(void)
{
    int error = errno;
    bool retries = status_of_errno(error) == STATUS_NO_FILES && no_descriptors.should_retry != NULL
        && no_descriptors.should_retry(no_descriptors.context);
    errno = error;
    return retries;
}

static int open_descriptor(const char *path, int flags)
{
    int descriptor;
    do {
        descriptor = (int)WATCHED(path, open(path, flags, 0644));
    } while (descriptor < 0 && should_retry_open());
    return descriptor;
}

/* RESOLVE_CACHED needs Linux 5.12, and a seccomp filter may deny openat2: on any other error than
 * a cache miss, the plain open decides. */
static int open_cached(const char *path, int flags)
{
    struct open_how how = {.flags = (uint64_t)flags, .resolve = RESOLVE_CACHED};
    assert((flags & (O_CREAT | O_TRUNC)) == 0);
    int descriptor = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
    return descriptor >= 0 || errno == EAGAIN ? descriptor : open_descriptor(path, flags);
}

enum status file_open(const char *path, unsigned flags, struct file **file)
{
    assert(path != NULL);
    assert((flags & FILE_WRITE) != 0 || (flags & (FILE_CREATE | FILE_EMPTY)) == 0);
    *file = NULL;
    int descriptor = (flags & FILE_CACHED_PATH) != 0 ? open_cached(path, open_flags(flags))
                                                     : open_descriptor(path, open_flags(flags));
    if (descriptor < 0 && errno == EINVAL && (flags & FILE_DIRECT) != 0) {
        return STATUS_UNSUPPORTED;
    }
    /* Such a file is a second, faster handle, and its caller can use the first one. */
    if (descriptor < 0 && status_of_errno(errno) == STATUS_NO_FILES
        && flags == (FILE_WRITE | FILE_DIRECT)) {
        return STATUS_NO_FILES;
    }
    if (descriptor < 0) {
        bool is_cache_miss = (flags & FILE_CACHED_PATH) != 0 && errno == EAGAIN;
        return is_cache_miss || (flags & FILE_WRITE) != 0 ? failure("open", path)
                                                          : lookup_failure("open", path);
    }
    size_t direct_unit = (flags & FILE_DIRECT) != 0 ? ask_direct_unit(descriptor) : 1;
    if (direct_unit == 0) {
        close(descriptor);
        return STATUS_UNSUPPORTED;
    }
    size_t length = strlen(path) + 1;
    *file = memory_new(sizeof **file + length);
    atomic_init(&(*file)->references, 1);
    (*file)->descriptor = descriptor;
    (*file)->is_durable = (flags & FILE_DURABLE) != 0;
    (*file)->direct_unit = direct_unit;
    memcpy((*file)->path, path, length);
    (*file)->counter = NULL;
    atomic_init(&(*file)->window, NULL);
    return STATUS_OK;
}

static void window_free(struct probe_window *window)
{
    if (window != NULL) {
        munmap(window->pages, WINDOW_BYTES);
        free(window);
        atomic_fetch_sub(&window_count, 1);
    }
}

void file_count_in(struct file *file, atomic_size_t *counter)
{
    assert(file->counter == NULL);
    file->counter = counter;
    atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

struct file *file_ref(struct file *file)
{
    assert(file != NULL);
    unsigned before = atomic_fetch_add_explicit(&file->references, 1, memory_order_relaxed);
    assert(before > 0);
    return file;
}

void file_unref(struct file *file)
{
    if (file == NULL) {
        return;
    }
    unsigned before = atomic_fetch_sub_explicit(&file->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before == 1) {
        window_free(atomic_load(&file->window));
        (void)WATCHED(file->path, close(file->descriptor));
        if (file->counter != NULL) {
            atomic_fetch_sub_explicit(file->counter, 1, memory_order_relaxed);
        }
        free(file);
    }
}

const char *file_path(const struct file *file)
{
    assert(file->path[0] != '\0');
    return file->path;
}

int file_descriptor(const struct file *file)
{
    assert(file->descriptor >= 0);
    return file->descriptor;
}

size_t file_direct_unit(const struct file *file)
{
    assert(file->direct_unit > 0 && file->direct_unit <= FILE_ALIGNMENT);
    return file->direct_unit;
}

enum status file_read(struct file *file, uint64_t position, void *bytes, size_t length,
    size_t *got)
{
    assert(position <= INT64_MAX - length);
    *got = 0;
    while (*got < length) {
        ssize_t n = WATCHED(file->path, pread(file->descriptor, (char *)bytes + *got,
            length - *got, (off_t)(position + *got)));
        if (n < 0 && (errno == EINTR || fall_back_from_direct(file))) {
            continue;
        }
        if (n < 0) {
            return read_failure("read", file->path);
        }
        if (n == 0) {
            break;
        }
        *got += (size_t)n;
    }
    assert(*got <= length);
    return STATUS_OK;
}

enum status file_read_cached(struct file *file, uint64_t position, void *bytes, size_t length,
    size_t *got)
{
    assert(position <= INT64_MAX - length);
    struct iovec part = {bytes, length};
    ssize_t n = preadv2(file->descriptor, &part, 1, (off_t)position, RWF_NOWAIT);
    *got = n > 0 ? (size_t)n : 0;
    if (*got == length) {
        return STATUS_OK;
    }
    /* A short read is a partial hit or the end of the file; not all file systems take the flag. */
    bool is_miss = (n < 0 && errno == EAGAIN) || !file_is_cached(file, position, length);
    return is_miss ? STATUS_BUSY : file_read(file, position, bytes, length, got);
}

/* The window around the position, for window_return. Null if the file cannot be mapped. */
static struct probe_window *window_take(struct file *file, uint64_t position)
{
    struct probe_window *window = atomic_exchange(&file->window, NULL);
    position -= position % WINDOW_BYTES;
    if (window != NULL && window->position == position) {
        return window;
    }
    window_free(window);
    void *pages = mmap(NULL, WINDOW_BYTES, PROT_READ, MAP_SHARED, file->descriptor,
        (off_t)position);
    if (pages == MAP_FAILED) {
        return NULL;
    }
    window = memory_new(sizeof *window);
    *window = (struct probe_window){pages, position};
    atomic_fetch_add(&window_count, 1);
    return window;
}

static void window_return(struct file *file, struct probe_window *window)
{
    window_free(atomic_load(&window_count) > MAX_WINDOWS ? window
                                                         : atomic_exchange(&file->window, window));
}

bool file_is_cached(struct file *file, uint64_t position, size_t length)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    uint64_t end = position + length;
    bool is_cached = true;
    for (uint64_t at = position - position % page_bytes; at < end && is_cached;
         at += WINDOW_BYTES - at % WINDOW_BYTES) {
        unsigned char pages[WINDOW_BYTES / MIN_PAGE_BYTES];
        size_t bytes = (size_t)min_u64(end - at, WINDOW_BYTES - at % WINDOW_BYTES);
        struct probe_window *window = window_take(file, at);
        if (window == NULL) {
            return true;
        }
        bool is_known = mincore(window->pages + at % WINDOW_BYTES, bytes, pages) == 0;
        window_return(file, window);
        for (size_t i = 0; i * page_bytes < bytes && is_known; i++) {
            is_cached = is_cached && (pages[i] & 1) != 0;
        }
    }
    return is_cached;
}

void file_evict_range(struct file *file, uint64_t position, uint64_t length)
{
    posix_fadvise(file->descriptor, (off_t)position, (off_t)length, POSIX_FADV_DONTNEED);
}

/* Queues reads without waiting for them; in chunks, because the kernel caps each request. */
static void start_reading(const struct file *file, uint64_t position, size_t length)
{
    for (size_t done = 0; done < length; done += LOAD_CHUNK_BYTES) {
        size_t chunk = length - done < LOAD_CHUNK_BYTES ? length - done : LOAD_CHUNK_BYTES;
        posix_fadvise(file->descriptor, (off_t)(position + done), (off_t)chunk,
            POSIX_FADV_WILLNEED);
    }
}

/* The kernel's readahead marks pages so that their next reader, an event loop, continues it. */
enum status file_load(struct file *file, uint64_t position, size_t length, size_t readahead_bytes)
{
    assert(length > 0);
    posix_fadvise(file->descriptor, 0, 0, POSIX_FADV_RANDOM);
    start_reading(file, position, length + readahead_bytes);
    uint8_t *bytes = memory_new(LOAD_CHUNK_BYTES);
    enum status status = STATUS_OK;
    for (size_t done = 0; done < length && status == STATUS_OK; done += LOAD_CHUNK_BYTES) {
        size_t chunk = length - done < LOAD_CHUNK_BYTES ? length - done : LOAD_CHUNK_BYTES;
        size_t got;
        status = file_read(file, position + done, bytes, chunk, &got);
    }
    free(bytes);
    return status;
}

/* Drops the first `done` bytes of the parts. */
static void skip_parts(struct iovec *parts, int *first, int count, size_t done)
{
    while (*first < count && done >= parts[*first].iov_len) {
        done -= parts[*first].iov_len;
        (*first)++;
    }
    if (done > 0) {
        assert(*first < count);
        parts[*first].iov_base = (char *)parts[*first].iov_base + done;
        parts[*first].iov_len -= done;
    }
}

enum { PARTS_AT_ONCE = 1024 };

/* Writes up to PARTS_AT_ONCE parts whole; `*position` moves past them. */
static enum status write_some(struct file *file, uint64_t *position, const struct iovec *parts,
    int count)
{
    assert(count > 0 && count <= PARTS_AT_ONCE);
    struct iovec left[PARTS_AT_ONCE];
    memcpy(left, parts, (size_t)count * sizeof *parts);
    int first = 0;
    skip_parts(left, &first, count, 0);
    while (first < count) {
        file_watch_begin(file->path);
        ssize_t n = pwritev(file->descriptor, left + first, count - first, (off_t)*position);
        file_watch_end(n, file->is_durable);
        if (n < 0 && (errno == EINTR || fall_back_from_direct(file))) {
            continue;
        }
        if (n < 0) {
            return write_failure("write", file->path);
        }
        *position += (uint64_t)n;
        skip_parts(left, &first, count, (size_t)n);
    }
    return STATUS_OK;
}

enum status file_write(struct file *file, uint64_t position, const struct iovec *parts,
    int part_count)
{
    assert(part_count >= 0);
    while (part_count > 0) {
        int count = part_count < PARTS_AT_ONCE ? part_count : PARTS_AT_ONCE;
        enum status status = write_some(file, &position, parts, count);
        if (status != STATUS_OK) {
            return status;
        }
        parts += count;
        part_count -= count;
    }
    return STATUS_OK;
}

enum status file_sync(struct file *file)
{
    if (!skips_syncs && WATCHED_SYNC(file->path, fdatasync(file->descriptor)) != 0) {
        return sync_failure("sync", file->path);
    }
    return STATUS_OK;
}

enum status file_write_back(struct file *file, uint64_t position, size_t length, bool waits)
{
    assert(length > 0 && position <= INT64_MAX - length);
    unsigned flags = SYNC_FILE_RANGE_WRITE | (waits ? SYNC_FILE_RANGE_WAIT_AFTER : 0);
    if (skips_syncs || WATCHED(file->path,
        sync_file_range(file->descriptor, (off_t)position, (off_t)length, flags)) == 0) {
        return STATUS_OK;
    }
    /* Sandboxes may lack or deny the call; the next sync then does all the work. */
    bool is_unsupported = errno == ENOSYS || errno == EPERM || errno == EOPNOTSUPP;
    return is_unsupported ? STATUS_OK : sync_failure("write back", file->path);
}

/* Only the sole opener gets a write lease. Breaking it would raise SIGIO, which ends a process;
 * SIGURG is ignored. */
bool file_is_orphan(struct file *file)
{
    struct stat info;
    return fstat(file->descriptor, &info) == 0 && info.st_nlink == 0
        && fcntl(file->descriptor, F_SETSIG, SIGURG) == 0
        && fcntl(file->descriptor, F_SETLEASE, F_WRLCK) == 0
        && fcntl(file->descriptor, F_SETLEASE, F_UNLCK) == 0;
}

enum status file_size(struct file *file, uint64_t *size_bytes)
{
    struct stat info;
    if (fstat(file->descriptor, &info) != 0) {
        return read_failure("stat", file->path);
    }
    assert(info.st_size >= 0);
    *size_bytes = (uint64_t)info.st_size;
    return STATUS_OK;
}

enum status file_stat(const char *path, struct file_facts *facts)
{
    struct stat info;
    if (WATCHED(path, stat(path, &info)) != 0) {
        return errno == ENOENT ? STATUS_NOT_FOUND : read_failure("stat", path);
    }
    uint64_t ns = (uint64_t)info.st_mtim.tv_sec * 1000000000 + (uint64_t)info.st_mtim.tv_nsec;
    *facts = (struct file_facts){(uint64_t)info.st_size, (int64_t)(ns / 1000000), ns};
    return STATUS_OK;
}

enum status file_link_count(struct file *file, uint64_t *count)
{
    struct stat info;
    if (fstat(file->descriptor, &info) != 0) {
        return read_failure("stat", file->path);
    }
    *count = info.st_nlink;
    return STATUS_OK;
}

enum status file_device(struct file *file, uint64_t *device)
{
    struct stat info;
    if (fstat(file->descriptor, &info) != 0) {
        return read_failure("stat", file->path);
    }
    *device = info.st_dev;
    return STATUS_OK;
}

enum status file_truncate(struct file *file, uint64_t size_bytes)
{
    assert(size_bytes <= INT64_MAX);
    if (WATCHED(file->path, ftruncate(file->descriptor, (off_t)size_bytes)) != 0) {
        return write_failure("truncate", file->path);
    }
    return STATUS_OK;
}

enum status file_reserve(struct file *file, uint64_t size_bytes)
{
    assert(size_bytes <= INT64_MAX);
    if (WATCHED(file->path, fallocate(file->descriptor, 0, 0, (off_t)size_bytes)) == 0) {
        return STATUS_OK;
    }
    if (errno == EOPNOTSUPP || errno == ENOSYS) {
        return file_truncate(file, size_bytes);
    }
    return write_failure("reserve space for", file->path);
}

enum status file_exists(const char *path, bool *exists)
{
    struct stat info;
    *exists = WATCHED(path, lstat(path, &info)) == 0;
    bool is_known = *exists || errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG;
    return is_known ? STATUS_OK : read_failure("stat", path);
}

enum status file_make_directory(const char *path)
{
    if (WATCHED(path, mkdir(path, 0755)) == 0) {
        return STATUS_OK;
    }
    struct stat info;
    if (errno == EEXIST && stat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
        return STATUS_OK;
    }
    return failure("create directory", path);
}

static enum status list_entries(DIR *directory, const char *path,
    bool (*each)(void *context, const char *name, bool is_directory), void *context)
{
    for (;;) {
        errno = 0; /* only this tells an error from the end */
        file_watch_begin(path);
        const struct dirent *entry = readdir(directory);
        file_watch_end(0, false);
        if (entry == NULL) {
            return errno == 0 ? STATUS_OK : read_failure("list", path);
        }
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) {
            continue;
        }
        struct stat info = {.st_mode = (mode_t)DTTOIF(entry->d_type)};
        if (entry->d_type == DT_UNKNOWN
            && fstatat(dirfd(directory), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
            if (errno != ENOENT) {
                return read_failure("list", path);
            }
        } else if (!each(context, entry->d_name, S_ISDIR(info.st_mode))) {
            return STATUS_OK;
        }
    }
}

enum status file_list(const char *path,
    bool (*each)(void *context, const char *name, bool is_directory), void *context)
{
    DIR *directory;
    do {
        file_watch_begin(path);
        directory = opendir(path);
        file_watch_end(0, false);
    } while (directory == NULL && should_retry_open());
    if (directory == NULL) {
        return lookup_failure("list", path);
    }
    enum status status = list_entries(directory, path, each, context);
    closedir(directory);
    return status;
}

enum status file_rename(const char *from, const char *to)
{
    return WATCHED(from, rename(from, to)) == 0 ? STATUS_OK : failure("rename", from);
}

enum status file_remove(const char *path)
{
    return WATCHED(path, remove(path)) == 0 ? STATUS_OK : failure("remove", path);
}

enum status file_sync_directory(const char *path)
{
    int descriptor = open_descriptor(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return failure("open", path);
    }
    bool is_synced = skips_syncs || WATCHED_SYNC(path, fsync(descriptor)) == 0;
    enum status status = is_synced ? STATUS_OK : sync_failure("sync", path);
    close(descriptor);
    return status;
}

/* syncfs reports failed writebacks since Linux 5.8, and a failed commit or flush since 5.17. */
static bool kernel_reports_syncfs_errors(void)
{
    struct utsname name;
    char *rest = NULL;
    long major = uname(&name) == 0 ? strtol(name.release, &rest, 10) : 0;
    return major > 5 || (major == 5 && *rest == '.' && strtol(rest + 1, NULL, 10) >= 17);
}

/* FUSE and network file systems do not pass syncfs on, and overlayfs drops its errors. Any of them
 * may lie on ZFS, whose size is a dataset's content plus the free space of the pool. */
static bool is_known_type(const struct statfs *info)
{
    uint32_t type = (uint32_t)info->f_type;
    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC ||
           type == TMPFS_MAGIC;
}

bool file_system_has_fixed_size(const char *path)
{
    struct statfs info;
    return statfs(path, &info) == 0 && is_known_type(&info);
}

enum status file_open_file_system(const char *directory, struct file **file_system)
{
    struct statfs info;
    *file_system = NULL;
    if (statfs(directory, &info) != 0 || !is_known_type(&info) || !kernel_reports_syncfs_errors()) {
        return STATUS_UNSUPPORTED;
    }
    return file_open(directory, FILE_READ, file_system);
}

enum status file_sync_all(struct file *file_system)
{
    if (!skips_syncs && WATCHED_SYNC(file_system->path, syncfs(file_system->descriptor)) != 0) {
        return errno == EROFS ? STATUS_READ_ONLY : STATUS_IO;
    }
    return STATUS_OK;
}

enum status file_lock(const char *path, struct file **file)
{
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, file);
    if (status != STATUS_OK) {
        return status;
    }
    if (flock((*file)->descriptor, LOCK_EX | LOCK_NB) == 0) {
        return STATUS_OK;
    }
    status = failure("lock", path);
    file_unref(*file);
    *file = NULL;
    return status;
}

enum status file_space(const char *path, uint64_t *free_bytes, uint64_t *total_bytes)
{
    struct statvfs info;
    if (WATCHED(path, statvfs(path, &info)) != 0) {
        return failure("get the free space of", path);
    }
    *free_bytes = (uint64_t)info.f_bavail * info.f_frsize;
    *total_bytes = (uint64_t)info.f_blocks * info.f_frsize;
    return STATUS_OK;
}
