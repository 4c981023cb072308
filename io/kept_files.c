/* A copy is a memfd, so that a library can open it by a path. It lasts as long as the process. */
#include "io/kept_files.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"

struct kept_file {
    char *path;
    char copy[sizeof "/proc/self/fd/2147483647"];
};

static struct kept_file kept_files[KEPT_FILES_MAX]; /* a null path ends the list */

bool kept_files_add(const char *path)
{
    struct kept_file *kept = kept_files;
    struct stat info;
    assert(path != NULL);
    while (kept < kept_files + KEPT_FILES_MAX && kept->path != NULL) {
        kept++;
    }
    int file =
        kept < kept_files + KEPT_FILES_MAX ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    if (file < 0) {
        return false;
    }
    bool fits =
        fstat(file, &info) == 0 && S_ISREG(info.st_mode) && info.st_size <= KEPT_FILE_MAX_BYTES;
    int copy = fits ? memfd_create("kept", MFD_CLOEXEC) : -1;
    bool is_copied = copy >= 0 && sendfile(copy, file, NULL, (size_t)info.st_size) == info.st_size;
    close(file);
    if (is_copied) {
        kept->path = memory_copy_text(path);
        snprintf(kept->copy, sizeof kept->copy, "/proc/self/fd/%d", copy);
    } else if (copy >= 0) {
        close(copy);
    }
    return is_copied;
}

const char *kept_files_path(const char *path)
{
    for (int i = 0; i < KEPT_FILES_MAX && kept_files[i].path != NULL && path != NULL; i++) {
        if (strcmp(kept_files[i].path, path) == 0 && access(path, R_OK) != 0) {
            return kept_files[i].copy;
        }
    }
    return path;
}
