"""Runs a command as root so that it can execute arm64 programs, through qemu-user.

usage: with_arm64.py COMMAND..

If the machine has not registered the emulator, the command gets a user namespace with a binfmt_misc
of its own, which needs Linux 6.7. The machine's settings never change.
"""

import ctypes
import os
import subprocess
import sys
from pathlib import Path

FORMATS = Path("/proc/sys/fs/binfmt_misc")
RULE = Path("/usr/lib/binfmt.d/qemu-aarch64.conf")
CLONE_NEWNS, CLONE_NEWUSER = 0x20000, 0x10000000


def enter_namespaces() -> None:
    """All ids keep their numbers. Only a process outside the namespace may write such a map."""
    script = 'read -r _ && for map in uid_map gid_map; do echo "$0" >/proc/$PPID/$map || exit; done'
    with subprocess.Popen(["sh", "-c", script, "0 0 4294967295"], stdin=subprocess.PIPE) as mapper:
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0:
            raise OSError(f"unshare: {os.strerror(ctypes.get_errno())}")
        mapper.communicate(b"\n")
    if mapper.returncode != 0:
        raise OSError("the namespace's users cannot be mapped")


if __name__ == "__main__":
    try:
        if not (FORMATS / "qemu-aarch64").exists():
            enter_namespaces()
            subprocess.run(["mount", "-t", "binfmt_misc", "none", FORMATS], check=True)
            (FORMATS / "register").write_text(RULE.read_text())
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"Cannot run arm64 programs: {error}\nRun: systemctl restart systemd-binfmt")
    os.execvp(sys.argv[1], sys.argv[1:])
