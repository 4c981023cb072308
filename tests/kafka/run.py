#!/usr/bin/env python3
"""Runs Apache Kafka's own integration tests on Ottla: run.py [--list] [CLASS[:TEST]..]

TEST is the start of a method's name, or METHOD#RUN. Each run of a method is a row, and so is each
class. docs/internals/testing.md describes the layer.
"""

import collections
import contextlib
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))

import evidence
import expectations
import tiers
import toolchains
from jobs import log_path
from ottla import REFERENCE
from results import add_row, add_unavailable
from worker import Worker, class_path, isolation_error

LAYER = "kafka"
MAX_WORKERS = 8  # each takes up to 1 GB


def suite_of(name):
    return "streams" if ".streams.integration." in expectations.classes()[name] else "core"


class ClassRun:
    """The selected tests of one class."""

    def __init__(self, name, prefixes):
        self.name, self.prefixes = name, tuple(prefix.lower() for prefix in prefixes)
        self.log = os.path.abspath(log_path(LAYER, name))
        self.outcomes = collections.Counter()
        self.unused = {one for one in expectations.entries() if one.pattern.startswith(name + ":")}

    def entry_of(self, test):
        entry = expectations.entry_of(f"{self.name}:{test}")
        self.unused.discard(entry)
        return None if REFERENCE and entry and entry.kind != "inapplicable" else entry

    def report(self, test, outcome, note, seconds=0):
        self.outcomes[outcome] += 1
        verdict = expectations.VERDICTS.get(outcome, "SKIP")
        details = f"{note[:4000]}\n{evidence.tail(self.log, 40)}" if verdict == "FAIL" else ""
        note = f"{outcome}: {note}" if verdict == "SKIP" else note
        add_row(LAYER, f"{self.name}:{test}", verdict, seconds, note, details)

    def is_wanted(self, test):
        entry = self.entry_of(test)
        if not test.lower().startswith(self.prefixes):
            return False
        if entry and entry.kind == "inapplicable":
            self.report(test, entry.kind, entry.reason)
            return False
        return True

    def run(self, worker, path):
        started, full_name = time.monotonic(), expectations.classes()[self.name]
        for result in worker.run(path, full_name, self.log, self.is_wanted):
            if result.test:
                outcome, note = expectations.judge(result, self.entry_of(result.test))
                self.report(result.test, outcome, note, result.seconds)
        outcome, note = expectations.judge(result, None)
        if outcome == "passed" and not self.outcomes:
            outcome, note = "failed", "no test of the class is selected"
        if outcome == "passed" and self.unused:
            outcome, note = "failed", f"expected.txt: no test matches {min(self.unused).pattern}"
        if outcome == "failed":
            self.outcomes[outcome] += 1
        add_row(LAYER, self.name, expectations.VERDICTS[outcome], time.monotonic() - started, note)


def work(waiting, paths):
    with contextlib.closing(Worker()) as worker:
        for one in waiting:
            one.run(worker, paths[suite_of(one.name)])


def selected(words):
    prefixes = collections.defaultdict(list)
    for word in words or filter(tiers.includes, expectations.classes()):
        name, _, prefix = word.partition(":")
        if name not in expectations.classes():
            sys.exit(f"classes.txt has no {name}")
        prefixes[name].append(prefix or os.environ.get("OTTLA_METHOD", ""))
    return [ClassRun(name, own) for name, own in prefixes.items()]


def main(words):
    if words == ["--list"]:
        for name, full_name in expectations.classes().items():
            print(f"{name}\t{full_name}")
        return 0
    runs = selected(words)
    if why := isolation_error():
        for one in runs:
            add_row(LAYER, one.name, "SKIP", 0, why)
        return 0
    try:
        paths = {suite: class_path(suite) for suite in {suite_of(one.name) for one in runs}}
    except toolchains.Unavailable as error:
        for one in runs:
            add_unavailable(LAYER, one.name, error)
        return 0
    # The tests mostly wait, but a JVM takes seconds of CPU time to warm up.
    jobs = int(os.environ.get("OTTLA_JOBS") or 2 * tiers.cores())
    count = min(jobs, MAX_WORKERS) if tiers.tier() == "full" else 1
    waiting = iter(runs)
    with ThreadPoolExecutor(count) as pool:
        for future in [pool.submit(work, waiting, paths) for _ in range(count)]:
            future.result()
    total = sum((one.outcomes for one in runs), collections.Counter())
    print(", ".join(f"{number} {outcome}" for outcome, number in total.most_common()))
    return 1 if total["failed"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
