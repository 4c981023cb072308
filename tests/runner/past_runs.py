"""Keeps the durations of tasks, and their passes at full size, in OTTLA_CACHE.

A pass is recorded under a hash of the task's command, binaries and inputs. The hash leaves out the
checkout's path and the commit that the broker prints, so a pass outlasts an unrelated commit.
"""

import functools
import hashlib
import os
import re
import subprocess
from pathlib import Path

import inputs
import rows
from kafka_peer import cache_dir
from layer_table import BUILD, TOP

BUILD_ID = re.compile(rb"\x04\0\0\0\x14\0\0\0\x03\0\0\0GNU\0.{20}", re.S)  # an ELF note
SETTINGS = ("CI", "OTTLA_CONSOLE", "OTTLA_TEST_REFERENCE")


def entry(kind, words):
    text = "\n".join(map(str, words)).replace(str(BUILD), "BUILD").replace(str(TOP), "TOP")
    return Path(cache_dir(), kind, hashlib.sha256(text.encode()).hexdigest())


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(f".{os.getpid()}")
    partial.write_text(text)
    partial.replace(path)


def duration_entry(task):
    return entry("durations", [task.title, task.env["OTTLA_TIER"]])


def guess(test):
    """The seconds of a test that has never run here."""
    if test.kind == "meson":
        return 60 if test.layer == "sim" else 1
    return 30 if "slow" in test.tags else 4


def estimate(task):
    """The seconds that the task will take."""
    try:
        return float(duration_entry(task).read_text()) * len(task.tests)
    except (OSError, ValueError):
        return sum(map(guess, task.tests))


def save_duration(task, seconds):
    write(duration_entry(task), str(seconds / len(task.tests)))


@functools.cache
def digest(path):
    data = path.read_bytes()
    if path.name == "ottla" and data.startswith(b"\x7fELF"):
        version = subprocess.run([path, "--version"], capture_output=True, timeout=60).stdout
        for commit in re.findall(rb"commit (\w+)", version):
            data = BUILD_ID.sub(b"", data, 1).replace(commit, b"")
    return hashlib.sha256(data).hexdigest()


def input_files(task):
    first = task.tests[0]
    if first.source is not None:
        return inputs.of(first.source)
    # The data of the compiled tests: golden vectors, scenarios and configuration files.
    folders = ("tests/unit", "tests/golden", "tests/scripts") if first.layer != "sim" else ()
    return [name for one in folders for name in inputs.below(one) if name[-2:] not in (".c", ".h")]


def pass_entry(task):
    """Where the task's pass is recorded; None for a task that checks the source tree itself."""
    if not task.binaries or task.layer in ("lint", "release", "planted", "search"):
        return None
    files = [*task.binaries, *(TOP / name for name in sorted(input_files(task)))]
    words = [*task.argv, *(test.name for test in task.tests), *sorted(task.env.items())]
    words += [os.geteuid(), *map(os.environ.get, SETTINGS), *map(digest, files)]
    return entry("passed", words)


def recorded_rows(path):
    return rows.read(path) if path else []


def record(path, found):
    """A failure voids an earlier pass. A task that skipped all its tests has not passed."""
    verdicts = {row.verdict for row in found}
    if "FAIL" in verdicts:
        path.unlink(missing_ok=True)
    elif "PASS" in verdicts:
        write(path, "".join(row.line() for row in found))
