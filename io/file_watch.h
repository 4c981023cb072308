/* Finds directories whose file calls do not return. Like io/file.h, it is a seam that a simulator
 * replaces. All functions are thread-safe. */
#ifndef OTTLA_IO_FILE_WATCH_H
#define OTTLA_IO_FILE_WATCH_H

#include <stdbool.h>
#include <sys/types.h>

/* Watches the calls on paths below the directory, as it is spelled, from the first call of this
 * function on. True if one has been in flight since the previous call, unless a sync has completed
 * meanwhile and `syncs_are_progress`. One thread at a time may ask. */
bool file_watch_is_stalled(const char *directory, bool syncs_are_progress);

/* The thread begins a system call on this path. */
void file_watch_begin(const char *path);

/* It has returned `result`, which is passed on. Keeps errno. */
ssize_t file_watch_end(ssize_t result, bool is_sync);

#endif
