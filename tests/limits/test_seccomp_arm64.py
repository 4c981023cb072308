#!/usr/bin/env python3
"""The seccomp filter gives an arm64 broker what it gives one on amd64, and no more."""

import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from seccomp_program import LISTED, allows, numbers

TAGS = {"*": "ci"}
# The listed calls that arm64 lacks, and what glibc calls there instead.
REPLACEMENTS = {
    "access": "faccessat",
    "alarm": "setitimer",
    "creat": "openat",
    "dup2": "dup3",
    "epoll_wait": "epoll_pwait",
    "lstat": "newfstatat",
    "mkdir": "mkdirat",
    "open": "openat",
    "pipe": "pipe2",
    "poll": "ppoll",
    "readlink": "readlinkat",
    "rename": "renameat",
    "rmdir": "unlinkat",
    "select": "pselect6",
    "stat": "newfstatat",
    "time": "clock_gettime",
    "unlink": "unlinkat",
}
PTHREAD_FLAGS, FORK_FLAGS = 0x3D0F00, 0x1200011
AUDIT_ARCH_ARM = 0x40000028


def test_it_allows_exactly_the_listed_calls_or_their_replacements():
    wanted = {REPLACEMENTS.get(name, name) for name in LISTED}
    allowed = set(filter(allows, numbers()))
    assert allowed == wanted, allowed ^ wanted


def test_it_checks_the_arguments_and_the_abi():
    assert allows("clone", PTHREAD_FLAGS) and not allows("clone", FORK_FLAGS)
    assert allows("socket", socket.AF_INET6) and not allows("socket", socket.AF_PACKET)
    assert not allows("execve") and not allows("read", architecture=AUDIT_ARCH_ARM)


if __name__ == "__main__":
    cases.main("limits", globals())
