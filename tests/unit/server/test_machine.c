/* Cgroup limits, read from directory trees laid out like /proc and /sys on hosts and containers. */
#include "server/machine.h"

#include <ftw.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/runner.h"

#define V2_MOUNT "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"

static char root[64];

static void set_up(void)
{
    snprintf(root, sizeof root, "/tmp/ottla-test-machine-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

static void tear_down(void)
{
    ck_assert_int_eq(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void put(const char *name, const char *text)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *at = strchr(path + strlen(root) + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        mkdir(path, 0700);
        *at = '/';
    }
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
}

static void limits_are(uint64_t cpus, uint64_t memory_bytes)
{
    struct cgroup_limits limits = machine_cgroup_limits(root);
    ck_assert_uint_eq(limits.cpus, cpus);
    ck_assert_uint_eq(limits.memory_bytes, memory_bytes);
}

START_TEST(v2_takes_the_smallest_limit_of_all_ancestors)
{
    put("proc/self/cgroup", "0::/pods/pod/broker\n");
    put("proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" V2_MOUNT);
    put("sys/fs/cgroup/pods/pod/broker/cpu.max", "250000 100000\n");
    put("sys/fs/cgroup/pods/pod/broker/memory.max", "max\n");
    put("sys/fs/cgroup/pods/pod/cpu.max", "max 100000\n");
    put("sys/fs/cgroup/pods/pod/memory.max", "268435456\n");
    put("sys/fs/cgroup/pods/cpu.max", "800000 100000\n");
    put("sys/fs/cgroup/pods/memory.max", "8589934592\n");
    put("sys/fs/memory.max", "1\n");
    limits_are(3, 268435456);
}
END_TEST

START_TEST(v2_in_a_cgroup_namespace)
{
    put("proc/self/cgroup", "0::/\n");
    put("proc/self/mountinfo", V2_MOUNT);
    put("sys/fs/cgroup/cpu.max", "10000 100000\n");
    put("sys/fs/cgroup/memory.max", "1048576\n");
    limits_are(1, 1048576);
}
END_TEST

START_TEST(v1_with_the_containers_cgroup_as_mount_root)
{
    put("proc/self/cgroup", "5:cpuset:/other\n4:cpuacct,cpu:/docker/a b\n3:memory:/docker/a b/c\n");
    put("proc/self/mountinfo",
        "1 0 0:1 / /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset\n"
        "2 0 0:2 /docker/a\\040b /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpuacct,cpu\n"
        "3 0 0:3 /docker/a\\040b /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n"
        "4 0 0:3 /docker/a /mnt ro - cgroup cgroup rw,memory\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "200000\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "50000\n");
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    put("sys/fs/cgroup/memory/c/memory.limit_in_bytes", "536870912\n");
    put("mnt/memory.limit_in_bytes", "1\n");
    limits_are(4, 536870912);
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    limits_are(UINT64_MAX, 536870912);
    put("sys/fs/cgroup/memory/memory.stat", "cache 0\nhierarchical_memory_limit 268435456\n");
    limits_are(UINT64_MAX, 268435456);
}
END_TEST

START_TEST(missing_and_malformed_files_set_no_limit)
{
    limits_are(UINT64_MAX, UINT64_MAX);
    put("proc/self/cgroup", "\nnonsense\n1:cpu\n2:cpu:/\n0::/\n");
    put("proc/self/mountinfo", " - \n1 - cgroup2\n1 - cgroup\n" V2_MOUNT);
    put("sys/fs/cgroup/cpu.max", "100000 0\n");
    put("sys/fs/cgroup/memory.max", "");
    limits_are(UINT64_MAX, UINT64_MAX);
}
END_TEST

START_TEST(this_machine)
{
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    ck_assert_int_eq(sched_setaffinity(0, sizeof one, &one), 0);
    ck_assert_int_eq(machine_cpu_count(), 1);
    uint64_t physical = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t limit = machine_cgroup_limits("").memory_bytes;
    ck_assert_uint_eq(machine_memory_limit_bytes(), limit < physical ? limit : physical);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("machine");
    TCase *tests = tcase_create("machine");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, v2_takes_the_smallest_limit_of_all_ancestors);
    tcase_add_test(tests, v2_in_a_cgroup_namespace);
    tcase_add_test(tests, v1_with_the_containers_cgroup_as_mount_root);
    tcase_add_test(tests, missing_and_malformed_files_set_no_limit);
    tcase_add_test(tests, this_machine);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
