/* File operations of the takeover. Like every bool function of this folder that can fail, they
 * log the cause and return false. Nothing is durable before files_sync_tree. */
#ifndef OTTLA_CLI_TAKEOVER_FILES_H
#define OTTLA_CLI_TAKEOVER_FILES_H

#include <sys/stat.h>

#include "base/log.h"
#include "client/util/text.h"
#include "io/file.h"
#include "io/file_whole.h"

/* The name of the command in the log; the export to Kafka shares this code. */
extern const char *files_log_part;
#define TAKEOVER_LOG files_log_part

/* Logs an error; its value is false. */
#define TAKEOVER_FAIL(...) (log_error(TAKEOVER_LOG, __VA_ARGS__), false)

/* A path by value. */
struct path {
    char text[FILE_PATH_MAX];
};

/* DIRECTORY/NAME, valid until the end of the full expression. */
#define PATH_IN(directory, name) (files_join((directory), (name)).text)

struct tree_size {
    int64_t bytes;
    int64_t unshared_bytes; /* of the files without a second hard link */
};

/* A path that is too long becomes the empty one, which does not exist. */
struct path files_join(const char *directory, const char *name);

/* Whether the status is STATUS_OK. `action` is a verb. */
bool files_check(enum status status, const char *action, const char *path);

/* Finds out whether DIRECTORY/NAME exists. */
MUST_USE bool files_look_up(const char *directory, const char *name, bool *exists);

/* stat, or lstat, of a path that must exist. */
MUST_USE bool files_stat(const char *path, bool follows_links, struct stat *info);

/* Fails if the path exists: it may be a hard link to one of Kafka's files. */
MUST_USE bool files_check_new(const char *path);

/* The sorted names in a directory; none if it does not exist. */
MUST_USE bool files_list(const char *directory, struct arena *arena, struct strings *names);

/* Replaces the buffer's content with a file of at most 256 MiB. A missing file is empty. */
MUST_USE bool files_read(const char *path, struct buffer *content);

/* Create a file, and a directory. */
bool files_write(const char *path, struct view content);
bool files_make_directory(const char *path);

/* Gives `to` the first bytes of `from`: as a hard link if that is the whole file and the file
 * system allows it, else as a verified copy, whose size is added to *copied_bytes. */
bool files_link(const char *from, const char *to, uint64_t length_bytes, int64_t *copied_bytes);

/* The same, but always a copy. */
bool files_copy(const char *from, const char *to, uint64_t length_bytes, int64_t *copied_bytes);

/* Syncs everything below a directory: with one call if `file_system` is not null, which must have
 * been opened before the writes. */
bool files_sync_tree(const char *directory, struct file *file_system);

/* For root: gives everything in a directory but hard links to the owner of the file `model`, where
 * the file system allows it. */
void files_copy_owner(const char *directory, const char *model);

/* Adds the disk space of everything at and below the path. */
void files_measure(const char *path, struct tree_size *size);

/* Such as "1.5 GiB". */
const char *files_size_text(struct arena *arena, int64_t bytes);

#endif
