/* Cgroup limits, found as the kernel documents it: /proc/self/cgroup names the process's cgroup in
 * each hierarchy, and /proc/self/mountinfo says where each hierarchy is mounted and which cgroup is
 * the root of that mount (in a container, usually the container's own). */
#include "server/machine.h"

#include <assert.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/min_max.h"

enum { CPUS_MAX = 8192, MOUNT_FIELDS = 5, MOUNT_ROOT = 3, MOUNT_POINT = 4 };

/* One line of /proc/self/cgroup. */
struct membership {
    const char *controller; /* "cpu" or "memory" in v1; null in v2 */
    const char *path;
};

static FILE *open_in(const char *directory, const char *name)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/%s", directory, name);
    return length > 0 && (size_t)length < sizeof path ? fopen(path, "re") : NULL;
}

/* The positive number that is word `index` of the file; UINT64_MAX for "max", -1 or an error. */
static uint64_t read_number(const char *directory, const char *name, int index)
{
    char line[64] = "";
    FILE *file = open_in(directory, name);
    if (file == NULL) {
        return UINT64_MAX;
    }
    char *rest = fgets(line, sizeof line, file);
    (void)fclose(file);
    const char *word = NULL;
    for (int i = 0; i <= index; i++) {
        word = strsep(&rest, " \n");
    }
    if (word == NULL || word[0] < '1' || word[0] > '9') {
        return UINT64_MAX;
    }
    return strtoull(word, NULL, 10);
}

/* In cgroup v1, this has the limits of ancestors that a container cannot see. */
static uint64_t read_hierarchical_limit(const char *directory)
{
    static const char name[] = "hierarchical_memory_limit ";
    char line[128];
    uint64_t limit = 0;
    FILE *file = open_in(directory, "memory.stat");
    if (file == NULL) {
        return UINT64_MAX;
    }
    while (limit == 0 && fgets(line, sizeof line, file) != NULL) {
        limit =
            strncmp(line, name, strlen(name)) == 0 ? strtoull(line + strlen(name), NULL, 10) : 0;
    }
    (void)fclose(file);
    return limit > 0 ? limit : UINT64_MAX;
}

static void read_limits(const char *directory, bool is_v2, struct cgroup_limits *limits)
{
    uint64_t quota = read_number(directory, is_v2 ? "cpu.max" : "cpu.cfs_quota_us", 0);
    uint64_t period = is_v2 ? read_number(directory, "cpu.max", 1)
                            : read_number(directory, "cpu.cfs_period_us", 0);
    if (quota != UINT64_MAX && period != UINT64_MAX) {
        assert(quota > 0 && period > 0);
        limits->cpus = min_u64(limits->cpus, (quota - 1) / period + 1);
    }
    uint64_t memory = read_number(directory, is_v2 ? "memory.max" : "memory.limit_in_bytes", 0);
    memory = is_v2 ? memory : min_u64(memory, read_hierarchical_limit(directory));
    limits->memory_bytes = min_u64(limits->memory_bytes, memory);
}

/* Reads the cgroup `below` the mount point and each of its ancestors, up to the mount point. */
static void read_hierarchy(const char *root, const char *mount_point, const char *below, bool is_v2,
                           struct cgroup_limits *limits)
{
    assert(below[0] == '/' || below[0] == '\0');
    char directory[PATH_MAX];
    int length = snprintf(directory, sizeof directory, "%s%s%s", root, mount_point, below);
    if (length <= 0 || (size_t)length >= sizeof directory) {
        return;
    }
    char *top = directory + strlen(root) + strlen(mount_point);
    for (char *end = directory + length; end != NULL; end = strrchr(top, '/')) {
        *end = '\0';
        read_limits(directory, is_v2, limits);
    }
}

static bool list_has(const char *list, const char *item)
{
    assert(item[0] != '\0');
    size_t length = strlen(item);
    for (const char *at = list; at != NULL; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, item, length) == 0 && (at[length] == ',' || at[length] == '\0')) {
            return true;
        }
    }
    return false;
}

/* mountinfo writes a space, tab, newline or backslash in a path as three octal digits. */
static void unescape(char *path)
{
    char *to = path;
    for (const char *from = path; *from != '\0'; from++) {
        if (from[0] == '\\' && strspn(from + 1, "01234567") >= 3) {
            *to++ = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0'));
            from += 3;
        } else {
            *to++ = *from;
        }
    }
    *to = '\0';
}

