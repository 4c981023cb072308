/* The CPU and memory limits of this process: CPU affinity, physical memory, and the limits of its
 * cgroup (v1 or v2) and of that cgroup's ancestors. Every call reads files, so call at startup. */
#ifndef OTTLA_SERVER_MACHINE_H
#define OTTLA_SERVER_MACHINE_H

#include <stdint.h>

/* UINT64_MAX stands for "no limit". */
struct cgroup_limits {
    uint64_t cpus; /* the CPU quota, rounded up to whole CPUs */
    uint64_t memory_bytes;
};

/* The CPUs in the affinity mask, capped by the cgroup CPU quota; at least 1. */
int machine_cpu_count(void);

/* The cgroup memory limit, or the physical memory if that is smaller or there is no limit. */
uint64_t machine_memory_limit_bytes(void);

/* The smallest limits along the cgroup hierarchy. `root` is prefixed to every path, and is "" for
 * the real /proc and /sys. A file that is missing or malformed sets no limit. */
struct cgroup_limits machine_cgroup_limits(const char *root);

#endif
