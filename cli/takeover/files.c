/* The takeover runs before the seccomp filter is installed, so it may use link and futimens. */
#include "cli/takeover/files.h"

#include <assert.h>
#include <errno.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/file_copy.h"

enum { MAX_FILE_BYTES = 256 * 1024 * 1024 };

const char *files_log_part = "takeover";

struct path files_join(const char *directory, const char *name)
{
    struct path path;
    assert(directory != NULL && name[0] != '/');
    int length = snprintf(path.text, sizeof path.text, "%s/%s", directory, name);
    if (length >= FILE_PATH_MAX || directory[0] == '\0') {
        path.text[0] = '\0';
    }
    return path;
}

bool files_check(enum status status, const char *action, const char *path)
{
    return status == STATUS_OK ||
           TAKEOVER_FAIL("Cannot %s %s: %s.%s", action, path, status_text(status),
                         status == STATUS_NO_SPACE ? " Free some space, and try again." : "");
}

bool files_look_up(const char *directory, const char *name, bool *exists)
{
    return files_check(file_exists_in(directory, name, exists), "read", directory);
}

bool files_stat(const char *path, bool follows_links, struct stat *info)
{
    return (follows_links ? stat(path, info) : lstat(path, info)) == 0 ||
           TAKEOVER_FAIL("Cannot read %s: %s.", path, strerror(errno));
}

bool files_check_new(const char *path)
{
    bool exists;
    return files_check(file_exists(path, &exists), "create", path) &&
           (!exists || TAKEOVER_FAIL("Cannot create %s: it exists.", path));
}

struct listing {
    struct arena *arena;
    struct strings *names;
};

static bool add_name(void *context, const char *name, bool is_directory)
{
    const struct listing *listing = context;
    (void)is_directory;
    strings_add(listing->arena, listing->names, text_of(listing->arena, view_text(name)));
    return true;
}

bool files_list(const char *directory, struct arena *arena, struct strings *names)
{
    *names = (struct strings){0};
    enum status status = file_list(directory, add_name, &(struct listing){arena, names});
    strings_sort_unique(names);
    return status == STATUS_NOT_FOUND || files_check(status, "list", directory);
}

bool files_read(const char *path, struct buffer *content)
{
    content->length = 0;
    enum status status = file_read_whole(path, MAX_FILE_BYTES, content);
    return status == STATUS_NOT_FOUND || files_check(status, "read", path);
}

bool files_write(const char *path, struct view content)
{
    assert(content.data != NULL);
    struct file *file = NULL;
    const struct iovec part = {(void *)(uintptr_t)content.data, content.length};
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    status = status == STATUS_OK && content.length > 0 ? file_write(file, 0, &part, 1) : status;
    file_unref(file);
    return files_check(status, "write", path);
}

bool files_make_directory(const char *path)
{
    return files_check(file_make_directory(path), "create", path);
}

bool files_link(const char *from, const char *to, uint64_t length_bytes, int64_t *copied_bytes)
{
    struct stat info;
    if (!files_stat(from, false, &info)) {
        return false;
    }
    if (S_ISREG(info.st_mode) && length_bytes > 0 && (uint64_t)info.st_size == length_bytes &&
        access(from, W_OK) == 0) {
        if (link(from, to) == 0) {
            return true;
        }
        if (errno == ENOSPC || errno == EDQUOT) {
            return files_check(STATUS_NO_SPACE, "create", to);
        }
    }
    return files_copy(from, to, length_bytes, copied_bytes);
}

bool files_copy(const char *from, const char *to, uint64_t length_bytes, int64_t *copied_bytes)
{
    struct stat info;
    struct file *source = NULL;
    struct file *target = NULL;
    if (!files_stat(from, true, &info) || !files_check_new(to)) {
        return false;
    }
    enum status status = file_open(from, FILE_READ, &source);
    status = status == STATUS_OK ? file_open(to, FILE_WRITE | FILE_CREATE, &target) : status;
    status = status == STATUS_OK ? file_copy_range(source, target, 0, length_bytes) : status;
    if (status == STATUS_OK) {
        /* Retention goes by this time if the records have none. */
        (void)futimens(file_descriptor(target), (struct timespec[]){info.st_atim, info.st_mtim});
        *copied_bytes += (int64_t)length_bytes;
    }
    file_unref(source);
    file_unref(target);
    return files_check(status, "copy", from);
}

static FTS *open_tree(const char *path)
{
    return fts_open((char *[]){(char *)(uintptr_t)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
}

struct tree_sync {
    const char *directory;
    enum status status;
};

static enum status sync_tree(const char *directory);

/* file_sync_directory is an fsync by path, which serves for files too. */
static bool sync_entry(void *context, const char *name, bool is_directory)
{
    struct tree_sync *tree = context;
    const struct path path = files_join(tree->directory, name);
    tree->status = is_directory ? sync_tree(path.text) : file_sync_directory(path.text);
    return tree->status == STATUS_OK;
}

static enum status sync_tree(const char *directory)
{
    struct tree_sync tree = {directory, STATUS_OK};
    enum status status = file_list(directory, sync_entry, &tree);
    status = status == STATUS_OK ? tree.status : status;
    return status == STATUS_OK ? file_sync_directory(directory) : status;
}

bool files_sync_tree(const char *directory, struct file *file_system)
{
    if (file_system != NULL) {
        return files_check(file_sync_all(file_system), "sync", directory);
    }
    enum status status = file_sync_parent(directory);
    status = status == STATUS_OK ? sync_tree(directory) : status;
    return files_check(status, "sync", directory);
}

void files_copy_owner(const char *directory, const char *model)
{
    struct stat owner;
    bool differs = geteuid() == 0 && stat(model, &owner) == 0 && owner.st_uid != 0;
    FTS *tree = differs ? open_tree(directory) : NULL;
    if (tree == NULL) {
        return;
    }
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
        bool is_new = entry->fts_info == FTS_DP ||
                      (entry->fts_info == FTS_F && entry->fts_statp->st_nlink == 1);
        if (is_new && lchown(entry->fts_path, owner.st_uid, owner.st_gid) != 0) {
            break;
        }
    }
    fts_close(tree);
}

void files_measure(const char *path, struct tree_size *size)
{
    FTS *tree = open_tree(path);
    if (tree == NULL) {
        return;
    }
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_info == FTS_F) {
            int64_t bytes = entry->fts_statp->st_blocks * S_BLKSIZE;
            size->bytes += bytes;
            size->unshared_bytes += entry->fts_statp->st_nlink == 1 ? bytes : 0;
        }
    }
    fts_close(tree);
    assert(size->unshared_bytes <= size->bytes);
}

const char *files_size_text(struct arena *arena, int64_t bytes)
{
    assert(bytes >= 0);
    const char *unit = "KMGTPE";
    double size = (double)bytes / 1024;
    while (size >= 1024) {
        size /= 1024;
        unit++;
    }
    return text_format(arena, "%.1f %ciB", size, *unit);
}
