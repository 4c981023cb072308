"""Runs a scenario once to trace its file calls, and then once for each call, which fails.

A call is known by its function, its path and its number among such calls, because the order of all
calls depends on the threads.
"""

import collections
import concurrent.futures
import contextlib
import errno
import random
import re
import shutil
import signal
from pathlib import Path
from typing import NamedTuple

import faulty
import tiers
from log_dirs import SMALL
from ottla import Broker

SHIM = str(Path(__file__).with_name("sweep_shim.c"))
# The ids in a name that differ between runs: of a deleted or stray log, a journal, a store, a
# backup and its segments.
RANDOM = re.compile(
    r"[\w-]+(?=-delete)|(?<=/v1/)[^/]+|\d{8}T[\d.]+(?=Z)|(?<=\.)[0-9a-f]{16}(?=\.)"
    r"|(?<=stray\.)[\w-]+|(?<=journal-)[\w-]{22}"
)
SAMPLE_CALLS = 16
WORKERS = 3
KILL = -1  # in place of an errno


class Fault(NamedTuple):
    call: str
    pattern: str
    number: int = 0  # 0: every such call
    error: int = errno.EIO


class Node(Broker):
    """A broker with the data directories `a` and `b` below `disks`."""

    def __init__(self, template=None, fault=None, port=None):
        super().__init__({**SMALL, "ottla.disk.reserve.bytes": 0, "ottla.shards": 1}, port=port)
        home = Path(self.own_dir).resolve()
        self.log_path = str(home / "log")  # there are thousands; only a failed run keeps its own
        self.disks, self.trace, self.hit = home / "disks", home / "trace", home / "hit"
        self.dirs = [str(self.disks / name) for name in "ab"]
        self.overrides["log.dirs"] = ",".join(self.dirs)
        self.calls = []
        self.env = {
            "LD_PRELOAD": faulty.shim(SHIM),
            "SWEEP_UNDER": f"{self.disks}/",
            "SWEEP_TRACE": str(self.trace),
            "SWEEP_HIT": str(self.hit),
        }
        if fault:
            self.env["SWEEP_FAULT"] = f"{fault.call} {fault.number} {fault.error} {fault.pattern}"
        if template:
            shutil.copytree(template, self.disks)

    def __enter__(self):
        return self

    @contextlib.contextmanager
    def faults(self):
        """Calls count, and may fail, only in this block."""
        self.trace.touch()
        yield
        self.calls += self.trace.read_text().splitlines()
        self.trace.unlink()

    def has_logged(self, *texts):
        log = self.log()
        return any(text in log for text in texts)

    def shut_down(self):
        """After the fault, the broker may have exited with an error, but must not have crashed."""
        self.process.send_signal(signal.SIGTERM)
        self.stop_after_signal()

    def clean_statuses(self):
        return (0, 1) if self.hit.exists() and self.trace.exists() else (0,)


def faults_of(calls):
    counts = collections.Counter(RANDOM.sub("*", line) for line in calls)
    return [
        Fault(*line.split(" ", 1), number)
        for line, count in sorted(counts.items())
        for number in range(1, count + 1)
    ]


def sample(faults):
    """Takes from each function in turn."""
    turns, seen = {}, collections.Counter()
    for fault in random.sample(faults, len(faults)):
        seen[fault.call] += 1
        turns[fault] = seen[fault.call]
    return sorted(turns, key=turns.get)[:SAMPLE_CALLS]


def sweep(template, scenario, error=errno.EIO, only=""):
    """Runs `scenario(node)` on copies of the template's disks. It fails the calls whose path has
    the text `only`."""
    with Node(template) as node:
        scenario(node)
    faults = [one._replace(error=error) for one in faults_of(node.calls) if only in one[1]]
    chosen = faults if tiers.tier() == "full" else sample(faults)

    def run(part):
        hits, port = 0, None
        for fault in part:
            with Node(template, fault, port) as node:
                try:
                    scenario(node)
                except Exception as cause:
                    raise AssertionError(f"{fault}: {cause!r}\n{node.log_tail()}") from cause
                hits, port = hits + node.hit.exists(), node.port
        return hits

    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        hits = sum(pool.map(run, [chosen[i::WORKERS] for i in range(WORKERS)]))
    # Timers and background work make some calls in one run and not in another.
    assert hits > len(chosen) / 2, f"only {hits} of {len(chosen)} calls were made again"
    print(f"{len(faults)} calls, {len(chosen)} chosen, {hits} failed")
