"""Crashes or stalls one thread of a broker, and reads a crash report as the manual says."""

import ctypes
import os
import re
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import log_check
from ottla import TOP

LIBC = ctypes.CDLL(None, use_errno=True)
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000


def thread_id(broker, name):
    names = Path(f"/proc/{broker.pid}/task").glob("*/comm")
    return next(int(path.parent.name) for path in names if path.read_text().strip() == name)


def await_end(broker):
    status = broker.process.wait(60)
    broker.process = None
    return status


def crash(broker, thread, number=signal.SIGSEGV):
    log_check.note_fault()
    assert LIBC.tgkill(broker.pid, thread_id(broker, thread), number) == 0
    assert await_end(broker) == -number


@contextmanager
def stalled(broker, name):
    log_check.note_fault()
    thread = thread_id(broker, name)
    for request in (PTRACE_SEIZE, PTRACE_INTERRUPT):
        assert LIBC.ptrace(request, thread, None, None) == 0, os.strerror(ctypes.get_errno())
    os.waitpid(thread, WAIT_ALL)
    try:
        yield
    finally:
        if LIBC.ptrace(PTRACE_DETACH, thread, None, None) != 0:
            os.waitpid(thread, WAIT_ALL)  # it has ended, and its process waits for this


def build_id(program):
    notes = subprocess.run(["readelf", "-n", program], capture_output=True, text=True).stdout
    return re.search(r"Build ID: (\w+)", notes)[1]


def functions(symbols, report):
    page = Path(TOP, "docs/reference/failures.md").read_text()
    (command,) = re.findall("^addr2line .*", page, re.M)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "crash.report.old").write_text(report)
        Path(folder, "FILE").symlink_to(Path(symbols).resolve())
        return subprocess.check_output(
            command, shell=True, cwd=folder, text=True, stdin=subprocess.DEVNULL
        )
