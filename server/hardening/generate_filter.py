#!/usr/bin/env python3
"""The broker's seccomp allow-list, compiled to BPF by libseccomp at build time.

Usage: generate_filter.py CPU_FAMILY SANITIZERS OUTPUT.c

Compiling at each start would cost several milliseconds. The program is empty for a CPU family that
the list was not written for.
"""

import ctypes
import errno
import socket
import struct
import sys
import tempfile
from pathlib import Path

CPU_FAMILIES = ("x86_64", "aarch64")

# Calls that an architecture lacks, such as open on arm64, are left out of its program.
ALLOWED = {
    "memory": "brk madvise membarrier mincore mlock mmap mprotect mremap munlock munmap",
    "descriptors": """close close_range dup dup2 dup3 eventfd2 fcntl flock lseek pipe pipe2 pread64
        preadv preadv2 pwrite64 pwritev pwritev2 read readv sendfile write writev""",
    "files": """access creat faccessat faccessat2 fadvise64 fallocate fchmod fdatasync fstat fstatfs
        fsync ftruncate getcwd getdents64 lstat mkdir mkdirat newfstatat open openat openat2
        readlink readlinkat rename renameat renameat2 rmdir stat statfs statx sync_file_range syncfs
        umask unlink unlinkat""",
    "event loops": """epoll_create1 epoll_ctl epoll_pwait epoll_pwait2 epoll_wait poll ppoll
        pselect6 select timerfd_create timerfd_settime""",
    "sockets": """accept accept4 bind connect getpeername getsockname getsockopt listen recvfrom
        recvmmsg recvmsg sendmmsg sendmsg sendto setsockopt shutdown""",
    "threads": """exit exit_group futex get_robust_list getcpu getpriority gettid rseq
        sched_getaffinity sched_yield set_robust_list set_tid_address setpriority""",
    "signals": """alarm restart_syscall rt_sigaction rt_sigpending rt_sigprocmask rt_sigreturn
        rt_sigtimedwait setitimer sigaltstack tgkill""",
    "time": "clock_getres clock_gettime clock_nanosleep gettimeofday nanosleep time",
    "process": """getegid geteuid getgid getgroups getpid getppid getrandom getresgid getresuid
        getrlimit getrusage getuid prlimit64 sysinfo uname""",
    "Kerberos credential caches in the kernel's keyring": "add_key keyctl",
    "a trust store for libcurl before 7.77, which reads it only by a path": "memfd_create",
}

# LeakSanitizer stops the threads from a helper process. Not in a build without it.
FOR_LEAK_SANITIZER = "clone getdents prctl ptrace wait4"

CLONE_THREAD = 0x10000
INT = 0xFFFFFFFF
FAMILIES: tuple[int, ...] = (socket.AF_UNIX, socket.AF_INET, socket.AF_INET6)
IOCTLS = {"TCGETS": 0x5401, "FIONREAD": 0x541B, "FIONBIO": 0x5421, "SIOCGIFNAME": 0x8910,
          "SIOCGIFINDEX": 0x8933}  # fmt: skip
PRCTLS = {"PR_SET_NAME": 15, "PR_GET_NAME": 16, "PR_SET_VMA": 0x53564D41}

# A call and its conditions: (argument, mask, value). clone3 is not listed, because a filter cannot
# read its flags; glibc falls back to clone.
Condition = tuple[int, int, int]
ALLOWED_IF: list[tuple[str, list[Condition]]] = [
    ("clone", [(0, CLONE_THREAD, CLONE_THREAD)]),
    ("socket", [(0, INT, socket.AF_NETLINK), (2, INT, socket.NETLINK_ROUTE)]),  # getaddrinfo
    ("socketpair", [(0, INT, socket.AF_UNIX)]),
    *(("socket", [(0, INT, family)]) for family in FAMILIES),
    *(("ioctl", [(1, INT, request)]) for request in IOCTLS.values()),
    *(("prctl", [(0, INT, option)]) for option in PRCTLS.values()),
]

# From seccomp.h. ENOSYS makes libraries use their fallbacks for older kernels.
ACT_ALLOW = 0x7FFF0000
ACT_DENY = 0x00050000 | errno.ENOSYS
ATTR_ACT_BADARCH, ATTR_OPTIMIZE, BINARY_TREE = 2, 8, 2
CMP_MASKED_EQ = 7
ARCH_NATIVE = 0
UNKNOWN_CALL = -1


def check(result: int, step: str) -> None:
    if result != 0:
        sys.exit(f"libseccomp: {step} failed: {errno.errorcode.get(-result, result)}")


def compile_filter(cpu_family: str, rules: list[tuple[str, list[Condition]]]) -> bytes:
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.seccomp_init(ACT_DENY))
    architecture = library.seccomp_arch_resolve_name(cpu_family.encode())
    check(library.seccomp_arch_remove(context, ARCH_NATIVE), "removing the native architecture")
    check(library.seccomp_arch_add(context, architecture), f"adding {cpu_family}")
    check(library.seccomp_attr_set(context, ATTR_ACT_BADARCH, ACT_DENY), "denying other ABIs")
    check(library.seccomp_attr_set(context, ATTR_OPTIMIZE, BINARY_TREE), "sorting the calls")
    for name, conditions in rules:
        number = library.seccomp_syscall_resolve_name(name.encode())
        if number == UNKNOWN_CALL:
            sys.exit(f"libseccomp does not know {name}; version 2.5.2 or later is needed")
        if library.seccomp_syscall_resolve_name_arch(architecture, name.encode()) < 0:
            continue
        tests = b"".join(struct.pack("IIQQ", at, CMP_MASKED_EQ, *rest) for at, *rest in conditions)
        added = library.seccomp_rule_add_array(context, ACT_ALLOW, number, len(conditions), tests)
        check(added, f"allowing {name}")
    with tempfile.TemporaryFile() as file:
        check(library.seccomp_export_bpf(context, file.fileno()), "the export")
        file.seek(0)
        return file.read()


def main(cpu_family: str, sanitizers: str, output: str) -> None:
    names = " ".join(ALLOWED.values()).split()
    if "address" in sanitizers or "leak" in sanitizers:
        names += FOR_LEAK_SANITIZER.split()
    rules: list[tuple[str, list[Condition]]] = [(name, []) for name in names]
    rules += [rule for rule in ALLOWED_IF if rule[0] not in names]
    program = compile_filter(cpu_family, rules) if cpu_family in CPU_FAMILIES else b""
    rows = [f"    {{{code}, {yes}, {no}, {operand}U}},\n"
            for code, yes, no, operand in struct.iter_unpack("HBBI", program)]  # fmt: skip
    Path(output).write_text(
        '/* Generated by generate_filter.py. */\n#include "server/hardening/seccomp.h"\n\n'
        f"static struct sock_filter instructions[] = {{\n{''.join(rows)}    {{0}},\n}};\n\n"
        f"const struct sock_fprog seccomp_program = {{{len(rows)}, instructions}};\n"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
