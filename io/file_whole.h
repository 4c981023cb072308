/* Small files that are read and replaced whole: checkpoints, properties, metadata. Built on
 * io/file.h, so the simulated disk serves them too. */
#ifndef OTTLA_IO_FILE_WHOLE_H
#define OTTLA_IO_FILE_WHOLE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

enum { FILE_PATH_MAX = 4096 };

/* printf into a path. Asserts that it fits. */
void file_path_format(char path[FILE_PATH_MAX], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Writes DIRECTORY/NAME and returns it. If that is too long it returns "", which names no file. */
const char *file_path_join(char path[FILE_PATH_MAX], const char *directory, const char *name);

/* file_exists for DIRECTORY/NAME. Nothing exists under a path that is empty or too long. */
MUST_USE enum status file_exists_in(const char *directory, const char *name, bool *exists);

/* file_list, for which a missing directory is an empty one. */
MUST_USE enum status file_list_if_present(const char *path,
    bool (*each)(void *context, const char *name, bool is_directory), void *context);

/* Appends the file's bytes to the buffer. STATUS_LIMIT when it is longer than `limit_bytes`. */
MUST_USE enum status file_read_whole(const char *path, size_t limit_bytes, struct buffer *content);

/* Puts `content` in place of the file so that after a crash there is the old or the new content,
 * never a mix: written beside it as PATH.tmp, renamed over it. With `durable`, synced before the
 * rename, and the directory after it. */
MUST_USE enum status file_replace(const char *path, struct view content, bool durable);

/* Removes the directory and everything in it; ok when it is not there. Blocks for as long as that
 * takes; never call it on an event loop. */
MUST_USE enum status file_remove_tree(const char *path);

/* Makes the directory and its missing parents, and makes their names durable. */
MUST_USE enum status file_make_path(const char *path);

/* The same, but the parents within the first `base_length` bytes of the path must exist. */
MUST_USE enum status file_make_path_below(const char *path, size_t base_length);

/* Syncs the directory that holds `path`. */
MUST_USE enum status file_sync_parent(const char *path);

/* Drops the file's clean pages from the page cache. */
MUST_USE enum status file_evict(const char *path);

#endif