/* Whether the part of a mountinfo line after " - " describes the member's hierarchy. */
static bool mounts_hierarchy(char *tail, const struct membership *member)
{
    const char *type = strsep(&tail, " ");
    (void)strsep(&tail, " ");
    const char *options = strsep(&tail, " \n");
    if (member->controller == NULL) {
        return strcmp(type, "cgroup2") == 0;
    }
    return strcmp(type, "cgroup") == 0 && list_has(options, member->controller);
}

static void read_mount(const char *root, char *line, const struct membership *member,
                       struct cgroup_limits *limits)
{
    char *fields[MOUNT_FIELDS];
    char *separator = strstr(line, " - ");
    if (separator == NULL || !mounts_hierarchy(separator + strlen(" - "), member)) {
        return;
    }
    for (int i = 0; i < MOUNT_FIELDS; i++) {
        fields[i] = strsep(&line, " ");
        if (fields[i] == NULL) {
            return;
        }
        unescape(fields[i]);
    }
    size_t skip = strcmp(fields[MOUNT_ROOT], "/") == 0 ? 0 : strlen(fields[MOUNT_ROOT]);
    bool is_inside = strncmp(member->path, fields[MOUNT_ROOT], skip) == 0 &&
                     (member->path[skip] == '/' || member->path[skip] == '\0');
    if (is_inside) {
        read_hierarchy(root, fields[MOUNT_POINT], member->path + skip, member->controller == NULL,
                       limits);
    }
}

static void read_mounts(const char *root, struct membership member, struct cgroup_limits *limits)
{
    char *line = NULL;
    size_t capacity = 0;
    FILE *file = open_in(root, "proc/self/mountinfo");
    if (file == NULL) {
        return;
    }
    while (getline(&line, &capacity, file) > 0) {
        read_mount(root, line, &member, limits);
    }
    free(line);
    (void)fclose(file);
}

/* A line is "id:controllers:path"; the v2 hierarchy has no controllers there. */
static void read_membership(const char *root, char *line, struct cgroup_limits *limits)
{
    (void)strsep(&line, ":");
    const char *controllers = strsep(&line, ":");
    const char *path = strsep(&line, "\n");
    if (controllers == NULL || path == NULL) {
        return;
    }
    if (controllers[0] == '\0') {
        read_mounts(root, (struct membership){NULL, path}, limits);
    }
    if (list_has(controllers, "cpu")) {
        read_mounts(root, (struct membership){"cpu", path}, limits);
    }
    if (list_has(controllers, "memory")) {
        read_mounts(root, (struct membership){"memory", path}, limits);
    }
}

struct cgroup_limits machine_cgroup_limits(const char *root)
{
    assert(root != NULL);
    struct cgroup_limits limits = {.cpus = UINT64_MAX, .memory_bytes = UINT64_MAX};
    char *line = NULL;
    size_t capacity = 0;
    FILE *file = open_in(root, "proc/self/cgroup");
    if (file == NULL) {
        return limits;
    }
    while (getline(&line, &capacity, file) > 0) {
        read_membership(root, line, &limits);
    }
    free(line);
    (void)fclose(file);
    assert(limits.cpus > 0 && limits.memory_bytes > 0);
    return limits;
}

int machine_cpu_count(void)
{
    cpu_set_t mask[CPUS_MAX / CPU_SETSIZE];
    long count = sched_getaffinity(0, sizeof mask, mask) == 0 ? CPU_COUNT_S(sizeof mask, mask)
                                                              : sysconf(_SC_NPROCESSORS_ONLN);
    return (int)min_u64(count > 0 ? (uint64_t)count : 1, machine_cgroup_limits("").cpus);
}

uint64_t machine_memory_limit_bytes(void)
{
    long pages = sysconf(_SC_PHYS_PAGES);
    long page_bytes = sysconf(_SC_PAGESIZE);
    bool is_known = pages > 0 && page_bytes > 0;
    uint64_t physical = is_known ? (uint64_t)pages * (uint64_t)page_bytes : UINT64_MAX;
    return min_u64(physical, machine_cgroup_limits("").memory_bytes);
}
