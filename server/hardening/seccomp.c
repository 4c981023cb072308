/* Loads the compiled allow-list into the kernel. */
#include "server/hardening/seccomp.h"

#include <assert.h>
#include <errno.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static int load(unsigned long flags)
{
    assert(seccomp_program.len > 0 && seccomp_program.len <= BPF_MAXINSNS);
    long result = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &seccomp_program);
    if (result > 0) {
        return ESRCH; /* the id of a thread that has another filter */
    }
    return result == 0 ? 0 : errno;
}

int seccomp_install(void)
{
    if (seccomp_program.len == 0) {
        return ENOTSUP;
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        return errno;
    }
    /* Before Linux 5.16 a filter also turns on speculation mitigations, which slow all code down
     * and protect only processes that run untrusted code. The flag against that needs 4.17. */
    int error = load(SECCOMP_FILTER_FLAG_TSYNC | SECCOMP_FILTER_FLAG_SPEC_ALLOW);
    return error == EINVAL ? load(SECCOMP_FILTER_FLAG_TSYNC) : error;
}
