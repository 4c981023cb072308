"""Evaluates the broker's seccomp filter for arm64, which qemu-user cannot load.

The numbers of the system calls come from the kernel's headers, not from libseccomp.
"""

import functools
import re
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from ottla import TOP

sys.path.append(f"{TOP}/server/hardening")
import generate_filter

AUDIT_ARCH_AARCH64 = 0xC00000B7
# As in arm64's asm/unistd.h.
OPTIONAL_CALLS = ("RENAMEAT", "NEW_STAT", "SET_GET_RLIMIT", "SYS_CLONE3")
LOAD, AND, JUMP, RETURN = 0x20, 0x54, 0x05, 0x06
COMPARISONS = {0x15: int.__eq__, 0x25: int.__gt__, 0x35: int.__ge__}
LISTED = set(" ".join(generate_filter.ALLOWED.values()).split())


@functools.cache
def numbers():
    """{name: number} of arm64's system calls."""
    command = ["cc", "-E", "-dM", *(f"-D__ARCH_WANT_{name}" for name in OPTIONAL_CALLS), "-"]
    text = subprocess.check_output(command, input="#include <asm-generic/unistd.h>", text=True)
    macros = dict(re.findall(r"#define (__NR\w+) (\w+)", text))
    names = [name for name in macros if name.startswith("__NR_")]
    return {name[5:]: int(macros.get(macros[name], macros[name])) for name in names}


@functools.cache
def instructions():
    with tempfile.NamedTemporaryFile() as file:
        generate_filter.main("aarch64", "none", file.name)
        rows = re.findall(r"\{(\d+), (\d+), (\d+), (\d+)U\}", Path(file.name).read_text())
    return [tuple(map(int, row)) for row in rows]


def allows(name, *arguments, architecture=AUDIT_ARCH_AARCH64):
    data = struct.pack("<II8x6Q", numbers()[name], architecture, *(*arguments, *[0] * 6)[:6])
    at = value = 0
    while True:
        code, if_true, if_false, operand = instructions()[at]
        at += 1
        if code == RETURN:
            return operand == generate_filter.ACT_ALLOW
        if code == LOAD:
            (value,) = struct.unpack_from("<I", data, operand)
        elif code == AND:
            value &= operand
        elif code == JUMP:
            at += operand
        else:
            at += if_true if COMPARISONS[code](value, operand) else if_false
