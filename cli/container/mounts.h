/* The mount table of a process, parsed from /proc/self/mountinfo (proc(5)). */
#ifndef OTTLA_CLI_CONTAINER_MOUNTS_H
#define OTTLA_CLI_CONTAINER_MOUNTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

struct mount {
    const char *point;
    bool is_read_only;
    bool is_memory;    /* tmpfs or ramfs */
    bool is_anonymous; /* a volume that the engine made for a VOLUME line, not one the user named */
};

struct mounts {
    struct mount *items;
    size_t count;
};

/* Parses the text into the arena. Malformed lines and the root mount are skipped, and a mount
 * replaces an earlier one at the same point. STATUS_LIMIT when the arena is full. */
MUST_USE enum status mounts_parse(struct view text, struct arena *arena, struct mounts *mounts);

/* The innermost mount that contains the absolute path; null when it is on the root file system. */
const struct mount *mounts_find(const struct mounts *mounts, const char *path);

#endif
